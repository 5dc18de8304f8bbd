from collections.abc import Sequence
from pathlib import Path
from typing import Any, Self, final

from numpy.typing import NDArray
from typing_extensions import Buffer

from seriatim._core.ledger import Ledger
from seriatim._core.marketdata import Market
from seriatim._core.recording import Recording
from seriatim._core.replica import Replica, State
from seriatim._core.session_index import RecordIndex
from seriatim._core.tls import Tunnel
from seriatim._core.waiter import Waiter

__all__ = ["Agent", "Backlog", "Capture", "EventOutput", "LiveStream", "MarketOutput", "Outbox", "SealedRecord"]

@final
class Agent:
    """The native part of `seriatim.recorder.builder.journal_follower.JournalFollower`. A block that fails closes the
    replica, so that no other thread reads or saves its half-executed state.
    """

    def __new__(cls, replica: Replica) -> Self: ...
    def set_event_output(self, output: EventOutput) -> None: ...
    def set_market_output(self, output: MarketOutput | None) -> None: ...
    def set_seq_counter(self, address: int) -> None:
        """Write the replica's seq to this Aeron counter from here on; 0 for none. Remove it before it is closed."""

    def is_full(self) -> bool:
        """True if an output's backlog is full, so that no block should be executed."""

    def execute(self, blocks: Buffer) -> None:
        """Execute blocks. A record ends where their epoch changes."""

    def open_ring(self, journal: Path) -> bool:
        """Open the ring of the journal's writer for the next `follow`. Return False if there is none."""

    def follow(self) -> None:
        """Execute the ring's blocks until it cannot supply the next, a backlog is full, or `interrupt` is called."""

    def interrupt(self) -> None: ...
    def __enter__(self) -> None:
        """Wait for the blocks in progress. No more are executed until every thread has left the context."""

    def __exit__(self, *_exception: object) -> None: ...

@final
class Backlog:
    """The bytes of an output's records that are not on disk. `waiter` is woken when they reach `due_bytes`."""

    def __new__(cls, due_bytes: int, bytes_max: int, waiter: Waiter) -> Self: ...
    @property
    def block_bytes(self) -> int:
        """The total size of the blocks that all records so far cover."""

    def is_due(self) -> bool: ...
    def is_full(self) -> bool: ...
    def release(self, size_bytes: int) -> None: ...

@final
class Capture:
    """The encoded parts of the state at one position. For a replica on a ring, a forked child may encode them."""

    @staticmethod
    def allow_forks() -> None:
        """Let this process fork for captures and other large reads. It must run no code of a user."""

    @staticmethod
    def take_fork_failure() -> int | None:
        """The seconds without forks, if one was refused, or a child has died or hung, since the last call."""

    @staticmethod
    def snapshots(
        agent: Agent, replica: Replica, cluster_id: bytes, attachments: Sequence[Ledger | Market | None]
    ) -> Capture:
        """Capture one snapshot for each attachment, with one encoding of the engine. A ledger must come first.
        The records of the `agent` end at that position.
        """

    @property
    def state(self) -> State: ...
    def take(self, start: int, end: int) -> list[bytes]:
        """Wait for these parts, and give them up. Raises SnapshotRefused if the child has died or hangs. The next
        captures then do not fork.
        """

@final
class SealedRecord:
    """An encoded record, with the fields of `seriatim.recorder.replica.Recorded` and the checkpoints that are due."""

    index: int
    first_seq: int
    next_seq: int
    size_bytes: int
    data: bytes
    sessions: list[tuple[int, int]]
    first_events: list[tuple[int, int]]
    session_index: RecordIndex | None
    """Replaces `sessions` and `first_events` in event log format 2."""
    eventless: list[tuple[int, int, int]]
    gateway_commands: bytes
    attribution: bytes
    checkpoints: list[tuple[int, int, bytes]]

@final
class EventOutput:
    def __new__(cls, recording: Recording, ledger: Ledger, backlog: Backlog) -> Self: ...
    @property
    def events(self) -> int: ...
    def open_ring(self, folder: Path, last_seq: int) -> None:
        """Also pass the events after `last_seq` to the local readers of an event log. Raises OSError."""

    def take_records(self) -> list[SealedRecord]:
        """Return the records since the last call, up to the replica's position."""

    def capture_checkpoints(
        self, replica: Replica, *, of_all: bool
    ) -> tuple[list[SealedRecord], list[tuple[int, int]], Capture]:
        """Like `take_records`. Also returns the sessions whose checkpoints are due, each with its last event, and a
        part for each. With `of_all` these are all named sessions, and the venue's instruments, ledger and funds follow.
        """

    def add_stream(self, stream: LiveStream) -> None: ...
    def wake_at(self, replica: Replica, awaited: Sequence[tuple[int, int]]) -> None:
        """Wake the backlog's waiter once for each position: when a session exists and has the number of events that is
        given with it, or the log the seq that is given with session 0. Replaces the previous call's list.
        """

    def take_wakeups(self) -> tuple[list[tuple[int, int]], bool]:
        """Return the positions that were reached since the last call, and whether a stream has detached. It never waits
        for the execution of blocks.
        """

    def close_ring(self) -> None: ...

@final
class MarketOutput:
    """`index` is that of the last block executed. Times are those of CLOCK_BOOTTIME."""

    def __new__(
        cls, market: Market, backlog: Backlog, heartbeat_interval_s: float, *, index: int, spins: bool
    ) -> Self: ...
    def mark_end(self, index: int, seen_ns: int) -> None:
        """Record that the journal ended with this block at that time, as `Agent.follow` also does."""

    def set_in_sync_until(self, time_ns: int) -> None:
        """Set the time after which a member's journal may lack what its cluster has committed."""

    @property
    def lag_ns(self) -> int:
        """The time since the executed blocks were last known to be all that the venue had committed."""

    def set_outboxes(self, outboxes: Sequence[Outbox]) -> None: ...
    def maintain(self, *, sends_heartbeats: bool) -> float:
        """Send queued packets, and a heartbeat if one is due, as `Agent.follow` also does. Return the seconds until
        that is needed again.
        """

    def take_records(self) -> list[SealedRecord]:
        """Return the records since the last call, up to the replica's position."""

@final
class Outbox:
    """Sends packets on an exclusive publication. Under back pressure they are queued briefly, and then dropped."""

    def __new__(cls, gate_address: int) -> Self: ...
    @property
    def sent(self) -> int: ...
    @property
    def dropped(self) -> int: ...
    @property
    def has_failed(self) -> bool: ...
    def send(self, data: NDArray[Any], offsets: NDArray[Any], lengths: NDArray[Any]) -> None: ...
    def flush(self) -> bool:
        """Send queued packets. Return True if none remains."""

@final
class LiveStream:
    """Sends to a follower as blocks are executed. Until `detach`, nothing else may send on the publication."""

    def __new__(cls, gate_address: int, tunnel: Tunnel | None, subscription: object, next_seq: int) -> Self: ...
    @property
    def next_seq(self) -> int: ...
    @property
    def is_attached(self) -> bool: ...
    def send(self, message: bytes) -> None: ...
    def take_sent_bytes(self) -> int: ...
    def set_quota(self, quota_bytes: int) -> None:
        """Allow this many bytes between two calls of `take_sent_bytes`."""

    def detach(self) -> list[bytes] | None:
        """Stop sending. Return the unsent packets, which are already encrypted; None if the follower is gone."""
