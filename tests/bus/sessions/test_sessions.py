"""Session ownership, outcome queries and session expiry, with real clients, nodes and crashes."""

import threading
from collections.abc import Callable, Iterable
from itertools import count
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.config import IPC
from seriatim.engine import EventKind
from seriatim.errors import Disconnected, LogonRefused, OutcomeForgotten, OutcomeUnknown, SeriatimError, SessionExpired
from seriatim.journal import JournalReader
from seriatim.schemas import (
    CloseSession,
    Command,
    NewOrder,
    Outcome,
    OutcomeKind,
    QueryOutcome,
    RefusalReason,
    RejectReason,
    SessionEnd,
    decode,
)
from seriatim.venue.supervisor.helpers import free_port, freeze
from seriatim.venue.supervisor.node import UDP_INGRESS, SupervisedNode
from tests.bus.bus_help import (
    SMALL_SEGMENTS,
    flow,
    instrument,
    numbers_by_session,
    opened_epochs,
    order,
    popen,
    replayed,
    small_node,
    stamped,
    suspended,
)
from tests.bus.failing_disk import failing_disk
from tests.bus.raw_connection import frame, raw_connections
from tests.refusals import has_reason
from tests.waiting import TIMEOUT_S, wait_for


def test_an_outcome_has_the_commands_log_position_and_result(client: Client):
    accepted = client.call(order(1, price=40))
    outcome = client.outcome(1)
    assert (outcome.executed, outcome.number, outcome.cl_ord_id, outcome.reason) == (True, 1, 1, None)
    assert (outcome.seq, outcome.time_ns) == (accepted["seq"][0], accepted["time_ns"][0])
    assert (outcome.order_id, outcome.events) == (accepted["order_id"][0], len(accepted))
    client.call(order(2, price=0))
    assert client.outcome(2).reason is RejectReason.INVALID_PRICE


def test_querying_a_command_in_flight_waits_for_it_and_keeps_other_events(client: Client):
    client.send(flow(seed=51, count=1_000))
    outcome = client.outcome(1_000)
    assert outcome.executed
    events = np.concatenate((client.poll(), client.wait_all()))
    own = events[(events["number"] > 0) & (events["flags"] & 1 == 1)]  # EventFlags.LAST
    assert own["number"].tolist() == list(range(1, 1_001))


def test_an_acknowledged_outcome_is_forgotten_and_an_unused_number_is_a_value_error(client: Client):
    client.call(order(1, price=41))
    client.call(order(2, price=41))
    hint = rf"command 1 of session .* event log of a recorder .*\.of_command\({client.session}, 1\)"
    with pytest.raises(OutcomeForgotten, match=hint):
        client.outcome(1)
    for number in (0, 3):
        with pytest.raises(ValueError, match=f"command number {number}"):
            client.outcome(number)
    assert client.call(order(3, price=41))["number"].tolist() == [3]


def test_a_command_without_a_response_is_unknown_until_its_outcome_is_queried(venue: SupervisedNode):
    # The timeouts must end well before the client considers the suspended node dead.
    with Client(venue.client_config(timeout_s=2.0)) as client:
        client.call(order(1, price=42))
        with suspended(venue):
            with pytest.raises(OutcomeUnknown, match=r"2 to 2 .*outcome") as unknown:
                client.call(order(2, price=42))
            assert (unknown.value.session, unknown.value.first, unknown.value.last) == (client.session, 2, 2)
            with pytest.raises(OutcomeUnknown, match="outcome of command 2"):
                client.outcome(2, timeout_s=0.1)
        outcome = client.outcome(2, timeout_s=TIMEOUT_S)
        assert (outcome.executed, outcome.cl_ord_id) == (True, 2)
        assert client.answered == 2


@pytest.mark.system
def test_commands_stay_unknown_while_the_node_is_down(journal: Path, aeron_dir: str):
    with small_node(journal, aeron_dir) as venue, Client(venue.client_config(reconnect_s=5.0)) as client:
        client.call(instrument())
        freeze(popen(venue))
        client.submit(order(1))
        venue.kill()
        with pytest.raises(OutcomeUnknown, match=r"2 to 2 .* could not reconnect"):
            wait_for(lambda: len(client.poll()))
        venue.start()
        assert client.outcome(2, timeout_s=TIMEOUT_S).executed
        assert client.call(order(2))["kind"].tolist() == [EventKind.ACCEPTED]


def test_a_number_closed_by_a_query_is_never_executed_but_the_next_one_is(venue: SupervisedNode):
    with raw_connections(venue.aeron_dir) as open_raw:
        raw = open_raw()
        opened = raw.log_on()
        query = QueryOutcome(number=1).encode()
        raw.send(frame(opened, 0, query))
        closed = raw.receive(Outcome)
        assert closed.kind is OutcomeKind.NOT_EXECUTED
        late, following = bytes(order(1, price=43)), bytes(order(2, price=43))
        raw.send(frame(opened, 1, late))
        assert raw.receive(Outcome).kind is OutcomeKind.NOT_EXECUTED
        raw.send(frame(opened, 2, following))
        raw.send(frame(opened, 0, QueryOutcome(number=2).encode()))
        assert raw.receive(Outcome).kind is OutcomeKind.ACCEPTED
        raw.send(frame(opened, 3, bytes(order(3, price=43)), acked_through=3))
        assert raw.refusal().reason is RefusalReason.BAD_FRAME
    numbers = [command.number for command in stamped(venue.journal) if command.session == opened.session]
    assert numbers == [0, 2, 0], "both queries and the second command"


