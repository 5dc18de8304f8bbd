"""Runs a sink. The export has a thread of its own, so that a store that blocks delays neither metrics nor a stop."""

from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import ExitStack
from pathlib import Path
from threading import Thread

from seriatim.errors import ConfigError
from seriatim.metrics.counters import Counts
from seriatim.sinks.cluster_source import ClusterRecorders, ClusterSource
from seriatim.sinks.exporter import Exporter
from seriatim.sinks.passwords import redact
from seriatim.sinks.source import EventSource, LocalSource
from seriatim.sinks.store import Store

POLL_S = 0.2
GRACE_S = 1.0
"""Time for a store to finish its call after a stop, before it is interrupted."""


def run_sink(
    folder: Path | ClusterRecorders,
    kind: str,
    open_store: Callable[[str], Store],
    should_stop: Callable[[], bool],
    *,
    aeron_dir: str,
    once: bool = False,
    take_back: bool = False,
    address: str = "",
    on_start: Callable[[], None] = lambda: None,
) -> None:
    """Copy the event log in `folder`, or that of a cluster's recorders, to a store until `should_stop()`; with `once`,
    only up to the log's current end.

    `open_store` takes a journal id. `kind` labels the sink's metrics, which are published under `aeron_dir`, the
    directory of the venue's media driver. `take_back` allows undoing events that a restore has lost. No message
    contains the password in `address`. `on_start` is called when the store has first been opened.

    Raises ConfigError if the store cannot be used, and PositionGone if the log lacks the store's next events.
    """

    def open_source() -> EventSource:
        return ClusterSource(folder, once=once) if isinstance(folder, ClusterRecorders) else LocalSource(folder, kind)

    exporter = Exporter(open_source, open_store, once=once, take_back=take_back, address=address, on_start=on_start)
    result: Future[None] = Future()
    Thread(target=_export, args=(exporter, result), name="sink", daemon=True).start()
    with ExitStack() as stack:
        stack.callback(_stop, exporter, result)
        counts = None
        while not should_stop() and not wait([result], POLL_S).done:
            if counts is None and exporter.location:
                counts = stack.enter_context(Counts("sink", f"{kind} {exporter.location}", aeron_dir))
            if counts is not None:
                counts["connected"] = int(
                    (exporter.store is not None or exporter.is_standby) and not exporter.has_failed
                )
                counts["standby"] = int(exporter.is_standby)
                counts["seq"], counts["events"] = exporter.seq, exporter.events
                counts.write()
    try:
        if result.done():
            result.result()
    except ConfigError as error:
        raise ConfigError(redact(str(error), address)) from None


def _export(exporter: Exporter, result: Future[None]) -> None:
    try:
        result.set_result(exporter.run())
    except BaseException as error:  # raised again in the caller's thread
        result.set_exception(error)


def _stop(exporter: Exporter, result: Future[None]) -> None:
    """Wait for the export to end. A store that is still being opened cannot be interrupted, and is abandoned."""
    exporter.stopped.set()
    while not wait([result], GRACE_S).done and (store := exporter.store) is not None:
        store.interrupt()
