"""Imports of stated trading hours, and of several files."""

import asyncio
import io
import json
import time
import tracemalloc
from collections.abc import Callable
from datetime import date, timedelta
from pathlib import Path
from typing import Any

import databento_dbn as dbn
import pytest

from seriatim import AsyncClient, backtest, open_journal
from seriatim.dataset.coverage import Coverage, Extent, coverage_of
from seriatim.dataset.importing.feed import ImportOptions
from seriatim.dataset.importing.importer import import_file
from seriatim.dataset.source import JournalRange
from seriatim.engine import NewOrder, Side, TimeInForce
from seriatim.errors import ConfigError
from tests.command_line import error_of, output_of
from tests.dataset.exchange_model import (
    OPEN_NS,
    as_csv,
    as_dbn,
    as_lobster,
    dbn_metadata,
    itch,
    itch_add,
    itch_messages,
    mbo,
    random_day,
)
from tests.dataset.imported import steps

SECOND_NS, HOUR_S, DAY_S = 10**9, 3_600, 86_400
IDS = {"OAK": [100, 101, 100], "ELM": [101, 100, 101]}
MBO, STATUS = dbn_metadata(IDS), dbn_metadata(IDS, schema=dbn.Schema.STATUS)
PHASES = "pre_open", "continuous", "halt", "closed"
HEADER = "time,symbol,id,action,side,price,quantity\n"
Files = dict[str, bytes | str]


def at(seconds: float) -> int:
    return OPEN_NS + round(seconds * SECOND_NS)


