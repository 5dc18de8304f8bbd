"""A replica: the sessions and the engine, advanced block by block. Replays, followers and nodes each have one."""

import copy
from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass
from typing import Any, Self

from seriatim._common.closeable import Closeable
from seriatim._common.deferred import np
from seriatim._common.pickles import loads_older_pickles
from seriatim._core.replica import Replica as NativeReplica

CLUSTER_ID_BYTES = 16
USER_NAME_BYTES = 16


@loads_older_pickles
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
    """The epoch of the log; grows at each start of the node."""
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
    """The last order id. Unless the journal was restored, it is the number of orders ever accepted."""
    header_hash: bytes
    """SHA-256 of the last block's header."""
    generation: int = 1
    """The first epoch after the latest restore from a backup; 1 if the log was never restored."""

    def as_dict(self) -> dict[str, Any]:
        """The state for JSON: hashes in hexadecimal."""
        hashes = {name: f"{getattr(self, name):016x}" for name in ("outcome_hash", "state_hash")}
        return {**asdict(self), **hashes, "header_hash": self.header_hash.hex()}


def read_state(native: Any) -> State:
    """Convert a native state."""
    fields = {name: getattr(native, name) for name in State.__dataclass_fields__ if name != "header_hash"}
    return State(**fields, header_hash=bytes(native.header_hash))


def native_name(user: str) -> bytes:
    """A user's name as the log holds it."""
    return user.encode("ascii").ljust(USER_NAME_BYTES, b"\0")


def read_owners(owners: dict[bytes, tuple[bytes, bytes]]) -> dict[str, tuple[str, str]]:
    """Decode the native result of `Replica.owners`."""
    return {_text(owner): (_text(user), _text(label)) for owner, (user, label) in owners.items()}


def _text(padded: bytes) -> str:
    return padded.rstrip(b"\0").decode()


@dataclass(frozen=True, slots=True)
class Skip:
    """A command that is rejected instead of executed: its seq, and the CRC-32C of its frame without the stamp."""

    seq: int
    crc: int


