"""The log as a copy reads it: a local event log, or any recorder."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np

from seriatim._common.log import Log
from seriatim._core import bus
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, FollowRefused, PositionGone, SnapshotRefused
from seriatim.journal.errors import HistoryTruncated
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.bus import BusFollower, VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.service_lookup import local_table, query_table
from seriatim.recorder.service_table import ServiceEntry, ServiceTable
from seriatim.schemas import FollowEnd, ServiceState
from seriatim.services._execution.records import StateAssembler, records_among
from seriatim.services._execution.snapshot_format import ServiceId, ServiceSnapshot, decode_snapshot
from seriatim.services._protocol.sender import ProbeAck

log = Log("seriatim.service")

RECORDER_TIMEOUT_S = 2.0
"""Time for a connection to one recorder. It is short because a stop must wait for it."""
WAIT_S = 0.1


class ServiceLog:
    """A local `event_log`, or else the recorders of `config`. `check` may raise to end a wait."""

    def __init__(self, config: ClientConfig, event_log: Path | None, check: Callable[[], None]) -> None:
        self._config, self.event_log, self._check = config, event_log, check
        self.is_private = False
        """True if it asks a recorder only for what a user with rights per topic may read."""
        self.hides_services = False
        """True if the last table has omitted a service that has outputs."""

    def _recorder_config(self) -> ClientConfig:
        config = self._config.current()
        return replace(config, timeout_s=RECORDER_TIMEOUT_S * max(len(config.recorders), 1))

    def entry(self, service: ServiceId) -> ServiceEntry:
        """The service in the table, which may have it under an earlier name; a blank entry if it is unknown."""
        try:
            if self.event_log is not None:
                table = local_table(self.event_log)
            else:
                table = query_table(self._recorder_config(), check=self._check, is_current=False)
        except FollowRefused as error:
            if error.reason != FollowEnd.UNSUPPORTED_VERSION:
                raise
            table = ServiceTable()
        self.hides_services = table.is_partial
        return table.find(*service) or ServiceEntry(*service)

    def follow(self, from_seq: int, after: LogPosition | None, topics: list[str], session: int) -> BusFollower:
        """A recorder omits the messages that are neither of these topics nor for this session, with their acks."""
        wanted = BusRequest(False, tuple(topics), session, is_private=self.is_private)
        return VenueBus(None, self.event_log, self._recorder_config()).follow(from_seq, after, wanted)

    def fetch(self, entry: ServiceEntry) -> ServiceSnapshot | None:
        """Read a service's snapshot from the log; None if it is not there. Raises as a follower."""
        try:
            with self.follow(entry.state_part_seq, None, [], entry.session) as follower:
                return read_state(follower, entry, self._check)
        except (PositionGone, SnapshotRefused) as error:
            log.warning("the snapshot in the log was skipped", service=entry.name, reason=str(error))
            return None

    def check_same_venue(self, probe: ProbeAck) -> None:
        """Raise ConfigError if the event log contradicts the node, before that gets outputs for another's inputs."""
        if (folder := self.event_log) is not None:
            with EventLog(folder) as event_log, suppress(HistoryTruncated):
                record = event_log.at(probe.seq)
                if record is not None and probe.time_ns not in record.events.rows["time_ns"]:
                    raise ConfigError(f"the event log in {folder} is not that of the venue in --aeron-dir or --cluster")


def read_state(follower: BusFollower, entry: ServiceEntry, check: Callable[[], None] = lambda: None) -> ServiceSnapshot:
    """Read a service's snapshot from a follower that begins at its first part. Raises SnapshotRefused."""
    assembler, has_begun = StateAssembler(), False
    while True:
        check()
        if (batch := follower.wait(WAIT_S)) is None:
            continue
        probes = bus.probes(np.ascontiguousarray(batch.rows), batch.commands)
        for record in records_among(probes, entry.session, entry.name, entry.user):
            if isinstance(record.fields, ServiceState):
                has_begun |= record.seq == entry.state_part_seq and not record.fields.bytes_before
                if has_begun and (content := assembler.add(record.fields, record.trailer)) is not None:
                    return decode_snapshot(content)[1]
        if not has_begun and follower.next_seq > entry.state_part_seq:
            raise SnapshotRefused("the table is of another history")
