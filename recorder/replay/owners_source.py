"""Responds to a query for customers, credentials or one owner's funds, from the recorder's replica."""

from seriatim.client._owners import CREDENTIALS_HEAD, CUSTOMERS_HEAD, FUNDS_HEAD
from seriatim.errors import FollowRefused
from seriatim.recorder.replay.funds_source import SEES_ALL
from seriatim.recorder.replay.payload_source import PayloadSource
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.schemas import FollowEnd, OwnersRequest, OwnersSubject, Roles
from seriatim.sequencer.replica import Replica, native_name

READERS = {
    OwnersSubject.CUSTOMERS: SEES_ALL | Roles.GATEWAY,
    OwnersSubject.CREDENTIALS: Roles.GATEWAY,
    OwnersSubject.FUNDS: SEES_ALL,
}


class OwnersSource(PayloadSource):
    """The response to an authenticated request of a user with these `roles`. Raises FollowRefused if they are not
    enough.
    """

    def __init__(self, replica: Replica, barrier: ReadBarrier, request: OwnersRequest, roles: Roles) -> None:
        super().__init__(barrier)
        self._replica, self._request, self._roles = replica, request, roles

    def messages(self, rows_max: int, last_index: int | None = None) -> list[bytes]:
        if not self._roles & READERS.get(self._request.subject, 0):
            raise FollowRefused("the user lacks the role to read other owners", FollowEnd.NOT_ALLOWED)
        return super().messages(rows_max, last_index)

    def _read(self) -> bytes:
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
