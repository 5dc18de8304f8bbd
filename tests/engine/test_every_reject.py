"""Every reject reason of the schema, and their precedence when several apply."""

import struct
from dataclasses import dataclass, field, replace
from decimal import Decimal
from itertools import combinations

import pytest

from seriatim.engine import (
    AmendInstrument,
    Asset,
    BustTrade,
    CancelOrder,
    ClearSchedule,
    Command,
    ConfigureSession,
    DelistInstrument,
    Deposit,
    DropCopy,
    FundedInstrument,
    Instrument,
    MassCancel,
    NewOrder,
    OrdType,
    ReduceOrder,
    RejectReason,
    ReplaceOrder,
    RiskScope,
    SchedulePhase,
    SelfTradePrevention,
    SetFees,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetNumbers,
    SetPhase,
    SetPosition,
    SettleWithdrawal,
    Side,
    TradingPhase,
    Transfer,
    Withdraw,
    command_body,
)
from tests.engine.harness import FOK, GTD, IOC, ME, SECOND

R = RejectReason
VALID = NewOrder(5, 1, Side.BUY, 10, 100)
STOP = replace(VALID, ord_type=OrdType.STOP, price=None, stop_price=100)
STOP_LIMIT = replace(STOP, ord_type=OrdType.STOP_LIMIT, price=100)
MARKET = replace(VALID, ord_type=OrdType.MARKET, price=None)
GTD_ORDER = replace(VALID, time_in_force=GTD, expire_time_ns=10)
LIMITS = SetLimits(RiskScope.SESSION, ME)
CLOSED, HALT = TradingPhase.CLOSED, TradingPhase.HALT

NON_ENGINE_REASONS = {
    R.NONE: "not a reject",
    R.SKIPPED: "the sequencer skips a command that an operator's override names",
    R.NOT_ALLOWED: "the sequencer checks roles",
    R.UNKNOWN_SESSION: "the sequencer checks sessions",
    R.KEY_REUSED: "the sequencer checks idempotency keys",
    R.TOO_MANY_KEYS: "the sequencer checks idempotency keys",
    R.OUTPUT_NOT_ALLOWED: "the sequencer checks services",
    R.TOPIC_RESERVED: "the sequencer checks services",
    R.SERVICE_CONFLICT: "the sequencer checks services",
    R.TOO_MANY_SERVICES: "the sequencer checks services",
}


@dataclass
class Case:
    """A command that is rejected after the commands in `before`."""

    reason: RejectReason
    command: Command | bytes
    before: list[Command] = field(default_factory=list)


def cases_of(reason: RejectReason, valid: Command, *changes: dict) -> list[Case]:
    """Return one case for each change to a valid command."""
    return [Case(reason, replace(valid, **change)) for change in changes]


def truncated(command: Command, by: int = 1) -> bytes:
    """Encode the command truncated by `by` bytes, with a matching block length."""
    body = command_body(command)[:-by]
    return struct.pack("<H", len(body) - 8) + body[2:]


def with_byte(command: Command, at: int, value: int) -> bytes:
    """Encode the command with one byte of its block replaced."""
    body = bytearray(command_body(command))
    body[8 + at] = value
    return bytes(body)


