"""Parquet sink: orders, executions and trades, partitioned by day and instrument.

    trades/day=2026-12-24/instrument=OAK/1-0000000007.parquet   the rows of instrument 1 from commit 7
    instruments/0000000001.parquet                              the instruments that commit 1 defined
    overflow/trades/day=…                                       rows with a value beyond the decimal columns, as text

Readers open a file several times and cache its footer, so a file never changes and its name is never reused. Each batch
therefore adds files, and the pause between batches grows to limit their number. The exception is a value that needs
more decimals: all files are then replaced, under their names, so that a loader does not import their rows again.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from decimal import Decimal
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.dataset.arrow import AMOUNT
from seriatim.dataset.tables import DECIMALS, DECIMALS_MAX
from seriatim.engine import Instrument, instrument_of
from seriatim.engine.amounts import decimals_of
from seriatim.engine.terms import retirements
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks import history
from seriatim.sinks import parquet_files as files
from seriatim.sinks.parquet_decimals import decimal_column, needed_decimals, overflow_of, rescaled, size_of
from seriatim.sinks.parquet_directory import ParquetDirectory
from seriatim.sinks.parquet_names import names_of
from seriatim.sinks.store import START, Baseline, Checkpoint, StoreUnavailable

log = Log("seriatim.sink")

INSTRUMENTS, FORMAT_1_INSTRUMENTS = "instruments", "instruments.parquet"
OVERFLOW = "overflow"
PARTITIONED = *history.TABLES, *(f"{OVERFLOW}/{name}" for name in history.TABLES)
FIRST_PAUSE_S = 1.0
PAUSE_GROWTH = 1.25
INTERVAL_S = 600
"""The default limit of the pause: 144 files a day for each table and instrument that is always busy."""

File = tuple[str, pa.Table]
"""The relative path and the contents of a new file."""


class ParquetStore(Closeable):
    """A directory of Parquet files with a single writer. `decimals` is the scale of all prices and quantities in it.
    It grows when a value needs more, but only in a directory for which it was never given.

    `interval_s` limits the pause between batches. The files of a day are merged once the directory has a day that is
    `merge_after_days` later; None never merges.
    """

    events_max = 500_000

    def __init__(
        self,
        folder: Path,
        journal: str,
        decimals: int | None = None,
        *,
        interval_s: float | None = None,
        merge_after_days: int | None = None,
    ) -> None:
        self._folder, self.location = folder, str(folder.resolve())
        self._interval_s, self._merge_after_days = interval_s or INTERVAL_S, merge_after_days
        self.pause_s = 0.0
        self._decimals_max = DECIMALS_MAX
        self._overflowed: set[int] = set()
        scale = DECIMALS if decimals is None else decimals
        with _translated_errors(folder):
            initial = {
                "journal": journal,
                "decimals": scale,
                "may_widen": decimals is None,
                "has_stop_price": True,
                "has_names": True,
                "has_fee": True,
                "first_ids": {},
                **START._asdict(),
            }
            self._directory = ParquetDirectory(folder, initial)
            try:
                self._open(journal, decimals)
            except BaseException:
                self.close()
                raise

    def _open(self, journal: str, decimals: int | None) -> None:
        manifest = self._directory.manifest
        if manifest["journal"] != journal:
            raise ConfigError(f"{self._folder} belongs to another journal; use a new directory")
        if decimals not in (None, manifest["decimals"]):
            raise ConfigError(f"{self._folder} has {manifest['decimals']} decimals; use a new directory to change them")
        if decimals is not None and manifest.get("may_widen"):
            self._directory.commit({"may_widen": False})
        if (old := self._folder / FORMAT_1_INSTRUMENTS).exists():
            self._directory.commit({}, self._instruments_file(_read_instruments([old]).values()), [old.name])
        self._instruments = _read_instruments(self._folder.glob(f"{INSTRUMENTS}/*.parquet"))
        self._first_ids: dict[str, int] | None = manifest.get("first_ids")
        """For each successor, the id under which its instrument was first listed. An older directory has none."""
        self._unmerged = {day for name in PARTITIONED for day in files.days_of(self._folder / name)}
        self._merge()

    @property
    def checkpoint(self) -> Checkpoint:
        """The position of the next event to write."""
        manifest = self._directory.manifest
        return Checkpoint(manifest["seq"], manifest["event"], manifest.get("epochs", ""))

    def check(self) -> None:
        """Raise StoreUnavailable if the directory was removed or replaced."""
        with _translated_errors(self._folder):
            self._directory.check()

    def write(self, events: Events, checkpoint: Checkpoint) -> None:
        """Append a batch and advance the checkpoint, atomically.

        Raises StoreUnavailable, and ConfigError if a file is damaged.
        """
        with _translated_errors(self._folder):
            links = self._link(self._first_ids or {}, retirements(events.listings))
            listed = map(instrument_of, events.listings)
            defined = {listing.id: listing for listing in listed if listing.id not in self._instruments}
            self._instruments |= defined
            tables = {name: columns_of(events.rows) for name, columns_of in history.TABLES.items()}
            self._widen(tables.values(), np.unique(events.rows["instrument"]).tolist())
            new = chain(self._instruments_file(defined.values()), self._new_files(tables, events))
            self._directory.commit(checkpoint._asdict() | links, new)
            if self._directory.manifest["moves"] and len(events) < self.events_max:
                self.pause_s = min(max(FIRST_PAUSE_S, self.pause_s * PAUSE_GROWTH), self._interval_s)
            self._merge()

    def _link(self, first_ids: Mapping[str, int], retired: Mapping[int, int | None]) -> dict[str, Any]:
        """Adopt `first_ids` and the amendments in `retired`, and return the change of the manifest."""
        if self._first_ids is None:
            return {}
        self._first_ids = linked = dict(first_ids)
        for instrument, successor in sorted(retired.items()):  # a successor has a higher id
            if successor is not None:
                linked[str(successor)] = linked.get(str(instrument), instrument)
        return {"first_ids": linked}

    def _widen(self, tables: Iterable[history.Columns], ids: Iterable[int]) -> None:
        """Rewrite all files with more decimals, if the rows of these instruments need them."""
        if not self._directory.manifest.get("may_widen"):  # an older directory's decimals may have been given
            return
        decimals = self._directory.manifest["decimals"]
        instruments = (self._instruments[each] for each in ids if each in self._instruments)
        fine = [each for each in instruments if max(map(decimals_of, (each.tick_size, each.lot_size))) > decimals]
        needs = {needed_decimals(columns, instrument, decimals) for columns in tables for instrument in fine}
        for needed in sorted((each for each in needs if decimals < each <= self._decimals_max), reverse=True):
            paths = [path for name in history.TABLES for path in files.all_files(self._folder / name)]
            log.info("rewriting the directory with more decimals", decimals=needed, files=len(paths))
            copies = ((str(path.relative_to(self._folder)), rescaled(files.read_file(path), needed)) for path in paths)
            with suppress(OverflowError):
                self._directory.commit({"decimals": needed}, copies)
                return
            self._decimals_max = needed - 1

    def _new_files(self, tables: dict[str, history.Columns], events: Events) -> Iterator[File]:
        busted_days = self._days_of_busted_trades(tables["trades"])
        # An older directory lacks these columns, and all its files must have the same columns.
        names = names_of(tables, events.attribution) if self._directory.manifest.get("has_names") else {}
        for name, columns in tables.items():
            days = _days(columns["time_ns"])
            for row in np.flatnonzero(columns["quantity"] < 0):
                days[row] = busted_days.get(int(columns["trade_id"][row]), days[row])
            for day, rows in _partitions(columns, days):
                part = {column: values[rows] for column, values in columns.items()}
                instrument = self._instruments[int(part["instrument"][0])]
                folder = files.partition_path(name, day, instrument.symbol)
                self._unmerged.add(day)
                table = self._table(part, instrument, names[name].take(rows) if names else None)
                yield (path := f"{folder}/{instrument.id}-{self._directory.next_number}.parquet"), table
                if (overflow := overflow_of(table, part, instrument)) is not None:
                    self._warn_of_overflow(instrument)
                    yield f"{OVERFLOW}/{path}", overflow

    def _warn_of_overflow(self, instrument: Instrument) -> None:
        if instrument.id not in self._overflowed:
            self._overflowed.add(instrument.id)
            log.warning(
                "values that do not fit their column are null; read them in overflow/", symbol=instrument.symbol
            )

    def _days_of_busted_trades(self, trades: history.Columns) -> dict[int, np.datetime64]:
        """Return the day of each trade that a batch busts, unless the trade is older than the directory's rows."""
        ids, is_bust = trades["trade_id"], trades["quantity"] < 0
        in_batch = ~is_bust & np.isin(ids, ids[is_bust])
        days = dict(zip(ids[in_batch].tolist(), _days(trades["time_ns"][in_batch]), strict=True))
        is_earlier = is_bust & ~np.isin(ids, ids[in_batch])
        for instrument in set(trades["instrument"][is_earlier].tolist()):
            wanted = ids[is_earlier & (trades["instrument"] == instrument)].tolist()
            days |= files.days_of_trades(self._folder, self._instruments[instrument], wanted)
        return days

    def _instruments_file(self, instruments: Iterable[Instrument]) -> Iterator[File]:
        rows = [
            {
                "id": listing.id,
                "symbol": listing.symbol,
                "tick_size": f"{listing.tick_size:f}",
                "lot_size": f"{listing.lot_size:f}",
            }
            for listing in instruments
        ]
        if rows:
            yield f"{INSTRUMENTS}/{self._directory.next_number}.parquet", pa.Table.from_pylist(rows)

    def _table(self, columns: history.Columns, instrument: Instrument, names: pa.RecordBatch | None) -> pa.Table:
        """Build a table from the rows of one instrument, converting ticks and lots to decimals."""
        arrays: dict[str, Any] = {
            "time": pa.array(columns["time_ns"], pa.timestamp("ns", "UTC")),
            "symbol": pa.repeat(instrument.symbol, len(columns["seq"])),
        }
        omitted = {"time_ns", "instrument", "fee"}
        # An older directory lacks the column, and all its files must have the same columns.
        if not self._directory.manifest.get("has_stop_price"):
            omitted.add("stop_price")
        for name, column in columns.items():
            if name in omitted:
                continue
            if name in history.SCALED:
                arrays[name] = decimal_column(column, size_of(name, instrument), self._directory.manifest["decimals"])
            else:
                arrays[name] = pa.array(column, pa.string() if column.dtype == object else None)
        if names is not None:
            arrays |= zip(names.schema.names, names.columns, strict=True)
        if self._first_ids is not None:
            arrays["first_id"] = pa.repeat(self._first_ids.get(str(instrument.id), instrument.id), len(columns["seq"]))
        if "fee" in columns and self._directory.manifest.get("has_fee"):
            arrays["fee"] = pa.array(columns["fee"], pa.string()).cast(AMOUNT)
        return pa.table(arrays)

    def _merge(self) -> None:
        if self._merge_after_days is None or not self._unmerged:
            return
        last_due = max(self._unmerged) - np.timedelta64(self._merge_after_days, "D")
        for day in sorted(day for day in self._unmerged if day <= last_due):
            for name in PARTITIONED:
                files.merge_day(self._directory, self._folder / name / f"day={day}")
            self._unmerged.remove(day)

    def reset(self, baseline: Baseline) -> None:
        """Remove the rows from the baseline's seq on, and adopt its instruments and checkpoint, atomically.

        Raises StoreUnavailable.
        """
        seq, instruments = baseline.checkpoint.seq, {instrument.id: instrument for instrument in baseline.instruments}
        with _translated_errors(self._folder):
            affected_files = [path for name in PARTITIONED for path in files.files_from(self._folder / name, seq)]
            is_changed = instruments != self._instruments
            stale = list(self._folder.glob(f"{INSTRUMENTS}/*.parquet")) if is_changed else []
            new = chain(
                self._rows_before(seq, affected_files),
                self._instruments_file(baseline.instruments if is_changed else ()),
            )
            removals = [str(path.relative_to(self._folder)) for path in (*affected_files, *stale)]
            self._directory.commit(baseline.checkpoint._asdict() | self._link({}, baseline.retired), new, removals)
        self._instruments = instruments

    def _rows_before(self, seq: int, paths: Iterable[Path]) -> Iterator[File]:
        """Yield a truncated copy of each file that has rows before `seq`: at most one per table, day and instrument."""
        for path in paths:
            table = files.read_file(path)
            if count := int(np.count_nonzero(table["seq"].to_numpy() < seq)):
                successor = path.with_name(files.renumbered(path, self._directory.next_number))
                yield str(successor.relative_to(self._folder)), table.slice(0, count)

    def interrupt(self) -> None:
        """Do nothing: no call waits for another process."""

    def close(self) -> None:
        """Release the directory's lock."""
        self._directory.close()


@contextmanager
def _translated_errors(folder: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise StoreUnavailable(f"cannot write to {folder}: {error.strerror or error}") from error
    except pa.ArrowInvalid as error:
        raise ConfigError(f"a file in {folder} is damaged ({error}); restore it, or use a new directory") from error


def _days(times_ns: np.ndarray) -> np.ndarray:
    return times_ns.astype("datetime64[ns]").astype("datetime64[D]")


def _partitions(columns: history.Columns, days: np.ndarray) -> Iterator[tuple[np.datetime64, np.ndarray]]:
    """Yield the day and the ascending row indices of each day and instrument."""
    keys = np.rec.fromarrays([days.astype(np.int64), columns["instrument"]])
    _, partition, counts = np.unique(keys, return_inverse=True, return_counts=True)
    for rows in np.split(np.argsort(partition, kind="stable"), np.cumsum(counts)[:-1]):
        if len(rows):
            yield days[int(rows[0])], rows


def _read_instruments(paths: Iterable[Path]) -> dict[int, Instrument]:
    return {
        row["id"]: Instrument(row["id"], row["symbol"], Decimal(row["tick_size"]), Decimal(row["lot_size"]))
        for path in paths
        for row in files.read_file(path).to_pylist()
    }
