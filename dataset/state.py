"""A venue's state at one moment of its journal: books, orders, positions, funds and the engine."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from functools import cached_property
from itertools import zip_longest
from typing import NamedTuple

from seriatim._core import engine as native
from seriatim.auth.users import user_label
from seriatim.dataset._wallets import WalletBalance, replica_funds, wallet_balances
from seriatim.dataset.source import JournalRange
from seriatim.dataset.times import format_time
from seriatim.engine import NO_PRICE, Engine, Funds, Instrument, InstrumentTable
from seriatim.engine.engine import LEVELS_MAX
from seriatim.engine.position import net_quantity
from seriatim.engine.values import checked_int
from seriatim.errors import ConfigError, PositionGone
from seriatim.recorder.ledger import LedgerReplica
from seriatim.schemas import OrdType, Side, TimeInForce, TradingPhase
from seriatim.sequencer.settings import _sessions_from

SYMBOLS_SHOWN = 20
"""Maximum number of symbols that an error lists."""


class PriceLevel(NamedTuple):
    """The displayed orders at one price."""

    price: Decimal
    quantity: Decimal
    orders: int


@dataclass(frozen=True, slots=True, repr=False)
class OrderBook:
    """An instrument's price levels, best first. Untriggered stops and the hidden part of icebergs are excluded."""

    symbol: str
    seq: int
    time_ns: int
    phase: str
    bids: list[PriceLevel]
    asks: list[PriceLevel]

    def __repr__(self) -> str:
        rows: list[tuple[str, ...]] = [("orders", "quantity", "bid", "ask", "quantity", "orders")]
        for bid, ask in zip_longest(self.bids, self.asks):
            rows.append((*reversed(_cells(bid)), *_cells(ask)))
        widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
        lines = ("  ".join(map(str.rjust, row, widths)).rstrip() for row in rows)
        return "\n".join((f"{self.symbol} after seq {self.seq}, {format_time(self.time_ns)}: {self.phase}", *lines))


class OpenOrder(NamedTuple):
    """A live order. `quantity` is its total, of which `leaves` is open. Only an untriggered stop has a `stop_price`."""

    order_id: int
    user: str | None
    session: int
    session_name: str | None
    cl_ord_id: int
    """The numeric client order id. For a gateway's order, `Journal.order` has the client's text."""
    account: int
    symbol: str
    side: str
    ord_type: str
    time_in_force: str
    price: Decimal | None
    stop_price: Decimal | None
    quantity: Decimal
    leaves: Decimal


class NetPosition(NamedTuple):
    """The quantity that a session has bought in an account, minus what it has sold. Busted trades do not count."""

    user: str | None
    """None if the session has expired."""
    session: int
    session_name: str | None
    account: int
    symbol: str
    quantity: Decimal


