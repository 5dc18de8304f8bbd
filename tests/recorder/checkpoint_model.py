"""A checkpoint decoder (docs/internals/checkpoint-format.md), and an oracle that derives checkpoints from events."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from fractions import Fraction
from typing import Any, Self

from seriatim.engine import NO_PRICE, EventKind, Side
from seriatim.recorder.event_log import EventLog

EXECUTIONS_KEPT = 100


@dataclass(frozen=True)
class Order:
    """The fields of a live order that the oracle tracks."""

    cl_ord_id: int
    account: int
    price: int | None
    leaves: int
    traded: int = 0
    busted: int = 0
    value: int = 0
    entered_leaves: int = 0
    """`leaves` after the command that entered the order."""
    seq: int = 0
    time_ns: int = 0
    fields: bytes = b""


@dataclass
class Checkpoint:
    """A session's checkpoint, decoded or derived."""

    last_event: int = 0
    stamp: tuple[int, int, int] = (0, 0, 0)
    """Seq, time and epoch."""
    is_partial: bool = False
    last_cl_ord_id: int = 0
    orders: dict[int, Order] = field(default_factory=dict)
    positions: dict[tuple[int, int], int] = field(default_factory=dict)
    executions: list[tuple[Any, ...]] = field(default_factory=list)
    last_evicted: int = 0
    gateway: bytes = b""
    costs: dict[int, tuple[int, ...]] = field(default_factory=dict)
    """By instrument: lots, cost and net payment."""

    @classmethod
    def decode(cls, data: bytes) -> Self:
        fields = Fields(data)
        [version] = fields.read("u")
        last_event, seq, time_ns, epoch, is_partial, last_cl_ord_id = fields.read("uusuuu")
        orders = dict(fields.live_order() for _ in fields.items())
        positions = {fields.read("uu"): fields.read("s")[0] for _ in fields.items()}
        executions = [fields.read("uusuuuussuub") for _ in fields.items()]
        last_evicted, gateway = fields.read("ub")
        costs = {fields.read("u")[0]: fields.read("sss") for _ in fields.items()} if version == 2 else {}
        assert (version, fields.offset) == (2 if costs else 1, len(data))
        stamp = seq, time_ns, epoch
        return cls(
            last_event, stamp, is_partial, last_cl_ord_id, orders, positions, executions, last_evicted, gateway, costs
        )


class Fields:
    """Reads fields by their codes: `u` unsigned, `s` signed, `b` bytes, `c` one byte."""

    def __init__(self, data: bytes) -> None:
        self._data, self.offset = data, 0

    def read(self, codes: str) -> tuple[Any, ...]:
        return tuple(map(self._field, codes))

    def _field(self, code: str) -> int | bytes:
        value, shift, has_more = 0, 0, True
        while has_more:
            byte, self.offset = self._data[self.offset], self.offset + 1
            if code == "c":
                return byte
            value, shift, has_more = value | (byte & 0x7F) << shift, shift + 7, byte >= 0x80
        if code == "b":
            self.offset += value
            return self._data[self.offset - value : self.offset]
        return value if code == "u" else value >> 1 ^ -(value & 1)

    def items(self) -> range:
        return range(*self.read("u"))

    def live_order(self) -> tuple[int, Order]:
        order_id, now = self._state()
        entered = self._state()[1] if self.read("u")[0] else now
        seq, time_ns, fields = self.read("usb")
        return order_id, replace(now, entered_leaves=entered.leaves, seq=seq, time_ns=time_ns, fields=fields)

    def _state(self) -> tuple[int, Order]:
        order_id, cl_ord_id, _, account, *_, flags = self.read("uuuuucccccccc")
        price, *_ = [self.read("s")[0] if flags >> bit & 1 else None for bit in range(5)]
        _, leaves, traded, busted, value = self.read("sssss")
        return order_id, Order(cl_ord_id, account, price, leaves, traded, busted, value)


