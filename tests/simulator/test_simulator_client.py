"""A simulated client has the interface and the behaviour of a real one."""

import inspect
import subprocess
import sys
from typing import Any

import pytest

from seriatim import engine
from seriatim.client import Client
from seriatim.client._commands import POLL_LIMIT_MAX
from seriatim.engine import EventKind, NewOrder
from seriatim.errors import (
    ConfigError,
    Disconnected,
    LogonRefused,
    NoAnswer,
    NoRecorder,
    OutcomeForgotten,
    SeriatimError,
)
from seriatim.marketdata import UpdateKind
from seriatim.schemas import (
    CancelOrder,
    Decimal,
    DefineInstrument,
    MissedReason,
    OrdType,
    RefusalReason,
    RejectReason,
    Side,
    TimeInForce,
)
from seriatim.simulator import SimulatedClient, SimulatedVenue
from tests.refusals import has_reason
from tests.waiting import TIMEOUT_S

ONE = Decimal(mantissa=1, exponent=0)
TERMS = DefineInstrument(instrument=9, symbol="SIM", tick_size=ONE, lot_size=ONE)


@pytest.fixture(autouse=True)
def _default_liveness(monkeypatch: pytest.MonkeyPatch) -> None:
    """A loaded machine may stall a process for longer than the short timeout of `node_process`."""
    monkeypatch.setattr("seriatim.tools.testing.node_process.LIVENESS_S", 5.0)


def order(cl_ord_id: int) -> NewOrder:
    return NewOrder(cl_ord_id, 9, Side.BUY, 5, 100, OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL, account=1)


def quiet_venue() -> SimulatedVenue:
    return SimulatedVenue(seed=7, faults=(), clients=0)


def ended_client() -> SimulatedClient:
    with quiet_venue() as venue:
        return venue.client()


@pytest.mark.parametrize(
    "use",
    [
        lambda client: client.poll(),
        lambda client: client.answered,
        lambda client: client.session,
        lambda client: client.submit(TERMS),
        lambda client: client.outcome(1),
        lambda client: client.venue.run(100),
        lambda client: client.venue.crash(),
        lambda client: client.venue.check(),
        lambda client: client.venue.client(),
        lambda client: client.venue.order,
        lambda client: client.venue.now_ns,
        lambda client: client.venue.__enter__(),
    ],
)
def test_using_an_ended_venue_raises(use: Any):
    with pytest.raises(SeriatimError, match="this venue has ended"):
        use(ended_client())


def test_a_client_may_be_closed_after_its_venue():
    client = ended_client()
    client.close()
    client.venue.__exit__()


def test_the_client_method_accepts_every_argument_of_a_real_client():
    real, simulated = inspect.signature(Client).parameters, inspect.signature(SimulatedVenue.client).parameters
    assert [name for name in real if real[name] != simulated.get(name)] == ["config"]


def trade(client: Any) -> list[tuple[Any, ...]]:
    """Exercise a client as a strategy would, and return what it observed."""
    output: list[tuple[Any, ...]] = []
    with client:
        assert client.window > 0
        session, epoch, instance = client.session, client.epoch, client.instance
        assert 0 < instance < 1 << 64
        client.call(TERMS)
        client.call(order(1))
        rejected = client.submit(CancelOrder(orig_cl_ord_id=99))
        client.wait_all()
        for number in (rejected,):
            outcome = client.outcome(number)
            output.append((outcome.number, outcome.executed, outcome.cl_ord_id, outcome.events, outcome.reason))
        for number in (1, rejected + 1, 0):
            with pytest.raises((OutcomeForgotten, ValueError)) as error:
                client.outcome(number)
            output.append((error.type,))
    with pytest.raises(Disconnected):
        client.submit(order(2))
    with pytest.raises(Disconnected):
        client.poll()
    assert (client.session, client.epoch) == (session, epoch)
    client.connect()
    assert (client.session, client.epoch, client.instance) == (session, epoch + 1, instance)
    output.append((client.next_number, client.answered))
    client.call(order(2))
    client.close()
    client.close()
    return output


@pytest.mark.system
def test_a_strategy_observes_the_same_on_a_simulated_and_a_real_node(node_process: Any):
    with quiet_venue() as venue:
        simulated = trade(venue.client())
        assert venue.check().live_orders == 2
    assert simulated == trade(node_process.client())
    assert simulated[0] == (3, True, 99, 1, RejectReason.UNKNOWN_ORDER)


