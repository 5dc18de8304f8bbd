"""The random choices of a run, and the features that can be disabled to narrow down a failure."""

import math
import random
from collections.abc import Collection, Sequence
from dataclasses import replace
from decimal import Decimal

from tests.gateways.model.book import Book, Order, Terms
from tests.gateways.model.listings import NEVER_LISTED, SYMBOLS, Listing

FEATURES = {
    "fix": "FIX sessions in 4.2, 4.4 and 5.0 SP2",
    "http": "two HTTP traders: a user and a tenant",
    "pipelining": "several requests in one write",
    "refusals": "orders and replaces with an invalid symbol, price or quantity",
    "other-terms": "FIX requests that name another side, symbol, time in force, account or post-only",
    "reused-ids": "ClOrdIDs and Idempotency-Keys that were used before",
    "stale-ids": "FIX requests that name an order by the id of a refused or earlier request",
    "order-ids": "FIX requests that name an OrderID",
    "echo": "FIX short sales, and orders with SecurityID, Parties, a capacity or SecondaryClOrdID",
    "auctions": "auctions with at-the-opening and at-the-close orders, and TradingSessionStatus",
    "poss-resend": "FIX orders, replaces and mass cancels with PossResend",
    "resets": "FIX logons that reset the sequence numbers",
    "new-days": "the daily reset of all FIX sessions, with `[hours]`",
    "absences": "FIX sessions that stay logged out while others trade",
    "operator": "an operator who disconnects FIX sessions, and sets their sequence numbers",
    "drop-copy": "a FIX drop copy of all FIX sessions",
    "client-order-ids": "HTTP orders with a client_order_id, which need not be unique",
    "partial-patch": "PATCH with only a price or only a quantity",
    "websocket": "HTTP order entry over the WebSocket, in lists and pipelined",
    "cancel-on-disconnect": "WebSockets whose end cancels the key's orders",
    "history": "searches of closed orders and executions, and positions with their profit",
    "races": "PATCH and DELETE of one order on several connections at once",
    "restarts": "restarts and crashes of the gateways and the node, with requests in flight",
    "duplicate-symbols": "a second instrument for a symbol, in an old journal and as a new command",
    "more-instruments": "four instruments instead of two, with different lot sizes",
    "amendments": "new tick and lot sizes",
    "renames": "new symbols for listed instruments",
    "delistings": "instruments that are delisted, and new ones in their place",
    "reused-symbols": "renamed and new instruments that take the former symbol of another",
    "unknown-symbols": "series of HTTP requests for a symbol that is not listed",
    "busts": "busts of recent and old trades",
    "statistics": "each instrument's public volume and prices, after busts and changes of instruments",
    "retries": "repeats of HTTP requests with an Idempotency-Key, also after their instrument has changed",
    "order-filters": "HTTP cancels by client_order_id, and filters on live orders",
    "hub-firms": "two firms that share a FIX session and its ClOrdIDs",
    "mass-cancels": "FIX mass cancels",
    "reloads": "API keys and FIX clients that are revoked or given a user, and keys that are renamed",
    "second-gateway": "a second HTTP gateway, at which traders read and to which they move",
}
MID_PRICE = Decimal(100)
"""Random prices are within a few ticks of this one, so that about every third order trades."""
RECENT = 12
"""A request targets one of a trader's live orders, or one of its last `RECENT` orders."""


class Choices(random.Random):
    """A seeded source of valid and invalid terms."""

    def __init__(self, seed: int, book: Book, without: Collection[str] = ()) -> None:
        super().__init__(seed)
        self._book, self._without = book, without

    def has(self, feature: str) -> bool:
        """Return True if the feature is enabled."""
        assert feature in FEATURES, feature
        return feature not in self._without

    def uses(self, feature: str, probability: float = 1.0) -> bool:
        """Return True with this probability if the feature is enabled."""
        return self.random() < probability and self.has(feature)

    def chain_length(self) -> int:
        """The number of requests in one write."""
        return self.randint(2, 6) if self.uses("pipelining", 0.8) else 1

    def order(self, orders: Sequence[Order]) -> Order:
        """Choose one of a trader's orders, preferring live ones."""
        live = [order for order in orders if order.is_live]
        return self.choice(live if live and self.random() < 0.6 else orders[-RECENT:])

    def new_terms(self) -> Terms:
        """The valid terms of a new order."""
        listing, side = self.choice(list(self._book.listed.values())), self.choice(("buy", "sell"))
        time_in_force = self.choice(("gtc", "gtc", "gtc", "day", "ioc"))
        post_only = time_in_force != "ioc" and self.random() < 0.15
        price, quantity, account = self._price(listing, side), self._quantity(listing), self.randint(1, 3)
        return Terms(listing.symbol, side, price, quantity, time_in_force, account, post_only)

    def unknown_symbol(self) -> str:
        """A symbol that is not listed, though it may have been."""
        return self.choice([symbol for symbol in (*SYMBOLS, NEVER_LISTED) if symbol not in self._book.listed])

    def amended(self, terms: Terms, listing: Listing) -> Terms:
        """The same terms with another price, quantity or both."""
        price, quantity = self._price(listing, terms.side), self._quantity(listing)
        changes = self.choice(({"price": price}, {"quantity": quantity}, {"price": price, "quantity": quantity}))
        return replace(terms, **changes)

    def invalid(self, terms: Terms) -> Terms:
        """The same terms with a price between two ticks, or a quantity of 0."""
        return replace(terms, **self.choice(({"price": terms.price + Decimal("0.001")}, {"quantity": 0})))

    def other(self, terms: Terms) -> Terms:
        """Return the terms with a new value in one field that a replace cannot change."""
        changes = (
            {"side": "sell" if terms.side == "buy" else "buy"},
            {"instrument": self.choice([symbol for symbol in SYMBOLS if symbol != terms.instrument])},
            {"time_in_force": "day" if terms.time_in_force == "gtc" else "gtc"},
            {"account": terms.account + 1},
            {"post_only": True},
        )
        return replace(terms, **self.choice(changes))

    def _quantity(self, listing: Listing) -> int:
        step = math.ceil(listing.lot)
        return self.randrange(step, 21, step)

    def _price(self, listing: Listing, side: str) -> Decimal:
        ticks = self.randint(-2, 5)
        return MID_PRICE + listing.tick * (-ticks if side == "buy" else ticks)
