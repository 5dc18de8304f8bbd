"""Redis sink: streams of orders, executions and trades, and hashes of open orders and positions.

Each batch is written in one transaction with its checkpoint, from which the sink resumes after a crash. Redis does not
roll a transaction back if one of its commands fails, so the sink first checks under WATCH that no command can fail.

An entry's id is `SEQ-EVENT`. Seqs repeat after a restore, but ids must rise for readers and consumer groups, so each
take-back (undoing the events that a restore lost) adds `IDS_PER_RESTORE` to the first part of all later ids.
"""

import secrets
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import islice
from typing import Any, TypeVar

from redis.exceptions import OutOfMemoryError, RedisError, ResponseError, WatchError

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.engine import InstrumentTable, instrument_of
from seriatim.engine.order_state import earlier_orders
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import history
from seriatim.sinks import redis_values as values
from seriatim.sinks.formats import REDIS_FORMAT
from seriatim.sinks.redis_connection import Node, cluster_nodes, connect, location_of, translated_errors
from seriatim.sinks.redis_script import execute_as_script
from seriatim.sinks.redis_values import Entry, Order
from seriatim.sinks.store import (
    START,
    Baseline,
    BatchRefused,
    Checkpoint,
    StoreBusy,
    StoreUnavailable,
    Superseded,
    opening,
)

log = Log("seriatim.sink")
T = TypeVar("T")

PREFIX = "{seriatim}:"
"""The hash tag in braces keeps all keys on one cluster node, so that one transaction can cover them."""
CHECKPOINT, INSTRUMENTS, POSITIONS, ORDER_KEY_PREFIX = (
    PREFIX + name for name in ("place", "instruments", "positions", "order:")
)
STREAMS = {PREFIX + name: columns_of for name, columns_of in history.TABLES.items()}
ORDERS = PREFIX + "orders"
IDS_PER_RESTORE = 10**15
"""More seqs than a journal reaches in 30 years at a million per second."""
CHUNK = 1_000
"""Maximum items per command. A small command fits in a script, needs little memory and does not block other clients."""
NODES_REFRESH_S = 10.0
RESET_LEASE, RESET_LEASE_MS = PREFIX + "reset", 5_000
"""Key and lifetime of the lease that a sink holds during a reset. Each of the reset's transactions renews it."""


