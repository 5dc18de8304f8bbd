import asyncio
from collections.abc import Callable, Sequence
from contextvars import Context
from typing import Any, Final, Self, TypeAlias, final

import numpy as np
from typing_extensions import Buffer, disjoint_base

from seriatim._core.client import Lanes, Read, Session
from seriatim._core.fix import Request as FixRequest
from seriatim._core.importing import Player
from seriatim._core.marketdata import Books, Market, _Take
from seriatim._core.replica import Replica, State

__all__ = [
    "BacktestVenue",
    "EarlierDay",
    "FixGateways",
    "Host",
    "Link",
    "QueueReader",
    "Run",
    "Scheduler",
    "Venue",
    "count_names",
    "fault_names",
    "set_clock",
]

_Outcome: TypeAlias = tuple[int, int, list[tuple[str, int]], str | None]
"""The fields of a `RunResult`."""

def set_clock(clock: object | None) -> object | None:
    """In this thread, redirect `time.time` and its kin to the attributes of `clock`. Returns the previous one."""

def fault_names(nodes: int) -> list[str]: ...
def count_names(nodes: int, real_clients: bool) -> list[str]: ...

@final
class Run:
    """A complete run. `simulation` has the fields of a `ClusterSimulation`."""

    def __new__(cls, simulation: object) -> Self: ...
    def advance(self, steps: int) -> _Outcome | None:
        """Run up to `steps` steps. Returns the result once the run has ended."""

@disjoint_base
class Host:
    """A venue in virtual time. After `close` every method raises SeriatimError."""

    LOG: Final[int]
    """The lowest virtual descriptor, which is that of the log."""

    def close(self) -> None: ...
    def now_ns(self) -> int: ...
    def violation(self) -> str | None: ...
    def add_client(self, has_fallback: bool, timeout_s: float, reconnect_s: float | None = None) -> int: ...
    def poll(self, until_ns: int, blocks: int | None) -> tuple[list[int], int, bool]:
        """Let time pass, at most until `until_ns`. Return the ready descriptors, with `LOG` if the log has more than
        `blocks`; the time; and whether the alarm is due. Raises InvariantViolation.
        """
    def set_has_threads(self, has_threads: bool) -> None:
        """While true, a blocking call in virtual time waits in the clock's `wait_for_client`."""
    def arm(self, client: int) -> None:
        """End a `poll` once a wait of this client may be over."""
    def is_armed(self, client: int) -> bool:
        """True from `arm` until that has happened, or the client is closed."""
    def block_count(self) -> int: ...
    def blocks(self, skipped: int, count_max: int | None = None) -> list[bytes]:
        """The committed blocks after the first `skipped`."""

