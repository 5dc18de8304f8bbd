"""A replica: the sessions and the engine, advanced block by block. Replays, followers and nodes each have one."""

from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any, Self

from seriatim._common.closeable import Closeable
from seriatim._common.deferred import np
from seriatim._common.native_results import take_bytes
from seriatim._native import ffi, lib
from seriatim.errors import check

CLUSTER_ID_BYTES = 16
USER_NAME_BYTES = 16


@dataclass(frozen=True, slots=True)
class State:
    """A replica's position and state hashes."""

    seq: int
    """The seq of the last command."""
    time_ns: int
    """That command's timestamp, in nanoseconds since the Unix epoch."""
    index: int
    """The index of the last block."""
    epoch: int
    """The epoch of the log; grows by one at each start of the node."""
    outcome_hash: int
    """Running hash of all outcomes, excluding time and seq."""
    state_hash: int
    """Running hash of every command's seq, time, epoch, logic version and outcome."""
    sessions: int
    """Number of sessions ever opened."""
    logic_version: int
    """The logic version that the log currently uses."""
    live_orders: int
    """Live orders in all books."""
    last_order_id: int
    """The last order id, which is the number of orders ever accepted."""
    header_hash: bytes
    """SHA-256 of the last block's header."""

    def as_dict(self) -> dict[str, Any]:
        """The state for JSON: hashes in hexadecimal."""
        hashes = {name: f"{getattr(self, name):016x}" for name in ("outcome_hash", "state_hash")}
        return {**asdict(self), **hashes, "header_hash": self.header_hash.hex()}


def read_state(native: Any) -> State:
    """Convert a `seriatim_state_t`."""
    fields = {name: getattr(native, name) for name in State.__dataclass_fields__ if name != "header_hash"}
    return State(**fields, header_hash=bytes(ffi.buffer(native.header_hash)))


def _native_name(user: str) -> Any:
    return ffi.from_buffer("uint8_t[]", user.encode("ascii").ljust(USER_NAME_BYTES, b"\0"))


@dataclass(frozen=True, slots=True)
class Skip:
    """A command that is rejected instead of executed: its seq, and the CRC-32C of its frame without the stamp."""

    seq: int
    crc: int


