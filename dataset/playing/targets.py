"""Finds or defines the live venue's instrument for each recorded one."""

from dataclasses import replace
from fractions import Fraction
from itertools import chain, islice
from typing import NamedTuple

import numpy as np

from seriatim.client import Client, administer
from seriatim.client._instruments import instruments
from seriatim.engine import LISTING, Instrument, ListingStatus, instrument_of
from seriatim.errors import CommandRejected, ConfigError, NoRecorder
from seriatim.schemas import RejectReason

PROBED_IDS = 64
"""Number of ids to try for a new instrument. Without a recorder, only a reject reveals that an id is in use."""
INSTRUMENTS_MAX = 1 << 20
IN_USE = (
    RejectReason.INSTRUMENT_EXISTS,
    RejectReason.DUPLICATE_SYMBOL,
    RejectReason.INSTRUMENT_AMENDED,
    RejectReason.INSTRUMENT_DELISTED,
)


class Target(NamedTuple):
    """The fields of a `Target` of `dataset/src/play/units.rs`."""

    instrument: int
    phase: int = 0
    ticks: tuple[int, int] = (1, 1)
    lots: tuple[int, int] = (1, 1)


def find_targets(client: Client, recorded: list[Instrument]) -> dict[int, Target]:
    """Map each recorded instrument id to the venue's instrument with the same symbol, defining any that is missing.

    Raises ConfigError if an instrument cannot be defined. Client errors propagate.
    """
    try:
        rows = instruments(client.config)
    except NoRecorder:
        rows = np.zeros(0, LISTING)
    existing = {row["symbol"].decode(): row for row in rows[::-1] if row["status"] == ListingStatus.LISTED}
    taken, targets = set(rows["id"].tolist()), {}
    for terms in recorded:
        if (row := existing.pop(terms.symbol, None)) is None:
            targets[terms.id] = Target(_define(client, terms, taken))
        else:
            live = instrument_of(row)
            ticks = Fraction(terms.tick_size) / Fraction(live.tick_size)
            lots = Fraction(terms.lot_size) / Fraction(live.lot_size)
            if max(*ticks.as_integer_ratio(), *lots.as_integer_ratio()) >= 2**63:
                raise ConfigError(f"the venue's tick or lot size of {terms.symbol} is too far from the journal's")
            targets[terms.id] = Target(live.id, int(row["phase"]), ticks.as_integer_ratio(), lots.as_integer_ratio())
    return targets


def _define(client: Client, terms: Instrument, taken: set[int]) -> int:
    """Define an instrument under its recorded id or a free one, and return the id. Reuses an identical definition."""
    free = (each for each in range(1, INSTRUMENTS_MAX) if each not in taken and each != terms.id)
    candidates = chain([terms.id], islice(free, PROBED_IDS), [(terms.id + INSTRUMENTS_MAX // 2) % INSTRUMENTS_MAX])
    for instrument in (each for each in candidates if each not in taken):
        try:
            administer(client, replace(terms, id=instrument))
        except CommandRejected as error:
            if error.reason not in IN_USE:
                advice = "play as a user with the role administer, or define it first and run a recorder"
                raise ConfigError(f"{terms.symbol}: {error}; {advice}") from None
        else:
            taken.add(instrument)
            return instrument
    raise ConfigError(
        f"the venue has {terms.symbol} with a different tick size, lot size or id from the journal's: run "
        "the venue with `seriatim up`, so that its terms can be looked up and prices converted"
    )
