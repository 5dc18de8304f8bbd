"""`seriatim bench path --pause`: latency of occasional orders, when all threads have parked between them.

Each kind of call takes turns with a write and flush after the same pause, as the baseline. The idle node's CPU use is
measured too.
"""

import asyncio
import time
from collections.abc import Callable
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

from seriatim.client import AsyncClient, Client, administer
from seriatim.engine import EventArray, EventKind, NewOrder, Side
from seriatim.errors import CommandRejected
from seriatim.tools.bench.load import INSTRUMENT, terms, wait_prepared
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.path.disk import PageWriter
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.usage import cpu_s
from seriatim.tools.output import progress
from seriatim.tools.synthetic import MID_TICKS
from seriatim.venue.supervisor.node import SupervisedNode

WARM_UP = 20


def measure(
    durabilities: tuple[str, ...], idle_mode: str, pause_s: float, seconds: float, folder: Path
) -> dict[str, Any]:
    """Run the benchmark with its journals in `folder`. Nodes idle, then receive orders, for `seconds` each."""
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
            samples_ns = asyncio.run(alternate(client, PageWriter(folder / "written"), pause_s, seconds))
        venue.stop()
    results_us = {kind: percentiles_us(samples[WARM_UP:]) for kind, samples in samples_ns.items()}
    return {
        **{f"{durability}_{kind}_us": result_us for kind, result_us in results_us.items()},
        f"{durability}_call_over_write": round(results_us["call"]["p50"] / results_us["write"]["p50"], 2),
        f"{durability}_idle_percent": idle_percent,
    }


async def alternate(client: Client, writer: PageWriter, pause_s: float, seconds: float) -> dict[str, list[int]]:
    """Time each kind of call and a disk write in turn, each after the pause.

    Orders alternate sides and trade, except the `post_only` ones. Raises CommandRejected if an order is rejected.
    """
    samples_ns: dict[str, list[int]] = {kind: [] for kind in ("call", "post_only", "keyed", "async", "write")}
    ids, deadline = count(1), time.monotonic() + seconds

    def order(price: int = MID_TICKS, post_only: bool = False) -> NewOrder:
        side = Side.BUY if post_only or len(samples_ns["write"]) % 2 else Side.SELL
        return NewOrder(next(ids), INSTRUMENT, side, quantity=10, price=price, post_only=post_only)

    def record(kind: str, elapsed_ns: int, events: EventArray) -> None:
        if events["kind"][0] == EventKind.REJECTED:
            raise CommandRejected(f"an order was not accepted: {events}", int(events["reason"][0]))
        samples_ns[kind].append(elapsed_ns)

    async with AsyncClient(client.config) as async_client:
        while time.monotonic() < deadline or len(samples_ns["write"]) <= WARM_UP:
            record("call", *after_pause(partial(client.call, order()), pause_s))
            record("post_only", *after_pause(partial(client.call, order(1, post_only=True)), pause_s))
            record("keyed", *after_pause(partial(client.call, order(), key=f"order {next(ids)}"), pause_s))
            command = order()
            await asyncio.sleep(pause_s)
            start_ns = time.perf_counter_ns()
            events = await async_client.call(command)
            record("async", time.perf_counter_ns() - start_ns, events)
            samples_ns["write"].append(after_pause(writer.write, pause_s)[0])
            for trader in (client, async_client):
                trader.poll()  # the fills of resting orders
    return samples_ns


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
