"""`seriatim journal sql`, and the formats of its rows."""

import csv
import io
import json
import signal
import subprocess
import sys
from decimal import Decimal
from pathlib import Path

import duckdb
import pyarrow.parquet
import pytest

from seriatim import open_journal
from seriatim.dataset.sql import _named_columns
from seriatim.engine import Filled, NewOrder, Side
from seriatim.journal.format.layout import segment_path
from tests.command_line import SERIATIM, error_of, output_of, run_main
from tests.dataset.scripted_day import Script, trading_day
from tests.waiting import TIMEOUT_S

CHANGED_BY_A_SPREADSHEET = (
    *("=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "\r=1", " =1", "＝1", "'x", "007", "1e5", "1-2", "12:30", "(5)", "$5"),
    *("18446744073709551615", "1234567890123456", "TRUE", "MAR26", "sept 2"),
)
LEFT_ALONE = ("desk-a-0042", "42", "0", "123456789012345", 'a,"b"\nc', "a;b", "Müller", "market", "may-a")


@pytest.fixture(scope="module")
def day(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, list[Filled]]:
    """A journal, and its trades in the reference engine."""
    events = []
    script = trading_day(600, lambda _, new: events.extend(new))
    return script.write(tmp_path_factory.mktemp("sql")), [event for event in events if isinstance(event, Filled)]


def sql(*arguments: object) -> str:
    return output_of("journal", "sql", *arguments)


def test_query_totals_match_the_reference_engine_in_every_format(day: tuple[Path, list[Filled]], tmp_path: Path):
    folder, fills = day
    query = "SELECT symbol, count(*) AS n, sum(price * quantity) AS value FROM trades GROUP BY 1"
    value = Decimal(sum(fill.price * fill.quantity for fill in fills)) / 100
    assert json.loads(sql(folder, query, "--json")) == {"symbol": "OAK", "n": len(fills), "value": str(value)}
    assert sql(folder, query, "--csv") == f"symbol,n,value\nOAK,{len(fills)},{value}\n"
    assert sql(folder, query).split()[-3:] == ["OAK", str(len(fills)), str(value)]
    assert json.loads(sql(folder, query, "--parquet", tmp_path / "p", "--json"))["rows"] == 1
    assert pyarrow.parquet.read_table(tmp_path / "p").to_pylist() == [
        {"symbol": "OAK", "n": len(fills), "value": value}
    ]


def test_a_table_can_be_joined_with_itself_and_with_others(day: tuple[Path, list[Filled]]):
    query = """SELECT count(*) AS n FROM order_events a JOIN order_events b USING (trade_id)
    JOIN trades USING (trade_id) JOIN instruments ON instruments.symbol = trades.symbol
    WHERE a.side = 'buy' AND b.side = 'sell'"""
    assert json.loads(sql(day[0], query, "--json")) == {"n": len(day[1])}


@pytest.mark.system
@pytest.mark.parametrize("table", ["commands", "order_events", "trades", "quotes", "sessions", "instruments"])
def test_parquet_holds_the_rows_of_a_table(day: tuple[Path, list[Filled]], table: str, tmp_path: Path):
    sql(day[0], f"FROM {table}", "--parquet", tmp_path / "p", "--since", "10:00")
    written, expected = (
        pyarrow.parquet.read_table(tmp_path / "p"),
        getattr(open_journal(day[0], "10:00"), table).to_arrow(),
    )
    assert len(expected)
    assert written.equals(expected.cast(written.schema, safe=False))


def test_csv_escapes_text_that_a_spreadsheet_would_convert(tmp_path: Path):
    script, names = Script(), (*CHANGED_BY_A_SPREADSHEET, *LEFT_ALONE)
    session = script.log_on("bob", "DESK")
    for number, name in enumerate(names):
        script.send(session, NewOrder(2**64 - 2 - number, 1, Side.BUY, 1, 100), {11: name})
    query = script.write(tmp_path), 'SELECT client_order_id AS "=id", cl_ord_id, -price AS p FROM order_events', "--csv"
    text = sql(*query)
    assert text.startswith("\N{BYTE ORDER MARK}'=id,cl_ord_id,p\n")
    rows = list(csv.reader(io.StringIO(text, newline="")))[1:]
    assert [row[0] for row in rows] == [*(f"'{name}" for name in CHANGED_BY_A_SPREADSHEET), *LEFT_ALONE]
    assert rows[0][1:] == ["'18446744073709551614", "-1"]
    header, *rows = csv.reader(io.StringIO(sql(*query, "--verbatim"), newline=""))
    assert (header[0], tuple(row[0] for row in rows), rows[0][1]) == ("=id", names, "18446744073709551614")
    assert r"\r=1" in sql(*query[:2])


@pytest.mark.system
@pytest.mark.parametrize(
    ("value", "in_json", "in_csv"),
    [
        ("0::DECIMAL(38, 9)", "0", "0"),
        ("100::DECIMAL(38, 9)", "100", "100"),
        ("-0.00000001::DECIMAL(38, 9)", "-0.00000001", "-0.00000001"),
        ("sum(7)", 7, "7"),
        ("'nan'::DOUBLE", None, "nan"),
        ("NULL", None, '""'),
        ("true", True, "true"),
        ("DATE '2026-01-05'", "2026-01-05", "2026-01-05"),
        ("TIMESTAMPTZ '2026-01-05 10:15-05'", "2026-01-05T15:15:00.000000Z", "2026-01-05T15:15:00.000000Z"),
        ("INTERVAL '1 day 90.5 seconds'", "P1DT90.5S", "P1DT90.5S"),
        ("[1.5, NULL]", ["1.5", None], '"[""1.5"", null]"'),
        ("{'a': [1]}", {"a": [1]}, '"{""a"": [1]}"'),
        ("MAP {'a': 1}", [{"key": "a", "value": 1}], '"[{""key"": ""a"", ""value"": 1}]"'),
        ("'ab'::BLOB", "6162", "6162"),
        ("union_value(a := '=b')", "=b", "'=b"),
        ("'=b'::ENUM('=b')", "=b", "'=b"),
    ],
)
def test_every_type_has_a_form_in_json_and_csv(day: tuple[Path, list], value: str, in_json: object, in_csv: str):
    assert json.loads(sql(day[0], f"SELECT {value} AS v", "--json")) == {"v": in_json}
    assert sql(day[0], f"SELECT {value} AS v", "--csv") == f"v\n{in_csv}\n"


def test_columns_with_duplicate_names_are_all_kept(day: tuple[Path, list[Filled]], tmp_path: Path):
    assert list(json.loads(sql(day[0], "SELECT 1 AS a, 2 AS a", "--json")).values()) == [1, 2]
    sql(day[0], "SELECT 1 AS a, 2 AS a", "--parquet", tmp_path / "p")
    assert pyarrow.parquet.read_table(tmp_path / "p").num_columns == 2


def test_an_export_uses_one_thread_and_merges_batches_into_row_groups(day: tuple[Path, list[Filled]], tmp_path: Path):
    assert json.loads(sql(day[0], "SELECT current_setting('threads') AS n", "--json")) == {"n": 1}
    sql(day[0], "FROM range(100000)", "--parquet", tmp_path / "p")
    assert pyarrow.parquet.read_metadata(tmp_path / "p").num_row_groups == 1


@pytest.mark.system
def test_csv_does_not_import_pandas(day: tuple[Path, list[Filled]]):
    command = [sys.executable, "-X", "importtime", "-m", "seriatim", "journal", "sql", day[0], "FROM trades", "--csv"]
    imports = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=True).stderr.split()
    assert ("duckdb" in imports, "pandas" in imports) == (True, False)


