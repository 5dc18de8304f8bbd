"""Catch-up and repair between real journals and peer services, without Raft."""

import os
import shutil
import socket
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from seriatim.cluster import failure_detector
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.catch_up import catch_up, sources
from seriatim.cluster.certificates import authority_pin, tls_context
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import PeerTls, PinnedAuthority
from seriatim.cluster.status import cluster_status
from seriatim.errors import ConfigError
from seriatim.journal import Block, JournalDamaged, JournalWriter, Meta, verify
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN, read_stored
from seriatim.journal.storage.claims import place_claim, readers, service_claims
from seriatim.journal.storage.preallocation import discard
from seriatim.sequencer.node.conductor import open_writer, recover_replica
from seriatim.sequencer.recovery.overrides import seal
from seriatim.venue.supervisor.helpers import freeze
from tests.cluster.cluster_help import wait_queried
from tests.cluster.member_journals import BLOCKS, KEY, SEGMENT_BYTES, Members, corrupt
from tests.journal.member_wal import MemberWal
from tests.waiting import TIMEOUT_S, wait_for


@pytest.mark.system
def test_packed_blocks_and_signed_skips_are_copied_from_a_follower(members: Members, events: list[str]):
    members.store(1, 5)
    for member in (2, 3):
        members.store(member, BLOCKS)
    corrupt(members, 2, 7)  # a copy from the leader would log an error
    skips = {seq: seal(KEY, members.cluster.cluster_id, seq, 7) for seq in (50, 1 << 40)}
    with Meta(members.journal(3)) as meta:
        for seq, override in skips.items():
            meta.put_skip(seq, override)
    members.serve(2, "leader")
    members.serve(3)
    members.wait_served()
    members.catch_up()
    assert not [event for event in events if "cannot copy" in event]
    copied = read_stored(members.own, 21, 1 << 20)[:10]
    assert copied == read_stored(members.journal(3), 21, 1 << 20)[:10]
    assert sum(map(len, copied)) < sum(map(len, members.log[20:30])) / 2
    with Meta(members.own) as meta:
        assert meta.skips() == {50: skips[50]}


@pytest.mark.system
def test_a_block_is_never_stored_without_its_skip_even_if_the_source_is_copying_too(
    members: Members, monkeypatch: pytest.MonkeyPatch
):
    skip, read_blocks = seal(KEY, members.cluster.cluster_id, 50, 7), Source.blocks

    def blocks_that_have_just_arrived(source: Source, first_index: int, **options: bool) -> list[bytes]:
        with Meta(members.journal(3)) as meta:
            meta.put_skip(50, skip)
            meta.adopt_origin(4711, {})
        return read_blocks(source, first_index, **options)

    def crash(*_: object) -> None:
        raise KeyboardInterrupt

    members.store(3, BLOCKS)
    members.serve(3)
    monkeypatch.setattr(Source, "blocks", blocks_that_have_just_arrived)
    monkeypatch.setattr(JournalWriter, "append_stored", crash)
    with pytest.raises(KeyboardInterrupt):
        members.catch_up()
    with Meta(members.own) as meta:
        assert (meta.skips(), meta.created_ns) == ({50: skip}, 4711)
    recover_replica(members.config(1), None)[0].close()


@pytest.mark.system
@pytest.mark.parametrize("fault", ["corrupt", "behind", "stalled", "truncated"])
def test_another_source_is_used_if_the_follower_cannot_supply_the_blocks(
    members: Members, fault: str, events: list[str], monkeypatch: pytest.MonkeyPatch
):
    members.store(2, 20 if fault == "behind" else BLOCKS)
    members.store(3, BLOCKS)
    follower = members.serve(2)
    members.serve(3, "leader")
    members.wait_served()
    if fault == "corrupt":
        corrupt(members, 2, 15)
    elif fault == "truncated":
        members.truncate(2, 21, 30)
    elif fault == "stalled":
        blocks = Source.blocks

        def stall_then_request(source: Source, first_index: int, **options: bool) -> list[bytes]:
            freeze(follower._child)
            os.waitid(os.P_PID, follower._child.pid, os.WSTOPPED | os.WNOWAIT)
            source._timeout_s = 0.2 if source.member_id == 2 else sources.STALL_S
            return blocks(source, first_index, **options)

        monkeypatch.setattr(Source, "blocks", stall_then_request)
    members.catch_up()
    members.assert_recovers()
    reason = {"corrupt": "block 15", "stalled": "timed out waiting for a response"}.get(fault)
    assert reason is None or any("member 2" in event and reason in event for event in events)


