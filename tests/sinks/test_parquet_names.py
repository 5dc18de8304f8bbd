"""Users, session names and client order ids in the Parquet sink match the journal's own tables."""

from pathlib import Path
from typing import Any

import pytest

from seriatim.config import IPC, RecorderConfig
from seriatim.engine import BustTrade, CancelOrder, NewOrder, ReplaceOrder, Side
from seriatim.recorder.event_log import writer
from seriatim.recorder.replay import session
from seriatim.sinks.cluster_source import ClusterRecorders
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.runner import run_sink
from seriatim.sinks.source import journal_id_of
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.bus.bus_help import run_command
from tests.dataset.written_venue import INSTRUMENTS, WrittenVenue, as_fix, write_random_venue
from tests.sinks.parquet_queries import assert_equals_the_journal
from tests.sinks.store_readers import ParquetReader, write
from tests.venue import RecorderThread

KEY = b"the operator's key"


def record(journal: Path, log: Path) -> Path:
    run_command("recorder", journal, log, "--once", "--aeron-dir", log / "no-driver")
    return log


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with a journal and its event log."""
    folder = tmp_path_factory.mktemp("named")
    record(write_random_venue(folder / "journal", seed=0), folder / "log")
    return folder


@pytest.mark.system
def test_a_local_sink_has_the_rows_of_the_journal(venue: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(ParquetStore, "events_max", 333)
    write(venue / "log", store := ParquetReader(tmp_path))
    assert_equals_the_journal(store, venue / "journal")


@pytest.mark.system
def test_a_remote_sink_has_the_rows_of_the_journal(
    venue: Path, tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(ParquetStore, "events_max", 333)
    monkeypatch.setattr(session, "PIECE_ROWS", 5)  # so that a record and its attribution take many messages
    recorders = ClusterRecorders(journal=journal_id_of(venue / "log"), channels=(IPC,), aeron_dir=aeron_dir, key=KEY)
    config = RecorderConfig(journal=venue / "journal", log=venue / "log", aeron_dir=aeron_dir, key=KEY)
    with RecorderThread(config):
        run_sink(
            recorders, "test", lambda id_: ParquetStore(tmp_path, id_), lambda: False, aeron_dir=aeron_dir, once=True
        )
    assert_equals_the_journal(ParquetReader(tmp_path), venue / "journal")


def first_day(folder: Path) -> WrittenVenue:
    with (venue := WrittenVenue(folder / "journal")).epoch():
        venue.log_on(1, "desk", "DESK")
        venue.send(1, INSTRUMENTS[0])
        venue.send(1, *as_fix(NewOrder(1, 1, Side.SELL, 10, 500), 1))
        venue.send(1, *as_fix(ReplaceOrder(2, 1, 501, 10), 2))
        venue.send(1, NewOrder(3, 1, Side.SELL, 1, 502), b"oid=web")
    return venue


def second_day(venue: WrittenVenue) -> None:
    with venue.epoch():
        venue.log_on(1, "desk")
        venue.send(1, NewOrder(4, 1, Side.BUY, 1, 501))
        venue.send(1, CancelOrder(3))


@pytest.mark.system
def test_orders_keep_their_ids_across_restarts_of_recorder_and_sink(tmp_path: Path):
    venue, store = first_day(tmp_path), ParquetReader(tmp_path / "tables")
    write(record(venue.folder, tmp_path / "log"), store)
    write_snapshot(venue.folder)
    second_day(venue)
    write(record(venue.folder, tmp_path / "log"), store)
    assert store.fetch_all("SELECT buy_client_order_id, sell_client_order_id FROM trades") == [("4", "désk-2")]
    assert_equals_the_journal(store, venue.folder)


def test_a_bust_has_the_ids_of_a_trade_from_before_a_recorder_restart(tmp_path: Path):
    venue, store = first_day(tmp_path), ParquetReader(tmp_path / "tables")
    with venue.epoch():
        venue.log_on(1, "desk")
        venue.log_on(2, "carol", "http")
        venue.send(2, NewOrder(1, 1, Side.BUY, 10, 501), b"oid=taker")
    record(venue.folder, tmp_path / "log")
    write_snapshot(venue.folder)
    with venue.epoch():
        venue.log_on(1, "desk")
        venue.send(1, BustTrade(1))
    write(record(venue.folder, tmp_path / "log"), store)
    assert store.fetch_all("SELECT buy_client_order_id, sell_client_order_id FROM trades") == [("taker", "désk-2")] * 2


@pytest.mark.system
def test_events_that_an_earlier_release_recorded_have_no_names(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    venue, store = first_day(tmp_path), ParquetReader(tmp_path / "tables")

    def without_attribution(*arguments: Any, **options: Any) -> Any:
        return writer.record_entries(*arguments, **{**options, "attribution": b""})

    with monkeypatch.context() as patch:
        patch.setattr("seriatim.recorder.builder.committer.record_entries", without_attribution)
        record(venue.folder, tmp_path / "log")
    second_day(venue)
    write(record(venue.folder, tmp_path / "log"), store)
    rows = store.fetch_all("SELECT user, client_order_id FROM orders ORDER BY seq")
    assert rows == [*[(None, None)] * 3, ("desk", "4"), ("desk", "web")]
    write(record(venue.folder, tmp_path / "new-log"), store := ParquetReader(tmp_path / "new"))  # as the manual says
    assert_equals_the_journal(store, venue.folder)