class RedisStore(Closeable):
    """A connection to a Redis server or cluster. `keep` is the approximate length of each stream; None keeps all.

    The store records a cluster's nodes in `nodes`. Given the same list, the next store finds the cluster even if the
    node in `address` has failed.
    """

    events_max = 10_000
    """Redis blocks other clients during a transaction, for tens of milliseconds at this size."""
    pause_s = 0.0

    def __init__(self, address: str, journal: str, keep: int | None = None, nodes: list[Node] | None = None) -> None:
        self.location, self._journal, self._keep = location_of(address), journal, keep
        self._nodes, self._nodes_due_at = [] if nodes is None else nodes, 0.0
        self._is_interrupted = False
        with opening(self.location), self._translated_errors():
            self._redis = connect(address, CHECKPOINT, self._nodes)
            try:
                self._open()
            except BaseException:
                self.close()
                raise

    def _open(self) -> None:
        self._refresh_nodes()
        self._check_eviction()
        if not self._redis.exists(CHECKPOINT):
            # A stream that never had an entry is unused: a reader may have created it with XGROUP CREATE MKSTREAM.
            # The checkpoint is checked again because another sink may have started meanwhile.
            is_used = any(_last_id(self._redis, name) > (0, 0) for name in STREAMS)
            if (is_used or self._redis.exists(POSITIONS, INSTRUMENTS)) and not self._redis.exists(CHECKPOINT):
                raise ConfigError(f"the checkpoint {CHECKPOINT} is missing: delete all keys {PREFIX}*")
        self._claim()
        fields = self._redis.hgetall(CHECKPOINT)
        if fields.get("journal", self._journal) != self._journal:
            raise ConfigError("this Redis database belongs to another journal: use another server or database")
        if int(fields.get("format", 1)) > REDIS_FORMAT:
            raise ConfigError("this Redis database was written by a later release; use that release's `seriatim sink`")
        self.checkpoint, self._restores = _checkpoint_of(fields), int(fields.get("restores", 0))
        self._instruments = values.parse_instruments(self._redis.hgetall(INSTRUMENTS))
        if self._keep is not None:  # XADD trims too, but a server that is out of memory refuses it
            for name in STREAMS:
                with suppress(ResponseError):
                    self._redis.xtrim(name, self._keep)

    def _check_eviction(self) -> None:
        try:
            policy = str(self._redis.info("memory").get("maxmemory_policy"))
        except ResponseError:
            log.info("Redis refuses INFO; make sure that its maxmemory-policy is noeviction")
            return
        if policy.startswith("allkeys"):
            raise ConfigError("this Redis evicts keys when its memory is full: set its maxmemory-policy to noeviction")

    def _claim(self) -> None:
        """Assign the database to this journal if it is unassigned. Fails on a read-only server in either case."""
        with suppress(OutOfMemoryError):
            self._redis.hsetnx(CHECKPOINT, "journal", self._journal)

    def _refresh_nodes(self) -> None:
        if time.monotonic() >= self._nodes_due_at:
            self._nodes[:] = cluster_nodes(self._redis) or self._nodes  # a busy server refuses to list them
            self._nodes_due_at = time.monotonic() + NODES_REFRESH_S if self._nodes else float("inf")

    def check(self) -> None:
        """Raise StoreUnavailable unless the server accepts writes and still has the checkpoint."""
        with self._translated_errors():
            self._refresh_nodes()
            self._check_checkpoint(self._redis)
            self._claim()

    def _check_checkpoint(self, client: Any, *, taking_back: int | None = None) -> None:
        """Raise if the stored checkpoint has moved, or a take-back is unfinished. `taking_back` is the first seq that
        the caller is about to remove.
        """
        fields = client.hgetall(CHECKPOINT)
        stored = fields.get("journal", self._journal), _checkpoint_of(fields), int(fields.get("restores", 0))
        if stored[0] == self._journal and (stored[2], stored[1][:2]) > (self._restores, self.checkpoint[:2]):
            raise Superseded("another sink is writing to this Redis database")
        if stored != (self._journal, self.checkpoint, self._restores):
            raise StoreUnavailable("the checkpoint has moved: Redis has lost writes, or another sink has written to it")
        removed_from = int(fields.get("taking_back", 0))
        if removed_from and (taking_back is None or taking_back > removed_from):
            if taking_back is None and client.exists(RESET_LEASE):
                raise Superseded("another sink is taking events back")
            raise ConfigError(
                f"a rollback from seq {removed_from} was interrupted; finish it with --rollback on the same "
                f"history, or delete all keys {PREFIX}*"
            )

    def write(self, events: Events, checkpoint: Checkpoint) -> None:
        """Write a batch and advance the checkpoint, atomically. Raises StoreUnavailable."""
        defined, instruments = list(map(instrument_of, events.terms)), self._instruments.with_listings(events.listings)
        streams = {
            name: list(values.entries_of(columns_of(events.rows), instruments)) for name, columns_of in STREAMS.items()
        }
        with self._translated_errors():
            self._refresh_nodes()
            # Try a plain transaction first: Redis rejects all of it if the user lacks permission for a command,
            # whereas a script would stop halfway.
            for is_script in (False, True, True):
                with self._redis.pipeline(transaction=True) as pipe:
                    last_ids = self._queue_batch(pipe, events, streams, instruments, watches_streams=not is_script)
                    _set_fields(pipe, INSTRUMENTS, values.instrument_fields(defined, instruments.retired))
                    self._set_checkpoint(pipe, checkpoint)
                    try:
                        if not (execute_as_script(pipe, last_ids) if is_script else pipe.execute()):
                            continue
                    except WatchError as error:
                        if error.__context__ is None:
                            continue
                        # Redis closes the connection of a client that exceeds its share of the memory.
                        raise BatchRefused(f"Redis: {error.__context__}") from error
                self.checkpoint, self._instruments = checkpoint, instruments
                return
        raise BatchRefused(f"other clients keep changing the keys {PREFIX}*")

    def _queue_batch(
        self,
        pipe: Any,
        events: Events,
        streams: Mapping[str, list[Entry]],
        instruments: InstrumentTable,
        *,
        watches_streams: bool,
    ) -> dict[str, tuple[int, int]]:
        """Read what the batch depends on, begin the transaction, and queue the entries, orders and positions. Return
        the last ids of the streams that get entries.
        """
        streams_to_write = {name: entries for name, entries in streams.items() if entries}
        pipe.watch(CHECKPOINT, POSITIONS, INSTRUMENTS, *(streams_to_write if watches_streams else ()))
        self._check_checkpoint(pipe)
        last_ids = {name: _last_id(pipe, name) for name in streams_to_write}
        if len(events.listings):
            pipe.hget(INSTRUMENTS, 0)  # fails if the key has another type
        positions, moved = self._read_positions(pipe, events, instruments)
        stored = self._read_orders(earlier_orders(events.rows))
        self._check_checkpoint(pipe)  # again, so that no later batch of another sink is mistaken for damage
        for name, entries in streams_to_write.items():
            _check_appendable(name, last_ids[name], self._entry_id(*entries[0][0]))
        orders = values.changed_orders(events.rows, streams[ORDERS], stored, instruments)
        pipe.multi()
        for name, entries in streams_to_write.items():
            for position, entry in entries:
                pipe.xadd(name, entry, id="{}-{}".format(*self._entry_id(*position)), maxlen=self._keep)
        # The key of a new order is unlinked too: HSET would fail if it had another type.
        for chunk in _chunks(order_id for order_id, order in orders.items() if order is None or order_id not in stored):
            pipe.unlink(*map(_order_key, chunk))
        for order_id, order in orders.items():
            _set_fields(pipe, _order_key(order_id), order or {})
        for fields in _chunks(moved):
            pipe.hdel(POSITIONS, *fields)
        _set_fields(pipe, POSITIONS, positions)
        return last_ids

    def _read_positions(
        self, pipe: Any, events: Events, instruments: InstrumentTable
    ) -> tuple[dict[str, str], set[str]]:
        """Return the positions that a batch changes, and the fields to delete because their instrument was renamed."""
        changes = values.position_changes(events.rows, instruments)
        renames = values.position_renames(self._instruments, instruments) if len(events.listings) else {}
        moved = values.move_positions(pipe.hgetall(POSITIONS) if renames else {}, renames, changes)
        stored = zip(changes, pipe.hmget(POSITIONS, list(changes)) if changes else (), strict=True)
        return values.positions_after(changes, (None if key in moved else value for key, value in stored)), moved

    def _read_orders(self, ids: list[int]) -> dict[int, Order]:
        with self._redis.pipeline(transaction=False) as pipe:
            for order_id in ids:
                pipe.hgetall(_order_key(order_id))
            return {order_id: fields for order_id, fields in zip(ids, pipe.execute(), strict=True) if fields}

    def _entry_id(self, seq: int, event: int) -> tuple[int, int]:
        return self._restores * IDS_PER_RESTORE + seq, event

    def _set_checkpoint(self, pipe: Any, checkpoint: Checkpoint) -> None:
        pipe.hset(CHECKPOINT, mapping={"format": REDIS_FORMAT, "journal": self._journal, **checkpoint._asdict()})

    def reset(self, baseline: Baseline) -> None:
        """Remove the entries from the baseline's seq on, and replace all hashes. Repeatable after a crash.

        Raises StoreUnavailable, and ConfigError if entries must be removed but the baseline has no positions.
        """
        instruments = InstrumentTable(baseline.instruments, baseline.retired)
        first_lost_seq = baseline.checkpoint.seq
        with self._translated_errors(), self._reset_lease():
            self._check_checkpoint(self._redis, taking_back=first_lost_seq)
            if self.checkpoint != START:
                if baseline.positions is None:
                    raise ConfigError(
                        "the event log begins at a snapshot without positions, so Redis cannot be taken back; "
                        f"delete all keys {PREFIX}* or use another database"
                    )
                self._announce_restore(first_lost_seq)
                self._delete_entries(first_lost_seq)
            for chunk in _chunks(self._redis.scan_iter(f"{ORDER_KEY_PREFIX}*", count=CHUNK)):
                with self._reset_step(first_lost_seq) as pipe:
                    pipe.unlink(*chunk)
            for orders in _chunks(baseline.orders):
                with self._reset_step(first_lost_seq) as pipe:
                    for order in orders:
                        fields = values.live_order_fields(order, instruments[order.instrument])
                        pipe.hset(_order_key(order.state.order_id), mapping=fields)
            with self._reset_step(first_lost_seq) as pipe:
                pipe.unlink(POSITIONS, INSTRUMENTS)
                _set_fields(pipe, POSITIONS, values.position_fields(baseline.positions or {}, instruments))
                _set_fields(pipe, INSTRUMENTS, values.instrument_fields(baseline.instruments, baseline.retired))
                self._set_checkpoint(pipe, baseline.checkpoint)
                pipe.hset(CHECKPOINT, "taking_back", 0)
        self.checkpoint, self._instruments = baseline.checkpoint, instruments

    @contextmanager
    def _reset_lease(self) -> Iterator[None]:
        self._lease = secrets.token_hex(8)
        if not self._redis.set(RESET_LEASE, self._lease, nx=True, px=RESET_LEASE_MS):
            raise StoreBusy("another sink is resetting this Redis database, or its lease has not expired yet")
        try:
            yield
        finally:
            with suppress(RedisError), self._redis.pipeline(transaction=True) as pipe:
                pipe.watch(RESET_LEASE)
                if pipe.get(RESET_LEASE) == self._lease:
                    pipe.multi()
                    pipe.unlink(RESET_LEASE).execute()

    @contextmanager
    def _reset_step(self, first_lost_seq: int) -> Iterator[Any]:
        """A transaction that takes effect only while no other sink has written, or begun a reset."""
        with self._redis.pipeline(transaction=True) as pipe:
            pipe.watch(CHECKPOINT, RESET_LEASE)
            self._check_checkpoint(pipe, taking_back=first_lost_seq)
            if pipe.get(RESET_LEASE) not in (None, self._lease):
                raise StoreBusy("another sink has taken over the reset of this Redis database")
            pipe.multi()
            pipe.set(RESET_LEASE, self._lease, px=RESET_LEASE_MS)
            yield pipe
            pipe.execute()

    def _announce_restore(self, first_lost_seq: int) -> None:
        """Append a `restored` entry to each stream, and mark the database as incomplete."""
        restores, last_seq = self._restores + 1, first_lost_seq - 1
        first_part = restores * IDS_PER_RESTORE + last_seq
        with self._redis.pipeline(transaction=True) as pipe:
            pipe.watch(CHECKPOINT, *STREAMS)
            self._check_checkpoint(pipe, taking_back=first_lost_seq)
            for name in STREAMS:
                _check_appendable(name, _last_id(pipe, name), (first_part, 0))
            pipe.multi()
            for name in STREAMS:
                pipe.xadd(name, {"what": "restored", "last_seq": last_seq}, id=f"{first_part}-0")
            pipe.hset(CHECKPOINT, mapping={"format": REDIS_FORMAT, "restores": restores, "taking_back": first_lost_seq})
            pipe.execute()
        self._restores = restores

    def _delete_entries(self, first_lost_seq: int) -> None:
        for name in STREAMS:
            for base in range(0, self._restores * IDS_PER_RESTORE, IDS_PER_RESTORE):
                while entries := self._redis.xrange(name, base + first_lost_seq, base + IDS_PER_RESTORE - 1, CHUNK):
                    with self._reset_step(first_lost_seq) as pipe:
                        pipe.xdel(name, *(entry_id for entry_id, _ in entries))

    def interrupt(self) -> None:
        """Make a call that waits for the server in another thread raise StoreUnavailable."""
        self._is_interrupted = True
        self._redis.connection_pool.disconnect()

    @contextmanager
    def _translated_errors(self) -> Iterator[None]:
        try:
            with translated_errors():
                yield
        except Exception as error:
            if self._is_interrupted:  # a connection that another thread closes can raise anything
                raise StoreUnavailable("the sink was stopped while it waited for Redis") from error
            raise

    def close(self) -> None:
        """Close the connection."""
        self._redis.close()


