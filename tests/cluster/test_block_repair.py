"""Repair by block and the background check, between real journals and peer services."""

import mmap
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim.cluster.catch_up import catch_up, copier, repair, scrubber
from seriatim.cluster.catch_up.scrubber import Scrubber
from seriatim.cluster.peer_service.intact_blocks import IntactBlocks
from seriatim.errors import MemberUnfit
from seriatim.journal import Block, JournalDamaged, JournalReader, JournalWriter, verify
from seriatim.journal.format.layout import segment_path
from seriatim.journal.format.packing import restored
from seriatim.journal.member import read_stored
from seriatim.journal.system import write_back
from seriatim.sequencer.node.conductor import open_writer
from tests.cluster.member_journals import BLOCKS, Members, corrupt
from tests.journal.journal_chain import chain
from tests.journal.member_wal import MemberWal
from tests.waiting import TIMEOUT_S, wait_for


def store_damaged(members: Members, member: int, *indices: int) -> None:
    members.store(member, BLOCKS)
    for index in indices:
        corrupt(members, member, index)


@pytest.mark.system
def test_members_with_different_damage_in_one_segment_repair_each_other_at_once(members: Members):
    for member, indices in {1: (12, 13, 15, 40), 2: (13, 14, 16, 40), 3: (11, 12, 14, 39)}.items():
        store_damaged(members, member, *indices)
        members.serve(member, state="repairing")
    with ThreadPoolExecutor() as pool:
        jobs = [pool.submit(repair, lambda: members.cluster, n, members.config(n), members.stop) for n in (1, 2, 3)]
        try:
            assert [job.result(TIMEOUT_S) for job in jobs] == [4, 4, 4]
        finally:
            members.stop.set()
    for member in (1, 2, 3):
        members.own = members.journal(member)
        members.assert_recovers()


@pytest.mark.system
def test_a_catch_up_takes_each_block_from_whoever_has_it(members: Members):
    for member, indices in {2: (12, 14, 16), 3: (13, 15)}.items():
        store_damaged(members, member, *indices)
        members.serve(member)
    members.catch_up()
    members.assert_recovers()


def test_blocks_that_only_a_raw_scan_finds_count_as_repaired(members: Members):
    members.store(1, BLOCKS)
    with segment_path(members.own, 11).open("r+b") as file:
        file.write(bytes(2 * mmap.PAGESIZE))
    assert repair(lambda: members.cluster, 1, members.config(1), members.stop) == 10
    members.assert_recovers()


def test_blocks_behind_damaged_pages_and_in_the_write_ahead_log_are_served(members: Members):
    members.store(1, 30)
    MemberWal(members.own, is_new=False).write([Block(block) for block in members.log[30:]], commit=BLOCKS)
    corrupt(members, 1, 15)
    with segment_path(members.own, 11).open("r+b") as file:
        file.write(bytes(2 * mmap.PAGESIZE))
    with IntactBlocks(members.own, 1 << 20) as blocks:
        batches = blocks.read(11), blocks.read(16), blocks.read_logged(31)
        expected = members.log[10:14] + members.log[15:20] + members.log[30:]
        assert [bytes(restored(value)) for batch in batches for value in batch] == expected
        with pytest.raises(JournalDamaged):
            blocks.read(15)


@pytest.mark.system
@pytest.mark.parametrize(("snapshot", "first_index"), [(25, 25), (15, 16)])
def test_a_catch_up_passes_a_damaged_block_with_a_snapshot(members: Members, snapshot: int, first_index: int):
    store_damaged(members, 2, 15)
    members.truncate(2, 1, snapshot)
    members.serve(2)
    members.catch_up()
    members.assert_recovers(first_index)


@pytest.mark.system
@pytest.mark.parametrize("holder", [1, 2])
def test_a_repair_passes_lost_blocks_with_any_snapshot_and_keeps_the_later_ones(members: Members, holder: int):
    store_damaged(members, 1, 12, 15, 18, 33)
    store_damaged(members, 2, 12, 15)
    members.truncate(holder, 1, 25)
    members.serve(2)
    members.repair()
    members.assert_recovers(16)


@pytest.mark.system
def test_a_repair_names_the_block_that_it_waits_for_and_changes_nothing(members: Members, events: list[str]):
    for member in (1, 2):
        store_damaged(members, member, 15)
    members.serve(2)
    with ThreadPoolExecutor() as pool:
        job = pool.submit(members.repair)
        try:
            wait_for(lambda: any("waiting for a block" in event and "'index': 15" in event for event in events))
            assert not members.set_aside()
            members.store(3, BLOCKS)
            members.serve(3)
            job.result(TIMEOUT_S)
        finally:
            members.stop.set()
    members.assert_recovers()


