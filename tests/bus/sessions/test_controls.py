"""Order attributes and administrative commands over the bus: their responses and unsolicited events."""

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.engine import (
    COMMAND,
    EVENT,
    BustTrade,
    CancelOn,
    CancelReason,
    ClearSchedule,
    CommandKind,
    ConfigureSession,
    DropCopy,
    EventKind,
    MassCancel,
    MassCancelResponse,
    NewOrder,
    RiskScope,
    SchedulePhase,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    Side,
    TimeInForce,
    TradingPhase,
)
from seriatim.journal import JournalReader
from seriatim.recorder.replica import RecordingReplica
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import MID_TICKS, NO_IDLE_TICKS, instrument, order, replayed, send_all, small_node, stamped
from tests.waiting import TIMEOUT_S, wait_for

ORDERS_PER_FRAME = 256
"""Number of orders that a mass cancel examines per frame."""


def poll_until(client: Client, kind: int) -> np.ndarray:
    """Poll until an event of this kind arrives, and return all events received."""
    events = np.zeros(0, EVENT)

    def arrived() -> bool:
        nonlocal events
        events = np.concatenate((events, client.poll()))
        return bool(np.any(events["kind"] == kind))

    wait_for(arrived)
    return events


def rest_orders(client: Client, count: int) -> None:
    """Enter `count` resting orders that never trade."""
    rows = np.zeros(count, COMMAND)
    rows["kind"], rows["cl_ord_id"], rows["instrument"] = CommandKind.NEW_ORDER, np.arange(1, count + 1), 1
    rows["side"], rows["price"], rows["quantity"] = Side.BUY, MID_TICKS - 5_000, 1
    rows["ord_type"], rows["time_in_force"] = 2, TimeInForce.GOOD_TILL_CANCEL  # 2: OrdType.LIMIT
    send_all(client, rows)


def test_every_command_gets_the_expected_response_kind(client: Client):
    in_one_hour_ns = time.time_ns() + 3_600_000_000_000
    client.call(order(1))
    client.call(order(2, Side.SELL))
    expected = {
        NewOrder(3, 1, Side.BUY, 10, 9_000, display_quantity=2): EventKind.ACCEPTED_EXTENDED,
        ConfigureSession(CancelOn.LOGOFF): EventKind.ADMINISTERED,
        SetInstrumentRules(instrument=1, band_low=1): EventKind.ADMINISTERED,
        SetPhase(TradingPhase.CONTINUOUS, 1): EventKind.PHASE_CHANGED,
        SetHalt(1, on=False): EventKind.PHASE_CHANGED,
        SchedulePhase(1, TradingPhase.HALT, in_one_hour_ns): EventKind.ADMINISTERED,
        ClearSchedule(1): EventKind.ADMINISTERED,
        BustTrade(1): EventKind.TRADE_BUSTED,
        SetLimits(RiskScope.ACCOUNT, 77, open_orders_max=5): EventKind.ADMINISTERED,
        SetPosition(RiskScope.ACCOUNT, 77, 1, -5): EventKind.ADMINISTERED,
        SetKillSwitch(RiskScope.ACCOUNT, 77): EventKind.ADMINISTERED,
        MassCancel(account=0): EventKind.CANCELLED,
    }
    assert {command: client.call(command)["kind"][0] for command in expected} == expected


@pytest.mark.system
def test_an_expired_order_is_reported_unsolicited(journal: Path):
    """The node has no idle ticks, so the expiry cannot wait for one."""
    with small_node(journal, None, *NO_IDLE_TICKS) as node, Client(node.client_config(timeout_s=TIMEOUT_S)) as client:
        client.call(instrument())
        expiry_ns = time.time_ns() + 3_500_000_000
        order = NewOrder(1, 1, Side.BUY, 10, 8_000, time_in_force=TimeInForce.GOOD_TILL_DATE, expire_time_ns=expiry_ns)
        (accepted,) = client.call(order)
        (cancelled,) = poll_until(client, EventKind.CANCELLED)
        assert (cancelled["order_id"], cancelled["reason"]) == (accepted["order_id"], CancelReason.EXPIRED)
        assert (cancelled["number"], cancelled["session"]) == (0, client.session)
        assert cancelled["time_ns"] >= expiry_ns


