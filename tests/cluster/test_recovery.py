"""`seriatim cluster recover` on the journals left behind by real clusters."""

import json
import os
import shutil
import subprocess
import sys
import time
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

import pytest

from seriatim.client import Client, administer
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.generation import replayed_instruments
from seriatim.cluster.admin.recovery import RecoveryRefused, recover_cluster
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.status import cluster_status
from seriatim.config import ClientConfig, NodeConfig
from seriatim.engine import EventKind, RejectReason, SchedulePhase, SetHalt, SetPhase, Side, TradingPhase
from seriatim.errors import ConfigError, OutcomeUnknown
from seriatim.journal import Block, Meta
from seriatim.journal.conversion import whole_log_end
from seriatim.journal.format.layout import segment_path
from seriatim.journal.format.packing import restored
from seriatim.journal.format.position import Position
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end, last_block
from seriatim.journal.storage.wal import logged_blocks
from seriatim.sequencer.node import Node
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import COMMAND_HEADER, SMALL_SEGMENTS, instrument, order
from tests.cluster.cluster_help import (
    STABLE_TIMEOUT_MS,
    WAL_BYTES,
    client_of,
    cluster_client,
    followers,
    new_cluster,
    standby_process,
    trade,
    wait_executed,
    wait_queried,
)
from tests.cluster.conversions import ROOT, crash_at_each_step, damage_first_block, wait_all_vote
from tests.command_line import error_of, output_of, run_main, run_process
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

LONG_TIMEOUT = "--timeout", TIMEOUT_S
"""Options that keep a slow-starting survivor from being counted as lost on a loaded machine."""


@dataclass(frozen=True)
class LostCluster:
    """The files of a killed cluster. Only its leader has the last order, which is not committed."""

    file: Path
    leader: int
    follower: int
    last_order_id: int

    def journal(self, node: int) -> Path:
        return load_cluster(self.file).node(node).journal

    def copy_to(self, folder: Path) -> "LostCluster":
        file = shutil.copytree(self.file.parent, folder) / self.file.name
        return LostCluster(file, self.leader, self.follower, self.last_order_id)

    def keep_only(self, survivor: int) -> None:
        for node in load_cluster(self.file).nodes:
            if node.id != survivor:
                shutil.rmtree(node.key.parent)


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> LostCluster:
    cluster = new_cluster(tmp_path_factory.mktemp("lost"), election_timeout_ms=STABLE_TIMEOUT_MS)
    with standby_process(cluster) as standby, cluster:
        seq = trade(cluster, 1, 200)
        wait_for(lambda: journal_end(cluster.file.parent / "standby-101/journal") >= seq)
        standby.stop()
        leader, others = cluster.leader(), followers(cluster)
        with suppress(OutcomeUnknown), client_of(cluster, leader, reconnect_s=0) as client:
            client.call(instrument(2, "ELM"))
            event = client.call(order(1_000))[0]
            for member in others:
                wait_executed(member, int(event["seq"]))
            for member in others:
                member.pause()
            end = whole_log_end(leader.journal)
            client.submit(order(1_001))
            client.poll()
            wait_for(lambda: has_order(leader.journal, end.index))
            cluster.close()
    return LostCluster(cluster.file, leader.id, others[0].id, int(event["order_id"]) + 1)


def has_order(journal: Path, after_index: int) -> bool:
    """True if the write-ahead log has a later block with a session's command."""
    blocks = map(Block, map(restored, logged_blocks(journal, Position.after(last_block(journal)))))
    frames = (frame for block in blocks if block.index > after_index for frame in block.frames())
    return any(COMMAND_HEADER.unpack_from(frame.body)[1] for frame in frames)


@pytest.fixture
def lost_cluster(original: LostCluster, tmp_path: Path) -> LostCluster:
    return original.copy_to(tmp_path / "cluster")


def recover(lost_cluster: LostCluster, survivor: int, **options: bool) -> dict:
    return recover_cluster(
        lost_cluster.file, AddressPlan(), survivor_id=survivor, wal_bytes=WAL_BYTES, timeout_s=TIMEOUT_S, **options
    )


