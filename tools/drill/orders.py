"""Order flows of the drills: limit orders around a mid price, 10 % of them immediate, and cancels."""

import numpy as np

from seriatim.engine import CommandKind
from seriatim.tools.synthetic import random_orders

NOISE_BYTES = 16_000
LIVE_QUOTES = 40
"""Total live orders across the sessions of a `quotes` flow. Each session keeps at least one."""


def orders(rng: np.random.Generator, count: int, first_id: int) -> np.ndarray:
    """`count` commands for instrument 1 as a COMMAND array, with client order ids from `first_id` on."""
    commands = random_orders(rng, count, first_id)
    cancels = np.flatnonzero(rng.random(count) < 0.2)
    commands["kind"][cancels] = CommandKind.CANCEL_ORDER
    commands["orig_cl_ord_id"][cancels] = np.maximum(commands["cl_ord_id"][cancels] - 5, 1)
    return commands


def quotes(rng: np.random.Generator, count: int, first: int, sessions: int) -> np.ndarray:
    """`count` commands of a flow that is spread round-robin over `sessions` sessions, from position `first` on.

    Each session alternates between a new order and a cancel of its oldest, so the book does not grow.
    """
    commands = random_orders(rng, count, 0)
    positions = np.arange(first, first + count)
    ids = positions // sessions + 1
    commands["cl_ord_id"] = ids
    oldest_ids = ids - (2 * max(LIVE_QUOTES // sessions, 1) + 1)
    cancels = ((ids + positions % sessions) % 2 == 0) & (oldest_ids > 0)
    commands["kind"][cancels] = CommandKind.CANCEL_ORDER
    commands["orig_cl_ord_id"][cancels] = oldest_ids[cancels]
    return commands


def noise(rng: np.random.Generator) -> bytes:
    """A long command with no template, which is journaled and rejected. It does not compress, so it fills segments."""
    return bytes(8) + rng.bytes(NOISE_BYTES)
