"""Measures idle processes in units that do not depend on the machine.

Processor utilization depends on the machine's speed and load. So wake-ups are counted, and processor time is compared
with that of a reference process that only sleeps.
"""

import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

SLEEPER = "import time\nprint(flush=True)\nwhile True: time.sleep(0.001)"


@dataclass(frozen=True, slots=True)
class Usage:
    """Cumulative usage of all threads of a process."""

    wake_ups: int
    processor_ns: int

    @classmethod
    def by(cls, pid: int) -> "Usage":
        """Read processor time from `schedstat`. `stat` is sampled on the timer ticks that also wake sleeping threads,
        and comes out a third too high.
        """
        wake_ups = processor_ns = 0
        for task in Path(f"/proc/{pid}/task").iterdir():
            status = dict(line.split(":", 1) for line in (task / "status").read_text().splitlines())
            wake_ups += int(status["voluntary_ctxt_switches"])
            processor_ns += int((task / "schedstat").read_text().split()[0])
        return cls(wake_ups, processor_ns)


@dataclass(frozen=True, slots=True)
class Idling:
    """Usage of an idle process."""

    wake_ups_per_s: float
    relative_cpu: float
    """Processor time, relative to a thread that only sleeps for a millisecond at a time."""


def idling(pids: list[int], until: Callable[[], object]) -> list[Idling]:
    """Measure each process until `until` returns, which should take a few seconds."""
    with sleeper() as reference:
        watched = [*pids, reference]
        started_at, before = time.monotonic(), [Usage.by(pid) for pid in watched]
        until()
        after, took_s = [Usage.by(pid) for pid in watched], time.monotonic() - started_at
    spent_ns = [now.processor_ns - then.processor_ns for now, then in zip(after, before, strict=True)]
    wake_ups = [now.wake_ups - then.wake_ups for now, then in zip(after, before, strict=True)]
    return [Idling(wake_ups[index] / took_s, spent_ns[index] / spent_ns[-1]) for index in range(len(pids))]


def thread_wake_ups_per_s(name: str) -> float:
    """Count for a second how often this process's newest thread of that name wakes."""
    *_, thread = (thread for thread in threading.enumerate() if thread.name == name)

    def count() -> int:
        status = Path(f"/proc/self/task/{thread.native_id}/status").read_text()
        return int(status.split("voluntary_ctxt_switches:")[1].split()[0])

    started_at, before = time.monotonic(), count()
    time.sleep(1)
    return (count() - before) / (time.monotonic() - started_at)


@contextmanager
def sleeper() -> Iterator[int]:
    """Start the reference process, and yield its id."""
    with subprocess.Popen([sys.executable, "-c", SLEEPER], stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        process.stdout.readline()
        try:
            yield process.pid
        finally:
            process.kill()
