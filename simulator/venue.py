"""A simulated venue for testing gateways and strategies. The test drives its clients and advances time."""

import weakref
from collections.abc import Callable, Coroutine, Iterable
from functools import cached_property
from numbers import Real
from os import PathLike
from typing import TYPE_CHECKING, Any, Self, SupportsIndex, TypeVar

from seriatim._common.virtual import not_simulated
from seriatim._core import simulator as core
from seriatim._transport.session_claim import NO_TAG
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.marketdata import Books
from seriatim.recorder.follow.messages import Item
from seriatim.recorder.follow.subscription import Start, Subscription
from seriatim.sequencer.replica import State, read_state
from seriatim.simulator._log import SimulatedLog
from seriatim.simulator._reads import ReaderLink
from seriatim.simulator._subscription import SimulatedBus, SimulatedSubscription
from seriatim.simulator._timeline import Timeline
from seriatim.simulator._timing import read_timing
from seriatim.simulator.client import STEPS_PER_POLL, SimulatedClient
from seriatim.simulator.failover import FailoverVenue, MemberFault
from seriatim.simulator.feed._faults import FEED_FAULTS
from seriatim.simulator.feed._line import SimulatedFeed
from seriatim.simulator.loop import VirtualLoop
from seriatim.simulator.receiver import SimulatedReceiver
from seriatim.simulator.services._scheduler import SERVICE_FAULTS, ServiceScheduler
from seriatim.simulator.services._service import S, SimulatedService
from seriatim.simulator.simulation import (
    CLUSTER_FAULTS,
    CLUSTER_SIZES,
    FAULTS,
    STEPS_MAX,
    STEPS_PER_CALL,
    ClusterSimulation,
    RunResult,
    Simulation,
    check_faults,
    read_outcome,
)

if TYPE_CHECKING:
    from seriatim.gateways.fix.settings import FixConfig
    from seriatim.simulator.fix import SimulatedFixGateway
    from seriatim.simulator.fix._scheduler import GatewayScheduler

T = TypeVar("T")
DEFAULT_FAULTS = tuple(name for name in FAULTS if name not in ("rival", "operator"))
"""All faults except those that a test's client cannot survive alone: a session takeover and a closed venue."""
DEFAULT_CLUSTER_FAULTS = (
    *("crash", "restart", "cut", "ghost", "corrupt", "twice", "deaf", "slow-disk", "full-disk", "stalled-disk"),
    *("loss", "delay", "duplicate", "reorder", "garbage", "partition", "one-way", "partial", "pause", "power-cut"),
    *("torn-write", "clock-skew"),
)
"""A cluster's default faults. They stop no member permanently, so a majority remains when the test kills one."""
FIX_FAULTS = "fix-kill", "fix-cut"
"""The faults of FIX gateways. Like those of services, they are on by default."""
POLL_NS = 1_000_000
"""Under production timing, the longest time between two checks of a condition."""
ADVANCE_S_MAX = 31 * 86_400
"""A single node logs two ticks per skipped minute, and the log is in memory."""


class InvariantViolation(SeriatimError):
    """The venue violated an invariant. This is a bug in Seriatim, not in the test; the seed reproduces it."""


