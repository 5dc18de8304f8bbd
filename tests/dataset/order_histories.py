"""A plain matching exchange that records random order histories, and their CSV rows in several exchanges' conventions.

Names and words follow Binance's `executionReport` and order objects, BitMEX's orders, Coinbase's `full` channel,
Bitstamp's live orders, Kraken's `level3` channel, and FIX 4.4's ExecutionReport.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import NamedTuple

ID_STYLES = ("{}", "#{}", "4e73{}", "0x{:x}", "O6ZQNQ-{}-5WGINO")
QUANTITY_STYLES = ((9, 0), (10**9, -8), (10**14, -8), (10**17, -8), (10**14, 0))
"""The highest mantissa and the exponent of a history's quantities."""
KINDS = ("limit", "post", "ioc", "fok", "market")


@dataclass
class Order:
    id: str
    side: str
    kind: str
    price: Decimal | None
    total: Decimal
    filled: Decimal = Decimal(0)

    @property
    def open(self) -> Decimal:
        return self.total - self.filled


class Event(NamedTuple):
    """An order after an event: new, rejected, took, made, rested, filled, expired, amended or cancelled."""

    time_ms: int
    name: str
    order: Order
    quantity: Decimal = Decimal(0)
    price: Decimal = Decimal(0)


class History:
    """A random history, with its trades (maker, price, quantity) and its final book."""

    def __init__(self, rng: random.Random, steps: int) -> None:
        self.events: list[Event] = []
        self.trades: list[tuple[str, Decimal, Decimal]] = []
        self._book: list[Order] = []
        self._time_ms = 1_709_303_400_000
        ids, (highest, exponent) = rng.choice(ID_STYLES), rng.choice(QUANTITY_STYLES)
        for step in range(steps):
            self._time_ms += rng.randint(1, 2_000)
            quantity, draw = Decimal(rng.randint(1, highest)).scaleb(exponent), rng.random()
            if self._book and draw < 0.3:
                self._change(rng.choice(self._book), quantity if draw < 0.15 else None)
                continue
            kind = rng.choices(KINDS, (8, 1, 2, 1, 1))[0] if step else "limit"
            price = None if kind == "market" else Decimal(rng.randint(9_997, 10_003)).scaleb(-2)
            order = Order(ids.format(1001 + step), rng.choice(("buy", "sell")), kind, price, quantity)
            if step and draw > 0.95:
                self._emit("rejected", order)
            else:
                self._enter(order)

    def queue(self, side: str) -> list[Order]:
        orders = [order for order in self._book if order.side == side]
        return sorted(orders, key=lambda order: order.price, reverse=side == "buy")

    def _emit(self, name: str, order: Order, *fill: Decimal) -> None:
        self.events.append(Event(self._time_ms, name, replace(order), *fill))

    def _change(self, order: Order, quantity: Decimal | None) -> None:
        if quantity is None:
            self._book.remove(order)
            self._emit("cancelled", order)
        elif quantity != order.open:
            if quantity > order.open:
                self._book.remove(order)
                self._book.append(order)
            order.total = order.filled + quantity
            self._emit("amended", order)

    def _enter(self, order: Order) -> None:
        self._emit("new", order)
        sign, other = (1, "sell") if order.side == "buy" else (-1, "buy")
        makers = [each for each in self.queue(other) if not order.price or sign * (order.price - each.price) >= 0]
        if (order.kind == "post" and makers) or (order.kind == "fok" and sum(it.open for it in makers) < order.open):
            self._emit("expired", order)
            return
        for maker in makers:
            quantity = min(order.open, maker.open)
            self.trades.append((maker.id, maker.price, quantity))
            for name, each in (("took", order), ("made", maker)):
                each.filled += quantity
                self._emit(name, each, quantity, maker.price)
            if not maker.open:
                self._book.remove(maker)
                self._emit("filled", maker)
            if not order.open:
                self._emit("filled", order)
                return
        rests = order.kind in ("limit", "post")
        self._book += [order] * rests
        self._emit("rested" if rests else "expired", order)


def _pick(words: str, keys: str | tuple[str, ...], key: str) -> str | None:
    return dict(zip(keys.split() if isinstance(keys, str) else keys, words.split(), strict=True)).get(key)


