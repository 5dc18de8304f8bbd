"""What each kind of order needs and holds, and the release of its hold."""

from dataclasses import replace

import pytest

from seriatim.engine import (
    AmendInstrument,
    CancelOn,
    ConfigureSession,
    DelistInstrument,
    ReportExecution,
    RiskScope,
    SelfTradePrevention,
    SessionEnd,
    SetKillSwitch,
    SetUserStatus,
    Side,
    TimeInForce,
    TradingPhase,
    UserAction,
)
from tests.engine.funds.funded_harness import MARKET, NO_FUNDS
from tests.engine.harness import DAY, FOK, GTD, IOC, ME

RESTING = [{}, {"display_quantity": 1}, {"stop_price": 500}, {"post_only": True}]
IMMEDIATE = [{"time_in_force": IOC}, {"time_in_force": FOK}, {"minimum_quantity": 1}]


@pytest.mark.parametrize("options", RESTING + IMMEDIATE, ids=str)
def test_a_limit_order_needs_its_whole_hold_to_the_last_unit(market, options):
    assert market.buy(1, 3, 3175, **options) == NO_FUNDS  # 95.25 + 4.76
    assert market.buy(1, 4, 2381, **options)[0] == "1 accepted"  # 95.24 + 4.76
    assert market.sell(2, 101, 9000, **options) == NO_FUNDS
    assert market.sell(2, 100, 9000, **options)[0] == "2 accepted"
    expected = ("100.00 USD (100.00)", "100 OAK (100)") if options in RESTING else ("100.00 USD", "100 OAK")
    assert (market.wallets("ann"), market.wallets("bob")) == expected


def test_sessions_and_instruments_share_a_wallet_and_accounts_do_not(market):
    market.accept(replace(MARKET, terms=replace(MARKET.terms, id=2, symbol="ELM")))
    market.engine.session_opened(9, "ann")
    market.buy(1, 50, 100)
    assert market.buy(2, 50, 100, 9, instrument=2) == NO_FUNDS
    assert market.buy(2, 1, 100, account=3) == NO_FUNDS
    market.deposit("ann", "USD", 2, account=3)
    market.buy(2, 1, 100, account=3)
    assert (market.wallets("ann"), market.wallets("ann", 3)) == ("100.00 USD (52.50)", "2.00 USD (1.05)")


def test_a_partial_fill_at_a_better_price_leaves_the_hold_of_the_remainder(market):
    market.sell(1, 10, 100, display_quantity=6)
    market.buy(2, 30, 200)
    assert market.fees == [("0.12", "0.06"), ("0.08", "0.04")]
    assert market.wallets("ann") == "10 OAK, 89.80 USD (42.00)"
    market.sell(3, 5)
    assert market.wallets("ann") == "15 OAK, 79.70 USD (31.50)"
    assert (market.wallets("bob"), market.wallets("venue fees")) == ("85 OAK, 19.70 USD", "0.60 USD")


def test_a_market_buy_needs_the_cost_of_what_it_would_trade(market):
    market.sell(1, 50, 100)
    market.sell(2, 50, 200)
    assert market.buy(3, 73) == NO_FUNDS  # 96.00 + 4.80
    market.buy(3, 72)
    assert market.wallets("ann") == "72 OAK, 4.12 USD"
    market.rules(collar=1)
    market.replace(2, 23, 200, session=8)
    market.sell(4, 20, 300)
    assert market.buy(5, 1000)[1:] == ["5 buys 1 @ 200 with 2", "5 cancelled 999: COLLAR"]


def test_a_market_or_stop_sell_needs_all_its_lots(market):
    assert market.sell(1, 101) == market.sell(1, 101, stop_price=5) == NO_FUNDS
    market.sell(1, 60, stop_price=5)
    assert market.wallets("bob") == "100 OAK (60)"


@pytest.mark.parametrize(
    ("quantity", "outcome", "wallets"),
    [
        (47, "1 buys 47 @ 200 with 2", "48 OAK, 3.10 USD"),
        (48, "1 cancelled 48: INSUFFICIENT_FUNDS", "1 OAK, 98.98 USD"),
    ],
)
def test_a_stop_market_buy_holds_nothing_and_is_checked_at_its_trigger(market, quantity, outcome, wallets):
    market.buy(1, quantity, stop_price=100)
    assert market.wallets("ann") == "100.00 USD"
    market.sell(2, 90, 200)
    market.sell(3, 1, 100)
    assert market.buy(4, 1, 100)[2:] == ["1 triggered", outcome]
    assert market.wallets("ann") == wallets


@pytest.mark.parametrize(("quantity", "reason"), [(90, "INSUFFICIENT_FUNDS"), (91, "UNFILLED")])
def test_a_trigger_checks_fill_or_kill_before_the_funds(market, quantity, reason):
    market.cross()
    market.sell(2, 90, 200)
    assert market.buy(1, quantity, stop_price=100, time_in_force=FOK)[-1] == f"1 cancelled {quantity}: {reason}"


@pytest.mark.parametrize(("rules", "held"), [({}, " (21.00)"), ({"collar": 5}, "")])
def test_a_triggered_stop_limit_keeps_its_hold_unless_it_is_cancelled(market, rules, held):
    market.rules(**rules)
    market.buy(1, 10, 200, stop_price=100)
    market.cross()
    assert market.wallets("ann") == "10 OAK, 89.80 USD" + held