class Replica(Closeable):
    """The sessions and the engine of a log, advanced block by block. A context manager; one thread at a time. `skips`
    are the authenticated overrides.
    """

    def __init__(self, skips: Iterable[Skip] = ()) -> None:
        self._adopt(lib.seriatim_replica_new(), skips)

    def _adopt(self, native: Any, skips: Iterable[Skip]) -> None:
        self._native = ffi.gc(native, lib.seriatim_replica_free)
        self.add_skips(skips)

    def add_skips(self, skips: Iterable[Skip]) -> None:
        """Reject these commands instead of executing them."""
        for skip in skips:
            lib.seriatim_replica_skip(self._native, skip.seq, skip.crc)

    @classmethod
    def load(cls, snapshot: bytes | memoryview, cluster_id: bytes, skips: Iterable[Skip] = ()) -> Self:
        """Restore a replica from the bytes that `save` returned. Raises SnapshotRefused if they are not a snapshot of
        this cluster's log.
        """
        handle = ffi.new("seriatim_replica_t **")
        with ffi.from_buffer(snapshot) as data, ffi.from_buffer(cluster_id) as cluster:
            assert len(cluster) == CLUSTER_ID_BYTES, "pass the cluster id from the journal's meta"
            check(lib.seriatim_replica_load(data, len(data), cluster, handle))
        return cls.adopt(handle[0], skips)

    @classmethod
    def adopt(cls, native: Any, skips: Iterable[Skip] = ()) -> Self:
        """Take ownership of a native replica."""
        replica = cls.__new__(cls)
        replica._adopt(native, skips)
        return replica

    def save(self, cluster_id: bytes) -> bytes:
        """Serialise the state after the last block applied. The bytes are the same whether the state was reached by
        replay or by `load`. See `docs/internals/snapshot-format.md`.
        """
        handle = ffi.new("seriatim_bytes_t **")
        with ffi.from_buffer(cluster_id) as cluster:
            assert len(cluster) == CLUSTER_ID_BYTES, "pass the cluster id from the journal's meta"
            check(lib.seriatim_replica_save(self._native, cluster, handle))
        return take_bytes(handle[0])

    def apply(self, block: bytes | memoryview) -> int:
        """Execute the next block of the log, or several concatenated, and return the number of commands.

        Raises BadBlockError if a block is out of order or damaged, PoisonMessage if the engine fails on a command,
        OverrideRefused if an override does not match its command, and UnknownLogic for an unknown logic version. The
        replica is unusable after any of these.
        """
        with ffi.from_buffer(block) as data:
            return check(lib.seriatim_replica_apply(self._native, data, len(data)))

    @property
    def has_users(self) -> bool:
        """True if any session belongs to a user other than the operator."""
        return lib.seriatim_replica_has_users(self._native)

    def may_log_on(self, user: str, session: int, *, is_gateway: bool = False) -> bool | None:
        """True if the user may log on to the session; None if it does not exist. The operator's name is empty, and a
        gateway logs on for the session's user.
        """
        result = lib.seriatim_replica_may_log_on(self._native, session, _native_name(user), is_gateway)
        return None if result < 0 else bool(result)

    def is_disabled(self, user: str) -> bool:
        """True if the user is disabled, or was removed from the list of users."""
        return lib.seriatim_replica_is_disabled(self._native, _native_name(user))

    def named_sessions(self, user: str) -> "np.ndarray":
        """A user's named sessions as a NAMED_SESSION array, by ascending id."""
        from seriatim.client._named_sessions import NAMED_SESSION  # noqa: PLC0415 - as in `levels`

        name = _native_name(user)
        rows = np.zeros(lib.seriatim_replica_named_sessions(self._native, name, ffi.NULL, 0), NAMED_SESSION)
        pointer = ffi.from_buffer("seriatim_named_session_t[]", rows)
        lib.seriatim_replica_named_sessions(self._native, name, pointer, len(rows))
        return rows

    @property
    def state(self) -> State:
        """The current position and state hashes."""
        native = ffi.new("seriatim_state_t *")
        lib.seriatim_replica_state(self._native, native)
        return read_state(native)

    def last_event(self, session: int) -> int:
        """The number of a session's last event; 0 if it has none."""
        return lib.seriatim_replica_last_event(self._native, session)

    def orders(self, session: int) -> "tuple[np.ndarray, int]":
        """A session's live orders as a LIVE_ORDER array, oldest first and without average prices, and the number of its
        last event.
        """
        from seriatim.engine import LIVE_ORDER  # noqa: PLC0415 - as in `levels`

        orders, last_event = np.zeros(256, LIVE_ORDER), ffi.new("uint64_t *")
        while True:
            pointer = ffi.from_buffer("seriatim_live_order_t[]", orders)
            count = lib.seriatim_replica_orders(self._native, session, pointer, len(orders), last_event)
            if count <= len(orders):
                return orders[:count], last_event[0]
            orders = np.zeros(count, LIVE_ORDER)

    def instruments(self) -> "np.ndarray":
        """The definitions and phases of all instruments, as a TERMS array by ascending id."""
        from seriatim.engine import TERMS  # noqa: PLC0415 - as in `levels`
        from seriatim.engine.terms import without_gaps  # noqa: PLC0415

        count = lib.seriatim_replica_instruments(self._native, ffi.NULL, 0)
        terms = np.zeros(count, TERMS)
        lib.seriatim_replica_instruments(self._native, ffi.from_buffer("seriatim_instrument_t[]", terms), count)
        return without_gaps(terms)

    def levels(self, instrument: int, side: int, depth: int = 10) -> "np.ndarray":
        """Up to `depth` levels of a book as a LEVEL array, best first; `side` is 1 for bids, 2 for asks."""
        from seriatim.engine import LEVEL  # noqa: PLC0415 - deferred, so that a node does not import the engine

        levels = np.zeros(depth, LEVEL)
        pointer = ffi.from_buffer("seriatim_level_t[]", levels)
        return levels[: lib.seriatim_replica_levels(self._native, instrument, side, pointer, depth)]

    def release(self) -> Any:
        """Transfer ownership of the native replica to a node that continues the log."""
        native, self._native = self._native, ffi.NULL
        ffi.gc(native, None)  # from here on its new owner frees it
        return native

    def close(self) -> None:
        """Free the native replica."""
        if self._native:
            ffi.release(self._native)
            self._native = ffi.NULL
