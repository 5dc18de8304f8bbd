"""An operator who changes instruments and busts trades, at the venue and in the model."""

from dataclasses import replace
from decimal import Decimal

from seriatim.engine import AmendInstrument, BustTrade, DelistInstrument
from seriatim.errors import CommandRejected
from seriatim.gateways.fix.client import FixClient
from tests.gateways.deployment import log_on
from tests.gateways.model.book import Book, Trade
from tests.gateways.model.choices import RECENT, Choices
from tests.gateways.model.history import History, Mismatch
from tests.gateways.model.http_account import poll
from tests.gateways.model.http_endpoint import Endpoint
from tests.gateways.model.http_model import contains
from tests.gateways.model.listings import DUPLICATE, LOT_SIZES, SYMBOLS, TICK_SIZES, Listing
from tests.gateways.model.processes import Processes
from tests.waiting import TIMEOUT_S, wait_for

UNUSED_IDS = 1, DUPLICATE.id + 1
ID_STEP = 3
"""Amendments leave gaps for new instruments, so that the order of the ids reveals nothing about their identity."""


class MarketOperator:
    """Each change of an instrument returns once all gateways have followed it."""

    def __init__(self, processes: Processes, book: Book, choices: Choices, history: History) -> None:
        self._processes, self._book, self._choices, self._history = processes, book, choices, history

    def choose_listing(self) -> Listing:
        """Choose an instrument to change. The venue would not amend one whose symbol has a duplicate."""
        fixed = DUPLICATE.symbol if self._choices.has("duplicate-symbols") else ""
        return self._choices.choice([each for each in self._book.listed.values() if each.symbol != fixed])

    def amend(self, old: Listing) -> None:
        """Give an instrument another tick size, lot size or both."""
        sizes = [(tick, lot) for tick in TICK_SIZES for lot in LOT_SIZES if (tick, lot) != (old.tick, old.lot)]
        tick, lot = self._choices.choice(sizes)
        self._continue_as("amendment", old, replace(old, id=self._next_id(), tick=tick, lot=lot))

    def rename(self, old: Listing) -> None:
        """Give an instrument another symbol."""
        self._continue_as("rename", old, replace(old, id=self._next_id(), symbol=self._free_symbol()))

    def delist(self, old: Listing) -> None:
        """Delist an instrument, and list a new one."""
        self._execute("delisting", DelistInstrument(old.id))
        self._book.retire(old)
        self._await_gateways()
        choices, taken = self._choices, {*self._book.listings, *UNUSED_IDS, DUPLICATE.id}
        number = choices.choice([each for each in range(1, self._next_id() + 1) if each not in taken])
        new = Listing(number, number, self._free_symbol(), choices.choice(TICK_SIZES), choices.choice(LOT_SIZES))
        self._execute("listing", new.definition)
        self._define(new)

    def choose_trade(self) -> Trade | None:
        """Choose a trade to bust: a recent one, one of a live order, or any."""
        if not (trades := [trade for trade in self._book.trades if not trade.is_busted]):
            return None
        of_live_orders = [trade for trade in trades if any(order.is_live for order in trade.orders)]
        return self._choices.choice(self._choices.choice((trades[-RECENT:], of_live_orders or trades, trades)))

    def bust(self, trade: Trade) -> None:
        """Bust a trade."""
        self._execute("bust", BustTrade(trade.id))
        self._book.bust(trade)

    def define_duplicate(self) -> None:
        """Try to define an instrument with a symbol that is in use."""
        listing = replace(self._choices.choice(list(self._book.listed.values())), id=self._choices.choice(UNUSED_IDS))
        try:
            self._processes.node.administer(listing.definition)
        except CommandRejected:
            self._history.checked["duplicate symbol"] += 1
        else:
            raise Mismatch(f"{listing.definition} was defined, although its symbol is in use", [listing])

    def check_statistics(self) -> None:
        """Wait until the tickers count each instrument's trades under all of its ids, except the busted ones."""
        expected = []
        for symbol, listing in sorted(self._book.listed.items()):
            valid = (trade for trade in self._book.trades if not trade.is_busted)
            trades = [trade for trade in valid if trade.orders[0].listing.identity == listing.identity]
            prices, volume = [trade.price for trade in trades] or [None], sum(trade.quantity for trade in trades)
            ticker = {"open": prices[0], "high": max(prices), "low": min(prices), "last": prices[-1]}
            expected.append({"instrument": symbol, "volume": Decimal(volume), "trades": len(trades), **ticker})
        self._await_response(self._processes.http.port, "/tickers", expected)
        self._history.checked["HTTP statistics"] += len(expected)

    def _await_response(self, port: int, path: str, expected: object) -> None:
        endpoint = Endpoint(port, self._processes.settings.secrets["admin"])
        if not contains(actual := poll(endpoint, path, lambda body: contains(body, expected)), expected):
            raise Mismatch(f"{path} should be {expected}\nand is {actual}")

    def _continue_as(self, outcome: str, old: Listing, new: Listing) -> None:
        self._execute(outcome, AmendInstrument(old.id, new.definition))
        self._book.retire(old)
        self._define(new)

    def _define(self, new: Listing) -> None:
        others = {each.symbol for each in self._book.listings.values() if each.identity != new.identity}
        self._history.checked["reused symbol"] += new.symbol in others
        self._book.define(new)
        self._await_gateways()

    def _execute(self, outcome: str, command: object) -> None:
        self._history.add_context(f"the operator sends {command}")
        self._history.checked[outcome] += 1
        self._processes.node.administer(command)

    def _next_id(self) -> int:
        return max(*self._book.listings, *UNUSED_IDS) + ID_STEP

    def _free_symbol(self) -> str:
        if not self._choices.has("reused-symbols"):
            return f"NEW{len(self._book.listings)}"
        return self._choices.choice([symbol for symbol in SYMBOLS if symbol not in self._book.listed])

    def _await_gateways(self) -> None:
        listed = sorted((each.symbol, each.tick, each.lot) for each in self._book.listed.values())
        expected = [{"symbol": symbol, "tick_size": tick, "lot_size": lot} for symbol, tick, lot in listed]
        for port in self._processes.http_ports:
            self._await_response(port, "/instruments", expected)
        settings = {"sender": "PROBE", "target": "SERIATIM", "version": "FIX.5.0SP2", "timeout_s": TIMEOUT_S}
        log_on(client := FixClient("127.0.0.1", self._processes.fix.port, **settings))
        wait_for(lambda: security_list(client) == listed)
        client.log_out(TIMEOUT_S)


def security_list(client: FixClient) -> list[tuple[str, Decimal, Decimal]]:
    """Request each instrument's Symbol (55), MinPriceIncrement (969) and RoundLot (561)."""
    client.send("x", {320: "all", 559: 4})
    fields = client.receive(TIMEOUT_S).fields
    symbols, ticks, lots = ([value for tag, value in fields if tag == wanted] for wanted in (55, 969, 561))
    return sorted(set(zip(symbols, map(Decimal, ticks), map(Decimal, lots), strict=True)))