@pytest.mark.system
def test_a_catch_up_pauses_for_a_truncation_and_reports_what_its_peers_have_stored(
    members: Members, monkeypatch: pytest.MonkeyPatch
):
    members.store(2, BLOCKS)
    members.serve(2, checkpointed=BLOCKS)
    config, reports = replace(members.config(1), keep_bytes=0), []
    append = JournalWriter.append_stored
    monkeypatch.setattr(JournalWriter, "append_stored", lambda writer, values: (append(writer, values), writer.roll()))
    monkeypatch.setattr(copier, "is_nearly_full", lambda _: len(reports) < 6)
    catch_up(lambda: members.cluster, 1, config, BLOCKS, members.stop, _report=reports.append)
    assert reports[5].next_index == 1
    assert [(peer["connected"], peer["checkpointed"]) for peer in reports[5].peers] == [(True, BLOCKS), (False, 0)]
    members.assert_recovers()


def store_other_history(members: Members, member: int, count: int) -> None:
    with open_writer(members.config(member)) as writer:
        writer.append_stored([block.data for block in chain(count)])


@pytest.mark.system
@pytest.mark.parametrize("roles", [["follower", "follower"], ["leader"]])
def test_a_member_that_has_forked_stops_its_catch_up(members: Members, roles: list[str]):
    store_other_history(members, 1, 5)
    for member, role in enumerate(roles, 2):
        members.store(member, BLOCKS)
        members.serve(member, role)
    with pytest.raises(MemberUnfit, match=r"another history.*block 6"):
        members.catch_up()


@pytest.mark.system
def test_a_repair_takes_no_block_from_a_source_that_has_forked(members: Members):
    for member in (1, 3):
        members.store(member, BLOCKS)
    store_other_history(members, 2, 5)  # valid blocks, in two batches
    with open_writer(members.config(2)) as writer:
        writer.append_stored([block.data for block in chain(20)][5:])
    segment_path(members.own, 1).unlink()
    members.serve(2)
    members.serve(3, "leader")
    members.repair()
    members.assert_recovers()


@pytest.fixture
def quick_scrubs(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in {"START_DELAY_S": 0, "REST_S": 0.05, "CHECK_PAUSE_FACTOR": 0, "PART_BYTES": 16_384}.items():
        monkeypatch.setattr(scrubber, name, value)


@contextmanager
def scrubbing(members: Members) -> Iterator[Scrubber]:
    """Check member 1's journal, whose last ten blocks are in the segment that is being written."""
    members.store(1, 30)
    members.store(2, BLOCKS)
    checker = Scrubber(lambda: members.cluster, 1)
    with open_writer(members.config(1)) as writer:
        writer.append_stored(read_stored(members.journal(2), 31, 1 << 30))
        with checker.running(writer):
            wait_for(lambda: checker.counters["scrub passes"])
            yield checker


@pytest.mark.usefixtures("quick_scrubs")
@pytest.mark.system
def test_a_scrub_is_silent_until_it_finds_damage_and_repairs_that_under_a_reader(members: Members, events: list[str]):
    with scrubbing(members) as checker, JournalReader(members.own) as reader:
        assert checker.counters["blocks scrubbed"] >= BLOCKS
        assert not events
        for index in (12, 35):
            corrupt(members, 1, index)
        reader.seek(11)
        reader.step()  # it keeps the damaged file open
        wait_for(lambda: (checker.needs_index, checker.counters["damaged segments"]) == (12, 2))
        members.serve(2)
        wait_for(lambda: not checker.counters["damaged segments"])
        assert (checker.needs_index, checker.counters["blocks repaired"]) == (0, 2)
        assert verify(members.own).is_intact
        assert [bytes(block.data) for block in reader] == members.log[11:]
    members.assert_recovers()


@pytest.mark.system
@pytest.mark.usefixtures("quick_scrubs")
@pytest.mark.parametrize("first", [1, 11])
@pytest.mark.parametrize("damage", [Path.unlink, lambda path: os.truncate(path, 20_000)], ids=["missing", "short"])
def test_a_scrub_restores_a_missing_or_short_file(members: Members, first: int, damage):
    with scrubbing(members) as checker:
        members.serve(2)
        damage(segment_path(members.own, first))
        wait_for(lambda: checker.counters["blocks repaired"])
    members.assert_recovers()


@pytest.mark.usefixtures("quick_scrubs")
def test_a_scrub_rewrites_a_segment_that_only_the_page_cache_has(members: Members, monkeypatch: pytest.MonkeyPatch):
    with scrubbing(members):
        path, read_direct = segment_path(members.own, 11), write_back._read_direct
        inode = path.stat().st_ino

        def read_bad_sectors(fd: int, *arguments) -> bytes | None:
            return None if os.fstat(fd).st_ino == inode else read_direct(fd, *arguments)

        monkeypatch.setattr(write_back, "_read_direct", read_bad_sectors)
        wait_for(lambda: path.stat().st_ino != inode)
    members.assert_recovers()
