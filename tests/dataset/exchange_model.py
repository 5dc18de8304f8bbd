"""An exchange's feed messages, a random day with one message for each event, and encoders for each format.

`matching_exchange` publishes days with sweeps, icebergs and auctions in the same messages.
"""

import random
import struct
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date
from fractions import Fraction
from itertools import groupby
from types import SimpleNamespace
from typing import NamedTuple

import databento_dbn as dbn

MIDNIGHT_NS = 1_340_251_200 * 10**9
"""Start of 2012-06-21 in New York."""
OPEN_NS = MIDNIGHT_NS + 34_200 * 10**9
BUY, SELL = 1, 2


class Message(NamedTuple):
    """A feed message. Prices are in cents, and `side` is that of the resting order.

    `kind` is add, reduce, delete, replace, execute or hidden. Only the binary formats encode these further kinds:
    reserve (a trade of an iceberg's reserve), refresh (its next slice, as `new_order`), cross (an auction's total),
    cross_execute and cross_reserve (an order's part in it; `old_price` is its limit), halt and resume.
    """

    time_ns: int
    kind: str
    symbol: str
    order: int
    side: int
    price: int | Fraction
    quantity: int
    new_order: int = 0
    old_price: int = 0
    old_quantity: int = 0
    event: int = 0
    """Number of the request that caused the message."""


@dataclass
class Day:
    """A day's messages, and the orders and trades that result from them."""

    messages: list[Message] = field(default_factory=list)
    orders: dict[int, Message] = field(default_factory=dict)
    """The live orders, in time priority."""
    trades: list[tuple[int, str, int, int]] = field(default_factory=list)
    """Time, symbol, price and quantity."""

    def queue(self, symbol: str, side: int) -> list[Message]:
        orders = [order for order in self.orders.values() if (order.symbol, order.side) == (symbol, side)]
        return sorted(orders, key=lambda order: -order.price if side == BUY else order.price)

    def take(self, order: Message, kind: str, time_ns: int, quantity: int) -> None:
        self.messages.append(order._replace(time_ns=time_ns, kind=kind, quantity=quantity))
        self.orders[order.order] = order._replace(quantity=order.quantity - quantity)
        if quantity == order.quantity:
            del self.orders[order.order]


def random_day(seed: int, steps: int, symbols: tuple[str, ...] = ("OAK",), *, is_fifo: bool = True) -> Day:
    """Generate a day of `steps` messages. Unless `is_fifo`, executions pick any order at the best price."""
    rng, day, time_ns = random.Random(seed), Day(), OPEN_NS
    for number in range(1, steps + 1):
        time_ns += rng.randrange(1, 10**6)
        symbol, side, draw = rng.choice(symbols), rng.choice((BUY, SELL)), rng.random()
        price, quantity = 10_000 + rng.randint(1, 4) * (-1 if side == BUY else 1), rng.randint(1, 9)
        queue, new = day.queue(symbol, side), Message(time_ns, "add", symbol, number, side, price, quantity)
        if draw < 0.45 or not queue:
            day.messages.append(new)
            day.orders[number] = new
            continue
        order = rng.choice(queue)
        if draw < 0.55:
            day.take(order, "delete", time_ns, order.quantity)
        elif draw < 0.65:
            day.take(order, "reduce", time_ns, min(quantity, order.quantity))
        elif draw < 0.78:
            old = {"order": order.order, "old_price": order.price, "old_quantity": order.quantity}
            day.messages.append(new._replace(kind="replace", new_order=number, **old))
            del day.orders[order.order]
            day.orders[number] = new
        elif draw < 0.97:
            order = queue[0] if is_fifo else rng.choice([each for each in queue if each.price == queue[0].price])
            day.take(order, "execute", time_ns, min(quantity, order.quantity))
            day.trades.append((time_ns, symbol, order.price, min(quantity, order.quantity)))
        else:
            day.messages.append(new._replace(kind="hidden", order=0))
    return day


def without_replaces(day: Day) -> list[Message]:
    """The messages, with a delete and an add for each replace, and an add for each refresh."""
    messages = []
    for message in day.messages:
        if message.kind == "replace":
            messages.append(message._replace(kind="delete", price=message.old_price, quantity=message.old_quantity))
        if message.kind in ("replace", "refresh"):
            messages.append(message._replace(kind="add", order=message.new_order))
        else:
            messages.append(message)
    return messages


def as_lobster(day: Day) -> bytes:
    types = {"add": 1, "reduce": 2, "delete": 3, "execute": 4, "hidden": 5}
    lines = []
    for each in without_replaces(day):
        seconds, nanoseconds = divmod(each.time_ns - MIDNIGHT_NS, 10**9)
        fields = types[each.kind], each.order, each.quantity, each.price * 100, 1 if each.side == BUY else -1
        lines.append(f"{seconds}.{nanoseconds:09},{','.join(map(str, fields))}\n")
    return "".join(lines).encode()


