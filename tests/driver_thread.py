"""Observes the thread of an embedded media driver."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from seriatim._transport.drivers import start_driver
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.waiting import wait_for


@dataclass(frozen=True, slots=True)
class DriverThread:
    """A driver's directory, and its thread's directory in /proc."""

    dir: str
    task: Path

    def runs(self) -> int:
        """The number of times that the thread was given a processor."""
        return int((self.task / "schedstat").read_text().split()[2])

    def fifo_reads(self) -> int:
        """The number of times that a client has woken the thread. It calls `read` for nothing else."""
        return int((self.task / "io").read_text().split("syscr:")[1].split()[0])


@contextmanager
def embedded_driver(spins: bool = False) -> Iterator[DriverThread]:
    """Run a driver with Seriatim's settings in this process."""
    tasks = Path("/proc/self/task")
    earlier = set(tasks.iterdir())

    def shared_threads() -> list[Path]:
        return [task for task in set(tasks.iterdir()) - earlier if "conductor" in (task / "comm").read_text()]

    with start_driver(fresh_aeron_dir(), spins) as driver:
        wait_for(shared_threads)
        yield DriverThread(driver.dir, shared_threads()[0])
