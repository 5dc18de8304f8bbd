"""A file of price levels is refused as such in every layout, and no file of orders is taken for one."""

import random
from collections import Counter
from collections.abc import Callable, Iterator
from io import BytesIO
from pathlib import Path
from typing import NamedTuple

import databento_dbn as dbn
import pytest

from seriatim.dataset.importing.price_levels import check_not_levels
from tests.dataset.exchange_model import BUY, OPEN_NS, SELL, as_csv, dbn_metadata, mbo, random_day, without_replaces
from tests.dataset.imported import Imported, refusal, save
from tests.dataset.order_histories import CONVENTIONS, History, as_lines

NAMED = "holds price levels, not orders"


class Change(NamedTuple):
    """A level's new size. `life` counts the levels that have appeared, and `rank` is 1 for the best."""

    number: int
    time: int
    action: str
    side: str
    price: float
    size: int
    life: int
    rank: int


def changes(seed: int, steps: int) -> Iterator[Change]:
    sizes, lives = {BUY: Counter[int](), SELL: Counter[int]()}, dict[int, int]()
    messages = (each for each in without_replaces(random_day(seed, steps)) if each.kind != "hidden")
    for number, each in enumerate(messages, 1):
        book, before = sizes[each.side], sizes[each.side][each.price]
        book[each.price] += each.quantity if each.kind == "add" else -each.quantity
        action = "insert" if not before else "update" if book[each.price] else "delete"
        life = lives[each.price] = lives[each.price] if before else number
        rank = 1 + sum(abs(price - 10_000) < abs(each.price - 10_000) for price in +book)
        side = "buy" if each.side == BUY else "sell"
        yield Change(number, each.time_ns, action, side, each.price / 100, book[each.price], life, rank)


