"""Compares the executions received by a client or a store against those in the journal."""

from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.engine import EVENT, EventKind
from seriatim.journal import JournalReader
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.recovery.replay import remaining_blocks
from seriatim.tools.drill.event_record import TraderRecord

EXECUTION = np.dtype([(name, "<i8") for name in ("seq", "trade_id", "session", "order_id", "quantity", "leaves")])
"""One side of a trade."""
IDENTITY = ["trade_id", "order_id", "quantity"]


class JournalTrades(NamedTuple):
    """The result of replaying a journal."""

    executions: np.ndarray
    """An EXECUTION array: the takers' sides, and then the makers'."""
    orders: np.ndarray
    """The `order_id` and `account` of each accepted order that has an account."""


def executions_of(events: np.ndarray) -> np.ndarray:
    """Both sides of the fills among the `EVENT` rows of an engine."""
    fills = events[events["kind"] == EventKind.FILLED]
    sides = np.zeros((2, len(fills)), EXECUTION)
    sides["seq"], sides["trade_id"], sides["quantity"] = fills["seq"], fills["orig_cl_ord_id"], fills["quantity"]
    for name in ("session", "order_id", "leaves"):
        sides[name] = fills[name], fills[f"contra_{name}"]
    return sides.ravel()


def read_trades(journal: Path) -> JournalTrades:
    """Replay a journal up to its current end."""
    kept = [np.zeros(0, EVENT)]
    with JournalReader(journal) as reader, RecordingReplica() as replica:
        for blocks in remaining_blocks(reader):
            rows = replica.record(blocks).events.rows
            kept.append(rows[(rows["kind"] == EventKind.FILLED) | (rows["account"] > 0)])
    events = np.concatenate(kept)
    return JournalTrades(executions_of(events), events[events["kind"] == EventKind.ACCEPTED][["order_id", "account"]])


def tally(found: Iterable[tuple[int, ...]], expected: Iterable[tuple[int, ...]]) -> dict[str, int]:
    """Count the expected executions, the missing ones, and the surplus ones: duplicated or not expected."""
    found_counts, expected_counts = Counter(found), Counter(expected)
    return {
        "executions": expected_counts.total(),
        "missing": (expected_counts - found_counts).total(),
        "surplus": (found_counts - expected_counts).total(),
    }


def tally_traders(traders: Iterable[TraderRecord], executions: np.ndarray) -> dict[str, int]:
    """Tally each client's executions before its last event. Its orders may still trade after it has exited."""
    found, expected = [], []
    for trader in traders:
        events, last_seq = trader.events, trader.events["seq"].max()
        fills = events[(events["kind"] == EventKind.FILLED) & (events["seq"] < last_seq)]
        found += fills[["orig_cl_ord_id", "order_id", "quantity"]].tolist()
        is_own = np.isin(executions["session"], trader.sent["session"]) & (executions["seq"] < last_seq)
        expected += executions[is_own][IDENTITY].tolist()
    return tally(found, expected)
