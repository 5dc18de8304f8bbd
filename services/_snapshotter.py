"""Takes a copy's periodic snapshots, and holds back the truncation of the history that follows them."""

import random
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.journal import JournalError
from seriatim.journal.storage.claims import Claim, claim_name, readers
from seriatim.services._machine import ServiceMachine, ServiceSnapshot
from seriatim.services._snapshot_store import SnapshotStore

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
        self.has_failed = False
        """True if the last write has failed."""
        self._writer = ThreadPoolExecutor(1, "seriatim-snapshots")
        self._write_job: Future[None] | None = None
        self._claim: Claim | None = None

    def poll(self) -> None:
        """Take or write a snapshot if that is due. Raises ServiceFailed."""
        if self._write_job is not None and self._write_job.done():
            job, self._write_job = self._write_job, None
            job.result()
        if self.unconfirmed is not None:
            self._write_if_confirmed()
        elif self._write_job is None and time.monotonic() >= self._due_at:
            self.take()

    def take(self) -> None:
        """Take a snapshot, unless the last one is current. Raises ServiceFailed."""
        if self._machine.seq != self._taken_seq or self.has_failed:
            self.unconfirmed, self._taken_seq = self._machine.snapshot(), self._machine.seq
        self._due_at = self._next_due_at()
        self._write_if_confirmed()

    def _next_due_at(self) -> float:
        """The time is random, so that a standby can take over while a slow `snapshot` holds up the active copy."""
        return time.monotonic() + self._interval_s * random.SystemRandom().uniform(0.5, 1)

    def _write_if_confirmed(self) -> None:
        snapshot = self.unconfirmed
        if snapshot is not None and self._machine.outputs.logged >= snapshot.logged + len(snapshot.pending.commands):
            self.unconfirmed, self._write_job = None, self._writer.submit(self._write, snapshot)

    def _write(self, snapshot: ServiceSnapshot) -> None:
        try:
            self._store.save(snapshot)
            self.claim(self._store.needed_seq(snapshot))
        except OSError as error:
            if not self.has_failed:
                details = {"service": self._machine.name, "directory": str(self._store.folder), "error": str(error)}
                log.warning("cannot write a snapshot; the service continues, and tries again", **details)
            self.has_failed = True
        else:
            self.saved_seq, self.has_failed = snapshot.position.seq, False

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
