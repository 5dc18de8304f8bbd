"""A flood of replies ends their forwarding, and does not cut their recipient off as a slow consumer."""

from pathlib import Path

import pytest

from seriatim._core.bus import encode
from seriatim.client import Client
from seriatim.config import BACKLOG_BYTES_MIN, ClientConfig
from seriatim.schemas import Administered, AwaitReplies, Publish, Reply
from seriatim.sequencer.node import Node
from tests.bus.bus_help import small_config
from tests.bus.raw_connection import frame, raw_connections
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

REPLIES, PAYLOAD = 1_000, bytes(4_000)
"""They take more than Aeron's buffer plus the total backlog of all clients."""


def test_a_caller_that_reads_nothing_keeps_its_logon_and_can_ask_again(journal: Path, aeron_dir: str):
    with (
        Node(small_config(journal, aeron_dir, durability="relaxed", backlog_bytes=BACKLOG_BYTES_MIN)),
        Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)) as service,
        raw_connections(aeron_dir) as connect,
    ):
        caller = connect()
        opened = caller.log_on()
        for number in 1, 2:
            caller.send(AwaitReplies(session=opened.session, session_epoch=opened.session_epoch).encode())
            caller.send(frame(opened, number, Publish(reply_to=0, recipient=0, topic="echo", payload=b"").encode()))
            caller.receive(Administered)
            for reply_to in range(1, REPLIES + 1):
                service.call(encode("echo", PAYLOAD, reply_to, opened.session))
            forwarded = list(iter(lambda: caller.receive(Reply).reply_to, 0))
            assert 0 < len(forwarded) < REPLIES
            assert forwarded == list(range(1, len(forwarded) + 1))
