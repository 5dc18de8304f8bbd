"""Parquet sink: orders, executions and trades, partitioned by day and instrument.

    trades/day=2026-12-24/instrument=OAK/1-1.parquet   the first file of that day for instrument 1
    instruments.parquet                                the instrument definitions
    place.json                                         manifest: the checkpoint, and the files of the last batch
    staged/                                            those files, until they are moved to their final paths

A batch commits when its manifest is renamed into place. Recovery completes the pending moves and deletes uncommitted
files. The last file of a partition is rewritten with each batch until it has `FILE_ROWS` rows, so small files do not
accumulate and readers never see a partial file.
"""

import ctypes
import fcntl
import json
import os
import shutil
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from decimal import Decimal
from pathlib import Path
from typing import Any
from urllib.parse import quote

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from seriatim._common.closeable import Closeable
from seriatim.engine import Instrument, instrument_of
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import history
from seriatim.sinks.store import Checkpoint, StoreUnavailable

MANIFEST, STAGED, INSTRUMENTS = "place.json", "staged", "instruments.parquet"
FILE_ROWS = 250_000
PAUSE_S = 1.0
PAUSE_FACTOR = 4
"""The pause after a batch, as a multiple of its duration. Limits the time spent rewriting files when there are many."""
DECIMALS = 9
DIGITS = 38
"""Total precision of a decimal column: the most that Parquet readers support."""


class ParquetStore(Closeable):
    """A directory of Parquet files with a single writer. `decimals` is the scale of all prices and quantities in it."""

    events_max = 500_000
    pause_s = PAUSE_S

    def __init__(self, folder: Path, journal: str, decimals: int | None = None) -> None:
        self._folder, self.location, self._directory_fd = folder, str(folder.resolve()), -1
        try:
            with _translated_errors(folder):
                folder.mkdir(parents=True, exist_ok=True)
                self._directory_fd = _lock_directory(folder)
                self._manifest = _read_manifest(folder) or self._initialize(journal, decimals)
                self._check(journal, decimals)
                self._move_staged()
                shutil.rmtree(folder / STAGED, ignore_errors=True)
                self._instruments = _read_instruments(folder / INSTRUMENTS)
        except BaseException:
            self.close()
            raise

    @property
    def checkpoint(self) -> Checkpoint:
        """The position of the next event to write."""
        return Checkpoint(self._manifest["seq"], self._manifest["event"], self._manifest.get("epochs", ""))

    def _initialize(self, journal: str, decimals: int | None) -> dict[str, Any]:
        if set(os.listdir(self._folder)) - {f"{MANIFEST}.new"}:
            raise ConfigError(f"{self._folder} contains other files; use a new directory")
        scale = DECIMALS if decimals is None else decimals
        return self._commit(
            {"journal": journal, "decimals": scale, "has_stop_price": True, **Checkpoint(1, 0)._asdict(), "moves": []}
        )

    def _check(self, journal: str, decimals: int | None) -> None:
        if self._manifest["journal"] != journal:
            raise ConfigError(f"{self._folder} belongs to another journal; use a new directory")
        if decimals not in (None, self._manifest["decimals"]):
            raise ConfigError(
                f"{self._folder} has {self._manifest['decimals']} decimals; use a new directory to change them"
            )

    def write(self, events: Events, checkpoint: Checkpoint) -> None:
        """Append a batch and advance the checkpoint, atomically.

        Raises StoreUnavailable, and ConfigError if a price or quantity does not fit the decimal columns.
        """
        started_at = time.monotonic()
        self._instruments |= {instrument.id: instrument for instrument in map(instrument_of, events.terms)}
        moves: list[str] = []
        with _translated_errors(self._folder):
            staged = self._folder / STAGED / _staging_name(checkpoint)
            staged.mkdir(parents=True)
            for path, table in self._changed_files(events):
                with open(staged / str(len(moves)), "wb") as file:
                    pq.write_table(table, file, compression="zstd")
                moves.append(path)
            # This also syncs the previous batch's moves, which the new manifest no longer lists.
            _sync_all(self._directory_fd)
            self._manifest = self._commit({**self._manifest, **checkpoint._asdict(), "moves": moves})
            self._move_staged()
        self.pause_s = max(PAUSE_S, PAUSE_FACTOR * (time.monotonic() - started_at))

    def _changed_files(self, events: Events) -> Iterator[tuple[str, pa.Table]]:
        """Yield the relative path and the contents of each file that a batch creates or changes."""
        if len(events.terms):
            yield INSTRUMENTS, _instruments_table(self._instruments.values())
        for name, columns_of in history.TABLES.items():
            for day, part in _partitions(columns_of(events.rows)):
                instrument = self._instruments[int(part["instrument"][0])]
                folder = f"{name}/day={day}/instrument={quote(instrument.symbol, safe='')}"
                number, existing = self._last_file(folder, instrument.id)
                table = self._table(part, instrument)
                yield f"{folder}/{instrument.id}-{number}.parquet", pa.concat_tables([*existing, table])

    def _last_file(self, folder: str, instrument: int) -> tuple[int, list[pa.Table]]:
        """Return the number of the file to write, and its existing rows."""
        paths = (self._folder / folder).glob(f"{instrument}-*.parquet")
        number = max((int(path.stem.partition("-")[2]) for path in paths), default=0)
        if not number:
            return 1, []
        with pq.ParquetFile(self._folder / folder / f"{instrument}-{number}.parquet") as file:
            return (number + 1, []) if file.metadata.num_rows >= FILE_ROWS else (number, [file.read()])

    def _table(self, columns: history.Columns, instrument: Instrument) -> pa.Table:
        """Build a table from the rows of one instrument, converting ticks and lots to decimals."""
        arrays: dict[str, Any] = {
            "time": pa.array(columns["time_ns"], pa.timestamp("ns", "UTC")),
            "symbol": pa.repeat(instrument.symbol, len(columns["seq"])),
        }
        omitted = {"time_ns", "instrument"}
        if not self._manifest.get("has_stop_price"):  # an older directory: all its files must have the same columns
            omitted.add("stop_price")
        for name, column in columns.items():
            if name in omitted:
                continue
            if name in history.SCALED:
                size = instrument.tick_size if name in history.PRICES else instrument.lot_size
                arrays[name] = self._decimal_column(column, size, instrument.symbol)
            else:
                arrays[name] = pa.array(column, pa.string() if column.dtype == object else None)
        return pa.table(arrays)

    def _decimal_column(self, counts: np.ndarray, size: Decimal, symbol: str) -> pa.Array:
        decimals = self._manifest["decimals"]
        try:
            factors = pa.array(counts).cast(pa.decimal128(19, 0)), pa.scalar(Decimal(f"{size:f}"))
            return pc.call_function("multiply", list(factors)).cast(pa.decimal128(DIGITS, decimals))
        except pa.ArrowInvalid as error:
            raise ConfigError(
                f"{symbol} trades in increments of {size:f}, but {self._folder} stores only {decimals} decimals in "
                f"{DIGITS} digits; use a new directory with different --decimals"
            ) from error

    def _commit(self, manifest: dict[str, Any]) -> dict[str, Any]:
        """Replace the manifest atomically and durably."""
        temporary = self._folder / f"{MANIFEST}.new"
        with open(temporary, "w") as file:
            json.dump(manifest, file)
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(self._folder / MANIFEST)
        os.fsync(self._directory_fd)
        return manifest

    def _move_staged(self) -> None:
        """Move the remaining staged files of the last committed batch to their final paths."""
        staged = self._folder / STAGED / _staging_name(self.checkpoint)
        for number, path in enumerate(self._manifest["moves"]):
            if (staged / str(number)).exists():
                (self._folder / path).parent.mkdir(parents=True, exist_ok=True)
                (staged / str(number)).replace(self._folder / path)
        shutil.rmtree(staged, ignore_errors=True)

    def check(self) -> None:
        """Do nothing: every batch is synced."""

    def interrupt(self) -> None:
        """Do nothing: no call waits for another process."""

    def close(self) -> None:
        """Release the directory's lock."""
        if self._directory_fd >= 0:
            os.close(self._directory_fd)
            self._directory_fd = -1