def as_csv(day: Day) -> bytes:
    actions = {"add": "add", "reduce": "cancel", "delete": "delete", "execute": "execute", "hidden": "trade"}
    lines = ["timestamp,symbol,order_id,action,side,price,size\n"]
    for each in without_replaces(day):
        side = "buy" if each.side == BUY else "sell"
        fields = each.time_ns, each.symbol, each.order, actions[each.kind], side, each.price / 100, each.quantity
        lines.append(",".join(map(str, fields)) + "\n")
    return "".join(lines).encode()


def itch(kind: str, locate: int, time_ns: int, layout: str = "", *fields: int | str) -> bytes:
    """An ITCH message with its length prefix. Text fields are padded with spaces."""
    values = [value.ljust(8).encode() if isinstance(value, str) else value for value in fields]
    header = kind.encode() + struct.pack(">HH", locate, 0) + (time_ns - MIDNIGHT_NS).to_bytes(6)
    message = header + struct.pack(">" + layout, *values)
    return len(message).to_bytes(2) + message


def itch_add(locate: int, time_ns: int, order: int, side: str, shares: int, stock: str, price: int) -> bytes:  # noqa: PLR0917
    return itch("A", locate, time_ns, "Q1sI8sI", order, side, shares, stock, price)


def itch_messages(day: Day) -> list[bytes]:
    locates = {symbol: 7 * index + 3 for index, symbol in enumerate(sorted({each.symbol for each in day.messages}))}
    messages = [itch("S", 0, OPEN_NS, "1s", "O")]
    messages += [itch("R", locate, OPEN_NS, "8s20x", symbol) for symbol, locate in locates.items()]
    for each in day.messages:
        price, match = int(each.price * 100), len(messages)
        terms = each.order, "B" if each.side == BUY else "S", each.quantity, each.symbol, price
        # Nasdaq reveals neither the order nor the side of a hidden trade.
        hidden = "P", "Q1sI8sIQ", 0, "B", *terms[2:], match
        kind, *fields = {
            "add": ("A", "Q1sI8sI", *terms) if each.order % 3 else ("F", "Q1sI8sI4s", *terms, "MPID"),
            "reduce": ("X", "QI", each.order, each.quantity),
            "delete": ("D", "Q", each.order),
            "replace": ("U", "QQII", each.order, each.new_order, each.quantity, price),
            "execute": ("E", "QIQ", each.order, each.quantity, match),
            "hidden": hidden,
            "reserve": hidden,
            "refresh": ("A", "Q1sI8sI", each.new_order, *terms[1:]),
            "cross": ("Q", "Q8sIQ1s", each.quantity, each.symbol, price, match, "H"),
            "cross_execute": ("C", "QIQ1sI", each.order, each.quantity, match, "N", price),
            "cross_reserve": (None,),
            "halt": ("H", "8s1s5s", each.symbol, "H", ""),
            "resume": ("H", "8s1s5s", each.symbol, "T", ""),
        }[each.kind]
        if kind:
            messages.append(itch(kind, locates[each.symbol], each.time_ns, *fields))
    return messages


def as_itch(day: Day) -> bytes:
    return b"".join(itch_messages(day))


def mbo(action: str, side: str, order: int, cents: int | Fraction | None, size: int, **fields: int) -> bytes:
    """An MBO record, encoded by Databento's library."""
    fields = {"publisher_id": 1, "instrument_id": 100, "ts_event": OPEN_NS, **fields}
    price = dbn.UNDEF_PRICE if cents is None else int(cents * 10**7)
    fields.setdefault("ts_recv", fields["ts_event"] + 500)
    return bytes(
        dbn.MBOMsg(order_id=order, price=price, size=size, action=dbn.Action(action), side=dbn.Side(side), **fields)
    )


def dbn_metadata(ids: dict[str, list[int]], version: int = 3, schema: dbn.Schema | None = dbn.Schema.MBO) -> bytes:
    """Encode a DBN header. `ids` has each symbol's instrument id on 2012-06-21 and the following days."""
    mappings = [
        SimpleNamespace(
            raw_symbol=symbol,
            intervals=[
                SimpleNamespace(start_date=date(2012, 6, 21 + day), end_date=date(2012, 6, 22 + day), symbol=str(each))
                for day, each in enumerate(daily)
            ],
        )
        for symbol, daily in ids.items()
    ]
    stypes = dbn.SType.RAW_SYMBOL, dbn.SType.INSTRUMENT_ID
    return bytes(dbn.Metadata("XNAS.ITCH", OPEN_NS, *stypes, schema, list(ids), mappings=mappings, version=version))


