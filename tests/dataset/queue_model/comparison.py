"""Sends the same random passive orders through the model and through `seriatim.backtest`, and compares the fills."""

import asyncio
import gzip
import time
from collections import Counter
from dataclasses import dataclass, field
from decimal import Decimal
from functools import partial
from heapq import heapify, heappop, heappush
from itertools import count
from pathlib import Path
from random import Random
from typing import NamedTuple

from seriatim import AsyncClient, backtest
from seriatim.engine import CancelOrder, NewOrder, Side
from tests.dataset.exchange_model import MIDNIGHT_NS, Day, as_cme_dbn, as_dbn, as_itch
from tests.dataset.imported import AAPL, DATA, import_file, save
from tests.dataset.matching_exchange import Exchange
from tests.dataset.queue_model.fills import Queues
from tests.dataset.queue_model.recording import Auction, Phase, Trade
from tests.dataset.queue_model.source_files import BUY, SELL, UNITS_PER_DOLLAR, Rows, read_dbn, read_itch, read_lobster
from tests.dataset.queue_model.steps import Aggressor, steps_of

CENT = UNITS_PER_DOLLAR // 100
ITCH = DATA / "itch/ex20101224.TEST_ITCH_50.gz"
ITCH_MIDNIGHT_NS = 1_293_166_800 * 10**9
"""Start of 2010-12-24 in New York."""
FORMATS = {
    "itch": (as_itch, partial(read_itch, midnight_ns=MIDNIGHT_NS)),
    "nasdaq-dbn": (as_dbn, read_dbn),
    "cme-dbn": (as_cme_dbn, read_dbn),
}
"""The encoder and the parser of each format of generated days."""
LATENCIES_NS = 0, 250_000
LIVE_ORDERS_MAX = 8


class Request(NamedTuple):
    """A new order of the program, or without a quantity, its cancel."""

    sent_ns: int
    symbol: str
    order: int
    side: int = 0
    price: int = 0
    quantity: int = 0


class Source:
    """A file, both as the model's steps and as the product's import."""

    def __init__(self, file: Path, journal: Path, rows: Rows, *, tick: int, lots: int) -> None:
        """`lots` is the size of a typical order."""
        self.journal, self.tick, self.lots = journal, tick, lots
        report = import_file(file, journal, "--tick-size", Decimal(tick) / UNITS_PER_DOLLAR)
        self.instruments = {terms["symbol"]: terms["id"] for terms in report["instruments"]}
        has_all_levels = report["format"] != "lobster"
        self.steps = {symbol: steps_of(each, has_all_levels=has_all_levels) for symbol, each in rows.items()}


def aapl_hour(folder: Path) -> Source:
    rows = read_lobster(gzip.decompress(AAPL.read_bytes()), "AAPL", MIDNIGHT_NS)
    return Source(AAPL, folder / "aapl", rows, tick=CENT, lots=100)


def itch_file(folder: Path) -> Source:
    rows = read_itch(gzip.decompress(ITCH.read_bytes()), ITCH_MIDNIGHT_NS)
    return Source(ITCH, folder / "itch", rows, tick=1, lots=100)


def generated_day(folder: Path, form: str, seed: int) -> Source:
    """A day of two instruments. The seed also decides which of the difficulties below it has."""
    rng = Random(seed)
    exchange = Exchange(seed, ("OAK", "ELM"), is_fifo=rng.random() < 0.5, ties=rng.choice((0, 0.2)))
    messages = exchange.run(sessions=10, requests=80).messages
    if rng.random() < 0.3:  # The file begins during the day.
        messages = [each for each in messages if each.event > 100]
    if rng.random() < 0.3:  # Only a crossed book shows a halt, as in Databento's schema `mbo`.
        messages = [each for each in messages if each.kind not in ("halt", "resume")]
    encode, read = FORMATS[form]
    content = encode(Day(messages))
    file = save(folder, content, f"{form}-{seed}_2012-06-21.dat")
    return Source(file, folder / f"{form}-{seed}", read(content), tick=CENT, lots=5)