EXTENDED = replace(VALID, self_trade_group=1)
CASES = [
    *(Case(R.MALFORMED, truncated(command)) for command in (VALID, EXTENDED, CancelOrder(5), ReduceOrder(5, 1))),
    *(Case(R.MALFORMED, truncated(command)) for command in (ReplaceOrder(5, 5, 1, 1), SetPhase(4, 1))),
    *(Case(R.MALFORMED, truncated(command)) for command in (SetInstrumentRules(instrument=1), SchedulePhase(1, 4, 1))),
    *(Case(R.MALFORMED, truncated(command)) for command in (ClearSchedule(1), SetHalt(1), BustTrade(1), LIMITS)),
    *(Case(R.MALFORMED, truncated(command)) for command in (SetPosition(1, 1, 1, 1), SetKillSwitch(1, 1))),
    Case(R.MALFORMED, truncated(MassCancel(), 5)),
    Case(R.MALFORMED, truncated(ConfigureSession(0), 9)),
    Case(R.UNKNOWN_COMMAND, DropCopy(8)),
    Case(R.UNKNOWN_COMMAND, SetNumbers(2, restarts=True)),
    Case(R.UNKNOWN_COMMAND, truncated(DropCopy(8), 5)),
    Case(R.UNKNOWN_COMMAND, struct.pack("<HHHH", 0, 18, 5301, 2)),
    Case(R.UNKNOWN_INSTRUMENT, MassCancel(instrument=77)),
    Case(R.UNKNOWN_INSTRUMENT, SetInstrumentRules(instrument=77, band_low=0)),
    Case(R.UNKNOWN_INSTRUMENT, SetPhase(HALT, 77)),
    Case(R.UNKNOWN_INSTRUMENT, SetHalt(77)),
    Case(R.UNKNOWN_INSTRUMENT, SchedulePhase(77, 0, 0)),
    Case(R.UNKNOWN_INSTRUMENT, ClearSchedule(77)),
    Case(R.UNKNOWN_INSTRUMENT, SetPosition(0, 0, 77, 0)),
    *cases_of(R.UNKNOWN_INSTRUMENT, VALID, {"instrument": 77}, {"instrument": 2**32 - 1}),
    *cases_of(R.INVALID_SIDE, VALID, {"side": 0}, {"side": 3}),
    Case(R.INVALID_SIDE, MassCancel(side=3)),
    *cases_of(R.INVALID_ORD_TYPE, VALID, {"ord_type": 0}, {"ord_type": 5}, {"ord_type": 255}),
    *cases_of(R.INVALID_TIME_IN_FORCE, VALID, *({"time_in_force": value} for value in (5, 8, 255))),
    *cases_of(R.INVALID_PRICE, VALID, *({"price": value} for value in (None, 0, -1, 10**12 + 1))),
    *cases_of(R.INVALID_PRICE, STOP_LIMIT, {"price": None}, {"price": 0}),
    *cases_of(R.INVALID_PRICE, STOP, {"price": 100}),
    *cases_of(R.INVALID_PRICE, MARKET, {"price": 100}),
    *cases_of(R.INVALID_QUANTITY, VALID, *({"quantity": value} for value in (0, -1, 10**12 + 1))),
    Case(R.DUPLICATE_CL_ORD_ID, VALID, [VALID]),
    Case(R.DUPLICATE_CL_ORD_ID, ReplaceOrder(6, 5, 1, 1), [VALID, replace(VALID, cl_ord_id=6)]),
    *(Case(R.UNKNOWN_ORDER, command) for command in (CancelOrder(5), ReduceOrder(5, 0), ReplaceOrder(5, 5, 0, 0))),
    Case(R.QUANTITY_NOT_ABOVE_FILLED, ReplaceOrder(5, 5, 1, 3), [VALID, NewOrder(6, 1, Side.SELL, 3, 100)]),
    Case(R.INSTRUMENT_EXISTS, Instrument(1, "OAK", Decimal("0.1"), Decimal(1))),
    Case(R.INVALID_INSTRUMENT, Instrument(2**20, "OAK", Decimal("0.1"), Decimal(1))),
    *cases_of(R.INVALID_CL_ORD_ID, VALID, {"cl_ord_id": 0}),
    Case(R.INVALID_CL_ORD_ID, ReplaceOrder(0, 5, 1, 1), [VALID]),
    *cases_of(R.INVALID_STOP_PRICE, VALID, {"stop_price": 100}, {"stop_price": 0}),
    *cases_of(R.INVALID_STOP_PRICE, STOP, *({"stop_price": value} for value in (None, 0, 10**12 + 1))),
    *cases_of(R.INVALID_STOP_PRICE, STOP_LIMIT, {"stop_price": None}, {"stop_price": -1}),
    *cases_of(R.INVALID_DISPLAY_QUANTITY, VALID, *({"display_quantity": value} for value in (0, -1, 11))),
    *cases_of(R.INVALID_DISPLAY_QUANTITY, VALID, {"display_quantity": 1, "quantity": 1001}),
    *cases_of(R.INVALID_DISPLAY_QUANTITY, VALID, *({"display_quantity": 5, "time_in_force": t} for t in (IOC, FOK))),
    *cases_of(R.INVALID_DISPLAY_QUANTITY, MARKET, {"display_quantity": 5}),
    *cases_of(R.INVALID_DISPLAY_QUANTITY, STOP, {"display_quantity": 5}),
    Case(R.INVALID_DISPLAY_QUANTITY, ReplaceOrder(5, 5, 1, 1001), [replace(VALID, display_quantity=1)]),
    *cases_of(R.INVALID_MINIMUM_QUANTITY, VALID, *({"minimum_quantity": value} for value in (0, -1, 11))),
    *cases_of(R.INVALID_MINIMUM_QUANTITY, VALID, {"minimum_quantity": 5, "time_in_force": FOK}),
    *cases_of(R.INVALID_MINIMUM_QUANTITY, STOP, {"minimum_quantity": 5}),
    *cases_of(R.INVALID_MINIMUM_QUANTITY, STOP_LIMIT, {"minimum_quantity": 5}),
    *cases_of(R.INVALID_EXPIRE_TIME, VALID, {"expire_time_ns": 10}, {"time_in_force": GTD}),
    *cases_of(R.INVALID_EXPIRE_TIME, GTD_ORDER, *({"expire_time_ns": value} for value in (0, -1))),
    *cases_of(R.INVALID_INSTRUCTIONS, VALID, {"self_trade_prevention": 5}, {"self_trade_prevention": 255}),
    *(Case(R.INVALID_INSTRUCTIONS, with_byte(EXTENDED, 71, value)) for value in (2, 3, 128)),
    *cases_of(R.INVALID_INSTRUCTIONS, VALID, *({"post_only": True, "time_in_force": t} for t in (IOC, FOK))),
    *cases_of(R.INVALID_INSTRUCTIONS, VALID, {"post_only": True, "minimum_quantity": 1}),
    *(c for valid in (MARKET, STOP, STOP_LIMIT) for c in cases_of(R.INVALID_INSTRUCTIONS, valid, {"post_only": True})),
    *cases_of(
        R.INVALID_INSTRUCTIONS,
        replace(VALID, self_trade_prevention=SelfTradePrevention.DECREMENT),
        {"time_in_force": FOK},
        {"minimum_quantity": 1},
    ),
    Case(R.WOULD_TRADE, replace(VALID, post_only=True), [NewOrder(6, 1, Side.SELL, 3, 100)]),
    Case(R.WRONG_PHASE, VALID, [SetPhase(CLOSED)]),
    Case(R.WRONG_PHASE, ReplaceOrder(5, 5, 1, 1), [VALID, SetPhase(CLOSED)]),
    *(Case(R.HALTED, VALID, [halt]) for halt in (SetPhase(HALT), SetHalt(), SetHalt(1))),
    Case(R.HALTED, ReplaceOrder(5, 5, 1, 1), [VALID, SetHalt(1)]),
    Case(R.OUTSIDE_PRICE_BAND, VALID, [SetInstrumentRules(instrument=1, band_high=99)]),
    Case(R.OUTSIDE_COLLAR, VALID, [SetInstrumentRules(instrument=1, collar=1, reference_price=50)]),
    Case(R.QUANTITY_ABOVE_MAXIMUM, VALID, [SetInstrumentRules(instrument=1, order_quantity_max=9)]),
    Case(R.QUANTITY_ABOVE_MAXIMUM, VALID, [replace(LIMITS, order_quantity_max=9)]),
    Case(R.VALUE_ABOVE_MAXIMUM, VALID, [SetInstrumentRules(instrument=1, order_value_max=999)]),
    Case(R.VALUE_ABOVE_MAXIMUM, VALID, [replace(LIMITS, order_value_max=999)]),
    Case(R.TOO_MANY_OPEN_ORDERS, VALID, [replace(LIMITS, open_orders_max=0)]),
    Case(R.POSITION_ABOVE_MAXIMUM, VALID, [replace(LIMITS, position_max=9)]),
    Case(
        R.RATE_EXCEEDED, replace(STOP, cl_ord_id=6), [replace(LIMITS, rate_interval_ns=SECOND, messages_max=1), VALID]
    ),
    Case(R.KILLED, VALID, [SetKillSwitch(RiskScope.SESSION, ME)]),
    *(Case(R.MALFORMED, truncated(command)) for command in (CancelOrder(order_id=1), ReplaceOrder(order_id=1))),
    Case(R.CL_ORD_ID_MISMATCH, CancelOrder(6, order_id=1), [VALID]),
    Case(R.INSTRUMENT_MISMATCH, CancelOrder(5, instrument=2), [VALID]),
    *(Case(R.SIDE_MISMATCH, CancelOrder(5, side=side), [VALID]) for side in (Side.SELL, 3, 255)),
    Case(R.TERMS_MISMATCH, ReplaceOrder(5, 5, 1, 1, account=3), [VALID]),
    Case(R.DUPLICATE_SYMBOL, Instrument(3, "OAK", Decimal("0.01"), Decimal(1))),
    Case(R.INSTRUMENT_DELISTED, VALID, [DelistInstrument(1)]),
    Case(R.INSTRUMENT_AMENDED, VALID, [AmendInstrument(1, Instrument(3, "OAK", Decimal(1), Decimal(1)))]),
    Case(R.INVALID_AMENDMENT, AmendInstrument(1, Instrument(0, "OAK", Decimal(1), Decimal(1)))),
    Case(R.INVALID_AMENDMENT, AmendInstrument(1, Instrument(3, "OAK", Decimal("1E-12"), Decimal(1)))),
    Case(R.INSTRUMENT_EXISTS, AmendInstrument(1, Instrument(2, "OAK", Decimal(1), Decimal(1)))),
    Case(R.DUPLICATE_SYMBOL, AmendInstrument(2, Instrument(3, "OAK", Decimal(1), Decimal(1)))),
    Case(R.UNKNOWN_TRADE, BustTrade(1)),
    *(Case(R.INVALID_PHASE, SetPhase(phase, 77)) for phase in (0, 7, 255)),
    Case(R.INVALID_PHASE, SchedulePhase(1, HALT, 0)),
    Case(R.QUANTITY_BELOW_MINIMUM, VALID, [SetInstrumentRules(instrument=1, order_quantity_min=11)]),
    Case(R.VALUE_BELOW_MINIMUM, VALID, [SetInstrumentRules(instrument=1, order_value_min=1_001)]),
    Case(R.INVALID_RULES, SetInstrumentRules(instrument=1, collar=0)),
    *cases_of(R.INVALID_LIMITS, LIMITS, {"scope": 0}, {"id": 0}, {"cancel_on": 4}),
    Case(R.INVALID_LIMITS, ConfigureSession(255)),
    Case(R.INVALID_LIMITS, ConfigureSession(1, grace_ns=0)),
    Case(R.INVALID_LIMITS, with_byte(SetKillSwitch(RiskScope.SESSION, ME), 5, 2)),
    Case(R.SCHEDULE_FULL, SchedulePhase(1, HALT, 99), [SchedulePhase(1, HALT, 99)] * 64),
]

