"""Writes a copy's snapshots to its directory.

Until the log records the service, as before logic version 9, it also decides when to take them, and holds back the
truncation of the history that follows them.
"""

import random
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.journal import JournalError
from seriatim.journal.storage.claims import Claim, claim_name, readers
from seriatim.services._execution.sets import has_sets
from seriatim.services._execution.snapshot_format import ServiceSnapshot
from seriatim.services._process.snapshot_store import SnapshotStore
from seriatim.services._protocol.machine import ServiceMachine

log = Log("seriatim.service")


class Snapshotter(Closeable):
    """The snapshots of one machine. Files are written in another thread, so that a slow disk delays no output.

    A snapshot is written only once the log has confirmed the outputs in it: a diverging copy must leave none behind.
    """

    def __init__(
        self, machine: ServiceMachine, store: SnapshotStore, interval_s: float, event_log: Path | None
    ) -> None:
        self._machine, self._store, self._interval_s, self._event_log = machine, store, interval_s, event_log
        self._due_at, self._taken_seq = self._next_due_at(), machine.seq
        self.unconfirmed: ServiceSnapshot | None = None
        self.saved_seq = 0 if machine.position is None else machine.seq
        self._written: ServiceSnapshot | None = None
        self._has_write_failed = self._has_warned = False
        self._writer = ThreadPoolExecutor(1, "seriatim-snapshots")
        self._write_job: Future[None] | None = None
        self._claim: Claim | None = None

    @property
    def has_failed(self) -> bool:
        """True if the last snapshot could not be taken or written."""
        return self._has_write_failed or self._machine.snapshot_error is not None

    def poll(self) -> None:
        """Take or write a snapshot if that is due."""
        machine = self._machine
        if self._write_job is not None and self._write_job.done():
            job, self._write_job = self._write_job, None
            job.result()
        if machine.log_version and self._event_log is not None and self._write_job is None:
            self._event_log = None  # the recorders hold the history from now on
            self._unlock_claim()
        if not machine.log_version and not (self.unconfirmed or self._write_job) and time.monotonic() >= self._due_at:
            self.take()
        self._collect()

    def take(self) -> None:
        """Take a snapshot outside a mark, unless the last one is current or has inputs that are not settled."""
        machine = self._machine
        is_settled = not machine.log_version or (
            machine.last_input <= machine.recorded.settled.seq
            and not has_sets(machine.service)  # only the log orders those
        )
        if is_settled and (machine.seq != self._taken_seq or self.has_failed):
            machine.take_snapshot()
        self._due_at = self._next_due_at()
        self._collect(is_last=is_settled)

    def _collect(self, *, is_last: bool = False) -> None:
        """Write the machine's last snapshot once the log agrees with it. One that `is_last` cannot wait for that."""
        machine, snapshot, error = self._machine, self._machine.last_snapshot, self._machine.snapshot_error
        if error is not None and not self._has_warned:
            details = {"service": machine.name, "error": repr(error.__cause__ or error)}
            log.warning("`snapshot` has failed; the service continues, and holds back retention", **details)
        self._has_warned = error is not None
        if snapshot is None or snapshot is self._written:
            return
        is_final = is_last or (machine.is_frozen and snapshot.position.seq == machine.seq)
        if machine.log_version and not is_final and time.monotonic() < self._due_at:
            return
        self._taken_seq, self.unconfirmed = snapshot.position.seq, None if machine.is_overtaken else snapshot
        if snapshot is machine.agreed_snapshot or (is_last and machine.log_version and not machine.outputs):
            self.unconfirmed, self._written, self._due_at = None, snapshot, self._next_due_at()
            self._write_job = self._writer.submit(self._write, snapshot)

    def _next_due_at(self) -> float:
        """The time is random, so that a standby can take over while a slow `snapshot` holds up the active copy."""
        return time.monotonic() + self._interval_s * random.SystemRandom().uniform(0.5, 1)

    def _write(self, snapshot: ServiceSnapshot) -> None:
        try:
            self._store.save(snapshot)
            self.claim(self._store.needed_seq(snapshot))
        except OSError as error:
            if not self._has_write_failed:
                details = {"service": self._machine.name, "directory": str(self._store.folder), "error": str(error)}
                log.warning("cannot write a snapshot; the service continues, and tries again", **details)
            self._has_write_failed = True
        else:
            self.saved_seq, self._has_write_failed = snapshot.position.seq, False

    def claim(self, seq: int) -> None:
        """Keep a local event log from `seq` on. Copies that share a directory share a claim, and one holds it."""
        if self._event_log is None:
            return
        name = claim_name(f"service-{self._store.folder.name}", f"{self._store.service.user} {self._store.folder}")
        try:
            if not any(reader.name == name and reader.is_alive for reader in readers(self._event_log)):
                self._unlock_claim()  # its file is gone if the log was replaced
                self._claim = Claim(self._event_log, name)
            if self._claim is not None:
                self._claim.advance(seq - 1)
        except BlockingIOError:
            pass  # another copy was faster
        except (OSError, JournalError) as error:
            log.warning("no claim on the event log, which may be truncated before it is read", error=str(error))

    def _unlock_claim(self) -> None:
        claim, self._claim = self._claim, None
        if claim is not None:
            claim.close()

    def close(self) -> None:
        """Finish the current write. The claim stays in effect."""
        self._writer.shutdown()
        self._unlock_claim()
