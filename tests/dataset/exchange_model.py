"""A small price-time exchange that publishes a random day, and encoders of that day in each format."""

import random
import struct
from dataclasses import dataclass, field
from datetime import date
from types import SimpleNamespace
from typing import NamedTuple

import databento_dbn as dbn

MIDNIGHT_NS = 1_340_251_200 * 10**9
"""Start of 2012-06-21 in New York."""
OPEN_NS = MIDNIGHT_NS + 34_200 * 10**9
BUY, SELL = 1, 2


class Message(NamedTuple):
    """A feed message. `kind` is add, reduce, delete, replace, execute or hidden. Prices are in cents."""

    time_ns: int
    kind: str
    symbol: str
    order: int
    side: int
    price: int
    quantity: int
    new_order: int = 0
    old_price: int = 0
    old_quantity: int = 0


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
    """The messages, with a delete and an add for each replace."""
    messages = []
    for message in day.messages:
        if message.kind == "replace":
            messages.append(message._replace(kind="delete", price=message.old_price, quantity=message.old_quantity))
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
        terms = each.order, "B" if each.side == BUY else "S", each.quantity, each.symbol, each.price * 100
        kind, *fields = {
            "add": ("A", "Q1sI8sI", *terms) if each.order % 3 else ("F", "Q1sI8sI4s", *terms, "MPID"),
            "reduce": ("X", "QI", each.order, each.quantity),
            "delete": ("D", "Q", each.order),
            "replace": ("U", "QQII", each.order, each.new_order, each.quantity, each.price * 100),
            "execute": ("E", "QIQ", each.order, each.quantity, len(messages)),
            "hidden": ("P", "Q1sI8sIQ", *terms, len(messages)),
        }[each.kind]
        messages.append(itch(kind, locates[each.symbol], each.time_ns, *fields))
    return messages


def as_itch(day: Day) -> bytes:
    return b"".join(itch_messages(day))


def mbo(action: str, side: str, order: int, cents: int | None, size: int, **fields: int) -> bytes:
    """An MBO record, encoded by Databento's library."""
    fields = {"publisher_id": 1, "instrument_id": 100, "ts_event": OPEN_NS, **fields}
    price = dbn.UNDEF_PRICE if cents is None else cents * 10**7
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


def as_dbn(day: Day, version: int = 3) -> bytes:
    ids = {symbol: [100 + index] for index, symbol in enumerate(sorted({each.symbol for each in day.messages}))}
    records = [dbn_metadata(ids, version)]
    for each in without_replaces(day):
        own, other = "BA" if each.side == BUY else "AB"
        fill = [("T", other, 0), ("F", own, each.order), ("C", own, each.order)]
        steps = {"add": [("A", own, each.order)], "hidden": [("T", "N", 0)], "execute": fill}.get(each.kind, fill[2:])
        header_fields = {"instrument_id": ids[each.symbol][0], "ts_event": each.time_ns}
        records += [mbo(*step, each.price, each.quantity, **header_fields) for step in steps]
    return b"".join(records)
