"""Checks the clients' history with porcupine, against the model of a venue in `porcupine/model.go`.

The history has only what the clients sent and received, and when. Seqs merely divide it into parts that porcupine can
search. The checker verifies that the parts follow each other in real time, so a wrong seq cannot make a history pass.
"""

import shutil
import subprocess
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from seriatim.engine import CommandKind, EventKind
from seriatim.errors import ConfigError, NodeFailed
from seriatim.schemas import Liquidity, RejectReason
from seriatim.tools.drill.event_record import TraderRecord, command_keys, look_up

SOURCE = Path(__file__).with_name("porcupine")
PART_OPERATIONS = 500
PLANTED_PART_OPERATIONS = 8
"""Size of the part with the planted fault. It is small, because a failing search takes exponential time."""
RESULTS = {"Ok": "yes", "Illegal": "no", "Unknown": "undecided"}

_COMMAND_COLUMNS = "kind", "cl_ord_id", "side", "time_in_force", "price", "quantity"
_OUTCOME_COLUMNS = "reject_reason", "order_id", "cancelled_quantity", "fills"
OPERATION = np.dtype(
    [(name, "<i8") for name in ("call_ns", "return_ns", "session", "number", *_COMMAND_COLUMNS, *_OUTCOME_COLUMNS)]
)
"""The type `operation` of `porcupine/main.go`."""
FILL = np.dtype([("maker", "<i8"), ("price", "<i8"), ("quantity", "<i8")])


class ClientHistory(NamedTuple):
    """An OPERATION array in seq order, and the FILL array of those operations."""

    operations: np.ndarray
    fills: np.ndarray


def build_checker(folder: Path) -> Path:
    """Compile the checker into `folder`. Go fetches porcupine if it is not cached. Raises ConfigError."""
    if shutil.which("go") is None:
        raise ConfigError("the linearizability check needs Go 1.21 or later; install it, or omit --linearizability")
    program = folder.resolve() / "linearizability"
    command = ["go", "build", "-buildvcs=false", "-o", str(program)]
    built = subprocess.run(command, cwd=SOURCE, capture_output=True, text=True, check=False)
    if built.returncode:
        raise ConfigError(f"cannot build the linearizability checker: {' '.join(built.stderr.split())}")
    return program


def client_history(traders: Sequence[TraderRecord]) -> ClientHistory:
    """Join the clients' commands with their events."""
    sent, events = np.concatenate([each.sent for each in traders]), np.concatenate([each.events for each in traders])
    operations = np.zeros(len(sent), OPERATION)
    operations["call_ns"], operations["number"] = sent["sent_ns"], sent["number"]
    operations["return_ns"] = np.concatenate([trader.acknowledged_ns() for trader in traders])
    operations["session"] = np.unique(sent["session"], return_inverse=True)[1]
    for name in _COMMAND_COLUMNS:
        operations[name] = sent["command"][name]
    is_cancel = operations["kind"] == CommandKind.CANCEL_ORDER
    operations["cl_ord_id"][is_cancel] = sent["command"]["orig_cl_ord_id"][is_cancel]

    def column(name: str, *kinds: EventKind) -> np.ndarray:
        rows = events[np.isin(events["kind"], kinds)]
        return look_up(command_keys(rows), rows[name], command_keys(sent))

    operations["reject_reason"] = column("reason", EventKind.REJECTED)
    operations["order_id"] = column("order_id", EventKind.ACCEPTED, EventKind.CANCELLED)
    operations["cancelled_quantity"] = column("quantity", EventKind.CANCELLED)
    order = np.argsort(column("seq", *EventKind), kind="stable")
    operations = operations[order]
    fills, owners = _fills(events[events["kind"] == EventKind.FILLED], command_keys(sent)[order])
    operations["fills"] = np.bincount(owners, minlength=len(operations))
    return ClientHistory(operations, fills)


def _fills(events: np.ndarray, commands: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """The takers' fills in the order of `commands`, and the index of each one's command."""
    is_taker = events["liquidity"] == Liquidity.REMOVED
    takers, makers = events[is_taker], events[~is_taker]
    owners = look_up(commands, np.arange(len(commands)), command_keys(takers))
    fills = np.zeros(len(takers), FILL)
    fills["maker"] = look_up(makers["orig_cl_ord_id"], makers["order_id"], takers["orig_cl_ord_id"])
    fills["price"], fills["quantity"] = takers["price"], takers["quantity"]
    return fills[np.argsort(owners, kind="stable")], owners


def check_parts(program: Path, history: ClientHistory, ends: Iterable[int] | None = None) -> tuple[str, int]:
    """Check the parts that end at these indexes; by default the whole history. Return one of the `RESULTS`, and the
    number of operations in the parts that passed.
    """
    operations, fills = history
    ends = [*range(PART_OPERATIONS, len(operations), PART_OPERATIONS), len(operations)] if ends is None else ends
    first_fills = np.concatenate([[0], np.cumsum(operations["fills"])])
    arrays, start = [np.array([operations["session"].max() + 1], "<i8")], 0
    for end in ends:
        part = operations[start:end], fills[first_fills[start] : first_fills[end]]
        arrays += [np.array([len(rows) for rows in part], "<i8"), *part]
        start = end
    data = b"".join(array.tobytes() for array in arrays)
    checked = subprocess.run([program], input=data, capture_output=True, check=False)
    if checked.returncode:
        raise NodeFailed(f"the linearizability checker exited with {checked.returncode}: {checked.stderr.decode()}")
    result, passed = checked.stdout.decode().split()
    return RESULTS[result], int(passed)


def finds_forgotten_order(program: Path, history: ClientHistory, after_ns: int) -> bool:
    """Plant a fault in a copy of the history, and return whether the checker rejects exactly that part.

    The first successful cancel after `after_ns` becomes a reject, as if the venue had forgotten the order.
    """
    operations = history.operations.copy()
    is_cancel = (operations["kind"] == CommandKind.CANCEL_ORDER) & (operations["cancelled_quantity"] > 0)
    candidates = np.flatnonzero(is_cancel & (operations["call_ns"] > after_ns))
    if not len(candidates):
        return False
    index = int(candidates[0])
    for name, value in zip(_OUTCOME_COLUMNS, (RejectReason.UNKNOWN_ORDER, 0, 0, 0), strict=True):
        operations[name][index] = value
    start = max(index + 1 - PLANTED_PART_OPERATIONS, 0)
    ends = [*range(PART_OPERATIONS, start, PART_OPERATIONS), start, index + 1]
    return check_parts(program, ClientHistory(operations, history.fills), ends) == ("no", start)


def check_linearizability(program: Path, traders: Sequence[TraderRecord], first_fault_ns: int) -> dict[str, Any]:
    """The verdict on the clients' history, and on a copy with a planted fault, as a dict for `emit`."""
    history = client_history(traders)
    result, passed = check_parts(program, history)
    is_found = finds_forgotten_order(program, history, first_fault_ns)
    verdict = {"linearizable": result, "operations": len(history.operations), "operations_passed": passed}
    return {**verdict, "planted_fault_found": is_found, "passed": result == RESULTS["Ok"] and is_found}