def test_a_large_mass_cancel_is_acknowledged_at_once_and_completes_in_the_background(client: Client):
    count = 2 * ORDERS_PER_FRAME + 88
    rest_orders(client, count)
    response = client.call(MassCancel())
    assert response["kind"].tolist() == [EventKind.CANCELLED] * ORDERS_PER_FRAME + [EventKind.MASS_CANCELLED]
    assert (response["quantity"][-1], response["reason"][-1]) == (ORDERS_PER_FRAME, MassCancelResponse.ACCEPTED)
    background_events = poll_until(client, EventKind.MASS_CANCELLED)
    assert len(background_events) == count - ORDERS_PER_FRAME + 1
    assert (background_events["quantity"][-1], background_events["reason"][-1]) == (count, MassCancelResponse.COMPLETED)
    assert set(background_events["number"].tolist()) == {0}


@pytest.mark.system
def test_a_second_mass_cancel_reports_completion_after_an_interrupted_one(journal: Path):
    """The node is killed during the mass cancel, so no client is logged on to receive the remaining cancels."""
    count = 40 * ORDERS_PER_FRAME
    with SupervisedNode(journal) as venue:
        with Client(venue.client_config()) as client:
            session = client.session
            client.call(instrument())
            rest_orders(client, count)
            number = client.submit(MassCancel())
            wait_for(lambda: len(stamped(journal)) == number)
        venue.kill()
        venue.start()
        with Client(venue.client_config(), session=session) as client:
            report = client.call(MassCancel())[-1]
            while report["reason"] != MassCancelResponse.COMPLETED:
                report = poll_until(client, EventKind.MASS_CANCELLED)[-1]
        assert venue.stop()["live_orders"] == 0
    with RecordingReplica() as replica, JournalReader(journal) as reader:
        rows = np.concatenate([replica.record(block.data).events.rows.copy() for block in reader])
    cancelled, reports = (rows[rows["kind"] == kind] for kind in (EventKind.CANCELLED, EventKind.MASS_CANCELLED))
    assert len(cancelled) == count
    completed = reports[reports["reason"] == MassCancelResponse.COMPLETED]
    assert completed["quantity"].sum() == count
    assert report["seq"] in completed["seq"], "the second mass cancel's completion is in the log"


@pytest.mark.system
def test_cancel_on_disconnect_is_reported_to_drop_copy_subscribers(journal: Path):
    with small_node(journal) as venue:
        with Client(venue.client_config()) as observer:
            with Client(venue.client_config()) as trader:
                trader.call(instrument())
                trader.call(ConfigureSession(CancelOn.DISCONNECT))
                observer.call(DropCopy(trader.session))
                trader.call(order(1))
                session = trader.session
            (cancelled,) = poll_until(observer, EventKind.CANCELLED)[1:]
            assert (cancelled["session"], cancelled["reason"]) == (session, CancelReason.DISCONNECTED)
        with Client(venue.client_config(), session=session) as trader:
            trader.call(order(2))
            venue.kill()
            venue.start()
            (report,) = trader.call(MassCancel())
            assert (report["kind"], report["quantity"]) == (EventKind.MASS_CANCELLED, 0), "the restart cancelled it"
        state = venue.stop()
    assert state["state_hash"] == replayed(journal).as_dict()["state_hash"]


@pytest.mark.soak
def test_a_client_that_attaches_while_a_driver_starts_keeps_its_next_logon(tmp_path: Path):
    """The client must try just while the dead driver's files are being deleted, which takes many restarts."""

    def restart_often(index: int) -> None:
        with small_node(tmp_path / str(index)) as venue, Client(venue.client_config()) as trader:
            trader.call(instrument())
            trader.call(ConfigureSession(CancelOn.DISCONNECT))
            for number in range(1, 41):
                trader.call(order(number))
                venue.kill()
                venue.start()
                assert trader.call(MassCancel())["kind"].tolist() == [EventKind.MASS_CANCELLED]

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(restart_often, range(16)))
