"""Members as real processes: replication, failover, leadership transfer, and journals that must not join."""

import os
import shutil
import signal
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

import pytest

from seriatim._transport.drivers import start_driver
from seriatim.aeron import Aeron, MediaDriver, ThreadingMode
from seriatim.cluster import member_run
from seriatim.cluster.member import ClusterMember
from seriatim.cluster.member_run import MemberRun
from seriatim.config import NodeConfig
from seriatim.errors import NodeFailed, OutcomeUnknown
from seriatim.journal import Meta
from seriatim.sequencer.node.resources import NodeResources
from seriatim.sequencer.replica import State
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.process import start_together
from tests.bus.bus_help import order
from tests.cluster.cluster_help import (
    STABLE_TIMEOUT_MS,
    catch_up_with_a_full_disk,
    check_journals_agree,
    client_of,
    followers,
    new_cluster,
    trade,
    wait_executed,
    wait_logged,
)
from tests.command_line import error_of, run_main
from tests.waiting import TIMEOUT_S, wait_for


@pytest.mark.smoke
def test_acknowledged_orders_survive_a_killed_leader_and_a_crash_of_all_members(cluster: SupervisedCluster):
    before_kill = trade(cluster, 1)
    first_leader = cluster.leader()
    first_leader.kill()
    after_kill = trade(cluster, 10_000)
    assert after_kill > before_kill + 2_000
    cluster.start()
    wait_executed(first_leader, after_kill)

    before_crash = trade(cluster, 20_000)
    for member in cluster.members:
        member.kill()
    cluster.start()
    after_crash = trade(cluster, 30_000)
    assert after_crash > before_crash + 2_000
    wait_for(lambda: all(0 < member.counters().get("listing seq", 0) < before_kill for member in cluster.members))
    check_journals_agree(cluster, after_crash)


def test_a_member_can_report_before_its_agent_has_run(tmp_path: Path):
    """This happens on a busy machine, and when a member is stopped right after its start."""
    cluster = new_cluster(tmp_path)
    member = cluster.members[0]
    config = NodeConfig(journal=member.journal, aeron_dir=member.aeron_dir, segment_bytes=2 << 20)
    with start_driver(member.aeron_dir), MemberRun(config, cluster.config, member.id) as run:
        assert run._reports.publish(run._native)["role"] == "joining"


def test_a_member_waits_for_its_peer_socket_while_the_driver_closes_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """After a catch-up, the driver closes the old socket asynchronously. A slow receiver thread widens the race."""
    cluster = new_cluster(tmp_path)
    member, create = cluster.members[0], member_run._create

    def create_after_a_close(resources: NodeResources, *arguments, **options):
        resources.aeron.add_subscription(f"aeron:udp?endpoint={cluster.config.member(member.id).peer}", 1).close()
        return create(resources, *arguments, **options)

    monkeypatch.setattr(member_run, "_create", create_after_a_close)
    config = NodeConfig(journal=member.journal, aeron_dir=member.aeron_dir, segment_bytes=2 << 20)
    driver = MediaDriver(member.aeron_dir, threading_mode=ThreadingMode.DEDICATED, receiver_idle="sleeping:500000000")
    with driver, MemberRun(config, cluster.config, member.id) as run:
        assert run._reports.publish(run._native)["state"] == "running"


def test_a_dead_member_s_subscription_holds_up_its_successor_for_less_than_an_election_timeout(tmp_path: Path):
    """A driver keeps it until the client times out. Like it, the subscription of a member that never runs is not read.

    A busy machine may prolong one hold-up, so the shortest counts.
    """
    cluster = new_cluster(tmp_path)
    member = cluster.members[0]
    config = NodeConfig(journal=member.journal, aeron_dir=member.aeron_dir, segment_bytes=2 << 20)
    channel, control_stream, term_bytes = f"aeron:udp?endpoint={cluster.config.member(member.id).peer}", 106, 1 << 16
    with start_driver(member.aeron_dir) as driver, MemberRun(config, cluster.config, member.id), Aeron(driver) as aeron:
        successor = aeron.add_subscription(channel, control_stream)

        def hold_up_ns() -> int:
            with aeron.add_exclusive_publication(f"{channel}|term-length={term_bytes}", control_stream) as peer:
                image = wait_for(lambda: successor.image(peer.session_id))

                def has_read_two_windows() -> bool:
                    while peer.offer(bytes(1_000)) > 0 or image.poll(lambda *_: None):
                        pass
                    return image.position > term_bytes

                start_ns = time.monotonic_ns()
                wait_for(has_read_two_windows)
                return time.monotonic_ns() - start_ns

        wait_for(lambda: hold_up_ns() < cluster.config.election_timeout_ns)