def replayed(log: EventLog, session: int) -> Iterator[Checkpoint]:
    """Yield the session's state after each of its events, from the first. One object is updated in place."""
    state, accounts = Checkpoint(), {}
    while (batch := log.session_events(session, state.last_event + 1)) is not None:
        fields = _fields_by_seq(batch.commands)
        for row in batch.rows.tolist():
            event = dict(zip(batch.rows.dtype.names or (), row, strict=True))
            state.last_event, state.stamp = state.last_event + 1, (event["seq"], event["time_ns"], batch.epoch)
            state.last_cl_ord_id = max(state.last_cl_ord_id, event["cl_ord_id"] if event["cl_ord_id"] < 2**63 else 0)
            if event["kind"] in (EventKind.ACCEPTED, EventKind.ACCEPTED_EXTENDED):
                price, leaves = None if event["price"] == NO_PRICE else event["price"], event["leaves"]
                entry = {"entered_leaves": leaves, "seq": event["seq"], "time_ns": event["time_ns"]}
                accounts[event["order_id"]] = event["account"]
                state.orders[event["order_id"]] = Order(
                    event["cl_ord_id"], event["account"], price, leaves, **entry, fields=fields.get(event["seq"], b"")
                )
            elif event["order_id"] in accounts:  # the sender of a bust may get it without being a party
                if event["kind"] in (EventKind.FILLED, EventKind.TRADE_BUSTED):
                    _add_execution(state, event, accounts[event["order_id"]])
                _update_order(state.orders, event)
            yield state


def _add_execution(state: Checkpoint, event: dict[str, int], account: int) -> None:
    is_bust, order = event["kind"] == EventKind.TRADE_BUSTED, state.orders.get(event["order_id"])
    key, sign = (account, event["instrument"]), (1 if event["side"] == Side.BUY else -1) * (-1 if is_bust else 1)
    state.positions[key] = state.positions.get(key, 0) + sign * event["quantity"]
    held, cost, paid = state.costs.get(event["instrument"], (0, 0, 0))
    lots, price = sign * event["quantity"], event["price"]
    if held * lots >= 0:
        cost += lots * price * 10**6
    elif abs(lots) > abs(held):
        cost = (held + lots) * price * 10**6
    else:
        cost += int(Fraction(cost * lots, held))
    state.costs[event["instrument"]] = held + lots, cost, paid + lots * price
    names = "time_ns", "order_id", "orig_cl_ord_id", "instrument", "side", "price", "quantity", "liquidity"
    trade = (event[name] for name in names)
    state.executions.append((state.last_event, state.stamp[2], *trade, is_bust, order.fields if order else b""))
    if len(state.executions) > EXECUTIONS_KEPT:
        state.last_evicted = state.executions.pop(0)[0]


def _update_order(orders: dict[int, Order], event: dict[str, int]) -> None:
    if (order := orders.pop(event["order_id"], None)) is None:
        return
    lots, leaves, value = event["quantity"], event["leaves"], event["quantity"] * event["price"]
    match event["kind"]:
        case EventKind.FILLED:
            order = replace(order, leaves=leaves, traded=order.traded + lots, value=order.value + value)
        case EventKind.TRADE_BUSTED:
            order = replace(order, traded=order.traded - lots, busted=order.busted + lots, value=order.value - value)
        case EventKind.REPLACED:
            order = replace(order, cl_ord_id=event["cl_ord_id"], price=event["price"], leaves=leaves)
        case EventKind.REDUCED | EventKind.CANCELLED:
            order = replace(order, leaves=leaves)
    if order.leaves:
        orders[event["order_id"]] = replace(order, entered_leaves=leaves) if order.seq == event["seq"] else order


def _fields_by_seq(commands: bytes) -> dict[int, bytes]:
    fields, offset = {}, 0
    while offset < len(commands):
        seq, length = struct.unpack_from("<QQ", commands, offset)
        body = commands[offset + 16 : offset + 16 + length]
        fields[seq] = body[8 + int.from_bytes(body[:2], "little") :]
        offset += 16 + -(-length // 8) * 8
    return fields
