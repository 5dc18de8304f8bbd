"""The benchmark runs the published flow, whose totals every correct engine reproduces."""

import json

import numpy as np
import pytest

from seriatim.engine import COMMAND, EVENT, ArrayError, Engine, EventKind, FieldOutOfRangeError
from seriatim.tools.bench import engine as bench
from seriatim.tools.bench import engine_curves, engine_flow, engine_funds
from seriatim.tools.output.labels import field_rows

pytestmark = pytest.mark.slow


@pytest.mark.soak
def test_the_published_flow_gives_the_published_totals():
    commands = engine_flow.generate(engine_flow.OPERATIONS, lambda _done: None)
    totals = bench.check_totals(commands)
    assert (totals["trades"], totals["live_orders"]) == (489_793, 3_805)


def test_every_cancel_of_the_flow_names_a_live_order():
    engine = bench.new_engine()
    events = engine.apply_array(engine_flow.generate(50_000, lambda _done: None))
    assert EventKind.REJECTED not in events["kind"]


def test_totals_that_are_wrong_stop_the_benchmark():
    flow = np.zeros(engine_flow.OPERATIONS, engine_flow.COMMAND)
    with pytest.raises(bench.TotalsMismatchError, match="489793"):
        bench.check_totals(flow)


@pytest.mark.system
def test_the_report_is_one_json_object_with_the_documented_keys(capsys, monkeypatch):
    monkeypatch.setattr(engine_curves, "RESTING", (10, 1_000))
    monkeypatch.setattr(engine_curves, "INSTRUMENTS", (1, 100))
    monkeypatch.setattr(engine_curves, "CANCEL_HEAVY", (1_000,))
    monkeypatch.setattr(engine_curves, "OPERATIONS", 2_000)
    bench.main(as_json=True, operations=20_000, seconds=1)
    report = json.loads(capsys.readouterr().out)
    assert report.pop("operations_per_second_runs")
    assert list(field_rows(report))
    assert report["operations_per_second"] > 0
    assert report["events"] > 20_000
    for name in ("operation_ns", "operation_least_ns", "clock_ns"):
        assert set(report[name]) == {"p50", "p99", "p999", "max"}
    assert report["operation_least_ns"]["p50"] >= report["clock_ns"]["p50"] > 0
    assert report["python"]["times_native_call"] > 0
    assert report["python"]["array_length"] == 10_000
    assert set(report["resting_orders_ns"]) == set(report["resting_orders_ratio"]) == {"10", "1000"}
    assert set(report["instruments_ns"]) == {"1", "100"}
    assert report["instruments_ratio"]["1"] == 1
    assert report["cancel_heavy_ns"]["1000"] > 0
    assert "peers" not in report
    assert report["machine"]["python"]


@pytest.mark.system
def test_the_funded_report_has_every_case(capsys):
    bench.compare_funded(as_json=True, operations=2_000, seconds=0)
    cases = json.loads(capsys.readouterr().out)["funded"]
    assert list(cases) == list(engine_funds.CASES)
    assert all(row["ratio"] > 0 and row["pairs"] == 2 for row in cases.values())


@pytest.mark.parametrize("has_sweeps", [False, True])
def test_the_funded_flows_pay_fees_and_get_no_reject(has_sweeps):
    case = engine_funds.Case(users=10, accounts=2, has_sweeps=has_sweeps)
    engine = Engine.load(engine_funds.snapshots_of(case)[1])
    events = engine.apply_array(engine_funds.commands_of(case, engine_flow.generate(1_000, lambda _done: None)))
    assert EventKind.REJECTED not in events["kind"]
    assert any(balance.total > 0 for balance in engine.funds().balances if balance.owner == "venue fees")


