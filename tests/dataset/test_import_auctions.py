"""The order and the times of the commands of an imported auction, and of a trade's unmatched lots."""

from pathlib import Path

import databento_dbn as dbn
import pytest

from tests.dataset.exchange_model import OPEN_NS, dbn_metadata, itch, itch_add, mbo
from tests.dataset.imported import Imported, steps

AT_NS = OPEN_NS + 10**9
METADATA = dbn_metadata({"OAK": [100], "ELM": [101]})


def steps_from(imported: Imported, since_ns: int = AT_NS) -> list[tuple[int, str]]:
    return [(time_ns - since_ns, step) for time_ns, step in steps(imported.journal) if time_ns >= since_ns]


def event(records: str, interleaved_ns: int | None = None) -> bytes:
    """OAK's records, such as `F B 1 100 4, C B 1 100 4`. Each is followed by one of ELM, `interleaved_ns` later."""
    parts = []
    for index, (action, side, *numbers) in enumerate(map(str.split, records.split(","))):
        parts.append(mbo(action, side, *map(int, numbers), ts_event=AT_NS))
        if interleaved_ns is not None:
            parts.append(mbo("A", "B", 50 + index, 10, 1, instrument_id=101, ts_event=AT_NS + interleaved_ns))
    return b"".join(parts)


@pytest.mark.parametrize("interleaved_ns", [None, -5, 0, 5, 10**7])
@pytest.mark.parametrize(
    "records",
    [
        "T N 0 100 4, F B 1 100 4, F A 2 100 4, C B 1 100 4, C A 2 100 4, C A 3 100 1",
        "F B 1 100 4, C B 1 100 4, F A 2 100 4, C A 2 100 4, C A 3 100 1, T N 0 100 4",
    ],
    ids=["cme", "nasdaq"],
)
def test_trading_resumes_after_a_databento_auction(tmp_path: Path, records: str, interleaved_ns: int | None):
    book = mbo("A", "B", 1, 100, 4) + mbo("A", "A", 2, 100, 4) + mbo("A", "A", 3, 100, 1)
    imported = Imported(tmp_path, METADATA + book + event(records, interleaved_ns))
    expected = ["cancel_order 3", "report_execution 1", "report_execution 2", "auction 4", "continuous"]
    assert steps_from(imported) == [(0, step) for step in expected]


def test_a_status_does_not_resume_trading_before_the_auction_of_its_timestamp(tmp_path: Path):
    halt, trading = (
        bytes(dbn.StatusMsg(1, 100, at_ns, at_ns, action=action))
        for at_ns, action in ((OPEN_NS, dbn.StatusAction.HALT), (AT_NS, dbn.StatusAction.TRADING))
    )
    imported = Imported(tmp_path, METADATA + mbo("A", "B", 1, 99, 4) + halt + trading + event("T N 0 100 7"))
    assert steps_from(imported) == [(0, "auction 7"), (0, "continuous")]


@pytest.mark.parametrize("step_ns", [0, 1])
@pytest.mark.parametrize("total_at", [0, 2])
def test_trading_resumes_after_an_itch_cross(tmp_path: Path, total_at: int, step_ns: int):
    messages = [itch("H", 1, OPEN_NS, "8s1s5x", "OAK", "Q")]
    messages += [itch_add(1, OPEN_NS, order, side, 4, "OAK", 100) for order, side in ((1, "B"), (2, "S"))]
    messages += [itch("H", 1, AT_NS, "8s1s5x", "OAK", "T")]
    cross = [(f"report_execution {order}", "C", "QIQ1sI", order, 4, 1, "N", 100) for order in (1, 2)]
    cross.insert(total_at, ("auction 4", "Q", "Q8sIQ1s", 4, "OAK", 100, 1, "H"))
    for index, (_, kind, *fields) in enumerate(cross):
        at_ns = AT_NS + index * step_ns
        messages += [itch(kind, 1, at_ns, *fields), itch_add(2, at_ns, 50 + index, "B", 1, "ELM", 10)]
    expected = [(index * step_ns, each[0]) for index, each in enumerate(cross)]
    assert steps_from(Imported(tmp_path, b"".join(messages))) == [*expected, (2 * step_ns, "continuous")]


def test_trading_resumes_after_a_lobster_cross(tmp_path: Path):
    halted = "34200,7,0,0,-1,-1\n34200,1,1,4,100,1\n34200,1,2,4,100,-1\n"
    cross = "34201,7,0,0,1,-1\n34201,4,1,4,100,1\n34201,4,2,4,100,-1\n34201,6,-1,4,100,-1\n"
    found = steps_from(Imported(tmp_path, halted + cross))
    assert found[-2:] == [(0, "auction 4"), (0, "continuous")]
    assert {(0, "report_execution 1"), (0, "report_execution 2")} < set(found)


def test_trading_resumes_after_an_auction_in_a_file_of_order_events(tmp_path: Path):
    rows = [
        "time,symbol,id,action,side,price,quantity",
        *(f"{OPEN_NS},OAK,{row}" for row in ("1,add,buy,102,4", "2,add,sell,100,4")),
        *(f"{AT_NS},{row}" for row in ("OAK,1,execute,buy,101,4", "ELM,3,add,buy,1,1", "OAK,2,execute,sell,101,4")),
    ]
    expected = ["report_execution 1", "auction 4", "report_execution 2", "continuous"]
    assert steps_from(Imported(tmp_path, "\n".join(rows) + "\n")) == [(0, step) for step in expected]


@pytest.mark.parametrize("interleaved_ns", [None, 5, 10**7])
@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ("T B 0 100 9, F A 1 100 9, M A 1 100 2", ["take 2", "iceberg 7", "new_order 1"]),
        ("T B 7 100 9, F A 1 100 2, C A 1 100 2, A B 7 100 5", ["take 2", "hidden 7", "new_order 7"]),
        ("T N 0 99 3", ["hidden 3"]),
    ],
    ids=["refill", "remainder", "hidden"],
)
def test_unmatched_lots_are_reported_at_once(
    tmp_path: Path, records: str, expected: list[str], interleaved_ns: int | None
):
    imported = Imported(tmp_path, METADATA + mbo("A", "A", 1, 100, 2) + event(records, interleaved_ns))
    assert steps_from(imported) == [(0, step) for step in expected]
