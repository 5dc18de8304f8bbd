"""The model of a venue that porcupine checks the failover drill's histories against."""

import shutil
from pathlib import Path

import numpy as np
import pytest

from seriatim.engine import CommandKind
from seriatim.errors import ConfigError
from seriatim.schemas import RejectReason, Side, TimeInForce
from seriatim.tools.drill.failover.linearizability import (
    FILL,
    OPERATION,
    ClientHistory,
    build_checker,
    check_parts,
    finds_forgotten_order,
)

SELL = {"kind": CommandKind.NEW_ORDER, "side": Side.SELL, "time_in_force": TimeInForce.GOOD_TILL_CANCEL, "price": 100}
TAKE = {"kind": CommandKind.NEW_ORDER, "side": Side.BUY, "time_in_force": TimeInForce.IMMEDIATE_OR_CANCEL, "price": 101}
CANCEL = {"kind": CommandKind.CANCEL_ORDER, "cl_ord_id": 1, "number": 2}
UNKNOWN = {"reject_reason": RejectReason.UNKNOWN_ORDER, "order_id": 0, "cancelled_quantity": 0}
STEPS = {
    "first": {**SELL, "session": 0, "number": 1, "cl_ord_id": 1, "quantity": 5, "order_id": 1},
    "second": {**SELL, "session": 1, "number": 1, "cl_ord_id": 1, "quantity": 5, "order_id": 4},
    "take": {**TAKE, "session": 2, "number": 1, "cl_ord_id": 1, "quantity": 7, "order_id": 5, "fills": 2},
    "late_cancel": {**CANCEL, "session": 0, **UNKNOWN},
    "cancel": {**CANCEL, "session": 1, "order_id": 4, "cancelled_quantity": 3},
}
"""Two offers, a buy order that fills the first and part of the second, and a cancel of each offer."""
FILLS = [(1, 100, 5), (4, 100, 2)]


def history(fills: list[tuple[int, int, int]] = FILLS, **changes: dict[str, int]) -> ClientHistory:
    """The steps one after the other, 10 ns apart, with changes to some of them."""
    operations = np.zeros(len(STEPS), OPERATION)
    for index, (name, step) in enumerate(STEPS.items()):
        for column, value in {
            "call_ns": 10 * index,
            "return_ns": 10 * index + 5,
            **step,
            **changes.get(name, {}),
        }.items():
            operations[column][index] = value
    return ClientHistory(operations, np.array(fills, FILL))


@pytest.fixture(scope="module")
def checker(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if not shutil.which("go"):
        pytest.skip("needs Go")
    return build_checker(tmp_path_factory.mktemp("checker"))


@pytest.mark.system
def test_the_checker_finds_the_order_of_concurrent_commands_by_itself(checker: Path):
    operations, fills = history(**{name: {"call_ns": 0, "return_ns": 99} for name in STEPS})
    assert check_parts(checker, ClientHistory(operations[::-1], fills)) == ("yes", 5)
    assert check_parts(checker, history(), ends=[1, 3, 5]) == ("yes", 5)


VIOLATIONS = {
    "an acknowledged order is forgotten": history(cancel=UNKNOWN),
    "a fill is forgotten": history(cancel={"cancelled_quantity": 5}),
    "an order was executed twice": history([(1, 100, 5), (0, 100, 2)], cancel={"cancelled_quantity": 5}),
    "a later order trades first": history([(4, 100, 5), (1, 100, 2)]),
    "a trade has the taker's price": history([(1, 101, 5), (4, 101, 2)]),
    "an order id is issued twice": history(take={"order_id": 4}),
    "a session's command is skipped": history(cancel={"number": 3}),
    "a response shows a command that was sent later": history(late_cancel={"call_ns": 16, "return_ns": 19}),
    "an order is ahead of one that was acknowledged before it was sent": history(
        first={"call_ns": 16, "return_ns": 19}
    ),
}


@pytest.mark.system
@pytest.mark.parametrize("ends", [[5], [1, 2, 3, 4, 5]], ids=["whole", "in parts"])
@pytest.mark.parametrize("violation", VIOLATIONS)
def test_a_history_that_no_single_venue_could_produce_fails(checker: Path, violation: str, ends: list[int]):
    assert check_parts(checker, VIOLATIONS[violation], ends)[0] == "no"


@pytest.mark.system
def test_a_planted_fault_counts_as_found_only_if_the_checker_rejects_it(checker: Path):
    assert finds_forgotten_order(checker, history(), after_ns=0)
    assert not finds_forgotten_order(checker, history(), after_ns=99), "there is no cancel to change"


@pytest.mark.system
def test_a_search_that_would_take_too_long_is_undecided(checker: Path):
    operations = np.zeros(40, OPERATION)  # concurrent invalid commands, of which one is not rejected
    operations["session"], operations["number"], operations["return_ns"] = np.arange(40), 1, 9
    operations["reject_reason"][1:] = 1
    assert check_parts(checker, ClientHistory(operations, np.zeros(0, FILL))) == ("undecided", 0)


def test_without_go_the_error_says_so(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(ConfigError, match="needs Go"):
        build_checker(tmp_path)
