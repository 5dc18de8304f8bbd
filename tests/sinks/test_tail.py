"""Sinks write the events that a recorder has not committed, in batches, and continue exactly if it loses them."""

import time
from functools import partial
from pathlib import Path

import pytest

from seriatim.errors import ConfigError
from seriatim.journal.storage.claims import readers
from seriatim.recorder.event_log import Events
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.follow.live_log import LiveLog
from seriatim.sinks import exporter, history
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.parquet_names import names_of
from seriatim.sinks.store import Checkpoint
from tests.recorder.tail_venue import TailVenue
from tests.sinks.parquet_queries import assert_equals_the_journal
from tests.sinks.sink_thread import sink_thread
from tests.sinks.store_readers import ParquetReader, StoreReader, expected_contents, write
from tests.waiting import TIMEOUT_S, wait_for


def with_lost_tail(folder: Path, reader: StoreReader) -> TailVenue:
    """Return a venue whose event log ends before the store does, and whose journal goes further than both."""
    venue = TailVenue(folder)
    with venue.recorder() as recorder, venue.epoch():
        venue.trade(4, recorder)
        write(venue.log, reader)
        venue.trade(4)
    assert len(reader.contents().trades) == 3
    assert [claim.claimed.index for claim in readers(venue.log)] == [venue.stored_seq - 1]
    return venue


def test_a_sink_with_once_waits_for_the_rebuild_of_a_lost_tail(tmp_path: Path):
    venue = with_lost_tail(tmp_path, reader := ParquetReader(tmp_path / "tables"))
    open_store = partial(ParquetStore, tmp_path / "tables")
    with venue.recorder() as recorder, sink_thread(venue.log, open_store, once=True) as sink:
        wait_for(lambda: sink.logged("ahead of"))
        venue.execute(recorder)
        sink.result.result(TIMEOUT_S)
    assert_equals_the_journal(reader, venue.folder)


@pytest.mark.system
def test_every_store_tells_a_lost_tail_from_a_restore(tmp_path: Path, store: StoreReader):
    venue = with_lost_tail(tmp_path, store)
    with pytest.raises(ConfigError, match="ahead of"):
        write(venue.log, store, "--rollback")
    with venue.recorder() as recorder:
        venue.execute(recorder)
        write(venue.log, store)
    assert len(store.contents().trades) == 5
    venue.restore()
    with venue.recorder() as recorder, venue.epoch():
        venue.trade(12)
        recorder.catch_up()
        with pytest.raises(ConfigError, match=f"from seq {venue.stored_seq + 1} on"):
            write(venue.log, store)
        write(venue.log, store, "--rollback")
    assert store.contents() == expected_contents(venue.log)


@pytest.mark.system
def test_a_running_sink_batches_single_events_and_outlives_its_recorder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(exporter, "BATCH_INTERVAL_S", 1.0)  # much longer than a write
    venue, checkpoints = TailVenue(tmp_path), list[Checkpoint]()

    class EagerStore(ParquetStore):
        def write(self, events: Events, checkpoint: Checkpoint) -> None:
            super().write(events, checkpoint)
            checkpoints.append(checkpoint)
            self.pause_s = 0.0  # as in a database

    with venue.recorder():
        started_at = time.monotonic()
    with sink_thread(venue.log, partial(EagerStore, tmp_path / "tables")) as sink, venue.epoch():
        for _ in range(2):
            with venue.recorder() as recorder:
                for _ in range(50):
                    venue.trade(1, recorder)
                    time.sleep(0.02)
                wait_for(lambda: sink.metric("seq") == venue.seq)
            venue.trade(2)
        with venue.recorder() as recorder:
            recorder.catch_up()
        wait_for(lambda: sink.metric("seq") == venue.seq)
    assert len(checkpoints) <= 2 + (time.monotonic() - started_at) / exporter.BATCH_INTERVAL_S
    assert_equals_the_journal(ParquetReader(tmp_path / "tables"), venue.folder)


def test_names_survive_a_batch_whose_records_overlap_after_a_rebuild(tmp_path: Path):
    venue, records = TailVenue(tmp_path), []
    with venue.recorder() as recorder, venue.epoch(), CommittedLog(venue.log) as log:
        venue.trade(2, recorder)
        records.append(LiveLog(log, attributed=True).read(seq := venue.seq))
        venue.trade(4)
    with venue.recorder() as recorder, CommittedLog(venue.log) as log:
        recorder.catch_up()
        records.append(log.with_attribution(seq + 1))
    assert records[1].first_seq < records[0].first_seq
    tables = {name: convert(records[1].events.rows) for name, convert in history.TABLES.items()}
    names = names_of(tables, b"".join(record.events.attribution for record in records))
    assert set(names["orders"]["session_name"].to_pylist()) == {"desk"}
