"""Cancels and replaces by order id or with expected terms, and unique symbols."""

import random
from decimal import Decimal

import pytest

from seriatim.engine import (
    CancelOrder,
    Instrument,
    OrdType,
    ReplaceOrder,
    SelfTradePrevention,
    Side,
    command_body,
    fits_row,
)
from tests.engine.harness import DAY, GTD, ME, OTHER, EngineHarness, summarize

TERMS = {
    "time_in_force": GTD,
    "expire_time_ns": 500,
    "account": 3,
    "display_quantity": 2,
    "self_trade_group": 4,
    "post_only": True,
    "self_trade_prevention": SelfTradePrevention.CANCEL_BOTH,
}
OTHER_TERMS = {
    "time_in_force": DAY,
    "expire_time_ns": 501,
    "account": 0,
    "display_quantity": 0,
    "self_trade_group": 5,
    "post_only": False,
    "self_trade_prevention": SelfTradePrevention.NONE,
    "ord_type": OrdType.STOP_LIMIT,
    "stop_price": 90,
}


def test_an_order_id_identifies_its_order_after_the_client_id_changes(harness: EngineHarness):
    harness.buy(1, 5, 100)
    harness.do(ReplaceOrder(2, 1, 100, 5), ME)
    harness.buy(1, 7, 99)
    assert harness.do(CancelOrder(order_id=1), ME) == ["2 cancelled 5: REQUESTED"]
    assert harness.book(Side.BUY) == [(99, 7)]


@pytest.mark.parametrize("request_", [CancelOrder(order_id=1), CancelOrder(1, order_id=1), ReplaceOrder(order_id=1)])
def test_an_order_that_reuses_an_ended_orders_client_id_and_slot_is_unaffected(harness: EngineHarness, request_):
    harness.buy(1, 5, 100)
    assert harness.do(CancelOrder(order_id=1), ME) == ["1 cancelled 5: REQUESTED"]
    assert harness.do(request_, ME) == ["rejected: UNKNOWN_ORDER"]
    harness.buy(1, 7, 99)
    assert harness.do(request_, ME) == ["rejected: UNKNOWN_ORDER"]
    assert harness.book(Side.BUY) == [(99, 7)]


def test_a_session_cannot_change_another_sessions_order(harness: EngineHarness):
    harness.buy(1, 5, 100)
    assert harness.do(ReplaceOrder(order_id=1, quantity=4), ME) == ["1 replaced, 4 @ 100, priority kept"]
    assert harness.do(CancelOrder(order_id=1), OTHER) == ["rejected: UNKNOWN_ORDER"]
    assert harness.do(ReplaceOrder(order_id=1, price=1), OTHER) == ["rejected: UNKNOWN_ORDER"]


def test_a_replace_for_another_side_or_instrument_does_not_trade(harness: EngineHarness):
    harness.sell(9, 5, 60)
    harness.buy(1, 5, 50)
    assert harness.do(ReplaceOrder(2, 1, 60, 5, side=Side.SELL), ME) == ["rejected: SIDE_MISMATCH"]
    assert harness.do(ReplaceOrder(2, 1, 60, 5, instrument=2), ME) == ["rejected: INSTRUMENT_MISMATCH"]
    assert harness.do(ReplaceOrder(2, 1, 60, 5, side=Side.BUY, instrument=1), ME)[1] == "2 buys 5 @ 60 with 9"


def test_omitted_fields_of_a_replace_keep_their_values(harness: EngineHarness):
    harness.buy(1, 10, 100)
    harness.sell(9, 4, 100)
    assert harness.do(ReplaceOrder(order_id=1, price=99), ME) == ["1 replaced, 6 @ 99, priority lost"]
    assert harness.do(ReplaceOrder(orig_cl_ord_id=1, quantity=9), ME) == ["1 replaced, 5 @ 99, priority kept"]
    assert harness.cancel(1) == ["1 cancelled 5: REQUESTED"]