ASSETS = [Asset("BTC", 8), Asset("USD", 2)]
FUNDED = FundedInstrument(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)), "BTC", "USD", fee_cap="0.01")
FEES = SetFees(0, 0, 1)
DEPOSIT = Deposit("bank", 2, "", "USD", 1)
WITHDRAW = Withdraw("bank", 2, "", "USD", 1)
SETTLE = SettleWithdrawal("bank", 2, 1, paid=True)
TRANSFER = Transfer("bank", 2, "", "ann", "USD", 1)
INEXACT = [("0.001", "1"), ("1E+7", "1E-9"), ("1000.01", "1"), ("0.01", "2E+18"), ("1E+18", "2")]
FUNDS_CASES = [
    *(Case(R.MALFORMED, truncated(each)) for each in (ASSETS[0], FUNDED, FEES, DEPOSIT, WITHDRAW, SETTLE, TRANSFER)),
    Case(R.MALFORMED, with_byte(SETTLE, 32, 2)),
    Case(R.MALFORMED, with_byte(FEES, 28, 2)),
    *(Case(R.INVALID_ASSET, asset) for asset in (Asset("", 2), Asset("ETH", 19), Asset("USD", 3))),
    *cases_of(R.INVALID_ASSET, FUNDED, {"base": "USD"}),
    *cases_of(R.UNKNOWN_ASSET, FUNDED, {"base": "ETH"}, {"quote": ""}),
    *cases_of(R.INEXACT_SIZES, FUNDED, *({"terms": Instrument(3, "ASH", *map(Decimal, sizes))} for sizes in INEXACT)),
    Case(R.INEXACT_SIZES, AmendInstrument(1, Instrument(3, "OAK", Decimal("0.005"), Decimal(1)))),
    *cases_of(R.INSTRUMENT_EXISTS, FUNDED, {"base": "USD", "quote": "BTC"}),
    *(Case(R.INSTRUMENT_DELISTED, command, [DelistInstrument(1)]) for command in (FUNDED, FEES)),
    Case(R.INSTRUMENT_HAS_ORDERS, replace(FUNDED, fee_cap=0), [STOP]),
    Case(
        R.INSTRUMENT_HAS_ORDERS,
        replace(FUNDED, terms=replace(FUNDED.terms, id=2, symbol="OAK2")),
        [replace(VALID, instrument=2)],
    ),
    *cases_of(R.INVALID_FEES, FUNDED, {"fee_cap": "0.100001"}, {"fee_cap": "-0.000001"}),
    *(
        Case(R.INVALID_FEES, replace(command, **{name: rate}))
        for command in (FUNDED, FEES, replace(FEES, owner="ann"))
        for name, lowest in (("maker_fee", "-0.100001"), ("taker_fee", "-0.000001"))
        for rate in (lowest, "0.010001")
    ),
    *cases_of(R.INVALID_FEES, FEES, {"instrument": None}, {"instrument": 2}, {"maker_fee": None, "owner": "ann"}),
    Case(R.INVALID_FEES, SetFees(None, None, 1)),
    *cases_of(R.UNKNOWN_INSTRUMENT, FEES, {"instrument": 77}),
    *cases_of(R.INVALID_OWNER, FEES, {"owner": "venue fees"}),
    *cases_of(R.INVALID_OWNER, TRANSFER, {"to_owner": ""}, {"to_owner": "venue external"}),
    *(
        Case(reason, replace(command, **change))
        for command in (DEPOSIT, WITHDRAW, TRANSFER)
        for reason, changes in {
            R.INVALID_SOURCE: [{"source": "", "number": 1}, {"number": 0}, {"source": "new"}],
            R.TRANSFER_GAP: [{"number": 3}],
            R.TRANSFER_NUMBER_REUSED: [{"number": 1}],
            R.INVALID_OWNER: [{"owner": "a b"}, {"owner": "venue external"}, {"owner": "venue fees", "account": 1}],
            R.UNKNOWN_ASSET: [{"asset": "ETH"}],
            R.INVALID_AMOUNT: [{"amount": amount} for amount in (0, -(2**127), "0.001", 10**18 + 1, "1E+127")],
        }.items()
        for change in changes
    ),
    *cases_of(R.SUPPLY_EXCEEDED, DEPOSIT, {"amount": 10**18 - 9}),
    *(Case(R.INSUFFICIENT_FUNDS, replace(command, amount="10.01")) for command in (WITHDRAW, TRANSFER)),
    *cases_of(R.INSUFFICIENT_FUNDS, VALID, {}, {"side": Side.SELL}),
    *cases_of(R.INSUFFICIENT_FUNDS, STOP, {"account": 3}),
    Case(R.VALUE_ABOVE_MAXIMUM, VALID, [replace(LIMITS, order_value_max=999)]),
    Case(R.UNKNOWN_WITHDRAWAL, SETTLE),
]
CASES += [
    replace(case, before=[*ASSETS, FUNDED, Deposit("bank", 1, "", "USD", 10), *case.before]) for case in FUNDS_CASES
]


