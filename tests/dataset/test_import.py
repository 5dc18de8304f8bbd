"""`seriatim journal import` reproduces the exchange's book and trades from every format, and is atomic."""

import gzip
import json
import os
import signal
import subprocess
import zipfile
from decimal import Decimal
from functools import partial
from io import BytesIO
from pathlib import Path
from typing import Any

import databento_dbn as dbn
import pytest

from seriatim.client import Client
from seriatim.dataset.importing import csv_reader
from seriatim.dataset.importing import dbn as dbn_reader
from seriatim.dataset.importing import itch as itch_reader
from seriatim.dataset.importing.feed import date_in_name
from seriatim.dataset.importing.importer import import_file as import_in_python
from seriatim.dataset.source import JournalRange
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.journal import JournalReader
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.recovery import snapshot_store
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import SERIATIM, error_of, output_of
from tests.dataset.exchange_model import (
    BUY,
    OPEN_NS,
    SELL,
    Day,
    as_csv,
    as_dbn,
    as_itch,
    as_lobster,
    itch,
    itch_messages,
    random_day,
)
from tests.dataset.imported import AAPL, DATA, Imported, import_file, needs_data, refusal, save
from tests.waiting import wait_for


def as_databento_csv(day: Day, *, pretty: bool) -> bytes:
    file = BytesIO()
    transcoder = dbn.Transcoder(file, dbn.Encoding.CSV, dbn.Compression.NONE, pretty, pretty, map_symbols=True)
    transcoder.write(as_dbn(day))
    transcoder.flush()
    return file.getvalue()


def with_fewer_columns(day: Day) -> bytes:
    """Databento's CSV with `ts_event`, `action`, `side`, `price`, `size`, `order_id` and `symbol`."""
    rows = (line.split(b",") for line in as_databento_csv(day, pretty=True).splitlines())
    return b"\n".join(b",".join([row[1], *row[5:9], row[10], row[-1]]) for row in rows)


ENCODERS = {
    "lobster": as_lobster,
    "itch": as_itch,
    "itch without lengths": lambda day: b"".join(message[2:] for message in itch_messages(day)),
    "itch without lengths and system events": lambda day: b"".join(each[2:] for each in itch_messages(day)[1:]),
    "itch with lengths of 0": lambda day: gzip.compress(b"".join(b"\0\0" + each[2:] for each in itch_messages(day))),
    **{f"dbn {version}": partial(as_dbn, version=version) for version in (1, 2, 3)},
    "databento-csv pretty": partial(as_databento_csv, pretty=True),
    "databento-csv raw": partial(as_databento_csv, pretty=False),
    "databento-csv with fewer columns": with_fewer_columns,
    "csv": as_csv,
}


@pytest.mark.parametrize("is_fifo", [True, False])
@pytest.mark.parametrize("form", ENCODERS)
def test_a_random_day_has_the_book_and_trades_of_its_exchange(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, form: str, is_fifo: bool
):
    for module, name in ((itch_reader, "READ_BYTES"), (dbn_reader, "READ_BYTES"), (csv_reader, "BLOCK_ROWS")):
        monkeypatch.setattr(module, name, 333)
    symbols = ("OAK",) if form == "lobster" else ("OAK", "ELM", "BRK.A")
    day = random_day(len(form), 800, symbols, is_fifo=is_fifo)
    imported = Imported(tmp_path, ENCODERS[form](day))
    assert imported.report["format"] == form.split(maxsplit=1)[0]
    assert imported.trades == [(at, symbol, Decimal(cents) / 100, size) for at, symbol, cents, size in day.trades]
    assert imported.makers == [message.order for message in day.messages if message.kind == "execute"]
    in_order = list if is_fifo else sorted
    for symbol in symbols:
        for side in (BUY, SELL):
            expected = [(each.order, Decimal(each.price) / 100, each.quantity) for each in day.queue(symbol, side)]
            assert in_order(imported.orders(side, symbol)) == in_order(expected)
    findings = imported.findings
    assert findings.pop("hidden_trade") == sum(message.kind == "hidden" for message in day.messages)
    assert set(findings) == (set() if is_fifo else {"other_order_first"})
    assert imported.report["executions_reproduced"] == len(day.trades) - findings.get("other_order_first", 0)
    assert imported.report["executed_quantity"] == sum(trade[3] for trade in day.trades)


