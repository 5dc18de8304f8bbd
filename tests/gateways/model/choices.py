"""The random choices of a run, and the features that can be disabled to narrow down a failure."""

import random
from collections.abc import Collection, Sequence
from dataclasses import replace
from decimal import Decimal

from tests.gateways.model.book import TICK_SIZES, Order, Terms

FEATURES = {
    "fix": "FIX sessions in 4.2, 4.4 and 5.0 SP2",
    "http": "two HTTP keys",
    "pipelining": "several requests in one write",
    "refusals": "orders and replaces with an invalid symbol, price or quantity",
    "other-terms": "FIX requests that name another side, symbol, time in force, account or post-only",
    "reused-ids": "ClOrdIDs and Idempotency-Keys that were used before",
    "stale-ids": "FIX requests that name an order by the id of a refused or earlier request",
    "order-ids": "FIX requests that name an OrderID",
    "echo": "FIX short sales, and orders with SecurityID, Parties, a capacity or SecondaryClOrdID",
    "auctions": "auctions with at-the-opening and at-the-close orders, and TradingSessionStatus",
    "poss-resend": "FIX orders with PossResend",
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
}
MID_PRICE = Decimal(100)
"""Random prices are within a few ticks of this one, so that about every third order trades."""
RECENT = 12
"""A request targets one of a trader's live orders, or one of its last `RECENT` orders."""


class Choices(random.Random):
    """A seeded source of valid and invalid terms."""

    def __init__(self, seed: int, without: Collection[str] = ()) -> None:
        super().__init__(seed)
        self._without = without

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
        instrument, side = self.choice(list(TICK_SIZES)), self.choice(("buy", "sell"))
        time_in_force = self.choice(("gtc", "gtc", "gtc", "day", "ioc"))
        post_only = time_in_force != "ioc" and self.random() < 0.15
        price, quantity, account = self._price(instrument, side), self.randint(1, 20), self.randint(1, 3)
        return Terms(instrument, side, price, quantity, time_in_force, account, post_only)

    def amended(self, terms: Terms) -> Terms:
        """The same terms with another price, quantity or both."""
        price, quantity = self._price(terms.instrument, terms.side), self.randint(1, 20)
        changes = self.choice(({"price": price}, {"quantity": quantity}, {"price": price, "quantity": quantity}))
        return replace(terms, **changes)

    def invalid(self, terms: Terms) -> Terms:
        """The same terms with a price between two ticks, or a quantity of 0."""
        return replace(terms, **self.choice(({"price": terms.price + Decimal("0.001")}, {"quantity": 0})))

    def other(self, terms: Terms) -> Terms:
        """Return the terms with a new value in one field that a replace cannot change."""
        changes = (
            {"side": "sell" if terms.side == "buy" else "buy"},
            {"instrument": "ELM" if terms.instrument == "OAK" else "OAK"},
            {"time_in_force": "day" if terms.time_in_force == "gtc" else "gtc"},
            {"account": terms.account + 1},
            {"post_only": True},
        )
        return replace(terms, **self.choice(changes))

    def _price(self, instrument: str, side: str) -> Decimal:
        ticks = self.randint(-2, 5)
        return MID_PRICE + TICK_SIZES.get(instrument, TICK_SIZES["OAK"]) * (-ticks if side == "buy" else ticks)
