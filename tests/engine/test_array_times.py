"""Command arrays with one time per row, as in a backtest."""

import numpy as np
import pytest

from seriatim.engine import (
    EVENT,
    ArrayError,
    Engine,
    NewOrder,
    SchedulePhase,
    TimeInForce,
    TradingPhase,
    command_row,
    events_of,
)
from tests.engine.orders import BUY, ME, OTHER, SELL
from tests.engine.plain_flows import new_engine, random_flow, terms

STEP_NS = 1_000


def engine_with_timers() -> Engine:
    """Return an engine with expiries and phase changes spread over the duration of the flow."""
    engine = new_engine()
    for number in range(1, 200):
        expiry_fields = {"time_in_force": TimeInForce.GOOD_TILL_DATE, "expire_time_ns": number * 7_700}
        engine.apply(
            OTHER, NewOrder(10**6 + number, 1 + number % 2, BUY if number % 3 else SELL, 5, 100, **expiry_fields)
        )
    for number, phase in enumerate((TradingPhase.OPENING_AUCTION, TradingPhase.CONTINUOUS) * 5, 1):
        engine.apply(ME, SchedulePhase(1, phase, number * 100_003))
    return engine


@pytest.mark.parametrize("capacity", [None, 1, 7])
def test_each_row_executes_at_its_time_after_the_work_due_by_then(capacity):
    flow = random_flow(seed=4, count=1_500)
    times_ns = np.arange(len(flow)) * STEP_NS
    one_by_one, batched = engine_with_timers(), engine_with_timers()
    expected, event_times_ns = [], []
    for time_ns, (session, command) in zip(times_ns.tolist(), flow, strict=True):
        while (due_ns := one_by_one.next_due) is not None and due_ns <= time_ns:
            expected += one_by_one.tick(due_ns)
            event_times_ns += [due_ns] * (len(expected) - len(event_times_ns))
        expected += one_by_one.apply(session, command, time_ns)
        event_times_ns += [time_ns] * (len(expected) - len(event_times_ns))
    commands = np.concatenate([command_row(session, command) for session, command in flow])
    rows = batched.apply_array(commands, None if capacity is None else np.empty(capacity, EVENT), time_ns=times_ns)
    assert events_of(rows, terms) == expected
    assert rows["time_ns"].tolist() == event_times_ns
    assert len(set(event_times_ns) - set(times_ns.tolist())) > 50, "work was due between rows"
    assert batched.snapshot() == one_by_one.snapshot()


def test_times_may_be_datetime64():
    times = np.array(["2026-01-05T09:30:00.000001", "2026-01-05T09:30:01"], "datetime64[us]")
    rows = new_engine().apply_array(
        np.concatenate([command_row(ME, NewOrder(number, 1, BUY, 1, 100)) for number in (1, 2)]), time_ns=times
    )
    assert rows["time_ns"].astype("datetime64[ns]").tolist() == times.astype("datetime64[ns]").tolist()


@pytest.mark.parametrize(
    "times", [[1], [1, 2, 3], [1.5, 2.5], [[1, 2]], ["x", "y"], np.array(["NaT", "NaT"], "datetime64[ns]"), [2**63, 1]]
)
def test_invalid_row_times_are_refused_and_nothing_is_executed(times):
    engine = new_engine()
    commands = np.concatenate([command_row(ME, NewOrder(number, 1, BUY, 1, 100)) for number in (1, 2)])
    with pytest.raises(ArrayError, match=r"datetime64.* 2 rows"):
        engine.apply_array(commands, time_ns=times)
    assert engine.live_orders == 0