def test_events_that_arrive_while_an_outcome_is_awaited_are_kept():
    with quiet_venue() as venue, venue.client() as client:
        client.call(TERMS)
        number = client.submit(order(1))
        assert client.outcome(number).number == number
        assert number in client.poll()["number"]


@pytest.mark.parametrize("seed", range(10))
def test_a_simulated_client_lists_its_live_orders(seed: int):
    with SimulatedVenue(seed, clients=0) as venue, venue.client() as maker, venue.client() as taker:
        maker.call(TERMS)
        for cl_ord_id, price in ((1, 100), (2, 101)):
            maker.call(engine.NewOrder(cl_ord_id, 9, Side.SELL, 5, price))
            assert maker.orders().orders["cl_ord_id"].tolist() == list(range(1, cl_ord_id + 1))
        taker.call(engine.NewOrder(1, 9, Side.BUY, 7, 101))
        orders, last_event = maker.orders()
        assert orders[["cl_ord_id", "price", "quantity", "filled", "average_price"]].tolist() == [(2, 101, 5, 2, 101.0)]
        assert last_event.number == 5, "the instrument, two orders, two fills"


@pytest.mark.system
@pytest.mark.parametrize("seed", range(20))
def test_close_delivers_the_pending_commands(seed: int):
    with SimulatedVenue(seed, faults=("crash", "cut", "ghost", "twice"), clients=1) as venue:
        client = venue.client()
        client.call(TERMS)
        for batch in range(10):
            for index in range(5):
                client.submit(order(1 + 5 * batch + index))
            venue.run(seed)
            client.close()
            venue.run(10)
            client.connect()
        venue.check()
        assert len(client.orders().orders) == 50


def test_the_log_state_reports_its_last_block():
    with quiet_venue() as venue:
        client = venue.client()
        before = venue.order
        client.call(TERMS)
        after = venue.order
    assert 0 < before.index < after.index <= after.seq
    assert before.header_hash != after.header_hash != bytes(32)


@pytest.mark.parametrize(
    ("settings", "what"),
    [
        ({"faults": "crash"}, "a tuple of names"),
        ({"faults": ("meteor",)}, "no fault 'meteor'"),
        ({"seed": -1}, "seed of a simulation must be a whole number"),
        ({"seed": "x"}, "seed of a simulation must be a whole number"),
        ({"clients": 101}, "clients of a simulation must be a whole number from 0 to 100"),
        ({"clients": None}, "clients of a simulation must be a whole number"),
        ({"only_faults": [0]}, "the number of a fault"),
        ({"durability": "quorum"}, "durability must be fsync or relaxed"),
    ],
)
def test_invalid_venue_settings_are_refused(settings: dict[str, Any], what: str):
    with pytest.raises(ConfigError, match=what):
        SimulatedVenue(**settings)


@pytest.mark.parametrize("steps", [-1, 0.5, "x"])
def test_steps_must_be_a_non_negative_integer(steps: Any):
    with quiet_venue() as venue, pytest.raises(ConfigError, match=r"steps .*non-negative"):
        venue.run(steps)


@pytest.mark.system
def test_a_client_used_after_its_venue_does_not_crash_the_process():
    """Runs in a subprocess. One read of freed memory may go unnoticed, but hundreds will not."""
    program = """
from seriatim.errors import SeriatimError
from seriatim.simulator import SimulatedVenue
for seed in range(200):
    with SimulatedVenue(seed) as venue:
        client = venue.client()
    for use in (lambda: venue.run(100), client.poll, lambda: client.answered):
        try:
            use()
        except SeriatimError:
            continue
        raise SystemExit("a venue that has ended was used")
"""
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert (result.returncode, result.stderr) == (0, "")


def test_a_named_session_survives_a_crash_and_a_yielding_logon_gets_it_only_when_free():
    with quiet_venue() as venue, venue.client() as operator:
        operator.call(TERMS)
        first = venue.client(name="Zürich", on_behalf_of="desk")
        assert first.call(order(1))["kind"].tolist() == [engine.EventKind.ACCEPTED]
        assert first.call(TERMS)["reason"].tolist() == [RejectReason.NOT_ALLOWED]
        with pytest.raises(LogonRefused, check=has_reason(RefusalReason.SESSION_IN_USE)):
            venue.client(name="Zürich", on_behalf_of="desk", yields=True)
        venue.crash()
        first.wait_all()
        session = first.session
        first.close()
        resumed = venue.client(name="Zürich", on_behalf_of="desk", yields=True)
        assert resumed.session == session
        assert venue.client(name="Zürich").session != session, "session names are scoped to their user"
        venue.check()