class Replica(Closeable):
    """The sessions and the engine of a log, advanced block by block. A context manager. One thread at a time may
    advance it, while others read. `skips` are the authenticated overrides.
    """

    def __init__(self, skips: Iterable[Skip] = ()) -> None:
        self._adopt(NativeReplica(), skips)

    def _adopt(self, native: NativeReplica, skips: Iterable[Skip]) -> None:
        self._native = native
        self._update_skips: Callable[[Replica], None] = lambda _: None
        self.add_skips(skips)

    def add_skips(self, skips: Iterable[Skip]) -> None:
        """Reject these commands instead of executing them."""
        for skip in skips:
            self._native.skip(skip.seq, skip.crc)

    def set_skip_updater(self, update: "Callable[[Replica], None]") -> None:
        """Call `update` with this replica whenever it is about to execute blocks, to add the newest skips."""
        self._update_skips = update

    def plan_generation(self, created_ns: int, now_ns: int) -> int | None:
        """Make a node that continues this replica open a new generation. Return its number; None if no ids are left."""
        return self._native.plan_generation(created_ns, now_ns)

    @classmethod
    def load(cls, snapshot: bytes | memoryview, cluster_id: bytes, skips: Iterable[Skip] = ()) -> Self:
        """Restore a replica from the bytes that `save` returned. Raises SnapshotRefused if they are not a snapshot of
        this cluster's log.
        """
        return cls.adopt(NativeReplica.load(snapshot, cluster_id), skips)

    @classmethod
    def adopt(cls, native: NativeReplica, skips: Iterable[Skip] = ()) -> Self:
        """Take ownership of a native replica."""
        replica = cls.__new__(cls)
        replica._adopt(native, skips)
        return replica

    def save(self, cluster_id: bytes) -> bytes:
        """Serialise the state after the last block applied. The bytes are the same whether the state was reached by
        replay or by `load`. See `docs/internals/snapshot-format.md`.
        """
        return self._native.save(cluster_id)

    def apply(self, block: bytes | memoryview) -> int:
        """Execute the next block of the log, or several concatenated, and return the number of commands.

        Raises BadBlockError if a block is out of order or damaged, PoisonMessage if the engine fails on a command,
        OverrideRefused if an override is invalid or comes too late, and UnknownLogic for an unknown logic version. The
        replica is unusable after any of these.
        """
        self._update_skips(self)
        return self._native.apply(block)

    @property
    def has_users(self) -> bool:
        """True if any session belongs to a user other than the operator or a customer."""
        return self._native.has_users(0)

    def may_log_on(self, user: str, session: int, *, is_gateway: bool = False) -> bool | None:
        """True if the user may log on to the session; None if it does not exist. The operator's name is empty, and a
        gateway logs on for the session's user.
        """
        return self._native.may_log_on(native_name(user), session, is_gateway)

    def has_reservations(self) -> bool:
        """True if any service has reserved the replies on a topic."""
        return self._native.has_reservations()

    def write_funds(self, owner: str | None = None) -> bytes:
        """The funds of one or all owners, as the payload of a snapshot's FUND section."""
        return self._native.write_funds(None if owner is None else native_name(owner))

    def owner_of(self, session: int) -> str | None:
        """The user or tenant whose wallets a session trades with; None if it does not exist."""
        return None if (owner := self._native.owner_of(session)) is None else _text(owner)

    @property
    def _attachment(self) -> Any:
        """The native state that `save` stores beside the replica, for `Capture.snapshots`."""
        return None

    def owners(self) -> dict[str, tuple[str, str]]:
        """The user and label of each owner of a session. A user's label is empty."""
        return read_owners(self._native.owners())

    def is_disabled(self, user: str) -> bool:
        """True if the user is disabled, or was removed from the list of users."""
        return self._native.is_disabled(native_name(user))

    def named_sessions(self, user: str) -> "np.ndarray":
        """A user's named sessions as a NAMED_SESSION array, by ascending id."""
        from seriatim.client._named_sessions import NAMED_SESSION  # noqa: PLC0415 - as in `levels`

        return np.frombuffer(self._native.named_sessions(native_name(user)), NAMED_SESSION)

    @property
    def state(self) -> State:
        """The current position and state hashes."""
        return read_state(self._native.state())

    def last_event(self, session: int) -> int:
        """The number of a session's last event; 0 if it has none."""
        return self._native.last_event(session)

    def orders(self, session: int) -> "tuple[np.ndarray, int]":
        """A session's live orders as a LIVE_ORDER array, oldest first and without average prices, and the number of its
        last event.
        """
        from seriatim.engine import LIVE_ORDER  # noqa: PLC0415 - as in `levels`

        rows, last_event = self._native.orders(session)
        return np.frombuffer(rows, LIVE_ORDER), last_event

    def instruments(self) -> "np.ndarray":
        """The definitions and phases of all instruments, as a TERMS array by ascending id."""
        from seriatim.engine import TERMS  # noqa: PLC0415 - as in `levels`

        return np.sort(self.listings(), order="id").view(TERMS)

    def listings(self) -> "np.ndarray":
        """All instruments with their phases and statuses, as a LISTING array by ascending original id."""
        from seriatim.engine.terms import as_listings  # noqa: PLC0415 - as in `levels`

        return as_listings(self.listings_with_minimums())

    def linked_listings(self) -> "np.ndarray":
        """The `listings` as a LINKED_LISTING array."""
        from seriatim.engine.terms import LINKED_LISTING, with_layout  # noqa: PLC0415 - as in `levels`

        return with_layout(self.listings_with_minimums(), LINKED_LISTING)

    def listings_with_minimums(self) -> "np.ndarray":
        """The `listings` as a LISTING_WITH_MINIMUMS array."""
        from seriatim.engine.terms import LISTING_WITH_MINIMUMS  # noqa: PLC0415 - as in `levels`

        return np.frombuffer(self._native.instruments(), LISTING_WITH_MINIMUMS)

    def levels(self, instrument: int, side: int, depth: int = 10) -> "np.ndarray":
        """Up to `depth` levels of a book as a LEVEL array, best first; `side` is 1 for bids, 2 for asks."""
        from seriatim.engine import LEVEL  # noqa: PLC0415 - deferred, so that a node does not import the engine

        if depth < 0:
            raise ValueError(f"depth must not be negative, got {depth}")
        return np.frombuffer(self._native.levels(instrument, side, depth), LEVEL)

    def release(self) -> NativeReplica:
        """The native replica, which a node takes over, or a follower advances."""
        return self._native

    def detach(self) -> Self:
        """Move the state to a new replica, which stays open when this one is closed."""
        detached, self._native = copy.copy(self), NativeReplica()
        return detached

    def close(self) -> None:
        """Free the native replica."""
        self._native.close()
