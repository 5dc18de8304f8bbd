"""An import neither invents nor drops an order silently: it applies a row as it is meant, counts it, or refuses."""

from decimal import Decimal
from pathlib import Path

import pytest

from tests.dataset.exchange_model import BUY, OPEN_NS, SELL, Day, Message, as_csv, as_dbn, as_itch, as_lobster
from tests.dataset.imported import Imported, refusal

EVENTS, STATES = "time,id,action,side,quantity,price", "time,id,status,side,quantity,price"
MBO = "ts_event,action,side,price,size,order_id,symbol"


@pytest.mark.parametrize(
    ("rows", "findings"),
    [
        (f"{STATES},type 1,1,NEW,buy,5,10,LIMIT 2,1,CANCELED,buy,5,10,LIMIT", {}),
        (f"{STATES},type 1,1,NEW,buy,5,10,STOP_LOSS_LIMIT", {"conditional_orders": 1}),
        (f"{STATES},type 1,1,NEW,buy,5,10,MARKET", {}),
        (f"{STATES},type 1,1,NEW,buy,5,10,LIMIT 2,1,OPEN,buy,5,10,LIMIT 3,1,REJECTED,,,,", {"no_change": 1}),
        (f"{EVENTS},status 1,1,add,buy,5,10,rejected", {"rejected_by_exchange": 1}),
        (f"{EVENTS},tif 1,1,add,buy,5,10,IOC 2,1,modify,buy,4,10,", {"unknown_order": 1}),
        (f"{STATES} 1,1,NEW,buy,5,10 2,1,PARTIALLY_FILLED_CANCELLED,buy,5,10", {}),
        (f"{STATES} 1,1,CANCELED,buy,5,10 1,1,NEW,buy,5,10", {"unknown_order": 1, "after_its_end": 1}),
        (f"{STATES} 1,1,FILLED,buy,5,10 1,1,NEW,buy,5,10", {"execution_of_unknown_order": 1, "after_its_end": 1}),
        (f"{STATES} 1,2,CANCELED,sell,5,10", {"unknown_order": 1}),
        (f"{EVENTS},tif 1,1,add,buy,5,10,DAY", {"stale_order": 1}),
        (f"{EVENTS},expire_time 1,1,add,buy,5,10,7", {"stale_order": 1}),
        (f"{EVENTS},note 1,1,add,buy,5,10, 2,1,delete 3,1,modify,buy,4,10,", {"unknown_order": 1}),
        (f"{EVENTS},note #1,1,add,buy,5,10,", {"comments": 1}),
    ],
)
def test_an_order_that_is_not_in_the_exchanges_book_does_not_trade(tmp_path: Path, rows: str, findings: dict):
    imported = Imported(tmp_path, rows.replace(" ", "\n") + "\n50000,2,new,sell,5,10,\n")
    assert (imported.trades, imported.orders(SELL), imported.findings) == ([], [(2, 10, 5)], findings)


@pytest.mark.parametrize(
    ("rows", "column", "option"),
    [
        ("time,id,side,price,size 1,1,buy,10,5", "id", "action="),
        ("time,order_id,trade_id,type,side,price,size 1,1,7,limit,buy,10,5", "trade_id", "action="),
        (f"{EVENTS},status 1,1,add,buy,5,10,cancelled", "status", "status="),
        (f"{STATES},type 1,1,,buy,5,10,LIMIT", "status", "status="),
        (f"{EVENTS},validity 1,1,add,buy,5,10,IOC", "validity", "time_in_force=validity"),
        (f"{EVENTS},is_ioc 1,1,add,buy,5,10,True", "is_ioc", "time_in_force=is_ioc"),
        (f"{EVENTS},stop_price 1,1,add,buy,5,10,12", "stop_price", "order_type="),
        (f"{EVENTS},filled 1,1,add,buy,5,10,False", "filled", "filled="),
        (f"{EVENTS},tif 1,1,add,buy,5,10,3", "tif", "time_in_force="),
        (f"{EVENTS},style 1,1,add,buy,5,NaN,market", "price", "order_type=style"),
        (f"{EVENTS},new_order_id 1,1,replace,buy,5,10,2", "new_order_id", "id=id"),
        (f"{STATES} 1,1,NEW,buy,5,10 2,1,PARTIALLY_FILLED,buy,2,10", "quantity", "last_quantity=quantity"),
        (f"{STATES},filled 1,1,NEW,buy,5,9,0 2,1,PARTIAL,,,,2 3,1,FILLED,,,,3", "filled", "last_quantity=filled"),
    ],
)
def test_an_uncertain_row_is_refused_with_the_option_that_settles_it(
    tmp_path: Path, rows: str, column: str, option: str
):
    message = refusal(tmp_path, text := rows.replace(" ", "\n"))
    assert f"column {column!r}" in message
    assert f"--column {option.partition('=')[0]}=" in message.replace("'", "")
    assert Imported(tmp_path, text, "--column", option).report["applied"] == rows.count(" ")


