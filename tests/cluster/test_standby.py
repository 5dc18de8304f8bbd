"""A standby that copies from a real cluster, or from peer services with prepared journals."""

import re
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.admin.standby import add_standby
from seriatim.cluster.catch_up import sources
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.standby.run import Standby
from seriatim.cluster.status import cluster_status
from seriatim.errors import MemberUnfit
from seriatim.journal import Block, Meta
from seriatim.journal.format.layout import segment_path
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.metrics.counters import counts
from seriatim.recorder.follow import follow
from seriatim.sequencer.node.conductor import open_writer
from seriatim.sequencer.recovery.overrides import seal
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import has_logged
from tests.cluster.cluster_help import (
    header_hashes,
    new_cluster,
    standby_process,
    standby_status,
    trade,
    wait_queried,
    wait_shown,
)
from tests.cluster.member_journals import BLOCKS, KEY, Members, corrupt
from tests.cluster.skips import advance, put_skip, running_recorder, state_with_skip
from tests.command_line import error_of
from tests.journal.journal_chain import chain
from tests.waiting import TIMEOUT_S, wait_for

FOLLOWER = {"role": "follower", "state": "running", "term": 2, "leader": 1, "peers": [], "logic_version": 7}
FOLLOWER |= {"voters": [1, 2, 3], "learners": [], "last_id": 3, "membership_version": [0, 0]}