@contextmanager
def _translated_errors(folder: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise StoreUnavailable(f"cannot write to {folder}: {error.strerror or error}") from error


def _lock_directory(folder: Path) -> int:
    """Open and lock the directory, and return its file descriptor."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(fd)
        raise ConfigError(f"another sink is writing to {folder}; stop one of them") from None
    return fd


def _read_manifest(folder: Path) -> dict[str, Any] | None:
    try:
        return json.loads((folder / MANIFEST).read_text())
    except FileNotFoundError:
        return None


def _staging_name(checkpoint: Checkpoint) -> str:
    return f"{checkpoint.seq}-{checkpoint.event}"


def _sync_all(fd: int) -> None:
    """Sync the whole file system of `fd`: one wait for any number of files."""
    if ctypes.CDLL(None, use_errno=True).syncfs(fd):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def _partitions(columns: history.Columns) -> Iterator[tuple[str, history.Columns]]:
    """Split rows by day and instrument, preserving their order."""
    days = columns["time_ns"].astype("datetime64[ns]").astype("datetime64[D]")
    keys = np.rec.fromarrays([days.astype(np.int64), columns["instrument"]])
    _, partition, counts = np.unique(keys, return_inverse=True, return_counts=True)
    for rows in np.split(np.argsort(partition, kind="stable"), np.cumsum(counts)[:-1]):
        if len(rows):
            yield str(days[rows[0]]), {name: column[rows] for name, column in columns.items()}


def _instruments_table(instruments: Iterable[Instrument]) -> pa.Table:
    rows = [
        (instrument.id, instrument.symbol, f"{instrument.tick_size:f}", f"{instrument.lot_size:f}")
        for instrument in instruments
    ]
    return pa.table(dict(zip(("id", "symbol", "tick_size", "lot_size"), zip(*rows, strict=True), strict=True)))


def _read_instruments(path: Path) -> dict[int, Instrument]:
    if not path.exists():
        return {}
    rows = pq.read_table(path).to_pylist()
    return {
        row["id"]: Instrument(row["id"], row["symbol"], Decimal(row["tick_size"]), Decimal(row["lot_size"]))
        for row in rows
    }
