"""CSV files with named columns are read in common dialects, or refused with the line and the cause."""

from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import open_journal
from tests.dataset.exchange_model import BUY, SELL
from tests.dataset.imported import Imported, refusal, save

HEADER = "time,id,action,side,price,quantity\n"
TIME, TIME_NS = "2012-06-21T13:30:00.25Z", 1_340_285_400_250_000_000
ROW = f"{TIME},7,add,buy,1234.5,0.00005\n"
PLAIN = HEADER + ROW

FORMS = {
    "semicolons and decimal commas": PLAIN.replace(",", ";").replace(".", ","),
    "grouped digits": PLAIN.replace("1234.5", '"$1,234.50"'),
    "grouped digits and decimal commas": PLAIN.replace(",", "\t").replace("1234.5", "1.234,5").replace("0.0", "0,0"),
    "an exponent and a float's error": PLAIN.replace("0.00005", "5e-05").replace("1234.5", "1234.5000000000002"),
    "UTF-16 with CRLF": PLAIN.replace("\n", "\r\n").encode("utf-16"),
    "a title, comments and blank rows": f"Orders, June\n\n{HEADER}# none yet\n,,,,,\n{ROW}{HEADER}\n",
    "other names and an index": f",Exchange Timestamp,Order-ID,Event,Direction,Price (USD),Size\n0,{ROW}",
    "no action": PLAIN.replace("id,action,", "order_id,").replace("add,", ""),
    "an id as a float": PLAIN.replace(",7,", ",7.0,"),
    "a date column": "date," + PLAIN.replace("2012-06-21T", "21.06.2012,"),
    **{
        text: PLAIN.replace(TIME, text)
        for text in (
            *("1340285400.25", "1340285400250", "1340285400250000", str(TIME_NS), "48600.25", "13:30:00.250"),
            *("2012-06-21 09:30:00.25-04:00", "6/21/2012 1:30:00.25 PM", "21 Jun 2012 13:30:00.25"),
            "20120621-13:30:00.250",
        )
    },
}


@pytest.mark.system
@pytest.mark.parametrize("form", FORMS)
def test_every_unambiguous_form_gives_the_same_order(tmp_path: Path, form: str):
    imported = Imported(tmp_path, FORMS[form])
    assert imported.orders(BUY) == [(7, Decimal("1234.5"), Decimal("0.00005"))]
    assert imported.report["last_time_ns"] == TIME_NS


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (PLAIN.replace(TIME, "01/02/2012 13:30"), "line 2, column 'time': '01/02/2012 13:30' has an ambiguous"),
        (PLAIN.replace(TIME, "1.34029E+12"), "significant digits"),
        (PLAIN.replace(TIME, "20120621133000"), "seconds after midnight"),
        (PLAIN.replace(",7,", ",2.00235E+15,"), "column 'id': '2.00235E+15'"),
        (f'{HEADER}{TIME},7,add,buy,"1,234",5', "'1,234' has an ambiguous separator"),
        (PLAIN + ROW.replace("1234.5", '"12,5"'), "line 3, column 'price': '12,5'"),
        (PLAIN.replace("1234.5", "1234,5"), "line 2: 7 cells"),
        (PLAIN.replace("1234.5", "33.3333333333333"), "too many digits"),
        (PLAIN.replace("buy", "0"), "'0' is not a side"),
        (PLAIN.replace("buy", ""), "for a new order"),
        (PLAIN.replace("add", "hold"), "'hold' is not an action"),
        (PLAIN.replace("0.00005", "-1"), "'-1' is negative"),
        (PLAIN.replace(",0.00005", ""), "column 'quantity': '' is missing"),
        (PLAIN + ROW.replace("13:30", "13:29"), "line 3, column 'time': '2012-06-21T13:29:00.25Z' is before"),
        (PLAIN.replace("action", "price"), "two columns named 'price'"),
        (PLAIN.replace("price", "cost"), "column for the price"),
    ],
    ids=lambda value: "" if "\n" in value else value,
)
def test_an_ambiguous_or_invalid_cell_is_named(tmp_path: Path, content: str, message: str):
    assert message in refusal(tmp_path, content)


def test_options_choose_columns_sizes_and_the_zone_or_are_refused(tmp_path: Path):
    content = PLAIN.replace("price", "cost").replace(TIME, "2012-06-21 09:30:00.25")
    options = "--column", "price=Cost", "--zone", "New York", "--symbol", "BTC/USD", "--lot-size", "1e-8"
    report = Imported(tmp_path, content, *options, "--tick-size", "0.50").report
    assert report["instruments"] == [{"id": 1, "symbol": "BTC/USD", "tick_size": "0.5", "lot_size": "0.00000001"}]
    assert report["last_time_ns"] == TIME_NS
    assert "tick size 1" in refusal(tmp_path, PLAIN, "--tick-size", "1")
    assert "omit --zone" in refusal(tmp_path, PLAIN, "--zone", "Tokyo")
    assert "omit --date" in refusal(tmp_path, content, *options, "--date", "2012-06-22")
    assert "has no column 'when'" in refusal(tmp_path, PLAIN, "--column", "time=when")


