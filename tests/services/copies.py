"""Starts copies of the services in `hosted.py`, reads their counters, and sends them requests."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event
from typing import Any, Self

from seriatim import Client, ClientConfig
from seriatim.metrics.counters import counts
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.venue import Venue
from tests.waiting import wait_for

HOSTED = Path(__file__).with_name("hosted.py")


class Copy(SupervisedProcess):
    """A copy that ends with its venue. Its callbacks hang while `hang_file` exists."""

    def __init__(self, venue: Venue, service_class: str, *options: str) -> None:
        name = f"{service_class}-{len(venue.processes)}"
        self.hang_file = venue.folder / f"hang-{name}"
        options = f"--aeron-dir={venue.aeron_dir}", f"--snapshots={venue.folder / 'snapshots'}", *options
        environment = {"HANG_FILE": str(self.hang_file)}
        super().__init__(("service", f"{HOSTED}:{service_class}", *options), environment=environment)
        venue.add(name, self)

    @property
    def text(self) -> str:
        return "\n".join(list(self.log))

    def await_log(self, text: str) -> None:
        wait_for(lambda: text in self.text)

    def exit_code(self) -> int:
        """Stop it with SIGTERM, and read the rest of its log."""
        assert self.process is not None
        self.terminate(30)
        self.exit_reason()
        return self.process.returncode


def counters(aeron_dir: str, name: str, who: str = "service") -> dict[str, int]:
    """One counter of each copy."""
    return {each.labels["name"]: each.value for each in counts(aeron_dir) if (each.who, each.name) == (who, name)}


class Requests:
    """Steady requests to `Account` in a thread. Each reply must continue the total, also after a lost response."""

    def __init__(self, config: Callable[[], ClientConfig]) -> None:
        self._config, self._stopped, self._pool = config, Event(), ThreadPoolExecutor(1)
        self.count, self.version, self.total, self.longest_s = 0, 1, 0, 0.0

    def __enter__(self) -> Self:
        self._stopped.clear()
        self._job = self._pool.submit(self._run)
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._job.result()

    def _run(self) -> None:
        with Client(self._config(), name="till") as client:
            while not self._stopped.wait(0.005):
                began_at, amount = time.monotonic(), self.count % 7
                version, total = map(int, client.request("add", b"%d" % amount, key=str(self.count)).payload.split())
                assert (total, version >= self.version) == (self.total + amount * version, True)
                self.count, self.version, self.total = self.count + 1, version, total
                self.longest_s = max(self.longest_s, time.monotonic() - began_at)

    def await_replies(self, version: int = 1) -> None:
        """Wait for twenty more, the last from at least this version."""
        count = self.count + 20
        wait_for(lambda: self._job.done() or (self.count >= count and self.version >= version))
        assert not self._job.done(), self._job.exception()


def service_venue(folder: Path, **parts: Any) -> Venue:
    """A node without instruments, its recorder, and a media driver that outlives both."""
    return Venue(folder, separate_driver=True, listing=(), **{"recorder": ()} | parts)
