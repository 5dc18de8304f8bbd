"""Chooses where the comparison of a service with a journal begins."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, FollowRefused, LogRewound, PositionGone, SnapshotRefused
from seriatim.recorder.follow.subscription import follow_bus
from seriatim.recorder.service_lookup import journal_table
from seriatim.recorder.service_table import ServiceEntry
from seriatim.services._execution.executor import Executor
from seriatim.services._execution.snapshot_format import ServiceId, ServiceSnapshot
from seriatim.services._journal_check.comparison import compare_outputs
from seriatim.services._process.service_copy import missing_history, position_problem
from seriatim.services._process.service_log import read_state
from seriatim.services._process.snapshot_store import SnapshotStore
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._service import Service

DIFFERENCES_SHOWN = 20


class JournalCheck:
    """A comparison with a journal. Its methods return the first compared seq, and one more difference than is shown.

    It takes its snapshots from the first of `roots` that has any of the service.
    """

    def __init__(
        self, new_service: Callable[[], Service], service: ServiceId, roots: list[Path], journal: Path, key: bytes
    ) -> None:
        Executor(new_service(), *service)  # a mistake in the class is reported before a long replay
        table = journal_table(journal, key)
        self._entry, self._end_seq = table.find(*service) or ServiceEntry(*service), table.seq
        stores = [SnapshotStore(root, ServiceId(self._entry.name, service.user)) for root in roots]
        self._store = next((store for store in stores if store.has_files()), stores[0])
        self._new_service, self._journal, self._key = new_service, journal, key

    def from_start(self) -> tuple[int, list[str]]:
        """Compare as much of the running version's history as the journal has. Raises PositionGone."""
        blank, first_seq = self._new_machine(), 0
        for path, snapshot in self._starts(blank.service.snapshot_version):
            try:
                return self._compare(snapshot)
            except (FollowRefused, LogRewound, PositionGone) as error:
                if path is not None:
                    self._store.skip(path, position_problem(error))
                elif isinstance(error, PositionGone):
                    first_seq = error.seq
                else:
                    raise
        raise missing_history(blank, self._store, first_seq)

    def from_file(self, path: Path) -> tuple[int, list[str]]:
        """Compare the outputs after this snapshot. Raises ConfigError if it does not fit."""
        try:
            snapshot = self._store.read(path, self._new_machine().service.snapshot_version)
            if snapshot.position.seq <= self._end_seq:
                return self._compare(snapshot)
            reason = "it is newer than the journal"
        except SnapshotRefused as error:
            reason = str(error)
        except (FollowRefused, LogRewound, PositionGone) as error:
            reason = position_problem(error)
        raise ConfigError(f"cannot start from {path}: {reason}")

    def _starts(self, version: int) -> Iterator[tuple[Path | None, ServiceSnapshot | None]]:
        """Oldest first. None stands for `from_seq`, and for no file."""
        entry = self._entry
        if not (entry.takeover_seq and entry.state_seq):
            yield None, None
        for path, snapshot in self._store.load(version, newest_first=False):
            if entry.takeover_seq <= snapshot.position.seq <= self._end_seq:
                yield path, snapshot
        if entry.state_seq and (stored := self._stored()) is not None and stored.version == version:
            yield None, stored

    def _stored(self) -> ServiceSnapshot | None:
        config = ClientConfig(key=self._key)
        with (
            suppress(PositionGone),
            follow_bus(self._entry.state_part_seq, journal=self._journal, config=config) as log,
        ):
            return read_state(log, self._entry)
        return None

    def _new_machine(self) -> ServiceMachine:
        entry = self._entry
        return ServiceMachine(self._new_service(), entry.name, entry.user, entry.skips, entry.stops)

    def _compare(self, snapshot: ServiceSnapshot | None) -> tuple[int, list[str]]:
        machine = self._new_machine()
        if snapshot is not None:
            machine.restore(snapshot)
        after_seq = self._entry.takeover_seq
        differences = compare_outputs(machine, self._journal, self._key, after_seq, self._entry.version)
        return max(machine.seq, after_seq) + 1, list(islice(differences, DIFFERENCES_SHOWN + 1))
