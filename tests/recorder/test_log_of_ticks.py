"""Events that no command caused, and events that a command caused in other sessions."""

import time
from pathlib import Path

import numpy as np
import pytest
from click.testing import CliRunner

import seriatim
from seriatim.client import Client
from seriatim.engine import EventKind, SchedulePhase, SetPhase, TradingPhase
from seriatim.recorder.event_log import EventLog
from seriatim.schemas import Side
from seriatim.tools.main import cli
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import NO_IDLE_TICKS, SMALL_SEGMENTS, instrument, order, replayed
from tests.recorder.recorder_help import record_once, replayed_events
from tests.waiting import wait_for


def schedule_halt(operator: Client) -> None:
    """Schedule a halt as soon as possible. The node rejects a time that has passed when the command arrives."""
    for delay_ms in (500, 2_000, 10_000):
        events = operator.call(SchedulePhase(1, TradingPhase.HALT, time.time_ns() + delay_ms * 1_000_000))
        if EventKind.REJECTED not in events["kind"]:
            return
    pytest.fail("the node rejects the halt")


@pytest.fixture(scope="module")
def recorded_auction(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, int]:
    """Return a directory with `journal` and `log`, and the operator's session id. The operator ran an auction in which
    two other sessions traded, and then scheduled a halt.
    """
    folder = tmp_path_factory.mktemp("auction")
    with SupervisedNode(folder / "journal", options=(*SMALL_SEGMENTS, *NO_IDLE_TICKS)) as venue:
        clients = [Client(venue.client_config()) for _ in range(3)]
        for client in clients:
            client.connect()
        operator, buyer, seller = clients
        operator.call(instrument())
        operator.call(SetPhase(TradingPhase.OPENING_AUCTION, 1))
        buyer.call(order(1))
        seller.call(order(1, Side.SELL))
        operator.call(SetPhase(TradingPhase.CONTINUOUS, 1))
        wait_for(lambda: buyer.poll()["kind"].tolist() == [EventKind.FILLED])
        schedule_halt(operator)
        wait_for(lambda: 0 in replayed_events(folder / "journal")["session"])  # sending an order would trigger the halt
        assert not len(operator.poll())
        session = operator.session
        for client in clients:
            client.close()
        state = venue.stop()
    assert state["state_hash"] == replayed(folder / "journal").as_dict()["state_hash"]
    record_once(folder / "journal", folder / "log")
    return folder, session


def test_events_in_other_sessions_are_found_by_the_command_and_have_no_number(
    recorded_auction: tuple[Path, int],
):
    folder, session = recorded_auction
    with EventLog(folder / "log") as log:
        rows = log.of_command(session, 3).rows
        assert rows["kind"].tolist() == [EventKind.UNCROSSED, EventKind.FILLED, EventKind.PHASE_CHANGED]
        assert rows["number"].tolist() == [3, 0, 3]
        assert rows["session"].tolist() == [session, session + 1, session]
        assert not len(log.of_command(session, 0))


def test_a_scheduled_event_has_no_session_and_no_number(recorded_auction: tuple[Path, int]):
    folder, _ = recorded_auction
    with (
        EventLog(folder / "log") as log,
        seriatim.follow(1, "events", journal=folder / "journal") as from_journal,
        seriatim.follow(1, "events", log=folder / "log") as from_log,
    ):
        rows = np.concatenate([batch.rows for batch in log.range(1, log.next_seq)])
        for follower in (from_journal, from_log):
            batches = []
            while follower.next_seq < log.next_seq:
                if (batch := follower.poll()) is not None:
                    batches.append(batch.rows.copy())
            assert np.array_equal(np.concatenate(batches), rows)
    assert np.array_equal(rows, replayed_events(folder / "journal"))
    scheduled = rows[(rows["session"] == 0)]
    assert scheduled[["kind", "number", "index"]].tolist() == [(EventKind.PHASE_CHANGED, 0, 0)]


def test_a_dump_shows_the_tick_that_caused_an_event(recorded_auction: tuple[Path, int]):
    folder, _ = recorded_auction
    result = CliRunner().invoke(cli, ["journal", "dump", str(folder / "journal"), "--events"], catch_exceptions=False)
    lines = result.stdout.splitlines()
    ticks = [position for position, line in enumerate(lines) if " Tick " in line]
    assert [lines[position + 1].split()[:2] for position in ticks] == [["→", "PhaseChanged"]]