@pytest.mark.parametrize("name", OTHER_TERMS)
def test_a_replace_that_expects_other_terms_is_rejected(harness: EngineHarness, name: str):
    harness.buy(1, 10, 100, **TERMS)
    mismatched = TERMS | {name: OTHER_TERMS[name]}
    assert harness.do(ReplaceOrder(2, 1, 99, 10, **mismatched), ME) == ["rejected: TERMS_MISMATCH"]
    assert harness.do(ReplaceOrder(2, 1, 99, 10, **TERMS), ME) == ["1 replaced, 10 @ 99, priority lost"]


def test_a_stop_price_moves_only_for_a_stop_order(harness: EngineHarness):
    harness.buy(1, 5, stop_price=110)
    harness.buy(2, 5, 112, stop_price=110)
    assert harness.do(ReplaceOrder(order_id=1, stop_price=111), ME) == ["1 replaced, 5 @ 111, priority kept"]
    assert harness.do(ReplaceOrder(order_id=1, price=112, stop_price=111), ME) == ["rejected: INVALID_PRICE"]
    assert harness.do(ReplaceOrder(order_id=2, stop_price=111), ME) == ["rejected: TERMS_MISMATCH"]
    assert harness.do(ReplaceOrder(order_id=2, price=113, stop_price=110), ME) == ["2 replaced, 5 @ 113, priority kept"]
    harness.trade(110)
    assert harness.do(ReplaceOrder(order_id=2, ord_type=OrdType.STOP_LIMIT), ME) == ["rejected: TERMS_MISMATCH"]
    assert harness.do(ReplaceOrder(order_id=2, ord_type=OrdType.LIMIT), ME) == ["2 replaced, 5 @ 113, priority kept"]


def test_order_id_lookups_are_correct_under_churn(harness: EngineHarness):
    """Slots are reused across sessions, and lookups come in bursts, so that the index has stale entries."""
    rng, live, accepted = random.Random(1), {}, 0
    for _ in range(30):
        for _ in range(rng.randrange(40)):
            accepted += 1
            live[accepted] = rng.choice((ME, OTHER))
            harness.buy(accepted, 1, 100, live[accepted])
        for order_id in rng.sample(sorted(live), len(live) // 4):
            harness.cancel(order_id, live.pop(order_id))
        for order_id in rng.sample(range(1, accepted + 2), min(accepted, 20)):
            session = rng.choice((ME, OTHER))
            is_own = live.get(order_id) == session
            expected = f"{order_id} cancelled 1: REQUESTED" if is_own else "rejected: UNKNOWN_ORDER"
            assert harness.do(CancelOrder(order_id=order_id), session) == [expected]
            if is_own:
                del live[order_id]
    assert harness.engine.live_orders == len(live) > 0


@pytest.mark.parametrize("command", [CancelOrder(1, side=Side.BUY), ReplaceOrder(1, 1, 99, 5, side=Side.BUY)])
def test_older_logic_versions_reject_the_extended_requests(new_harness, command):
    harness = new_harness(logic_version=6)
    harness.buy(1, 5, 100)
    assert not fits_row(command)
    assert harness.do(command, ME) == ["rejected: UNKNOWN_COMMAND"]
    assert list(map(summarize, harness.engine.execute_bytes(ME, command_body(command)))) == [
        "rejected: UNKNOWN_COMMAND"
    ]


def test_symbols_are_unique_but_existing_duplicates_remain(new_harness):
    harness = new_harness(logic_version=6)
    third, fourth = (Instrument(number, "OAK", Decimal(1), Decimal(1)) for number in (3, 4))
    assert harness.do(third) == ["instrument 3 defined"]
    harness.engine.follow_logic(7)
    harness.engine = type(harness.engine).load(harness.engine.snapshot())
    assert harness.do(third) == ["instrument 3 defined"]
    assert harness.do(fourth) == ["rejected: DUPLICATE_SYMBOL"]
