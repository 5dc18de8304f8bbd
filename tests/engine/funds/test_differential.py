"""Both engines agree on events, fees, balances and snapshots over random steps with scarce funds."""

from collections import Counter

import pytest

from seriatim.engine.reference import wallets
from tests.engine.random_steps import source
from tests.engine.soak import parse_steps, run_round

COMMON = {
    *("fill", "rebate", "bust", "amendment", "Replaced", "Triggered", "Refreshed"),
    *(f"{kind} order rejected: INSUFFICIENT_FUNDS" for kind in ("limit", "market", "stop", "stop-limit")),
    *(f"{kind} executed" for kind in ("Deposit", "Withdraw", "SettleWithdrawal", "Transfer", "SetFees")),
}
RARE = {
    *("fill in an auction", "fill after a change of owner", "rebate of the whole fee", "restore"),
    *(f"{kind} repeated" for kind in ("Deposit", "Withdraw", "SettleWithdrawal", "Transfer")),
    *(f"cancelled: {reason}" for reason in ("INSUFFICIENT_FUNDS", "SELF_TRADE", "EXPIRED", "DAY_ENDED", "KILL_SWITCH")),
    *(f"Deposit rejected: {reason}" for reason in ("SUPPLY_EXCEEDED", "TRANSFER_GAP", "TRANSFER_NUMBER_REUSED")),
    "cancel after a bust",
    "ReplaceOrder rejected: INSUFFICIENT_FUNDS",
    "Withdraw rejected: OWNER_IN_DEFICIT",
    "AmendInstrument rejected: INEXACT_SIZES",
    "FundedInstrument rejected: INSTRUMENT_HAS_ORDERS",
}


@pytest.mark.parametrize(
    ("rounds", "expected"), [(3, COMMON), pytest.param(40, COMMON | RARE, marks=pytest.mark.system)]
)
def test_the_engines_agree_with_scarce_funds(rounds: int, expected: set[str]):
    coverage = Counter[str]()
    for seed in range(rounds):
        result = run_round(seed, 1_000, funded=True, compare_every=5)
        assert not result.failing_steps, f"python -m tests.engine.soak --funded --seed {seed}"
        coverage += result.coverage
    assert expected - set(coverage) == set()


def test_a_wrong_hold_is_detected_and_its_steps_can_be_replayed(monkeypatch: pytest.MonkeyPatch):
    correct = wallets.with_highest_fee
    monkeypatch.setattr(wallets, "with_highest_fee", lambda *arguments: correct(*arguments) + 1)
    steps = run_round(0, 1_000, funded=True).failing_steps
    assert parse_steps(list(map(source, steps))) == steps != []
