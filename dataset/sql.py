"""Runs SQL on the tables of a journal, with DuckDB."""

import json
import re
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import CancelledError, ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager
from typing import Any, TypeVar

import duckdb
import pyarrow as pa

from seriatim.dataset.source import JournalRange
from seriatim.dataset.tables import DECIMALS, TABLE_NAMES, Table, finer_decimals
from seriatim.errors import QueryFailed

T = TypeVar("T")

BATCH_ROWS = 8_192
MESSAGE_BATCH_ROWS = 256
"""Rows in a batch of a query that names the table `messages`: 4 MB with the largest payloads."""
SETTINGS = {"autoinstall_known_extensions": False, "python_enable_replacements": False, "threads": 1}
"""DuckDB's settings. More threads would each hold a batch, although a replay feeds only one at a time."""
INTERRUPT_INTERVAL_S = 0.05
IMPLICIT_COLUMN_NODES = {"STAR", "POSITIONAL_REFERENCE", "NATURAL", "PIVOT", "SHOW_REF", "TABLE_FUNCTION"}
"""Kinds of nodes in DuckDB's syntax tree that can use a column without naming it."""
OVERFLOW_ADVICE = (
    "A decimal has 38 digits, and a product has the places of all its factors. Cast them first: "
    "price::DECIMAL(38, 9) rounds to 9 places, and price::DOUBLE to about 15 digits."
)
NO_USER = """CREATE TEMP MACRO "user"() AS error('the table has no column user; trades has buy_user and sell_user')"""
"""Overrides DuckDB's `user`. Otherwise `WHERE user = 'alice'` silently matches nothing if there is no such column."""


@contextmanager
def run_query(source: JournalRange, query: str, decimals: int | None = None) -> Iterator[pa.RecordBatchReader | None]:
    """Yield the rows of the query's last statement as a stream; None if it has no result, like `COPY`.

    Raises QueryFailed, or the error of a table's scan. Reading the stream may raise them too.
    """
    with ExitStack() as stack:
        spill = stack.enter_context(tempfile.TemporaryDirectory(prefix="seriatim-sql-"))
        connection = stack.enter_context(duckdb.connect(config={**SETTINGS, "temp_directory": spill}))
        execution = _Execution(connection, stack.enter_context(ThreadPoolExecutor(1)), source, decimals)
        stack.callback(execution.cancel)
        yield execution.start(query)


