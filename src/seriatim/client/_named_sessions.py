"""Queries a recorder for a user's named sessions."""

from collections.abc import Callable, Iterable
from os.path import commonprefix
from typing import NamedTuple

import numpy as np

from seriatim._core.crc import crc32c
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim._transport.session_claim import NO_TAG
from seriatim.config import ClientConfig
from seriatim.schemas import Boolean, FixSessionsRequest, GatewaySessionsRequest, NamedSessionsRequest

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
SCHEMA_VERSION_MIN = 8
"""Recorders of earlier schema versions do not know a `GatewaySessionsRequest`."""
PAGE_BYTES = 900
"""The prefixes in one request, which must fit into a datagram."""
PAGES_MAX = 32
"""Further round trips would take longer than one response with all sessions."""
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


def session_key(name: str, owner: str) -> str:
    """Return the text by whose prefixes a session is selected."""
    return f"{name}\0{owner}\0"


def checksum_of(rows: np.ndarray) -> int:
    """Return the checksum with which a recorder holds its response for a while, if it would only repeat `rows`."""
    return crc32c(rows.tobytes())


def watch_trailer(checksum: int) -> bytes:
    """Return the trailer that passes `checksum_of` with a `FixSessionsRequest`."""
    return GATEWAYS_TRAILER + checksum.to_bytes(4, "little")


def prefix_pages(prefixes: Iterable[str], pages_max: int) -> list[bytes]:
    """Return the `prefixes` field of each request. No two select the same session."""
    pages, last = list[bytes](), None
    for prefix in (encoded := sorted(each.encode()[:PAGE_BYTES] for each in prefixes)):
        if last is not None and prefix.startswith(last):
            continue
        last = prefix
        if pages and len(pages[-1]) + len(prefix) < PAGE_BYTES:
            pages[-1] += b"\n" + prefix
        else:
            pages.append(prefix)
    return pages if len(pages) <= pages_max else [commonprefix(encoded) or b""]  # noqa: RUF071 - they are no paths


def sessions_query(
    config: ClientConfig,
    pool: RecorderConnectionPool | None,
    page: bytes,
    checksum: int | None,
    outage_s: float | None = None,
) -> RecorderQuery:
    """Return the query for one of the `prefix_pages`. With a `checksum` it waits for a change, and need not be current.
    Its second form is for an older recorder, which cannot select.
    """
    awaits_change, user = checksum is not None, config.user
    request = GatewaySessionsRequest(
        user=user, crc=checksum or 0, awaits_change=Boolean(awaits_change), prefixes=page, **UNSIGNED
    )
    trailer = GATEWAYS_TRAILER if checksum is None else watch_trailer(checksum)
    forms = Form(request, SCHEMA_VERSION_MIN), Form(FixSessionsRequest(user=user, **UNSIGNED), trailer=trailer)
    return RecorderQuery(config, "the sessions", forms, pool, is_current=not awaits_change, outage_s=outage_s)


def gateway_rows(
    config: ClientConfig,
    pool: RecorderConnectionPool | None,
    check: Callable[[], None],
    prefixes: Iterable[str],
    checksum: int | None = None,
) -> np.ndarray:
    """Like `gateway_sessions`, but return `GATEWAY_SESSION` rows, or an empty `FIX_SESSION` array from a recorder that
    lacks those.
    """
    parts = [np.empty(0, GATEWAY_SESSION)]
    for page in prefix_pages(prefixes, PAGES_MAX):
        response = sessions_query(config, pool, page, checksum).result(check)
        rows = response.rows("the sessions", GATEWAY_SESSION, FIX_SESSION)
        if response.form:
            return rows if rows.dtype == GATEWAY_SESSION else rows[:0]
        parts.append(rows)
    return np.concatenate(parts)


def gateway_sessions(
    config: ClientConfig, pool: RecorderConnectionPool | None = None, prefixes: Iterable[str] = ("",)
) -> list[GatewaySession]:
    """The FIX and HTTP sessions that `config.user` may log on to: at least those whose `session_key` has one of the
    prefixes. Raises like `named_sessions`.
    """
    return decode_sessions(gateway_rows(config, pool, lambda: None, prefixes))


def named_sessions(config: ClientConfig, pool: RecorderConnectionPool | None = None) -> list[NamedSession]:
    """The named sessions of `config.user` by ascending id, as of the journal's end. Raises NoRecorder, NoAnswer or
    FollowRefused."""
    what, form = "the named sessions", Form(NamedSessionsRequest(user=config.user, **UNSIGNED))
    rows = RecorderQuery(config, what, [form], pool).result().rows(what, NAMED_SESSION).tolist()
    return [NamedSession(session, name.decode(), tag, bool(has_orders)) for session, has_orders, name, tag in rows]
