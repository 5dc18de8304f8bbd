"""A member opens its journal although a record of its write-ahead log is unreadable."""

import tarfile
from pathlib import Path

import pytest

from seriatim import NodeConfig
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.admin.recovery import recover_cluster
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.wal_rebuild import open_member_writer
from seriatim.engine import NewOrder, Side
from seriatim.errors import MemberUnfit
from seriatim.journal import Meta
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.journal.storage.wal import logged_blocks
from tests.cluster.cluster_help import check_journals_agree, client_of, journal_events, trade, wait_executed
from tests.journal.journal_chain import chain
from tests.journal.member_wal import MemberWal
from tests.waiting import wait_for

IN_A_BLOCK, IN_THE_VOTE = 200, 40


def damaged(folder, record, offset=IN_A_BLOCK, published=0):
    """The settings of a member with four records of one block each, of which one is overwritten at `offset`."""
    wal = MemberWal(folder)
    offsets = [wal.write([block]) for block in chain(4)]
    wal.publish(1, published)
    wal.overwrite("wal", offsets[record - 1] + offset, b"damage")
    return NodeConfig(journal=folder, segment_bytes=2 << 20)


def opened(config):
    """The last block that a member has, the last that it has lost, and the last lost one that was surely durable."""
    with open_member_writer(config) as writer:
        return writer.position.index + len(logged_blocks(writer.folder, writer.position)), *writer.meta.lost_blocks[1:]


@pytest.mark.parametrize(("record", "published", "expected"), [(4, 3, (3, 4, 0)), (4, 4, (3, 4, 4)), (2, 0, (1, 4, 4))])
def test_a_member_remembers_the_blocks_that_it_has_lost(tmp_path, record, published, expected):
    config = damaged(tmp_path, record, published=published)
    original = (tmp_path / "wal").read_bytes()
    assert opened(config) == opened(config) == expected
    assert [path.read_bytes() == original for path in tmp_path.glob("set-aside/*")] == [True]


@pytest.mark.parametrize("is_renamed", [False, True])
def test_an_interrupted_rebuild_forgets_no_loss(tmp_path, monkeypatch, is_renamed):
    config = damaged(tmp_path, 4, published=4)

    def interrupt(source, target):
        if is_renamed:
            source.replace(target)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", interrupt)
        with pytest.raises(KeyboardInterrupt):
            opened(config)
    assert opened(config) == (3, 4, 4)


def test_a_second_torn_record_does_not_replace_a_log_with_lost_blocks(tmp_path):
    config = damaged(tmp_path, 4)
    original = (tmp_path / "wal").read_bytes()
    opened(config)
    (tmp_path / "wal").write_bytes(original.replace(b"damage", b"DAMAGE"))
    opened(config)
    assert original in [path.read_bytes() for path in tmp_path.glob("set-aside/*")]


def test_a_member_that_cannot_read_its_last_vote_stays_out(tmp_path):
    with pytest.raises(MemberUnfit):
        opened(damaged(tmp_path, 4, IN_THE_VOTE))


def test_the_golden_journal_keeps_its_lost_blocks(tmp_path):
    with tarfile.open(Path(__file__).parents[1] / "golden" / "lost-blocks.txz") as archive:
        archive.extractall(tmp_path)
    assert opened(NodeConfig(journal=tmp_path, segment_bytes=2 << 20)) == (1, 4, 4)


@pytest.mark.system
def test_a_recovery_does_not_count_on_the_vote_of_a_member_that_waits_for_blocks(tmp_path):
    cluster = load_cluster(init_cluster(tmp_path, segment_bytes=2 << 20, wal_bytes=MEMBER_WAL_BYTES_MIN))
    with PeerService(cluster, 2) as peer:

        def objects_to_a_majority():
            result = recover_cluster(
                cluster.file, AddressPlan(), survivor_id=1, dry_run=True, wal_bytes=MEMBER_WAL_BYTES_MIN
            )
            return any("majority" in objection for objection in result["objections"])

        peer.set_status({"state": "running"})
        wait_for(objects_to_a_majority)
        peer.set_status({"state": "running", "lost_index": 1})
        wait_for(lambda: not objects_to_a_majority())
        peer.set_status({"state": "running"})
        wait_for(objects_to_a_majority)
        with Meta(cluster.member(1).journal) as meta:
            meta.set_lost_blocks((1, 1, 0))
        assert not objects_to_a_majority()


@pytest.mark.system
def test_a_cluster_loses_nothing_to_a_different_corrupt_record_on_each_member(stable_cluster):
    cluster, ids = stable_cluster, [0x5EED_0000_0000 + number for number in range(6)]
    trade(cluster, 1, 10)
    for _ in range(20):  # until the crash comes before a checkpoint
        ids = [each + len(ids) for each in ids]
        with client_of(cluster, cluster.leader()) as client:
            seqs = [int(client.call(NewOrder(each, 1, Side.BUY, 1, 1))["seq"][0]) for each in ids]
        for member in cluster.members:
            wait_executed(member, seqs[-1])
        for member in cluster.members:
            member.pause()
        segments = [path for member in cluster.members for path in member.journal.glob("0*.lmdb")]
        if not any(ids[0].to_bytes(8, "little") in path.read_bytes() for path in segments):
            break
        for member in cluster.members:
            member.resume()
    for member, order in zip(cluster.members, ids, strict=False):
        member.kill()
        offset = (member.journal / "wal").read_bytes().index(order.to_bytes(8, "little"))
        MemberWal(member.journal, is_new=False).overwrite("wal", offset, b"damage")
    for member in cluster.members:
        member.start()
    last_seq = trade(cluster, 100, 10)
    assert all(list(member.journal.glob("set-aside/wal.*")) for member in cluster.members)
    assert set(ids) <= set(journal_events(cluster, seqs[0], seqs[-1])["cl_ord_id"].tolist())
    check_journals_agree(cluster, last_seq)