@pytest.mark.parametrize("case", CASES, ids=lambda case: f"{case.reason.name}-{case.command}"[:70])
def test_an_invalid_command_is_rejected_and_changes_nothing(harness, case):
    for command in case.before:
        assert not any("rejected" in event for event in harness.do(command, ME))
    live_orders, last_order_id = harness.engine.live_orders, harness.engine.last_order_id
    funds = replace(harness.engine.funds(), sources=())  # a rejected transfer can consume its number
    if isinstance(case.command, bytes):
        (event,) = harness.engine.execute_bytes(ME, case.command)
        assert event.reason == case.reason
    else:
        assert harness.do(case.command, ME) == [f"rejected: {case.reason.name}"]
    assert (harness.engine.live_orders, harness.engine.last_order_id) == (live_orders, last_order_id)
    assert replace(harness.engine.funds(), sources=()) == funds


@pytest.mark.system
def test_a_full_venue_and_a_full_risk_table_reject_more_entries(new_harness):
    harness = new_harness(orders_max=0, logic_version=8)
    assert harness.do(VALID) == [f"rejected: {R.BOOK_FULL.name}"]
    for number in range(1, 65_537):
        harness.engine.apply(ME, SetKillSwitch(RiskScope.ACCOUNT, number, False))
    full = [f"rejected: {R.TOO_MANY_LIMITS.name}"]
    assert harness.do(LIMITS) == full
    assert harness.do(SetKillSwitch(RiskScope.SESSION, ME)) == full
    assert harness.do(SetPosition(RiskScope.SESSION, ME, 1, 1)) == full
    assert harness.do(ConfigureSession(1), ME) == full
    assert harness.do(SetPosition(RiskScope.ACCOUNT, 9, 1, 1)) == ["done: 67 for 9"]
    harness.engine.follow_logic(9)
    assert harness.do(ConfigureSession(1), ME) == [f"done: 16 for {ME}"]


