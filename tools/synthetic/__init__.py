"""Instruments and orders for the demo, the benchmarks and the drills."""

import numpy as np

from seriatim.engine import COMMAND, CommandKind
from seriatim.schemas import Decimal, DefineInstrument, OrdType, Side, TimeInForce

MID_TICKS = 10_000


def definition(instrument: int, symbol: str, tick_exponent: int = 0) -> DefineInstrument:
    """The definition of an instrument with a lot size of 1 and a tick size of 10 ** `tick_exponent`."""
    tick_size, lot_size = Decimal(mantissa=1, exponent=tick_exponent), Decimal(mantissa=1, exponent=0)
    return DefineInstrument(instrument=instrument, symbol=symbol, tick_size=tick_size, lot_size=lot_size)


def limit_orders(count: int, first_id: int = 1, instrument: int = 1) -> np.ndarray:
    """Good-till-cancel limit orders with consecutive IDs, as a COMMAND array that lacks side, price and quantity."""
    orders = np.zeros(count, COMMAND)
    orders["kind"], orders["ord_type"] = CommandKind.NEW_ORDER, OrdType.LIMIT
    orders["time_in_force"], orders["instrument"] = TimeInForce.GOOD_TILL_CANCEL, instrument
    orders["cl_ord_id"] = np.arange(first_id, first_id + count)
    return orders


def random_orders(rng: np.random.Generator, count: int, first_id: int) -> np.ndarray:
    """Limit orders from 3 ticks through the mid price to 11 ticks passive, 10 % of them immediate."""
    orders = limit_orders(count, first_id)
    orders["side"] = rng.integers(Side.BUY, Side.SELL, count, endpoint=True)
    distance = rng.integers(-3, 12, count)
    orders["price"] = MID_TICKS + np.where(orders["side"] == Side.BUY, -distance, distance)
    orders["quantity"] = rng.integers(1, 100, count, endpoint=True)
    orders["time_in_force"][rng.random(count) < 0.1] = TimeInForce.IMMEDIATE_OR_CANCEL
    return orders
