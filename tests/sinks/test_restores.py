"""Sinks after restores and truncation. The oracle is the event log of the venue's current journal."""

import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from seriatim.config import IPC, RecorderConfig
from seriatim.errors import ConfigError, PositionGone
from seriatim.journal.storage.claims import readers
from seriatim.recorder.event_log import EventLog, Events
from seriatim.sinks.cluster_source import ClusterRecorders
from seriatim.sinks.cursor import Cursor
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.postgres import PostgresStore
from seriatim.sinks.proof import EPOCHS_MAX, Mark, Proof
from seriatim.sinks.runner import run_sink
from seriatim.sinks.source import journal_id_of
from seriatim.sinks.store import START, Checkpoint
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import external_driver
from tests.sinks.histories import Histories
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.sink_thread import sink_thread
from tests.sinks.store_readers import (
    ParquetReader,
    PostgresReader,
    StoreReader,
    events_of,
    expected_contents,
    new_database,
    write,
    write_batch,
)
from tests.venue import RecorderThread
from tests.waiting import wait_for

TABLES = "instruments", "orders", "trades", "busts", "positions WHERE lots <> 0"

pytestmark = pytest.mark.timeout(300)


@pytest.fixture(scope="module")
def histories(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Histories]:
    with external_driver() as aeron_dir:
        yield Histories(tmp_path_factory.mktemp("histories"), aeron_dir)


def rows_of(postgres: PostgresServer, database: PostgresReader, *tables: str) -> dict[str, set[Any]]:
    return {
        table: set(postgres.fetch_all(f"SELECT * FROM seriatim.{table}", database.name)) for table in tables or TABLES
    }


def rows_from(log: Path, postgres: PostgresServer, *tables: str) -> dict[str, set[Any]]:
    """Return the rows of a new database that has seen only this log."""
    database = new_database(postgres)
    write(log, database)
    return rows_of(postgres, database, *tables)


def record(journal: Path, log: Path) -> None:
    """Record a copy of the journal into `log`. Uses a subprocess, because this process is reading the log."""
    copy = shutil.copytree(journal, log.with_name("journal"))
    recorder = "recorder", copy, log, "--once", "--aeron-dir", log.with_name("driver")
    subprocess.run([sys.executable, "-m", "seriatim", *recorder], check=True, capture_output=True)


def last_seq_with_events(log: Path) -> int:
    return int(events_of(log).rows["seq"][-1])


def test_a_store_stops_after_a_restore_or_takes_back_what_was_lost(histories: Histories, store: StoreReader):
    write(histories.log("lost"), store)
    with pytest.raises(ConfigError, match=rf"--rollback .* seq {last_seq_with_events(histories.log('early')) + 1} on"):
        write(histories.log("restored"), store)
    assert store.contents() == expected_contents(histories.log("lost"))
    write(histories.log("restored"), store, "--take-back")
    write(histories.log("restored"), store)
    assert store.contents() == expected_contents(histories.log("restored"))


@pytest.mark.system
def test_every_column_is_exact_after_successive_restores(
    histories: Histories, postgres: PostgresServer, database: PostgresReader
):
    """`second` shares more history with `lost` than `restored` does, and its times precede the store's last row."""
    write(histories.log("lost"), database)
    for name in ("quiet", "restored", "second", "lost", "by_hand", "lost"):
        with pytest.raises(ConfigError, match="--rollback") if name != "restored" else nullcontext():
            write(histories.log(name), database)
        write(histories.log(name), database, "--take-back")
        assert rows_of(postgres, database) == rows_from(histories.log(name), postgres), name


def test_a_shorter_log_of_the_same_history_causes_no_rollback(histories: Histories, database: PostgresReader):
    write(histories.log("lost"), database)
    with pytest.raises(ConfigError, match="ahead of"):
        write(histories.log("early"), database, "--take-back")
    assert database.contents() == expected_contents(histories.log("lost"))


@pytest.mark.system
@pytest.mark.parametrize("name", ["quiet", "restored"])
def test_a_running_sink_notices_a_restore(histories: Histories, database: PostgresReader, tmp_path: Path, name: str):
    log = shutil.copytree(histories.log("lost"), tmp_path / "log")
    expected = expected_contents(histories.log(name))
    with sink_thread(log, partial(PostgresStore, database.address), take_back=True) as sink:
        wait_for(lambda: sink.metric("events"))
        record(histories.folder / name, log)
        wait_for(lambda: sink.logged("rolling them back") and database.contents() == expected)


