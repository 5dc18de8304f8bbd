"""Scaling curves of the engine: cost per operation by resting orders, by instruments, and with mostly cancels."""

import statistics
import time
from collections.abc import Callable, Iterator
from decimal import Decimal

import numpy as np
from numpy.typing import NDArray

from seriatim.engine import COMMAND, CommandKind, Engine, InstrumentDefined, Side
from seriatim.tools.bench import engine_flow
from seriatim.tools.synthetic import limit_orders

RESTING = (10, 100, 1_000, 10_000, 100_000, 1_000_000)
INSTRUMENTS = (1, 100, 10_000)
CANCEL_HEAVY = (10_000, 100_000, 1_000_000)
OPERATIONS = 500_000
RUNS = 5
CAPACITY = 1_000_000
"""Preallocated order capacity for the runs with many instruments."""
WARM_UP_OPERATIONS = 100
"""Warm-up operations per instrument."""

Cost = Callable[[], float]
"""Runs one measurement on a new engine and returns the nanoseconds per operation."""


def new_engine(instruments: int = 1, room: int = 0) -> Engine:
    """A new engine with instruments 1 to `instruments` and preallocated order capacity."""
    engine = Engine(room=room)
    for instrument in range(1, instruments + 1):
        (response,) = engine.define_instrument(
            instrument, f"FLOW{instrument}", tick_size=Decimal("0.01"), lot_size=Decimal(1)
        )
        assert isinstance(response, InstrumentDefined), response
    return engine


def curves(flow: NDArray[np.void], deadline: float, step: Callable[[], None]) -> dict[str, dict[str, float]]:
    """Measure all curves: nanoseconds per operation at each point, and its ratio to the first point.

    Each point is the median of up to `RUNS` runs, fewer as the monotonic `deadline` approaches.
    """
    parts: list[tuple[str, int, Callable[[], Cost]]] = [
        *(("resting_orders", count, lambda count=count: resting(count)) for count in RESTING),
        *(("instruments", count, lambda count=count: instruments(flow, count)) for count in INSTRUMENTS),
        *(("cancel_heavy", count, lambda count=count: cancel_heavy(count)) for count in CANCEL_HEAVY),
    ]
    costs: dict[str, dict[str, float]] = {}
    for done, (name, count, prepare) in enumerate(parts):
        now = time.monotonic()
        point_deadline = now + (deadline - now) / (len(parts) - done)
        costs.setdefault(f"{name}_ns", {})[str(count)] = round(
            statistics.median(repeated(prepare(), point_deadline)), 1
        )
        step()
    ratios = {
        name.replace("_ns", "_ratio"): {
            count: round(cost / next(iter(curve.values())), 2) for count, cost in curve.items()
        }
        for name, curve in costs.items()
    }
    return costs | ratios


def repeated(cost: Cost, deadline: float) -> Iterator[float]:
    """Yield 1 to `RUNS` measurements, stopping early if the next one would end after `deadline`."""
    for _ in range(RUNS):
        start = time.monotonic()
        yield cost()
        if 2 * time.monotonic() - start > deadline:
            return


def resting(count: int) -> Cost:
    """With `count` orders on 2,000 levels, alternately cancel a random one and add a new one."""
    return _with_book(count, cancels=np.tile([True, False], OPERATIONS // 2))


def cancel_heavy(count: int) -> Cost:
    """With `count` orders on 2,000 levels, cancel nine random orders for each new one.

    The book shrinks, so the number of operations is at most `count`.
    """
    return _with_book(count, cancels=np.arange(min(count, OPERATIONS)) % 10 != 9)


def _with_book(count: int, cancels: NDArray[np.bool_]) -> Cost:
    rng = np.random.default_rng(count)
    orders = _passive(rng, count + int((~cancels).sum()))
    operations = np.zeros(len(cancels), COMMAND)
    operations["kind"], operations["session"] = CommandKind.CANCEL_ORDER, engine_flow.SESSION
    operations[~cancels] = orders[count:]
    live, newest, cancelled_ids = list(range(1, count + 1)), count, []
    draws = rng.random(len(cancels)).tolist()
    for cancel, draw in zip(cancels.tolist(), draws, strict=True):
        if cancel:
            index = int(draw * len(live))
            live[index], live[-1] = live[-1], live[index]
            cancelled_ids.append(live.pop())
        else:
            newest += 1
            live.append(newest)
    operations["orig_cl_ord_id"][cancels] = cancelled_ids

    def cost() -> float:
        engine = new_engine()
        engine.measure(orders[:count])
        return engine.measure(operations)[0] / len(operations)

    return cost


def _passive(rng: np.random.Generator, count: int) -> NDArray[np.void]:
    """Limit orders with ids from 1 that do not trade, on 1,000 levels of each side."""
    orders = limit_orders(count, instrument=engine_flow.INSTRUMENT)
    orders["session"] = engine_flow.SESSION
    buys, distance = rng.random(count) < 0.5, rng.integers(1, 1_001, count)
    orders["side"] = np.where(buys, Side.BUY, Side.SELL)
    orders["price"] = np.where(buys, 100_000 - distance, 100_000 + distance)
    orders["quantity"] = rng.integers(1, 101, count)
    return orders


def instruments(flow: NDArray[np.void], count: int) -> Cost:
    """Run the published flow in each of `count` instruments, interleaved at random.

    Consecutive operations rarely share a book, and the total number of resting orders grows with `count`.
    """
    timed_count = min(OPERATIONS // count, len(flow) - WARM_UP_OPERATIONS)
    warm_up = interleave(flow[:WARM_UP_OPERATIONS], np.repeat(np.arange(count), WARM_UP_OPERATIONS))
    schedule = np.random.default_rng(count).permutation(np.repeat(np.arange(count), timed_count))
    operations = interleave(flow[WARM_UP_OPERATIONS : WARM_UP_OPERATIONS + timed_count], schedule)

    def cost() -> float:
        engine = new_engine(count, CAPACITY)
        engine.measure(warm_up)
        return engine.measure(operations)[0] / len(operations)

    return cost


def interleave(flow: NDArray[np.void], schedule: NDArray[np.int64]) -> NDArray[np.void]:
    """Interleave one copy of `flow` per instrument. `schedule` lists each 0-based instrument `len(flow)` times."""
    flow_index = np.empty(len(schedule), np.int64)
    flow_index[np.argsort(schedule, kind="stable")] = np.tile(np.arange(len(flow)), len(schedule) // max(1, len(flow)))
    rows, id_stride = flow[flow_index], np.uint64(engine_flow.OPERATIONS)
    rows["instrument"] = schedule + 1
    for name in ("cl_ord_id", "orig_cl_ord_id"):
        rows[name] += schedule.astype(np.uint64) * id_stride
    return rows