def _checkpoint_of(fields: Mapping[str, str]) -> Checkpoint:
    return Checkpoint(int(fields.get("seq", 1)), int(fields.get("event", 0)), fields.get("epochs", ""))


def _order_key(order_id: int) -> str:
    return f"{ORDER_KEY_PREFIX}{order_id}"


def _last_id(client: Any, stream: str) -> tuple[int, int]:
    """Return the highest id that a stream has ever had."""
    try:
        first, second = client.xinfo_stream(stream)["last-generated-id"].split("-")
    except ResponseError as error:
        if "no such key" in str(error):
            return 0, 0
        if "WRONGTYPE" in str(error):
            raise StoreUnavailable(f"the key {stream} is not a stream; delete or rename it") from error
        raise
    return int(first), int(second)


def _check_appendable(stream: str, last: tuple[int, int], entry_id: tuple[int, int]) -> None:
    if last >= entry_id:
        raise StoreUnavailable(
            f"another client has added the entry {last[0]}-{last[1]} to {stream}, so Redis refuses the sink's ids; "
            "replace the stream with a copy without that entry, or delete the stream"
        )


def _set_fields(pipe: Any, key: str, fields: Mapping[Any, Any]) -> None:
    for chunk in _chunks(fields.items()):
        pipe.hset(key, mapping=dict(chunk))


def _chunks(items: Iterable[T]) -> Iterator[list[T]]:
    remaining = iter(items)
    while chunk := list(islice(remaining, CHUNK)):
        yield chunk
