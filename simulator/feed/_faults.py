"""The seed's faults of the feed. Their times depend on nothing else in the run, and they move no other fault."""

from collections.abc import Collection
from dataclasses import dataclass
from random import Random

from seriatim.simulator._timeline import Timeline

DURATIONS_S = {"feed-loss": (0.2, 2.0), "feed-cut": (0.5, 5.0), "feed-gap": (0.1, 1.0)}
"""`feed-loss` drops some packets and requests, and `feed-cut` all. `feed-gap` is a cut whose messages no publisher can
repeat.
"""
FEED_FAULTS = tuple(DURATIONS_S)
WEIGHTS = 2, 1, 1
PAUSE_S = 1.0, 4.0
"""Range of the time between two faults. It usually suffices for a receiver to load snapshots."""
LOSS = 0.1, 0.7
FIRST_NUMBER = 1_000_001
"""The number of the first fault. The venue's own faults are numbered from 1."""


@dataclass(slots=True)
class FeedFault:
    """A fault of the network between the publishers and all receivers. Times are on the receivers' clocks."""

    number: int
    name: str
    start_ns: int
    end_ns: int
    loss: float
    is_common: bool
    """True if a packet is lost from all publishers alike, as on the receiver's own link."""
    seed: int

    def drops(self, publisher: int, key: int, count: int = 1) -> list[bool]:
        """Decide the loss of consecutive packets, which `key` identifies."""
        random = Random(f"{self.seed} {0 if self.is_common else publisher} {key}")
        return [random.random() < self.loss for _ in range(count)]


class FeedFaults:
    """An endless sequence of faults, one at a time. `selection` has the numbers of those to inject, or is None."""

    def __init__(self, seed: int, selection: Collection[int] | None, timeline: Timeline, start_ns: int) -> None:
        self._random, self._selection, self._timeline = Random(f"feed {seed}"), selection, timeline
        self._next = self._draw(FIRST_NUMBER, start_ns)
        self._healed_ns = start_ns
        self.injected: dict[int, str] = {}
        """The faults that have dropped something."""

    def _draw(self, number: int, after_ns: int) -> FeedFault:
        random = self._random
        (name,), start_ns = random.choices(FEED_FAULTS, WEIGHTS), after_ns + round(random.uniform(*PAUSE_S) * 1e9)
        end_ns = start_ns + round(random.uniform(*DURATIONS_S[name]) * 1e9)
        loss = random.uniform(*LOSS) if name == "feed-loss" else 1.0
        return FeedFault(number, name, start_ns, end_ns, loss, random.random() < 0.5, random.getrandbits(64))

    def current(self, now_ns: int, names: Collection[str]) -> FeedFault | None:
        """Return the fault of this moment, if it has one of these names."""
        while (fault := self._next).end_ns <= now_ns:
            self._next = self._draw(fault.number + 1, fault.end_ns)
        is_selected = fault.name in names and (self._selection is None or fault.number in self._selection)
        return fault if is_selected and self._healed_ns < fault.start_ns <= now_ns else None

    def record(self, fault: FeedFault) -> None:
        """Note that a fault has dropped something."""
        if fault.number not in self.injected:
            self.injected[fault.number] = fault.name
            self._timeline.note(f"fault {fault.number}", fault.name)

    def heal(self, now_ns: int) -> None:
        """End the current fault."""
        self._healed_ns = now_ns

    def end(self) -> None:
        """Leave out all further faults."""
        self._selection = ()