NARROW = "time,action,side,price,size"
LAYOUTS: dict[str, tuple[str, Callable[[Change], tuple]]] = {
    "tardis": (
        "exchange,symbol,timestamp,local_timestamp,is_snapshot,side,price,amount",
        lambda it: ("deribit", "BTC", it.time, it.time, "false", *it[3:6]),
    ),
    "binance": (
        "symbol,timestamp,first_update_id,last_update_id,side,update_type,price,qty,pu",
        lambda it: ("BTC", it.time, it.number, it.number, "ba"[it.side == "sell"], "set", *it[4:6], 0),
    ),
    "coinbase": ("type,time,side,price,size", lambda it: ("l2update", it.time, *it[3:6])),
    "coinbase advanced": ("event_time,side,price_level,new_quantity", lambda it: (it.time, *it[3:6])),
    "kraken futures": ("feed,timestamp,side,price,qty,seq", lambda it: ("book", it.time, *it[3:6], it.number)),
    "sequence number": (f"id,{NARROW}", lambda it: it[:6]),
    "sequence number as order id": (f"order_id,{NARROW}", lambda it: it[:6]),
    "id of a message": (f"id,{NARROW}", lambda it: (it.number // 3, OPEN_NS + it.number // 3, *it[2:6])),
    "only updates": (f"id,{NARROW}", lambda it: (*it[:2], "update", *it[3:6])),
    "no action": ("order_id,time,side,price,size", lambda it: (*it[:2], *it[3:6])),
    "order id 0": (f"order_id,{NARROW}", lambda it: (0, *it[1:6])),
    "bitmex": (f"id,{NARROW}", lambda it: (8_800_000_000 - round(it.price * 100), *it[1:6])),
    "bitmex without prices": (
        f"id,{NARROW}",
        lambda it: (
            8_800_000_000 - round(it.price * 100),
            *it[1:4],
            it.price if it.action == "insert" else "",
            it.size,
        ),
    ),
    "bitmex with an id for each appearance": (f"id,{NARROW}", lambda it: (62_400_000_000 + it.life, *it[1:6])),
    "bybit": (f"order_id,{NARROW}", lambda it: (round(it.price * 10_000), *it[1:6])),
    "price as id": (f"order_id,{NARROW}", lambda it: (f"{it.side}-{it.price}", *it[1:6])),
    "level index": (f"id,{NARROW}", lambda it: (it.rank, *it[1:6])),
}


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_levels_of_a_random_day_are_named(tmp_path: Path, layout: str, seed: int):
    header, cells = LAYOUTS[layout]
    rows = (",".join(map(str, cells(each))) for each in changes(seed, 200))
    assert NAMED in refusal(tmp_path, "\n".join([header, *rows, ""]))


@pytest.mark.parametrize(
    "lines",
    [
        "symbol,timestamp,asks[0].price,asks[0].amount,bids[0].price,bids[0].amount BTC,1,101,5,100,6",
        "update_id,best_bid_price,best_bid_qty,best_ask_price,best_ask_qty,transaction_time 1,100.0,5,100.5,3,17",
        "timestamp,percentage,depth,notional 2024-01-01,-5,11.4,457.6",
        "time;BidPrice1;BidSize1;AskPrice1;AskSize1 1;99;5;101;5",
        'ts,bids,asks 1,"[[99,5]]","[[101,5]]"',
        "5859400,200,5853300,18",
        ",0,1,2,3 0,5859400,200,5853300,18",
        "time,side,level,price,size 1,bid,1,99,5 1,ask,1,101,5",
        "time,id,side,price,size 1,1,bid,99,5 1,2,bid,98,5 1,1,ask,101,5 1,2,ask,102,5",
        f"id,{NARROW} 71,1,partial,Buy,99,5 95,1,partial,Sell,101,5 71,2,update,Buy,99,6",
        f"table,id,{NARROW} orderBookL2,71,1,insert,Buy,99,5",
        '{"topic":"orderbook.1.BTCUSDT","type":"delta","data":{"b":[["27450.00","0.4"]],"a":[]}}',
        '{"channel":"book","type":"update","data":[{"bids":[{"price":105.2,"qty":0.25}],"asks":[]}]}',
        '[336,{"a":[["5541.3","2.5","1534614248.45"]]},"book-10","XBT/USD"]',
        '{"arg":{"channel":"books"},"action":"update","data":[{"asks":[["8476.98","415","0","13"]]}]}',
        '{"type":"l2update","product_id":"BTC-USD","changes":[["sell","51683.26","0"]]}',
        '{"u":400900217,"s":"BNBUSDT","b":"25.35","B":"31.21","a":"25.36","A":"40.66"}',
    ],
)
def test_a_few_lines_are_enough(tmp_path: Path, lines: str):
    assert NAMED in refusal(tmp_path, lines.replace(" ", "\n") + "\n")


def test_naming_a_column_as_the_id_does_not_make_orders(tmp_path: Path):
    header, cells = LAYOUTS["binance"]
    text = "\n".join([header, *(",".join(map(str, cells(each))) for each in changes(1, 100))])
    assert NAMED in refusal(tmp_path, text, "--format", "csv", "--column", "id=last_update_id", "--column", "action=")


@pytest.mark.parametrize("layout", ["sequence number as order id", "bitmex", "price as id", "level index"])
def test_a_guess_is_overruled_by_the_option_that_its_error_names(tmp_path: Path, layout: str):
    header, cells = LAYOUTS[layout]
    text = "".join(",".join(map(str, row)) + "\n" for row in [[header], *map(cells, changes(1, 200))])
    option = f"id={header.partition(',')[0]}"
    assert f"--column {option} " in refusal(tmp_path, text)
    assert "may hold price levels" in Imported(tmp_path, text, "--column", option).report["warnings"][0]


def test_databentos_levels_are_named_in_each_encoding(tmp_path: Path):
    fields = {"publisher_id": 1, "instrument_id": 100, "ts_event": OPEN_NS, "ts_recv": OPEN_NS, "price": 1, "size": 1}
    record = bytes(dbn.MBP1Msg(action=dbn.Action.ADD, side=dbn.Side.BID, depth=0, **fields))
    for schema in "mbp-1", "mbp-10", "tbbo", "bbo-1s", "cmbp-1", None:
        assert NAMED in refusal(tmp_path, dbn_metadata({"OAK": [100]}, schema=schema and dbn.Schema(schema)) + record)
    transcoder = dbn.Transcoder(text := BytesIO(), dbn.Encoding.CSV, dbn.Compression.NONE)
    transcoder.write(dbn_metadata({"OAK": [100]}, schema=dbn.Schema.MBP_1) + record)
    transcoder.flush()
    assert NAMED in refusal(tmp_path, text.getvalue())
    top_of_book = mbo("A", "B", 0, 100, 5, flags=dbn.F_TOB) + mbo("T", "N", 0, 100, 5)
    assert NAMED in refusal(tmp_path, dbn_metadata({"OAK": [100]}) + top_of_book)


@pytest.mark.parametrize(
    "lines",
    [
        f"id,{NARROW} 1,1,add,buy,99,5 2,1,add,buy,98,5 3,1,add,buy,97,5 4,1,add,buy,96,5 2,2,delete,buy,98,5",
        f"id,{NARROW} 1,1,add,buy,99,5 1,2,delete,buy,99,5 1,3,add,sell,101,5 1,4,delete,sell,101,5 1,5,add,buy,99,5",
        f"id,{NARROW} 9,1,add,buy,99,5 3,2,delete,buy,99,2 10,3,add,buy,99,5 4,4,delete,buy,99,1",
        f"id,{NARROW} 7,1,add,buy,99,5 7,1,delete,buy,99,5 8,2,add,buy,99,5 8,2,delete,buy,99,5",
        f"id,{NARROW} 8,1,add,buy,99,1 9,1,add,buy,98,1 3,2,delete,buy,99,1 4,3,delete,buy,98,1",
        f"id,{NARROW},best_bid,best_ask,level 1,1,add,buy,99,5,98,101,1 1,2,update,buy,99,4,99,101,1",
        f"order_id,{NARROW} 500100,1,add,buy,100,5 500110,2,add,buy,99,5 500120,3,add,buy,98,5",
        f"order_id,{NARROW} b-99,1,add,buy,99,5 b-98,1,add,buy,98,5 b-97,1,add,buy,97,5"
        + " b-97,2,cancel,buy,97,5 b-97,2,add,buy,97,5" * 9,
    ],
)
def test_orders_that_resemble_levels_are_imported(tmp_path: Path, lines: str):
    assert Imported(tmp_path, lines.replace(" ", "\n") + "\n").report["adds"] == lines.count("add")


@pytest.mark.parametrize(
    "lines",
    [
        "timestamp,side,price,amount 1,buy,99,5 2,sell,99,5",
        "ts_event,action,side,depth,price,size 1,T,A,0,99,5",
        '{"channel":"level3","data":[{"bids":[{"event":"add","order_id":"O1","limit_price":42,"order_qty":1}]}]}',
    ],
)
def test_other_unusable_files_are_not_called_levels(tmp_path: Path, lines: str):
    assert NAMED not in refusal(tmp_path, lines.replace(" ", "\n") + "\n")


@pytest.mark.parametrize("convention", [*CONVENTIONS, "events"])
def test_no_excerpt_of_a_file_of_orders_is_taken_for_levels(tmp_path: Path, convention: str):
    rng = random.Random(convention)
    for seed in range(3):
        day = as_csv(random_day(seed, 200)).decode().splitlines(keepends=True)
        header, *rows = day if convention == "events" else as_lines(History(rng, 200), convention)
        for _ in range(5):
            excerpt = rows[(start := rng.randrange(len(rows))) : start + rng.choice((5, 20, 200))]
            check_not_levels(save(tmp_path, "".join([header, *excerpt])), {})
