"""Converts an `OUTCOME` row to the object that `Client.outcome` returns."""

import numpy as np

from seriatim.engine import EventValues, Outcome
from seriatim.engine.event_rows import outcome_of

__all__ = ["Outcome", "read_outcome"]


def read_outcome(row: np.void) -> Outcome:
    """Convert an EVENT row of kind `OUTCOME`."""
    return outcome_of(EventValues._make(row.tolist()))
