"""The row format of instrument definitions."""

from decimal import Decimal

import numpy as np

from seriatim.engine.commands import Instrument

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


def without_gaps(terms: np.ndarray) -> np.ndarray:
    """Return a copy whose padding bytes are zero. numpy's own copies leave them uninitialised."""
    padded = np.zeros(len(terms), TERMS)
    for name in TERMS.names or ():
        padded[name] = terms[name]
    return padded


def instrument_of(terms: np.void) -> Instrument:
    """Convert a `TERMS` row to an `Instrument`."""
    tick, lot = (Decimal(f"{terms[size + '_mantissa']}E{terms[size + '_exponent']}") for size in ("tick", "lot"))
    return Instrument(int(terms["id"]), terms["symbol"].decode(), tick, lot)