def test_a_catch_up_waits_for_a_source_until_it_is_stopped(members: Members, events: list[str]):
    thread = threading.Thread(target=members.catch_up)
    thread.start()
    wait_for(lambda: any("cannot copy from member 3" in event for event in events))
    assert thread.is_alive()
    members.stop.set()
    thread.join(TIMEOUT_S)
    assert not thread.is_alive()
    open_writer(members.config(1)).close()


def crash_states(members: Members, action: Callable[[], None]) -> list[Path]:
    """Run `action`, and return a copy of member 1's journal for each change of its layout."""
    states: dict[Any, Path] = {}

    def record(frame: Any, event: str, _: Any) -> None:
        if event == "return" and frame.f_code.co_name in ("sync_folder", "_put_all"):
            contents = scan(members.own)
            with Meta(members.own) as meta:
                files = [(first, segment_path(members.own, first).stat().st_ino) for first in contents.segments]
                layout = *files, 0, *contents.snapshots, 0, meta.first_segment, meta.newest_segment
            if layout not in states:
                copy, spares = members.own.with_name(f"crash-{len(states)}"), shutil.ignore_patterns("spare*", "*-lock")
                states[layout] = shutil.copytree(members.own, copy, ignore=spares)

    sys.setprofile(record)
    try:
        action()
    finally:
        sys.setprofile(None)
    return list(states.values())


def resume(members: Members, state: Path) -> None:
    """Replace member 1's journal with a crash state, repair it if needed, and catch up."""
    shutil.rmtree(members.own)
    state.rename(members.own)
    try:
        open_writer(members.config(1)).close()
    except JournalDamaged:
        members.repair()
    members.catch_up()


@pytest.mark.system
def test_catch_up_from_the_newest_valid_snapshot_survives_a_crash_at_any_step(members: Members):
    members.store(1, 15)
    members.store(2, BLOCKS)
    members.truncate(2, 21, 20, 25, 33)
    snapshot_path(members.journal(2), 33).write_bytes(b"SRTMREPL damaged")
    members.serve(2)
    states = crash_states(members, members.catch_up)
    members.assert_recovers(25)
    assert (scan(members.own).snapshots, members.set_aside()) == ([25], [1, 11, 16])
    assert len(states) >= 7
    for state in states:
        resume(members, state)
        members.assert_recovers(25)


def test_repair_of_damaged_and_missing_segments_survives_a_crash_at_any_step(members: Members):
    for member in (1, 2):
        members.store(member, BLOCKS)
    members.serve(2)
    discard(segment_path(members.own, 1))
    segment_path(members.own, 11).write_bytes(b"not a segment")
    evidence = corrupt(members, 1, 35)
    with pytest.raises(JournalDamaged):
        open_writer(members.config(1))
    states = crash_states(members, members.repair)
    members.assert_recovers()
    assert verify(members.own).is_intact
    assert members.set_aside() == [11, 31]
    assert max(members.own.glob("set-aside/*")).read_bytes() == evidence
    with pytest.raises(JournalDamaged, match="cannot be repaired"):
        members.repair()
    assert len(states) >= 3
    for state in states:
        shutil.rmtree(members.own)
        state.rename(members.own)
        with suppress(JournalDamaged):  # the last state needs no repair
            members.repair()
        members.assert_recovers()


@pytest.mark.system
def test_repair_of_the_last_segments_reaches_the_write_ahead_log_although_the_first_source_lags(members: Members):
    for member, last_index in ((1, 10), (2, 20), (3, BLOCKS)):
        members.store(member, last_index)
    # As if its last segment had grown to block 38, and the write-ahead log had reused the space of those blocks.
    MemberWal(members.own, is_new=False).write([Block(block) for block in members.log[38:]], commit=BLOCKS)
    discard(segment_path(members.own, 1))
    members.serve(2)
    members.serve(3, "leader")
    members.wait_served()
    members.repair()
    members.assert_recovers()


