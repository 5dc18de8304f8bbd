"""Converts ticks and lots between an amended instrument's old and new terms."""

import math
from fractions import Fraction
from functools import lru_cache

from seriatim.engine.commands import Instrument


@lru_cache(maxsize=256)
def ratios(old: Instrument, new: Instrument) -> tuple[Fraction, Fraction]:
    """Return the new ticks per old tick, and the new lots per old lot."""
    return Fraction(old.tick_size) / Fraction(new.tick_size), Fraction(old.lot_size) / Fraction(new.lot_size)


def convert_maximum(maximum: int | None, ratio: Fraction, highest: int) -> int | None:
    """Convert a maximum, rounding down and capping at `highest`."""
    return None if maximum is None else min(math.floor(maximum * ratio), highest)
