"""`seriatim bench path --pause`: latency of occasional orders, when all threads have parked between them.

Each `Client.call` alternates with a write and flush after the same pause, as the baseline. The idle node's CPU use is
measured too.
"""

import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.client import Client, administer
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.errors import CommandRejected
from seriatim.tools.bench.disk import PageWriter
from seriatim.tools.bench.load import INSTRUMENT, terms, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.usage import cpu_s
from seriatim.tools.output import progress
from seriatim.tools.supervisor.node import SupervisedNode
from seriatim.tools.synthetic import MID_TICKS

WARM_UP = 20


def measure(
    durabilities: tuple[str, ...], idle_mode: str, pause_s: float, seconds: float, folder: Path
) -> dict[str, Any]:
    """Run the benchmark with its journals in `folder`. Each node idles for `seconds`, then gets orders for as long."""
    result: dict[str, Any] = {"idle_mode": idle_mode, "pause_ms": pause_s * 1e3}
    with progress("measuring", len(durabilities)) as advance_to:
        for done, durability in enumerate(durabilities):
            result |= measure_node(durability, idle_mode, pause_s, seconds, folder / durability)
            advance_to(done + 1)
    return {**result, "machine": machine()}


def measure_node(durability: str, idle_mode: str, pause_s: float, seconds: float, folder: Path) -> dict[str, Any]:
    """Measure one node: idle first, then with an order after each pause."""
    folder.mkdir()
    with SupervisedNode(folder / "journal", durability=durability, low_latency=idle_mode == "hot") as venue:
        assert venue.process is not None
        with Client(venue.client_config()) as client:
            administer(client, terms())  # defines the instrument
            wait_prepared(venue.journal)  # segment preallocation would count as idle CPU use
            idle_percent = cpu_percent(venue.process.pid, seconds)
            calls_ns, writes_ns = alternate(client, PageWriter(folder / "written"), pause_s, seconds)
        venue.stop()
    call_us, write_us = percentiles_us(calls_ns), percentiles_us(writes_ns)
    return {
        f"{durability}_call_us": call_us,
        f"{durability}_write_us": write_us,
        f"{durability}_call_over_write": round(call_us["p50"] / write_us["p50"], 2),
        f"{durability}_idle_percent": idle_percent,
    }


def alternate(client: Client, writer: PageWriter, pause_s: float, seconds: float) -> tuple[list[int], list[int]]:
    """Time calls and writes alternately, each after the pause. Raises CommandRejected if an order is not accepted.

    Every second order trades with its predecessor.
    """
    calls_ns, writes_ns = [], []
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline or len(calls_ns) <= WARM_UP:
        number = len(calls_ns) + 1
        order = NewOrder(number, INSTRUMENT, Side.BUY if number % 2 else Side.SELL, quantity=10, price=MID_TICKS)
        elapsed_ns, events = after_pause(partial(client.call, order), pause_s)
        if events["kind"][0] != EventKind.ACCEPTED:
            raise CommandRejected(f"an order was not accepted: {events}", int(events["reason"][0]))
        calls_ns.append(elapsed_ns)
        writes_ns.append(after_pause(writer.write, pause_s)[0])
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
