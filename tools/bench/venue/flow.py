"""An endless order flow of many sessions in deep books, in which every cancel and replace names a resting order."""

import numpy as np

from seriatim.engine import COMMAND, CommandKind, Side, TimeInForce
from seriatim.tools.bench.load import SEED, CyclicFlow
from seriatim.tools.synthetic import MID_TICKS, limit_orders

SESSIONS, INSTRUMENTS, RESTING = 200, 100, 100_000
LEVELS = 100
"""Price levels on each side of a book."""
CHANGES_PER_TRADE = 12
"""Cancels and replaces for each trade. 5 % of the commands then trade, as in LOBSTER's sample of AAPL."""


def generate(resting: int, sessions: int = SESSIONS) -> tuple[CyclicFlow, CyclicFlow]:
    """The orders that fill the books, and the flow that follows them. A row's `session` counts from 0.

    A cycle moves each order to another price and back, so that the books keep their depth.
    """
    rng, opening = np.random.default_rng(SEED), limit_orders(resting)
    opening["session"] = rng.integers(sessions, size=resting)
    opening["instrument"] = 1 + np.arange(resting) % INSTRUMENTS
    opening["side"] = rng.integers(Side.BUY, Side.SELL, resting, endpoint=True)
    opening["quantity"] = rng.integers(1, 100, resting, endpoint=True)
    away, level = np.where(opening["side"] == Side.BUY, -1, 1), rng.integers(LEVELS, size=resting)
    opening["price"] = MID_TICKS + away * (1 + level)
    ids_per_round = 2 * resting  # the upper half is for the orders that trade
    moved, returned = opening.copy(), opening.copy()
    moved["price"] = MID_TICKS + away * (1 + (level + rng.integers(1, LEVELS, resting)) % LEVELS)
    moved["cl_ord_id"] += ids_per_round
    returned["cl_ord_id"] += 2 * ids_per_round
    rows = np.concatenate([_round(rng, opening, moved, sessions), _round(rng, moved, returned, sessions)])
    return CyclicFlow(opening, 0), CyclicFlow(rows, 2 * ids_per_round)


def _round(rng: np.random.Generator, before: np.ndarray, after: np.ndarray, sessions: int) -> np.ndarray:
    """Commands that change every order once: half by a replace, and half by a cancel and a new order."""
    order = rng.permutation(len(before))
    changes = np.zeros((len(before), 2), COMMAND)
    changes[:, 1] = after[order]
    cancels, replaces = changes[::2, 0], changes[1::2, 1]
    cancels["kind"], cancels["session"] = CommandKind.CANCEL_ORDER, before["session"][order[::2]]
    cancels["orig_cl_ord_id"] = before["cl_ord_id"][order[::2]]
    replaces["kind"], replaces["orig_cl_ord_id"] = CommandKind.REPLACE_ORDER, before["cl_ord_id"][order[1::2]]
    steps = np.concatenate([changes, _trades(after[order[::CHANGES_PER_TRADE]], len(before), sessions)])
    rows = steps[rng.permutation(len(steps))].ravel()
    return rows[rows["kind"] != 0]


def _trades(models: np.ndarray, id_offset: int, sessions: int) -> np.ndarray:
    """Pairs of an order inside the spread, and another session's immediate order that fills it."""
    pairs = np.stack([models, models], axis=1)
    pairs["price"] = MID_TICKS
    pairs["cl_ord_id"] += id_offset
    takers = pairs[:, 1]
    takers["session"] = (takers["session"] + 1) % sessions
    takers["side"] = np.where(takers["side"] == Side.BUY, Side.SELL, Side.BUY)
    takers["time_in_force"] = TimeInForce.IMMEDIATE_OR_CANCEL
    return pairs
