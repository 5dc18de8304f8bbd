"""SIGKILL at random times: acknowledged commands are journaled exactly once, and every command has one outcome."""

import random
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import numpy as np
import pytest

from seriatim._common.limits import CLIENT_LIVENESS_NS
from seriatim.client import Client
from seriatim.engine import Engine, EventKind
from seriatim.engine.reference import decode
from seriatim.errors import LogLost, LogonRefused
from seriatim.schemas import RefusalReason
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import (
    external_driver,
    flow,
    instrument,
    numbers_by_session,
    opened_epochs,
    order,
    replayed,
    send_all,
    small_node,
    stamped,
)
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

KILLS = 5
BATCH = 200
LONG_TIMEOUTS = {"client_liveness_timeout_ns": 60_000_000_000, "publication_unblock_timeout_ns": 70_000_000_000}


class Trader:
    """A client that sends batches and records the commands sent and the events received."""

    def __init__(self, client: Client, seed: int) -> None:
        self.client = client
        self.seed = seed
        self.sent: list[np.ndarray] = []
        self.received: list[np.ndarray] = []
        self.first_number = client.next_number

    def step(self) -> None:
        """Send a batch unless too many commands are in flight, then poll."""
        count = BATCH * len(self.sent)
        if self.client.next_number - self.client.answered < 2_000:
            batch = flow(self.seed + len(self.sent), BATCH, first_id=count + 1)
            assert self.client.send(batch) == BATCH
            self.sent.append(batch)
        else:
            self.client.wait(0.001)
        self.received.append(self.client.poll())

    def finish(self) -> None:
        """Poll until every command has a response."""

        def answered() -> bool:
            self.received.append(self.client.poll())
            return self.client.answered == self.client.next_number - 1

        wait_for(answered)

    def responses(self) -> np.ndarray:
        """Return the last event of each of the session's own commands, in arrival order."""
        events = np.concatenate(self.received)
        own = events[(events["session"] == self.client.session) & (events["number"] >= self.first_number)]
        return own[own["flags"] & 1 == 1]  # EventFlags.LAST


@contextmanager
def random_kills(venue: SupervisedNode, seed: int, kills: int) -> Iterator[threading.Event]:
    """Kill and restart the node at random times. Yield an event that is set after the last restart."""
    done = threading.Event()
    errors: list[BaseException] = []

    def kill() -> None:
        rng = random.Random(seed)
        try:
            for _ in range(kills):
                time.sleep(rng.uniform(0.02, 0.3))  # a random delay, not a wait for a condition
                venue.kill()
                venue.start()
        except BaseException as error:
            errors.append(error)
        finally:
            done.set()

    thread = threading.Thread(target=kill)
    thread.start()
    try:
        yield done
    finally:
        thread.join()
    assert not errors, errors


@pytest.mark.smoke
def test_every_command_has_one_outcome_however_often_the_node_is_killed(journal: Path, aeron_dir: str):
    venue = small_node(journal, aeron_dir)
    with ExitStack() as stack:
        stack.enter_context(venue)
        clients = [stack.enter_context(Client(venue.client_config())) for _ in range(2)]
        clients[0].call(instrument())
        traders = [Trader(client, seed) for client, seed in zip(clients, (100, 5_000), strict=True)]
        with random_kills(venue, seed=20_120_621, kills=KILLS) as done:
            while not done.is_set():
                for trader in traders:
                    trader.step()
            for trader in traders:
                trader.finish()
        state = venue.stop()

    # A node killed before its `OpenEpoch` is persisted has not published its epoch, so the next node reuses it.
    assert opened_epochs(journal) == list(range(1, state["epoch"] + 1))
    assert 2 <= state["epoch"] <= KILLS + 1
    commands = stamped(journal)
    numbers = numbers_by_session(commands)
    bodies = {(command.session, command.number): command.body for command in commands}
    assert len(bodies) == len(commands)
    for trader in traders:
        client, sent = trader.client, np.concatenate(trader.sent)
        last = trader.first_number + len(sent) - 1
        assert client.epoch > 1
        assert numbers[client.session] == list(range(1, last + 1))
        for number, row in enumerate(sent, trader.first_number):
            body = decode(bodies[client.session, number])
            cl_ord_id = getattr(body, "cl_ord_id", None) or getattr(body, "orig_cl_ord_id", None)
            assert cl_ord_id in (row["cl_ord_id"], row["orig_cl_ord_id"])
        responses = trader.responses()
        assert set(responses["number"].tolist()) == set(range(trader.first_number, last + 1))
        full_responses = responses[responses["kind"] != EventKind.OUTCOME]["number"]
        assert len(np.unique(full_responses)) == len(full_responses)

    replay_state = replayed(journal)
    assert replay_state.state_hash == int(state["state_hash"], 16)
    assert replay_state.outcome_hash == int(state["outcome_hash"], 16)
    engine = Engine()
    for command in commands:
        engine.execute_bytes(command.session, command.body)
    assert engine.outcome_hash == replay_state.outcome_hash