def _report(event: Event, events: str, states: str, types: str, durations: str) -> tuple | None:
    """Id, time, side, price, total, status, type, time in force, filled, event, and the fill's quantity and price."""
    order = event.order
    if not (word := _pick(events, "new took made amended cancelled expired rejected", event.name)):
        return None
    state = "new" if not order.filled else "partial" if order.open else "filled"
    state = event.name if event.name in ("cancelled", "expired", "rejected") else state
    status = _pick(states, "new partial filled cancelled expired rejected", state)
    terms = status, _pick(types, KINDS, order.kind), _pick(durations, KINDS, order.kind)
    return order.id, event.time_ms, order.side, order.price, order.total, *terms, order.filled, word, *event[3:]


def binance(event: Event) -> tuple | None:
    return _report(
        event._replace(order=replace(event.order, side=event.order.side.upper(), price=event.order.price or 0)),
        "NEW TRADE TRADE REPLACED CANCELED EXPIRED REJECTED",
        "NEW PARTIALLY_FILLED FILLED CANCELED EXPIRED REJECTED",
        "LIMIT LIMIT_MAKER LIMIT LIMIT MARKET",
        "GTC GTC IOC FOK GTC",
    )


def fix(event: Event) -> tuple | None:
    order = replace(event.order, side=_pick("1 2", "buy sell", event.order.side))
    row = _report(event._replace(order=order), "0 F F 5 4 C 8", "0 1 2 4 C 8", "2 2 2 2 1", "0 1 3 4 3")
    return row and (*row, "6" * (order.kind == "post"))


def bitmex(event: Event) -> tuple | None:
    states, types = "New PartiallyFilled Filled Canceled Canceled Rejected", "Limit " * 4 + "Market"
    row = _report(event, "- " * 7, states, types, "GoodTillCancel Day ImmediateOrCancel FillOrKill ImmediateOrCancel")
    leaves = 0 if event.name in ("cancelled", "expired", "rejected") else event.order.open
    return row and (*row[:8], leaves, "ParticipateDoNotInitiate" * (event.order.kind == "post"))


def coinbase(event: Event) -> tuple | None:
    order = event.order
    cells = {
        "new": ("received", order.id, None, order.total, None, None),
        "rested": ("open", order.id, None, None, order.open, None),
        "made": ("match", None, order.id, event.quantity, None, None),
        "amended": ("change", order.id, None, None, None, order.open),
        **dict.fromkeys(("filled", "expired", "cancelled"), ("done", order.id, None, None, order.open, None)),
    }.get(event.name)
    return cells and (*cells, event.time_ms, order.side, order.price)


def bitstamp(event: Event) -> tuple | None:
    order, words = event.order, "created changed changed changed deleted deleted"
    word = _pick(words, "new took made amended cancelled expired", event.name)
    price = event.price or order.price or (999_999_999 if order.side == "buy" else 0)
    side = _pick("bid ask", "buy sell", order.side)
    return word and (order.id, event.time_ms, price, order.open, word if order.open else "deleted", side)


def kraken(event: Event) -> tuple | None:
    order, word = event.order, _pick("add modify modify delete", "rested made amended cancelled", event.name)
    return word and (word if order.open else "delete", order.id, order.price, order.open, event.time_ms, order.side)


def trades(event: Event) -> tuple | None:
    return (event.time_ms, event.order.id, event.order.side, *event[3:]) if event.name == "took" else None


ORDER_OBJECT = "orderId,time,side,price,origQty,status,type,timeInForce"
CONVENTIONS: dict[str, tuple[str, Callable[[Event], tuple | None]]] = {
    "binance": (f"{ORDER_OBJECT},cumulative_filled_qty,execution_type,last_filled_qty,last_filled_price", binance),
    "binance orders": (f"{ORDER_OBJECT},executedQty", binance),
    "statuses only": (ORDER_OBJECT, binance),
    "fix": (
        "OrderID,TransactTime,Side,Price,OrderQty,OrdStatus,OrdType,TimeInForce,CumQty,ExecType,LastQty,LastPx,ExecInst",
        fix,
    ),
    "bitmex": ("orderID,transactTime,side,price,orderQty,ordStatus,ordType,timeInForce,leavesQty,execInst", bitmex),
    "coinbase": ("type,order_id,maker_order_id,size,remaining_size,new_size,time,side,price", coinbase),
    "bitstamp": ("id,exchange_timestamp,price,volume,action,direction", bitstamp),
    "kraken": ("event,order_id,limit_price,order_qty,timestamp,side", kraken),
    "trades": ("timestamp,id,side,amount,price", trades),
}


def as_lines(history: History, convention: str) -> list[str]:
    """The header and the rows, each with its line break."""
    header, write = CONVENTIONS[convention]
    rows = (row[: header.count(",") + 1] for row in map(write, history.events) if row)
    return [header + "\n", *(",".join("" if cell is None else str(cell) for cell in row) + "\n" for row in rows)]