def test_non_ascii_text_in_the_first_rows_adds_a_byte_order_mark(day: tuple[Path, list[Filled]]):
    text = sql(day[0], "SELECT if(range = 32767, 'é', 'e') AS v FROM range(50000)", "--csv")
    assert text == "\N{BYTE ORDER MARK}v\n" + "e\n" * 32767 + "é\n" + "e\n" * 17232


def test_a_text_table_reports_that_it_is_truncated(day: tuple[Path, list[Filled]]):
    long, empty = run_main("journal", "sql", day[0], "FROM range(1001)"), sql(day[0], "SELECT seq FROM trades LIMIT 0")
    assert (len(long.stdout.splitlines()), empty) == (1002, "seq\n---\n")
    assert "stopped after 1,000 rows" in long.stderr


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("SELEC 1", "syntax error"),
        ("FROM orders", "The tables are commands, order_events"),
        ("SELECT prize FROM trades", '"price"'),
        ("FROM trades WHERE user = 'alice'", "trades has buy_user and sell_user"),
        ("SELECT INTERVAL 1 day AS d", "column d"),
        ("SELECT if(range < 299999, 1, error('late')) FROM range(300000)", "late"),
    ],
)
def test_a_failed_query_keeps_the_previous_file(day: tuple[Path, list], query: str, message: str, tmp_path: Path):
    (tmp_path / "p").write_text("before")
    assert message in error_of("journal", "sql", day[0], query, "--parquet", tmp_path / "p")
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("p", "before")]


