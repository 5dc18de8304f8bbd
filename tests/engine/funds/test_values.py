"""The Python commands of funds accept only exact values, and the parser only valid bytes."""

import pickle
import runpy
from dataclasses import replace
from decimal import ROUND_FLOOR, Decimal, DefaultContext, localcontext

import pytest

from seriatim.engine import (
    Asset,
    Deposit,
    FieldOutOfRangeError,
    FundedInstrument,
    SetFees,
    SettleWithdrawal,
    SnapshotError,
    Withdraw,
    amounts,
    command_body,
    tenant_owner,
)
from seriatim.engine.amounts import rate_text
from seriatim.engine.funds import read_funds
from seriatim.venue.values import Rate
from tests.engine.differential import sections_of
from tests.engine.funds.funded_harness import MARKET
from tests.golden.reference_replica import tenant_name

DEPOSIT = Deposit("bank", 1, "ann", "USD", 1)


@pytest.mark.parametrize(
    ("command", "field", "values"),
    [
        (DEPOSIT, "amount", [1.5, True, None, "", "1,5", "NaN", "sNaN", "inf", "1E+128", "1E+999999999", 2**127]),
        (DEPOSIT, "owner", [None, 7, "é", "a\0", "x" * 17]),
        (DEPOSIT, "source", [None, "a b", "x" * 17]),
        (DEPOSIT, "number", [-1, 2**64, 1.0]),
        (DEPOSIT, "account", [None, 2**32]),
        (Asset("USD", 2), "decimals", [-1, 256, "2"]),
        (SettleWithdrawal("bank", 2, 1, paid=True), "paid", ["no", None]),
        (SetFees(0, 0, 1), "taker_fee", [0.001, "0.0000001", "0.1%", "-2147.483648"]),
        (MARKET, "terms", [1]),
    ],
)
def test_a_value_that_does_not_fit_exactly_names_its_field(command, field, values):
    for value in values:
        with pytest.raises(FieldOutOfRangeError) as raised:
            command_body(replace(command, **{field: value}))
        assert raised.value.field == field


def test_the_default_cap_is_the_higher_rate():
    caps = [FundedInstrument(MARKET.terms, "A", "B", maker, "0.002").fee_cap for maker in ("-0.01", "0.003")]
    assert caps == [Decimal("0.002"), Decimal("0.003")]


def test_the_threads_decimal_context_changes_no_amount(market):
    funded = replace(MARKET, terms=replace(MARKET.terms, id=2, symbol="B", tick_size=Decimal("1.25")))
    with localcontext(prec=2):
        market.deposit("ann", "USD", "1234.56")
        market.accept(SetFees(0, "0.012345", 1), funded)
        assert market.cross(100, 1000) == ("12.34", "0.00")
        assert market.engine.funds().balances[1].available == Decimal("322.22")
        assert market.engine.funds().instruments[1] == funded


def test_the_threads_decimal_context_changes_no_rate():
    with localcontext(prec=2):
        assert rate_text(Rate().convert("12.34bp", None, None)) == "0.1234%"


def test_a_programs_default_rounding_makes_no_negative_zero(monkeypatch):
    monkeypatch.setattr(DefaultContext, "rounding", ROUND_FLOOR)
    assert str(runpy.run_path(amounts.__file__)["EXACT"].subtract(1, 1)) == "0"


def test_funds_are_read_from_a_snapshot_and_pickle_and_a_truncated_payload_is_refused(market):
    market.accept(SetFees(0, 0, owner="ann"), Withdraw("chain", 1, "ann", "USD", 1))
    funds, snapshot = market.engine.funds(), market.engine.snapshot()
    assert pickle.loads(pickle.dumps(funds)) == market.engine.load(snapshot).funds() == funds
    payload = sections_of(snapshot)["FUND"]
    for length in range(1, len(payload), 7):
        with pytest.raises(SnapshotError, match="FUND"):
            read_funds(payload[:length])


def test_a_tenants_owner_is_its_name_in_the_engine():
    assert tenant_owner("Zürich", "desk") == tenant_name("desk", "Zürich") != tenant_owner("Zürich")
    for label in "", "ü" * 33, "\ud800", None:
        with pytest.raises(FieldOutOfRangeError, match="label"):
            tenant_owner(label)
