"""The Parquet sink: file layout, exact decimals, and atomicity under crashes and concurrent readers."""

import os
import shutil
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from decimal import Decimal
from pathlib import Path

import duckdb
import numpy as np
import pyarrow.dataset
import pyarrow.parquet as pq
import pytest

from seriatim.engine import EventKind, Instrument, NewOrder, Side
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import parquet_files
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.store import StoreUnavailable
from tests.dataset.written_venue import OPERATOR
from tests.sinks.batches import over_days, split_batches
from tests.sinks.conftest import SYMBOLS
from tests.sinks.funded_venue import FundedVenue
from tests.sinks.store_readers import ParquetReader, events_of, expected_contents, files_in, write, write_batch
from tests.small_disk import on_a_small_disk


def test_symbols_stay_text_and_are_escaped_in_paths(log: Path, tmp_path: Path):
    store = ParquetReader(tmp_path / "tables")
    write(log, store)
    assert {symbol for (symbol,) in store.fetch_all("SELECT DISTINCT symbol FROM trades")} == set(SYMBOLS)
    folders = {path.parent.parent.name for path in store.folder.glob("trades/*/*/*.parquet")}
    assert folders == {path.name for path in (store.folder / "trades").iterdir()}
    assert set(os.listdir(tmp_path)) == {"tables"}
    with duckdb.connect() as connection:
        query = f"FROM '{store.folder}/trades/**/*.parquet' SELECT DISTINCT symbol WHERE instrument = '=1+1'"
        assert connection.execute(query).fetchall() == [("=1+1",)]


def test_sums_of_prices_are_exact(log: Path, tmp_path: Path):
    store = ParquetReader(tmp_path / "tables")
    write(log, store)
    value = sum(price * quantity for _, price, quantity, _, _ in expected_contents(log).trades)
    assert store.fetch_all("SELECT sum(price * quantity) FROM trades") == [(value,)]
    rows = pq.read_table(store.folder / "trades", columns=["price", "quantity"]).to_pylist()
    assert sum(row["price"] * row["quantity"] for row in rows) == value