def test_a_response_sent_before_a_crash_is_sent_again_after_it(journal: Path, aeron_dir: str):
    with small_node(journal, aeron_dir) as venue, Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
        client.call(instrument())
        client.submit(order(1))
        client.submit(order(1))
        # Both commands are persisted, but the client has not read their responses.
        wait_for(lambda: len(stamped(journal)) == 3)
        venue.kill()
        venue.start()
        client.wait_all()
        assert numbers_by_session(stamped(journal)) == {client.session: [1, 2, 3]}


def test_a_client_detects_a_dead_node_by_its_silence_when_aeron_does_not(journal: Path):
    """A stream never closes if its publisher is killed mid-message, or if the driver has long timeouts."""
    with (
        external_driver(**LONG_TIMEOUTS) as driver,
        small_node(journal, driver) as venue,
        Client(venue.client_config(timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        venue.kill()
        venue.start()
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        assert client.epoch == 2


def test_a_client_with_default_settings_survives_a_node_restart(journal: Path):
    """The default timeout exceeds the failure detection time, even if the driver still considers the node alive."""
    with (
        external_driver(client_liveness_timeout_ns=CLIENT_LIVENESS_NS) as driver,
        small_node(journal, driver) as venue,
        Client(venue.client_config()) as client,
    ):
        client.call(instrument())
        venue.kill()
        venue.start()
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]


def test_a_node_that_rereads_an_old_connections_stream_does_not_stall_the_client(journal: Path):
    """The driver considers a killed node alive for a while, so the next node starts at the old subscriber position.

    It reads a stale `Connect`, to which it responds, and commands of a logon that it does not know.
    """
    with external_driver(**LONG_TIMEOUTS) as driver, small_node(journal, driver) as venue:
        venue.kill()
        venue.start()
        with Client(venue.client_config(timeout_s=5.0)) as client:
            client.call(instrument())
            send_all(client, flow(1, 300))
            venue.kill()
            venue.start()
            start_s = time.monotonic()
            assert client.call(order(90_000, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
            assert time.monotonic() - start_s < 10
            assert client.epoch == 2


def test_a_relaxed_node_reports_commands_lost_in_a_crash_and_continues(journal: Path, aeron_dir: str):
    """`relaxed` responds before persisting. Commands lost in a crash are reported, and the session continues."""
    with small_node(journal, aeron_dir, durability="relaxed") as venue:
        with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            session = client.session
            client.call(instrument())
            wait_for(lambda: len(stamped(journal)) == 1)
            commands = flow(seed=31, count=60_000)
            sent, received = 0, []
            while client.answered < 20_000:
                sent += client.send(commands[sent : sent + 500])
                received.append(client.poll())
            answered = client.answered
            venue.kill()
            venue.start()
            persisted = len(stamped(journal))
            loss_message = ""
            try:
                client.call(order(90_000, price=1))  # only this response must be from the new node
                received.append(client.poll())
            except LogLost as error:
                loss_message = str(error)
            # Commands whose responses were read only after the crash may be lost too.
            assert f"commands {persisted + 1} to " in loss_message if loss_message else answered <= persisted
        with Client(venue.client_config(), session=session) as client:
            assert client.next_number >= persisted + 1
            assert client.call(order(100_000, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
            send_all(client, flow(seed=32, count=1_000, first_id=200_000))
        state = venue.stop()
    assert state["epoch"] == 2
    seqs = {command.number: command.seq for command in stamped(journal) if command.session == session}
    assert list(seqs) == list(range(1, len(seqs) + 1))
    events = np.concatenate(received)
    responses = events[(events["number"] > 0) & ((events["number"] <= persisted) | (not loss_message))]
    assert {int(event["number"]): int(event["seq"]) for event in responses}.items() <= seqs.items()
    replay_state = replayed(journal)
    assert replay_state.state_hash == int(state["state_hash"], 16)


def test_a_session_unknown_to_the_new_node_is_refused_at_once(tmp_path: Path):
    """A node on a different journal will never know the session, so the client must not retry."""
    with (
        external_driver() as driver,
        small_node(tmp_path / "one", driver) as first,
        Client(first.client_config(timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        first.kill()
        with small_node(tmp_path / "other", driver):
            start_s = time.monotonic()
            with pytest.raises(LogonRefused) as refused:
                wait_for(lambda: len(client.poll()))
            assert refused.value.reason is RefusalReason.UNKNOWN_SESSION
            assert time.monotonic() - start_s < client.config.reconnect_s / 2


def test_startup_logs_whether_the_previous_node_was_killed(journal: Path):
    def unclean_stop_warnings() -> int:
        return sum("unclean shutdown" in line for line in venue.log)

    with small_node(journal) as venue:
        venue.stop()
        venue.start()
        assert unclean_stop_warnings() == 0
        venue.kill()
        venue.start()
        assert unclean_stop_warnings() == 1
