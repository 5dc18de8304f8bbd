"""The tables as Arrow streams: in DuckDB, Polars and pandas, in threads, stopped early, interrupted and failing."""

import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from typing import Any

import duckdb
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest

from seriatim import open_journal
from seriatim.dataset import tables
from seriatim.dataset.tables import TABLE_NAMES, Table
from seriatim.engine import NewOrder, Side
from seriatim.journal import JournalDamaged
from seriatim.journal.format.layout import scan, segment_path
from tests.dataset.written_venue import INSTRUMENTS, WrittenVenue
from tests.files import open_files
from tests.waiting import TIMEOUT_S

TRADES, MARKER = 6_000, b"oid=the last order"


def with_duckdb(table: Table) -> pa.Table:
    with duckdb.connect() as connection:
        return pa.table(connection.register("rows", table).sql("FROM rows"))


LIBRARIES: dict[str, Callable[[Any], Any]] = {
    "duckdb": with_duckdb,
    "polars": pl.DataFrame,
    "pandas": pd.DataFrame.from_arrow,
    "pyarrow": pa.table,
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    venue = WrittenVenue(tmp_path_factory.mktemp("streams") / "journal")
    with venue.epoch():
        venue.log_on(1, "alice")
        venue.send(1, INSTRUMENTS[0])
        for number in range(TRADES):
            venue.send(1, NewOrder(1, 1, Side.BUY, 3, 1 + number))
            venue.send(1, NewOrder(2, 1, Side.SELL, 3, 1))
            if number % 200 == 199:
                venue.end_block()
        venue.send(1, NewOrder(1, 1, Side.BUY, 1, 1), MARKER)
        for _ in range(2):
            venue.end_block()
            venue.log_on(1, "alice")
    return venue.folder


@pytest.fixture(autouse=True)
def small_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tables, "BATCH_BYTES", 50_000)


@pytest.mark.system
@pytest.mark.parametrize("library", LIBRARIES)
def test_each_library_reads_every_table_directly(library: str, folder: Path):
    journal = open_journal(folder)
    for name in TABLE_NAMES:
        table = getattr(journal, name)
        assert LIBRARIES[library](table).shape == table.to_arrow().shape
        assert len(LIBRARIES[library](getattr(journal.between(1, 1), name))) == (name == "commands")
    prices = pa.table(LIBRARIES[library](journal.trades))["price"].to_pylist()
    assert prices == [Decimal(ticks) / 100 for ticks in range(1, TRADES + 1)]


def test_duckdb_finds_a_table_by_its_variable_and_scans_it_twice(folder: Path):
    trades = open_journal(folder).trades
    query = (
        "SELECT count(*), sum(a.price * b.quantity) FROM trades a JOIN trades b USING (trade_id) WHERE a.symbol = 'OAK'"
    )
    assert duckdb.sql(query).fetchall() == [(TRADES, Decimal(3 * sum(range(TRADES + 1))) / 100)]
    assert trades.error is None


@pytest.mark.system
def test_scans_run_concurrently_and_move_between_threads(folder: Path):
    events = open_journal(folder).order_events
    expected, batches = events.to_arrow(), events.batches()
    with ThreadPoolExecutor(3) as pool:
        assert list(pool.map(pa.table, [events] * 3)) == [expected] * 3
    received = []
    while not received or received[-1] is not None:
        with ThreadPoolExecutor(1) as pool:
            received.append(pool.submit(next, batches, None).result())
    assert len(received) > 10
    assert pa.Table.from_batches(received[:-1]) == expected


def test_a_consumer_that_stops_early_ends_the_scan(folder: Path):
    reached = []
    trades = open_journal(folder, on_progress=lambda seq, _: reached.append(seq)).trades
    reader = pa.RecordBatchReader.from_stream(trades)
    batch = reader.read_next_batch()
    assert open_files(folder)
    reader.close()
    del reader
    assert not open_files(folder)
    assert max(reached) < TRADES
    assert batch["trade_id"].to_pylist() == list(range(1, len(batch) + 1))
    assert trades.error is None


@pytest.fixture(scope="module")
def damaged(folder: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The journal with a changed byte after its last trade."""
    copy = Path(shutil.copytree(folder, tmp_path_factory.mktemp("damaged") / "journal"))
    path = segment_path(copy, scan(copy).segments[0])
    path.write_bytes(path.read_bytes().replace(MARKER, MARKER.upper()))
    return copy


@pytest.mark.system
@pytest.mark.parametrize("library", LIBRARIES)
def test_damage_in_mid_stream_reaches_the_library(library: str, damaged: Path):
    trades = open_journal(damaged).trades
    assert len(next(trades.batches()))
    with pytest.raises(JournalDamaged) as direct_error:
        trades.to_arrow()
    trades.error = None
    with pytest.raises(Exception) as raised:  # noqa: PT011 - each library has its own exception type
        LIBRARIES[library](trades)
    assert str(direct_error.value) in str(raised.value)
    assert str(raised.value).count("File ") <= 1
    assert isinstance(trades.error, JournalDamaged)


@pytest.mark.parametrize("library", ["polars", "pandas", "pyarrow"])
def test_ctrl_c_ends_a_scan(library: str, folder: Path):
    reached = []

    def interrupt(seq: int, _: int) -> None:
        reached.append(seq)
        if len(reached) == 3:
            signal.raise_signal(signal.SIGINT)

    trades = open_journal(folder, on_progress=interrupt).trades
    with pytest.raises(BaseException) as raised:  # noqa: PT011
        LIBRARIES[library](trades)
    assert "KeyboardInterrupt" in repr(raised.value)
    assert len(reached) == 3
    assert not open_files(folder)


@pytest.mark.system
def test_a_program_exits_with_scans_unfinished(folder: Path):
    program = """if True:
        import sys, duckdb, pyarrow, seriatim
        events = seriatim.open_journal(sys.argv[1]).order_events
        reader, batches = pyarrow.RecordBatchReader.from_stream(events), events.batches()
        print(len(duckdb.sql("SELECT seq FROM events LIMIT 1").fetchall()), len(next(reader)) == len(next(batches)))
    """
    result = subprocess.run(
        [sys.executable, "-c", program, folder], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert (result.returncode, result.stdout, result.stderr) == (0, "1 True\n", "")


def test_without_pyarrow_the_error_names_the_extra(folder: Path):
    program = "import sys, seriatim; sys.modules['pyarrow'] = None; seriatim.open_journal(sys.argv[1]).trades"
    result = subprocess.run(
        [sys.executable, "-c", program, folder], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert "pip install 'seriatim[query]'" in result.stderr
