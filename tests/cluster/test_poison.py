"""The manual's procedure for a poison command, on real members."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.cluster.clients import client_config
from seriatim.engine import RejectReason
from seriatim.errors import OutcomeUnknown
from seriatim.recorder.event_log import EventLog
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.process import start_together
from tests.bus.bus_help import order, popen
from tests.cluster.cluster_help import (
    STABLE_TIMEOUT_MS,
    check_journals_agree,
    client_of,
    followers,
    new_cluster,
    seriatim,
    trade,
    wait_executed,
    wait_logged,
    wait_shown,
)
from tests.command_line import error_of, output_of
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
def test_one_skip_reaches_the_members_that_have_exited_or_were_absent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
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
        follower.kill()
        start_together([follower, leader])
        wait_logged(follower, "skip found")
        trade(cluster, 15_000)
        cluster.stop()  # so that the command is only in segments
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


@pytest.mark.system
def test_one_skip_resumes_members_that_are_being_restarted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("SERIATIM_PLANT_PANIC", str(POISON_ID))
    with new_cluster(tmp_path) as cluster, supervised_driver() as aeron_dir:
        config = client_config(cluster.config, aeron_dir=aeron_dir, key=cluster.key, reconnect_s=TIMEOUT_S)
        trade(cluster, 1, 10)
        leader = cluster.leader()
        with Client(replace(config, timeout_s=TIMEOUT_S)) as client, ThreadPoolExecutor(1) as pool:
            response = pool.submit(client.call, order(POISON_ID))
            seq = int(wait_logged(leader, "journal skip").partition("journal skip ")[2].split()[0])
            wait_shown(cluster, f"cannot execute seq {seq}")
            leader.kill()
            leader.start()
            assert seriatim("journal", "skip", seq, leader.journal, "--key-file", cluster.key_file).returncode == 0
            wait_for(
                lambda: cluster.start() or all(it.counters().get("executed seq", 0) >= seq for it in cluster.members)
            )
            assert response.result()["reason"].tolist() == [RejectReason.SKIPPED]
        output_of("journal", "skip", seq, followers(cluster)[0].journal, "--key-file", cluster.key_file)
        check_journals_agree(cluster, trade(cluster, 100, 10))


def test_skip_advises_a_restart_if_the_journal_lacks_the_command(tmp_path: Path):
    member = new_cluster(tmp_path).members[0]
    assert "start the member" in error_of("journal", "skip", 5, member.journal)
