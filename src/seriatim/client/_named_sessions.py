"""Queries a recorder for a user's named sessions."""

from typing import NamedTuple

import numpy as np

from seriatim._transport.recorder_query import query_rows
from seriatim.config import ClientConfig
from seriatim.schemas import NamedSessionsRequest

NAMED_SESSION = np.dtype([("session", "<u4"), ("has_orders", "<u4"), ("name", "S64"), ("tag", "V16")])
"""A row of the recorder's reply to a `NamedSessionsRequest`."""
FIX_SESSION = np.dtype(
    [
        *((name, "<u4") for name in ("session", "is_connected")),
        *((name, "<u8") for name in ("last_event", "next_in", "next_out")),
        ("name", "S64"),
        ("owner", "S16"),
    ]
)
"""A row of the recorder's reply to a `FixSessionsRequest`."""


class NamedSession(NamedTuple):
    """A session that has a name."""

    session: int
    name: str
    client_tag: bytes
    """The tag most recently set by a logon; all zeros if none was set."""
    has_orders: bool
    """True if the session has a live order."""


def named_sessions(config: ClientConfig) -> list[NamedSession]:
    """The named sessions of `config.user` by ascending id, as of the journal's end. Raises NoRecorder, NoAnswer or
    FollowRefused."""

    def request(correlation_id: int, proof: bytes) -> NamedSessionsRequest:
        return NamedSessionsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    rows = query_rows(config, "the named sessions", request, NAMED_SESSION)[1].tolist()
    return [NamedSession(session, name.decode(), tag, bool(has_orders)) for session, has_orders, name, tag in rows]
