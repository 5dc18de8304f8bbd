"""Misusing a client raises an error and corrupts neither its connection nor memory."""

import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig, RecorderConfig
from seriatim.engine import EventKind
from seriatim.errors import ConfigError
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import order
from tests.waiting import TIMEOUT_S

FORKING_PROGRAM = """
import os, sys
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.errors import UsedAfterFork
from tests.bus.bus_help import order

with Client(ClientConfig(aeron_dir=sys.argv[1])) as client:
    child = os.fork()
    if child == 0:
        for use in (client.poll, client.connect, lambda: client.answered, lambda: client.submit(order(1))):
            try:
                use()
            except UsedAfterFork:
                continue
            os._exit(1)
    else:
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0
        assert len(client.call(order(2, price=70))) == 1
"""


@pytest.mark.system
def test_a_forked_child_cannot_use_or_damage_its_parents_client(venue: SupervisedNode):
    command = [sys.executable, "-c", FORKING_PROGRAM, venue.aeron_dir]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False, cwd=os.getcwd())
    assert result.returncode == 0, result.stderr


@pytest.mark.parametrize(
    ("session", "error"),
    [(-1, ValueError), (1 << 32, ValueError), ("1", TypeError), (1.0, TypeError), (None, TypeError)],
)
def test_an_invalid_session_id_is_refused_before_anything_is_opened(session: Any, error: type[Exception]):
    with pytest.raises(error, match=r"session.* 0 to 4,294,967,295"):
        Client(session=session)


@pytest.mark.parametrize("limit", [1.5, "7", None])
def test_a_non_integer_poll_limit_is_a_type_error(client: Client, limit: Any):
    with pytest.raises(TypeError, match=r"limit .*whole number"):
        client.poll(limit)


@pytest.mark.parametrize(
    "setting",
    [
        {"key": "secret"},
        {"key": None},
        {"ingress": 5},
        {"egress": b"aeron:ipc"},
        *({name: value} for name in ("timeout_s", "reconnect_s") for value in (float("nan"), -1, "5", None)),
        {"timeout_s": 0},
    ],
    ids=str,
)
def test_an_invalid_client_setting_is_reported_at_once(setting: dict[str, Any]):
    with pytest.raises(ConfigError, match=f"^{next(iter(setting))} is "):
        ClientConfig(**setting)


def test_a_str_key_is_refused_for_nodes_and_recorders_too():
    text: Any = "secret"
    with pytest.raises(ConfigError, match="it must be bytes"):
        NodeConfig(journal=Path("j"), key=text)
    with pytest.raises(ConfigError, match="it must be bytes"):
        RecorderConfig(journal=Path("j"), log=Path("l"), key=text)
    assert "hush" not in repr(NodeConfig(journal=Path("j"), key=b"hush"))


def test_a_client_resumes_its_session_after_close_and_connect(venue: SupervisedNode):
    client = Client(venue.client_config())
    with client:
        client.call(order(1, price=72))
        session = client.session
    with client:
        assert (client.session, client.next_number) == (session, 2)
        assert client.call(order(2, price=72))["kind"].tolist() == [EventKind.ACCEPTED]
