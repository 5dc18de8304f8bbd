"""A journal's tables as Arrow streams. `docs/reference/tables.md` specifies their columns."""

import copy
from collections.abc import Generator, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from types import ModuleType
from typing import TYPE_CHECKING, Self

from seriatim._core import tables as native
from seriatim._core.ledger import Ledger
from seriatim.dataset.source import JournalRange
from seriatim.engine import instrument_of
from seriatim.engine.amounts import decimals_of
from seriatim.errors import ConfigError, PositionGone, SeriatimError
from seriatim.journal.format.run import Run
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.replica import Replica

if TYPE_CHECKING:
    import pyarrow as pa

__all__ = ["TABLE_NAMES", "Table"]

TABLE_NAMES = (
    "commands",
    "order_events",
    "trades",
    "quotes",
    "sessions",
    "instruments",
    "messages",
    "postings",
    "transfers",
)
"""The tables, each of which is a property of a `Journal`."""
DECIMALS = 9
"""The default number of decimal places. A price times a quantity then still has room for 20 integer digits."""
DECIMALS_MAX = 18
"""The number of decimal places in the finest tick or lot size."""
BATCH_BYTES = 2 << 20
"""Size at which a batch is complete: it stays in the processor's cache, yet Python's share of the work is small."""
GATEWAY_COLUMNS = "client_order_id", "fix_account", "on_behalf_of", "parties", "capacity", "short_sale", "_exempt"
"""Endings of the columns that come from an order's command, or from a ledger if the order is older than the scan."""
TOO_MANY_PLACES = "raise decimals"
"""Identifies the native scan's error for a value that needs more places."""

Start = tuple[Replica, Ledger | None, Iterator[Run]]