def test_arriving_orders_are_matched_once_and_compared_with_the_exchanges_trades(tmp_path: Path):
    """As Bitstamp reports it: each fill is a change of both orders, at the trade's price."""
    rows = [
        *("1,a,created,ask,10,2", "1,b,created,ask,11,3", "1,c,created,bid,0,9"),
        *("2,d,created,bid,10,1", "2,d,deleted,bid,10,1"),  # post-only
        *("3,e,created,bid,12,6", "3,e,changed,bid,10,4", "3,a,deleted,ask,10,0"),
        *("3,e,changed,bid,11,1", "3,b,deleted,ask,11,0", "4,f,created,bid,12,5"),
        *("5,g,created,ask,0,2", "5,g,deleted,ask,12,0", "5,f,changed,bid,12,3"),  # the exchange skips order e
    ]
    trades = "time,price,amount,buy_order_id,sell_order_id\n3,10,2,e,a\n3,11,3,e,b\n5,12,2,f,g\n"
    imported = Imported(tmp_path, HEADER + "\n".join(rows), "--trades", save(tmp_path, trades, "trades.csv"))
    assert [trade[2:] for trade in imported.trades] == [(10, 2), (11, 3), (12, 2)]
    assert ([order[1:] for order in imported.orders(BUY)], imported.orders(SELL)) == ([(12, 3), (12, 1)], [])
    assert imported.report["exchange_trades"] == {"trades": 3, "quantity": 7, "reproduced": 2}
    expected = {"trade_not_reproduced": 1, "trade_not_in_file": 2, "out_of_range": 1, "cancelled_on_entry": 1}
    assert imported.findings == expected


def test_a_partly_filled_order_can_move_in_a_file_that_does_not_report_fills(tmp_path: Path):
    imported = Imported(tmp_path, HEADER + "1,1,add,buy,10,10\n2,2,add,sell,10,4\n3,1,modify,buy,9,6")
    assert imported.orders(BUY) == [(1, 9, 6)]


def test_ids_may_count_from_0_or_be_missing(tmp_path: Path):
    rows = "1,0,add,buy,10,5", "2,,add,buy,9,1", "3,,add,buy,8,1", "4,0,execute,,,2", "5,0,delete,,,", "6,0,trade,,10,1"
    imported = Imported(tmp_path, HEADER + "\n".join(rows))
    assert [order[1:] for order in imported.orders(BUY)] == [(9, 1), (8, 1)]
    assert ([trade[2:] for trade in imported.trades], imported.findings) == ([(10, 2)], {"hidden_trade": 1})
    assert "not name an order" in refusal(tmp_path, HEADER + "1,,delete,,,")


def test_seconds_after_midnight_take_the_date_of_their_row(tmp_path: Path):
    content = f"date,{HEADER}2012-06-21,48600,1,add,buy,1,1\n2012-06-22,48600.25,2,add,buy,1,1"
    assert Imported(tmp_path, content).report["last_time_ns"] == TIME_NS + 86_400 * 10**9
    assert "'01/02/2012' has an ambiguous" in refusal(tmp_path, content.replace("2012-06-22", "01/02/2012"))


def test_order_ids_are_per_symbol_and_similar_symbols_are_reported(tmp_path: Path):
    rows = "OAK,1,1,add,buy,10,1", "oak,1,1,add,buy,10,1", "oak,2,2,add,sell,10,1"
    trades = save(tmp_path, "symbol,time,price,size,maker,taker\noak,2,10,1,1,2", "trades.csv")
    report = Imported(tmp_path, f"symbol,{HEADER}" + "\n".join(rows), "--trades", trades).report
    assert report["exchange_trades"]["reproduced"] == 1
    assert "'OAK' and 'oak' are separate instruments" in report["notes"]


def test_an_order_whose_id_is_text_is_found_by_that_text(tmp_path: Path):
    rows = [ROW.replace(",7,", f",{name},") for name in ("d50e-c984", "ac92-8c66")]
    imported = Imported(tmp_path, HEADER + "".join(rows) + rows[1].replace("add", "delete"))
    life = open_journal(imported.journal).order("ac92-8c66")
    assert (life.order_ids, life.events["kind"].to_pylist()) == ([2], ["accepted", "cancelled"])
