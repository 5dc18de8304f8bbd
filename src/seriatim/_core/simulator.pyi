from collections.abc import Callable, Sequence
from typing import Final, Self, TypeAlias, final

from typing_extensions import Buffer, disjoint_base

from seriatim._core.client import Request, Session
from seriatim._core.importing import Player
from seriatim._core.replica import Replica, State

__all__ = ["BacktestVenue", "Host", "Link", "Run", "Venue", "count_names", "fault_names", "set_clock"]

_Outcome: TypeAlias = tuple[int, int, list[tuple[str, int]], str | None]
"""The fields of a `RunResult`."""

def set_clock(clock: object | None) -> object | None:
    """In this thread, redirect `time.time` and its kin to the methods of a `VirtualClock`. Returns the previous one."""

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
    def block_count(self) -> int: ...
    def blocks(self, skipped: int, count_max: int | None = None) -> list[bytes]:
        """The committed blocks after the first `skipped`."""
    def has_recorder(self) -> bool: ...
    def orders(self, session: int) -> tuple[bytearray, int] | None:
        """A session's LIVE_ORDER rows in the committed log, and its last event there. None without a recorder."""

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
    def set_udp_blocked(self, is_blocked: bool) -> None: ...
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
class BacktestVenue(Host):
    """The venue of a backtest. `instruments` are defined at the start, with the terms of the recorded `last_state`.
    `latencies_ns` are those of orders and of market data. `spool` is an empty file, which may be unlinked afterwards.
    """

    def __new__(
        cls, last_state: Replica, instruments: Sequence[int], start_ns: int, latencies_ns: tuple[int, int], spool: str
    ) -> Self: ...
    def needs_blocks(self) -> bool: ...
    def feed(self, player: Player, replica: Replica, blocks: Buffer) -> None:
        """Apply the recording's next blocks to the replica, and queue their steps."""
    def end_recording(self) -> None: ...
    def start(self) -> None:
        """Set up the books, and play the first instant."""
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

    def __new__(cls, host: Host, client: int, on_alarm: Callable[[], None]) -> Self: ...
    @property
    def is_forked(self) -> bool: ...
    @property
    def has_fallback(self) -> bool: ...
    @property
    def is_on_fallback(self) -> bool: ...
    @property
    def is_connected(self) -> bool: ...
    def fileno(self) -> int: ...
    def clear(self) -> None: ...
    def arm(self, requests: Sequence[Request]) -> bool: ...
    def open(self) -> bool: ...
    def close(self) -> None: ...
    def session(self, claim: object, last_event: tuple[int, int] | None) -> Session: ...
