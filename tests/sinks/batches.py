"""Divides an event log into the batches that a store is given."""

from collections.abc import Iterator

import numpy as np

from seriatim.recorder.event_log import Events
from seriatim.sinks.store import Checkpoint

BEGINNING = Checkpoint(1, 0)
FIRST_DAY, DAY_NS = np.datetime64("2026-12-24"), 86_400 * 10**9


def split_batches(events: Events, count: int, checkpoint: Checkpoint = BEGINNING) -> Iterator[Events]:
    """Split the events from a checkpoint onwards into `count` batches."""
    seqs, indices = events.rows["seq"], events.rows["index"]
    rows = events.rows[(seqs > checkpoint.seq) | ((seqs == checkpoint.seq) & (indices >= checkpoint.event))]
    return (Events(part, events.listings) for part in np.array_split(rows, count) if len(part))


def over_days(events: Events, days: int) -> Events:
    """Spread the events evenly over this many days, from `FIRST_DAY`."""
    rows = events.rows.copy()
    rows["time_ns"] = FIRST_DAY.astype("datetime64[ns]").astype(np.int64)
    rows["time_ns"] += (np.arange(len(rows)) * days // len(rows) * DAY_NS).astype(rows["time_ns"].dtype)
    return Events(rows, events.listings)
