"""`seriatim bench path --pause`: latency of occasional orders, when all threads have parked between them.

Each `Client.call` alternates with a write and flush after the same pause, as the baseline. The idle node's CPU use is
measured too.
"""

import os
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.client import Client, administer
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.errors import CommandRejected
from seriatim.tools.bench.disk import PageWriter
from seriatim.tools.bench.load import INSTRUMENT, MID_TICKS, terms, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.output import progress
from seriatim.tools.supervisor.node import SupervisedNode

WARM_UP = 20
STAT_UTIME = 11
"""Index of utime among the fields after the process name in /proc/PID/stat. stime follows it."""


@dataclass(frozen=True, slots=True)
class PauseSettings:
    """Benchmark parameters."""

    durabilities: tuple[str, ...]
    idle_mode: str
    pause_s: float
    seconds: float
    """Duration of the idle phase and of the order phase, per node."""


def measure(settings: PauseSettings, folder: Path) -> dict[str, Any]:
    """Run the benchmark with its journals in `folder`."""
    result: dict[str, Any] = {"idle_mode": settings.idle_mode, "pause_ms": settings.pause_s * 1e3}
    with progress("measuring", len(settings.durabilities)) as advance_to:
        for done, durability in enumerate(settings.durabilities):
            result |= measure_node(durability, settings, folder / durability)
            advance_to(done + 1)
    return {**result, "machine": machine()}


def measure_node(durability: str, settings: PauseSettings, folder: Path) -> dict[str, Any]:
    """Measure one node: idle first, then with an order after each pause."""
    folder.mkdir()
    with SupervisedNode(folder / "journal", durability=durability, low_latency=settings.idle_mode == "hot") as venue:
        assert venue.process is not None
        with Client(venue.client_config()) as client:
            administer(client, terms())
            wait_prepared(venue.journal)  # segment preallocation would count as idle CPU use
            idle_percent = cpu_percent(venue.process.pid, settings.seconds)
            calls_ns, writes_ns = alternate(client, PageWriter(folder / "written"), settings)
        venue.stop()
    call_us, write_us = percentiles_us(calls_ns), percentiles_us(writes_ns)
    return {
        f"{durability}_call_us": call_us,
        f"{durability}_write_us": write_us,
        f"{durability}_call_over_write": round(call_us["p50"] / write_us["p50"], 2),
        f"{durability}_idle_percent": idle_percent,
    }


def alternate(client: Client, writer: PageWriter, settings: PauseSettings) -> tuple[list[int], list[int]]:
    """Time calls and writes alternately, each after the pause. Raises CommandRejected if an order is not accepted.

    Every second order trades with its predecessor.
    """
    calls_ns, writes_ns = [], []
    deadline = time.monotonic() + settings.seconds
    while time.monotonic() < deadline or len(calls_ns) <= WARM_UP:
        number = len(calls_ns) + 1
        order = NewOrder(number, INSTRUMENT, Side.BUY if number % 2 else Side.SELL, quantity=10, price=MID_TICKS)
        elapsed_ns, events = after_pause(partial(client.call, order), settings.pause_s)
        if events["kind"][0] != EventKind.ACCEPTED:
            raise CommandRejected(f"an order was not accepted: {events}", int(events["reason"][0]))
        calls_ns.append(elapsed_ns)
        writes_ns.append(after_pause(writer.write, settings.pause_s)[0])
    return calls_ns[WARM_UP:], writes_ns[WARM_UP:]


def after_pause(call: Callable[[], Any], pause_s: float) -> tuple[int, Any]:
    """Sleep, then return the call's duration in nanoseconds and its result."""
    time.sleep(pause_s)
    start_ns = time.perf_counter_ns()
    result = call()
    return time.perf_counter_ns() - start_ns, result


def cpu_percent(pid: int, seconds: float) -> float:
    """A process's CPU use over `seconds`, in percent of a core."""
    before_s = cpu_s(pid)
    time.sleep(seconds)
    return round(100 * (cpu_s(pid) - before_s) / seconds, 2)


def cpu_s(pid: int) -> float:
    """A process's total CPU time, in seconds."""
    after_name = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, after_name[STAT_UTIME : STAT_UTIME + 2])) / os.sysconf("SC_CLK_TCK")