class SimulatedVenue(FailoverVenue):
    """One node, or a cluster of 3 or 5 `nodes`, with its clients, under faults chosen by the seed. Use it as a context
    manager; after it exits, every call on it or its clients raises SeriatimError.

    With `timing="fast"`, timeouts and outages last milliseconds. With `"production"` they last as long as on real
    processes with the default settings. The path of a cluster file selects production timing with that file's timeouts
    and, unless `nodes` is given, its number of members.

    `durability` is by default `fsync` for one node, and always `quorum` for a cluster.

    Only the test's clients trade, unless `clients` adds background clients, which send orders in instruments 1 and 2.
    Time passes only in `run` and `advance`, and while a client or a subscription waits. Raises InvariantViolation as
    soon as an invariant is violated.

    The seed's faults are numbered from 1, and those of the feed from 1,000,001. `only_faults` names those to inject;
    the others are left out.
    """

    def __init__(
        self,
        seed: int = 0,
        *,
        nodes: int | None = None,
        faults: tuple[str, ...] | None = None,
        clients: int = 0,
        durability: str | None = None,
        only_faults: Iterable[int] | None = None,
        timing: str | PathLike[str] = "fast",
    ) -> None:
        self._timing = read_timing(timing)
        nodes = self._timing.nodes if nodes is None else nodes
        self.simulation = _simulation(seed, nodes, faults, clients, durability)
        super().__init__(nodes)
        if only_faults is not None:
            if not isinstance(only_faults, Iterable):
                raise ConfigError(f"only_faults is {only_faults!r}; it must be a list of numbers, such as [3]")
            only_faults = list(only_faults)
            if not all(isinstance(number, int) and 0 < number <= STEPS_MAX for number in only_faults):
                raise ConfigError(f"only_faults is {only_faults!r}; the number of a fault is a whole number from 1")
        self.native = core.Venue(self.simulation.native(), only_faults, self._timing.timeouts)
        """The native venue, for its clients."""
        self._timeline, self._log = Timeline(self.native), SimulatedLog(self.native)
        self._services = ServiceScheduler(self, [name for name in SERVICE_FAULTS if faults is None or name in faults])
        self._fix_faults = [name for name in FIX_FAULTS if faults is None or name in faults]
        self._fix: GatewayScheduler | None = None
        self._feed = SimulatedFeed(self, only_faults)
        self._feed_faults = None if faults is None else [name for name in FEED_FAULTS if name in faults]
        self._has_ended = False
        self._clients: list[SimulatedClient] = []
        """Keeps the clients connected, so that a run does not depend on the garbage collector."""
        self._buses: list[SimulatedBus] = []
        """The same for the streams of subscriptions."""

    @property
    def seed(self) -> int:
        """The seed, which determines every random choice."""
        return self.simulation.seed

    @property
    def now_ns(self) -> int:
        """Virtual time, in nanoseconds since the Unix epoch."""
        return self.native.now_ns()

    @property
    def order(self) -> State:
        """The position and hashes of the committed log."""
        return read_state(self.native.state())

    @property
    def outcome(self) -> RunResult:
        """The result of the run so far."""
        return read_outcome(*self.native.outcome())

    @property
    def injected_faults(self) -> dict[int, str]:
        """The names of the faults that the seed has injected so far, by their numbers."""
        others = self._services.injected | self._feed.faults.injected | (self._fix.faults.injected if self._fix else {})
        return dict(sorted([*self.native.injected(), *others.items()]))

    @property
    def has_ended(self) -> bool:
        """True once the venue has been closed and its memory freed."""
        return self._has_ended

    def client(
        self,
        *,
        session: int = 0,
        instance: int | None = None,
        last_event: int | tuple[int, int] | None = None,
        name: str = "",
        on_behalf_of: str = "",
        yields: bool = False,
        tenant: str = "",
        client_tag: bytes = NO_TAG,
        fallback: bool = False,
    ) -> SimulatedClient:
        """Return a logged-on client. The arguments select its session as in `seriatim.Client`; by default it is a new
        one. With `fallback` it switches to gRPC while UDP is blocked, which needs a single node.
        """
        if fallback and len(self.members) > 1:
            raise ConfigError("the gRPC fallback is simulated only with a single node; omit fallback, or nodes")
        client = SimulatedClient(
            self,
            self.native.add_client(fallback, self._timing.timeout_s, self._timing.reconnect_s),
            session=session,
            instance=instance,
            last_event=last_event,
            name=name,
            on_behalf_of=on_behalf_of,
            yields=yields,
            tenant=tenant,
            client_tag=client_tag,
        )
        self._clients.append(client)
        client.connect()
        return client

    def receiver(self, *, books: Books | None = None) -> SimulatedReceiver:
        """Return a receiver of the venue's market data. `books` is as in `seriatim.marketdata.Receiver`."""
        return SimulatedReceiver(self, books)

    def service(self, factory: Callable[[], S], *, replicas: int = 2, name: str | None = None) -> SimulatedService[S]:
        """Start copies of a service as the operator. `factory` is its class, or a function that creates an instance.
        `name` is by default that of the class.

        The copies run whenever time passes. If one fails, the service stops, and that call raises ServiceFailed.
        """
        service = SimulatedService(self, factory, replicas, name)
        self._services.add(service)
        return service

    def fix_gateway(self, config: "FixConfig | None" = None) -> "SimulatedFixGateway":
        """Start a FIX gateway. By default it admits any client, on the first free port from 127.0.0.1:9878.

        `config` may set `listen`, `comp_id`, `outage_timeout_s`, and `counterparties` without a `user`. After
        `stop_recorder`, a client that needs a recorder waits without the real gateway's timeout.

        Raises ConfigError for a setting that is not simulated.
        """
        from seriatim.simulator.fix._scheduler import GatewayScheduler  # noqa: PLC0415 (most tests need no gateway)

        self._fix = self._fix or GatewayScheduler(self, self._fix_faults)
        return self._fix.add(config)

    def run_async(self, program: Coroutine[Any, Any, T]) -> T:
        """Like `asyncio.run`, in virtual time. The program's clients, receivers and followers reach this venue.

        It also raises the error of a task that nobody has awaited. Executors run in virtual time; other threads and
        real sockets raise NotSimulated.
        """
        if not self._timing.is_production:
            raise ConfigError(
                'a failover of milliseconds would not test a program\'s timeouts; pass timing="production"'
            )
        return self._loop.run(program)

    @property
    def _runs_program(self) -> bool:
        """True in a call from a task. The other tasks then run on while that call lets time pass."""
        return "_loop" in vars(self) and self._loop.is_running()

    @cached_property
    def _loop(self) -> VirtualLoop:
        feed = self._feed, FEED_FAULTS if self._feed_faults is None else self._feed_faults
        return VirtualLoop(self.native, self.seed, self._on_alarm, self._connect, feed)

    def run(self, steps: int = 1, *, faults: bool = True) -> None:
        """Advance the simulation. Each step runs one actor and may inject a fault. It takes up to 60 µs, or up to 1 ms
        under production timing.
        """
        if not isinstance(steps, SupportsIndex) or steps.__index__() < 0:
            raise ConfigError(f"steps must be a non-negative integer, not {steps!r}")
        batch = 1 if self._runs_program else STEPS_PER_CALL
        for done in range(0, steps, batch):
            remaining = min(batch, steps - done)
            while remaining := self.native.step(remaining, bool(faults)):
                self._on_alarm()
            self._after_steps()

    def advance(self, seconds: float) -> None:
        """Let at least this much virtual time pass, and skip the idle periods between the services' timers.

        A skip is like a suspension of all machines: a cluster may elect another leader, and orders may expire late.
        Production timing skips only periods of more than an hour.
        """
        if not isinstance(seconds, Real) or not 0 <= seconds <= ADVANCE_S_MAX:
            raise ConfigError(f"seconds is {seconds!r}; it must be a number from 0 to {ADVANCE_S_MAX}")
        self._advance(seconds, lambda: False)

    def run_until(self, condition: Callable[[], object], what: str = "the condition was not met") -> None:
        """Advance the simulation until `condition()` is true. Raises NoAnswer with the text `what` on a timeout."""
        if not self._run_until(condition, faults=True):
            raise NoAnswer(f"seed {self.seed}: {what} within {self._timing.wait_s} virtual seconds")

    def crash(self) -> None:
        """Kill the node, or a cluster's leader, as SIGKILL would. It restarts by itself."""
        self._await_any_leader()
        self.native.crash()
        self._raise_on_violation()

    def restart(self) -> None:
        """Stop the node, or a cluster's leader, gracefully. It restarts by itself."""
        self._await_any_leader()
        self.native.restart()
        self._raise_on_violation()

    def stop_recorder(self) -> None:
        """Stop the recorders. A client that has missed events waits for a recorder, then gets `EVENTS_MISSED`. A query
        raises NoRecorder after its timeout, and a stream waits for `reconnect_s`.
        """
        self.native.set_recorder_absent(True)

    def start_recorder(self) -> None:
        """Start the recorders again."""
        self.native.set_recorder_absent(False)

    def block_udp(self) -> None:
        """Block UDP for the test's clients. Only those with a fallback still reach the venue."""
        self.native.set_udp_blocked(True)

    def unblock_udp(self) -> None:
        """Let UDP through again."""
        self.native.set_udp_blocked(False)

    def check(self) -> State:
        """Clear all faults, wait until every command has its response, and compare the live node with a replay of its
        journal. Return the state of the log.

        It also waits for the services' outputs, but not for timers that are not due. It raises ServiceDiverged if a
        service differs from a replay, reads the wall clock, or has an incomplete snapshot.

        Called from a coroutine, it also ends the seed's faults for good, so that the program can come to rest.
        """
        if self._runs_program:
            self.native.end_faults()
            self._feed.faults.end()
        self.heal()
        self.native.resume_clients()
        self._settle(lambda: self.native.unsettled() is None)
        if any(self._services):
            self._services.settle()
            self._settle(lambda: self.native.unsettled() is None)
        self._feed.heal()
        self.native.check_end()
        self._raise_on_violation()
        self._services.check()
        return self.order

    def timeline(self) -> list[str]:
        """Return the last 1,000 entries as text: faults, elections, takeovers, logons, commands and events."""
        return self._timeline.lines()

    def __enter__(self) -> Self:
        _ = self.now_ns  # raises if the venue has ended
        return self

    def __exit__(self, *_: object) -> None:
        self._has_ended = True
        if "_loop" in vars(self):
            self._loop.close()
        self.native.close()
        self._log.close()
        self._feed.close()
        self._clients.clear()
        self._buses.clear()

    def _on_alarm(self) -> None:
        """Give the gateways or the services a turn. If both need one, the alarm stays due."""
        if self._fix and self._fix.native.is_alarm_due():
            self._fix.poll()
        else:
            self._services.on_alarm()

    async def _connect(self, loop: VirtualLoop, protocol_factory: Any, host: str, port: int) -> Any:
        if self._fix is None:
            raise not_simulated(f"connect to {host}:{port}", "for FIX, call venue.fix_gateway() first")
        return await self._fix.connect(loop, protocol_factory, host, port)

    @cached_property
    def _reader_link(self) -> ReaderLink:
        """The link of the subscriptions, and of the queries of closed clients."""
        venue, timing = weakref.proxy(self), self._timing  # the garbage collector cannot see a cycle through the link
        return ReaderLink(self.native, lambda: venue._on_alarm(), timing.timeout_s, timing.reconnect_s)  # noqa: PLW0108

    def _subscribe(self, topics: tuple[str, ...], start: Start, events: bool) -> Subscription[Item]:
        return SimulatedSubscription(self, topics, start, events=events)

    def _current_leader(self) -> int | None:
        return self.native.leader()

    def _inject(self, fault: MemberFault, member: int) -> None:
        {"kill": self.native.kill, "pause": self.native.pause, "fill_disk": self.native.fill_disk}[fault](member)
        self._raise_on_violation()

    def _cut(self, first: int, second: int) -> None:
        self.native.partition(first, second)

    def _heal(self) -> None:
        self.native.clear_faults()
        self._services.heal()
        if self._fix:
            self._fix.heal()
        self.run(STEPS_PER_POLL, faults=False)
        self._settle(self.native.has_converged)
        self._feed.heal()

    def _await_any_leader(self) -> None:
        if len(self.members) > 1:
            self.leader()

    def _settle(self, condition: Callable[[], object]) -> None:
        with self._services.suspended():
            if not self._run_until(condition, faults=False):
                raise self._violation(f"the venue did not settle: {self.native.unsettled()}")

    def _advance(self, seconds: float, is_done: Callable[[], object], is_reading: Callable[[], bool] = bool) -> None:
        """Like `advance`, but return as soon as `is_done()`. The venue is not idle while the caller `is_reading()`."""
        end_ns = self.now_ns + round(min(seconds, ADVANCE_S_MAX) * 1e9)
        timing, progress, changed_ns = self._timing, None, self.now_ns
        while not is_done() and self.now_ns < end_ns:
            is_idle = self._services.is_idle and not is_reading()
            if progress != (len(self._log), is_idle):
                progress, changed_ns = (len(self._log), is_idle), self.now_ns
            # If the test's faults keep the venue or a service from settling, more steps would change nothing.
            is_stuck = self.now_ns - changed_ns > timing.recovery_ns
            gap_ns = int(min(end_ns, self._services.wake_ns) if is_idle else end_ns) - self.now_ns
            may_skip = gap_ns > timing.skip_ns_min and (is_idle or self.now_ns - changed_ns > timing.recovery_ns // 2)
            if may_skip and (is_stuck or (is_idle and self.native.unsettled() is None)):
                self._timeline.note("the clock", f"skips {gap_ns / 1e9:.3f} s")
                self.native.skip(gap_ns)
                changed_ns = self.now_ns
            self._poll(self.now_ns + POLL_NS if may_skip or is_reading() else end_ns, faults=not may_skip)

    def _poll(self, until_ns: int, *, faults: bool) -> None:
        """Run a few steps. Under production timing, run until this time, a new block or a turn of the services."""
        if not self._timing.is_production:
            self.run(STEPS_PER_POLL, faults=faults)
            return
        if self._runs_program:
            until_ns = min(until_ns, self.now_ns + POLL_NS)
        if self.native.run_to(until_ns, faults):
            self._on_alarm()
        self._after_steps()

    def _after_steps(self) -> None:
        self._raise_on_violation()
        if self._runs_program:
            self._loop.run_other_tasks()

    def _run_until(self, condition: Callable[[], object], *, faults: bool, timeout_s: float | None = None) -> bool:
        """Advance the simulation until `condition()` is true. Return False on a timeout."""
        until_ns = self.now_ns + (timeout_s or self._timing.wait_s) * 1e9
        while not condition():
            if self.now_ns > until_ns:
                return False
            self._poll(self.now_ns + POLL_NS, faults=faults)
        return True

    def _raise_on_violation(self) -> None:
        if (violation := self.native.violation()) is not None:
            raise self._violation(violation)

    def _violation(self, text: str) -> InvariantViolation:
        return InvariantViolation(f"seed {self.seed}: {text}")


def _simulation(
    seed: int, nodes: int, faults: tuple[str, ...] | None, clients: int, durability: str | None
) -> Simulation:
    if type(nodes) is not int or nodes not in (1, *CLUSTER_SIZES):
        raise ConfigError(f"nodes of a simulated venue must be 1, 3 or 5, not {nodes!r}")
    if faults is None:
        faults = DEFAULT_FAULTS if nodes == 1 else DEFAULT_CLUSTER_FAULTS
    check_faults(faults, (*(FAULTS if nodes == 1 else CLUSTER_FAULTS), *SERVICE_FAULTS, *FIX_FAULTS, *FEED_FAULTS))
    faults = tuple(name for name in faults if name not in (*SERVICE_FAULTS, *FIX_FAULTS, *FEED_FAULTS))
    if nodes == 1:
        return Simulation(seed, 0, clients, faults, "fsync" if durability is None else durability)
    simulation = ClusterSimulation(seed, 0, clients, faults, "quorum" if durability is None else durability, nodes)
    if "recover" in faults:
        raise ConfigError("the fault 'recover' replaces all clients, so only `seriatim sim` can inject it")
    return simulation
