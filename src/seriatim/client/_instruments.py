"""Queries a recorder for a venue's instruments."""

from collections.abc import Callable

import numpy as np

from seriatim._common.virtual import VIRTUAL
from seriatim._transport.recorder_connection import LinkSource, RecorderConnectionPool
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery, Response
from seriatim.config import ClientConfig
from seriatim.engine.terms import LINKED_LISTING, LISTING, LISTING_WITH_MINIMUMS, as_listings, with_layout
from seriatim.schemas import Boolean, InstrumentsOptions, InstrumentsRequest

LINKS_TRAILER = b"lineages"
"""Appended to an `InstrumentsRequest` to get `LINKED_LISTING` rows."""
LAYOUTS = LISTING_WITH_MINIMUMS, LINKED_LISTING, LISTING
"""The rows that recorders send, newest first. Those of 0.3.0 are sorted by id, so their successors are unknown."""
OPTIONS_SCHEMA_VERSION = 8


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
    """Like `instruments`, as a LISTING_WITH_MINIMUMS array and with the options of a `RecorderQuery`."""
    if VIRTUAL.venue is not None:
        return VIRTUAL.venue.reads.instruments(config)
    return instrument_rows(instruments_query(config, pool, is_current=is_current).result(check))


def instruments_query(config: ClientConfig, pool: LinkSource | None, *, is_current: bool = True) -> RecorderQuery:
    """Return the query for all the fields that a recorder has."""
    request, options = InstrumentsRequest(user=config.user, **UNSIGNED), InstrumentsOptions(minimums=Boolean.TRUE)
    forms = Form(request, OPTIONS_SCHEMA_VERSION, options.encode()), Form(request, trailer=LINKS_TRAILER)
    return RecorderQuery(config, "the instruments", forms, pool, is_current=is_current)


def instrument_rows(response: Response) -> np.ndarray:
    """Decode its response as a LISTING_WITH_MINIMUMS array."""
    return with_layout(response.rows("the instruments", *LAYOUTS), LISTING_WITH_MINIMUMS)