def test_files_never_change_or_disappear(log: Path, tmp_path: Path):
    """A pyarrow dataset caches its files' footers. Each batch defines an instrument, and three days pass."""
    events = over_days(events_of(log), 3)
    defined_early = np.isin(events.rows["instrument"], (1, 2))
    first, rest = events.rows[defined_early], events.rows[~defined_early]
    with ParquetStore(tmp_path, "a journal") as store:
        write_batch(store, Events(first[: len(first) // 2], events.listings[:2]))
        dataset = pyarrow.dataset.dataset(tmp_path / "trades", partitioning="hive")
        table = dataset.to_table()
        for part in (Events(first[len(first) // 2 :], events.listings[:3]), Events(rest, events.listings)):
            before = files_in(tmp_path)
            write_batch(store, part)
            assert before.items() < files_in(tmp_path).items()
    assert dataset.to_table() == table
    assert ParquetReader(tmp_path).contents() == expected_contents(log)
    assert pq.read_table(tmp_path / "instruments")["symbol"].to_pylist() == list(SYMBOLS)


def test_the_pause_between_writes_grows_up_to_the_interval(log: Path, tmp_path: Path):
    events, pauses = events_of(log), list[float]()
    with ParquetStore(tmp_path, "a journal", interval_s=2) as store:
        for part in split_batches(Events(events.rows[:100], events.listings), 5):
            write_batch(store, part)
            pauses.append(store.pause_s)
    assert pauses == [1, 1.25, 1.25**2, 1.25**3, 2]


@pytest.mark.system
def test_finished_days_are_merged_into_one_file_per_instrument(
    log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(parquet_files, "ROW_GROUP_ROWS", 50)
    reader, names = ParquetReader(tmp_path), dict[Path, bytes]()

    def days_with_several_files() -> set[str]:
        counts = Counter(path.parent for path in tmp_path.glob("*/day=*/*/*.parquet"))
        return {partition.parent.name for partition, count in counts.items() if count > 1}

    with ParquetStore(tmp_path, "a journal", merge_after_days=2) as store:
        for part in split_batches(over_days(events_of(log), 3), 7):
            write_batch(store, part)
            assert all(names.setdefault(path, data) == data for path, data in files_in(tmp_path).items())
    assert days_with_several_files() == {"day=2026-12-25", "day=2026-12-26"}
    assert reader.contents() == expected_contents(log)
    ParquetStore(tmp_path, "a journal", merge_after_days=1).close()
    assert days_with_several_files() == {"day=2026-12-26"}
    assert reader.contents() == expected_contents(log)
    assert all(np.all(np.diff(pq.read_table(path)["seq"]) >= 0) for path in tmp_path.glob("orders/*/*/*.parquet"))
    assert not os.listdir(tmp_path / "staged")


def test_a_crash_during_a_merge_changes_nothing(log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    with ParquetStore(tmp_path, "a journal") as store:
        for part in split_batches(over_days(events_of(log), 2), 4):
            write_batch(store, part)
    before, concatenate = files_in(tmp_path), parquet_files._concatenate

    def crash_after(sources: list[Path], target: Path) -> None:
        concatenate(sources, target)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(parquet_files, "_concatenate", crash_after)
        with pytest.raises(KeyboardInterrupt):
            ParquetStore(tmp_path, "a journal", merge_after_days=1)
    assert files_in(tmp_path) == before
    ParquetStore(tmp_path, "a journal", merge_after_days=1).close()
    assert len(files_in(tmp_path)) < len(before)


@pytest.mark.parametrize("batches", [1, 3])
def test_a_bust_corrects_the_day_of_its_trade(log: Path, tmp_path: Path, batches: int):
    """All trades of two days are busted over the next two days."""
    events = events_of(log)
    fills = events.rows[events.rows["kind"] == EventKind.FILLED]
    busts = fills.copy()
    busts["kind"], busts["seq"] = EventKind.TRADE_BUSTED, busts["seq"] + fills["seq"][-1]
    rows = over_days(Events(np.concatenate((fills, busts)), events.listings), 4).rows
    with ParquetStore(tmp_path, "a journal") as store:
        for part in split_batches(Events(rows, events.listings), batches):
            write_batch(store, part)
    for table in ("trades", "executions"):
        query = f"SELECT day::text, sum(quantity) FROM {table} GROUP BY 1 ORDER BY 1"
        assert ParquetReader(tmp_path).fetch_all(query) == [("2026-12-24", 0), ("2026-12-25", 0)]


def test_a_removed_directory_is_noticed_without_a_write(tmp_path: Path):
    with ParquetStore(tmp_path / "tables", "a journal") as store:
        store.check()
        shutil.rmtree(tmp_path / "tables")
        with pytest.raises(StoreUnavailable, match="removed or replaced"):
            store.check()


@pytest.mark.system
def test_a_batch_is_atomic_across_a_crash_at_any_rename(log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The manifest's rename is one of the crash points."""
    folder, real_replace, renames_left = tmp_path / "tables", Path.replace, 0

    def crashing_replace(path: Path, target: Path) -> Path:
        nonlocal renames_left
        renames_left -= 1
        if renames_left < 0:
            raise KeyboardInterrupt
        return real_replace(path, target)

    monkeypatch.setattr(Path, "replace", crashing_replace)
    crashes, events = 0, events_of(log)
    while True:
        renames_left = crashes
        with suppress(KeyboardInterrupt), ParquetStore(folder, "a journal") as store:
            for part in split_batches(events, 3, store.checkpoint):
                write_batch(store, part)
            break
        crashes += 1
    assert crashes > 3 * len(SYMBOLS)
    assert ParquetReader(folder).contents() == expected_contents(log)


def test_recovery_shows_no_file_before_its_manifest_is_durable(
    log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    """Otherwise a power cut could lose the manifest, and the file's rows would be written twice."""
    folder, visible_at_flush = tmp_path / "tables", list[int]()

    def failing_fsync(fd: int) -> None:
        if os.path.samestat(os.fstat(fd), folder.stat()):
            raise OSError("the directory cannot be flushed")

    with ParquetStore(folder, "a journal") as store:
        monkeypatch.setattr(os, "fsync", failing_fsync)
        with pytest.raises(StoreUnavailable, match="cannot be flushed"):
            write_batch(store, next(split_batches(events_of(log), 20)))
    monkeypatch.setattr(os, "fsync", lambda _: visible_at_flush.append(len(list(folder.rglob("*.parquet")))))
    ParquetStore(folder, "a journal").close()
    assert visible_at_flush == [0]
    assert any(folder.rglob("*.parquet"))


@pytest.mark.system
def test_readers_never_see_partial_files(log: Path, tmp_path: Path):
    """The trade count that DuckDB reads never decreases while files are added."""
    store = ParquetReader(tmp_path / "tables")
    with ParquetStore(store.folder, "a journal") as writer, ThreadPoolExecutor(1) as pool:
        first, *others = split_batches(events_of(log), 15)
        write_batch(writer, first)
        counts = [0]
        for part in others:
            writing, is_written = pool.submit(write_batch, writer, part), False
            while not is_written:
                counts += [number for (number,) in store.fetch_all("SELECT count(*) FROM trades")]
                is_written = writing.done()
            writing.result()
    assert counts == sorted(counts)
    assert len(set(counts)) > 2


FULL_DISK_PROGRAM = """
import sys
from pathlib import Path
import pytest
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.store import StoreUnavailable
from tests.sinks.store_readers import write_batch, ParquetReader, events_of, expected_contents
from tests.sinks.batches import split_batches

disk, log = map(Path, sys.argv[1:])
events, filler = events_of(log), disk / "filler"
with ParquetStore(disk / "tables", "a journal") as store:
    first, second, third = split_batches(events, 3)
    write_batch(store, first)
    with pytest.raises(OSError), filler.open("wb", buffering=0) as file:
        while True:
            file.write(bytes(4096))
    with pytest.raises(StoreUnavailable, match="No space left"):
        write_batch(store, second)
with pytest.raises(StoreUnavailable, match="No space left"), ParquetStore(disk / "tables", "a journal") as store:
    write_batch(store, second)
filler.unlink()
with ParquetStore(disk / "tables", "a journal") as store:
    for part in split_batches(events, 2, store.checkpoint):
        write_batch(store, part)
assert ParquetReader(disk / "tables").contents() == expected_contents(log)
"""


@pytest.mark.system
def test_the_sink_recovers_from_a_full_disk_without_loss(log: Path, tmp_path: Path):
    result = on_a_small_disk(tmp_path, "-c", FULL_DISK_PROGRAM, str(tmp_path), str(log), size_mib=4)
    assert result.returncode == 0, result.stderr


def test_given_decimals_cannot_change(log: Path, tmp_path: Path):
    store = ParquetReader(tmp_path / "fine")
    store.arguments += ("--decimals", "12")
    write(log, store)
    assert store.contents() == expected_contents(log)
    store.arguments += ("--decimals", "9")
    with pytest.raises(ConfigError, match="has 12 decimals"):
        write(log, store)


def stored_quantity(folder: Path, lot_size: str, lots: int) -> Decimal | None:
    """Store one order with 18 decimals, and read its quantity back."""
    venue, store = FundedVenue(folder), ParquetReader(folder / "tables")
    with venue.day():
        venue.send(OPERATOR, Instrument(9, "ELM", Decimal(1), Decimal(lot_size)))
        venue.send(OPERATOR, NewOrder(10**9, 9, Side.BUY, lots, 1))
    with ParquetStore(store.folder, "a journal", 18) as writer:
        write_batch(writer, events_of(venue.record()))
    return pq.ParquetFile(next(store.folder.glob("orders/*/*/9-*.parquet"))).read()["quantity"][0].as_py()


@pytest.mark.parametrize("lot_size", ["1.000000000000000000", "1e18", "1e-18"])
def test_a_size_may_have_any_number_of_digits(lot_size: str, tmp_path: Path):
    assert stored_quantity(tmp_path, lot_size, 99) == 99 * Decimal(lot_size)


def test_a_quantity_that_is_too_large_does_not_wrap_around(tmp_path: Path):
    assert stored_quantity(tmp_path, "1e9", 400_000_000_000) is None


def test_a_directory_created_without_stop_prices_keeps_its_schema(log: Path, tmp_path: Path):
    store, new = ParquetReader(tmp_path / "tables"), ParquetReader(tmp_path / "new")
    ParquetStore(store.folder, "a journal").close()
    manifest = store.folder / "place.json"
    manifest.write_text(manifest.read_text().replace('"has_stop_price": true, ', ""))
    for folder in (store.folder, new.folder):
        for part in split_batches(events_of(log), 2):
            with ParquetStore(folder, "a journal") as writer:
                write_batch(writer, part)
    assert store.contents() == expected_contents(log)
    columns = "SELECT column_name FROM (DESCRIBE orders)"
    assert set(new.fetch_all(columns)) - set(store.fetch_all(columns)) == {("stop_price",)}


def test_a_directory_with_other_files_is_refused_and_left_untouched(tmp_path: Path):
    (tmp_path / "diary").write_text("mine")
    with pytest.raises(ConfigError, match="other files"):
        ParquetStore(tmp_path, "a journal")
    assert os.listdir(tmp_path) == ["diary"]
    with pytest.raises(StoreUnavailable, match="cannot write to"):
        ParquetStore(tmp_path / "diary" / "tables", "a journal")


def test_a_directory_has_one_writer_at_a_time(tmp_path: Path):
    with ParquetStore(tmp_path / "tables", "a journal"), pytest.raises(ConfigError, match="another sink"):
        ParquetStore(tmp_path / "tables", "a journal")
    ParquetStore(tmp_path / "tables", "a journal").close()
