"""Queries a recorder for a venue's instruments."""

from collections.abc import Callable

import numpy as np

from seriatim._common.virtual import VIRTUAL
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import query_rows
from seriatim.config import ClientConfig
from seriatim.engine.terms import LINKED_LISTING, LISTING, as_listings
from seriatim.schemas import InstrumentsRequest

LINKS_TRAILER = b"lineages"
"""Appended to an `InstrumentsRequest` to get `LINKED_LISTING` rows."""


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
    """Like `instruments`, as a LINKED_LISTING array and with the options of `query_rows`."""
    if VIRTUAL.venue is not None:
        return VIRTUAL.venue.instruments()

    def request(correlation_id: int, proof: bytes) -> InstrumentsRequest:
        return InstrumentsRequest(correlation_id=correlation_id, proof=proof, user=config.user)

    layouts = LINKED_LISTING, LISTING
    _, rows = query_rows(
        config,
        "the instruments",
        request,
        *layouts,
        pool=pool,
        trailer=LINKS_TRAILER,
        check=check,
        is_current=is_current,
    )
    if rows.dtype == LISTING:  # a recorder of 0.3.0 sorts its rows by id, so the successors are unknown
        return np.array([(*row, 0, 0) for row in rows.tolist()], LINKED_LISTING)
    return rows