@pytest.mark.system
def test_a_standby_and_its_recorder_follow_through_failures_and_report_the_lag(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    aeron_dir, journal = str(tmp_path / "no-driver"), cluster.file.parent / "standby-101/journal"
    recorder_arguments = "recorder", str(journal), str(tmp_path / "log"), "--aeron-dir", aeron_dir

    def metrics() -> dict[str, int]:
        return {count.name: count.value for count in counts(aeron_dir) if count.who == "standby"}

    def trade_and_wait(first_id: int) -> int:
        seq = trade(cluster, first_id, 500)
        wait_for(lambda: journal_end(journal) >= seq)
        return seq

    with (
        standby_process(cluster, "--aeron-dir", aeron_dir) as standby,
        SupervisedProcess(recorder_arguments, runs_alone=True) as recorder,
        cluster,
    ):
        trade_and_wait(1)
        wait_for(lambda: has_logged(recorder, "the member is in sync"))
        wait_shown(cluster, "101 is copying")
        cluster.members[wait_queried(lambda: standby_status(cluster.file)["source"]) - 1].kill()
        trade_and_wait(2_000)

        standby.kill()
        wait_shown(cluster, "is not responding")
        trade(cluster, 3_000, 500)
        standby.start()
        seq = trade_and_wait(4_000)
        wait_for(lambda: metrics().get("seq", 0) >= seq and metrics()["behind ns"] < 5e9)

        cluster.close()
        wait_shown(cluster, "101 cannot reach")
        wait_for(lambda: metrics()["members reached"] == 0 and metrics()["behind ns"] > 2e9)
        wait_for(lambda: not is_in_sync(journal))
        cluster.start()
        seq = trade_and_wait(5_000)
        with follow(seq, "events", log=tmp_path / "log") as events:
            assert wait_for(events.poll).rows["seq"][0] == seq
        assert standby.stop()["seq"] >= seq
        cluster.stop()
    copied = header_hashes(journal)
    assert copied == max((header_hashes(member.journal) for member in cluster.members), key=len)[: len(copied)]


@pytest.fixture
def members(tmp_path: Path, log: list[bytes], monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    """The journals of three members and of standby 101. `own` is the standby's journal."""
    monkeypatch.setattr(sources, "SNAPSHOT_DELAY_S", 0.0)
    monkeypatch.setattr(sources, "STALL_S", TIMEOUT_S)  # do not switch sources on a slow machine
    with ExitStack() as stack:
        members = Members(tmp_path, log, stack)
        members.own = add_standby(members.file, f"127.0.0.1:{free_port()}", tmp_path / "ca.key").node.journal
        members.cluster = load_cluster(members.file)
        yield members


@contextmanager
def running_standby(members: Members, *services: tuple[PeerService, dict[str, Any]]) -> Iterator[None]:
    """Run the standby in a thread, and renew the status of `services` meanwhile."""
    config, stop = replace(members.config(1), journal=members.own), threading.Event()

    def should_stop() -> bool:
        for service, status in services:
            service.set_status(FOLLOWER | status)
        return stop.is_set()

    with Standby(config, load_cluster(members.file), 101) as standby, ThreadPoolExecutor(1) as pool:
        running = pool.submit(standby.run, should_stop)
        try:
            yield
        finally:
            stop.set()
        running.result()


def start_source(members: Members, member: int, last_index: int) -> tuple[PeerService, dict[str, Any]]:
    members.store(member, last_index)
    status = {"commit": last_index, "seq": Block(members.log[last_index - 1]).next_seq - 1}
    return members.serve(member, leader=1, **status), status


def wait_copied(members: Members, last_index: int = BLOCKS) -> None:
    wait_queried(lambda: standby_status(members.file).get("last_index") == last_index)


@pytest.mark.system
def test_a_standby_leaves_a_member_that_responds_but_is_cut_off(members: Members):
    with running_standby(members, start_source(members, 1, 20), start_source(members, 3, BLOCKS)):
        wait_copied(members)
        assert wait_queried(lambda: standby_status(members.file)["source"]) == 3
    members.assert_recovers()


def test_a_standby_shows_its_source_before_it_has_caught_up(members: Members, monkeypatch: pytest.MonkeyPatch):
    shown, blocks = threading.Event(), Source.blocks
    monkeypatch.setattr(Source, "blocks", lambda source, first, **_: shown.wait() and blocks(source, first))
    with running_standby(members, start_source(members, 3, BLOCKS)):
        try:
            wait_queried(lambda: standby_status(members.file).get("source") == 3)
        finally:
            shown.set()


@pytest.mark.system
def test_a_standby_continues_from_a_snapshot_with_the_journal_s_age_schemas_and_skips(members: Members):
    source = start_source(members, 2, BLOCKS)
    members.truncate(2, 21, 25)
    skip = seal(KEY, members.cluster.cluster_id, 3, 0)
    with Meta(members.journal(2)) as meta:
        meta.adopt_origin(4711, {1: b"an earlier schema"})
        meta.put_skip(3, skip)
        schemas = meta.schemas()
    with running_standby(members, source):
        wait_copied(members)
    members.assert_recovers(25)
    with Meta(members.own) as meta:
        assert (meta.created_ns, meta.schemas(), meta.skips()) == (4711, schemas, {3: skip})


@pytest.mark.system
@pytest.mark.parametrize("is_block_first", [False, True])
def test_a_running_recorder_applies_the_skip_that_its_standby_copies(members: Members, is_block_first: bool):
    source = start_source(members, 2, BLOCKS)
    if not is_block_first:
        put_skip(members, 2)
    with running_recorder(members) as step, running_standby(members, source), Meta(members.own) as meta:
        wait_copied(members)
        if is_block_first:
            put_skip(members, 2)
            wait_for(meta.skips)
        assert advance(step) == state_with_skip(members)


@pytest.mark.system
def test_a_standby_claims_its_next_blocks_on_every_member_and_repairs_its_own(members: Members):
    services = start_source(members, 2, BLOCKS), start_source(members, 3, BLOCKS)

    def claims() -> list[tuple[int, bool]]:
        found = (claim for member in (2, 3) for claim in readers(members.journal(member)))
        return [(claim.claimed.index, claim.is_alive) for claim in found if claim.name == "standby-101"]

    with running_standby(members, *services):
        wait_for(lambda: claims() == [(BLOCKS, True)] * 2)

    def are_unlocked() -> bool:
        for service, status in services:
            service.set_status(FOLLOWER | status)
        return claims() == [(BLOCKS, False)] * 2

    wait_for(are_unlocked)
    segment_path(members.own, 1).unlink()
    with running_standby(members, *services):
        wait_copied(members)
    members.assert_recovers()


@pytest.mark.system
def test_a_standby_follows_a_changed_cluster_file_and_ignores_a_broken_one(members: Members):
    services = start_source(members, 1, 20), start_source(members, 3, BLOCKS)
    text = members.file.read_text()
    members.file.write_text(text.replace(members.cluster.member(3).peer, f"127.0.0.1:{free_port()}"))
    with running_standby(members, *services):
        wait_copied(members, 20)
        members.file.write_text("[standby")
        wait_queried(lambda: cluster_status(members.cluster, TIMEOUT_S)["standbys"][0]["lag_commands"] > 0)
        members.file.write_text(text)
        wait_copied(members)
    members.assert_recovers()


@pytest.mark.system
def test_a_running_standby_repairs_its_blocks_and_supplies_one_that_the_members_have_lost(members: Members):
    with running_standby(members, start_source(members, 2, BLOCKS)):
        wait_copied(members)
        with segment_path(members.own, 1).open("r+b") as file:
            file.seek(file.read().rindex(members.log[24][:88]))
            file.write(b"rot")
        wait_for(members.set_aside)
        members.store(1, BLOCKS)
        for member in (1, 2):
            corrupt(members, member, 25)
        members.repair()
    members.assert_recovers()
    assert header_hashes(members.journal(1)) == header_hashes(members.own)


@pytest.mark.system
def test_a_standby_that_has_forked_stops(members: Members):
    config, deadline = replace(members.config(1), journal=members.own), time.monotonic() + TIMEOUT_S
    with open_writer(config) as writer:
        writer.append_stored([block.data for block in chain(5)])
    for member in (2, 3):
        start_source(members, member, BLOCKS)
    with Standby(config, members.cluster, 101) as standby, pytest.raises(MemberUnfit, match="another history"):
        standby.run(lambda: time.monotonic() > deadline)


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return init_cluster(tmp_path / "cluster", wal_bytes=MEMBER_WAL_BYTES_MIN)


def test_a_standby_that_cannot_be_added_leaves_nothing_behind(file: Path, tmp_path: Path):
    other_key = init_cluster(tmp_path / "other", wal_bytes=MEMBER_WAL_BYTES_MIN).with_name("ca.key")
    before = sorted(file.parent.iterdir()), file.read_text()
    for arguments, message in (
        (["10.1.0.1"], "it must be HOST:PORT"),
        ([load_cluster(file).member(2).peer], "is used twice"),
        (["10.1.0.1:9401", "--ca-key", other_key], "is not the key of"),
        (["10.1.0.1:9401", "--ca-key", tmp_path / "missing"], "cannot be read"),
    ):
        assert message in error_of("cluster", "standby", "add", file, *arguments)
        assert (sorted(file.parent.iterdir()), file.read_text()) == before


def test_the_journals_of_a_standby_and_a_node_are_not_interchangeable(file: Path, tmp_path: Path):
    assert "has no standby" in error_of("cluster", "standby", "run", file, code=2)
    standby = add_standby(file, f"127.0.0.1:{free_port()}", file.with_name("ca.key")).node
    driver = "--aeron-dir", tmp_path / "aeron"
    assert "of a standby" in error_of("node", standby.journal, *driver)

    swaps = {"standby-101/journal": "member-1/journal", "member-1/journal": "standby-101/journal"}
    file.write_text(re.sub("|".join(swaps), lambda match: swaps[match[0]], file.read_text()))
    key = "--key-file", file.with_name("operator.key")
    assert "is a standby's" in error_of("node", "--cluster", file, "--member", 1, *key, *driver)
    assert "cluster's standby 101" in error_of("cluster", "standby", "run", file)
