"""The row format of instrument definitions."""

from decimal import Decimal
from enum import IntEnum

import numpy as np

from seriatim.engine.commands import Instrument
from seriatim.engine.events import EventKind
from seriatim.schemas import AmendInstrument, DelistInstrument

TERMS = np.dtype(
    [
        ("tick_mantissa", "<i8"),
        ("lot_mantissa", "<i8"),
        ("id", "<u4"),
        ("tick_exponent", "i1"),
        ("lot_exponent", "i1"),
        ("symbol", "S16"),
        ("phase", "u1"),
    ],
    align=True,
)
"""Instrument definition row, 40 bytes."""

LISTING = np.dtype([*((name, TERMS[name]) for name in TERMS.names or ()), ("status", "u1")], align=True)
"""A `TERMS` row with a `ListingStatus` in its spare byte. The row of an amended id is followed by that of its
successor, as in the events of the amendment.
"""

LINKED_LISTING = np.dtype([*LISTING.descr, ("successor", "<u4"), ("reserved", "<u4")], align=True)
"""A `LISTING` row with the id of its successor, or 0. These rows can be sorted and filtered."""

LISTING_WITH_MINIMUMS = np.dtype([*LINKED_LISTING.descr, ("quantity_min", "<i8"), ("value_min", "<i8")], align=True)
"""A `LINKED_LISTING` row with the minimum order in lots and in ticks × lots, or 0."""


class ListingStatus(IntEnum):
    """The status of an instrument id. A delisted or amended id is retired permanently."""

    LISTED = 0
    DELISTED = 1
    AMENDED = 2
    """The instrument was relisted with new terms under a new id."""


def as_listings(terms: np.ndarray) -> np.ndarray:
    """Convert to a `LISTING` array. `TERMS` rows get the status `LISTED`, because their spare byte is arbitrary."""
    return with_layout(terms, LISTING)


def with_layout(terms: np.ndarray, layout: np.dtype) -> np.ndarray:
    """Convert instrument rows to another of this module's layouts. Fields that they lack are 0."""
    if terms.dtype == layout:
        return terms
    rows = np.zeros(len(terms), layout)
    for name in {*(layout.names or ())} & {*(terms.dtype.names or ())}:
        rows[name] = terms[name]
    return rows


def retirements(terms: np.ndarray) -> dict[int, int | None]:
    """Return the retired ids of a `LINKED_LISTING` or `LISTING` array, each with its successor, or None if it was
    delisted.
    """
    ids, statuses = terms["id"], terms["status"]
    successors = terms["successor"] if terms.dtype in (LINKED_LISTING, LISTING_WITH_MINIMUMS) else ids[1:]
    return {
        int(ids[row]): (int(successors[row]) or None) if statuses[row] == ListingStatus.AMENDED else None
        for row in np.flatnonzero(statuses)
    }


def listings_changed_by(events: np.ndarray, terms: np.ndarray) -> np.ndarray:
    """Return the rows of `terms` for the instruments that `events` define or retire.

    `terms` covers whole commands, and `events` is any subset of those commands' `EVENT` rows. A retired id's row is
    included if `events` has the command's acknowledgement, and is followed by its successor's row, if any.
    """
    if not len(terms):
        return terms
    defined = terms[np.isin(terms["id"], events["instrument"][events["kind"] == EventKind.INSTRUMENT_DEFINED])]
    defined["status"] = ListingStatus.LISTED
    last_rows, retired = {instrument: row for row, instrument in enumerate(terms["id"].tolist())}, list[int]()
    for template, instrument in events[events["kind"] == EventKind.ADMINISTERED][["template_id", "account"]].tolist():
        if template in (AmendInstrument.TEMPLATE_ID, DelistInstrument.TEMPLATE_ID):
            row = last_rows[instrument]
            retired += (row, row + 1) if template == AmendInstrument.TEMPLATE_ID else (row,)
    return np.concatenate((defined, terms[retired]), dtype=LISTING)


def latest_rows(terms: np.ndarray) -> np.ndarray:
    """Return the last row of each id, sorted by the id that the instrument had before any amendment."""
    rows = {instrument: row for row, instrument in enumerate(terms["id"].tolist())}
    first_ids: dict[int | None, int] = {}
    for retired, successor in sorted(retirements(terms).items()):
        first_ids[successor] = first_ids.get(retired, retired)
    return terms[[rows[each] for each in sorted(rows, key=lambda each: (first_ids.get(each, each), each))]]


def instrument_of(terms: np.void) -> Instrument:
    """Convert a `TERMS` or `LISTING` row to an `Instrument`."""
    tick, lot = (Decimal(f"{terms[size + '_mantissa']}E{terms[size + '_exponent']}") for size in ("tick", "lot"))
    return Instrument(int(terms["id"]), terms["symbol"].decode(), tick, lot)
