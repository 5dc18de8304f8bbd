"""Redis sink: streams of orders, executions and trades, and hashes of open orders and positions.

Each batch is written in one transaction with its checkpoint, from which the sink resumes after a crash. Writes are
idempotent: an entry's id is its event's position in the log, so Redis rejects duplicates, and all other values are set,
never incremented.
"""

import json
import os
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from decimal import Context, Decimal
from typing import Any
from urllib.parse import urlsplit

import numpy as np
from redis import Redis
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.exceptions import AuthenticationError, RedisError
from redis.retry import Retry

from seriatim._common.closeable import Closeable
from seriatim.engine import EventKind, Instrument, instrument_of
from seriatim.engine.order_state import OrderState, earlier_orders, states_after
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import history
from seriatim.sinks.store import Checkpoint, StoreUnavailable

PREFIX = "{seriatim}:"
"""The hash tag in braces keeps all keys on one cluster node, so that one transaction can cover them."""
CHECKPOINT, INSTRUMENTS, POSITIONS, ORDER_KEY_PREFIX = (
    PREFIX + name for name in ("place", "instruments", "positions", "order:")
)
STREAMS = {PREFIX + name: columns_of for name, columns_of in history.TABLES.items()}
ORDERS, EXECUTIONS = PREFIX + "orders", PREFIX + "executions"
IMMUTABLE_FIELDS = "session", "account", "symbol", "side"
"""The immutable fields of an open order's hash, copied from the order's first stream entry."""
TIMEOUT_S = 30.0
EXACT = Context(prec=100)
"""More digits than any price, quantity or position has."""

Entry = tuple[tuple[int, int], dict[str, Any]]
"""The seq and event of a row, which are its id, and its fields."""
Order = dict[str, Any]
"""Fields of an open order's hash."""


