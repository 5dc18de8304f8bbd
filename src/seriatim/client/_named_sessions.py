"""Queries a recorder for a user's named sessions."""

from collections.abc import Callable
from typing import NamedTuple

import numpy as np

from seriatim._core.crc import crc32c
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import query_rows
from seriatim._transport.session_claim import NO_TAG
from seriatim.config import ClientConfig
from seriatim.schemas import FixSessionsRequest, NamedSessionsRequest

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
GATEWAYS_TRAILER = b"gateways"
"""Appended to a `FixSessionsRequest` to get `GATEWAY_SESSION` rows, which include the HTTP sessions."""
WATCH_INTERVAL_S = 0.04
"""Minimum time between the starts of two queries that wait for a change. It bounds the load on a busy recorder."""
GATEWAY_SESSION = np.dtype(
    [
        *FIX_SESSION.descr,
        ("tag", "V16"),
        ("last_event_ns", "<i8"),
        *((name, "?") for name in ("has_orders", "has_unconfirmed", "is_disabled", "is_killed")),
        ("generation", "<u4"),
    ],
    align=True,
)


class NamedSession(NamedTuple):
    """A session that has a name."""

    session: int
    name: str
    client_tag: bytes
    """The tag most recently set by a logon; all zeros if none was set."""
    has_orders: bool
    """True if the session has a live order."""


class GatewaySession(NamedTuple):
    """A FIX or HTTP session as recorded in the log. An older recorder omits the fields that have defaults."""

    session: int
    is_connected: bool
    last_event: int
    next_in: int
    next_out: int
    name: str
    owner: str
    """The venue user. Names are unique only within a user."""
    client_tag: bytes = NO_TAG
    last_event_ns: int = 0
    has_orders: bool = False
    has_unconfirmed: bool = False
    """True if a FIX client has not confirmed all reports."""
    is_disabled: bool = False
    """This and `is_killed` are the status of the session's tenant, or else of its user."""
    is_killed: bool = False
    generation: int = 0


def decode_sessions(rows: np.ndarray) -> list[GatewaySession]:
    """Decode `GATEWAY_SESSION` or `FIX_SESSION` rows."""
    return [
        GatewaySession(
            session, bool(is_on), event, next_in, next_out, name.decode(errors="replace"), user.decode(), *rest
        )
        for session, is_on, event, next_in, next_out, name, user, *rest in rows.tolist()
    ]


def watch_trailer(rows: np.ndarray) -> bytes:
    """Return the trailer with which a recorder holds its response for a while, if it would only repeat `rows`."""
    return GATEWAYS_TRAILER + crc32c(rows.tobytes()).to_bytes(4, "little")


def gateway_rows(
    config: ClientConfig, pool: RecorderConnectionPool | None, check: Callable[[], None], trailer: bytes
) -> np.ndarray:
    """Like `gateway_sessions`, but return `GATEWAY_SESSION` rows."""

    def request(correlation_id: int, proof: bytes) -> FixSessionsRequest:
        return FixSessionsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    layouts = GATEWAY_SESSION, FIX_SESSION
    _, rows = query_rows(
        config,
        "the sessions",
        request,
        *layouts,
        pool=pool,
        trailer=trailer,
        check=check,
        is_current=trailer == GATEWAYS_TRAILER,
    )
    return rows if rows.dtype == GATEWAY_SESSION else np.empty(0, GATEWAY_SESSION)


def gateway_sessions(
    config: ClientConfig, pool: RecorderConnectionPool | None = None, check: Callable[[], None] = lambda: None
) -> list[GatewaySession]:
    """The FIX and HTTP sessions that `config.user` may log on to; none from an older recorder. Raises like
    `named_sessions`."""
    return decode_sessions(gateway_rows(config, pool, check, GATEWAYS_TRAILER))


def named_sessions(config: ClientConfig, pool: RecorderConnectionPool | None = None) -> list[NamedSession]:
    """The named sessions of `config.user` by ascending id, as of the journal's end. Raises NoRecorder, NoAnswer or
    FollowRefused."""

    def request(correlation_id: int, proof: bytes) -> NamedSessionsRequest:
        return NamedSessionsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    rows = query_rows(config, "the named sessions", request, NAMED_SESSION, pool=pool)[1].tolist()
    return [NamedSession(session, name.decode(), tag, bool(has_orders)) for session, has_orders, name, tag in rows]
