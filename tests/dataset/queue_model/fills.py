"""The fill model: one instrument's book with both the recorded orders and the program's."""

from collections import Counter
from dataclasses import replace
from itertools import takewhile
from typing import NamedTuple

from tests.dataset.queue_model.book import Book, Order, Rank
from tests.dataset.queue_model.recording import Arrival, Auction, End, Move, Phase, Reduction, Trade
from tests.dataset.queue_model.source_files import BUY, SELL
from tests.dataset.queue_model.steps import Aggressor, Step, is_in_priority

Remainder = Arrival | Move | None


class Fill(NamedTuple):
    time_ns: int
    order: int
    price: int
    quantity: int
    rule: str


class Queues:
    def __init__(self, tick: int) -> None:
        self.tick, self.book = tick, Book()
        self.recorded: dict[int, Order] = {}
        self.program: dict[int, Order] = {}
        self.phase, self.time_ns = "continuous", 0
        self.last_price: int | None = None
        """The price of the last trade in this book, on a tick."""
        self.recorded_last_price: int | None = None
        self.fills: list[Fill] = []
        self.cases: Counter[str] = Counter()
        """How often each rule filled the program, or each exception to a rule applied."""

    def send(self, order_id: int, side: int, price: int, quantity: int) -> None:
        """Enter an order of the program."""
        if self.phase == "halted":
            self.cases["rejected in a halt"] += 1
            return
        self.program[order_id] = order = Order(order_id, side, price, quantity, is_program=True)
        self.enter(order, "crossed by latency")

    def cancel(self, order_id: int) -> None:
        if order := self.program.get(order_id):
            self.book.remove(order)

    def play(self, step: Step) -> None:
        match step:
            case Arrival():
                self.recorded[step.order] = order = Order(step.order, step.side, step.price, step.quantity)
                self.enter(order, "crossing arrival")
            case Reduction():
                self.book.reduce(self.recorded[step.order], step.quantity)
            case End():
                self.book.remove(self.recorded[step.order])
            case Move():
                self.move(step)
            case Phase():
                self.phase = step.name
                if step.name == "continuous" and self.book.is_crossed():
                    self.uncross()
            case Auction():
                self.auction(step)
            case Aggressor():
                self.play_trades(step.trades, step.remainder)
            case Trade():
                self.play_trades([step], None)

    def fill(self, order: Order, lots: int, price: int, rule: str) -> int:
        """Fill up to `lots` of an order, and return how many."""
        lots = self.book.fill(order, max(0, lots))
        if lots and order.is_program:
            self.fills.append(Fill(self.time_ns, order.id, price, lots, rule))
            self.cases[rule] += 1
        return lots

    def enter(self, order: Order, rule: str) -> None:
        """Add an order, which trades at their limits with those that it crosses."""
        self.book.add(order)
        for resting in self.book.within(-order.side, order.price) if self.phase == "continuous" else ():
            if lots := self.fill(resting, order.quantity, resting.price, rule):
                self.fill(order, lots, resting.price, rule)
                self.last_price = resting.price

    def move(self, move: Move) -> None:
        order = self.recorded[move.order]
        quantity = order.quantity + move.change if order.quantity else 0
        self.cases["replace with other fills than recorded"] += quantity != move.quantity
        self.book.remove(order)
        if quantity > 0:
            order.price, order.quantity = move.price, quantity
            self.enter(order, "crossing replace")

    def note_recorded_price(self, price: int) -> int:
        """Return a recorded trade's price as a last price: between ticks, the tick nearer to the previous one."""
        below = price - price % self.tick
        ticks, previous = [below] if below == price else [below + self.tick, below], self.recorded_last_price or price
        self.recorded_last_price = min(ticks, key=lambda tick: abs(tick - previous))
        return self.recorded_last_price

    def play_trades(self, trades: list[Trade], remainder: Remainder) -> None:
        first, last_prices = trades[0], {trade.price: self.note_recorded_price(trade.price) for trade in trades}
        if self.phase != "continuous":
            self.cases["trade while suspended"] += 1
            for trade in trades:
                self.fill_party(trade, trade.quantity, last_prices[trade.price])
            if remainder:
                self.play(remainder)
        elif is_in_priority(first):
            self.sweep(first.side, trades, remainder, last_prices)
        else:
            fills = len(self.fills)
            for side in [first.side] if first.side else [SELL, BUY]:
                if -side in first.passed_over:
                    self.fill_party(first, self.pass_over(side, first), last_prices[first.price])
                else:
                    self.sweep(side, trades, None, last_prices)
                if len(self.fills) > fills:
                    break
        for trade in trades:
            if trade.ends_order:
                self.cases["displaced order ends"] += self.recorded[trade.order].quantity > 0
                self.book.remove(self.recorded[trade.order])

    def fill_party(self, trade: Trade, lots: int, last_price: int) -> None:
        """Give lots of a trade to its recorded party."""
        if lots:
            self.last_price = last_price
        if trade.order is not None:
            self.book.fill(self.recorded[trade.order], lots)

    def sweep(self, side: int, trades: list[Trade], remainder: Remainder, last_prices: dict[int, int]) -> None:
        """Match an aggressor with the book, in which the unseen lots that it traded with stand for this one step."""
        unseen = [Order(0, -side, it.price, it.quantity, rank=it.rank) for it in trades if it.order is None]
        for order in unseen:
            self.book.add(order)
        lots, resting = sum(trade.quantity for trade in trades), remainder.quantity if remainder else 0
        queue, rule = self.book.within(-side, (remainder or trades[-1]).price), sweep_rule(trades, remainder)
        last_unseen = max((queue.index(order) for order in unseen), default=-1)
        for index, order in enumerate(queue):
            if order.rank == Rank.OLDER_THAN_FILE:
                self.cases["behind an older order"] += any(it.is_program and it.price == order.price for it in queue)
            # Past the unseen lots, the remainder trades as the order that it is.
            if filled := self.fill(order, lots + (resting if index <= last_unseen else 0), order.price, rule):
                lots, resting = max(0, lots - filled), min(resting, lots + resting - filled)
                self.last_price = last_prices.get(order.price, order.price)
        for order in unseen:
            self.book.remove(order)
        if isinstance(remainder, Move):
            self.cases["remainder of a replace"] += 1
            if not resting:
                self.book.remove(self.recorded[remainder.order])
            self.move(replace(remainder, change=remainder.change - remainder.quantity + resting))
        elif remainder:
            self.recorded[remainder.order] = order = Order(remainder.order, side, remainder.price, resting)
            if resting:
                self.enter(order, rule)

    def pass_over(self, side: int, trade: Trade) -> int:
        """Fill the program's orders that are ahead of all recorded ones, and return the lots that are left."""
        lots, queue = trade.quantity, self.book.within(-side, trade.price)
        ahead = list(takewhile(lambda order: order.is_program, queue))
        self.cases["passed over, behind a recorded order"] += any(order.is_program for order in queue[len(ahead) :])
        for order in ahead:
            if lots:
                lots -= self.fill(order, lots, order.price, "passed over, ahead of all")
                self.last_price = order.price
        return lots

    def auction(self, auction: Auction) -> None:
        for side in (BUY, SELL):
            self.allocate(auction, side)
        for execution in auction.executions:
            if execution.ends_order:
                self.book.remove(self.recorded[execution.order])
        self.last_price = self.note_recorded_price(auction.price)

    def allocate(self, auction: Auction, side: int) -> None:
        """Hand out an auction's volume on one side."""
        price, lots, queue = auction.price, auction.volume, self.book.within(side, auction.price)
        executions = [execution for execution in auction.executions if execution.side == side]
        marginal, is_fair = auction.best_unfilled.get(side, price), side not in auction.breaks_priority
        for order in queue:
            if order.is_better(marginal):
                lots -= self.fill(order, lots, price, "auction, better limit")
            elif order.is_program and order.price != marginal:
                self.cases["auction, behind an unfilled order"] += 1
        lots -= max(0, auction.volume - sum(execution.quantity for execution in executions))
        for execution in executions:
            if not is_fair and side * (execution.price - marginal) <= 0:
                self.fill(self.recorded[execution.order], execution.quantity, price, "")
                lots -= execution.quantity
        for order in queue:
            if order.price == marginal and is_fair:
                lots -= self.fill(order, lots, price, "auction, in the queue at the marginal price")
            elif order.price == marginal and order.is_program:
                self.cases["auction out of priority"] += 1

    def uncross(self) -> None:
        """The engine's auction, as docs/concepts/matching.md describes it."""
        bid, ask = self.book.queues[BUY][0].price, self.book.queues[SELL][0].price
        bids, offers = self.book.within(BUY, ask), self.book.within(SELL, bid)
        results = {}
        for price in {order.price for order in bids + offers}:
            demand, supply = (sum(it.quantity for it in queue if it.is_within(price)) for queue in (bids, offers))
            results[price] = min(demand, supply), demand - supply
        volume, least = max((volume, -abs(surplus)) for volume, surplus in results.values())
        prices = [price for price, (lots, surplus) in results.items() if (lots, -abs(surplus)) == (volume, least)]
        if all(results[price][1] > 0 for price in prices):
            price = max(prices)
        elif all(results[price][1] < 0 for price in prices):
            price = min(prices)
        else:
            reference = self.last_price or (min(prices) + max(prices)) // (2 * self.tick) * self.tick
            price = min(prices, key=lambda price: (abs(price - reference), -price))
        for queue in (bids, offers):
            lots = volume
            for order in queue:
                lots -= self.fill(order, lots, price, "uncross")
        self.last_price = price


def sweep_rule(trades: list[Trade], remainder: Remainder) -> str:
    """Name an aggressor by its rarest feature."""
    features = {
        "trade without a side": not trades[0].side,
        "aggressor with a remainder": remainder,
        "aggressor at several prices": trades[0].price != trades[-1].price,
        "aggressor with hidden lots": any(trade.rank == Rank.HIDDEN for trade in trades),
    }
    return next((name for name, applies in features.items() if applies), "aggressor")