class Table:
    """One of a journal's tables: an Arrow stream that DuckDB, Polars, pandas and PyArrow read directly.

    Each scan replays the journal, and any number may run at once, in any threads. Raises ConfigError without pyarrow.
    If a selected value needs more places than `decimals`, its column gets the first of `finer` that fits all values.
    """

    def __init__(self, source: JournalRange, name: str, *, decimals: int = DECIMALS, finer: Sequence[int] = ()) -> None:
        check_decimals(decimals)
        self.name = name
        self._schema: pa.Schema = _arrow().schema_of(native.columns(name), decimals)
        self.error: BaseException | None = None
        """The error of the last scan that failed. Other libraries keep only its message."""
        self._source, self._decimals, self._finer = source, decimals, finer
        self._fitted: tuple[int, pa.Schema] | None = None

    def __repr__(self) -> str:
        return f"<Table {self.name} of {self._source.folder}: {', '.join(self._schema.names)}>"

    @property
    def schema(self) -> "pa.Schema":
        """The columns. Only their decimal places can depend on the journal."""
        return self._fit()[1]

    def _fit(self) -> tuple[int, "pa.Schema"]:
        """Return the places with which to scan, and the schema. A stream's types precede its rows, so this may scan."""
        if self._fitted is None:
            self._fitted = self._probe()
        return self._fitted

    def _probe(self) -> tuple[int, "pa.Schema"]:
        scaled = [name for name, kind in native.columns(self.name) if kind == "decimal" and name in self._schema.names]
        for decimals in (self._decimals, *self._finer) if scaled and self._finer else ():
            wide = set[str]()
            try:
                for batch in Table(self._source, self.name, decimals=decimals).select(*scaled).batches():
                    wide.update(name for name in scaled if not _arrow().fits(batch[name], self._decimals))
            except SeriatimError as error:
                if TOO_MANY_PLACES in str(error):
                    continue
                wide.update(scaled)  # the real scan reports the error, after the rows that it can read
            return decimals, _arrow().with_decimals(self._schema, wide, decimals)
        return self._decimals, self._schema

    def select(self, *columns: str) -> Self:
        """The table with only these columns, in this order. The others are not computed. Raises ConfigError."""
        if not columns or len(set(columns)) < len(columns):
            raise ConfigError(f"select at least one column of {self.name}, and each only once")
        if unknown := [name for name in columns if name not in self._schema.names]:
            raise ConfigError(f"{self.name} has no column {unknown[0]!r}; it has {', '.join(self._schema.names)}")
        part = copy.copy(self)
        part._schema = _arrow().pa.schema(map(self._schema.field, columns))
        part._fitted = part.error = None
        return part

    def batches(self) -> Generator["pa.RecordBatch", None, None]:
        """Scan the table. The journal's files are open until the generator ends or is closed.

        Raises the errors of the journal and of a replay, and ConfigError if a value does not fit a decimal column.
        """
        try:
            yield from self._scan()
        except GeneratorExit:
            raise
        except BaseException as error:
            self.error = error
            raise

    def _scan(self) -> Iterator["pa.RecordBatch"]:
        """Replay from the latest usable snapshot. If a trade from before the snapshot is busted, restart from the
        oldest state to find that trade's ids.
        """
        first_seq, (decimals, _) = self._source.first_seq, self._fit()
        has_ids = self._has_column_ending(*GATEWAY_COLUMNS, "user", "_name")
        may_restart = has_ids and self.name in ("order_events", "trades")
        for is_from_oldest in (False, True):
            with self._start(is_from_oldest=is_from_oldest) as (replica, ledger, runs):
                state = replica.release()
                pending = native.Scan(self.name, self.schema.names, decimals, state, ledger, first_seq)
                if self.name != "sessions" and self._has_column_ending("tenant"):
                    with self._source.replica_at(self._source.last_seq) as last:
                        pending.add_tenants(last.release())
                for run in runs:
                    size_bytes = pending.apply(state, run.data)
                    if may_restart and not is_from_oldest and pending.has_unseen_bust():
                        break
                    if size_bytes >= BATCH_BYTES:
                        first_seq = run.end.next_seq
                        yield self._take(pending)
                else:
                    pending.finish(state)
                    break
        if len(last := self._take(pending)):
            yield last

    def _has_column_ending(self, *suffixes: str) -> bool:
        return any(name.endswith(suffixes) for name in self.schema.names)

    def _take(self, pending: native.Scan) -> "pa.RecordBatch":
        (decimals, schema), exported = self._fit(), pending.take(_arrow().pa.allocate_buffer)
        if decimals == self._decimals:
            return _arrow().record_batch(schema, exported)
        scanned = Table(self._source, self.name, decimals=decimals).select(*schema.names).schema
        return _arrow().record_batch(scanned, exported).cast(schema)

    @contextmanager
    def _start(self, *, is_from_oldest: bool) -> Iterator[Start]:
        """Begin a replay. It includes a ledger if the scan needs the gateways' fields of earlier orders."""
        source = self._source
        with ExitStack() as stack:
            from_seq = 0 if is_from_oldest else source.last_seq + 1 if self.name == "instruments" else None
            replica, runs = stack.enter_context(source.replay(from_seq))
            start: Start = replica, None, runs
            has_ids = self._has_column_ending(*GATEWAY_COLUMNS)
            if has_ids and (is_from_oldest or native.has_named_orders(replica.release())):
                with suppress(PositionGone):  # the journal was truncated, and no snapshot has a ledger
                    other, runs = stack.enter_context(source.replay(from_seq, LedgerReplica))
                    if other.state.seq <= replica.state.seq:
                        start = other, other.ledger, runs
                    (replica if start[0] is other else other).close()
            yield start

    def to_reader(self) -> "pa.RecordBatchReader":
        """Begin a scan as a PyArrow reader."""
        return _arrow().pa.RecordBatchReader.from_batches(self.schema, _without_tracebacks(self.batches()))

    def to_arrow(self) -> "pa.Table":
        """All rows as a PyArrow table. Raises the same errors as `batches`."""
        return _arrow().pa.Table.from_batches(list(self.batches()), self.schema)

    def __arrow_c_schema__(self) -> object:
        return self.schema.__arrow_c_schema__()

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return self.to_reader().__arrow_c_stream__(requested_schema)


def _arrow() -> ModuleType:
    from seriatim.dataset import arrow  # noqa: PLC0415 - pyarrow is optional

    return arrow


def _without_tracebacks(batches: Iterator["pa.RecordBatch"]) -> Iterator["pa.RecordBatch"]:
    """Strip the tracebacks of errors: PyArrow passes them on as text, which would bury the message."""
    try:
        yield from batches
    except (SeriatimError, KeyboardInterrupt) as error:
        raise error.with_traceback(None) from None


def finer_decimals(source: JournalRange) -> list[int]:
    """The places of the tick and lot sizes up to the end of the range that exceed `DECIMALS`, ascending."""
    silent = source.between()
    silent.on_progress = None
    try:
        with silent.replica_at(source.last_seq) as replica:
            instruments = list(map(instrument_of, replica.listings()))
    except SeriatimError:  # a scan reports it, after the rows that it can read
        return []
    places = {decimals_of(size) for each in instruments for size in (each.tick_size, each.lot_size)}
    return sorted(each for each in places if each > DECIMALS)


def check_decimals(decimals: int) -> None:
    """Raise ConfigError unless decimal columns can have this many places."""
    if not isinstance(decimals, int) or not 0 <= decimals <= DECIMALS_MAX:
        raise ConfigError(f"decimals is {decimals!r}; it must be an integer from 0 to {DECIMALS_MAX}")
