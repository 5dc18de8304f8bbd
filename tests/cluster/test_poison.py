"""The manual's procedure for a poison command, on real members."""

import re
from contextlib import suppress
from pathlib import Path

import pytest

from seriatim.errors import OutcomeUnknown
from seriatim.recorder.event_log import EventLog
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.process import start_together
from tests.bus.bus_help import order, popen
from tests.cluster.cluster_help import (
    STABLE_TIMEOUT_MS,
    client_of,
    followers,
    new_cluster,
    seriatim,
    trade,
    wait_executed,
    wait_logged,
)
from tests.command_line import error_of
from tests.recorder.recorder_help import WatchedRecorder
from tests.waiting import TIMEOUT_S, wait_for

POISON_ID = 999_999


def skip(cluster: SupervisedCluster, member: SupervisedMember) -> None:
    """Wait until the member has exited, and run the command that its error names."""
    popen(member).wait(TIMEOUT_S)
    advice = re.search(r"seriatim journal skip (\d+)", member.exit_reason())
    assert advice, member.log_tail()
    done = seriatim("journal", "skip", advice[1], member.journal, "--key-file", cluster.key_file)
    assert done.returncode == 0, done.stderr


@pytest.mark.system
def test_each_member_that_stops_can_skip_the_command_and_an_absent_one_copies_the_skip(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setenv("SERIATIM_PLANT_PANIC", str(POISON_ID))
    with new_cluster(tmp_path, election_timeout_ms=STABLE_TIMEOUT_MS) as cluster:
        follower, absent = followers(cluster)
        absent.stop()
        trade(cluster, 1)
        leader = cluster.leader()
        with suppress(OutcomeUnknown), client_of(cluster, leader, reconnect_s=0.0) as client:
            client.call(order(10_000))
            client.submit(order(POISON_ID))
            skip(cluster, leader)
        leader.start()  # the follower may learn of the commit only now
        skip(cluster, follower)
        leader.stop()  # so that the command is only in segments
        start_together([leader, follower])
        seq = trade(cluster, 20_000)
        options = "--key-file", str(cluster.key_file)
        with WatchedRecorder(absent.journal, tmp_path / "events", str(tmp_path / "no-driver"), *options) as recorder:
            recorder.wait_for("caught up")
            absent.start()
            wait_logged(absent, "blocks copied")
            wait_executed(absent, seq)
            with EventLog(recorder.log_folder) as events:
                wait_for(lambda: events.next_seq > seq or recorder.process.poll())
            assert recorder.stop()["seq"] >= seq


def test_skip_advises_a_restart_if_the_journal_lacks_the_command(tmp_path: Path):
    member = new_cluster(tmp_path).members[0]
    assert "start the member" in error_of("journal", "skip", 5, member.journal)