@pytest.mark.system
def test_session_created_risk_entries_leave_capacity_for_operators(new_harness):
    harness = new_harness(logic_version=8)
    for session in range(1, 40_000):
        assert harness.do(ConfigureSession(0), session) == [f"done: 16 for {session}"]
    results = [harness.do(ConfigureSession(1), session) for session in range(1, 32_770)]
    assert results[-2:] == [["done: 16 for 32768"], [f"rejected: {R.TOO_MANY_LIMITS.name}"]]
    assert harness.do(ConfigureSession(0), 32_769) == ["done: 16 for 32769"]
    assert harness.do(ConfigureSession(2), 1) == ["done: 16 for 1"]
    assert harness.do(SetKillSwitch(RiskScope.ACCOUNT, 5)) == ["done: 68 for 5"]
    assert harness.do(LIMITS)[0].startswith("done: 66")


def test_every_reason_has_its_case():
    user_reasons = {R.ANOTHER_USERS, R.SHARE_USED, R.USER_DISABLED, R.INVALID_USER}  # test_ownership.py, test_users.py
    tested = {case.reason for case in CASES} | {R.BOOK_FULL, R.TOO_MANY_LIMITS} | user_reasons
    tested |= set(map(R, range(R.UNKNOWN_CUSTOMER, R.TOO_MANY_CUSTOMERS + 1)))  # funds/test_customers.py
    tested |= {R.TOO_MANY_ACCOUNTS}  # test_extensions.py
    tested |= {R.INVALID_CALENDAR, R.UNKNOWN_CALENDAR}  # test_calendars.py
    tested |= {R.OWNER_IN_DEFICIT, R.TRANSFER_TOO_OLD, R.TOO_MANY_WALLETS, R.TOO_MANY_WITHDRAWALS}  # funds/
    assert tested | set(NON_ENGINE_REASONS) == set(R)
    assert not tested & set(NON_ENGINE_REASONS)