def test_a_pair_that_runs_out_of_funds_stops_the_benchmark(monkeypatch):
    monkeypatch.setattr(engine_funds, "SUPPLY", 1_000)
    monkeypatch.setattr(engine_funds, "CASES", {"1 user": engine_funds.Case(users=1)})
    with pytest.raises(engine_funds.PairMismatchError):
        engine_funds.measure(engine_flow.generate(1_000, lambda _done: None), 0, lambda: None)


def test_measuring_gives_the_same_outcome_as_applying():
    commands = engine_flow.generate(20_000, lambda _done: None)
    measured, timed, applied = bench.new_engine(), bench.new_engine(), bench.new_engine()
    each_ns = np.zeros(len(commands), np.uint32)
    _, events = measured.measure(commands)
    timed.measure(commands, each_ns)
    assert events == len(applied.apply_array(commands))
    assert measured.outcome_hash == timed.outcome_hash == applied.outcome_hash
    assert each_ns.max() > 0


def test_native_batches_give_the_same_outcome_for_any_buffer_size():
    commands = engine_flow.generate(20_000, lambda _done: None)
    applied = bench.new_engine()
    applied.apply_array(commands)
    for array_length, capacity in ((10_000, 40_000), (333, 7)):
        measured = bench.new_engine()
        assert measured.measure_arrays(commands, array_length, np.empty(capacity, EVENT)) > 0
        assert measured.outcome_hash == applied.outcome_hash


@pytest.mark.parametrize("length", [0, -1, 2**64, "x", 1.0, None])
def test_an_invalid_array_length_is_refused(length):
    with pytest.raises(FieldOutOfRangeError, match=r"'array_length'.* from 1"):
        bench.new_engine().measure_arrays(np.zeros(1, COMMAND), length, np.empty(1, EVENT))


def test_unsuitable_output_arrays_are_refused():
    commands = np.zeros(2, COMMAND)
    read_only, read_only_events = np.zeros(2, np.uint32), np.zeros(2, EVENT)
    for array in (read_only, read_only_events):
        array.flags.writeable = False
    for each_ns in (read_only, np.zeros(4, np.uint32)[::2], np.zeros(3, np.uint32)):
        with pytest.raises(ArrayError, match=r"each_ns .*contiguous"):
            bench.new_engine().measure(commands, each_ns)
    for out in (read_only_events, np.zeros(4, EVENT)[::2], np.zeros(0, EVENT)):
        with pytest.raises(ArrayError, match=r"out .*contiguous"):
            bench.new_engine().measure_arrays(commands, 1, out)
    assert not read_only.any()


def test_nine_of_ten_operations_of_a_cancel_heavy_flow_cancel_a_live_order(monkeypatch):
    events = measured_events(monkeypatch, lambda: engine_curves.cancel_heavy(1_000))
    kinds, counts = np.unique(events["kind"], return_counts=True)
    assert dict(zip(kinds.tolist(), counts.tolist(), strict=True)) == {
        EventKind.ACCEPTED: 100,
        EventKind.CANCELLED: 900,
    }


def test_every_instrument_gets_the_flow_from_its_start(monkeypatch):
    monkeypatch.setattr(engine_curves, "OPERATIONS", 5_000)
    flow = engine_flow.generate(1_000, lambda _done: None)
    events = measured_events(monkeypatch, lambda: engine_curves.instruments(flow, 50))
    single_book = bench.new_engine().apply_array(flow[: engine_curves.WARM_UP_OPERATIONS + 100])
    single_book = single_book[single_book["number"] >= engine_curves.WARM_UP_OPERATIONS]
    names = ["kind", "price", "quantity", "leaves", "contra_leaves", "side"]
    for instrument in range(1, 51):
        assert events[events["instrument"] == instrument][names].tolist() == single_book[names].tolist()


def measured_events(monkeypatch, prepare):
    """Return the events of the operations that a curve measures."""
    events = []

    def measure(engine, commands):
        events.append(engine.apply_array(commands))
        return 1, len(events[-1])

    monkeypatch.setattr(engine_curves.Engine, "measure", measure)
    prepare()()
    return events[-1]