def record(seconds: float, fields: str, symbol: str = "OAK", **others: int) -> bytes:
    """An MBO record such as `A B 1 100 4`: action, side, order, cents and size."""
    action, side, *numbers = fields.split()
    instrument_id = IDS[symbol][int(seconds + 13.5 * HOUR_S) // DAY_S]
    return mbo(action, side, *map(int, numbers), **{"instrument_id": instrument_id, "ts_event": at(seconds), **others})


def status(seconds: float, action: str, flags: str = "~~", *, symbol: str = "OAK", **others: Any) -> bytes:
    """A status record. `flags` are `is_trading` and `is_quoting`."""
    states = {"Y": dbn.TriState.YES, "N": dbn.TriState.NO, "~": dbn.TriState.NOT_AVAILABLE}
    fields = {"ts_event": at(seconds), "ts_recv": at(seconds) + 500, **others}
    fields |= {
        "action": getattr(dbn.StatusAction, action),
        "is_trading": states[flags[0]],
        "is_quoting": states[flags[1]],
    }
    return bytes(dbn.StatusMsg(1, IDS[symbol][int(seconds + 13.5 * HOUR_S) // DAY_S], **fields))


def transcoded(content: bytes) -> bytes:
    """A DBN file in Databento's own CSV encoding."""
    transcoder = dbn.Transcoder(output := io.BytesIO(), dbn.Encoding.CSV, dbn.Compression.NONE, map_symbols=True)
    transcoder.write(content)
    transcoder.flush()
    return output.getvalue()


def save(folder: Path, files: Files) -> list[Path]:
    folder.mkdir(exist_ok=True)
    for name, content in files.items():
        (folder / name).write_bytes(content.encode() if isinstance(content, str) else content)
    return [folder / name for name in files]


def run(folder: Path, files: Files) -> dict[str, Any]:
    report = import_file(save(folder, files), folder / "journal")
    assert report["volume"]["file"] in (None, report["volume"]["journal"])
    assert report["other_messages"] >= 0
    return report


def story(folder: Path, symbol: str = "OAK") -> list[tuple[int, str]]:
    """The commands, with their times in whole seconds."""
    return [((time_ns - OPEN_NS) // SECOND_NS, step) for time_ns, step in steps(folder / "journal", symbol)]


def phases(folder: Path, symbol: str = "OAK") -> list[tuple[int, str]]:
    return [step for step in story(folder, symbol) if step[1] in PHASES]


def test_a_status_sets_the_phase_by_its_action_and_flags(tmp_path: Path):
    cme = [
        ("PRE_OPEN", "NY", "pre_open"),
        ("NEW_PRICE_INDICATION", "YY", "continuous"),
        ("NONE", "NN", None),
        ("PAUSE", "YY", "halt"),
        ("TRADING", "~~", "continuous"),
        ("NEW_PRICE_INDICATION", "~~", None),
        ("NOT_AVAILABLE_FOR_TRADING", "NN", "closed"),
        ("POST_CLOSE", "NY", None),
        ("HALT", "NN", None),
    ]
    nasdaq = [
        ("TRADING", "NN", None),
        ("SSR_CHANGE", "YY", None),
        ("PRE_OPEN", "YY", "continuous"),
        ("HALT", "NN", "halt"),
        ("QUOTING", "NY", "pre_open"),
        ("POST_CLOSE", "YY", "continuous"),
        ("CLOSE", "~~", "closed"),
        ("TRADING", "YY", "continuous"),
    ]
    cases = list(enumerate(cme + nasdaq, 1))
    regulatory = status(99, "NOT_AVAILABLE_FOR_TRADING", reason=dbn.StatusReason.REGULATORY)
    statuses = b"".join(status(second, action, flags) for second, (action, flags, _) in cases) + regulatory
    run(tmp_path, {"live": dbn_metadata(IDS, schema=None) + record(0, "A B 1 100 1") + statuses})
    assert phases(tmp_path) == [*((second, case[2]) for second, case in cases if case[2]), (99, "halt")]


@pytest.mark.parametrize("encodings", ["dbn dbn", "dbn csv", "csv dbn", "csv csv"])
def test_a_status_file_is_merged_by_time(tmp_path: Path, encodings: str):
    orders = [
        record(0, "A A 1 100 5"),
        *(record(10, each) for each in ("T B 0 100 1", "F A 1 100 1", "C A 1 100 1")),
        *(record(20, each) for each in ("A B 2 100 2", "A B 3 90 1")),
        record(25, "M B 3 91 1"),
        *(record(40, each) for each in ("T N 0 100 2", "F B 2 100 2", "F A 1 100 2", "C B 2 100 2", "C A 1 100 2")),
    ]
    statuses = [
        status(10, "CLOSE", "NN"),
        status(11, "CLOSE", "NN", symbol="ELM"),
        status(30, "PRE_OPEN", "NY"),
        status(40, "NEW_PRICE_INDICATION", "YY"),
        status(50, "CLOSE", "NN"),
    ]
    contents = MBO + b"".join(orders), STATUS + b"".join(statuses)
    pairs = zip(contents, encodings.split(), strict=True)
    first, second = (transcoded(content) if encoding == "csv" else content for content, encoding in pairs)
    report = run(tmp_path, {"status": second, "mbo": first})
    assert story(tmp_path) == [
        *((0, "new_order 1"), (10, "take 1"), (10, "closed")),
        *((20, step) for step in ("pre_open", "new_order 2", "new_order 3", "closed")),
        *((25, step) for step in ("pre_open", "replace_order 3", "closed")),
        (30, "pre_open"),
        *((40, step) for step in ("report_execution 2", "report_execution 1", "auction 2", "continuous")),
        (50, "closed"),
    ]
    assert (report["messages"], report["left_out"]["other_symbols"]["count"], report["warnings"]) == (17, 1, [])


def test_statuses_of_other_days_give_only_the_first_phase(tmp_path: Path):
    midnight_s = DAY_S - 13.5 * HOUR_S
    statuses = [
        *(status(0, "PRE_OPEN", "NY"), status(1, "TRADING", "YY"), status(2, "CLOSE", "NN")),
        *(status(DAY_S + 5, "TRADING", "YY"), status(2 * DAY_S, "CLOSE", "NN")),
    ]
    orders = MBO + record(DAY_S, "A A 1 100 5") + record(DAY_S + 9, "A A 2 100 5")
    report = run(tmp_path, {"mbo": orders, "status": STATUS + b"".join(statuses)})
    assert phases(tmp_path)[-2:] == [(DAY_S, "closed"), (DAY_S + 5, "continuous")]
    assert (report["left_out"]["other_days"]["count"], report["first_time_ns"]) == (3, at(DAY_S) + 499)
    repeated = status(midnight_s, "PRE_OPEN", "NY", ts_event=at(0), ts_recv=at(midnight_s))
    run(tmp_path / "repeated", {"mbo": MBO + record(midnight_s + 1, "A A 1 100 5"), "status": STATUS + repeated})
    assert phases(tmp_path / "repeated") == [(midnight_s, "pre_open")]


def test_trades_that_contradict_the_status_keep_their_volume(tmp_path: Path):
    trade = (record(2, each) for each in ("T B 0 100 3", "F A 1 100 3", "C A 1 100 3"))
    orders = MBO + record(0, "A A 1 100 5") + b"".join(trade) + record(3, "T N 0 99 1")
    report = run(tmp_path, {"mbo": orders, "status": STATUS + status(1, "CLOSE", "NN")})
    assert story(tmp_path)[1:] == [(1, "closed"), (2, "report_execution 1"), (2, "other 3"), (3, "hidden 1")]
    assert (report["volume"]["journal"], report["live_orders"]) == (4, 1)
    assert "1 of the trades are outside of the stated trading hours" in report["warnings"][0]


def system_event(seconds: int, code: str) -> bytes:
    return itch("S", 0, at(seconds), "1s", code)


def test_itch_system_hours_close_and_open_every_stock(tmp_path: Path):
    messages = [
        *(system_event(0, "O"), itch_add(1, at(1), 1, "B", 5, "OAK", 100), itch_add(2, at(1), 2, "B", 5, "ELM", 100)),
        *(system_event(2, "M"), system_event(3, "E"), itch_add(1, at(4), 3, "S", 5, "OAK", 100)),
        *(itch("H", 1, at(5), "8s1s5x", "OAK", "T"), itch("H", 2, at(5), "8s1s5x", "ELM", "H")),
        *(system_event(6, "S"), itch("D", 1, at(7), "Q", 3)),
    ]
    report = run(tmp_path, {"20120621.itch": b"".join(messages)})
    assert phases(tmp_path) == [(3, "closed"), (4, "pre_open"), (4, "closed"), (6, "pre_open"), (7, "continuous")]
    assert (phases(tmp_path, "ELM"), report["trades"]) == ([(3, "closed"), (6, "halt")], 0)


def test_itch_days_have_their_own_locates_ids_halts_and_match_numbers(tmp_path: Path):
    first = [
        *(itch_add(1, at(0), 1, "B", 5, "OAK", 100), itch_add(2, at(0), 2, "B", 5, "ELM", 100)),
        *(itch("E", 1, at(1), "QIQ", 1, 2, 77), itch("H", 2, at(2), "8s1s5x", "ELM", "H"), system_event(3, "E")),
    ]
    second = [
        *(itch("R", 1, at(0), "8s20x", "ELM"), itch("R", 2, at(0), "8s20x", "OAK"), system_event(1, "S")),
        *(itch_add(2, at(2), 1, "S", 5, "OAK", 90), itch("B", 2, at(3), "Q", 77)),
    ]
    report = run(tmp_path, {"a-20120622.itch": b"".join(second), "b-20120621.itch": b"".join(first)})
    night = [(3, "closed"), (3, "cancel_order 1"), (DAY_S + 1, "continuous")]
    assert story(tmp_path) == [(0, "new_order 1"), (1, "take 2"), *night, (DAY_S + 2, "new_order 1")]
    assert phases(tmp_path, "ELM") == [(2, "halt"), (3, "closed"), (DAY_S + 1, "continuous")]
    (example,) = report["left_out"]["broken_trade"]["examples"]
    assert (Path(example["file"]).name, example["message"]) == ("a-20120622.itch", 5)
    assert (report["messages"], len(report["instruments"]), report["differences"]) == (10, 2, {})


def test_each_lobster_day_has_its_own_book_and_order_book_file(tmp_path: Path):
    files = save(
        tmp_path,
        {
            "OAK_2012-06-21_message_1.csv": "34200,1,7,5,9000,1\n",
            "OAK_2012-06-21_orderbook_1.csv": "9100,3,9000,5\n",
            "OAK_2012-06-22_message_1.csv": "34200,1,7,5,9500,1\n34201,3,8,1,9400,1\n",
            "OAK_2012-06-23_message_1.csv": "34200,1,7,5,8000,1\n",
            "OAK_2012-06-23_orderbook_1.csv": "8100,3,8000,5\n",
        },
    )
    output = output_of("journal", "import", *reversed(files), tmp_path / "journal", "--findings", tmp_path / "found")
    held = 10**18
    assert story(tmp_path) == [
        *((0, step) for step in (f"new_order {held}", "new_order 7", "closed", "cancel_order 7")),
        *((0, f"cancel_order {held}"), (DAY_S, "continuous"), (DAY_S, "new_order 7")),
        *((DAY_S + 1, "closed"), (DAY_S + 1, "cancel_order 7")),
        *((2 * DAY_S, step) for step in ("pre_open", f"new_order {held}", "continuous", "new_order 7")),
    ]
    found = [json.loads(line) for line in (tmp_path / "found").read_text().splitlines()]
    expected = [(str(files[0]), 1), (str(files[2]), 2), (str(files[3]), 1)]
    assert [(each["file"], each["message"]) for each in found] == expected
    assert "OAK_2012-06-22_message_1.csv: without its order book file" in output
    assert coverage_of(JournalRange(tmp_path / "journal")) == Coverage(Extent.CHANGES, 1)


def pieces(kind: str) -> tuple[bytes, list[bytes]]:
    """A day's header and messages."""
    day = random_day(5, 300, ("OAK",) if kind == "lobster" else ("OAK", "ELM"))
    if kind == "itch":
        return b"", itch_messages(day)
    if kind == "dbn":
        content = as_dbn(day)
        start = 8 + int.from_bytes(content[4:8], "little")
        return content[:start], [content[index : index + 56] for index in range(start, len(content), 56)]
    if kind == "lobster":
        return b"", as_lobster(day).splitlines(keepends=True)
    header, *lines = (as_csv(day) if kind == "csv" else transcoded(as_dbn(day))).splitlines(keepends=True)
    return header, lines


@pytest.mark.parametrize("kind", ["lobster", "itch", "dbn", "databento-csv", "csv"])
def test_a_day_that_is_cut_anywhere_gives_the_same_journal(tmp_path: Path, kind: str):
    header, messages = pieces(kind)
    whole = run(tmp_path / "whole", {"OAK_2012-06-21": header + b"".join(messages)})
    parts = {f"OAK_2012-06-21.{at}": header + b"".join(messages[at : at + 13]) for at in range(0, len(messages), 13)}
    report = run(tmp_path / "parts", dict(sorted(parts.items())))
    assert (report.keys(), report["format"]) == (whole.keys(), kind)
    for name in ("outcome_hash", "commands", "messages", "applied", "other_messages", "volume", "instruments"):
        assert report[name] == whole[name]


def test_the_sizes_fit_all_files_and_orders_expire_across_them(tmp_path: Path):
    header = "time,id,action,side,price,quantity,tif\n"
    first = header + "14:00:00,1,add,buy,100,5,DAY\n14:00:01,,add,buy,99,5,GTC\n"
    second = header + "14:00:00,2,add,buy,98.25,0.5,GTC\n14:00:01,,add,buy,97,5,GTC\n"
    report = run(tmp_path, {"oak-2012-06-22.csv": second, "oak-2012-06-21.csv": first, "oak-empty.csv": header})
    assert report["instruments"] == [{"id": 1, "symbol": "OAK", "tick_size": "0.01", "lot_size": "0.1"}]
    assert (report["live_orders"], list(report["differences"])) == (3, ["stale_order"])
    assert "oak-empty.csv has no messages" in report["notes"]


def test_a_databento_book_carries_on_through_the_next_files_snapshot(tmp_path: Path):
    midnight_s = DAY_S - 13.5 * HOUR_S
    snapshot = {"flags": dbn.F_SNAPSHOT, "ts_event": at(0), "ts_recv": at(midnight_s)}
    second = [record(midnight_s, each, **snapshot) for each in ("R N 0 0 0", "A B 1 10000 5")]
    second.append(record(DAY_S, "A B 2 9999 1"))
    report = run(tmp_path, {"second": MBO + b"".join(second), "first": MBO + record(0, "A B 1 10000 5")})
    assert story(tmp_path) == [(0, "new_order 1"), (DAY_S, "new_order 2")]
    assert [(each["symbol"], each["tick_size"]) for each in report["instruments"]] == [("OAK", "0.01")]


@pytest.mark.parametrize("encode", [bytes, transcoded])
def test_each_contract_of_a_continuous_symbol_is_an_instrument(tmp_path: Path, encode: Callable[[bytes], bytes]):
    ids = {"ES.v.0": IDS["OAK"], "ELM": IDS["ELM"]}
    files: Files = {
        str(day): encode(
            dbn_metadata(ids)
            + record(day * DAY_S, f"A B {day + 1} {100 + day} 1")
            + record(day * DAY_S + 1, f"A B {day + 5} 100 1", "ELM")
        )
        for day in range(3)
    }
    files["status"] = encode(dbn_metadata(ids, schema=dbn.Schema.STATUS) + status(DAY_S + 5, "PRE_OPEN", "NY"))
    report = run(tmp_path, files)
    assert [each["symbol"] for each in report["instruments"]] == ["ES.v.0", "ELM", "ES.v.0~3"]
    first = [(0, "new_order 1"), (DAY_S, "halt"), (2 * DAY_S, "continuous"), (2 * DAY_S, "new_order 3")]
    assert story(tmp_path, "ES.v.0") == first
    assert story(tmp_path, "ES.v.0~3") == [(DAY_S, "new_order 2"), (DAY_S + 5, "pre_open"), (2 * DAY_S, "halt")]
    assert sum("ES.v.0 rolls to another contract" in note for note in report["notes"]) == 2
    assert report["messages"] == report["applied"] == 7


def test_a_continuous_symbol_without_ids_has_a_warning(tmp_path: Path):
    text = f"ts_event,action,side,price,size,order_id,symbol\n{at(0)},A,B,99.5,1,1,ES.c.0\n"
    assert "all contracts of ES.c.0 are one instrument" in run(tmp_path, {"mbo": text})["warnings"][0]


def csv_file(*seconds: int, symbol: str = "OAK") -> str:
    return HEADER + "".join(f"{at(each)},{symbol},{each + 1},add,buy,1,1\n" for each in seconds)


def test_a_symbol_may_be_in_one_file_only_and_the_trades_cover_all(tmp_path: Path):
    files = {"a": csv_file(0, symbol="ELM"), "b": csv_file(1, 3), "trades": f"time,price,size\n{at(2)},5,7\n"}
    *orders, trades = save(tmp_path, {**files})
    report = import_file(orders, tmp_path / "journal", ImportOptions(symbol=("OAK",), trades=trades))
    assert (report["messages"], report["left_out"]["other_symbols"]["count"], report["volume"]["journal"]) == (3, 1, 7)
    (example,) = report["differences"]["trade_not_reproduced"]["examples"]
    assert (example["file"], example["message"]) == (str(trades), 2)


def test_files_may_overlap_only_as_far_as_their_own_rows_are_out_of_order(tmp_path: Path):
    assert run(tmp_path, {"a": csv_file(0, 2, 1, 4), "b": csv_file(3, 5)})["live_orders"] == 6


@pytest.mark.parametrize(
    ("files", "problem"),
    [
        ({"a": csv_file(0, 2), "b": csv_file(1, 3)}, "/a and .*/b both cover"),
        ({"a": csv_file(0), "b": csv_file(0)}, "/a and .*/b both cover"),
        ({"a": csv_file(0, 2), "b": csv_file(1, symbol="ELM")}, "another symbol"),
        ({"a": csv_file(0), "b": MBO + record(1, "A B 1 1 1")}, "/a has the format csv, but .*/b has dbn"),
        ({"a": csv_file(0), "b": csv_file(1).replace("buy", "up")}, "/b, line 2"),
        ({"a": csv_file(0), "b": csv_file(1).replace("symbol", "note")}, "column for the symbol"),
        ({name: csv_file(len(name)).replace("symbol", "note") for name in ("a", "bb")}, "add --symbol"),
        ({"a": csv_file(0), "b": csv_file(2 * 10**9)}, "/b: message 2 is in the future"),
        ({"a": csv_file(0), "b": STATUS + status(0, "HALT")}, "/b has Databento's status records"),
        ({"a": transcoded(STATUS + status(0, "HALT"))}, "request the schema mbo"),
        ({"a": MBO + record(0, "A B 1 1 1"), "b": STATUS + status(0, "HALT", symbol="ELM")}, "/b has no status for"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_files_that_do_not_fit_together_are_refused_by_name(tmp_path: Path, files: Files, problem: str):
    with pytest.raises(ConfigError, match=problem):
        run(tmp_path, files)
    assert {path.name for path in tmp_path.iterdir()} == files.keys()


def test_a_forgotten_journal_or_a_repeated_file_harms_nothing(tmp_path: Path):
    files: Files = {"a": csv_file(0), "b": csv_file(1)}
    first, second = save(tmp_path, files)
    assert "end the command with a new directory" in error_of("journal", "import", first, second, code=2)
    assert "end the command with a new directory" in error_of("journal", "import", first, code=2)
    assert "is given twice" in error_of("journal", "import", first, second, first, tmp_path / "journal")
    with pytest.raises(ConfigError, match="name a new directory"):
        import_file([first], second)
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == files


def test_memory_does_not_grow_with_the_files(tmp_path: Path):
    """An ITCH file is read in a buffer of 1 MB, and its rows take 70 kB."""
    content = b"".join(itch_add(1, at(1), order, "B", 1, "OAK", 100) for order in range(1, 1_000))
    peaks = []
    for count in (6, 30):
        files = save(tmp_path, {f"{date(2012, 7, 1) + timedelta(day)}": content for day in range(count)})
        tracemalloc.start()
        try:
            assert import_file(files, tmp_path / f"journal-{count}")["live_orders"] == 999
            peaks.append(tracemalloc.get_traced_memory()[1])
        finally:
            tracemalloc.stop()
    assert peaks[1] < peaks[0] + 500_000


TWO_DAYS: dict[str, Files] = {
    "lobster": {
        "OAK_2012-06-21_message.csv": "34200,1,1,9,1010000,-1\n34260,1,2,9,1020000,-1\n",
        "OAK_2012-06-22_message.csv": "34200,1,1,9,900000,-1\n34260,1,2,9,1020000,-1\n",
    },
    "status": {
        "mbo": MBO + record(0, "A A 1 10100 9") + record(70, "A A 2 9000 9") + record(90, "A A 3 10201 9"),
        "status": STATUS + status(60, "CLOSE", "NN") + status(80, "TRADING", "YY"),
    },
}


@pytest.mark.parametrize(("kind", "open_s"), [("lobster", DAY_S), ("status", 80)])
def test_a_day_order_ends_at_the_close_and_a_gtc_order_fills_after_the_open(tmp_path: Path, kind: str, open_s: int):
    report = run(tmp_path, TWO_DAYS[kind])
    price = round(100 / float(report["instruments"][0]["tick_size"]))

    async def program() -> None:
        async with AsyncClient() as client:
            await asyncio.sleep((at(1) - time.time_ns()) / SECOND_NS)
            await client.call(NewOrder(101, 1, Side.BUY, 2, price, time_in_force=TimeInForce.DAY))
            await client.call(NewOrder(102, 1, Side.BUY, 3, price))
            async for _ in client:
                pass

    trades = backtest(open_journal(tmp_path / "journal"), program).journal.trades.to_arrow()
    assert (trades["buy_client_order_id"].to_pylist(), trades["quantity"].to_pylist()) == (["102"], [3])
    assert trades["time"].cast("int64").to_pylist() == [at(open_s)]


@pytest.mark.parametrize("states_hours", [True, False])
def test_a_long_pause_is_a_night_only_if_no_hours_are_stated(tmp_path: Path, states_hours: bool):
    orders = MBO + record(0, "A A 1 10100 9") + record(17 * HOUR_S, "A A 2 10201 9")
    report = run(tmp_path, {"mbo": orders} | ({"status": STATUS + status(0, "TRADING", "YY")} if states_hours else {}))
    assert any("no trading hours" in note for note in report["notes"]) != states_hours

    async def program() -> None:
        async with AsyncClient() as client:
            await asyncio.sleep(HOUR_S)
            await client.call(NewOrder(101, 1, Side.BUY, 2, 10_100))

    assert backtest(tmp_path / "journal", program).rejects == ({} if states_hours else {"wrong_phase": 1})


@pytest.mark.parametrize("delay_ns", [0, 1, 20_000])
def test_the_total_of_a_cross_may_follow_its_executions(tmp_path: Path, delay_ns: int):
    messages = itch_add(1, at(0), 1, "S", 9, "OAK", 110), itch_add(1, at(2), 2, "B", 9, "OAK", 100)
    messages += (itch("C", 1, at(3), "QIQ1sI", 2, 9, 7, "N", 100),)
    messages += (itch("Q", 1, at(3) + delay_ns, "Q8sIQ1s", 9, "OAK", 100, 7, "O"),)
    run(tmp_path, {"20120621.itch": b"".join(messages)})

    async def program() -> None:
        async with AsyncClient() as client:
            await client.call(NewOrder(101, 1, Side.BUY, 5, 100))

    assert backtest(tmp_path / "journal", program).fills["quantity"].to_pylist() == [5]