FAULTS = [
    ({"instrument": 77}, R.UNKNOWN_INSTRUMENT),
    ({"side": 9}, R.INVALID_SIDE),
    ({"ord_type": 9}, R.INVALID_ORD_TYPE),
    ({"time_in_force": 9}, R.INVALID_TIME_IN_FORCE),
    ({"price": 0}, R.INVALID_PRICE),
    ({"quantity": 0}, R.INVALID_QUANTITY),
    ({"stop_price": 5}, R.INVALID_STOP_PRICE),
    ({"display_quantity": 0}, R.INVALID_DISPLAY_QUANTITY),
    ({"minimum_quantity": 0}, R.INVALID_MINIMUM_QUANTITY),
    ({"expire_time_ns": 5}, R.INVALID_EXPIRE_TIME),
    ({"self_trade_prevention": 9}, R.INVALID_INSTRUCTIONS),
    ({"cl_ord_id": 0}, R.INVALID_CL_ORD_ID),
]


@pytest.mark.parametrize(("first", "second"), list(combinations(FAULTS, 2)), ids=lambda fault: fault[1].name)
def test_the_first_of_two_invalid_fields_gives_the_reason(harness, first, second):
    assert harness.do(replace(VALID, **first[0], **second[0])) == [f"rejected: {first[1].name}"]