class RedisStore(Closeable):
    """A connection to a Redis server or cluster. `keep` is the approximate length of each stream; None keeps all."""

    events_max = 10_000
    """Redis blocks other clients during a transaction, for tens of milliseconds at this size."""
    pause_s = 0.0

    def __init__(self, address: str, journal: str, keep: int | None = None) -> None:
        self._keep = keep
        with _translated_errors():
            self._redis = _connect(address)
            parts = urlsplit(address)
            self.location = parts.netloc.rpartition("@")[2] + parts.path
            self.checkpoint = self._load_checkpoint(journal)
            defined = self._redis.hgetall(INSTRUMENTS)
        self._instruments = {int(number): _instrument_of(number, text) for number, text in defined.items()}

    def _load_checkpoint(self, journal: str) -> Checkpoint:
        if str(self._redis.info("memory")["maxmemory_policy"]).startswith("allkeys"):
            raise ConfigError("this Redis evicts keys when its memory is full: set its maxmemory-policy to noeviction")
        if not self._redis.exists(CHECKPOINT) and self._redis.exists(*STREAMS, POSITIONS, INSTRUMENTS):
            raise ConfigError(f"the checkpoint {CHECKPOINT} is missing: delete all keys {PREFIX}*")
        self._redis.hsetnx(CHECKPOINT, "journal", journal)
        if self._redis.hget(CHECKPOINT, "journal") != journal:
            raise ConfigError("this Redis database belongs to another journal: use another server or database")
        return _checkpoint_of(self._redis.hgetall(CHECKPOINT))

    def write(self, events: Events, checkpoint: Checkpoint) -> None:
        """Write a batch and advance the checkpoint, atomically. Raises StoreUnavailable."""
        defined = {instrument.id: instrument for instrument in map(instrument_of, events.terms)}
        self._instruments |= defined
        streams = {name: list(self._entries(columns_of(events.rows))) for name, columns_of in STREAMS.items()}
        with _translated_errors(), self._redis.pipeline(transaction=True) as pipe:
            pipe.watch(CHECKPOINT)
            if _checkpoint_of(pipe.hgetall(CHECKPOINT)) != self.checkpoint:
                raise StoreUnavailable("another sink has written to this Redis database")
            positions = _positions(pipe, streams[EXECUTIONS])
            orders = self._changed_orders(events.rows, streams[ORDERS])
            pipe.multi()
            for name, entries in streams.items():
                for entry_id, entry in entries:
                    pipe.xadd(name, entry, id="{}-{}".format(*entry_id), maxlen=self._keep)
            _set_open_orders(pipe, orders)
            _set_fields(pipe, POSITIONS, positions)
            _set_fields(
                pipe, INSTRUMENTS, {number: _instrument_text(instrument) for number, instrument in defined.items()}
            )
            _set_fields(pipe, CHECKPOINT, checkpoint._asdict())
            pipe.execute()
        self.checkpoint = checkpoint

    def _changed_orders(self, events: np.ndarray, entries: Iterable[Entry]) -> dict[int, Order | None]:
        """Return the new fields of each order that a batch changes; None for orders that are no longer open."""
        instruments = self._instruments_of_orders(events)
        ids = earlier_orders(events)
        with self._redis.pipeline(transaction=False) as pipe:
            for order_id in ids:
                pipe.hgetall(f"{ORDER_KEY_PREFIX}{order_id}")
            stored = {order_id: fields for order_id, fields in zip(ids, pipe.execute(), strict=True) if fields}
        earlier = [_state_of(order_id, fields, instruments[order_id]) for order_id, fields in stored.items()]
        orders = {
            order_id: _fields_of(state, instruments[order_id]) if state.leaves else None
            for order_id, state in states_after(events, earlier).items()
        }
        for order_id, fields in stored.items():
            # A hash from an older sink has no filled quantity, and it cannot be reconstructed.
            if "filled" not in fields and (order := orders[order_id]):
                del order["filled"], order["quantity"]
        for _, entry in entries:
            if entry["what"] == "accepted" and (order := orders[entry["order_id"]]):
                order |= {name: entry[name] for name in IMMUTABLE_FIELDS}
        return orders

    def _instruments_of_orders(self, events: np.ndarray) -> dict[int, Instrument]:
        """Return the instrument of each order in the events, by order id."""
        order_events = events[events["order_id"] > 0]
        trades = events[np.isin(events["kind"], (EventKind.FILLED, EventKind.TRADE_BUSTED))]
        pairs = order_events[["order_id", "instrument"]].tolist() + trades[["contra_order_id", "instrument"]].tolist()
        return {order_id: self._instruments[instrument] for order_id, instrument in pairs}

    def _entries(self, columns: history.Columns) -> Iterator[Entry]:
        """Convert rows to stream entries, with decimal prices and quantities and without masked values."""
        times = columns["time_ns"].astype("datetime64[ns]").astype("datetime64[us]")
        fields = {"time": np.datetime_as_string(times, timezone="UTC"), **columns}
        del fields["time_ns"]
        for row in zip(*(column.tolist() for column in fields.values()), strict=True):
            entry = {name: value for name, value in zip(fields, row, strict=True) if value is not None}
            instrument = self._instruments[entry.pop("instrument")]
            entry["symbol"] = instrument.symbol
            for name in history.SCALED & entry.keys():
                size = instrument.tick_size if name in history.PRICES else instrument.lot_size
                entry[name] = _decimal_text(size, entry[name])
            yield (entry.pop("seq"), entry.pop("event")), entry

    def check(self) -> None:
        """Raise StoreUnavailable if the server is gone or has lost writes."""
        with _translated_errors():
            if _checkpoint_of(self._redis.hgetall(CHECKPOINT)) != self.checkpoint:
                raise StoreUnavailable("Redis has lost writes, or another sink has written to it")

    def interrupt(self) -> None:
        """Do nothing: every call has a timeout."""

    def close(self) -> None:
        """Close the connection."""
        self._redis.close()


