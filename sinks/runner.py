"""The main loop of a sink: tail a recorder's event log, write batches to a store, and reconnect after outages."""

import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import numpy as np

from seriatim._common.log import Log
from seriatim.errors import ConfigError
from seriatim.metrics.counters import Counts
from seriatim.recorder.event_log import Events
from seriatim.recorder.event_log.layout import read_meta
from seriatim.recorder.follow import Follower, follow
from seriatim.sinks.store import Store, StoreUnavailable

log = Log("seriatim.sink")

PAUSE_S = 0.02
RETRY_S = 1.0


def journal_id_of(folder: Path) -> str:
    """Return the id of the journal that an event log was recorded from. Raises ConfigError."""
    cluster_id = (read_meta(folder) or {}).get("cluster")
    if not isinstance(cluster_id, str):
        raise ConfigError(f"there is no event log in {folder}; create one with `seriatim recorder`")
    return cluster_id


def run_sink(
    folder: Path,
    kind: str,
    open_store: Callable[[str], Store],
    should_stop: Callable[[], bool],
    *,
    aeron_dir: str,
    once: bool = False,
) -> None:
    """Copy the event log to a store until `should_stop()`; with `once`, only up to the log's current end.

    `open_store` takes a journal id. `kind` labels the sink's metrics, which are published under `aeron_dir`, the
    directory of the venue's media driver. Raises ConfigError if the store cannot be used.
    """
    journal, counts = journal_id_of(folder), None
    with ExitStack() as stack:
        while not should_stop():
            try:
                with open_store(journal) as store:
                    if counts is None:
                        counts = stack.enter_context(Counts("sink", f"{kind} {store.location}", aeron_dir))
                    log.info("sink started", seq=store.checkpoint.seq)
                    seq, index = store.checkpoint
                    with follow(seq, "events", log=folder, from_index=index) as events:
                        _write_all(store, events, should_stop, counts, once=once)
                return
            except StoreUnavailable as error:
                if counts is None:
                    raise ConfigError(str(error)) from error
                log.warning("nothing can be written; what is missed comes later", error=str(error))
                counts["connected"] = 0
                counts.write()
                _wait(RETRY_S, should_stop)


def _write_all(
    store: Store, follower: Follower, should_stop: Callable[[], bool], counts: Counts, *, once: bool
) -> None:
    """Write batches until stopped, or with `once` until the end of the log."""
    while not should_stop():
        events = _next_batch(follower, store.events_max)
        if events is not None:
            store.write(events)
            counts["events"] += len(events)
        counts["connected"], counts["seq"] = 1, follower.next_seq - 1
        counts.write()
        if events is None:
            if once and follower.next_seq > follower.end_seq:
                return
            time.sleep(PAUSE_S)
        elif len(events) < store.events_max and not once:
            _wait(store.pause_s, should_stop)


def _next_batch(follower: Follower, events_max: int) -> Events | None:
    """Return the available events, up to about `events_max`, or None if there are none."""
    batches: list[Events] = []
    while sum(map(len, batches)) < events_max and (batch := follower.poll()) is not None:
        assert isinstance(batch, Events)
        batches.append(batch)
    if len(batches) < 2:
        return batches[0] if batches else None
    return Events(np.concatenate([part.rows for part in batches]), np.concatenate([part.terms for part in batches]))


def _wait(seconds: float, should_stop: Callable[[], bool]) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and not should_stop():
        time.sleep(PAUSE_S)