@pytest.mark.parametrize("form", ["itch", "dbn 3", "csv"])
def test_symbols_can_be_selected(tmp_path: Path, form: str):
    day = random_day(1, 200, ("OAK", "ELM", "ASH"))
    imported = Imported(tmp_path, ENCODERS[form](day), "--symbol", "ELM")
    assert [trade[0] for trade in imported.trades] == [trade[0] for trade in day.trades if trade[1] == "ELM"]
    assert [terms["symbol"] for terms in imported.report["instruments"]] == ["ELM"]
    assert imported.findings["other_symbols"] > 100
    assert "has no symbol elm" in refusal(tmp_path, ENCODERS[form](day), "--symbol", "elm")


def test_stale_lobster_orders_do_not_trade(tmp_path: Path):
    lines = "1,1,1,5,1000000,1", "2,1,2,5,1010000,1", "3,1,3,5,1020000,1", "4,1,4,5,1020000,-1", "5,4,1,2,1000000,1"
    imported = Imported(tmp_path, "\n".join([*lines, "6,7,0,0,-1,-1", "7,7,0,0,0,-1", "8,1,5,1,1,1", "9,7,0,0,1,-1"]))
    assert (imported.makers, imported.findings) == ([1], {"stale_order": 2})
    assert imported.orders(BUY) == [(1, 100, 3), (5, Decimal("0.0001"), 1)]


@pytest.mark.parametrize(
    ("name", "day"),
    [
        ("AAPL_2012-06-21_34200000_37800000_message_50.csv", "2012-06-21"),
        ("01302019.NASDAQ_ITCH50.gz", "2019-01-30"),
        ("20190530.BX_ITCH_50.gz", "2019-05-30"),
        ("S101819-v50.txt.gz", "2019-10-18"),
        ("AAPL_34200000_37800000.csv", "None"),
    ],
)
def test_the_date_is_inferred_from_common_file_names(name: str, day: str):
    assert str(date_in_name(name)) == day


def test_times_of_day_need_a_date_and_follow_daylight_saving_time(tmp_path: Path):
    line = "34200.000000001,1,1,5,100,1"
    assert "add --date YYYY-MM-DD" in refusal(tmp_path, line, name="messages.csv")
    assert "is in the future" in refusal(tmp_path, line, "--date", "2099-01-05")
    winter, london = ("--date", "2012-01-05"), ("--zone", "London")
    times = [Imported(tmp_path, line, *options).report["last_time_ns"] for options in ((), winter, london)]
    assert times == [seconds * 10**9 + 1 for seconds in (1_340_285_400, 1_325_773_800, 1_340_267_400)]