Record = tuple[str, str, int, int | Fraction, int]
"""Action, side, order id, price and size of an MBO record. The actions halt and resume stand for status records."""


def dbn_file(day: Day, records: Iterator[tuple[Message, Record]], version: int) -> bytes:
    """Encode records, each with the symbol and time of its message."""
    ids = {symbol: [100 + index] for index, symbol in enumerate(sorted({each.symbol for each in day.messages}))}
    statuses = {"halt": dbn.StatusAction.HALT, "resume": dbn.StatusAction.TRADING}
    is_mixed = any(each.kind in statuses for each in day.messages)
    parts = [dbn_metadata(ids, version, None if is_mixed else dbn.Schema.MBO)]
    for each, record in records:
        instrument, time_ns = ids[each.symbol][0], each.time_ns
        if record[0] in statuses:
            parts.append(bytes(dbn.StatusMsg(1, instrument, time_ns, time_ns + 500, action=statuses[record[0]])))
        else:
            parts.append(mbo(*record, instrument_id=instrument, ts_event=time_ns))
    return b"".join(parts)


def nasdaq_records(each: Message) -> list[Record]:
    own, other = "BA" if each.side == BUY else "AB"
    terms = each.price, each.quantity
    fill, cancel = ("F", own, each.order, *terms), ("C", own, each.order, *terms)
    if each.kind in ("hidden", "reserve", "cross"):
        return [("T", "N", 0, *terms)]
    return {
        "add": [("A", own, each.order, *terms)],
        "reduce": [cancel],
        "delete": [cancel],
        "execute": [("T", other, 0, *terms), fill, cancel],
        "cross_execute": [fill, ("C", own, each.order, each.old_price, each.quantity)],
        "cross_reserve": [],
    }.get(each.kind, [(each.kind, "N", 0, 0, 0)])


def as_dbn(day: Day, version: int = 3) -> bytes:
    """Databento's version of Nasdaq's feed, which translates each ITCH message by itself."""
    records = ((each, record) for each in without_replaces(day) for record in nasdaq_records(each))
    return dbn_file(day, records, version)


def cme_trades(event: list[Message], ids: dict[int, int]) -> Iterator[Record]:
    """A trade for each price, each followed by one fill for each displayed order, including its reserve."""
    kinds = "execute", "reserve", "hidden", "cross", "cross_execute", "cross_reserve"
    for price, group in groupby((each for each in event if each.kind in kinds), lambda each: each.price):
        trades, fills = list(group), Counter()
        for each in trades:
            if each.kind not in ("hidden", "cross"):
                fills["B" if each.side == BUY else "A", ids.get(each.order, each.order)] += each.quantity
        if trades[-1].kind == "cross":
            yield "T", "N", 0, price, trades[-1].quantity
        else:
            yield "T", "A" if trades[0].side == BUY else "B", 0, price, sum(each.quantity for each in trades)
        yield from (("F", side, order, price, size) for (side, order), size in fills.items())


def cme_updates(event: list[Message], ids: dict[int, int]) -> Iterator[Record]:
    """The changes to the book. An order keeps its first id, which `ids` has for each later one."""
    refreshed = {each.order for each in event if each.kind == "refresh"}
    for each in event:
        side, order = "B" if each.side == BUY else "A", ids.get(each.order, each.order)
        if each.kind == "add":
            yield "A", side, order, each.price, each.quantity
        elif each.kind == "replace" and each.price == each.old_price and each.quantity <= each.old_quantity:
            # As a modify, this would keep its priority.
            yield "C", side, order, each.price, each.old_quantity
            yield "A", side, each.new_order, each.price, each.quantity
        elif each.kind in ("replace", "refresh"):
            ids[each.new_order] = order
            yield "M", side, order, each.price, each.quantity
        elif each.kind in ("reduce", "delete", "execute", "cross_execute") and each.order not in refreshed:
            left = each.old_quantity - each.quantity
            yield "M" if left else "C", side, order, each.old_price, left or each.quantity
        elif each.kind in ("halt", "resume"):
            yield each.kind, "N", 0, 0, 0


def as_cme_dbn(day: Day) -> bytes:
    """Databento's version of CME's feed, which has all trades of an event before its changes to the book.

    Needs each message's `event`, and the order's terms before it in `old_price` and `old_quantity`.
    """
    ids: dict[int, int] = {}
    events = (list(event) for _, event in groupby(day.messages, lambda each: each.event))
    records = ((event[0], record) for event in events for record in (*cme_trades(event, ids), *cme_updates(event, ids)))
    return dbn_file(day, records, 3)