@pytest.mark.parametrize("options", RESTING, ids=str)
def test_a_replace_needs_only_the_increase_and_a_reject_keeps_the_order(market, options):
    market.buy(1, 80, 100, **options)
    assert market.replace(1, 80, 120) == market.replace(1, 96, 100) == NO_FUNDS
    assert market.wallets("ann") == "100.00 USD (84.00)"
    for quantity, price, held in (80, 119, "99.96"), (20, 119, "24.99"), (190, 50, "99.75"):
        market.replace(1, quantity, price)
        assert market.wallets("ann") == f"100.00 USD ({held})"


def test_an_auction_settles_at_its_price_and_both_sides_pay_the_taker_rate(market):
    market.phase(TradingPhase.OPENING_AUCTION)
    market.buy(1, 10, 300)
    market.buy(2, 10, 50, time_in_force=TimeInForce.AT_THE_OPENING)
    market.sell(3, 30, 100)
    assert market.wallets("ann") == "100.00 USD (36.75)"
    assert "uncrossed 10 @ 100" in market.phase(TradingPhase.CONTINUOUS)
    assert market.fees == [("0.20", "0.20")]
    assert (market.wallets("ann"), market.wallets("bob")) == ("10 OAK, 89.80 USD", "90 OAK (20), 9.80 USD")


ENDINGS = {
    "cancel": lambda market: market.cancel(1),
    "reduce": lambda market: market.reduce(1, 4) + market.reduce(1, 6),
    "reported execution": lambda market: market.do(ReportExecution(1, 10), ME),
    "mass cancel": lambda market: market.mass_cancel(),
    "expiry": lambda market: market.tick(50),
    "end of day": lambda market: market.phase(TradingPhase.CLOSED),
    "disconnect": lambda market: market.close(ME, SessionEnd.DISCONNECTED) + market.tick(50),
    "logoff": lambda market: market.close(ME, SessionEnd.LOGOFF),
    "session kill": lambda market: market.do(SetKillSwitch(RiskScope.SESSION, ME)),
    "account kill": lambda market: market.do(SetKillSwitch(RiskScope.ACCOUNT, 3)),
    "user kill": lambda market: market.do(SetUserStatus(UserAction.KILL, "ann")),
    "delisting": lambda market: market.do(DelistInstrument(1)),
    "amendment": lambda market: market.do(AmendInstrument(1, replace(MARKET.terms, id=2))),
}


@pytest.mark.parametrize("ending", ENDINGS)
@pytest.mark.parametrize("stop", [{}, {"stop_price": 500}], ids=["limit", "stop"])
@pytest.mark.parametrize("side", Side)
def test_every_end_of_an_order_releases_its_hold(market, side, stop, ending):
    market.deposit("ann", "USD", 20, account=3)
    market.deposit("ann", "OAK", 20, account=3)
    market.do(ConfigureSession(CancelOn.DISCONNECT | CancelOn.LOGOFF, grace_ns=10), ME)
    lifetime = {"time_in_force": GTD, "expire_time_ns": 50} if ending == "expiry" else {"time_in_force": DAY}
    (market.buy if side == Side.BUY else market.sell)(1, 10, 100, ME, account=3, **stop, **lifetime)
    assert market.wallets("ann", 3) == ("20 OAK, 20.00 USD (10.50)" if side == Side.BUY else "20 OAK (10), 20.00 USD")
    ENDINGS[ending](market)
    assert market.wallets("ann", 3) == "20 OAK, 20.00 USD"


@pytest.mark.parametrize(
    ("mode", "wallets"),
    [
        (SelfTradePrevention.NONE, "4 OAK, 99.88 USD (6.30)"),
        (SelfTradePrevention.CANCEL_NEWEST, "4 OAK, 100.00 USD (10.50)"),
        (SelfTradePrevention.CANCEL_OLDEST, "4 OAK (4), 100.00 USD"),
        (SelfTradePrevention.CANCEL_BOTH, "4 OAK, 100.00 USD"),
        (SelfTradePrevention.DECREMENT, "4 OAK, 100.00 USD (6.30)"),
    ],
)
def test_a_self_trade_pays_both_fees_and_its_prevention_releases_holds(market, mode, wallets):
    market.deposit("ann", "OAK", 4)
    market.buy(1, 10, 100)
    market.sell(2, 4, 100, ME, self_trade_prevention=mode)
    assert market.wallets("ann") == wallets


@pytest.mark.parametrize("first_owner", ["", "cat"])
def test_an_order_keeps_its_wallets_when_its_session_changes_owner(market, first_owner):
    market.engine.session_opened(9, first_owner)
    market.deposit(first_owner, "USD", 30)
    market.buy(1, 10, 100, 9)
    market.engine.session_opened(9, "cat")
    assert market.engine.set_tenant(9, "t one")
    market.reload()
    assert market.buy(2, 1, 100, 9) == NO_FUNDS
    market.replace(1, 10, 200, 9)
    market.sell(3, 5)
    assert (market.wallets(first_owner), market.wallets("t one")) == ("5 OAK, 19.90 USD (10.50)", "")