@pytest.mark.system
@pytest.mark.parametrize("channel", ["ipc", "udp"])
def test_the_last_client_to_claim_a_session_wins_and_the_other_stays_disconnected(
    channel: str, journal: Path, aeron_dir: str
):
    ingress = IPC if channel == "ipc" else UDP_INGRESS.format(port=free_port())
    venue = small_node(journal, aeron_dir, ingress=ingress)
    results: dict[str, BaseException | None] = {}
    has_traded = {"first": threading.Event(), "second": threading.Event()}

    def trade(name: str, session: int, price: int, cl_ord_ids: Iterable[int]) -> None:
        try:
            with Client(venue.client_config(timeout_s=TIMEOUT_S), session=session) as client:
                for cl_ord_id in cl_ord_ids:
                    client.call(order(cl_ord_id, price=price))
                    has_traded[name].set()
            results[name] = None
        except SeriatimError as error:
            results[name] = error

    with venue:
        with Client(venue.client_config()) as client:
            session = client.session
            client.call(instrument())
        first = threading.Thread(target=trade, args=("first", session, 44, count(1_000)))  # until it is replaced
        second = threading.Thread(target=trade, args=("second", session, 45, range(1, 301)))
        first.start()
        assert has_traded["first"].wait(TIMEOUT_S)
        second.start()
        first.join(TIMEOUT_S)
        second.join(TIMEOUT_S)
        assert isinstance(results["first"], Disconnected)
        assert "logged on elsewhere" in str(results["first"])
        assert results["second"] is None
        venue.stop()
    commands = stamped(journal)
    assert numbers_by_session(commands)[session] == list(range(1, len(commands) + 1))
    prices = [NewOrder.wrap(command.body).price or 0 for command in commands[1:]]
    assert prices == sorted(prices), "no command of the first client follows one of the second"
    assert prices.count(45) == 300


@pytest.mark.system
@pytest.mark.parametrize("channel", ["ipc", "udp"])
@pytest.mark.parametrize("loser_first", [True, False])
def test_a_client_replaced_without_notice_does_not_reclaim_the_session_after_a_crash(
    channel: str, loser_first: bool, journal: Path, aeron_dir: str
):
    ingress = IPC if channel == "ipc" else UDP_INGRESS.format(port=free_port())
    venue = small_node(journal, aeron_dir, ingress=ingress)

    def assert_replaced(client: Client) -> None:
        for operation in (client.poll, lambda: client.call(order(9))):
            with pytest.raises(Disconnected, match="logged on elsewhere"):
                wait_for(lambda: len(operation()))  # noqa: B023

    with venue, Client(venue.client_config(timeout_s=TIMEOUT_S)) as loser:
        loser.call(instrument())
        with Client(venue.client_config(timeout_s=TIMEOUT_S), session=loser.session) as winner:
            venue.kill()
            venue.start()
            steps: list[Callable[[], object]] = [lambda: assert_replaced(loser), lambda: winner.call(order(1))]
            for step in steps if loser_first else reversed(steps):
                step()
            assert winner.call(order(2))["number"].tolist() == [3]
            assert_replaced(loser)
            assert winner.call(order(3))["number"].tolist() == [4]


def closed_sessions(journal: Path) -> list[tuple[int, SessionEnd]]:
    """Return the session and reason of each `CloseSession` in the log."""
    closes = []
    with JournalReader(journal) as reader:
        for block in reader:
            for sequenced in block.frames():
                body = bytes(sequenced.body)
                header = Command.wrap(body)
                if header.session:
                    continue
                command = decode(body, header.encoded_length)
                if isinstance(command, CloseSession):
                    closes.append((command.session, command.end))
    return closes


@pytest.mark.system
def test_an_idle_session_expires_and_a_later_logon_reports_it(journal: Path):
    with SupervisedNode(journal, options=(*SMALL_SEGMENTS, "--session-expiry", "1")) as venue:
        with Client(venue.client_config()) as resting, Client(venue.client_config()) as idle:
            resting.call(instrument())
            resting.call(order(1))
            sessions = (resting.session, idle.session)
        wait_for(lambda: (sessions[1], SessionEnd.EXPIRED) in closed_sessions(journal))
        with pytest.raises(SessionExpired, match="log on with session 0") as expired:
            Client(venue.client_config(), session=sessions[1]).connect()
        assert expired.value.reason is RefusalReason.SESSION_EXPIRED
        assert isinstance(expired.value, LogonRefused)
        with Client(venue.client_config(), session=sessions[0]) as resumed, Client(venue.client_config()) as fresh:
            assert resumed.next_number == 3, "a session with an order in the book stays"
            assert fresh.session == sessions[1] + 1
        state = venue.stop()
    assert (sessions[0], SessionEnd.EXPIRED) not in closed_sessions(journal)
    assert replayed(journal).state_hash == int(state["state_hash"], 16)


@pytest.mark.system
def test_a_session_id_lost_in_a_relaxed_crash_is_not_reused(journal: Path, aeron_dir: str):
    hang_trigger = journal.with_name("hang")
    venue = small_node(journal, aeron_dir, durability="relaxed", environment=failing_disk(journal, hang_trigger))
    session_ids: list[int] = []
    with venue:
        for epoch in (1, 2):
            wait_for(lambda epoch=epoch: epoch in opened_epochs(journal))
            hang_trigger.touch()
            with Client(venue.client_config()) as client:
                session_ids.append(client.session)
                venue.kill()
                hang_trigger.unlink()
                venue.start()
                assert replayed(journal).sessions == 0, "the logon was not persisted"
                with pytest.raises(LogonRefused, check=has_reason(RefusalReason.UNKNOWN_SESSION)):
                    wait_for(lambda: len(client.poll()))
        with Client(venue.client_config()) as client:
            session_ids.append(client.session)
            client.call(instrument())
        venue.stop()
    assert len(set(session_ids)) == len(session_ids), session_ids