def _connect(address: str) -> Any:
    """Connect without automatic retries: after a failure the sink must read the checkpoint before it writes again."""
    settings: dict[str, Any] = {
        "decode_responses": True,
        "password": os.environ.get("REDISCLI_AUTH"),
        "retry": Retry(NoBackoff(), 0),
        "socket_timeout": TIMEOUT_S,
    }
    try:
        client = Redis.from_url(address, **settings)
        if not client.info("cluster").get("cluster_enabled"):
            return client
    except (TypeError, ValueError) as error:  # do not quote the address: it may contain a password
        raise ConfigError(f"invalid Redis address; expected a URL such as redis://localhost:6379/0: {error}") from None
    client.close()
    return RedisCluster.from_url(address, **settings)


@contextmanager
def _translated_errors() -> Iterator[None]:
    try:
        yield
    except AuthenticationError as error:
        raise StoreUnavailable(
            f"Redis requires a valid password: use redis://:PASSWORD@HOST, or set REDISCLI_AUTH ({error})"
        ) from error
    except RedisError as error:
        raise StoreUnavailable(f"Redis: {error}") from error


def _checkpoint_of(fields: Mapping[str, str]) -> Checkpoint:
    return Checkpoint(int(fields.get("seq", 1)), int(fields.get("event", 0)), fields.get("epochs", ""))


def _positions(pipe: Any, executions: Iterable[Entry]) -> dict[str, str]:
    """Return the new value of each position that the executions change."""
    deltas: dict[str, Decimal] = defaultdict(Decimal)
    for _, entry in executions:
        key = f"{entry['session']}/{entry['symbol']}"
        quantity = Decimal(entry["quantity"])
        deltas[key] = EXACT.add(deltas[key], quantity if entry["side"] == "buy" else -quantity)
    previous_values = pipe.hmget(POSITIONS, list(deltas)) if deltas else ()
    pairs = zip(deltas.items(), previous_values, strict=True)
    return {key: f"{EXACT.add(Decimal(previous or 0), quantity):f}" for (key, quantity), previous in pairs}


def _state_of(order_id: int, order: Order, instrument: Instrument) -> OrderState:
    """Convert an order's hash to its state, in ticks and lots."""
    price, stop_price = (
        int(EXACT.divide(Decimal(order[name]), instrument.tick_size)) if name in order else None
        for name in ("price", "stop_price")
    )
    left, filled = (int(EXACT.divide(Decimal(order.get(name, 0)), instrument.lot_size)) for name in ("left", "filled"))
    return OrderState(order_id, int(order["cl_ord_id"]), price, stop_price, filled + left, left, filled)


def _fields_of(state: OrderState, instrument: Instrument) -> Order:
    """Return the mutable fields of an order's hash, as decimals."""
    prices = {"price": state.price, "stop_price": state.stop_price}
    quantities = {"quantity": state.quantity, "left": state.leaves, "filled": state.filled}
    return {
        "cl_ord_id": state.cl_ord_id,
        **{name: _decimal_text(instrument.tick_size, ticks) for name, ticks in prices.items() if ticks is not None},
        **{name: _decimal_text(instrument.lot_size, lots) if lots else "0" for name, lots in quantities.items()},
    }


def _decimal_text(size: Decimal, count: int) -> str:
    """Convert ticks or lots to an exact decimal."""
    return f"{EXACT.multiply(size, count):f}"


def _set_open_orders(pipe: Any, orders: Mapping[int, Order | None]) -> None:
    for order_id, order in orders.items():
        if order:
            pipe.hset(f"{ORDER_KEY_PREFIX}{order_id}", mapping=order)
        else:
            pipe.unlink(f"{ORDER_KEY_PREFIX}{order_id}")


def _set_fields(pipe: Any, key: str, values: Mapping[Any, Any]) -> None:
    if values:
        pipe.hset(key, mapping=values)


def _instrument_text(instrument: Instrument) -> str:
    return json.dumps(
        {"symbol": instrument.symbol, "tick_size": f"{instrument.tick_size:f}", "lot_size": f"{instrument.lot_size:f}"}
    )


def _instrument_of(number: str, text: str) -> Instrument:
    fields = json.loads(text)
    return Instrument(int(number), fields["symbol"], Decimal(fields["tick_size"]), Decimal(fields["lot_size"]))
