"""`seriatim journal snapshot` and `state --from`, on a journal with every kind of state."""

import os
import shutil
import time
from functools import partial
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.engine import (
    CancelOn,
    ConfigureSession,
    DropCopy,
    Engine,
    NewOrder,
    OrdType,
    ReplaceOrder,
    RiskScope,
    SchedulePhase,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    Side,
    SnapshotError,
    TimeInForce,
    TradingPhase,
)
from seriatim.errors import SnapshotRefused
from seriatim.journal import Meta
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, instrument
from tests.command_line import output_of
from tests.files import flip
from tests.journal.journal_chain import read_all
from tests.small_disk import on_a_small_disk

STATE_KEYS = ("seq", "outcome_hash", "state_hash", "header_hash", "live_orders", "sessions", "last_order_id")


@pytest.fixture(scope="module")
def full_journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A journal of two epochs, with every kind of order, limits, an auction, a schedule, a drop copy and a logoff."""
    folder = tmp_path_factory.mktemp("rich") / "journal"
    for epoch in range(2):
        with (
            SupervisedNode(folder, options=SMALL_SEGMENTS) as venue,
            Client(venue.client_config()) as operator,
            Client(venue.client_config()) as trader,
        ):
            for sender, message in scenario_commands(operator, trader, epoch):
                sender.call(message)
            venue.stop()
    return folder


def scenario_commands(operator: Client, trader: Client, epoch: int):
    yield operator, instrument()
    yield operator, SetInstrumentRules(instrument=1, band_low=90, band_high=110, collar=5, reference_price=100)
    yield operator, SetPhase(TradingPhase.OPENING_AUCTION, 1)
    yield operator, SetLimits(RiskScope.ACCOUNT, 3, position_max=1_000, rate_interval_ns=10**9, messages_max=100)
    yield trader, ConfigureSession(CancelOn.LOGOFF if epoch else CancelOn.DISCONNECT)
    yield operator, DropCopy(trader.session)
    yield trader, NewOrder(1, 1, Side.BUY, 30, 102, account=3, display_quantity=7)
    yield trader, NewOrder(2, 1, Side.SELL, 10, 99, account=4, time_in_force=TimeInForce.DAY)
    yield trader, NewOrder(3, 1, Side.BUY, 5, ord_type=OrdType.STOP, stop_price=103, account=3)
    yield operator, SetPhase(TradingPhase.CONTINUOUS, 1)
    expiry = {"time_in_force": TimeInForce.GOOD_TILL_DATE, "expire_time_ns": time.time_ns() + 10**15}
    yield trader, NewOrder(4, 1, Side.SELL, 5, 104, **expiry)
    yield trader, ReplaceOrder(4, 4, 103, 8)
    yield operator, NewOrder(1, 1, Side.BUY, 2, 103)
    yield operator, SetPosition(RiskScope.SESSION, trader.session, 1, -5)
    yield operator, SchedulePhase(1, TradingPhase.HALT, time.time_ns() + 10**15, 10**12)
    yield trader, NewOrder(5, 1, Side.BUY, 5, 95, account=5)
    yield operator, SetKillSwitch(RiskScope.ACCOUNT, 5)


def apply_blocks(replica: Replica, block_data: list[bytes]) -> Replica:
    for block in block_data:
        replica.apply(block)
    return replica


def test_resuming_from_a_snapshot_at_any_block_matches_the_full_replay(full_journal: Path):
    all_blocks, cluster = read_all(full_journal), b"c" * 16
    with apply_blocks(Replica(), all_blocks) as full:
        state, saved_at_the_end = full.state, full.save(cluster)
    assert len(all_blocks) > 30
    with Replica() as replica:
        for cut, block in enumerate([b"", *all_blocks]):
            if block:
                replica.apply(block)
            saved = replica.save(cluster)
            with Replica.load(saved, cluster) as loaded:
                assert loaded.state == replica.state
                assert loaded.save(cluster) == saved
                apply_blocks(loaded, all_blocks[cut:])
                assert loaded.state == state
                assert loaded.save(cluster) == saved_at_the_end


@pytest.mark.parametrize("at_seq", [1, 7, 20, None])
def test_state_from_a_snapshot_is_the_state_of_a_full_replay(full_journal: Path, tmp_path: Path, at_seq: int | None):
    written = write_snapshot(full_journal, tmp_path / "snapshot", at_seq)
    full, from_snapshot = journal_state(full_journal), journal_state(full_journal, snapshot=tmp_path / "snapshot")
    assert {key: from_snapshot[key] for key in STATE_KEYS} == {key: full[key] for key in STATE_KEYS}
    assert from_snapshot["messages"] == full["seq"] - written["seq"]
    assert written["seq"] >= (at_seq or full["seq"])
    assert written["snapshot_bytes"] == (tmp_path / "snapshot").stat().st_size
    assert [path.name for path in tmp_path.iterdir()] == ["snapshot"]


def test_the_commands_print_their_results(full_journal: Path, tmp_path: Path):
    run = partial(output_of, "journal")
    file = tmp_path / "snapshot"
    state_hash = journal_state(full_journal)["state_hash"]
    assert state_hash in run("snapshot", full_journal, file)
    assert state_hash in run("snapshot", full_journal, file, "--json")  # replaces the first
    output = run("state", full_journal, "--from", file)
    assert state_hash in output
    assert str(file) in output


@pytest.mark.system
def test_a_snapshot_of_another_journal_is_refused(full_journal: Path, tmp_path: Path):
    write_snapshot(full_journal, tmp_path / "snapshot")
    other = tmp_path / "other"
    with SupervisedNode(other, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        client.call(instrument())
        venue.stop()
    with pytest.raises(SnapshotRefused, match="another journal"):
        journal_state(other, snapshot=tmp_path / "snapshot")


@pytest.mark.system
def test_a_snapshot_of_a_tail_that_the_journal_has_lost_is_refused(full_journal: Path, tmp_path: Path):
    longer = tmp_path / "early"
    shutil.copytree(full_journal, longer)
    with SupervisedNode(longer, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        client.call(instrument())
        venue.stop()
    lost_messages = write_snapshot(longer, tmp_path / "snapshot")["seq"] - journal_state(full_journal)["seq"]
    with pytest.raises(SnapshotRefused, match=r"copy .*ends before"):
        journal_state(full_journal, snapshot=tmp_path / "snapshot")
    with SupervisedNode(full_journal, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        for _ in range(lost_messages):
            client.call(instrument())
        venue.stop()
    with pytest.raises(SnapshotRefused, match="different block"):
        journal_state(full_journal, snapshot=tmp_path / "snapshot")


def test_a_missing_seq_or_an_unwritable_path_leaves_no_file(full_journal: Path, tmp_path: Path):
    with pytest.raises(SnapshotRefused, match="no seq 100000"):
        write_snapshot(full_journal, tmp_path / "snapshot", 100_000)
    with pytest.raises(FileNotFoundError):
        write_snapshot(full_journal, tmp_path / "nowhere" / "snapshot")
    assert not list(tmp_path.iterdir())


def test_nothing_but_a_snapshot_is_overwritten(full_journal: Path, tmp_path: Path):
    (tmp_path / "letter").write_text("Dear Sir")
    (tmp_path / "link").symlink_to(tmp_path / "nowhere")
    (tmp_path / "inside").symlink_to(full_journal)
    os.mkfifo(tmp_path / "pipe")
    before = {path: path.read_bytes() for path in full_journal.glob("0*.lmdb")}
    for path in (*before, full_journal / "new", tmp_path / "inside" / "new"):
        with pytest.raises(SnapshotRefused, match="own directory"):
            write_snapshot(full_journal, path)
    for name, reason in (("letter", "not a snapshot"), ("link", "not a regular file"), ("pipe", "not a regular file")):
        with pytest.raises(SnapshotRefused, match=reason):
            write_snapshot(full_journal, tmp_path / name)
    assert {path: path.read_bytes() for path in before} == before
    assert (tmp_path / "letter").read_text() == "Dear Sir"
    assert {path.name for path in tmp_path.iterdir()} == {"letter", "link", "inside", "pipe"}


def test_the_error_names_a_missing_directory(full_journal: Path, tmp_path: Path):
    (tmp_path / "letter").write_text("Dear Sir")
    for folder in ("nowhere", "letter"):
        with pytest.raises(FileNotFoundError, match=f"directory {tmp_path / folder}"):
            write_snapshot(full_journal, tmp_path / folder / "state")


def test_a_file_that_is_not_a_snapshot_is_not_read_to_its_end(full_journal: Path, tmp_path: Path):
    file = tmp_path / "huge"
    for beginning, reason in (
        (b"", "not a snapshot of the expected kind"),
        (b"SRTMREPL\1" + bytes(15), "trailing bytes"),
    ):
        file.write_bytes(beginning)
        os.truncate(file, 60 << 30)
        with pytest.raises(SnapshotRefused, match=reason):
            journal_state(full_journal, snapshot=file)
    os.mkfifo(tmp_path / "pipe")
    for path in (tmp_path / "pipe", Path("/dev/zero")):
        with pytest.raises(SnapshotRefused, match="not a regular file"):
            journal_state(full_journal, snapshot=path)


def test_the_error_names_a_damaged_snapshot_file(full_journal: Path, tmp_path: Path):
    file = tmp_path / "snapshot"
    write_snapshot(full_journal, file)
    flip(file, file.stat().st_size // 2)
    with pytest.raises(SnapshotRefused, match=f"{file} .*section .*checksum"):
        journal_state(full_journal, snapshot=file)
    with Meta(full_journal) as meta:
        assert meta.cluster_id in file.read_bytes()


FULL_DISK = """
import contextlib, errno, sys
from pathlib import Path
from seriatim.tools.commands.journal.snapshot import write_snapshot

disk, journal = map(Path, sys.argv[1:])
with contextlib.suppress(OSError), (disk / "filler").open("wb", buffering=0) as file:
    while True: file.write(bytes(1 << 12))
try:
    write_snapshot(journal, disk / "state.snapshot")
    raise SystemExit("the snapshot was written to a full disk")
except OSError as full:
    assert full.errno == errno.ENOSPC and full.filename == str(disk / "state.snapshot"), repr(full)
assert [path.name for path in disk.iterdir()] == ["filler"]
"""


@pytest.mark.system
@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
def test_a_full_disk_error_names_the_snapshot_file(full_journal: Path, tmp_path: Path):
    result = on_a_small_disk(tmp_path, "-c", FULL_DISK, str(tmp_path), str(full_journal))
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_snapshot_of_the_other_kind_is_identified_in_the_error():
    with (
        Replica() as replica,
        pytest.raises(SnapshotError, match="a replica snapshot"),
    ):
        Engine.load(replica.save(bytes(16)))
    with pytest.raises(SnapshotRefused, match="an engine snapshot"):
        Replica.load(Engine().snapshot(), bytes(16))
