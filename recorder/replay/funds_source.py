"""Responds to a query for assets, fees and balances, from the recorder's replica."""

import json
from collections.abc import Iterable, Mapping

from seriatim.client._funds import NAMES_LENGTH
from seriatim.engine import tenant_owner
from seriatim.errors import FollowRefused
from seriatim.recorder.replay.payload_source import PayloadSource
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.schemas import Boolean, FollowEnd, FundsRequest, Roles
from seriatim.sequencer.replica import Replica

SEES_ALL = Roles.TREASURY | Roles.ADMINISTER | Roles.OBSERVE


class FundsSource(PayloadSource):
    """The funds that an authenticated request may see. `roles` has the listed users and the operator.

    Raises FollowRefused for an owner that the user cannot log on for.
    """

    def __init__(
        self, replica: Replica, barrier: ReadBarrier, request: FundsRequest, roles: Mapping[str, Roles]
    ) -> None:
        super().__init__(barrier)
        self._replica, self._request, self._roles = replica, request, roles

    def _read(self) -> bytes:
        return self._payload(self._owner())

    def _payload(self, owner: str | None) -> bytes:
        return funds_payload(self._replica, owner, self._roles)

    def _owner(self) -> str | None:
        """The owner whose funds to send; None for all."""
        request, requester = self._request, self._request.user or ""
        roles, user = self._roles[requester], request.on_behalf_of or requester
        is_gateway = Roles.GATEWAY in roles
        if user != requester:
            roles &= self._roles.get(user, Roles.TRADE)  # as in a logon
            if not (is_gateway and roles and all("!" <= letter <= "~" for letter in user)):
                raise FollowRefused("the user may not act for this owner", FollowEnd.NOT_ALLOWED)
        if request.tenant and not request.tenant.isprintable():
            raise FollowRefused("the tenant's label is invalid", FollowEnd.NOT_ALLOWED)
        if request.all_owners is Boolean.TRUE and roles & SEES_ALL and not request.tenant:
            return None
        if not request.session:
            return tenant_owner(request.tenant, user) if request.tenant else user
        owner = self._replica.owner_of(request.session)
        if owner is None or not self._replica.may_log_on(requester, request.session, is_gateway=is_gateway):
            raise FollowRefused("the session has expired, or belongs to another user", FollowEnd.NOT_ALLOWED)
        return owner


def funds_payload(replica: Replica, owner: str | None, listed_users: Iterable[str] = ()) -> bytes:
    """Encode the response for one owner, or for all and with their names."""
    funds = replica.write_funds(owner)
    owners = {user: (user, "") for user in listed_users} | replica.owners() if owner is None else {}
    names = json.dumps(owners).encode()
    return NAMES_LENGTH.pack(len(names)) + names + funds
