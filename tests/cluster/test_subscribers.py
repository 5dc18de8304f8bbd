"""Subscribers and requesters continue through failovers and restarts of recorders."""

import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, subscribe
from seriatim._common.limits import RECORDER_LAG_S
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.recorder.follow.subscription import follow_bus
from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.cluster.cluster_help import new_cluster
from tests.command_line import run_process
from tests.recorder.subscriber_help import echoing, payloads
from tests.waiting import TIMEOUT_S, wait_for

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


def test_a_subscriber_soon_leaves_the_recorder_of_a_failed_member(cluster: SupervisedCluster, aeron_dir: str):
    recorders, members = cluster.recorders(), tuple(member.ingress[0] for member in cluster.members)
    config = ClientConfig(aeron_dir=aeron_dir, key=cluster.key, members=members, timeout_s=TIMEOUT_S)
    with ExitStack() as stack:
        for recorder in recorders.values():
            stack.enter_context(recorder)
        client, follower = stack.enter_context(Client(config)), stack.enter_context(follow_bus(1, config=config))
        source = follower._bus_source

        def round_trip() -> None:
            seq = client.publish("news", b"")
            wait_for(lambda: follower.wait(0.05) is not None and follower.next_seq > seq)

        for fault in ("pause recorder", "pause member", "kill member"):
            wait_for(lambda: all(is_in_sync(member.journal) for member in cluster.members))
            round_trip()
            channel = source.channel
            [member] = [each for each in cluster.members if cluster.config.member(each.id).recorder == channel]
            victim, began = recorders[member.id] if "recorder" in fault else member, time.monotonic()
            victim.kill() if "kill" in fault else victim.process.send_signal(signal.SIGSTOP)
            while source.channel == channel and time.monotonic() < began + TIMEOUT_S:
                follower.wait(0.02)
            waited_s = time.monotonic() - began
            round_trip()
            print(f"{fault}: left after {waited_s:.2f} s, next message after {time.monotonic() - began:.2f} s")
            if "pause" in fault:
                victim.process.send_signal(signal.SIGCONT)
            assert waited_s < 0.75 * RECORDER_LAG_S, fault
