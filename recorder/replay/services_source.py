"""Responds to a query for the table of services, from the recorder's replica."""

from seriatim.recorder.replay.response import Response, chunk_bytes
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.recorder.service_table import ServiceTable
from seriatim.schemas import FundsChunk, Roles
from seriatim.sequencer.replica import Replica

SERVICE_READERS = Roles.ADMINISTER | Roles.OBSERVE


class ServicesSource(Response):
    """The response to an authenticated request of `user`, who has these `roles`."""

    def __init__(self, replica: Replica, barrier: ReadBarrier, user: str, roles: Roles) -> None:
        self._replica, self._barrier, self._user, self._roles = replica, barrier, user, roles
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # the response reflects only executed commands
        if self._is_sent:
            return []
        if (wait := self._barrier.pending()) is not None:
            return self._suspend(wait)
        self._is_sent = True
        table = ServiceTable.of(*self._replica.release().services())
        if not self._roles & SERVICE_READERS:
            is_partial = any(entry.outputs and entry.user != self._user for entry in table.entries)
            table = ServiceTable(table.seq, tuple(it for it in table.entries if it.user == self._user), is_partial)
        return chunk_bytes(table.encode(), rows_max, FundsChunk)
