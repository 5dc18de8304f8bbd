"""Converting a single node and its journal to a cluster: `seriatim cluster init --from`."""

import json
from pathlib import Path

import pytest

from seriatim.auth.keys import read_key
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.from_journal import init_from_journal
from seriatim.cluster.config import load_cluster
from seriatim.config import NodeConfig
from seriatim.journal import JournalDamaged, JournalReader, Meta
from seriatim.journal.format.block import crc32c
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_start
from seriatim.journal.storage.claims import Claim
from seriatim.sequencer.node import Node
from seriatim.sequencer.recovery.overrides import authenticated_skips, seal
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.bus.bus_help import SMALL_SEGMENTS, order, stamped
from tests.cluster.cluster_help import WAL_BYTES, cluster_client, wait_executed
from tests.cluster.conversions import crash_at_each_step, damage_first_block, run_node, wait_all_vote
from tests.command_line import error_of, output_of
from tests.golden import journals as golden
from tests.recorder.recorder_help import record_once


def cluster_from_journal(folder: Path, journal: Path, key_file: Path | None = None) -> SupervisedCluster:
    settings = {"key_file": key_file, "timeouts_ms": (1_000, 5_000), "wal_bytes": WAL_BYTES}
    return SupervisedCluster(init_from_journal(folder, journal, AddressPlan(), **settings), SMALL_SEGMENTS)


@pytest.mark.system
def test_a_cluster_made_from_a_truncated_journal_survives_losing_its_first_member(tmp_path: Path):
    """The converted node trades as the only voter. Once the other members vote, the cluster survives its loss."""
    journal = tmp_path / "journal"
    for first_id in range(1, 5_000, 1_000):
        run_node(journal, first_id)
        record_once(journal, tmp_path / "log", "--snapshot-every", 100)
    output_of("journal", "truncate", journal, "--keep", 0)
    assert journal_start(journal) > 1
    before = journal_state(journal)
    with Meta(journal) as meta:
        identity = meta.cluster_id, meta.created_ns

    cluster = cluster_from_journal(tmp_path / "cluster", journal)
    first, *learners = cluster.members
    try:
        assert "cluster member" in error_of("node", journal, "--aeron-dir", tmp_path / "aeron")
        first.start()
        with cluster_client(cluster) as client:
            assert client.call(order(9_001))["order_id"][0] == before["last_order_id"] + 1
        cluster.start()
        wait_all_vote(cluster)
        first.kill()
        with cluster_client(cluster) as client:
            event = client.call(order(9_002))[0]
        assert event["order_id"] == before["last_order_id"] + 2
        for member in learners:
            wait_executed(member, int(event["seq"]))
        assert {state["generation"] for state in cluster.stop().values()} == {1}
    finally:
        cluster.close()
    for member in learners:
        with Meta(member.journal) as meta:
            assert (meta.cluster_id, meta.created_ns) == identity


@pytest.mark.system
@pytest.mark.parametrize("name", ["fsync", "tight"])
def test_a_journal_of_an_earlier_release_is_copied_whole_and_keeps_its_rules(name: str, tmp_path: Path):
    journal, key_file = golden.unpacked(name, tmp_path), tmp_path / "venue.key"
    key_file.write_bytes(golden.KEY)
    before, dump = journal_state(journal, key=golden.KEY), output_of("journal", "dump", journal)
    with cluster_from_journal(tmp_path / "cluster", journal, key_file) as cluster:
        assert cluster.key == golden.KEY
        wait_all_vote(cluster)
        cluster.await_caught_up()
        assert {state["logic_version"] for state in cluster.stop().values()} == {before["logic_version"]}
    assert output_of("journal", "dump", cluster.members[2].journal).startswith(dump)


def test_skips_that_had_no_key_are_signed_with_the_new_one(tmp_path: Path):
    run_node(journal := tmp_path / "journal")
    seq = stamped(journal)[10].seq
    skip(journal, seq, b"")
    before = journal_state(journal)
    output = output_of("cluster", "init", tmp_path, "--from", journal)
    assert f"now needs the new {tmp_path / 'operator.key'}" in output
    assert 'journal = "journal"' in (tmp_path / "cluster.toml").read_text()
    key = read_key(tmp_path / "operator.key")
    with Meta(journal) as meta:
        assert [each.seq for each in authenticated_skips(meta, key)] == [seq]
    assert journal_state(journal, key=key)["state_hash"] == before["state_hash"]


def test_a_journal_with_a_bad_block_is_not_converted(tmp_path: Path):
    run_node(journal := tmp_path / "journal")
    damage_first_block(journal)
    with pytest.raises(JournalDamaged):
        cluster_from_journal(tmp_path / "cluster", journal)
    with Meta(journal) as meta:
        assert not meta.is_member
    assert not (tmp_path / "cluster").exists()


def skip(journal: Path, seq: int, key: bytes) -> None:
    """Store a skip override for the command at `seq`, signed with `key`."""
    with JournalReader(journal) as reader:
        frame = next(frame for block in reader for frame in block.frames() if frame.seq == seq)
        reader.meta.put_skip(seq, seal(key, reader.meta.cluster_id, seq, crc32c(0, bytes(frame.body))))


def test_converting_a_backup_starts_a_new_generation(tmp_path: Path):
    run_node(tmp_path / "journal")
    backup(tmp_path / "journal", copy := tmp_path / "copy")
    result = json.loads(output_of("cluster", "init", tmp_path / "cluster", "--from", copy, "--json"))
    assert load_cluster(result["cluster_file"]).member(1).journal == copy
    assert journal_state(copy)["generation"] > 1


def test_a_refused_conversion_leaves_the_journal_usable_and_creates_no_files(tmp_path: Path):
    run_node(journal := tmp_path / "journal")
    folder, key_file = tmp_path / "new/cluster", tmp_path / "venue.key"
    key_file.write_text("another key")

    def refusal(*options: object, target: Path = folder) -> str:
        message = error_of("cluster", "init", target, "--from", journal, *options)
        assert not folder.parent.exists()
        return message

    with Node(NodeConfig(journal=journal, aeron_dir=str(tmp_path / "aeron"), segment_bytes=2 << 20)):
        assert "stop it first" in refusal()
    with Claim(journal, "recorder", tmp_path / "log"):
        assert "first stop its recorder" in refusal()
    assert "is used twice" in refusal("--peer-ports", 9301, "--ingress-ports", 9301)
    assert "is inside the journal" in refusal(target=journal / "cluster")
    assert "there is no journal" in error_of("cluster", "init", folder, "--from", tmp_path / "missing")
    assert "--key-file needs --from" in error_of("cluster", "init", folder, "--key-file", key_file, code=2)
    skip(journal, stamped(journal)[10].seq, b"")
    assert "right key file" in refusal("--key-file", key_file)
    run_node(journal, 1_000)

    init_from_journal(tmp_path / "first", journal, AddressPlan(), wal_bytes=WAL_BYTES)
    assert "already belongs" in refusal()


@pytest.mark.system
def test_the_command_completes_after_a_crash_at_any_step(tmp_path: Path):
    run_node(journal := tmp_path / "venue/journal")
    skip(journal, stamped(journal)[10].seq, b"")
    assert crash_at_each_step("init", journal.parent, every=11) >= 5
