"""Looks up the session that a command names, to warn of a mistyped ID.

The node accepts an unknown ID, because limits may be set before a session's first logon.
"""

import secrets
from enum import Enum, auto

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import Command, RiskScope, SetKillSwitch, SetLimits, SetPosition
from seriatim.errors import LogonRefused, SeriatimError
from seriatim.schemas import RefusalReason

INSTANCE_BITS = 64


class SessionStatus(Enum):
    """Lifecycle state of a session."""

    OPENED = auto()
    """The session has had a logon."""
    UNOPENED = auto()
    """The session has never had a logon."""
    OVER = auto()
    """The session has expired and accepts no more logons."""


REFUSALS = {RefusalReason.UNKNOWN_SESSION: SessionStatus.UNOPENED, RefusalReason.SESSION_EXPIRED: SessionStatus.OVER}
"""Any other refusal means that the session exists."""


def session_status(config: ClientConfig, command: Command) -> SessionStatus | None:
    """The status of the session that the command names; None if it names none or the node does not respond.

    The probe is a logon that is always refused, because it claims to resume the session with a random instance.
    """
    if not isinstance(command, SetLimits | SetPosition | SetKillSwitch) or command.scope != RiskScope.SESSION:
        return None
    if command.id == 0:  # a logon would open a new session
        return SessionStatus.UNOPENED
    try:
        Client(config, session=command.id, instance=secrets.randbits(INSTANCE_BITS)).connect()
    except LogonRefused as refused:
        return REFUSALS.get(RefusalReason(refused.reason), SessionStatus.OPENED)
    except SeriatimError:
        return None
    return None
