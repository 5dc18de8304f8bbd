"""The Parquet sink: file layout, exact decimals, and atomicity under crashes and concurrent readers."""

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import duckdb
import numpy as np
import pyarrow.parquet as pq
import pytest

from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import parquet
from seriatim.sinks.parquet import ParquetStore
from seriatim.sinks.store import Checkpoint, StoreUnavailable
from tests.bus.test_bus_full_disk import on_a_small_disk
from tests.sinks.conftest import SYMBOLS
from tests.sinks.store_readers import ParquetReader, events_of, expected_contents, write, write_batch

BEGINNING = Checkpoint(1, 0)


def split_batches(events: Events, count: int, checkpoint: Checkpoint = BEGINNING) -> Iterator[Events]:
    """Split the events from a checkpoint onwards into `count` batches."""
    seqs, indices = events.rows["seq"], events.rows["index"]
    rows = events.rows[(seqs > checkpoint.seq) | ((seqs == checkpoint.seq) & (indices >= checkpoint.event))]
    return (Events(part, events.terms) for part in np.array_split(rows, count) if len(part))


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


def test_small_batches_do_not_create_small_files(log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(parquet, "FILE_ROWS", 100)
    with ParquetStore(tmp_path / "tables", "a journal") as store:
        for part in split_batches(events_of(log), 8):
            write_batch(store, part)
    assert ParquetReader(tmp_path / "tables").contents() == expected_contents(log)
    rows = sorted(pq.read_metadata(path).num_rows for path in (tmp_path / "tables").glob("orders/*/*/*.parquet"))
    assert len(rows) > 2 * len(SYMBOLS)
    assert rows[len(SYMBOLS)] >= 100, "only the last file of an instrument is smaller"


def test_a_batch_is_atomic_across_a_crash_at_any_rename(log: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The renames include that of the manifest."""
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


def test_readers_never_see_partial_files(log: Path, tmp_path: Path):
    """The trade count that DuckDB reads never decreases while files are rewritten."""
    store = ParquetReader(tmp_path / "tables")
    with ParquetStore(store.folder, "a journal") as writer, ThreadPoolExecutor(1) as pool:
        first, *others = split_batches(events_of(log), 15)
        write_batch(writer, first)
        writing = pool.submit(lambda: [write_batch(writer, part) for part in others])
        counts = [0]
        while not writing.done():
            counts += [number for (number,) in store.fetch_all("SELECT count(*) FROM trades")]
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
from tests.sinks.test_parquet import split_batches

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


def test_the_sink_recovers_from_a_full_disk_without_loss(log: Path, tmp_path: Path):
    result = on_a_small_disk(tmp_path, "-c", FULL_DISK_PROGRAM, str(tmp_path), str(log), size_mib=4)
    assert result.returncode == 0, result.stderr


def test_decimals_must_fit_the_prices_and_cannot_change(log: Path, tmp_path: Path):
    store = ParquetReader(tmp_path / "tables")
    store.arguments += ("--decimals", "0")
    with pytest.raises(ConfigError, match="different --decimals"):
        write(log, store)
    store = ParquetReader(tmp_path / "fine")
    store.arguments += ("--decimals", "12")
    write(log, store)
    assert store.contents() == expected_contents(log)
    store.arguments += ("--decimals", "9")
    with pytest.raises(ConfigError, match="has 12 decimals"):
        write(log, store)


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
