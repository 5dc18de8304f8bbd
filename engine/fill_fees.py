"""Reads the fees of fills and busts from their rows. `docs/reference/rows.md` gives the layout of the terms."""

from decimal import Decimal

import numpy as np
from numpy.typing import NDArray

from seriatim.engine.amounts import RATE_DECIMALS, from_units
from seriatim.engine.events import EventKind

FEE_COLUMNS = ("account", "template_id", "ord_type", "time_in_force")
"""The `EVENT` columns that hold the fee terms of a fill or a bust, lowest bits first."""
_RATE_BITS = 18
_RATE_SIGN = 1 << (_RATE_BITS - 1)


def fee_terms(account: int, template_id: int, ord_type: int, time_in_force: int) -> int:
    """Join the values of `FEE_COLUMNS`. The result is 0 for an unfunded trade."""
    return account | template_id << 32 | ord_type << 48 | time_in_force << 56


def fee_of(terms: int, ticks_times_lots: int, *, is_contra: bool = False) -> Decimal:
    """Return one party's fee in a funded trade, in whole quote assets."""
    rate = ((terms >> _RATE_BITS if is_contra else terms) + _RATE_SIGN) % (1 << _RATE_BITS) - _RATE_SIGN
    decimals, exponent, mantissa = terms >> 36 & 31, terms >> 41 & 31, terms >> 46
    units = ticks_times_lots * mantissa * 10**exponent * abs(rate) // 10**RATE_DECIMALS
    return from_units(-units if rate < 0 else units, decimals)


def is_funded(rows: np.ndarray) -> NDArray[np.bool_]:
    """Return True for each fill or bust that has fee terms."""
    is_trade = (rows["kind"] == EventKind.FILLED) | (rows["kind"] == EventKind.TRADE_BUSTED)
    return is_trade & np.any([rows[name] for name in FEE_COLUMNS], axis=0)


def fee_column(rows: np.ndarray, *, is_contra: bool = False) -> NDArray[np.object_]:
    """Return one party's fee as a `Decimal` for each row, and 0 where there is none."""
    fees, funded = np.full(rows.shape, Decimal(0), object), is_funded(rows)
    trades = rows[funded][["price", "quantity", *FEE_COLUMNS]].tolist()
    fees[funded] = [fee_of(fee_terms(*terms), price * lots, is_contra=is_contra) for price, lots, *terms in trades]
    return fees