def test_a_store_without_a_proof_continues_and_notices_a_restore(histories: Histories, postgres: PostgresServer):
    """Older releases stored only seq and index."""
    for name, options in (("lost", ()), ("restored", ("--take-back",))):
        database = PostgresReader(postgres, f"unproven_{name}")
        with PostgresStore(database.address, journal_id_of(histories.log("later"))) as older:
            write_batch(older, events_of(histories.log("later")))
        if options:
            with pytest.raises(ConfigError, match="from seq 1 on"):
                write(histories.log(name), database)
        write(histories.log(name), database, *options)
        assert rows_of(postgres, database) == rows_from(histories.log(name), postgres)


def test_a_new_store_on_a_truncated_log_has_all_live_orders_and_positions(
    histories: Histories, postgres: PostgresServer, database: PostgresReader
):
    with EventLog(histories.log("short")) as log:
        assert log.first_seq > last_seq_with_events(histories.log("restored"))
    write(histories.log("short"), database)
    tables = "instruments", "orders WHERE left_to_trade > 0", "positions WHERE lots <> 0"
    assert rows_of(postgres, database, *tables) == rows_from(histories.log("long"), postgres, *tables)


@pytest.mark.system
def test_a_store_that_began_on_a_truncated_log_survives_a_restore(histories: Histories, store: StoreReader):
    write(histories.log("short_lost"), store)
    write(histories.log("short_restored"), store, "--take-back")
    whole = expected_contents(histories.log("long"), histories.log("short_restored"))
    contents = store.contents()
    assert contents.trades == [trade for trade in whole.trades if trade[0] >= contents.trades[0][0]]
    if not isinstance(store, ParquetReader):  # Parquet stores only events
        assert (contents.left, contents.positions) == (whole.left, whole.positions)


def test_a_gap_between_the_store_and_the_log_is_reported(histories: Histories, database: PostgresReader):
    write(histories.log("early"), database)
    with pytest.raises(PositionGone, match=r"ends at seq \d+.*begins with seq \d+"):
        write(histories.log("short"), database, "--take-back")


@pytest.mark.system
def test_a_store_continues_after_an_archive_that_ends_without_events(histories: Histories, store: StoreReader):
    archive, log = histories.log("quiet"), histories.log("after_quiet")
    with EventLog(log) as events:
        assert events.first_seq > last_seq_with_events(archive) + 1
    write(archive, store)
    write(log, store)
    assert store.contents().trades == expected_contents(archive, log).trades


def test_a_sink_claims_its_position_in_the_event_log(histories: Histories, database: PostgresReader, tmp_path: Path):
    log = shutil.copytree(histories.log("lost"), tmp_path / "log", ignore=shutil.ignore_patterns("*.claim"))
    write(log, database)
    assert [claim.claimed.index for claim in readers(log)] == [last_seq_with_events(log) - 1]


def test_a_sink_that_stops_after_a_restore_claims_its_rollback_position(histories: Histories, tmp_path: Path):
    log = shutil.copytree(histories.log("restored"), tmp_path / "log", ignore=shutil.ignore_patterns("*.claim"))
    store = ParquetReader(tmp_path / "tables")
    write(histories.log("lost"), store)
    with pytest.raises(ConfigError, match="--rollback"):
        write(log, store)
    assert [claim.claimed.index for claim in readers(log)] == [last_seq_with_events(histories.log("early")) - 1]


def test_a_batch_has_only_the_instruments_that_it_defines(histories: Histories):
    with EventLog(histories.log("later")) as log:
        cursor = Cursor(log, journal_id_of(log.folder), START)
        batches = [events for events, _ in iter(partial(cursor.read, 50), None)]
    assert [number for events in batches for number in events.listings["id"]] == [1, 2]


