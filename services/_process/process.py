"""Runs a copy in a thread of its own, so that a callback that hangs delays neither metrics nor a stop."""

import errno
import hashlib
import random
import socket
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import contextmanager
from threading import Thread

from seriatim._common.log import Log
from seriatim.errors import ServiceFailed
from seriatim.journal.storage.lock import is_locked
from seriatim.metrics.counters import Counts
from seriatim.services._process.service_copy import CopySettings, ServiceCopy
from seriatim.services._protocol.runner import Phase, Runner

log = Log("seriatim.service")

TAKEOVER_MIN_NS, TAKEOVER_STEP_NS, TAKEOVER_STEPS = 300_000_000, 65_000_000, 3
"""A host's copies take over in different steps, and each at a random time within its step."""
START_POLL_S, POLL_S = 0.1, 1.0
STALL_S = 3.0
"""Time without progress after which a copy that has work reports it. It exceeds a failover."""
CALLBACK_GRACE_S, STOP_GRACE_S = 5.0, 25.0
"""After a stop, the time for the current callbacks, and for everything including the snapshot."""
HANG_LOG_S = 10.0
"""After a stop, the time for another instance to log a callback that hangs."""


def run_copy(settings: CopySettings, stopped: Callable[[float], bool], on_synced: Callable[[], None]) -> None:
    """Run a copy until `stopped(seconds)`, which waits up to that long, is true. `on_synced` is called when it first is
    active or stands by. Raises the errors of `ServiceCopy.run`, and ServiceFailed if the copy does not stop.
    """
    name, user = settings.service
    label, aeron_dir = f"{user}/{name}" if user else name, settings.config.aeron_dir
    with _copy_number(f"{aeron_dir} {label}") as number, Counts("service", f"{label} {number}", aeron_dir) as counts:
        step = (number - 1) % TAKEOVER_STEPS + random.SystemRandom().random()  # the service may seed `random`
        copy = ServiceCopy(settings, TAKEOVER_MIN_NS + int(step * TAKEOVER_STEP_NS))
        thread, result = _start(copy)
        monitor, has_reported = Monitor(copy, thread, counts), False
        while not result.done() and not stopped(POLL_S if has_reported else START_POLL_S):
            monitor.poll()
            if copy.has_synced and not has_reported:
                has_reported = True
                on_synced()
        copy.stop()
        if not wait([result], CALLBACK_GRACE_S).done and not copy.is_executing:
            wait([result], STOP_GRACE_S - CALLBACK_GRACE_S)
    seq = copy.runner.machine.seq if copy.runner else 0
    if not result.done():
        where = f"{_location(thread)}, after seq {seq}"
        error = ServiceFailed(f"service {name} hangs in {where}. It was ended; no output is lost", seq)
        if copy.runner and copy.runner.phase is Phase.ACTIVE and copy.is_executing and copy.runner.has_records:
            _log_hang(ServiceCopy(settings, TAKEOVER_MIN_NS, copy.runner.machine.failure_of(error)))
        raise error
    result.result()
    log.info("service stopped", service=name, seq=seq, snapshot_seq=copy.snapshotter and copy.snapshotter.saved_seq)


def _log_hang(copy: ServiceCopy) -> None:
    """Store the state before the callback, so that it can be skipped, or a new version can take over. Raises the
    error that says so.
    """
    _, result = _start(copy)
    if wait([result], HANG_LOG_S).done and isinstance(error := result.exception(), ServiceFailed):
        raise error


def _start(copy: ServiceCopy) -> tuple[Thread, Future[None]]:
    result: Future[None] = Future()
    thread = Thread(target=_run, args=(copy, result), name="service", daemon=True)
    thread.start()
    return thread, result


def _run(copy: ServiceCopy, result: Future[None]) -> None:
    try:
        result.set_result(copy.run())
    except BaseException as error:  # raised again in the caller's thread
        result.set_exception(error)


class Monitor:
    """Publishes a copy's counters, and logs the start and the end of each stall."""

    def __init__(self, copy: ServiceCopy, thread: Thread, counts: Counts) -> None:
        self._copy, self._thread, self._counts = copy, thread, counts
        self._seq, self._progress_at = 0, time.monotonic()

    def poll(self) -> None:
        """Sample the copy."""
        runner, snapshotter, counts, now = self._copy.runner, self._copy.snapshotter, self._counts, time.monotonic()
        name, seq, awaited = (
            self._copy.settings.service.name,
            runner.machine.seq if runner else 0,
            self._awaited(runner),
        )
        if not awaited or seq != self._seq:
            self._seq, self._progress_at = seq, now
        is_stalled = bool(self._copy.outage) or now - self._progress_at > STALL_S
        if is_stalled and not counts["stalled"]:
            log.warning("service is stalled", service=name, seq=seq, waits_for=awaited)
        elif counts["stalled"] and not is_stalled:
            log.info("service continues", service=name, seq=seq)
        counts["stalled"] = int(is_stalled)
        if runner is not None and snapshotter is not None:
            counts["active"] = int(runner.phase is Phase.ACTIVE and not is_stalled)
            counts["seq"], counts["outputs"] = max(seq, self._copy.read_seq), runner.machine.outputs.logged
            counts["snapshot seq"], counts["snapshot failed"] = snapshotter.saved_seq, int(snapshotter.has_failed)
            counts["messages rejected"] = runner.rejected_messages
        counts.write()

    def _awaited(self, runner: Runner | None) -> str:
        copy, event_log = self._copy, self._copy.settings.event_log
        if copy.outage:
            return f"the log: {copy.outage}"
        if copy.is_executing:
            return f"its code: {_location(self._thread)}"
        if event_log is not None and not is_locked(event_log):
            return f"the recorder of {event_log}"
        if runner is not None and runner.machine.is_candidate and runner.phase is Phase.STANDBY:
            return "the state of the old version"
        if runner is None or runner.phase in (Phase.SYNCING, Phase.CLAIMING) or copy.has_pending_outputs:
            return "the node or its recorder"
        return ""


def _location(thread: Thread) -> str:
    frame = sys._current_frames().get(thread.ident or 0)
    return f"{frame.f_code.co_name} at {frame.f_code.co_filename}:{frame.f_lineno}" if frame else "no function"


@contextmanager
def _copy_number(service: str) -> Iterator[int]:
    """Reserve the lowest number that no copy on this host has, so that metrics keep their names across restarts."""
    digest, number = hashlib.sha256(service.encode()).hexdigest()[:16], 1
    with socket.socket(socket.AF_UNIX) as lock:  # it never listens, and the kernel frees its abstract name
        while True:
            try:
                lock.bind(f"\0seriatim-service-{digest}-{number}")
                break
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                number += 1
        yield number
