"""Gateway state that the venue keeps: idempotency keys and message sequence numbers."""

import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client, Link
from seriatim.client._outcome import read_outcome
from seriatim.config import NodeConfig
from seriatim.engine import EventKind, NewOrder, SetNumbers, Side, command_body
from seriatim.errors import ConfigError
from seriatim.metrics.counters import counts
from seriatim.schemas import RejectReason
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import counters, instrument, replayed, small_node
from tests.waiting import TIMEOUT_S, wait_for

KEY = "order 17 of the web page"
ORDER = NewOrder(17, 1, Side.BUY, 10, 100)
DYING_PROGRAM = """
import os, signal, sys
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import NewOrder, Side

aeron_dir, ingress, secret, session, key = sys.argv[1:]
with Client(ClientConfig(aeron_dir=aeron_dir, ingress=ingress, key=secret.encode()), session=int(session)) as client:
    client.submit(NewOrder(17, 1, Side.BUY, 10, 100), key=key, next_in=18)
    os.kill(os.getpid(), signal.SIGKILL)
"""
"""A gateway that dies before it receives the response to its order."""


def restart(venue: SupervisedNode) -> None:
    venue.kill()
    venue.start()


def start_from_a_snapshot(venue: SupervisedNode) -> None:
    venue.stop()
    write_snapshot(venue.journal, key=venue.key)
    venue.start()
    assert "snapshot loaded" in venue.log_tail()


@pytest.mark.smoke
@pytest.mark.parametrize("meanwhile", [None, restart, start_from_a_snapshot])
def test_an_order_resent_with_the_same_key_trades_once(
    meanwhile: Callable[[SupervisedNode], None] | None, journal: Path
):
    with small_node(journal) as venue, Client(venue.client_config()) as other:
        other.call(instrument())
        with Client(venue.client_config()) as gateway:
            session = gateway.session
        arguments = (venue.aeron_dir, venue.ingress, venue.key.decode(), str(session), KEY)
        result = subprocess.run([sys.executable, "-c", DYING_PROGRAM, *arguments], timeout=TIMEOUT_S, check=False)
        assert result.returncode == -9
        wait_for(lambda: counters(venue.aeron_dir)["live orders"] == 1)
        filled = other.call(NewOrder(1, 1, Side.SELL, 10, 100))[1]
        if meanwhile is not None:
            meanwhile(venue)
        with Client(venue.client_config(), session=session) as gateway:
            assert gateway.next_in == 18
            (response,) = gateway.call(ORDER, key=KEY)
            assert (response["kind"], response["number"]) == (EventKind.OUTCOME, 2)
            outcome = read_outcome(response)
            assert (outcome.executed, outcome.cl_ord_id, outcome.order_id) == (True, 17, 1)
            assert outcome.seq < filled["seq"]
            (refused,) = gateway.call(NewOrder(18, 1, Side.BUY, 10, 100), key=KEY)
            assert (refused["kind"], refused["reason"]) == (EventKind.REJECTED, RejectReason.KEY_REUSED)
            (accepted,) = gateway.call(NewOrder(18, 1, Side.BUY, 10, 100), key=b"sixteen letters.")
            assert accepted["order_id"] == 3
        state = venue.stop()
    assert state["state_hash"] == replayed(journal).as_dict()["state_hash"]


def test_the_next_logon_reports_a_gateways_sequence_numbers(venue: SupervisedNode):
    with Link(venue.client_config()) as link:
        link_session = link.session()
        assert (link_session.next_in, link_session.counts_from) == (1, 1)
        link_session.call(NewOrder(1, 1, Side.BUY, 10, 50), next_in=np.int64(7))
        link_session.submit(NewOrder(1, 1, Side.BUY, 10, 50), next_in=9)
        assert link_session.wait_all()["kind"].tolist() == [EventKind.REJECTED]
        assert (link_session.next_in, link_session.counts_from) == (1, 1), "the values are those of the logon"
        link_session.close()
        link_session.connect()
        assert (link_session.next_in, link_session.counts_from) == (9, 1)
        (reset_ack,) = link_session.call(SetNumbers(2, restarts=True))
        assert (reset_ack["kind"], reset_ack["template_id"]) == (EventKind.ADMINISTERED, 19)
        event_number = link_session.last_event.number
        link_session.call(SetNumbers())
    with Client(venue.client_config(), session=link_session.session) as gateway:
        assert (gateway.next_in, gateway.counts_from) == (2, event_number)


def test_an_invalid_key_is_refused_before_it_is_sent(client: Client):
    for invalid in (b"", "", bytes(16)):
        with pytest.raises(ValueError, match="valid key"):
            client.submit(ORDER, key=invalid)
    with pytest.raises(TypeError, match="text or bytes, not 7"):
        client.submit(ORDER, key=7)  # pyright: ignore[reportArgumentType]
    for life_s in (0, -1, float("nan"), 1e10):
        with pytest.raises(ValueError, match="292 years"):
            client.call(ORDER, key=KEY, key_life_s=life_s)
    with pytest.raises(ValueError, match=r"next_in.* from 1"):
        client.submit(ORDER, next_in=0)
    with pytest.raises(ValueError, match="not a complete command"):
        client.submit(command_body(ORDER)[:20], key=KEY)
    assert client.next_number == 1


def test_the_limits_of_keys_are_refused_under_a_logic_version_that_would_ignore_them(tmp_path: Path):
    for setting in {"idempotency_keys": 100}, {"idempotency_key_life_ns": 10**9}:
        with pytest.raises(ConfigError, match="logic version 8"):
            NodeConfig(journal=tmp_path, logic_version=8, **setting)


@pytest.mark.system
def test_a_key_without_a_life_works_under_a_logic_version_that_has_no_default(tmp_path: Path):
    with small_node(tmp_path / "journal", None, "--logic-version", "8") as node, Client(node.client_config()) as client:
        assert client.publish("news", b"", key=KEY) == client.publish_many("news", [b""], key=KEY)


def key_table(node: SupervisedNode) -> dict[str, int]:
    return {each.name: each.value for each in counts(node.aeron_dir) if each.labels == {"table": "idempotency_keys"}}


@pytest.mark.system
def test_the_operator_sets_the_number_of_keys_and_their_default_life(tmp_path: Path):
    options = "--idempotency-keys", "64", "--idempotency-key-life", "1"
    with small_node(tmp_path / "journal", None, *options) as node, Client(node.client_config()) as client:
        client.call(instrument())
        seq = client.publish("news", b"", key=KEY)
        wait_for(lambda: client.publish("news", b"", key=KEY) != seq)
        wait_for(lambda: key_table(node) == {"table entries": 0, "table capacity": 64})
        client.publish_many("news", [b""] * 64, key="batch", key_life_s=86_400)
        assert client.call(ORDER, key=KEY)["reason"].tolist() == [RejectReason.TOO_MANY_KEYS]
        wait_for(lambda: key_table(node)["table entries"] == 64)


@pytest.mark.system
def test_a_key_without_a_life_works_under_logic_version_8(tmp_path: Path):
    with small_node(tmp_path / "journal", None, "--logic-version", "8") as node, Client(node.client_config()) as client:
        client.call(instrument())
        assert [client.call(ORDER, key=KEY)["kind"][0] for _ in range(2)] == [EventKind.ACCEPTED, EventKind.OUTCOME]
        assert client.publish_many("news", [b""], key="batch") == client.publish_many("news", [b""], key="batch")
