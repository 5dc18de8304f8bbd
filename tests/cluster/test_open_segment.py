"""Running members and standbys repair the segment that they are writing."""

import mmap
import os
import struct
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import pytest

from seriatim.cluster.catch_up import segment_repair
from seriatim.cluster.catch_up.segment_repair import REOPENS_MAX, reopening
from seriatim.journal import JournalFailed, JournalMoved, JournalReader, JournalWriter, verify
from seriatim.journal.errors import OpenSegmentDamaged
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.meta_pages import entry_count
from seriatim.sequencer.node.conductor import open_writer
from tests.bus.bus_help import has_logged
from tests.cluster.cluster_help import (
    check_journals_agree,
    new_cluster,
    standby_process,
    standby_status,
    trade,
    wait_logged,
    wait_queried,
)
from tests.cluster.member_journals import BLOCKS, Members
from tests.waiting import wait_for

FREE_ROOT, MAIN_ROOT = 80, 128
"""Offsets in an LMDB meta page of the root page numbers of the free list and of the blocks."""


def open_segment(journal: Path) -> Path:
    return segment_path(journal, scan(journal).segments[-1])


def zero_root(path: Path, offset: int = MAIN_ROOT) -> None:
    with path.open("r+b") as file:
        for meta_start in (0, mmap.PAGESIZE):
            (root,) = struct.unpack("q", os.pread(file.fileno(), 8, meta_start + offset))
            if root > 0:
                os.pwrite(file.fileno(), bytes(mmap.PAGESIZE), root * mmap.PAGESIZE)


def repairable_writer(members: Members) -> JournalWriter:
    writer = open_writer(members.config(1))
    writer.is_repairable = True
    return writer


@pytest.fixture
def members(tmp_path: Path, log: list[bytes]):
    with ExitStack() as stack:
        yield Members(tmp_path, log, stack)


@pytest.mark.system
@pytest.mark.parametrize(
    "damage", [Path.unlink, zero_root, lambda path: zero_root(path, FREE_ROOT)], ids=["missing", "page", "free list"]
)
def test_a_leader_and_a_standby_repair_it_and_continue(tmp_path: Path, damage: Callable[[Path], None]):
    cluster = new_cluster(tmp_path)
    copy = cluster.file.parent / "standby-101/journal"
    with standby_process(cluster, "--aeron-dir", str(tmp_path / "no-driver")) as standby, cluster:
        trade(cluster, 1, 100)
        leader = cluster.leader()
        for process, journal in ((leader, leader.journal), (standby, copy)):
            path = open_segment(journal)
            count = wait_for(partial(entry_count, path))
            wait_for(lambda path=path, count=count: entry_count(path) > count)  # a commit would replace a damaged page
            damage(path)
            wait_for(lambda process=process: any(has_logged(process, text) for text in ("reopening", "repaired")))
        seq = trade(cluster, 1_000, 100)
        wait_queried(lambda: standby_status(cluster.file).get("seq", 0) >= seq)
        wait_for(lambda: leader.counters().items() >= {"member healthy": 1, "damaged segments": 0}.items())
        assert not has_logged(leader, "restore it")
        standby.stop()
        check_journals_agree(cluster, seq)
    assert verify(copy).is_intact


@pytest.mark.system
@pytest.mark.parametrize("damage", ["missing", "empty", "older copy", "older contents"])
def test_a_repair_restores_all_its_blocks_under_a_reader(members: Members, tmp_path: Path, damage: str):
    members.store(2, BLOCKS)
    members.serve(2)
    with repairable_writer(members) as writer, JournalReader(members.own) as reader:
        path, older = open_segment(members.own), tmp_path / "older"
        writer.append_stored(members.log[:10])
        older.write_bytes(b"" if damage == "empty" else path.read_bytes())
        writer.append_stored(members.log[10:20])
        assert len(list(reader)) == 20
        if damage in ("missing", "older copy"):
            path.unlink()
        if damage != "missing":
            path.write_bytes(older.read_bytes())
        with pytest.raises(OpenSegmentDamaged):
            writer.append_stored(members.log[20:])
        writer.close()
        members.repair()
        members.catch_up()
        assert [bytes(block.data) for block in reader] == members.log[20:]
    members.assert_recovers()


@pytest.mark.system
@pytest.mark.parametrize("name", ["", "wal", "meta.lmdb"])
def test_the_writer_stays_open_while_a_file_that_no_peer_has_is_away_too(members: Members, tmp_path: Path, name: str):
    with repairable_writer(members) as writer:
        open_segment(members.own).unlink()
        away = (members.own / name).rename(tmp_path / "away")
        with pytest.raises(JournalMoved):
            writer.check_location()
        away.rename(members.own / name)
        with pytest.raises(OpenSegmentDamaged):
            writer.check_location()


@pytest.mark.system
def test_the_only_member_waits_for_its_segment_to_return(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    cluster.file.write_text(cluster.file.read_text().partition("[member.2]")[0])
    with cluster.members[0] as member:
        path = open_segment(member.journal)
        away = path.rename(tmp_path / "away")
        wait_logged(member, "intake stopped")
        away.rename(path)
        wait_logged(member, "intake resumed")


def test_only_frequent_damage_ends_the_repairs(monkeypatch: pytest.MonkeyPatch):
    damages = [OpenSegmentDamaged("a page is invalid")] * 20

    def work() -> None:
        if damages:
            raise damages.pop()

    with pytest.raises(JournalFailed, match=r"a page is invalid.*check the disk"):
        reopening(work)
    assert len(damages) == 20 - 1 - REOPENS_MAX
    monkeypatch.setattr(segment_repair, "DAY_S", 0)
    reopening(work)
    assert not damages
