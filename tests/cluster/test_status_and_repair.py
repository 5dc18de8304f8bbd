"""`seriatim cluster status`, the repair of a segment and catch-up from a snapshot, on real members."""

import json
import os
import re
import shutil
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from seriatim.cluster.status import cluster_status
from seriatim.journal import JournalReader, Meta
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.member import read_stored
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.preallocation import discard
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.cluster.status import show_status
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import free_port
from tests.cluster.cluster_help import (
    catch_up_with_a_full_disk,
    check_journals_agree,
    followers,
    new_cluster,
    trade,
    wait_executed,
    wait_logged,
    wait_queried,
    wait_shown,
)
from tests.command_line import error_of, run_main
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def test_status_shows_roles_and_lags_and_exits_with_3_without_a_leader(stable_cluster: SupervisedCluster):
    cluster = stable_cluster
    wait_queried(lambda: all(member.get("leader") for member in cluster_status(cluster.config, TIMEOUT_S)["members"]))
    leader, (paused, follower) = cluster.leader(), followers(cluster)
    paused.pause()
    seq = trade(cluster, 1)

    def current_status() -> CompletedProcess[str] | None:
        """The command's result, once the running members have reported the orders and the paused one is overdue."""
        done = run_main("cluster", "status", cluster.file, "--json", "--timeout", TIMEOUT_S)
        states = {
            each["id"]: (each.get("state"), each.get("seq", 0) >= seq) for each in json.loads(done.stdout)["members"]
        }
        expected = {leader.id: ("running", True), follower.id: ("running", True), paused.id: ("stalled", False)}
        return done if states == expected else None

    def claim_of(member: SupervisedMember) -> int:
        return next(claim.claimed.index for claim in readers(leader.journal) if claim.name == f"member-{member.id}")

    done = wait_queried(current_status)
    status = json.loads(done.stdout)
    members = {member["id"]: member for member in status["members"]}
    assert (done.returncode, status["leader"], status["term"]) == (0, leader.id, leader.counters()["term"])
    assert (members[leader.id]["role"], members[follower.id]["role"]) == ("leader", "follower")
    assert members[follower.id]["seq"] >= seq
    assert members[follower.id]["lag_commands"] < 2_000 < members[paused.id]["lag_commands"]
    wait_for(lambda: claim_of(follower) > claim_of(paused))
    wait_for(lambda: f"member-{paused.id}" not in {claim.name for claim in readers(leader.journal) if claim.is_alive})

    leader.kill()
    wait_shown(cluster, "There is no leader")
    done = run_main("cluster", "status", cluster.file, "--timeout", TIMEOUT_S)
    assert done.returncode == 3
    for text in (f"Member {leader.id} at 127.0.0.1", "is not responding", "is paused or hung", "There is no leader"):
        assert text in done.stdout

    client_file = shutil.copy(cluster.file, cluster.file.parent.parent)
    assert "member's machine" in error_of("cluster", "status", client_file)


def test_a_damaged_segment_is_fetched_again_and_the_status_shows_the_repair(cluster: SupervisedCluster):
    """The member begins the repair with wrong addresses, which are corrected while it runs."""
    damaged = followers(cluster)[0]
    wait_executed(damaged, trade(cluster, 1))
    cluster.stop()
    lose_first_segment(damaged)
    current = outdated = cluster.file.read_text()
    for other in cluster.config.members:
        if other.id != damaged.id:
            outdated = outdated.replace(other.peer, f"127.0.0.1:{free_port()}")
    cluster.file.write_text(outdated)
    damaged.start()
    wait_shown(cluster, f"Member {damaged.id} does not vote until its journal is repaired; it is fetching block 1.")
    cluster.file.write_text(current)
    cluster.start()
    wait_logged(damaged, "journal repaired")
    assert [path.read_bytes() for path in damaged.journal.glob("set-aside/*")] == [b"damaged"]
    check_journals_agree(cluster, trade(cluster, 100_000))


def test_a_member_continues_from_a_snapshot_when_the_others_have_truncated_what_it_needs(cluster: SupervisedCluster):
    absent = followers(cluster)[0]
    others = [member for member in cluster.members if member is not absent]
    wait_executed(absent, trade(cluster, 1))
    absent.kill()
    trade(cluster, 100_000, 50_000)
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
    catch_up_with_a_full_disk(cluster, absent, 512 << 10)  # enough for meta.lmdb, but not for the snapshot
    wait_logged(absent, "snapshot copied")
    seq = trade(cluster, 30_000)
    wait_executed(absent, seq)
    final_state = absent.stop()
    assert journal_state(absent.journal, key=cluster.key)["state_hash"] == final_state["state_hash"]


def test_running_members_repair_the_segments_that_they_write(cluster: SupervisedCluster):
    trade(cluster, 1)
    for member in cluster.members:
        (block,) = wait_for(partial(read_stored, member.journal, 1 + member.id, 0))
        with segment_path(member.journal, 1).open("r+b") as file:
            for match in re.finditer(re.escape(block[:88]), file.read()):
                os.pwrite(file.fileno(), bytes([block[32] ^ 1]), match.start() + 32)
    for member in cluster.members:
        wait_for(lambda member=member: member.counters().get("blocks repaired"))
    check_journals_agree(cluster, trade(cluster, 100_000))


def test_a_member_that_waits_for_a_block_keeps_its_counters_and_its_retention(tmp_path: Path):
    with new_cluster(tmp_path, options=("--keep", "1")) as cluster:
        member = followers(cluster)[0]
        wait_executed(member, trade(cluster, 1))
        cluster.stop()
        lose_first_segment(member)
        member.start()
        wait_shown(cluster, f"Member {member.id} waits for block 1,")
        expected = {"member id": member.id, "needed index": 1, "damaged segments": 1, "is leader": 0}
        wait_for(lambda: member.counters().items() >= expected.items())
        wait_logged(member, "cannot be truncated")


def lose_first_segment(member: SupervisedMember) -> None:
    """Destroy the segment, and the copy of its first block in the write-ahead log."""
    (block,), wal = read_stored(member.journal, 1, 0), member.journal / "wal"
    wal.write_bytes(wal.read_bytes().replace(block, bytes(len(block))))
    segment_path(member.journal, 1).write_bytes(b"damaged")


@pytest.mark.parametrize(
    ("own", "seen", "cause"),
    [
        ({"healthy": False}, {"connected": False, "healthy": True}, "stalled disk"),
        ({"healthy": True}, {"connected": True, "healthy": False}, "stalled disk"),
        ({"healthy": True}, {"connected": False, "healthy": False}, "paused or hung"),
        ({"healthy": False, "problem": "no clients"}, {"connected": True, "healthy": False}, "paused or hung"),
    ],
)
def test_status_names_the_disk_of_a_stalled_member(own: dict, seen: dict, cause: str, capsys: pytest.CaptureFixture):
    members = [
        {"id": 1, "responds": True, "state": "running", "healthy": True, "peers": [{"id": 2} | seen]},
        {"id": 2, "responds": True, "state": "stalled", "age_ms": 4_000} | own,
    ]
    summary = {"leader": 1, "term": 1, "voters": [1, 2], "learners": [], "logic_version": 8}
    show_status(summary | {"members": [each | {"peer": "host:1"} for each in members], "standbys": []})
    assert cause in capsys.readouterr().out