@pytest.mark.system
def test_wait_takes_a_timeout_in_virtual_seconds_or_a_condition():
    with quiet_venue() as venue, venue.client() as client:
        start_ns = venue.now_ns
        assert not client.wait(0.01)
        assert 10_000_000 <= venue.now_ns - start_ns < 10_100_000
        client.submit(TERMS)
        assert client.wait(timeout_s=1.0)
        client.submit(order(1))
        client.wait(lambda: client.answered == 2, "no response")
        assert client.poll()["number"].tolist() == [1, 2]
        with pytest.raises(NoAnswer, match=r"seed 7.* 12\.0 virtual"):
            client.wait(condition=lambda: False, what="nothing happened")


def trade_while_away(venue: SimulatedVenue) -> dict[str, Any]:
    """Fill three orders of a client that has closed, and return the arguments that restart it."""
    with venue.client() as maker:
        maker.call(TERMS)
        for cl_ord_id in (1, 2, 3):
            maker.call(order(cl_ord_id))
        maker.poll()
    venue.client().call(NewOrder(1, 9, Side.SELL, 15, 100))
    return {"session": maker.session, "last_event": maker.last_event}


@pytest.mark.parametrize("seed", range(10))
def test_a_restarted_client_gets_the_fills_that_it_missed(seed: int):
    with SimulatedVenue(seed) as venue:
        client = venue.client(**trade_while_away(venue))
        venue.check()
        assert client.poll()[["kind", "cl_ord_id"]].tolist() == [(EventKind.FILLED, number) for number in (1, 2, 3)]
        assert client.last_event.number == 7


def test_a_long_catch_up_across_a_restart_reports_no_lost_events():
    with SimulatedVenue(faults=(), durability="relaxed") as venue:
        with venue.client() as maker:
            maker.call(TERMS)
            for cl_ord_id in range(1, 41):
                maker.call(order(cl_ord_id))
            maker.poll()
        venue.restart()
        venue.client().call(NewOrder(1, 9, Side.SELL, 5 * 40, 100))
        client = venue.client(session=maker.session, last_event=maker.last_event)
        assert venue.check().epoch == 2
        assert client.poll()[["kind", "cl_ord_id"]].tolist() == [(EventKind.FILLED, n) for n in range(1, 41)]


def test_the_largest_valid_numbers_are_accepted():
    with quiet_venue() as venue:
        assert len(venue.client(instance=2**64 - 1).poll(POLL_LIMIT_MAX)) == 0


@pytest.mark.system
def test_without_a_recorder_missed_events_are_counted():
    with quiet_venue() as venue:
        restart = trade_while_away(venue)
        venue.stop_recorder()
        client = venue.client(**restart)
        with pytest.raises(NoRecorder):
            client.orders()
        assert client.wait(TIMEOUT_S)
        missed = [(EventKind.EVENTS_MISSED, 3, MissedReason.NO_RECORDER)]
        assert client.poll()[["kind", "quantity", "reason"]].tolist() == missed
        venue.start_recorder()
        assert len(client.orders().orders) == 0


def test_a_call_survives_the_fallback_to_grpc_and_the_client_returns_to_udp():
    with quiet_venue() as venue, venue.client(fallback=True) as client:
        client.call(TERMS)
        venue.block_udp()
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        assert client.path == "grpc"
        client.call(order(2))
        venue.unblock_udp()
        venue.run_until(lambda: client.path == "udp")
        assert venue.check().live_orders == 2
        assert client.commands_by_path == {"udp": 2, "grpc": 1}


def test_a_receiver_has_the_books_and_the_trades_despite_faults():
    with SimulatedVenue(seed=3) as venue, venue.receiver() as receiver, venue.client() as client:
        for command in (TERMS, order(1), NewOrder(2, 9, Side.SELL, 2, 100, account=2)):
            client.call(command)
        updates = receiver.poll()
        assert receiver.is_current
        assert updates[updates["kind"] == UpdateKind.ORDER_EXECUTED]["quantity"].tolist() == [2]
        assert receiver.levels(9, Side.BUY)[["price", "quantity"]].tolist() == [(100, 3)]
        assert len(receiver.poll()) == 0