class _Execution:
    """One query. DuckDB is called from a worker thread, because it would not notice Ctrl-C while it computes rows."""

    def __init__(
        self,
        connection: duckdb.DuckDBPyConnection,
        worker: ThreadPoolExecutor,
        source: JournalRange,
        decimals: int | None,
    ) -> None:
        self._connection, self._worker = connection, worker
        self._on_progress, self._is_cancelled = source.on_progress, False
        self._decimals, self._finer = (DECIMALS, finer_decimals(source)) if decimals is None else (decimals, [])
        self._source = source = source.between()
        source.on_progress = self._report
        self._tables = [Table(source, name, decimals=self._decimals) for name in TABLE_NAMES]

    def start(self, query: str) -> pa.RecordBatchReader | None:
        reader = self._call(lambda: self._open(query))
        if reader is None:
            return None
        return pa.RecordBatchReader.from_batches(reader.schema, self._batches(reader))

    def cancel(self) -> None:
        """End the scans, and wait until the worker is idle."""
        self._is_cancelled = True
        idle = self._worker.submit(lambda: None)
        while not wait([idle], INTERRUPT_INTERVAL_S).done:
            self._connection.interrupt()

    def _batches(self, reader: pa.RecordBatchReader) -> Iterator[pa.RecordBatch]:
        while (batch := self._call(lambda: next(reader, None))) is not None:
            yield batch

    def _open(self, query: str) -> pa.RecordBatchReader | None:
        self._connection.execute(
            "SET TimeZone = 'UTC'; SET enable_progress_bar = false; SET streaming_buffer_size = '1MB'"
        )
        self._connection.execute(NO_USER)
        self._register()
        if (names := _named_columns(self._connection, query)) is not None:
            self._connection.sql(query)  # bind before pruning columns, so that an error can suggest any column
        self._tables = [self._for_query(table, query, names) for table in self._tables]
        self._register()
        result = self._connection.sql(query)
        if result is None:
            return None
        if len(set(map(str.lower, result.columns))) < len(result.columns):
            result = result.select("*")  # numbers the repeated names, as JSON and Parquet need
        return result.to_arrow_reader(MESSAGE_BATCH_ROWS if "messages" in query.lower() else BATCH_ROWS)

    def _for_query(self, table: Table, query: str, names: set[str] | None) -> Table:
        """The table with only the named columns. Widening costs a scan, so it applies only if the query names it."""
        columns = [name for name in table.schema.names if names is None or name in names] or table.schema.names[:1]
        finer = self._finer if table.name in query.lower() else ()
        return Table(self._source, table.name, decimals=self._decimals, finer=finer).select(*columns)

    def _register(self) -> None:
        for table in self._tables:
            self._connection.register(table.name, table)

    def _call(self, work: Callable[[], T]) -> T:
        try:
            return self._worker.submit(work).result()
        except (duckdb.Error, pa.ArrowException, OSError) as error:
            if cause := next((table.error for table in self._tables if table.error), None):
                raise cause from None
            if re.search(r"Overflow in \w+ of DECIMAL|Max scale is|Overflow in HUGEINT", str(error)):
                raise QueryFailed(f"{error}\n{OVERFLOW_ADVICE}") from error
            is_unknown_table = isinstance(error, duckdb.CatalogException) and "Table with name" in str(error)
            raise QueryFailed(f"{error}" + f"\nThe tables are {', '.join(TABLE_NAMES)}." * is_unknown_table) from error

    def _report(self, seq: int, last_seq: int) -> None:
        if self._is_cancelled:
            raise CancelledError
        if self._on_progress is not None:
            self._on_progress(seq, last_seq)


def _named_columns(connection: duckdb.DuckDBPyConnection, query: str) -> set[str] | None:
    """A superset of the column names that a single SELECT uses; None if it may use a column without naming it. DuckDB
    does not push a projection down to an Arrow stream, and computing only the needed columns is several times faster.
    """
    (text,) = connection.execute("SELECT json_serialize_sql(?::VARCHAR)", [query]).fetchall()[0]
    nodes: list[dict[str, Any]] = []
    tree = json.loads(text, object_hook=lambda node: nodes.append(node) or node)
    if tree["error"] or len(tree["statements"]) != 1:
        return None
    sources = {*TABLE_NAMES, *(node["key"].lower() for node in nodes if isinstance(node.get("key"), str))}  # and CTEs
    references = {node["column_names"][-1].lower() for node in nodes if node.get("column_names")}
    sort_keys = [each.get("orders", ()) for node in nodes for each in node.get("modifiers", ())]
    by_all = [keys[0]["expression"] for keys in sort_keys if len(keys) == 1 and _is_all(keys[0]["expression"])]
    for node in nodes:
        kinds = {str(node.get(key)) for key in ("class", "type", "ref_type")}
        if IMPLICIT_COLUMN_NODES & kinds and not any(node is each for each in by_all):
            return None
        if node.get("type") == "BASE_TABLE":
            name = node["table_name"].lower()
            is_used_as_struct = (node.get("alias") or name).lower() in references
            if name not in sources or is_used_as_struct or node.get("column_name_alias"):
                return None
    return set(re.findall(r"\w+", query.lower()))


def _is_all(sort_key: dict[str, Any]) -> bool:
    """True for the key of `ORDER BY ALL`, which is a star but means the selected columns."""
    return bool(sort_key.get("columns")) and not any(map(sort_key.get, ("expr", "exclude_list", "replace_list")))
