"""Queries a recorder for a venue's instruments."""

from collections.abc import Callable

import numpy as np

from seriatim._common.virtual import VIRTUAL
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import query_rows
from seriatim.config import ClientConfig
from seriatim.engine.terms import LINKED_LISTING, LISTING, LISTING_WITH_MINIMUMS, as_listings, with_layout
from seriatim.schemas import Boolean, InstrumentsOptions, InstrumentsRequest

LINKS_TRAILER = b"lineages"
"""Appended to an `InstrumentsRequest` to get `LINKED_LISTING` rows."""
LAYOUTS = LISTING_WITH_MINIMUMS, LINKED_LISTING, LISTING
"""The rows that recorders send, newest first. Those of 0.3.0 are sorted by id, so their successors are unknown."""
OPTIONS_SCHEMA_VERSION = 8


def instruments_trailer(schema_version: int) -> bytes:
    """Return the trailer that requests all the fields that a recorder has."""
    has_options = schema_version >= OPTIONS_SCHEMA_VERSION
    return InstrumentsOptions(minimums=Boolean.TRUE).encode() if has_options else LINKS_TRAILER


def instruments(config: ClientConfig) -> np.ndarray:
    """Return all instruments, with their phases, as a LISTING array by ascending first id. Raises NoRecorder,
    NoAnswer or FollowRefused."""
    return as_listings(query_instruments(config))


def query_instruments(
    config: ClientConfig,
    pool: RecorderConnectionPool | None = None,
    check: Callable[[], None] = lambda: None,
    *,
    is_current: bool = True,
) -> np.ndarray:
    """Like `instruments`, as a LISTING_WITH_MINIMUMS array and with the options of `query_rows`."""
    if VIRTUAL.venue is not None:
        return VIRTUAL.venue.instruments()

    def request(correlation_id: int, proof: bytes) -> InstrumentsRequest:
        return InstrumentsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    _, rows = query_rows(
        config,
        "the instruments",
        request,
        *LAYOUTS,
        pool=pool,
        trailer=instruments_trailer,
        check=check,
        is_current=is_current,
    )
    return with_layout(rows, LISTING_WITH_MINIMUMS)