def test_a_recovery_keeps_the_uncommitted_end_opens_halted_and_shuts_the_old_members_out(
    lost_cluster: LostCluster, tmp_path: Path
):
    old = SupervisedCluster(lost_cluster.copy_to(tmp_path / "old").file, SMALL_SEGMENTS)
    del old.members[lost_cluster.leader - 1]
    journal = lost_cluster.journal(lost_cluster.leader)
    end, committed_seq = whole_log_end(journal), journal_end(journal)
    lost_cluster.keep_only(lost_cluster.leader)
    output = output_of("cluster", "recover", lost_cluster.file)
    assert end.next_seq - 1 > committed_seq
    assert f"after seq {end.next_seq - 1}" in output
    assert "`seriatim admin halt --all --resume`" in output
    assert (lost_cluster.file.parent / "ca.key.replaced-1").read_bytes() == old.file.with_name("ca.key").read_bytes()

    new = SupervisedCluster(lost_cluster.file, SMALL_SEGMENTS)
    assert [member.id for member in new.members] == [4, 5, 6]
    assert not new.config.addresses() & old.config.addresses()
    with old, new:  # the lost majority returns
        wait_all_vote(new)
        new.leader().kill()
        with cluster_client(new) as client:
            assert client.call(order(1))["reason"][0] == RejectReason.HALTED
            administer(client, SetHalt(1, on=False))
            event = client.call(order(2))[0]
        assert event["kind"] == EventKind.ACCEPTED
        assert event["order_id"] > lost_cluster.last_order_id + 1_000_000
        assert cluster_status(new.config, TIMEOUT_S)["term"] > cluster_status(old.config, TIMEOUT_S)["term"] + 1_000
        assert {state["generation"] for state in old.stop().values()} == {1}
    assert replayed_instruments(journal, new.key)[0].generation > 1


def test_a_recovery_refuses_while_the_old_cluster_has_a_leader_or_a_majority(lost_cluster: LostCluster):
    cluster = SupervisedCluster(lost_cluster.file, SMALL_SEGMENTS)
    before = lost_cluster.file.read_text()
    with closing(cluster):
        cluster.members[1].start()
        for survivor, refusal in ((1, "members 1, 2 are a majority"), (101, "member 2 has a newer log")):
            assert refusal in error_of("cluster", "recover", lost_cluster.file, "--from", survivor, *LONG_TIMEOUT)
        assert "stop it first" in error_of("cluster", "recover", lost_cluster.file, "--from", 2)
        two_hosts = "--hosts", "127.0.0.2,127.0.0.3", "--dry-run"
        assert "three or five members" in error_of("cluster", "recover", lost_cluster.file, "--from", 1, *two_hosts)
        assert "choose one with --from" in error_of("cluster", "recover", lost_cluster.file)
        cluster.members[2].start()
        wait_queried(lambda: cluster_status(cluster.config)["leader"])
        dry_run = run_main("cluster", "recover", lost_cluster.file, "--from", 101, "--dry-run", *LONG_TIMEOUT)
        assert dry_run.returncode == 3
        assert "still has a leader" in dry_run.stdout
        cluster.start()
        cluster.await_caught_up()
    assert lost_cluster.file.read_text() == before


def test_a_standby_is_promoted_past_a_newer_survivor_only_by_force(lost_cluster: LostCluster):
    cluster = load_cluster(lost_cluster.file)
    own_seq = journal_end(lost_cluster.journal(101))
    other_seq = whole_log_end(lost_cluster.journal(lost_cluster.leader)).next_seq - 1
    with PeerService(cluster, lost_cluster.leader):
        with pytest.raises(RecoveryRefused, match=f"member {lost_cluster.leader} .*newer.* seq {other_seq}"):
            recover(lost_cluster, 101)
        result = json.loads(
            output_of("cluster", "recover", lost_cluster.file, "--from", 101, "--force", "--json", *LONG_TIMEOUT)
        )
    assert (result["last_seq"], [other["last_seq"] for other in result["others"]]) == (own_seq, [other_seq])
    assert len(result["unreachable"]) == 2
    new = load_cluster(lost_cluster.file)
    assert (new.members[0].journal, new.standbys) == (cluster.node(101).journal, ())
    assert "has no standby" in error_of("cluster", "standby", "run", lost_cluster.file, code=2)
    (elsewhere := lost_cluster.file.parent.with_name("elsewhere")).mkdir()
    for name in ("cluster.toml", "ca.pem", "ca.key"):
        shutil.copy(lost_cluster.file.with_name(name), elsewhere)
    assert "Created standby 102" in output_of("cluster", "standby", "add", elsewhere / "cluster.toml", "127.0.0.2:9401")


