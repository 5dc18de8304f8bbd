"""The faults that a test injects into a cluster, simulated or real."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from itertools import product
from typing import Literal, SupportsIndex, overload

from seriatim.client import Client
from seriatim.client._messages import SequencedMessage
from seriatim.errors import ConfigError, NoAnswer
from seriatim.marketdata import Books, Receiver
from seriatim.recorder.follow.messages import Item
from seriatim.recorder.follow.subscription import Start, Subscription
from seriatim.sequencer.replica import State

MemberFault = Literal["kill", "pause", "fill_disk"]


class FailoverVenue(ABC):
    """The methods that `SimulatedVenue` and `seriatim.tools.testing.ClusterProcesses` share.

    Members are named by their ids, from 1. Each fault lasts until `heal`. The methods that inject faults do not wait
    for the resulting election, and raise ConfigError for an unknown member or on a single node.
    """

    def __init__(self, nodes: int) -> None:
        self.members = tuple(range(1, nodes + 1))
        """The ids of all members."""
        self._failed: set[int] = set()
        self._cuts: set[frozenset[int]] = set()

    def leader(self) -> int:
        """Wait for an unimpaired leader that reaches a majority, and return its id. Raises NoAnswer on a timeout,
        and at once if the injected faults leave no majority.
        """
        self._check_cluster()
        candidates = [member for member in self.members if self._reaches_majority(member)]
        if not candidates:
            raise NoAnswer("no leader can be elected, because the test's faults leave no majority; call heal()")
        leader = None

        def is_elected() -> bool:
            nonlocal leader
            leader = self._current_leader()
            return leader in candidates

        self.run_until(is_elected, "no leader was elected")
        assert leader is not None
        return leader

    def followers(self) -> list[int]:
        """Wait like `leader`, and return the ids of all other members."""
        leader = self.leader()
        return [member for member in self.members if member != leader]

    def kill_leader(self) -> int:
        """Wait like `leader`, kill that member, and return its id."""
        leader = self.leader()
        self.kill(leader)
        return leader

    def kill(self, n: int) -> None:
        """Kill member `n`, as SIGKILL does."""
        self._fail("kill", n)

    def pause(self, n: int) -> None:
        """Suspend member `n`, as SIGSTOP does. Its connections stay open."""
        self._fail("pause", n)

    def fill_disk(self, n: int) -> None:
        """Make all writes of member `n` fail. It keeps running, but acknowledges no block; a leader hands over."""
        self._fail("fill_disk", n)

    def partition(self, a: int | Iterable[int], b: int | Iterable[int]) -> None:
        """Drop all traffic between `a` and `b`, each a member or several. Clients still reach every member."""
        sides = [[self._member(n) for n in (side if isinstance(side, Iterable) else [side])] for side in (a, b)]
        if not all(sides) or set(sides[0]) & set(sides[1]):
            raise ConfigError(f"a partition needs two sides with different members, not {sides[0]} and {sides[1]}")
        for first, second in product(*sides):
            self._cut(first, second)
            self._cuts.add(frozenset((first, second)))

    def heal(self) -> None:
        """End all faults, restart the killed members, and wait until every member has caught up with a leader."""
        self._failed.clear()
        self._cuts.clear()
        self._heal()

    @overload
    def subscribe(
        self, *topics: str, start: Start = "beginning", events: Literal[False] = False
    ) -> Subscription[SequencedMessage]: ...
    @overload
    def subscribe(self, *topics: str, start: Start = "beginning", events: bool) -> Subscription[Item]: ...
    def subscribe(
        self, *topics: str, start: Start = "beginning", events: bool = False
    ) -> Subscription[SequencedMessage] | Subscription[Item]:
        """Like `seriatim.subscribe`. The subscription ends with the venue."""
        return self._subscribe(topics, start, events)

    @abstractmethod
    def client(self, *, session: int = 0, last_event: int | tuple[int, int] | None = None, name: str = "") -> Client:
        """Return a logged-on client that acts as the operator."""

    @abstractmethod
    def receiver(self, *, books: Books | None = None) -> Receiver:
        """Return a receiver of the venue's market data."""

    @abstractmethod
    def run_until(self, condition: Callable[[], object], what: str = "the condition was not met") -> None:
        """Let time pass until `condition()` is true. Raises NoAnswer with the text `what` on a timeout."""

    @abstractmethod
    def check(self) -> State:
        """Heal, wait until the commands of every `client` have their responses, verify the log and return its state."""

    @abstractmethod
    def timeline(self) -> list[str]:
        """Return the recent history as lines of text."""

    @abstractmethod
    def _current_leader(self) -> int | None:
        """The member that serves clients in the newest term."""

    def _subscribe(self, topics: tuple[str, ...], start: Start, events: bool) -> Subscription[Item]:  # noqa: ARG002
        raise ConfigError(
            f"{type(self).__name__} has no subscriptions; override subscribe(), or use seriatim.subscribe"
        )

    @abstractmethod
    def _inject(self, fault: MemberFault, member: int) -> None: ...

    @abstractmethod
    def _cut(self, first: int, second: int) -> None: ...

    @abstractmethod
    def _heal(self) -> None: ...

    def _fail(self, fault: MemberFault, n: int) -> None:
        member = self._member(n)
        self._inject(fault, member)
        self._failed.add(member)

    def _reaches_majority(self, member: int) -> bool:
        intact = [other for other in self.members if other not in self._failed]
        reached = sum(frozenset((member, other)) not in self._cuts for other in intact)
        return member in intact and reached > len(self.members) // 2

    def _member(self, n: int) -> int:
        self._check_cluster()
        if not isinstance(n, SupportsIndex) or isinstance(n, bool) or n not in self.members:
            raise ConfigError(f"the cluster has no member {n!r}; use an id from 1 to {len(self.members)}")
        return int(n)

    def _check_cluster(self) -> None:
        if len(self.members) == 1:
            raise ConfigError("this venue is a single node; for a cluster, pass nodes=3 to it or to the pytest marker")
