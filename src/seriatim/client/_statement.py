"""Queries a recorder for a page of an owner's statement."""

import json
from collections.abc import Callable
from typing import NamedTuple

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.schemas import StatementRequest

SCHEMA_VERSION_MIN = 8
"""Recorders of earlier schema versions ignore the request."""
ENTRIES_MAX = 1_000
"""The size of the largest page. A recorder's other readers wait while it reads one."""
INDEX_MAX = 2**32 - 1

EventPosition = tuple[int, int]
"""An event's seq and index."""


class StatementEntry(NamedTuple):
    """One owner's postings of an event. Either the trade's fields or the transfer's are 0 and empty."""

    seq: int
    event: int
    """The index among its command's events."""
    time_ns: int
    trade_id: int
    instrument: int
    source: str
    number: int
    postings: list[tuple[str, int, str, int, int, int]]
    """Kind, account, asset, decimals, amount in units, and the wallet's total after it."""


class StatementPage(NamedTuple):
    """A part of a statement, newest entry first."""

    generation: int
    """Positions are valid only within one generation of the log."""
    next_position: EventPosition | None
    is_truncated: bool
    entries: list[StatementEntry]


def query_statement(
    config: ClientConfig,
    pool: RecorderConnectionPool | None = None,
    check: Callable[[], None] = lambda: None,
    *,
    on_behalf_of: str = "",
    tenant: str = "",
    position: EventPosition = (0, 0),
    limit: int = ENTRIES_MAX,
) -> StatementPage:
    """Return the entries of a user or its tenant from `position` backwards; by default the newest. The other options,
    and the errors, are those of a `RecorderQuery`.
    """
    request = StatementRequest(
        from_seq=position[0],
        from_index=position[1],
        entries_max=limit,
        user=config.user,
        on_behalf_of=on_behalf_of,
        tenant=tenant,
        **UNSIGNED,
    )
    payload = RecorderQuery(config, "the statement", [Form(request, SCHEMA_VERSION_MIN)], pool).result(check).payload
    generation, following, is_truncated, entries = json.loads(payload)
    next_position = (following[0], following[1]) if following else None
    return StatementPage(generation, next_position, is_truncated, list(map(StatementEntry._make, entries)))