@pytest.mark.system
@pytest.mark.parametrize(
    ("own_blocks", "lost", "snapshot", "first_index"),
    [(40, [11], 35, 21), (40, [1, 11, 21], 20, 21), (40, [11, 21, 31], 35, 35), (30, [11], 35, 35)],
)
def test_blocks_that_no_member_has_are_replaced_by_a_snapshot(
    members: Members, own_blocks: int, lost: list[int], snapshot: int, first_index: int
):
    members.store(1, own_blocks)
    members.store(2, BLOCKS)
    members.truncate(2, 21, snapshot)
    members.serve(2)
    for first in lost:
        discard(segment_path(members.own, first))
    members.repair()
    members.assert_recovers(first_index)


def test_claims_follow_the_peers_and_are_alive_only_while_they_are_connected(members: Members):
    service = members.serve(1)

    def results_in_claims(peers: list[tuple[int, bool, int]], claims: list[tuple[int, bool]]) -> bool:
        fields = ("id", "connected", "checkpointed")
        service.set_status({"peers": [dict(zip(fields, peer, strict=True)) for peer in peers]})
        found = {claim.name: (claim.claimed.index, claim.is_alive) for claim in readers(members.own)}
        return found == dict(zip(["member-2", "member-3"], claims, strict=False))

    wait_for(lambda: results_in_claims([(2, True, 7), (3, False, 0)], [(7, True), (0, False)]))
    wait_for(lambda: results_in_claims([(2, False, 0), (3, True, 9)], [(7, False), (9, True)]))
    wait_for(lambda: results_in_claims([(2, True, 0), (3, False, 9)], [(7, True), (9, False)]))
    (members.own / "member-3.claim").unlink()
    wait_for(lambda: results_in_claims([(2, True, 8), (3, False, 9)], [(8, True)]))
    service.close()
    service = members.serve(1)  # a released claim stays released after a restart
    wait_for(lambda: results_in_claims([(2, True, 9), (3, False, 0)], [(9, True)]))


def test_only_members_are_served_and_strangers_do_no_harm(members: Members, tmp_path: Path, events: list[str]):
    cluster, service = members.cluster, members.serve(2)
    other = load_cluster(init_cluster(tmp_path / "other", segment_bytes=SEGMENT_BYTES, wal_bytes=MEMBER_WAL_BYTES_MIN))

    def status(target: ClusterConfig, member: int, tls: PeerTls) -> Any:
        with Source(target, member, tls, 20, members.stop) as source:
            return source.status()

    own = tls_context(cluster.member(1).certificate, cluster.member(1).key, cluster.ca, is_server=False)
    foreign = tls_context(other.member(1).certificate, other.member(1).key, cluster.ca, is_server=False)
    for tls in (foreign, PinnedAuthority(authority_pin(cluster, 2))):
        with pytest.raises(PeerError):
            status(cluster, 2, tls)
    two, three = cluster.members[1:]
    swapped = replace(cluster, members=(cluster.member(1), replace(two, id=3), replace(three, id=2)))
    with pytest.raises(PeerError, match="not that member's"):
        status(swapped, 3, own)
    with ExitStack() as stack:
        strangers = [stack.enter_context(socket.create_connection(two.address)) for _ in range(50)]
        strangers[-1].sendall(b"GET / HTTP/1.1\r\n\r\n")
        assert status(cluster, 2, own)["role"] == "follower"
    wait_for(lambda: service.set_status({}) or any("has refused a connection" in event for event in events))