@pytest.mark.system
def test_a_sink_pauses_although_the_log_grew_while_it_wrote(histories: Histories, tmp_path: Path):
    """Otherwise a busy venue would fill a directory with tiny files."""
    log, calls = shutil.copytree(histories.log("early"), tmp_path / "log"), list[str]()

    class BusyVenueStore(ParquetStore):
        def write(self, events: Events, checkpoint: Checkpoint) -> None:
            super().write(events, checkpoint)
            if not calls:
                record(histories.folder / "later", log)
            calls.append("write")
            self.pause_s = 600.0

        def check(self) -> None:
            calls.append("check")

    with sink_thread(log, partial(BusyVenueStore, tmp_path / "tables")) as sink:
        wait_for(lambda: sink.metric("events") and len(calls) > 1)
    assert calls[:2] == ["write", "check"]


def test_a_proof_is_bounded_and_tells_histories_apart():
    proof = Proof()
    for seq in range(1, 1_000):
        proof = Proof.decode(proof.extended(Mark(seq, seq // 10, 100 * seq)).encode())
    assert len(proof.spans) == EPOCHS_MAX
    assert proof.covers(Mark(995, 99, 99_500))
    assert proof.admits(Mark(1_005, 100, 100_500))
    for other_history in (Mark(995, 99, 100_000), Mark(995, 100, 99_500), Mark(995, 99, 98_000)):
        assert not proof.admits(other_history)
        assert not proof.covers(other_history)
    assert proof.ending_with(Mark(985, 98, 98_500)).spans[-1] == (Mark(980, 98, 98_000), Mark(985, 98, 98_500))


def write_remotely(histories: Histories, name: str, database: PostgresReader, aeron_dir: str) -> None:
    """Write through a recorder's replay service, in batches so small that many end within a command."""
    log = histories.log(name)
    recorders = ClusterRecorders(journal=journal_id_of(log), channels=(IPC,), aeron_dir=aeron_dir, key=b"")

    def open_store(journal: str) -> PostgresStore:
        store = PostgresStore(database.address, journal)
        store.events_max = 7
        return store

    with RecorderThread(RecorderConfig(journal=histories.folder / name, log=log, aeron_dir=aeron_dir)):
        run_sink(recorders, "test", open_store, lambda: False, aeron_dir=aeron_dir, once=True)


@pytest.mark.system
@pytest.mark.parametrize("names", [("early", "lost"), ("lost", "early"), ("early", "", "lost"), ("lost", "")], ids=str)
def test_a_remote_sink_with_once_does_not_end_at_a_recorder_that_lags(
    histories: Histories, names: tuple[str, ...], tmp_path: Path, aeron_dir: str
):
    """The journal `early` is the beginning of `lost`. A recorder without a name is down."""
    channels = [f"aeron:udp?endpoint=127.0.0.1:{free_port()}" for _ in names]
    key = b"k" * 32
    log = histories.log("lost")
    recorders = ClusterRecorders(journal=journal_id_of(log), channels=channels, aeron_dir=aeron_dir, key=key)
    with ExitStack() as stack:
        for name, channel in zip(names, channels, strict=True):
            if name:
                source = {"journal": histories.folder / name, "log": histories.log(name)}
                stack.enter_context(
                    RecorderThread(RecorderConfig(aeron_dir=aeron_dir, serve=(channel,), key=key, **source))
                )
        run_sink(recorders, "test", partial(ParquetStore, tmp_path), lambda: False, aeron_dir=aeron_dir, once=True)
    assert ParquetReader(tmp_path).contents() == expected_contents(log)


@pytest.mark.system
def test_a_remote_sink_continues_a_store_but_only_a_local_sink_rolls_it_back(
    histories: Histories, database: PostgresReader, postgres: PostgresServer, aeron_dir: str
):
    with EventLog(log := histories.log("lost")) as events, PostgresStore(database.address, journal_id_of(log)) as store:
        cursor = Cursor(events, journal_id_of(log), START)
        while not store.checkpoint.event:
            store.write(*cursor.read(1) or pytest.fail("no command has several events"))
    write_remotely(histories, "lost", database, aeron_dir)
    assert rows_of(postgres, database) == rows_from(log, postgres)
    with pytest.raises(ConfigError, match=r"beside a member.*--rollback"):
        write_remotely(histories, "restored", database, aeron_dir)
    assert database.contents() == expected_contents(log)
    write(histories.log("quiet"), database, "--take-back")
    with pytest.raises(PositionGone, match="beside a member"):
        write_remotely(histories, "short_restored", PostgresReader(postgres, "remote_late"), aeron_dir)
    write_remotely(histories, "quiet", database, aeron_dir)
    assert database.contents() == expected_contents(histories.log("quiet"))
