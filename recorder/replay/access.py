"""Decides which streams a user may follow."""

from collections.abc import Sequence

from seriatim._core.bus import covers
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.schemas import Roles

REQUESTER_ROLES = Roles.OBSERVE | Roles.PUBLISH | Roles.GATEWAY | Roles.TOPICS
"""A user with one of these may read the replies to its sessions."""


def may_follow(wanted: BusRequest | None, roles: Roles, read_topics: Sequence[str]) -> bool:
    """True if a user may have these messages; None stands for events or commands. `BusSource` checks whose session the
    recipient is.
    """
    if Roles.OBSERVE in roles or wanted is None:
        return Roles.OBSERVE in roles
    if wanted.is_for_replies:
        return bool(roles & REQUESTER_ROLES)
    is_only_topics = wanted.is_selective and bool(wanted.topics) and not wanted.recipient
    is_listed = all(covers(set(read_topics), topic) for topic in wanted.topics)
    return Roles.TOPICS in roles and (is_only_topics or wanted.is_private) and is_listed
