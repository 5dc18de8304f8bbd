"""Converts a LOBSTER message file, which records the top levels of a real order book, to commands."""

from dataclasses import dataclass
from pathlib import Path

import numpy as np

from seriatim.dataset.importing.lobster_columns import TYPE
from seriatim.dataset.importing.lobster_file import DELETE, EXECUTE, NEW, ORDER_IDS, REDUCE, read_messages
from seriatim.engine import COMMAND, CommandKind, EventKind
from seriatim.schemas import OrdType, Side, TimeInForce
from seriatim.tools.synthetic import definition

INSTRUMENT = 1
TERMS = definition(INSTRUMENT, "LOBSTER", tick_exponent=-4)
"""The instrument for every file. It is fixed, so that the result does not depend on the file's name."""
FIRST_TAKER_ID = ORDER_IDS.stop
"""First ID for aggressor orders, which LOBSTER does not identify. It is above all LOBSTER order IDs."""


@dataclass(frozen=True, slots=True)
class Flow:
    """The commands to send and, for each, the ID of the order that the exchange filled (0 for none)."""

    commands: np.ndarray
    filled_by_exchange: np.ndarray
    rows: int
    """Number of messages of any type in the file."""

    def executions_left_out(self) -> int:
        """Number of executions of orders that the file never submits."""
        filled = self.filled_by_exchange[self.filled_by_exchange > 0]
        return int(np.count_nonzero(~np.isin(filled, self.commands["cl_ord_id"])))


def read(path: Path) -> Flow:
    """Read the file's commands. Raises ConfigError if it is not a LOBSTER message file."""
    messages = np.concatenate([numbers for numbers, _ in read_messages(path)])
    rows = messages[messages[:, TYPE] <= EXECUTE].astype(np.int64)
    _, kind, order, size, price, direction = rows.T
    commands = np.zeros(len(rows), COMMAND)
    commands["instrument"] = INSTRUMENT
    commands["quantity"] = size
    commands["price"] = price
    resting_side = np.where(direction > 0, Side.BUY, Side.SELL)
    _new_orders(commands, kind == NEW, order, resting_side, TimeInForce.GOOD_TILL_CANCEL)
    takers = FIRST_TAKER_ID + np.arange(len(rows))
    _new_orders(commands, kind == EXECUTE, takers, 3 - resting_side, TimeInForce.IMMEDIATE_OR_CANCEL)  # opposite side
    for message_type, command_kind in ((REDUCE, CommandKind.REDUCE_ORDER), (DELETE, CommandKind.CANCEL_ORDER)):
        commands["kind"][kind == message_type] = command_kind
        commands["orig_cl_ord_id"][kind == message_type] = order[kind == message_type]
    return Flow(commands, np.where(kind == EXECUTE, order, 0), len(messages))


def same_order_as_exchange(flow: Flow, events: np.ndarray, first_number: int) -> int:
    """Number of executions in which the engine filled exactly the order that the exchange filled, and no other."""
    fills = events[events["kind"] == EventKind.FILLED]
    taker_fills, maker_fills = fills[fills["number"] > 0], fills[fills["number"] == 0]
    seq_of_taker = np.zeros(len(flow.commands), np.uint64)
    seq_of_taker[taker_fills["number"] - first_number] = taker_fills["seq"]
    makers_by_seq: dict[int, set[int]] = {}
    for seq, maker in zip(maker_fills["seq"].tolist(), maker_fills["cl_ord_id"].tolist(), strict=True):
        makers_by_seq.setdefault(seq, set()).add(maker)
    executions = flow.filled_by_exchange > 0
    pairs = zip(seq_of_taker[executions].tolist(), flow.filled_by_exchange[executions].tolist(), strict=True)
    return sum(makers_by_seq.get(seq) == {order} for seq, order in pairs)


def caveat(executions: int, left_out: int) -> str:
    """A caveat for the result if more than 1 % of the executions cannot match; otherwise empty."""
    if left_out * 100 <= executions:
        return ""
    return (
        f"{left_out:,} executions are of orders that the file never submits: a file with few levels, such as level 1, "
        "omits activity deeper in the book. No engine can reproduce these executions, or many later ones. Use a file "
        "with 50 levels to assess the matching"
    )


def _new_orders(
    commands: np.ndarray, mask: np.ndarray, ids: np.ndarray, side: np.ndarray, time_in_force: TimeInForce
) -> None:
    commands["kind"][mask] = CommandKind.NEW_ORDER
    commands["cl_ord_id"][mask] = ids[mask]
    commands["side"][mask] = side[mask]
    commands["ord_type"][mask] = OrdType.LIMIT
    commands["time_in_force"][mask] = time_in_force