def test_a_second_stop_waits_for_the_agent_if_the_first_was_interrupted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    """Otherwise Aeron is closed while the agent still runs, for example on exit after Ctrl-C."""
    cluster = new_cluster(tmp_path)
    files, final_state, interrupted = cluster.members[0], MemberRun.state, threading.Event()

    def interrupt_the_stop(run: MemberRun) -> State:
        main = threading.main_thread().ident or 0
        wait_for(lambda: sys._current_frames()[main].f_code.co_name in ("wait", "_wait_for_tstate_lock", "join"))
        signal.pthread_kill(main, signal.SIGINT)
        interrupted.wait(TIMEOUT_S)
        return final_state(run)

    monkeypatch.setattr(MemberRun, "state", interrupt_the_stop)
    config = NodeConfig(journal=files.journal, aeron_dir=files.aeron_dir, segment_bytes=2 << 20)
    member = ClusterMember(config, cluster.config, files.id)
    member.start()
    had_ended: list[bool] = []
    previous_handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            member.stop()
    finally:
        signal.signal(signal.SIGINT, previous_handler)
        member._stack.callback(lambda: had_ended.append(member.wait(0)))  # runs before the driver is closed
        interrupted.set()
    member.stop()
    assert had_ended == [True]


@pytest.mark.system
def test_five_members_continue_without_two_but_acknowledge_nothing_without_three(tmp_path: Path):
    with new_cluster(tmp_path, 5, election_timeout_ms=STABLE_TIMEOUT_MS) as cluster:
        trade(cluster, 1)
        for member in (cluster.leader(), followers(cluster)[0]):
            member.kill()
        seq = trade(cluster, 10_000)
        leader = cluster.leader()
        with suppress(OutcomeUnknown), client_of(cluster, leader, reconnect_s=0.0) as client:
            wait_executed(leader, seq)
            live_orders = leader.counters()["live orders"]
            followers(cluster)[0].kill()
            client.submit(order(20_000, price=1))
            wait_for(lambda: not leader.counters()["is leader"])
            assert leader.counters()["last index"] > leader.counters()["commit index"]
            assert leader.counters()["live orders"] == live_orders
        cluster.start()
        check_journals_agree(cluster, seq)


@pytest.mark.system
def test_a_leader_that_gets_sigterm_hands_over_without_an_election_timeout(tmp_path: Path):
    with new_cluster(tmp_path, election_timeout_ms=8_000) as cluster:
        seq = trade(cluster, 1)
        leader, others = cluster.leader(), followers(cluster)
        for member in others:  # the successor needs the third member, which may still be connecting
            wait_executed(member, seq)
        term = leader.counters()["term"]
        assert leader.stop()["seq"] >= seq
        wait_logged(leader, "stepped down")
        assert cluster.leader(5.0) in others
        assert cluster.leader().counters()["term"] == term + 1


@pytest.mark.system
def test_a_leader_whose_journal_is_moved_hands_over(cluster: SupervisedCluster):
    leader = cluster.leader()
    term, moved = leader.counters()["term"], leader.journal.with_name("moved")
    leader.journal.rename(moved)
    assert cluster.leader(after_term=term) is not leader
    moved.rename(leader.journal)
    check_journals_agree(cluster, trade(cluster, 1))


@pytest.mark.system
def test_a_lagging_member_copies_old_blocks_once_its_disk_has_space(cluster: SupervisedCluster):
    absent = followers(cluster)[0]
    others = [member for member in cluster.members if member is not absent]
    absent.stop()
    trade(cluster, 1, 50_000)
    cluster.stop()
    start_together(others)
    catch_up_with_a_full_disk(cluster, absent)
    check_journals_agree(cluster, trade(cluster, 100_000))