def test_a_failure_detector_does_not_abandon_its_handshake_with_a_slow_service(
    members: Members, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(failure_detector, "CONNECT_TIMEOUT_S", 0.1)
    cluster = replace(members.cluster, members=members.cluster.members[:2])
    with (
        socket.create_server(cluster.member(2).address) as listener,
        failure_detector.FailureDetector(cluster, 1, lambda *_: None),
    ):
        listener.settimeout(TIMEOUT_S)
        with wait_for(lambda: accept_hello(listener)) as connection:
            connection.settimeout(0.5)
            with pytest.raises(TimeoutError):
                connection.recv(1)


def accept_hello(listener: socket.socket) -> socket.socket | None:
    """Accept a connection and read its first TLS message. None if the client's `connect` had timed out."""
    connection, _ = listener.accept()
    return connection if connection.recv(1 << 16) else connection.close()


@pytest.mark.system
def test_the_service_has_low_priority_is_restarted_and_ends_with_its_parent(members: Members, events: list[str]):
    program = (
        "import sys; from seriatim.cluster.peer_service.service import PeerService;"
        "from seriatim.cluster.config import *;"
        "service = PeerService(load_cluster(sys.argv[1]), 1); print(service._child.pid, flush=True); input()"
    )
    with subprocess.Popen([sys.executable, "-c", program, members.file], stdin=-1, stdout=-1) as parent:
        child = int(parent.stdout.readline())
        with (
            patch(f"{PeerService.__module__}.BIND_TIMEOUT_S", 0),
            pytest.raises(ConfigError, match="not running already"),
        ):
            members.serve(1)
        wait_queried(lambda: cluster_status(members.cluster)["members"][0].get("state") == "starting")
        assert os.getpriority(os.PRIO_PROCESS, child) == min(19, os.getpriority(os.PRIO_PROCESS, 0) + 10)
        parent.kill()
    service = members.serve(1)  # the address is free again
    service._child.kill()
    wait_for(lambda: service.set_status({"state": "new"}) or any("restarting" in event for event in events))
    wait_queried(lambda: cluster_status(members.cluster)["members"][0].get("state") == "new")


@pytest.mark.system
@pytest.mark.parametrize(("role", "timeout_s"), [("follower", 2.0), ("candidate", 3600.0)])
def test_a_catch_up_gives_up_on_unavailable_blocks_after_a_timeout_or_at_once_without_a_leader(
    members: Members, monkeypatch: pytest.MonkeyPatch, role: str, timeout_s: float
):
    monkeypatch.setattr(sources, "REJOIN_S", timeout_s)
    members.store(2, 20)
    members.serve(2, role)
    members.wait_served(last=2)
    reported = []
    catch_up(lambda: members.cluster, 1, members.config(1), BLOCKS, members.stop, on_progress=reported.append)
    assert (reported[0], reported[-1]) == (0, 20)


@pytest.mark.system
def test_a_catch_up_waits_for_a_restarting_source_before_it_uses_a_snapshot(
    members: Members, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(sources, "SNAPSHOT_DELAY_S", 60.0)
    members.store(2, BLOCKS)
    members.store(3, BLOCKS)
    members.truncate(2, 21, 25)
    members.serve(2)
    attempts = []

    def serve_after_two_attempts(index: int) -> None:
        attempts.append(index)
        if len(attempts) == 5:
            members.serve(3)

    catch_up(lambda: members.cluster, 1, members.config(1), BLOCKS, members.stop, on_progress=serve_after_two_attempts)
    members.assert_recovers()


def test_a_current_members_address_is_kept_if_an_outdated_file_lacks_it(members: Members):
    """`service.cluster` supplies the addresses for replication, failure detection, catch-up and repair."""
    service, original = members.serve(1), members.file.read_text()

    def ids_after(text: str, **status: Any) -> list[int]:
        members.file.write_text(text)
        for _ in range(2):
            service.set_status(status)
        return [member.id for member in service.cluster.members]

    def membership(*voters: int) -> dict[str, Any]:
        return {"voters": voters, "learners": [], "last_id": max(voters)}

    replaced = original.replace("[member.3]", "[member.4]")
    assert ids_after(replaced, **membership(1, 2, 3)) == [1, 2, 4]
    assert ids_after(original, **membership(1, 2, 4)) == [1, 2, 4]
    assert ids_after(original.partition("[member.2]")[0], state="repairing") == [1, 2, 4]
    members.store(2, BLOCKS)
    members.serve(2)
    catch_up(lambda: service.cluster, 1, members.config(1), BLOCKS, members.stop)
    members.assert_recovers()
    assert ids_after(original, **membership(1, 2)) == [1, 2, 3]


@pytest.mark.system
@pytest.mark.parametrize(("first_index", "claimed"), [(1, 0), (11, 15)])
def test_a_new_member_copies_the_history_and_the_claims_of_services(members: Members, first_index: int, claimed: int):
    members.store(2, BLOCKS)
    members.truncate(2, first_index, 12, 15, 25, 35)
    claims = {"service-a@": claimed, "service-b@ann": 25}
    for name, index in claims.items():
        place_claim(members.journal(2), name, index)
    members.serve(2)
    members.wait_served(2)
    members.catch_up()
    members.assert_recovers(max(claimed, 1))
    assert (service_claims(members.own), scan(members.own).snapshots) == (claims, [claimed] * bool(claimed))
