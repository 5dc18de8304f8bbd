"""The feed of a simulated venue, for the receivers of a program in virtual time."""

from collections.abc import Collection

from seriatim.marketdata import Books
from seriatim.simulator.feed._line import FeedLine, SimulatedFeed
from seriatim.simulator.loop.scheduler import Scheduler


class AwaitedLine(FeedLine):
    """The line of an `AsyncReceiver`. A response arrives with the poll after its request."""

    is_drained = False
    """A poll can always change something, because time passes."""

    def __init__(
        self,
        scheduler: Scheduler,
        feed: SimulatedFeed,
        books: Books,
        fault_names: Collection[str],
        *,
        asks: bool,
        gap_max: int | None,
    ) -> None:
        super().__init__(feed, books, fault_names, asks=asks, gap_max=gap_max)
        self._scheduler, self._blocks = scheduler, 0

    def open(self) -> None:
        """Join the feed, unless the line has done so."""
        if not self._routes:
            self.join(from_start=False)

    def receive(self) -> bool:
        """Apply the packets that have arrived, and return `is_current`."""
        self.open()
        self._blocks = self._scheduler.host.block_count()
        self.poll(settles=False)
        return self.is_current

    async def readable(self) -> None:
        """Wait until `receive` is due again."""
        self._scheduler.wake_log_waiters_after(self.due_ns - self._feed.now_ns())
        await self._scheduler.log_grown(self._blocks)
