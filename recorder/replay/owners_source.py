"""Responds to a query for customers, credentials or one owner's funds, from the recorder's replica."""

from seriatim.client._owners import CREDENTIALS_HEAD, CUSTOMERS_HEAD, FUNDS_HEAD
from seriatim.errors import FollowRefused
from seriatim.recorder.replay.funds_source import SEES_ALL
from seriatim.recorder.replay.response import Response, chunk_bytes
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.schemas import FollowEnd, FundsChunk, OwnersRequest, OwnersSubject, Roles
from seriatim.sequencer.replica import Replica, native_name

READERS = {
    OwnersSubject.CUSTOMERS: SEES_ALL | Roles.GATEWAY,
    OwnersSubject.CREDENTIALS: Roles.GATEWAY,
    OwnersSubject.FUNDS: SEES_ALL,
}


class OwnersSource(Response):
    """The response to an authenticated request of a user with these `roles`. Raises FollowRefused if they are not
    enough.
    """

    def __init__(self, replica: Replica, barrier: ReadBarrier, request: OwnersRequest, roles: Roles) -> None:
        self._replica, self._barrier, self._request, self._roles = replica, barrier, request, roles
        self._is_sent = False

    @property
    def is_complete(self) -> bool:
        return self._is_sent

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        del last_index  # the response reflects only executed commands
        if not self._roles & READERS.get(self._request.subject, 0):
            raise FollowRefused("the user lacks the role to read other owners", FollowEnd.NOT_ALLOWED)
        if self._is_sent:
            return []
        if (wait := self._barrier.pending()) is not None:
            return self._suspend(wait)
        self._is_sent = True
        return chunk_bytes(self._payload(), rows_max, FundsChunk)

    def _payload(self) -> bytes:
        request, native = self._request, self._replica.release()
        name = native_name(request.owner or "")
        if request.subject is OwnersSubject.CREDENTIALS:
            state = self._replica.state
            return CREDENTIALS_HEAD.pack(state.generation, state.logic_version) + native.write_credentials()
        if request.subject is OwnersSubject.FUNDS:
            *head, body = native.write_owner(name)
            return FUNDS_HEAD.pack(*head) + body
        *head, body = native.write_customers(name if request.owner else None, request.generation, request.revision)
        return CUSTOMERS_HEAD.pack(*head) + body
