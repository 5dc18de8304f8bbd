"""The demo's steps, failover and statistics, without processes."""

import time
from io import StringIO
from pathlib import Path
from threading import Event
from unittest.mock import Mock

import numpy as np
import pytest
from rich.console import Console

from seriatim.engine import LEVEL
from seriatim.tools.demo import book, steps
from seriatim.tools.demo.failover import DOWNTIME_S, Failover, longest_wait_ms
from seriatim.tools.demo.stats import STATS, Interval, record_response
from seriatim.tools.demo.table import PLAIN_HEADER, NodeStatus, plain_line, render
from seriatim.tools.demo.trader import DemoTrader
from seriatim.tools.demo.trading import watch
from tests.waiting import wait_for

MS = 1_000_000


def member(member_id: int, seq: int = 0) -> Mock:
    return Mock(id=member_id, **{"counters.return_value": {"executed seq": seq}})


def test_the_leader_is_killed_when_due_and_restarted_after_the_traders_have_resumed():
    stats, old, new = np.zeros(2, STATS), member(1, seq=10), member(2, seq=500)
    cluster = Mock(**{"current_leader.return_value": old})
    failover = Failover(cluster, stats, kill_at_s=10)
    assert failover.advance(9.9) is None
    assert failover.advance(10)
    old.kill.assert_called_once()
    assert failover.down == [old]

    cluster.current_leader.return_value = new
    for row, wait_ms in enumerate((120, 80)):
        assert failover.advance(100) is None
        sent_at_ns = time.monotonic_ns()
        record_response(stats[row : row + 1], 1, sent_at_ns, sent_at_ns + wait_ms * MS)
    assert "120 ms" in str(failover.advance(100))
    assert failover.advance(100) is None
    assert failover.advance(100 + DOWNTIME_S)
    old.spawn.assert_called_once()
    assert failover.down == []

    assert [failover.advance(200), failover.advance(200)] == [None, None]
    old.counters.return_value = {"executed seq": 500}
    assert failover.advance(200)
    new.kill.assert_not_called()


def test_the_wait_is_the_highest_latency_from_the_kill_to_the_first_response_to_a_later_order():
    stats = np.zeros(1, STATS)
    record_response(stats, 1, 0, 900 * MS)
    stats["is_kill_begun"] = True
    record_response(stats, 1, 1_000 * MS, 1_001 * MS)  # the leader still lives
    stats["killed_at_ns"] = 1_010 * MS
    record_response(stats, 1, 1_005 * MS, 1_205 * MS)
    assert longest_wait_ms(stats) is None
    record_response(stats, 1, 1_015 * MS, 1_206 * MS)
    record_response(stats, 1, 2_000 * MS, 2_900 * MS)
    assert longest_wait_ms(stats) == 200


def test_the_demo_kills_a_leader_that_is_elected_only_after_the_time_is_up():
    stats, leader = np.zeros(1, STATS), member(1)
    leader.kill.side_effect = lambda: stats["has_resumed"].fill(True)
    failover = Failover(Mock(**{"current_leader.side_effect": [None, None, leader, member(2)]}), stats, 0)
    watch(Mock(), Mock(stats=stats), failover, seconds=0.01, steps=Mock(), view=Mock(), stopped=Event())
    assert (failover.killed, failover.is_over) == (leader, True)


def test_an_interval_has_only_its_own_rates_and_latencies():
    stats = np.zeros(1, STATS)
    record_response(stats, 1_000, 0, 500 * MS)
    before = stats.copy()
    record_response(stats, 100, 0, 2 * MS)
    interval = Interval.between(before, stats, seconds=2)
    assert (interval.totals["answered"], interval.rates["answered"]) == (1_100, 50)
    assert interval.latency_us["max"] == pytest.approx(2_000, rel=0.04)


def test_a_trader_sends_a_rate_that_is_no_multiple_of_its_batches():
    stats, client = np.zeros(1, STATS), Mock(window=1_000, next_number=2, answered=0, send=len, poll=list)
    trader = DemoTrader(client, stats, seed=0, instruments=1, rate=150)
    for _ in range(trader.batches_per_s):
        trader.duty_cycle()
    assert stats["sent"] == 150


@pytest.mark.parametrize(("seq", "read_s_max"), [(5, 60.0), (2**62, 0.01)], ids=["position", "time"])
def test_the_book_does_not_wait_for_the_end_of_a_growing_journal(
    seq: int, read_s_max: float, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    def next_run() -> Mock:
        assert reader.run.call_count < min(seq + 1, 10_000), "it reads beyond its bound"
        return Mock(**{"end.next_seq": reader.run.call_count + 1})

    reader = Mock(**{"run.side_effect": next_run})
    monkeypatch.setattr(book, "JournalReader", lambda _: reader)
    monkeypatch.setattr(book, "Replica", Mock)
    monkeypatch.setattr(book, "READ_S_MAX", read_s_max)
    book.BookFollower(tmp_path).advance_to(seq)


def test_a_long_step_keeps_reporting_in_a_pipe(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(steps, "REMINDER_S", 0.001)
    output = StringIO()
    with steps.Steps(Console(file=output, force_terminal=False)).step("Starting"):
        assert output.getvalue().startswith("Starting")
        wait_for(lambda: output.getvalue().count("\n") > 2)


def test_the_pages_address_reaches_standard_error_when_the_output_is_json(capsys: pytest.CaptureFixture[str]):
    quiet = steps.Steps(Console(quiet=True))
    quiet.print("a step")
    quiet.print_always("the address")
    assert capsys.readouterr() == ("", "the address\n")


def test_the_statistics_fit_80_columns_and_24_lines_under_any_load():
    before, after, levels = np.zeros(1, STATS), np.zeros(1, STATS), np.zeros(book.DEPTH, LEVEL)
    record_response(after, 999_999_999, 0, 30_000 * MS)
    after["sent"] = after["fills"] = after["answered"]
    levels["price"], levels["quantity"] = 10_000, 999_999
    interval, output = Interval.between(before, after, seconds=200), StringIO()
    nodes = [NodeStatus(f"member {member_id}", "follower", 999_999_999) for member_id in range(1, 6)]
    Console(file=output, width=80).print(render(interval, nodes, book.TopOfBook(levels, levels), left_s=600))
    lines = output.getvalue().splitlines()
    assert "book of OAK" in lines[0]
    assert len(lines) < 24
    assert "…" not in output.getvalue()
    assert len(plain_line(interval, 600)) == len(PLAIN_HEADER) <= 80
