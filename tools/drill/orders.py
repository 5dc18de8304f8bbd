"""Order flow of the drills: limit orders around a mid price, 10 % immediate and 20 % cancels."""

import numpy as np

from seriatim.engine import CommandKind
from seriatim.tools.synthetic import random_orders

NOISE_BYTES = 16_000


def orders(rng: np.random.Generator, count: int, first_id: int) -> np.ndarray:
    """`count` commands for instrument 1 as a COMMAND array, with client order ids from `first_id` on."""
    commands = random_orders(rng, count, first_id)
    cancels = np.flatnonzero(rng.random(count) < 0.2)
    commands["kind"][cancels] = CommandKind.CANCEL_ORDER
    commands["orig_cl_ord_id"][cancels] = np.maximum(commands["cl_ord_id"][cancels] - 5, 1)
    return commands


def noise(rng: np.random.Generator) -> bytes:
    """A long command with no template, which is journaled and rejected. It does not compress, so it fills segments."""
    return bytes(8) + rng.bytes(NOISE_BYTES)
