"""Operations on the files that the Parquet sink has written: finding a trade's day, undoing rows, and merging."""

import os
from collections.abc import Iterable, Iterator
from pathlib import Path
from urllib.parse import quote

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from seriatim.engine import Instrument
from seriatim.errors import ConfigError
from seriatim.sinks.parquet_directory import COMPRESSION, ParquetDirectory

ROW_GROUP_ROWS = 250_000
"""Approximate size of a row group in a merged file. It bounds the memory that a merge needs."""


def partition_path(table: str, day: np.datetime64, symbol: str) -> str:
    """Return the relative path of the directory for one day and instrument."""
    return f"{table}/day={day}/instrument={quote(symbol, safe='')}"


def days_of(table: Path) -> list[np.datetime64]:
    """Return the days of a table, in ascending order."""
    return sorted(np.datetime64(path.name.removeprefix("day=")) for path in table.glob("day=????-??-??"))


def files_of(partition: Path) -> dict[int, list[Path]]:
    """Return a partition's files by instrument id, in log order. Instruments from before logic version 7 may share a
    symbol, and so a partition. Files of format 1 come first: their numbers are not padded.
    """
    files: dict[int, list[Path]] = {}
    for path in sorted(partition.glob("[0-9]*-[0-9]*.parquet"), key=lambda path: (len(path.name), path.name)):
        if (instrument := path.name.partition("-")[0]).isdigit():
            files.setdefault(int(instrument), []).append(path)
    return files


def read_file(path: Path, columns: list[str] | None = None) -> pa.Table:
    """Read a file without the columns that its path implies. Raises ConfigError if it is damaged."""
    try:
        with pq.ParquetFile(path) as file:
            return file.read(columns)
    except pa.ArrowInvalid as error:
        raise ConfigError(f"{path} is damaged ({error}); restore it, or use a new directory") from error


def days_of_trades(folder: Path, instrument: Instrument, trade_ids: Iterable[int]) -> dict[int, np.datetime64]:
    """Return the day of each of an instrument's trades, if a file has it. Trade ids rise, so the search goes back only
    as far as the oldest of them.
    """
    wanted, found = np.array(list(trade_ids), np.uint64), dict[int, np.datetime64]()
    for day in reversed(days_of(folder / "trades")):
        files = files_of(folder / partition_path("trades", day, instrument.symbol))
        for path in reversed(files.get(instrument.id, [])):
            rows = read_file(path, ["trade_id", "quantity"])
            ids = rows["trade_id"].to_numpy()
            found |= dict.fromkeys(np.intersect1d(ids, wanted).tolist(), day)  # a trade is busted only once
            is_trade = rows["quantity"].cast(pa.float64()).to_numpy() > 0
            if len(found) == len(wanted) or (ids[is_trade] <= wanted.min()).any():
                return found
    return found


def all_files(table: Path) -> Iterator[Path]:
    """Yield the files of a table."""
    return (path for files in _files_by_instrument(table.glob("day=*/instrument=*")) for path in files)


def files_from(table: Path, seq: int) -> Iterator[Path]:
    """Yield the files of a table that have rows from `seq` on. A bust can put such a row into any day."""
    for files in _files_by_instrument(table.glob("day=*/instrument=*")):
        for path in reversed(files):
            if read_file(path, ["seq"])["seq"][-1].as_py() < seq:
                break
            yield path


def renumbered(path: Path, number: str) -> str:
    """Return the name of a file that takes the place of `path`."""
    return f"{path.name.partition('-')[0]}-{number}.parquet"


def merge_day(directory: ParquetDirectory, day: Path) -> None:
    """Merge the files of one table and day into a single file per instrument, atomically."""
    to_merge = [files for files in _files_by_instrument(day.glob("instrument=*")) if len(files) > 1]
    if not to_merge:
        return
    merged = {path for files in to_merge for path in files}
    with directory.replacing(day) as (replacement, number):
        for path in sorted(day.rglob("*")):
            if path.is_dir():
                (replacement / path.relative_to(day)).mkdir()
            elif path not in merged:
                os.link(path, replacement / path.relative_to(day))
        for files in to_merge:
            _concatenate(files, replacement / files[-1].parent.name / renumbered(files[-1], number))


def _files_by_instrument(partitions: Iterable[Path]) -> Iterator[list[Path]]:
    return (files for partition in partitions for files in files_of(partition).values())


def _concatenate(sources: list[Path], target: Path) -> None:
    schema, pending = read_file(sources[-1]).schema, list[pa.RecordBatch]()
    with open(target, "wb") as output, pq.ParquetWriter(output, schema, compression=COMPRESSION) as writer:
        for source in sources:
            with pq.ParquetFile(source) as file:
                for batch in file.iter_batches():
                    if sum(map(len, pending)) >= ROW_GROUP_ROWS:
                        writer.write_table(pa.Table.from_batches(pending))
                        pending.clear()
                    pending.append(batch)
        writer.write_table(pa.Table.from_batches(pending))
