"""An exchange that matches random requests and publishes their messages: sweeps, hidden orders, icebergs, auctions."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import count
from random import Random
from typing import NamedTuple

from tests.dataset.exchange_model import BUY, OPEN_NS, SELL, Day, Message

MID_CENTS = 10_000
GUEST = -1
"""Id of an order that takes part in matching, but that neither the feed nor the random traders see."""


@dataclass(eq=False)
class Order:
    id: int
    side: int
    price: int | Fraction
    shown: int
    hidden: int = 0
    peak: int = 0
    """The size of an iceberg's slices."""
    is_auction_only: bool = False


class GuestFill(NamedTuple):
    time_ns: int
    quantity: int
    is_inferable: bool
    """True if the feed without the guest shows all of the aggressor's lots and its limit."""


def sign(side: int) -> int:
    return 1 if side == BUY else -1


class Market:
    """One instrument. Priority is by price, then displayed before hidden lots, then by time.

    Unless `is_fifo`, one match in five serves the displayed orders of a price in random order.
    """

    def __init__(self, symbol: str, day: Day, ids: Iterator[int], rng: Random, *, is_fifo: bool) -> None:
        self.symbol, self.day, self.ids, self.rng, self.is_fifo = symbol, day, ids, rng, is_fifo
        self.orders: list[Order] = []
        """In time priority."""
        self.is_halted = False
        self.time_ns = self.event = 0
        self.guest_fills: list[GuestFill] = []

    def publish(self, kind: str, order: Order, quantity: int, **fields: int | Fraction) -> None:
        """Publish a message about an order, before the order is changed."""
        message = Message(self.time_ns, kind, self.symbol, order.id, order.side, order.price, quantity)
        old = {"old_price": order.price, "old_quantity": order.shown}
        self.day.messages.append(message._replace(event=self.event, **old, **fields))

    def announce(self, kind: str, price: int = 0, quantity: int = 0) -> None:
        self.publish(kind, Order(0, BUY, price, 0), quantity)

    def queue(self, side: int, limit: int | Fraction, *, is_auction: bool = False) -> list[tuple[Order, str]]:
        """The displayed and hidden parts of the orders at `limit` or better, in priority order."""
        orders = [order for order in self.orders if order.side == side and sign(side) * (order.price - limit) >= 0]
        orders = [order for order in orders if is_auction or not order.is_auction_only]
        if not self.is_fifo and self.rng.random() < 0.2:
            self.rng.shuffle(orders)
        parts = [(order, part) for part in ("shown", "hidden") for order in orders if getattr(order, part)]
        return sorted(parts, key=lambda each: -sign(side) * each[0].price)

    def take(self, queue: list[tuple[Order, str]], lots: int) -> Iterator[tuple[Order, str, int]]:
        """Take lots from the front of a queue, and yield each part just before it shrinks."""
        for order, part in queue:
            if quantity := min(lots, getattr(order, part)):
                yield order, part, quantity
                setattr(order, part, getattr(order, part) - quantity)
                lots -= quantity

    def refresh(self) -> None:
        """Remove the filled orders, and give exhausted icebergs their next slice, at the end of the queue."""
        self.orders = [order for order in self.orders if order.shown or order.hidden]
        for order in [order for order in self.orders if order.peak and not order.shown]:
            shown = min(order.peak, order.hidden)
            self.orders.remove(order)
            self.orders.append(new := replace(order, id=next(self.ids), shown=shown, hidden=order.hidden - shown))
            self.publish("refresh", order, shown, new_order=new.id)

    def match(self, side: int, limit: int | Fraction, lots: int, *, is_inferable: bool) -> int:
        """Trade an incoming order, and return its remainder."""
        if self.is_halted:
            return lots
        for order, part, quantity in self.take(self.queue(BUY + SELL - side, limit), lots):
            lots -= quantity
            if order.id == GUEST:
                self.guest_fills.append(GuestFill(self.time_ns, quantity, is_inferable))
            elif part == "shown":
                self.publish("execute", order, quantity)
            elif order.peak:
                self.publish("reserve", order, quantity)
            else:
                self.publish("hidden", replace(order, id=0), quantity)
        self.refresh()
        return lots

    def enter(self, side: int, price: int | Fraction, lots: int, kind: str) -> None:
        """Enter an order whose `kind` is limit, ioc, hidden or iceberg."""
        lots = self.match(side, price, lots, is_inferable=kind == "limit")
        if lots and kind != "ioc":
            peak = self.rng.randint(2, 5) if kind == "iceberg" else 0
            shown = 0 if kind == "hidden" else min(lots, peak or lots)
            self.orders.append(order := Order(next(self.ids), side, price, shown, lots - shown, peak))
            if shown:
                self.publish("add", order, shown)

    def cancel(self, order: Order, lots: int) -> None:
        """Take lots off the displayed part. An order without one is removed."""
        if lots < order.shown:
            self.publish("reduce", order, lots)
            order.shown -= lots
            return
        if order.shown:
            self.publish("delete", order, order.shown)
        self.orders.remove(order)

    def move(self, order: Order, price: int, lots: int) -> None:
        """Replace a displayed order, which loses its priority and may trade."""
        if lots := self.match(order.side, price, lots, is_inferable=True):
            self.orders.append(new := Order(next(self.ids), order.side, price, lots))
            self.publish("replace", order, lots, price=price, new_order=new.id)
        else:
            self.publish("delete", order, order.shown)
        self.orders.remove(order)

    def auction(self) -> None:
        """Add some orders that the feed never shows, and trade at any price that has the greatest volume."""
        for _ in range(self.rng.randint(0, 5)):
            side, lots = self.rng.choice((BUY, SELL)), self.rng.randint(1, 30)
            price = MID_CENTS + sign(side) * self.rng.choice((-1, 0, 1, 2, 50))
            self.orders.append(Order(next(self.ids), side, price, 0, lots, is_auction_only=True))
        prices = range(MID_CENTS - 8, MID_CENTS + 9)
        volumes = {price: min(self.interest(BUY, price), self.interest(SELL, price)) for price in prices}
        if volume := max(volumes.values()):
            price = self.rng.choice([price for price in prices if volumes[price] == volume])
            for side in (BUY, SELL):
                for order, part, quantity in self.take(self.queue(side, price, is_auction=True), volume):
                    if part == "shown" or order.peak:
                        kind = "cross_execute" if part == "shown" else "cross_reserve"
                        self.publish(kind, order, quantity, price=price)
            self.announce("cross", price, volume)
        self.orders = [order for order in self.orders if not order.is_auction_only]
        self.refresh()

    def interest(self, side: int, price: int) -> int:
        orders = [order for order in self.orders if order.side == side and sign(side) * (order.price - price) >= 0]
        return sum(order.shown + order.hidden for order in orders)

    def halt(self) -> None:
        self.is_halted = True
        self.announce("halt")

    def end_with_auction(self) -> None:
        """Hold an auction, and end the halt if there is one."""
        self.auction()
        if self.is_halted:
            self.is_halted = False
            self.announce("resume")

    def random_request(self) -> None:
        rng = self.rng
        side, draw, lots = rng.choice((BUY, SELL)), rng.random(), rng.randint(1, 9)
        passive = MID_CENTS - sign(side) * rng.randint(-2 if self.is_halted else 0, 5)
        aggressive, sweep = MID_CENTS + sign(side) * rng.randint(0, 4), rng.choice((lots, lots, 5 * lots))
        own = [order for order in self.orders if order.side == side and order.id != GUEST]
        plain = [order for order in own if not order.hidden]
        if draw < 0.38 or not plain:
            self.enter(side, passive, lots, "limit")
        elif draw < 0.45:
            self.enter(side, passive, 3 * lots, "iceberg")
        elif draw < 0.53:
            self.enter(side, passive + Fraction(rng.randint(0, 1), 2), lots, "hidden")
        elif draw < 0.68:
            self.cancel(rng.choice(own), rng.choice((rng.randint(1, 3), 1_000)))
        elif draw < 0.8:
            order = rng.choice(plain)
            self.move(order, rng.choice((passive, passive, int(order.price), aggressive)), lots)
        else:
            self.enter(side, aggressive, sweep, rng.choice(("limit", "limit", "ioc")))