def test_the_error_names_an_unwritable_output_file(day: tuple[Path, list], tmp_path: Path):
    path = tmp_path / "missing" / "p"
    assert error_of("journal", "sql", day[0], "FROM trades", "--parquet", path).endswith(f"directory: '{path}'")


def test_damage_fails_a_query_instead_of_shortening_its_result(tmp_path: Path):
    script = trading_day(300)
    command, path = script.frames[100][1], segment_path(script.write(tmp_path), 1)
    path.write_bytes(path.read_bytes().replace(command, command[:-1] + bytes([command[-1] ^ 1])))
    message = error_of("journal", "sql", tmp_path, "SELECT count(*) FROM trades")
    assert "`seriatim journal verify`" in message
    assert "Traceback" not in message


@pytest.mark.system
def test_ctrl_c_stops_a_query(day: tuple[Path, list[Filled]]):
    query = "SELECT range FROM range(100000000000000) WHERE range < 3000000"
    with subprocess.Popen([*SERIATIM, "journal", "sql", day[0], query, "--csv"], stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline() == b"range\n"
            process.send_signal(signal.SIGINT)
            process.communicate(timeout=TIMEOUT_S)
        finally:
            process.kill()
    assert process.returncode == 130


@pytest.mark.system
@pytest.mark.parametrize(
    "query",
    [
        "SELECT count(*) FROM trades",
        'SELECT Trades."PRICE" FROM trades WHERE quantity > 30 ORDER BY seq, event',
        "SELECT price, count(*) FROM trades GROUP BY ALL ORDER BY ALL",
        "SELECT trade_id FROM trades ORDER BY COLUMNS('price|trade_id')",
        "SELECT trade_id FROM trades ORDER BY COLUMNS('^p'), trade_id",
        "SELECT t FROM trades t",
        "SELECT to_json(trades) FROM trades",
        "SELECT main.trades.price, #8 FROM trades",
        "SELECT c FROM trades AS t(a, b, c)",
        "SELECT max(COLUMNS('.*_id')) FROM trades",
        "SELECT count(*) FROM trades NATURAL JOIN order_events",
        "SELECT count(*) FROM trades JOIN quotes USING (seq)",
        "SELECT count(*) FROM (SELECT DISTINCT * FROM trades)",
        "SELECT count(*) FROM (SELECT t FROM (trades JOIN quotes USING (seq)) t GROUP BY t)",
        "SELECT count(*) FROM (PIVOT trades ON aggressor IN ('buy') USING sum(quantity))",
        "SELECT count(*) FROM (DESCRIBE trades)",
        "SELECT count(*) FROM information_schema.columns",
        "SELECT price.abs(), struct_pack(quantity) FROM trades",
        "WITH w(a) AS (SELECT price FROM trades) SELECT a FROM w",
    ],
)
def test_column_pruning_does_not_change_results(day: tuple[Path, list[Filled]], query: str):
    assert sql(day[0], query, "--json") == sql(day[0], f"SELECT 1; {query}", "--json")  # two statements: no pruning


def test_a_query_computes_only_the_columns_that_it_names():
    query = "WITH t AS (SELECT price FROM trades) SELECT price, count(*) FROM t GROUP BY ALL ORDER BY ALL"
    with duckdb.connect() as connection:
        assert _named_columns(connection, query) & {"price", "quantity", "time"} == {"price"}