class Trader:
    """Draws passive orders and cancels for one instrument, from the model's book at the time of sending."""

    def __init__(self, source: Source, symbol: str, rng: Random, ids: count) -> None:
        self.symbol, self.steps, self.lots, self.rng, self.ids = symbol, source.steps[symbol], source.lots, rng, ids
        self.queues = Queues(source.tick)
        self.requests: list[Request] = []

    def run(self, requests: int, latency_ns: int) -> None:
        """Play the day. Within a nanosecond, the recording comes first, then arriving requests, then new ones."""
        agenda = [(time_ns, 0, index, step) for index, (time_ns, step) in enumerate(self.steps)]
        agenda += [(time_ns, 2, index, None) for index, time_ns in enumerate(self.send_times(requests, latency_ns))]
        heapify(agenda)
        while agenda:
            self.queues.time_ns, _, _, item = heappop(agenda)
            if item is None:
                if request := self.draw():
                    self.requests.append(request)
                    heappush(agenda, (request.sent_ns + latency_ns, 1, len(self.requests), request))
            elif not isinstance(item, Request):
                self.queues.play(item)
            elif item.quantity:
                self.queues.send(item.order, item.side, item.price, item.quantity)
            else:
                self.queues.cancel(item.order)

    def send_times(self, requests: int, latency_ns: int) -> list[int]:
        """Times at which a request arrives shortly before a trade, and often in the nanosecond of another step."""
        kinds = Aggressor, Trade, Auction, Phase
        trades = [index for index, (_, step) in enumerate(self.steps) if isinstance(step, kinds)]
        times = []
        for _ in range(requests):
            index = max(1, self.rng.choice(trades) - self.rng.choice((0, 1, 3, 20)))
            before_ns, after_ns = self.steps[index - 1][0], self.steps[index][0]
            times.append(self.rng.choice((after_ns, self.rng.randint(before_ns, after_ns))) - latency_ns)
        # The logon takes two latencies, and the backtest ends with the recording.
        return [it for it in times if self.steps[0][0] + 2 * latency_ns < it < self.steps[-1][0] - latency_ns]

    def draw(self) -> Request | None:
        rng, queues = self.rng, self.queues
        live = [order for queue in queues.book.queues.values() for order in queue if order.is_program]
        if live and (len(live) >= LIVE_ORDERS_MAX or rng.random() < 0.15):
            return Request(queues.time_ns, self.symbol, rng.choice(live).id)
        side = rng.choice((BUY, SELL))
        own, other = queues.book.queues[side], queues.book.queues[-side]
        if not own:
            return None
        best, step = own[0].price, side * queues.tick
        spread = (other[0].price - best) // step if other else 3
        inside, behind = best + step * rng.randint(1, max(1, spread - 1)), best - step * rng.randint(1, 3)
        prices = [best, best, inside, inside, behind, rng.choice(own[:8]).price]
        price = rng.choice(prices + [order.price for order in live if order.side == side][:1])
        if queues.phase == "continuous" and other and other[0].is_within(price):
            price = other[0].price - step
        quantity = rng.randint(1, rng.choice((self.lots, self.lots, 8 * self.lots)))
        return Request(queues.time_ns, self.symbol, next(self.ids), side, price, quantity)


async def send(source: Source, requests: list[Request]) -> None:
    async with AsyncClient() as client:
        for request in requests:
            await asyncio.sleep((request.sent_ns - time.time_ns()) / 1e9)
            assert time.time_ns() == request.sent_ns
            if request.quantity:
                side, ticks = Side.BUY if request.side == BUY else Side.SELL, request.price // source.tick
                instrument = source.instruments[request.symbol]
                await client.submit(NewOrder(request.order, instrument, side, request.quantity, ticks))
            else:
                await client.submit(CancelOrder(request.order))
        await asyncio.Event().wait()


Lots = Counter[tuple[int, int, int]]
"""By time, order and price."""


def backtest_fills(source: Source, requests: list[Request], latency_ns: int) -> Lots:
    fills = backtest(source.journal, partial(send, source, requests), order_latency_s=latency_ns / 1e9).fills
    columns = fills["time"].cast("int64"), fills["client_order_id"], fills["price"], fills["quantity"]
    lots: Lots = Counter()
    for time_ns, order, price, quantity in zip(*(column.to_pylist() for column in columns), strict=True):
        lots[time_ns, int(order), int(price * UNITS_PER_DOLLAR)] += int(quantity)
    return lots


@dataclass
class Outcome:
    orders: int = 0
    fills: int = 0
    """The model's. The pieces of one order at one time and price count as one."""
    disagreements: list[str] = field(default_factory=list)
    """In time order within each run. The first can cause the others."""
    cases: Counter[str] = field(default_factory=Counter)

    def compare(self, source: Source, seed: int, requests: int, latency_ns: int) -> None:
        """Add a run with up to `requests` orders and cancels for each instrument."""
        rng, ids, sent, expected = Random(f"{seed} {latency_ns}"), count(1), [], Counter()
        for symbol in source.steps:
            (trader := Trader(source, symbol, rng, ids)).run(requests, latency_ns)
            sent += trader.requests
            self.cases += trader.queues.cases
            for fill in trader.queues.fills:
                expected[fill.time_ns, fill.order, fill.price] += fill.quantity
        found = backtest_fills(source, sorted(sent, key=lambda request: request.sent_ns), latency_ns)
        orders = {request.order: request for request in sent if request.quantity}
        self.orders += len(orders)
        self.fills += len(expected)
        self.disagreements += [
            f"{source.journal.name}, seed {seed}, latency {latency_ns} ns: at {key[0]} and price {key[2]}, "
            f"the model fills {expected[key]} and the backtest {found[key]} of {orders[key[1]]}"
            for key in sorted(expected | found)
            if expected[key] != found[key]
        ]