def test_state_checks_apply_in_order(new_harness):
    """Every check fails at first; they are fixed one by one until the order is accepted."""
    harness = new_harness(orders_max=2)
    harness.sell(5, 1, 100, 9)
    harness.sell(6, 1, 200, 9)
    command = NewOrder(5, 1, Side.BUY, 10, 100, account=3, post_only=True)
    tight = {"order_quantity_max": 1, "order_value_max": 1}
    rules = {"band_high": 99, "collar": 1, "reference_price": 50} | tight
    limits = tight | {"rate_interval_ns": SECOND, "messages_max": 1, "open_orders_max": 0, "position_max": 1}
    scopes = [(RiskScope.SESSION, ME), (RiskScope.ACCOUNT, 3)]
    harness.rules(**rules)
    for scope, number in scopes:
        harness.do(SetLimits(scope, number, **limits))
        harness.do(SetKillSwitch(scope, number))
    harness.phase(HALT)

    def assert_rejected(reason: RejectReason) -> None:
        assert harness.do(command, ME) == [f"rejected: {reason.name}"]

    assert_rejected(R.HALTED)
    harness.phase(TradingPhase.CONTINUOUS)
    assert_rejected(R.OUTSIDE_PRICE_BAND)
    for name, reason in (("band_high", R.OUTSIDE_COLLAR), ("collar", R.QUANTITY_ABOVE_MAXIMUM)):
        del rules[name]
        harness.rules(**rules)
        assert_rejected(reason)
    del rules["order_quantity_max"]
    harness.rules(**rules)
    assert_rejected(R.VALUE_ABOVE_MAXIMUM)
    harness.rules()
    for scope, number in scopes:
        assert_rejected(R.KILLED)
        harness.do(SetKillSwitch(scope, number, False))
        remaining = dict(limits)
        harness.do(SetLimits(scope, number, **remaining))
        assert_rejected(R.QUANTITY_ABOVE_MAXIMUM)
        assert_rejected(R.RATE_EXCEEDED)
        del remaining["rate_interval_ns"], remaining["messages_max"]
        for name, reason in (
            ("order_quantity_max", R.VALUE_ABOVE_MAXIMUM),
            ("order_value_max", R.TOO_MANY_OPEN_ORDERS),
            ("open_orders_max", R.POSITION_ABOVE_MAXIMUM),
        ):
            del remaining[name]
            harness.do(SetLimits(scope, number, **remaining))
            assert_rejected(reason)
        harness.do(SetLimits(scope, number))
    assert_rejected(R.BOOK_FULL)
    harness.cancel(6, 9)
    assert_rejected(R.WOULD_TRADE)
    harness.cancel(5, 9)
    assert harness.do(command, ME) == ["5 accepted"]


def test_a_duplicate_cl_ord_id_is_checked_before_the_phase(harness):
    harness.do(VALID)
    harness.phase(HALT)
    assert harness.do(VALID) == [f"rejected: {R.DUPLICATE_CL_ORD_ID.name}"]


REPLACE_FAULTS = [
    (ReplaceOrder(0, 5, 0, 0), R.INVALID_PRICE),
    (ReplaceOrder(0, 5, 100, 0), R.INVALID_QUANTITY),
    (ReplaceOrder(0, 5, 100, 2001), R.INVALID_DISPLAY_QUANTITY),
    (ReplaceOrder(0, 5, 100, 1), R.INVALID_CL_ORD_ID),
    (ReplaceOrder(6, 5, 100, 1), R.DUPLICATE_CL_ORD_ID),
    (ReplaceOrder(5, 5, 100, 1), R.QUANTITY_NOT_ABOVE_FILLED),
    (ReplaceOrder(5, 5, 100, 9), R.HALTED),
]


@pytest.mark.parametrize(("command", "reason"), REPLACE_FAULTS)
def test_replace_checks_apply_in_order(harness, command, reason):
    harness.buy(5, 10, 100, display_quantity=2)
    harness.buy(6, 10, 100)
    harness.sell(7, 1, 100)
    harness.phase(HALT)
    assert harness.do(command, ME) == [f"rejected: {reason.name}"]