def test_a_member_that_runs_but_refuses_the_query_does_not_count_as_lost(lost_cluster: LostCluster):
    cluster = load_cluster(lost_cluster.file)
    without_standby = lost_cluster.file.with_name("earlier.toml")
    without_standby.write_text(lost_cluster.file.read_text().partition("[standby.")[0])
    with PeerService(load_cluster(without_standby), 1), pytest.raises(RecoveryRefused, match="1 is running, but"):
        recover(lost_cluster, 101)
    assert load_cluster(lost_cluster.file) == cluster


def test_a_survivors_last_known_leader_blocks_recovery_only_while_connected(lost_cluster: LostCluster):
    learner = {"role": "learner", "state": "running", "leader": 1, "voters": [1], "learners": [2, 3], "last_id": 3}
    with PeerService(load_cluster(lost_cluster.file), 3) as service:
        for is_connected in (True, False):
            service.set_status(learner | {"peers": [{"id": 1, "connected": is_connected, "checkpointed": 0}]})

            def has_leader() -> bool:
                return any(
                    "still has a leader" in text for text in recover(lost_cluster, 2, dry_run=True)["objections"]
                )

            wait_queried(lambda expected=is_connected: has_leader() == expected)


def check_would_fail(lost_cluster: LostCluster, survivor: int, cause: str, **process_options: object) -> str:
    """Assert that a forced recovery and its dry run both name `cause`, and change nothing. Return the error."""

    def contents() -> object:
        with Meta(journal := lost_cluster.journal(survivor)) as meta:
            files = [*journal.glob("0*.lmdb"), journal / "wal", lost_cluster.file]
            return meta.entries(), {it: hash(it.read_bytes()) for it in files}, set(lost_cluster.file.parent.iterdir())

    before, words = contents(), ("cluster", "recover", lost_cluster.file, "--from", survivor, "--force")
    dry, real = run_process(*words, "--dry-run", **process_options), run_process(*words, **process_options)
    assert (dry.returncode, real.returncode) == (3, 1), dry.stderr + real.stderr
    assert cause in dry.stdout
    assert cause in real.stderr
    assert contents() == before
    return real.stderr


def test_a_standby_with_a_bad_block_is_left_unchanged(lost_cluster: LostCluster):
    damage_first_block(lost_cluster.journal(101))
    check_would_fail(lost_cluster, 101, segment_path(lost_cluster.journal(101), 1).name)


def test_damage_that_a_snapshot_covers_needs_force(lost_cluster: LostCluster):
    output_of("journal", "snapshot", lost_cluster.journal(101))
    damage_first_block(lost_cluster.journal(101))
    with pytest.raises(RecoveryRefused, match="--force"):
        recover(lost_cluster, 101)
    assert recover(lost_cluster, 101, force=True)["generation"] > 1


def test_a_survivor_whose_uncommitted_command_is_poison_is_left_unchanged_until_it_is_skipped(
    lost_cluster: LostCluster,
):
    env, file, survivor = os.environ | {"SERIATIM_PLANT_PANIC": "1001"}, lost_cluster.file, lost_cluster.leader
    seq = check_would_fail(lost_cluster, survivor, "journal skip", env=env).partition("journal skip ")[2].split()[0]
    skip = "journal", "skip", seq, lost_cluster.journal(survivor), "--key-file", file.with_name("operator.key")
    for words in (skip, ("cluster", "recover", file, "--from", survivor)):
        done = run_process(*words, env=env)
        assert done.returncode == 0, done.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
def test_a_survivor_on_a_full_disk_is_left_unchanged(lost_cluster: LostCluster, tmp_path: Path):
    journal = lost_cluster.journal(lost_cluster.follower)
    copy = shutil.copytree(journal, tmp_path / "journal")
    mount = f'mount -t tmpfs -o size={3 * WAL_BYTES} tmpfs "$0" && cp -a "$1/." "$0" && shift && exec "$@"'
    check = f"from {__name__} import *; check_would_fail({lost_cluster!r}, {lost_cluster.follower}, 'MiB')"
    python = sys.executable, "-c", f"from pathlib import PosixPath; {check}"
    subprocess.run(["unshare", "-m", "sh", "-c", mount, journal, copy, *python], cwd=ROOT, check=True)


