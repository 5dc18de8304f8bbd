"""`seriatim cluster status`, the repair of a segment and catch-up from a snapshot, on real members."""

import json
from pathlib import Path

from seriatim.cluster.catch_up import CopyService
from seriatim.cluster.status import cluster_status
from seriatim.journal import JournalReader, Meta
from seriatim.journal.format.layout import WAL_NAME, scan, segment_path, snapshot_path
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.wal import PAGE_BYTES
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica
from seriatim.tools.journal.state import journal_state
from seriatim.tools.supervisor.cluster import SupervisedCluster
from tests.bus.bus_help import order, wait_for
from tests.cluster.cluster_help import (
    BOUND_S,
    check_journals_agree,
    client_of,
    followers,
    new_cluster,
    seriatim,
    trade,
    wait_executed,
    wait_logged,
)

WAL_RECORDS = 200
"""Records of one page each, of which the older half is then erased."""


def test_status_shows_roles_and_lags_and_exits_with_3_without_a_leader(cluster: SupervisedCluster):
    leader, (paused, follower) = cluster.leader(), followers(cluster)
    paused.pause()
    seq = trade(cluster, 1)
    wait_for(lambda: cluster_status(cluster.config)["members"][paused.id - 1].get("state") == "stalled", BOUND_S)
    done = seriatim("cluster", "status", cluster.file, "--json", "--timeout", BOUND_S)
    status = json.loads(done.stdout)
    members = {member["id"]: member for member in status["members"]}
    assert (done.returncode, status["leader"], status["term"]) == (0, leader.id, leader.counters()["term"])
    assert (members[leader.id]["role"], members[follower.id]["role"]) == ("leader", "follower")
    assert members[follower.id]["seq"] >= seq
    assert members[follower.id]["lag_commands"] < 2_000 < members[paused.id]["lag_commands"]
    claims = {claim.name: claim for claim in readers(leader.journal)}
    assert claims[f"member-{follower.id}"].claimed.index > claims[f"member-{paused.id}"].claimed.index
    assert not claims[f"member-{paused.id}"].is_alive

    leader.kill()
    done = seriatim("cluster", "status", cluster.file)
    assert done.returncode == 3
    for text in (f"Member {leader.id} at 127.0.0.1", "does not respond", "is paused or hung", "There is no leader"):
        assert text in done.stdout


def test_repair_of_the_last_segment_reaches_the_write_ahead_log_although_one_source_lags(tmp_path: Path):
    with new_cluster(tmp_path) as cluster:
        lagging, damaged = followers(cluster)
        wait_executed(lagging, trade(cluster, 1))
        lagging.stop()
        with client_of(cluster, cluster.leader()) as client:
            for number in range(WAL_RECORDS):
                client.call(order(10_000 + number))
        damaged.kill()  # its metadata then does not show where its segments ended
        segments = [segment_path(damaged.journal, first) for first in scan(damaged.journal).segments]
        segments[-1].write_bytes(b"damaged")
        with (damaged.journal / WAL_NAME).open("r+b") as wal:  # as the next lap of the ring would
            wal.seek(PAGE_BYTES)
            wal.write(bytes(WAL_RECORDS // 2 * PAGE_BYTES))
        with CopyService(cluster.config, lagging.id):  # a member that was away, and has not caught up yet
            wait_for(lambda: cluster_status(cluster.config)["members"][lagging.id - 1]["responds"], BOUND_S)
            wait_for(lambda: cluster.current_leader() is None, BOUND_S)  # or the orders go to one about to step down
            damaged.start()
            wait_logged(damaged, "a segment was set aside")
            seq = trade(cluster, 100_000)
        assert [path.read_bytes() for path in damaged.journal.glob("set-aside/*")] == [b"damaged"]
        lagging.start()
        check_journals_agree(cluster, seq)


def test_a_member_continues_from_a_snapshot_when_the_others_have_truncated_what_it_needs(cluster: SupervisedCluster):
    absent = followers(cluster)[0]
    others = [member for member in cluster.members if member is not absent]
    wait_executed(absent, trade(cluster, 1))
    absent.kill()
    trade(cluster, 10_000)
    cluster.stop()
    for member in others:
        with JournalReader(member.journal) as reader, Replica() as replica:
            replay(remaining_blocks(reader), replica)
            snapshot_path(member.journal, replica.state.index).write_bytes(replica.save(cluster.config.cluster_id))
        member.spawn()
    trade(cluster, 20_000)
    for member in others:
        *truncated, first_index = scan(member.journal).segments
        with Meta(member.journal) as meta:
            meta.set_first_segment(first_index)
        for first in truncated:
            discard(segment_path(member.journal, first))
    absent.start()
    wait_logged(absent, "snapshot copied")
    seq = trade(cluster, 30_000)
    wait_executed(absent, seq)
    final_state = absent.stop()
    assert journal_state(absent.journal, key=cluster.key)["state_hash"] == final_state["state_hash"]