@pytest.mark.parametrize(
    ("content", "options", "message"),
    [
        (b"", (), "is empty"),
        (b"\xd4\xc3\xb2\xa1\2\0\4\0", (), "is a packet capture"),
        (bytes(range(256)), (), "ITCH 5.0 or DBN"),
        (b'{"hd": 1}', (), "is JSON"),
        (b"hello\n", (), "column for the time"),
        (b"5859400,200,5853300,18\n", (), "LOBSTER order book"),
        (b"time,id,side,price,size\n", (), "0 messages"),
        (b"1,1,1,5,100,1\n", ("--lot-size", "1"), "--lot-size does not apply"),
        (gzip.compress(as_lobster(random_day(1, 500)))[:-20], (), "truncated compressed file"),
        (as_itch(random_day(1, 50))[:-3], (), "within message 52"),
        (as_dbn(random_day(1, 1))[:-3], (), "within record 1"),
        (as_dbn(random_day(1, 1)) * 2, (), "DBN file after record 1"),
        (as_dbn(random_day(1, 1))[:100], (), "within its metadata"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_an_unusable_file_is_refused_with_the_cause(tmp_path: Path, content: bytes, options: tuple, message: str):
    assert message in refusal(tmp_path, content, *options)


def test_every_finding_can_be_saved_and_the_table_counts_them(tmp_path: Path):
    file = save(tmp_path, "1,1,1,5,100,1\n\n2,3,9,5,100,1\n3,5,0,7,150,1\n")
    table = output_of("journal", "import", file, tmp_path / "journal", "--findings", tmp_path / "findings")
    findings = [json.loads(line) for line in (tmp_path / "findings").read_text().splitlines()]
    expected = [("unknown_order", 3, "0.0100"), ("hidden_trade", 4, "0.0150")]
    assert [(each["finding"], each["message"], each["price"]) for each in findings] == expected
    assert "trades without a visible order 1 4" in " ".join(table.split())


def test_findings_that_cannot_be_written_leave_no_journal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    findings, open_path = tmp_path / "findings", Path.open

    def open_on_a_full_disk(path: Path, *arguments: Any, **options: Any) -> Any:
        file = open_path(path, *arguments, **options)
        if path == findings:
            with open_path(Path("/dev/full"), "w") as full:
                os.dup2(full.fileno(), file.fileno())
        return file

    monkeypatch.setattr(Path, "open", open_on_a_full_disk)
    message = refusal(tmp_path, "1,1,1,5,100,1\n2,3,9,5,100,1", "--findings", findings)
    assert "No space left" in message
    assert str(findings) in message


def test_an_existing_journal_is_kept_and_an_empty_directory_keeps_its_mode(tmp_path: Path):
    file, journal = save(tmp_path, "1,1,1,5,100,1"), tmp_path / "journal"
    journal.mkdir()
    journal.chmod(0o750)
    import_file(file, journal)
    assert (journal.stat().st_mode & 0o777, (journal / "meta.lmdb").stat().st_mode & 0o777) == (0o750, 0o640)
    assert "is not empty" in error_of("journal", "import", file, journal)
    output_of("journal", "verify", journal)


@pytest.fixture(scope="module")
def long_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    lines = (f"{34_200 + number},{3 - 2 * (number % 2)},{(number + 1) // 2},5,100,1\n" for number in range(1, 40_000))
    return save(tmp_path_factory.mktemp("long"), "".join(lines))


@pytest.mark.system
def test_a_node_continues_from_the_last_of_several_snapshots(
    tmp_path: Path, long_file: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 5_000)
    monkeypatch.setattr("seriatim.dataset.importing.numeric_text.BLOCK_CHARACTERS", 50_000)
    report = import_file(long_file, tmp_path / "journal")
    assert len(scan(tmp_path / "journal").snapshots) == report["snapshots"] >= 4
    assert json.loads(output_of("journal", "state", tmp_path / "journal", "--json"))["seq"] == report["commands"]
    with SupervisedNode(tmp_path / "journal") as node, Client(node.client_config()) as client:
        assert EventKind.FILLED in client.call(NewOrder(1, 1, Side.SELL, 5, 100))["kind"]


def test_the_snapshots_of_an_import_equal_those_of_a_replay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 100)
    monkeypatch.setattr(snapshot_store, "HISTORY_BYTES_PER_COMMAND", 10**6)
    monkeypatch.setattr(itch_reader, "READ_BYTES", 5_000)
    halt = itch("H", 3, OPEN_NS + 10**10, "8s1s5x", "ELM", "H")
    journal = Imported(tmp_path, as_itch(random_day(3, 4_800, ("OAK", "ELM"), is_fifo=False)) + halt).journal
    indices = list(scan(journal).snapshots)
    assert len(indices) > 2
    with JournalReader(journal) as reader, LedgerReplica() as replica:
        for block in reader:
            replica.apply(block.data)
            if block.index in indices:
                indices.remove(block.index)
                assert snapshot_path(journal, block.index).read_bytes() == replica.save(reader.meta.cluster_id)
    assert not indices


def test_a_lobster_zip_takes_its_symbol_from_the_message_file(tmp_path: Path):
    with zipfile.ZipFile(file := tmp_path / "LOBSTER_SampleFile_AMZN_10.zip", "w") as archive:
        archive.writestr("AMZN_2012-06-21_34200000_57600000_orderbook_10.csv", "100,5,99,5")
        archive.writestr("AMZN_2012-06-21_34200000_57600000_message_10.csv", "34200,1,1,5,100,1")
    report = import_file(file, tmp_path / "journal")
    assert (report["instruments"][0]["symbol"], report["first_time_ns"]) == ("AMZN", OPEN_NS)


def test_a_file_that_is_not_in_time_order_is_reported(tmp_path: Path):
    day = random_day(1, 20)
    day.messages[0] = day.messages[0]._replace(time_ns=OPEN_NS + 60 * 10**9)
    assert "up to 60 s late" in Imported(tmp_path, as_itch(day)).report["notes"][0]
    assert "line 3, column 'ts_recv'" in refusal(tmp_path, as_databento_csv(day, pretty=True))


@pytest.mark.parametrize(
    ("cells", "prices"),
    [
        (("500000", "1200000"), ("0.0005", "0.0012")),
        (("5510000000.0", "9.223372036854776e+18", "5.52e9"), ("5.51", "5.52")),
        (("999995.000000000", "1000000.000000000"), ("999995", "1000000")),
        (("999995", "1000000"), ("999995", "1000000")),
    ],
)
def test_all_prices_of_a_databento_csv_have_one_unit(tmp_path: Path, cells: tuple[str, ...], prices: tuple[str, ...]):
    rows = (f"{OPEN_NS},A,A,{cell},1,{order},OAK\n" for order, cell in enumerate(cells, 1))
    imported = Imported(tmp_path, "ts_event,action,side,price,size,order_id,symbol\n" + "".join(rows))
    assert [order[1] for order in imported.orders(SELL)] == list(map(Decimal, prices))


def test_an_interrupt_leaves_nothing_and_a_second_import_is_refused_meanwhile(tmp_path: Path, long_file: Path):
    def interrupt(_: float) -> None:
        assert "another import" in error_of("journal", "import", long_file, tmp_path / "journal")
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        import_in_python(long_file, tmp_path / "journal", on_progress=interrupt)
    assert not list(tmp_path.iterdir())


@pytest.mark.smoke
def test_a_killed_import_leaves_no_journal_and_can_be_repeated(tmp_path: Path, long_file: Path):
    huge_file = save(tmp_path, gzip.compress(b"1,3,1,5,100,1\n" * 100_000) * 1_000)
    with subprocess.Popen([*SERIATIM, "journal", "import", huge_file, tmp_path / "journal"]) as process:
        try:
            wait_for((tmp_path / ".journal.importing/meta.lmdb").exists)
        finally:
            process.kill()
    assert (process.returncode, (tmp_path / "journal").exists()) == (-signal.SIGKILL, False)
    assert import_file(long_file, tmp_path / "journal")["live_orders"] == 1
    assert not (tmp_path / ".journal.importing").exists()


@pytest.mark.system
@needs_data
def test_the_aapl_hour_has_the_exchanges_best_prices_at_a_quarter_past_ten(tmp_path: Path):
    report = import_file(AAPL, tmp_path / "aapl")
    left_out = [report["left_out"][name]["count"] for name in ("unknown_order", "execution_of_unknown_order")]
    assert (report["messages"], sum(left_out)) == (91_997, 84)
    source = JournalRange(tmp_path / "aapl")
    with source.replica_at(source.seq_at("10:15 New York")) as replica:
        best = [replica.levels(1, side, 1)[["quantity", "price"]].tolist() for side in (BUY, SELL)]
    assert best == [[(123, 5_860_200)], [(46, 5_861_900)]]


@pytest.mark.system
@needs_data
def test_the_samples_of_itch_and_dbn_are_read_whole(tmp_path: Path):
    report = import_file(DATA / "itch/ex20101224.TEST_ITCH_50.gz", tmp_path / "itch")
    counts = [report[name] for name in ("messages", "adds", "executions", "executed_quantity", "hidden_trades")]
    assert counts == [12_012, 5_000, 198, 61_798, 5_000]
    for version in ("v1", "v3"):
        report = import_file(DATA / f"dbn/test_data.mbo.{version}.dbn.zst", tmp_path / version)
        assert (report["cancels"], report["instruments"][0]["symbol"]) == (2, "ESH1")