def stop_in_an_auction(journal: Path, remaining_ns: int) -> int | None:
    """Stop a node with a crossed book, in an auction that ends in `remaining_ns`.

    Return the auction's end time, or None if the auction ended before the node stopped.
    """
    node = Node(NodeConfig(journal=journal, aeron_dir=f"{journal}-aeron", segment_bytes=2 << 20))
    node.start()
    try:
        with Client(ClientConfig(aeron_dir=node.config.aeron_dir)) as client:
            for command in (instrument(), SetPhase(TradingPhase.OPENING_AUCTION), order(1), order(2, Side.SELL)):
                client.call(command)
            client.call(SchedulePhase(1, TradingPhase.CONTINUOUS, end_ns := time.time_ns() + remaining_ns))
    finally:
        state = node.stop()
    return end_ns if state.time_ns < end_ns else None


def test_an_auction_that_was_to_end_during_the_outage_does_not_trade(tmp_path: Path):
    """Cancels for the orders in the auction may be among the lost commands."""
    journals = ((tmp_path / f"journal-{seconds}", seconds * 10**9) for seconds in (1, 5, 25))
    journal, end_ns = next((path, end) for path, left_ns in journals if (end := stop_in_an_auction(path, left_ns)))
    backup(journal, copy := tmp_path / "copy")
    wait_for(lambda: time.time_ns() > end_ns)
    for options, live_orders, notice in ((["--halt"], 2, "is halted"), ([], 1, "is open for trading")):
        assert notice in output_of("journal", "restore", copy, journal, *options)
        with SupervisedNode(journal=journal) as node, Client(ClientConfig(aeron_dir=node.aeron_dir)) as client:
            assert (client.call(order(3))["reason"][0] == RejectReason.HALTED) == bool(options)
            assert client.generation > 1
            wait_for(lambda text=notice: text in "".join(list(node.log)))
        assert journal_state(journal)["live_orders"] == live_orders


def test_a_recovered_cluster_takes_no_address_of_the_old_one():
    retired = {("10.0.0.2", port) for port in (9301, 9401, 9501, 9601, 9602)}
    hosts = ["10.0.0.2", "10.0.0.2", "10.0.0.4"]
    tables = AddressPlan(hosts=hosts, with_recorders=True, with_publishers=True).settings(retired)
    assert [table["peer"] for table in tables] == ["10.0.0.2:9402", "10.0.0.2:9403", "10.0.0.4:9401"]
    assert [str(table["market-requests"])[-4:] for table in tables] == ["9604", "9606", "9602"]
    with pytest.raises(ConfigError, match=r"old cluster .*10\.0\.0\.2:9301"):
        AddressPlan(hosts=hosts, ingress_ports=[9301, 9302, 9301]).settings(retired)


def test_a_recovery_completes_after_a_crash_at_any_step(lost_cluster: LostCluster):
    lost_cluster.keep_only(lost_cluster.leader)
    assert crash_at_each_step("recover", lost_cluster.file.parent, every=17) >= 5


@pytest.mark.parametrize(("host", "kept"), [("127.0.0.1", ("127.0.0.7",)), ("127.0.0.2", ())])
def test_a_recovery_keeps_or_reports_listen_and_rehearses_silently(lost_cluster: LostCluster, host: str, kept: tuple):
    file = lost_cluster.file
    listen = ["127.0.0.7", f"{load_cluster(file).member(1).address[1]}=127.0.0.8:7401"]
    file.write_text(file.read_text().replace("[member.1]", f"[member.1]\nlisten = {listen}"))
    for options in (("--dry-run",), ()):
        done = run_process("cluster", "recover", file, "--from", 1, "--hosts", host, *options)
        output = done.stdout + done.stderr
        assert done.returncode == 0, output
        assert tuple(entry for entry in listen if entry not in output) == kept
        assert "begins empty" not in output
        assert output.count("node started") == (0 if options else 1)
    assert [member.listen for member in load_cluster(file).members] == [kept, (), ()]
