"""During a node outage a client blocks only in calls that are meant to wait, and never drops a command silently."""

import gc
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import Client, Link
from seriatim.engine import EventKind
from seriatim.errors import Disconnected, OutcomeUnknown, SessionEnded
from seriatim.schemas import Logoff
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import counters, flow, instrument, order, small_node, stamped, suspended
from tests.bus.either_client import client_class  # noqa: F401
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.fixture
def node(journal: Path, aeron_dir: str) -> Iterator[SupervisedNode]:
    with small_node(journal, aeron_dir) as node:
        yield node


def test_poll_and_wait_return_during_an_outage_and_the_client_resumes_by_itself(node: SupervisedNode):
    with Client(node.client_config(reconnect_s=600.0)) as client, Link(client.config, waits=False) as link:
        session, logged_off = link.session(), link.session()
        logged_off.call(Logoff())
        node.stop()
        wait_for(lambda: not link.is_connected)
        for _ in range(3):
            assert (len(client.poll()), client.wait(0.01)) == (0, False)
            for use in (link.ready, session.poll, lambda: session.submit(order(1))):
                with pytest.raises(Disconnected, match="does not wait"):
                    use()
        node.start()
        wait_for(lambda: (client.epoch, session.epoch) == (2, 2))
        assert link.wait_connected() == []
        with pytest.raises(SessionEnded):
            logged_off.poll()
        assert logged_off.epoch == 1


def test_an_outage_is_reported_after_reconnect_s_and_the_next_call_tries_again(node: SupervisedNode):
    with Client(node.client_config(reconnect_s=0.3)) as client:
        node.stop()
        with pytest.raises(Disconnected, match=r"session 1 .*reconnect.* 0\.3 s"):
            client.wait(TIMEOUT_S)
        node.start()

        def is_served() -> bool:
            try:
                return len(client.call(instrument())) == 1
            except Disconnected:
                return False

        wait_for(is_served)


def test_queued_commands_are_sent_in_the_background_and_close_flushes_the_rest(node: SupervisedNode):
    with Client(node.client_config(timeout_s=TIMEOUT_S)) as client:
        client.call(instrument())
        assert client.send(flow(1, 30_000)) == 30_000
        wait_for(lambda: counters(node.aeron_dir)["commands"] == 30_001)
        assert client.send(flow(2, 30_000, 30_001)) == 30_000
    node.stop()
    assert max(command.number for command in stamped(node.journal)) == 60_001
    assert client.last_event.number == 1
    assert client.poll(1)["kind"].tolist() == [EventKind.ACCEPTED], "events read during close can still be polled"


def test_the_commands_of_a_client_that_is_dropped_without_close_are_delivered(node: SupervisedNode):
    client = Client(node.client_config(timeout_s=TIMEOUT_S))
    client.connect()
    client.call(instrument())
    with suspended(node):
        assert client.send(flow(1, 60_000)) == 60_000
        del client
        gc.collect()
    wait_for(lambda: counters(node.aeron_dir)["commands"] == 60_001)
    wait_for(lambda: "seriatim-close" not in [thread.name for thread in threading.enumerate()])


def test_close_reports_unconfirmed_commands_once_and_hides_no_other_exception(node: SupervisedNode):
    clients = silent, warned, failing = [Client(node.client_config(timeout_s=1.0)) for _ in range(3)]
    for client in clients:
        wait_for(lambda client=client: try_connect(client))
    with suspended(node):
        # All three send before the driver times the suspended node out.
        silent.submit(order(1))
        failing.submit(order(1))
        with pytest.raises(OutcomeUnknown):
            warned.call(order(1))

        with pytest.raises(OutcomeUnknown) as unknown:
            silent.close()
        assert (unknown.value.session, unknown.value.first, unknown.value.last) == (silent.session, 1, 1)
        silent.close()
        started_at = time.monotonic()
        warned.close()
        assert time.monotonic() - started_at < 1.0
        error = KeyError()
        failing.__exit__(KeyError, error, None)
        assert "may or may not" in error.__notes__[0]


def try_connect(client: Client) -> bool:
    """Try to connect, and return False on a timeout, which can happen on a loaded machine."""
    try:
        client.connect()
    except TimeoutError:
        return False
    return True