@disjoint_base
class Scheduler:
    """The native base class of `seriatim.simulator.loop.scheduler.Scheduler`, whose other methods it calls."""

    NEVER_NS: Final[int]
    SPINS_MAX: Final[int]
    SPIN_NS: Final[int]
    UNTIMED_S_MAX: Final[int]
    _spins: int
    _hangs_at_ns: int | None

    def __new__(cls, host: Host, *_args: Any, **_options: Any) -> Self: ...
    @property
    def boot_ns(self) -> int:
        """The time at which the monotonic clock was 0."""
    @property
    def _awaited_blocks(self) -> int | None: ...
    @property
    def _timer_count(self) -> int: ...
    def get_debug(self) -> bool: ...
    def call_soon(self, callback: Any, *args: Any, context: Context | None = None) -> asyncio.Handle: ...
    def call_later(
        self, delay: float, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle: ...
    def call_at_ns(
        self, time_ns: int, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        """Like `call_at`, in nanoseconds since the Unix epoch."""
    def log_grown(self, blocks: int) -> asyncio.Future[None]:
        """Return a future that is done once the log has more than this many blocks, or perhaps earlier."""
    def wake_log_waiters(self) -> None:
        """End the waits of `log_grown`."""
    def wake_log_waiters_after(self, delay_ns: int) -> None:
        """End those waits after this delay at the latest. Unlike a timer, this does not hide a program that hangs."""
    @staticmethod
    def after(start_ns: int, seconds: float) -> int:
        """Add a delay. A positive one always advances the time."""
    def _poll(self, until_ns: int, blocks: int | None) -> int:
        """Let some time pass, schedule the callbacks of the ready descriptors, and return the time."""
    def _turn(self, until_ns: int) -> None:
        """Poll, and run the callbacks that are ready then."""
    def _run_once(self) -> None: ...

@final
class Venue(Host):
    """The native part of `SimulatedVenue`."""

    def __new__(cls, simulation: object, selection: Sequence[int] | None, timeouts: object | None) -> Self: ...
    def step(self, steps: int, has_faults: bool) -> int:
        """Run steps, but none after a violation. Returns the number that remain because the alarm is due."""
    def run_to(self, until_ns: int, has_faults: bool) -> bool:
        """Run a slice of steps, at most until this time, a new block or the alarm. True if the alarm is due."""
    def set_alarm(self, alarm: tuple[int, int] | None) -> None:
        """Interrupt `step` and the clients' waits at this time, beyond this block count, and for a service's fault."""
    def take_service_fault(self) -> tuple[int, int] | None:
        """The number and the seed of a fault that is due for a service."""
    def skip(self, duration_ns: int) -> None:
        """Advance time without a step."""
    def crash(self) -> None: ...
    def restart(self) -> None: ...
    def kill(self, member: int) -> None:
        """Kill a member by id. This fault and the next three last until `clear_faults`."""
    def pause(self, member: int) -> None: ...
    def fill_disk(self, member: int) -> None: ...
    def partition(self, first: int, second: int) -> None: ...
    def leader(self) -> int | None: ...
    def has_converged(self) -> bool:
        """True if the node runs, or a leader does and the other members have caught up with it."""
    def publishers(self) -> list[tuple[int, tuple[int, int] | None]]:
        """For each member's publisher: its blocks, and the last time at which it sent heartbeats, with their lag."""
    def client_clock_ns(self) -> int: ...
    def set_udp_blocked(self, is_blocked: bool) -> None: ...
    def add_reader(self, timeout_s: float, reconnect_s: float) -> int:
        """Like `add_client`, for a link without sessions that connects to the members only while a read needs them."""
    def last_event_seq(self) -> int:
        """The last committed command that has caused an event."""
    def has_reply(self, session: int, seq: int) -> bool:
        """True if the committed log has a reply to this request."""
    def has_recorder(self) -> bool: ...
    def set_recorder_absent(self, is_absent: bool) -> None: ...
    def end_faults(self) -> None:
        """Leave out all further faults of the seed."""
    def clear_faults(self) -> None: ...
    def resume_clients(self) -> None:
        """Let the clients that have given up log on again."""
    def check_end(self) -> None: ...
    def random(self) -> int: ...
    def unsettled(self) -> str | None:
        """A description of the outstanding work, or None once the venue has settled."""
    def state(self) -> State: ...
    def outcome(self) -> _Outcome: ...
    def injected(self) -> list[tuple[int, str]]: ...
    def timeline(self) -> list[tuple[int, str, int, int, bytes]]:
        """The newest entries: virtual time, kind, index of the client or member, number and data."""

@final
class EarlierDay:
    """Follows a recording from the state of `replica` on, for the statistics of its trading day."""

    def __new__(cls, replica: Replica, instruments: set[int]) -> Self: ...
    def apply(self, replica: Replica, blocks: Buffer) -> None: ...
    @property
    def is_complete(self) -> bool:
        """True if the day of each of the instruments has begun within those blocks."""

@final
class BacktestVenue(Host):
    """The venue of a backtest. `instruments` are defined at the start, with the terms of the recorded `last_state`.
    `latencies_ns` are those of orders and of market data. `spool` is an empty file, which may be unlinked afterwards.
    """

    FEED: Final[int]
    """The id of its feed."""

    def __new__(
        cls, last_state: Replica, instruments: Sequence[int], start_ns: int, latencies_ns: tuple[int, int], spool: str
    ) -> Self: ...
    def carry_over(self, earlier: EarlierDay, player: Player) -> None:
        """Let the feed and the player continue that day. Call it before the player gets any block."""
    def carry_over_to(self, market: Market) -> None:
        """Let a new market, which is going to replay the log, continue that day too."""
    def funds(self, session: int, all_owners: bool) -> tuple[bytes, dict[bytes, tuple[bytes, bytes]]]:
        """The funds that a session may see, and their owners."""
    def orders(self, session: int) -> tuple[bytearray, int]:
        """A session's LIVE_ORDER rows, and the last event that they reflect."""
    def has_reservations(self) -> bool: ...
    def publish(self, books: Books, skipped: int) -> int | None:
        """Apply the packets of the blocks after the first `skipped`, and return `block_count()`. Returns None, and
        applies nothing, if some of them are no longer kept.
        """
    def needs_blocks(self) -> bool: ...
    def feed(self, player: Player) -> None:
        """Take the player's steps."""
    def end_recording(self) -> None: ...
    def start(self) -> None:
        """Set up the books, and play the first instant."""
    def set_alarm(self, time_ns: int | None) -> None: ...
    def take_stuck(self) -> bool:
        """True, once, if the program keeps time from advancing."""
    def close_clients(self) -> None: ...
    def finish(self) -> dict[int | None, int]:
        """End the log, and count the rejected recorded commands by reason; None for a lost session."""
    def take_blocks(self) -> list[bytes]:
        """The result's new blocks. Raises OSError if the spool could not be written."""
    def state(self) -> State: ...
    def snapshot(self, cluster_id: bytes) -> bytes:
        """End the result's current block, and return the state after it."""

@final
class Link:
    """The link of one client of a venue, with the methods of `client.Link` that a `Client` uses."""

    READ: Final[type[Read[Any]]]

    def __new__(cls, host: Host, client: int, on_alarm: Callable[[], None]) -> Self: ...
    @property
    def is_forked(self) -> bool: ...
    @property
    def has_fallback(self) -> bool: ...
    @property
    def is_on_fallback(self) -> bool: ...
    @property
    def is_connected(self) -> bool: ...
    def lanes(self) -> Lanes: ...
    def fileno(self) -> int: ...
    def clear(self) -> None: ...
    def watch_stream(self, stream: Read[Any]) -> None: ...
    def wake(self, read: Read[Any]) -> None: ...
    def open(self) -> bool: ...
    def close(self) -> None: ...
    def session(self, claim: object, last_event: tuple[int, int] | None) -> Session: ...

@final
class FixGateways:
    """The FIX gateways of a `Venue`, by index, and their clients' sockets, by virtual descriptor.

    The conductor's methods are like those of `fix.Gateway`, but take their data from the committed log.
    """

    def __new__(cls, venue: Host) -> Self: ...
    def is_alarm_due(self) -> bool: ...
    def set_alarm(self, at_ns: int | None, has_queries: bool) -> None:
        """Set the conductors' next timer. Requests and faults also make the alarm due."""
    def take_faults(self) -> list[tuple[int, int]]:
        """The number and the seed of each new fault."""
    def start(self, gateway: int, dictionaries: Sequence[str], timeout_s: float, seed: int) -> None: ...
    def kill(self, gateway: int) -> None: ...
    def cut(self, gateway: int, gateway_delay_ns: int, client_delay_ns: int) -> None:
        """Cut its clients' connections. Each side notices after its delay."""
    def take_requests(self, gateway: int) -> list[FixRequest]: ...
    def serve(self, gateway: int, connection: int) -> None: ...
    def log_on(self, gateway: int, client: int, admission: object, claim: object) -> None: ...
    def refuse(self, gateway: int, client: int, reason: str) -> None: ...
    def deliver_events(self, gateway: int, client: int, session: int, first: int, last: int) -> int:
        """Deliver one batch, and return the number of the next event."""
    def deliver_checkpoint(self, gateway: int, client: int, session: int, event: int) -> None: ...
    def update_instruments(self, gateway: int) -> None: ...
    def finish_lookup(self, gateway: int) -> None: ...
    def deliver_sources(self, gateway: int, client: int, sources: Sequence[object], newest_session: int) -> None: ...
    def sessions(self) -> list[tuple[int, str, int]]:
        """The id, name and last event of each FIX session."""
    def connect(self, gateway: int) -> int | None:
        """A new descriptor, or None if the gateway is dead."""
    def send(self, descriptor: int, data: bytes) -> None: ...
    def receive(self, descriptor: int) -> bytes | None:
        """None if nothing has arrived; empty at the end of the stream. Like `send`, raises ConnectionResetError."""
    def wait(self, descriptor: int, until_ns: int) -> bool:
        """Run a slice of steps, at most until the descriptor is readable. Returns True if the venue's alarm is due."""
    def arm(self, descriptor: int) -> None:
        """Make `Host.poll` report the descriptor once, when it is readable."""
    def shut_down(self, descriptor: int) -> None: ...
    def close(self, descriptor: int) -> None: ...

_Packets: TypeAlias = tuple[np.ndarray, np.ndarray, np.ndarray]

@final
class QueueReader:
    """The production feed reader, with a line to each of the `publishers`, whose packets the caller sends."""

    def __new__(cls, books: Books, publishers: int, asks: bool, gap_max: int | None) -> Self: ...
    def send(self, publisher: int, packets: _Packets) -> None: ...
    def send_snapshot(self, publisher: int, packets: _Packets) -> None: ...
    def respond(self, publisher: int, packets: _Packets) -> None: ...
    def takes_snapshots(self, publisher: int) -> bool: ...
    def take_requests(self, publisher: int) -> list[bytes]: ...
    def poll(self, take: _Take | None, now_ns: int) -> int:
        """Apply the packets so far, and return the time at which the next poll is due."""
    def close(self) -> None: ...
    @property
    def requests_sent(self) -> int: ...
    def live_publishers(self, now_ns: int) -> int: ...
    def is_silent(self, now_ns: int) -> bool: ...
    def lag_s(self, now_ns: int) -> float: ...
    def is_current(self, now_ns: int) -> bool: ...
    def explain(self, channels: str, now_ns: int) -> str: ...
