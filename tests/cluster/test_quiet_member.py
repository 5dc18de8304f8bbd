"""A member with little to do seldom wakes, and seldom checkpoints."""

import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.cluster import member_run
from seriatim.cluster.clients import client_config
from seriatim.cluster.member import ClusterMember
from seriatim.journal.member import read_stored
from tests.bus.bus_help import instrument, order, small_config
from tests.cluster.cluster_help import new_cluster
from tests.idling import thread_wake_ups_per_s
from tests.waiting import TIMEOUT_S, wait_for


@pytest.mark.system
def test_a_member_parks_and_checkpoints_by_need(tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(member_run, "CHECKPOINT_INTERVAL_S", time.monotonic() + 3_600)
    cluster = new_cluster(tmp_path).config
    journal, key = cluster.member(2).journal, b"k" * 32
    with ExitStack() as stack:
        for member in cluster.members:
            config = small_config(member.journal, aeron_dir, ingress=member.ingress[:1], key=key)
            stack.enter_context(ClusterMember(config, cluster, member.id))
        client = stack.enter_context(Client(client_config(cluster, aeron_dir=aeron_dir, key=key, timeout_s=TIMEOUT_S)))
        client.call(instrument())
        wait_for(lambda: thread_wake_ups_per_s("seriatim-agent") < 250)
        assert not read_stored(journal, 1, 0)
        for number in range(1, member_run.CHECKPOINT_BLOCKS):
            client.call(order(number))
        wait_for(lambda: read_stored(journal, 1, 0))
