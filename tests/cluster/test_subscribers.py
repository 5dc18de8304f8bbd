"""Subscribers and requesters continue through failovers and restarts of recorders."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, subscribe
from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.cluster.cluster_help import new_cluster
from tests.command_line import run_process
from tests.recorder.subscriber_help import echoing, payloads
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[SupervisedCluster]:
    with new_cluster(tmp_path, with_recorders=True) as running:
        yield running


def test_no_message_or_reply_is_lost_or_repeated(cluster: SupervisedCluster, aeron_dir: str):
    recorders, members = cluster.recorders(), tuple(member.ingress[0] for member in cluster.members)
    config = ClientConfig(aeron_dir=aeron_dir, key=cluster.key, members=members, timeout_s=TIMEOUT_S)
    with ExitStack() as stack:
        for recorder in recorders.values():
            stack.enter_context(recorder)
        remote = stack.enter_context(subscribe("news", start="now", config=config))  # it discovers the recorders
        local = stack.enter_context(subscribe("news", log=cluster.leader().event_log))
        client = stack.enter_context(Client(config))
        stack.enter_context(echoing(config))
        for turn in range(3):
            sent = [b"%d %d" % (turn, index) + bytes(15_000 if index % 20 == 0 else 0) for index in range(4_000)]
            leader = cluster.leader()
            victims = list(recorders.values()) if turn == 1 else [leader]
            client.publish_many("news", sent[:2_000])
            assert client.request("echo", b"before").payload == b"before"
            assert payloads(remote, 1_000) == sent[:1_000]
            for victim in victims:
                victim.kill()
            client.publish_many("news", sent[2_000:])
            if turn == 1:
                for victim in victims:
                    victim.start()
            assert client.request("echo", b"after").payload == b"after"
            assert payloads(remote, 3_000) == sent[1_000:]
            cluster.start()
            assert payloads(local, 4_000) == sent
        printed = run_process("subscribe", "echo", "--cluster", cluster.file, "--aeron-dir", aeron_dir, "--count", 2)
        assert printed.stdout == "before\nafter\n", printed.stderr
