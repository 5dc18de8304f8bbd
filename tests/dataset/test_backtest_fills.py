"""A backtest fills random passive orders exactly as `queue_model` does, and that model as an exchange would."""

from pathlib import Path
from random import Random

import pytest

from tests.dataset.exchange_model import BUY, SELL
from tests.dataset.imported import needs_data
from tests.dataset.matching_exchange import GUEST, MID_CENTS, Exchange, Order, sign
from tests.dataset.queue_model.comparison import (
    CENT,
    FORMATS,
    LATENCIES_NS,
    Outcome,
    aapl_hour,
    generated_day,
    itch_file,
)
from tests.dataset.queue_model.fills import Queues
from tests.dataset.queue_model.steps import steps_of
from tests.tiers import short_and_long

CONTINUOUS = {
    "aggressor",
    "aggressor at several prices",
    "aggressor with a remainder",
    "aggressor with hidden lots",
    "crossed by latency",
    "crossing arrival",
    "displaced order ends",
    "passed over, ahead of all",
    "passed over, behind a recorded order",
}
AUCTIONS = {
    "auction, better limit",
    "auction, in the queue at the marginal price",
    "auction, behind an unfilled order",
    "auction out of priority",
    "rejected in a halt",
    "uncross",
}
REPLACES = {"crossing replace", "remainder of a replace", "replace with other fills than recorded"}
GENERATED_CASES = {
    "itch": CONTINUOUS | AUCTIONS | REPLACES | {"trade without a side"},
    "nasdaq-dbn": CONTINUOUS | AUCTIONS | {"trade without a side", "behind an older order"},
    "cme-dbn": CONTINUOUS | AUCTIONS | REPLACES | {"behind an older order"},
}


def assert_agreement(outcome: Outcome, cases: set[str]) -> None:
    assert outcome.disagreements[:5] == []
    assert cases - set(outcome.cases) == set()


@short_and_long("days", 4, 40)
@pytest.mark.parametrize("form", FORMATS)
def test_generated_days_with_icebergs_and_auctions(tmp_path: Path, form: str, days: int):
    outcome = Outcome()
    for seed in range(days):
        outcome.compare(generated_day(tmp_path, form, seed), seed, 200, LATENCIES_NS[seed % 2])
    assert_agreement(outcome, GENERATED_CASES[form])


@pytest.mark.system
@needs_data
@pytest.mark.parametrize(
    ("read", "cases"),
    [(aapl_hour, CONTINUOUS), (itch_file, {"aggressor", "crossing arrival", "trade without a side", "uncross"})],
)
def test_real_files(tmp_path: Path, read, cases: set[str]):
    outcome, source = Outcome(), read(tmp_path)
    for seed, latency_ns in enumerate(LATENCIES_NS):
        outcome.compare(source, seed, 3_000, latency_ns)
    assert_agreement(outcome, cases)


def model_of(exchange: Exchange, form: str, order: Order | None = None, sent_ns: int = 0) -> Queues:
    """Play the exchange's day in the model, with an order of the program."""
    encode, read = FORMATS[form]
    queues = Queues(CENT)
    for time_ns, step in steps_of(read(encode(exchange.day))["OAK"], has_all_levels=True):
        if order and time_ns > sent_ns and not queues.program:
            queues.send(1, sign(order.side), order.price * CENT, order.shown)
        queues.time_ns = time_ns
        queues.play(step)
    return queues


@pytest.mark.parametrize("form", FORMATS)
def test_without_a_program_the_model_has_the_queues_of_the_exchange(form: str):
    for seed in range(10):
        exchange = Exchange(seed, ("OAK",), is_fifo=seed < 5, ties=0.2)
        exchange.run(sessions=2, requests=60)
        queues = model_of(exchange, form)
        for side in (BUY, SELL):
            orders = [order for order in exchange.markets[0].orders if order.side == side and order.shown]
            expected = [(it.price * CENT, it.shown) for it in sorted(orders, key=lambda it: -sign(side) * it.price)]
            assert [(order.price, order.quantity) for order in queues.book.queues[sign(side)]] == expected


@short_and_long("probes", 40, 1_000)
@pytest.mark.parametrize("form", FORMATS)
def test_the_first_fill_in_the_model_is_that_of_an_exchange_that_has_the_order(form: str, probes: int):
    """After that fill the two days differ. The model fills less only if the feed conceals a part of the aggressor."""
    exact = 0
    for seed in range(probes):
        rng, without, exchange = Random(seed), Exchange(seed, ("OAK",)), Exchange(seed, ("OAK",))
        side, market = rng.choice((BUY, SELL)), exchange.markets[0]
        price, lots = MID_CENTS - sign(side) * rng.randint(-1, 3), rng.randint(1, 40)
        exchange.trade(requests := 40)
        if market.queue(BUY + SELL - side, price):
            continue
        sent_ns = exchange.time_ns
        market.orders.append(Order(GUEST, side, price, lots))
        while not market.guest_fills and requests < 200:
            exchange.trade(1)
            requests += 1
        without.trade(requests)
        fills = model_of(without, form, Order(GUEST, side, price, lots), sent_ns).fills
        assert all(fill.time_ns == exchange.time_ns for fill in fills), seed
        filled, expected = sum(fill.quantity for fill in fills), sum(fill.quantity for fill in market.guest_fills)
        if all(fill.is_inferable for fill in market.guest_fills):
            assert filled == expected, seed
            exact += expected > 0
        assert filled <= expected, seed
    assert exact > probes / 4