@pytest.mark.system
def test_a_member_that_was_rolled_back_stops_and_harms_nothing(stable_cluster: SupervisedCluster, tmp_path: Path):
    cluster = stable_cluster  # only the leader that got the acknowledgements can detect the loss
    cluster.await_caught_up()  # a copy from before the member has joined would count as wiped
    member = followers(cluster)[0]
    member.stop()
    shutil.copytree(member.journal, tmp_path / "old")
    member.start()
    cluster.await_caught_up()
    (other := followers(cluster)[1]).stop()  # so that the commits need this member's acknowledgements
    trade(cluster, 1)
    other.start()
    cluster.await_caught_up()
    member.stop()
    shutil.rmtree(member.journal)
    (tmp_path / "old").rename(member.journal)
    member.spawn()
    assert member.process is not None
    assert member.process.wait(TIMEOUT_S) == 1
    assert "wiped or restored" in member.exit_reason()
    assert trade(cluster, 10_000) > 0
    cluster.leader().kill()
    with pytest.raises(NodeFailed, match="earlier run"):
        member.start()


@pytest.mark.system
def test_pem_files_may_come_from_a_windows_editor_and_an_error_names_the_faulty_one(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    files = cluster.config.member(1)
    for path in (cluster.config.ca, files.certificate, files.key):
        path.write_text(path.read_text(), encoding="utf-8-sig", newline="\r\n")
    with cluster.members[0]:
        pass
    cluster.config.ca.unlink()
    assert f"{cluster.config.ca} cannot be read: No such file" in error_of("cluster", "status", cluster.file)


def replace_journal(member: SupervisedMember, source: Path) -> None:
    shutil.rmtree(member.journal, ignore_errors=True)
    shutil.copytree(source, member.journal)


@pytest.mark.system
def test_a_wiped_member_is_refused_by_a_restarted_peer_and_harms_nothing(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    first, wiped, third = cluster.members
    shutil.copytree(wiped.journal, tmp_path / "new")
    with cluster:
        wait_executed(wiped, seq := trade(cluster, 1))
        check_journals_agree(cluster, seq)
        replace_journal(wiped, tmp_path / "new")
        first.start()
        wiped.spawn()
        assert wiped.process is not None
        assert wiped.process.wait(TIMEOUT_S) == 1
        assert "member 1 has seen" in wiped.exit_reason()
        third.start()
        assert trade(cluster, 10_000) > seq


@pytest.mark.system
def test_a_member_starts_only_on_its_own_intact_journal(tmp_path: Path):
    cluster, other = new_cluster(tmp_path / "ours"), new_cluster(tmp_path / "theirs")
    first, second, third = cluster.members
    assert run_main("journal", "backup", first.journal, tmp_path / "backup").returncode == 0
    refusals = {
        second.journal: "belongs to member 2, not 1",
        other.members[0].journal: "belongs to cluster",
        tmp_path / "backup": "is a backup or a single node's journal",
    }
    try:
        for source, problem in refusals.items():
            replace_journal(first, source)
            with pytest.raises(NodeFailed, match=problem):
                first.start()
        with Meta(second.journal) as meta:
            meta.set_wal_bytes(16 << 20)
        os.truncate(second.journal / "wal", 16 << 20)
        with pytest.raises(NodeFailed, match=r"write-ahead log .*16777216"):
            second.start()
        shutil.rmtree(second.journal)
        with pytest.raises(NodeFailed, match="has no journal"):
            second.start()
        assert not second.journal.exists()
        with (third.journal / "wal").open("r+b") as wal:
            wal.write(b"garbage" * 600)  # also the first record, from which the header could be rebuilt
        with pytest.raises(NodeFailed, match=r"header .*corrupt.*rejoin"):
            third.start()
        assert "delete" not in third.last_log_line()
        (third.journal / "wal").unlink()
        with pytest.raises(NodeFailed, match=r"is missing.*cannot rejoin"):
            third.start()
    finally:
        cluster.close()


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ((), "--member"),
        (("--member", 4), "has no member 4"),
        (("--member", 1, "--durability", "fsync"), "always quorum"),
        (("--member", 1, "--ingress", "aeron:ipc"), "omit JOURNAL and --ingress"),
    ],
)
def test_options_that_a_member_cannot_honour_are_refused(tmp_path: Path, options: tuple[object, ...], problem: str):
    result = run_main("node", "--cluster", new_cluster(tmp_path).file, *options)
    assert result.returncode != 0
    assert problem in " ".join(result.stderr.split())