@pytest.mark.parametrize(
    "rows",
    [
        *(f"{EVENTS} 1,1,add,buy,5,99.90 2,2,add,sell,5{end}" for end in ("", " ", ",", ",10", ",99.9", ',"99.95')),
        f'{EVENTS},note 1,1,add,buy,5,9, 2,2,add,buy,5,9,"a 3,3,add,buy,5,9,"b" ',
        *(f"{MBO} {OPEN_NS},A,B,10,5,11,OAK {OPEN_NS},A,B,10,5,1{end}" for end in (" ", "2,OA")),
    ],
)
def test_a_cut_line_is_refused(tmp_path: Path, rows: str):
    assert "line 3" in refusal(tmp_path, rows.replace(" ", "\n"))


@pytest.mark.parametrize(
    "rows",
    [
        f"{EVENTS},new_size 1,1,add,buy,7,10,0 2,1,fill,buy,1,10,6 3,1,cancel,buy,1,10,5",
        f"{EVENTS},new_size,new_price 1,1,add,buy,7,10,, 2,1,modify,buy,7,10,5,0",
        f"{EVENTS},expire_time 1,1,add,buy,5,10,0.0 2,2,add,sell,5,11,never",
        f"{EVENTS},remaining 1,1,add,buy,5,10,5 2,2,add,buy,1,11,1 3,2,fill,buy,1,11,-2.7e-17",
        f"{EVENTS},orig_id,stop_price,ioc 1,1,add,buy,7,10,0,0.00,false 2,1,cancel,buy,2,10,0,,",
        f"{EVENTS},type,tif,status,stp 1,1,add,buy,5,10,equity,TimeInForce.GTC,ACK,cancel",
        "time,order_id,side,price,size,market_maker 1,1,buy,10,5,ELM",
        f"symbol,{EVENTS} ELM,1,2,add,buy,5,67000.50 OAK,2,1,add,buy,5,10",
        f"{EVENTS} 1,1,add,buy,7,10 2,1,cancel,buy,2,0",
    ],
)
def test_placeholders_and_unrelated_values_do_not_change_an_order(tmp_path: Path, rows: str):
    assert Imported(tmp_path, rows.replace(" ", "\n")).orders(BUY) == [(1, 10, 5)]


def test_a_crossing_order_that_is_rejected_later_does_not_trade(tmp_path: Path):
    imported = Imported(tmp_path, f"{STATES}\n1,1,NEW,buy,5,10\n2,2,NEW,sell,5,10\n3,2,REJECTED,sell,5,10\n")
    assert (imported.orders(BUY), imported.findings) == ([(1, 10, 5)], {"cancelled_on_entry": 1})


def test_a_trade_that_the_file_does_not_report_is_counted(tmp_path: Path):
    imported = Imported(tmp_path, f"{EVENTS}\n1,1,add,buy,5,10\n2,1,fill,,1,\n3,2,add,sell,4,10\n4,1,cancel,,4,\n")
    assert imported.findings == {"unconfirmed_trade": 1, "unknown_order": 1}


def test_rounded_fills_that_add_up_to_their_order_leave_nothing(tmp_path: Path):
    rows = "1,1,add,buy,25000,9", "1,2,add,buy,2.00000008,10", *["2,2,fill,,1.00000004,"] * 2, "3,3,add,buy,1e-8,8"
    imported = Imported(tmp_path, "\n".join([EVENTS, *rows]))
    assert imported.orders(BUY) == [(1, 9, 25_000), (3, 8, Decimal("1e-7"))]
    assert (sum(trade[3] for trade in imported.trades), imported.findings) == (
        Decimal("2.0000001"),
        {"rounded_quantity": 4},
    )


def day_of(*messages: tuple[str, int, int, int, int]) -> Day:
    return Day([Message(OPEN_NS + at * 10**9, kind, "OAK", *rest) for at, (kind, *rest) in enumerate(messages)])


@pytest.mark.parametrize("side", [BUY, SELL])
@pytest.mark.parametrize("encode", [as_csv, as_dbn, as_itch, as_lobster])
def test_one_missing_cancel_does_not_stop_later_trades(tmp_path: Path, encode, side: int):
    day = day_of(("add", 1, BUY, 1_100, 99), ("add", 2, side, 1_000, 9), *[("execute", 2, side, 1_000, 2)] * 3)
    imported = Imported(tmp_path, encode(day))
    assert [trade[2:] for trade in imported.trades] == [(10, 2)] * 3
    assert (imported.orders(BUY) + imported.orders(SELL), imported.findings["stale_order"]) == ([(2, 10, 3)], 1)
    assert imported.report["other_messages"] == (encode is as_itch)


def test_an_order_that_only_seemed_stale_is_restored(tmp_path: Path):
    orders = ("add", 1, BUY, 1_100, 5), ("add", 2, BUY, 1_000, 2)
    day = day_of(*orders, ("execute", 2, BUY, 1_000, 2), ("execute", 1, BUY, 1_100, 1))
    imported = Imported(tmp_path, as_itch(day))
    assert (imported.makers, imported.orders(BUY)) == ([2, 1], [(1, 11, 4)])
    assert imported.findings == {"stale_order": 1, "restored_order": 1}