class Exchange:
    """Runs a random day. A share `ties` of the requests has the timestamp of the preceding one."""

    def __init__(self, seed: int, symbols: tuple[str, ...], *, is_fifo: bool = True, ties: float = 0) -> None:
        self.rng, self.day, self.ties = Random(seed), Day(), ties
        self.time_ns, self.events, ids = OPEN_NS, count(1), count(1)
        self.markets = [Market(symbol, self.day, ids, self.rng, is_fifo=is_fifo) for symbol in symbols]

    def next_event(self, market: Market, ties: float = 0) -> Market:
        self.time_ns += 0 if self.rng.random() < ties else self.rng.randrange(1, 10**6)
        market.time_ns, market.event = self.time_ns, next(self.events)
        return market

    def trade(self, requests: int) -> None:
        for _ in range(requests):
            self.next_event(self.rng.choice(self.markets), self.ties).random_request()

    def hold_auctions(self) -> None:
        """Each instrument has an auction: most after a halt that collects orders, some in continuous trading."""
        for market in self.markets:
            if self.rng.random() < 0.7:
                self.next_event(market).halt()
        self.trade(20 * len(self.markets))
        for market in self.markets:
            self.next_event(market).end_with_auction()

    def run(self, sessions: int, requests: int) -> Day:
        """An opening auction, then sessions of continuous trading that each end in an auction."""
        self.hold_auctions()
        for _ in range(sessions):
            self.trade(requests)
            self.hold_auctions()
        return self.day
