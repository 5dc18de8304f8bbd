"""`seriatim bench snapshot`: time to save and load an engine with many resting orders."""

import time
from collections.abc import Callable
from typing import Any, TypeVar

import click
import numpy as np

from seriatim.engine import CommandKind, Engine, Side
from seriatim.errors import SeriatimError
from seriatim.journal.format.block import crc32c
from seriatim.tools.bench.engine_curves import new_engine
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit
from seriatim.tools.synthetic import MID_TICKS, limit_orders

T = TypeVar("T")

LEVELS = 1_000
"""Price levels on each side."""
SESSIONS = 1_000
RUNS = 3


class SnapshotMismatchError(SeriatimError):
    """A loaded engine differs from the one that was saved."""


def measure(orders: int) -> dict[str, Any]:
    """Best of `RUNS`, with a copy and a checksum of the same bytes as baselines. Raises `SnapshotMismatchError`."""
    engine = with_resting_orders(orders)
    (snapshot_s, snapshot_cpu_s), saved = fastest(engine.snapshot)
    (load_s, load_cpu_s), loaded = fastest(lambda: Engine.load(saved))
    resaved = loaded.snapshot()
    if resaved != saved or loaded.outcome_hash != engine.outcome_hash or loaded.live_orders != orders:
        raise SnapshotMismatchError("a loaded engine differs from the one that was saved; report this")
    (copy_s, _), _ = fastest(lambda: bytearray(saved))
    (checksum_s, _), _ = fastest(lambda: crc32c(0, saved))
    return {
        "resting_orders": orders,
        "snapshot_s": round(snapshot_s, 4),
        "load_s": round(load_s, 4),
        "snapshot_cpu_s": round(snapshot_cpu_s, 4),
        "load_cpu_s": round(load_cpu_s, 4),
        "snapshot_bytes": len(saved),
        "same_bytes_again": resaved == saved,
        "copy_of_the_bytes_s": round(copy_s, 4),
        "checksum_of_the_bytes_s": round(checksum_s, 4),
    }


def with_resting_orders(count: int) -> Engine:
    """An engine with `count` resting orders of many sessions at random prices, a third of them in reused slots."""
    engine = new_engine()
    rng = np.random.default_rng(5)
    extra = count // 3
    rows = limit_orders(count + extra)
    rows["session"] = 1 + rng.integers(0, SESSIONS, len(rows))
    rows["account"] = rows["session"] % 50
    sells = rng.integers(0, 2, len(rows)).astype(bool)
    distance = 1 + rng.integers(0, LEVELS, len(rows))
    rows["side"] = np.where(sells, Side.SELL, Side.BUY)
    rows["price"] = MID_TICKS + np.where(sells, distance, -distance)
    rows["quantity"] = 1 + rng.integers(0, 100, len(rows))
    engine.apply_array(rows[:count])
    cancelled = rng.choice(count, extra, replace=False)
    cancels = rows[cancelled]
    cancels["kind"] = CommandKind.CANCEL_ORDER
    cancels["orig_cl_ord_id"] = cancels["cl_ord_id"]
    engine.apply_array(cancels)
    engine.apply_array(rows[count:])
    return engine


def fastest(call: Callable[[], T]) -> tuple[tuple[float, float], T]:
    """Minimum wall and CPU seconds over `RUNS` calls, and the last result."""
    timings = [timed(call) for _ in range(RUNS)]
    return (min(timing[0] for timing in timings), min(timing[1] for timing in timings)), timings[-1][2]


def timed(call: Callable[[], T]) -> tuple[float, float, T]:
    """Wall seconds, CPU seconds and result of one call."""
    start_s, start_cpu_s = time.perf_counter(), time.process_time()
    result = call()
    return time.perf_counter() - start_s, time.process_time() - start_cpu_s, result


@click.command("snapshot", short_help="Measure saving and loading an engine snapshot.")
@option("--orders", type=Integer(1, 3_000_000), default=1_000_000, help="Number of resting orders.")
@json_option
def command(orders: int, as_json: bool) -> None:
    """Measure saving and loading a snapshot of an engine with a large book.

    The loaded engine must save identical bytes. The baselines are a copy and a checksum of those bytes.

    \b
    Examples:
      seriatim bench snapshot
      seriatim bench snapshot --orders 100000 --json
    """
    emit(measure(orders), as_json, "snapshots of a large book")
