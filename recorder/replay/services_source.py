"""Responds to a query for the table of services, from the recorder's replica."""

from seriatim.recorder.replay.payload_source import PayloadSource
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.recorder.service_table import ServiceTable
from seriatim.schemas import Roles
from seriatim.sequencer.replica import Replica

SERVICE_READERS = Roles.ADMINISTER | Roles.OBSERVE


class ServicesSource(PayloadSource):
    """The response to an authenticated request of `user`, who has these `roles`."""

    def __init__(self, replica: Replica, barrier: ReadBarrier, user: str, roles: Roles) -> None:
        super().__init__(barrier)
        self._replica, self._user, self._roles = replica, user, roles

    def _read(self) -> bytes:
        table = ServiceTable.of(*self._replica.release().services())
        if not self._roles & SERVICE_READERS:
            is_partial = any(entry.outputs and entry.user != self._user for entry in table.entries)
            table = ServiceTable(table.seq, tuple(it for it in table.entries if it.user == self._user), is_partial)
        return table.encode()