class JournalState:
    """The venue after the command `seq`. Prices are in currency and quantities in units, as in the tables."""

    def __init__(self, source: JournalRange, seq: int) -> None:
        self._source = source
        self._replica = source.replica_at(seq)
        state = self._replica.state
        self.seq = state.seq
        """The last command that was executed."""
        self.time_ns = state.time_ns
        """The time of that command, in nanoseconds since 1970."""
        self.state_hash = state.state_hash
        """The hash that every replica had after that command."""
        rows = self._replica.linked_listings()
        self._phases = dict(zip(rows["id"].tolist(), rows["phase"].tolist(), strict=True))
        self._terms = InstrumentTable.from_listings(rows)
        self.instruments = sorted(self._terms, key=lambda terms: terms.id)
        """The instruments that were listed, by ascending id."""

    def __repr__(self) -> str:
        return f"<JournalState after seq {self.seq}, {format_time(self.time_ns)}>"

    def __reduce__(self) -> tuple[type["JournalState"], tuple[JournalRange, int]]:
        return JournalState, (self._source, self.seq)  # the copy reads the journal again

    def book(self, instrument: str | int | None = None, depth: int | None = 10) -> OrderBook:
        """The best `depth` levels of an instrument, or all levels for None. `instrument` is a symbol or an id, and may
        be omitted if there is only one. Raises ConfigError if it was not defined at this moment.
        """
        terms = self._instrument(instrument)
        depth = LEVELS_MAX if depth is None else checked_int("depth", depth, (0, LEVELS_MAX))
        bids, asks = (
            [PriceLevel(terms.to_price(ticks), terms.to_quantity(lots), orders) for ticks, lots, orders in levels]
            for levels in (self._replica.levels(terms.id, side, depth).tolist() for side in (Side.BUY, Side.SELL))
        )
        phase = TradingPhase(self._phases[terms.id]).name.lower()
        return OrderBook(terms.symbol, self.seq, self.time_ns, phase, bids, asks)

    @cached_property
    def orders(self) -> list[OpenOrder]:
        """All live orders by ascending id, including untriggered stops."""
        return sorted(order for session in self._owners for order in self._orders_of(session))

    @cached_property
    def positions(self) -> list[NetPosition]:
        """The positions that are not flat, by session, account and instrument. They come from trades alone;
        `engine.settings()` has those that count for risk limits. Raises PositionGone if trades were truncated before
        any snapshot recorded them.
        """
        with self._source.replica_at(self.seq, LedgerReplica) as replica:
            assert replica.ledger is not None, "only snapshots with a ledger are loaded"
            if replica.ledger.is_partial():
                raise PositionGone(f"{self._source.folder} is truncated, so positions are partial: read its archive", 0)
            held = sorted(replica.ledger.positions())
        by_latest = defaultdict[tuple[int, int, Instrument], list[tuple[Decimal, int]]](list)
        for (session, account, instrument), lots in held:
            latest = self._terms.current(instrument)
            by_latest[session, account, latest].append((self._terms[instrument].lot_size, lots))
        positions = []
        for (session, account, terms), lots_held in by_latest.items():
            if quantity := net_quantity(lots_held):
                user, name = self._owners.get(session, (None, None))
                positions.append(NetPosition(user, session, name, account, terms.symbol, quantity))
        return positions

    def balances(self) -> list[WalletBalance]:
        """All wallets, including the venue's own, by owner, account and asset. Owners are named as in the tables."""
        return wallet_balances(self._replica)

    def funds(self) -> Funds:
        """The assets, fee rates, wallets, sources and pending withdrawals. Owners are named as in commands."""
        return replica_funds(self._replica)

    @cached_property
    def engine(self) -> Engine:
        """A matching engine in this state. Commands given to it change neither the journal nor the other attributes."""
        return Engine.load(native.engine_snapshot(self._replica.release()))

    @cached_property
    def _owners(self) -> dict[int, tuple[str | None, str | None]]:
        """User and name of each session."""
        sessions = _sessions_from(native.replica_sessions(self._replica.release()))
        return {each.id: (None if each.over else user_label(each.user), each.name or None) for each in sessions}

    def _orders_of(self, session: int) -> Iterator[OpenOrder]:
        user, name = self._owners[session]
        for row in self._replica.orders(session)[0].tolist():
            order_id, cl_ord_id, price, stop_price, quantity, filled, _, instrument, account, side, kind, tif = row
            terms = self._terms[instrument]
            names = Side(side).name.lower(), OrdType(kind).name.lower(), TimeInForce(tif).name.lower()
            prices = _price(terms, price), _price(terms, stop_price)
            quantities = terms.to_quantity(quantity), terms.to_quantity(quantity - filled)
            yield OpenOrder(
                order_id, user, session, name, cl_ord_id, account, terms.symbol, *names, *prices, *quantities
            )

    def _instrument(self, name: str | int | None) -> Instrument:
        if isinstance(name, int) and self._terms.retired.get(name) is not None:
            name = self._terms.current(name).id
        matches = [terms for terms in self.instruments if name in (None, terms.symbol, terms.id)]
        if len(matches) == 1:
            return matches[0]
        if matches and name is not None:  # older logic versions allowed this
            raise ConfigError(
                f"instruments {[terms.id for terms in matches]} have the symbol {name}; name one by its id"
            )
        symbols = sorted(terms.symbol for terms in self.instruments)
        listed = ", ".join(symbols[:SYMBOLS_SHOWN]) + (", …" if len(symbols) > SYMBOLS_SHOWN else "")
        problem = "name an instrument" if name is None else f"instrument {name!r} is not listed"
        raise ConfigError(f"{problem}; listed after seq {self.seq}: {listed or 'none yet'}")


def _price(terms: Instrument, ticks: int) -> Decimal | None:
    return None if ticks == NO_PRICE else terms.to_price(ticks)


def _cells(level: PriceLevel | None) -> tuple[str, str, str]:
    return ("", "", "") if level is None else (f"{level.price:f}", f"{level.quantity:f}", str(level.orders))
