"""The columns of a CSV file of orders, and the checks that no other column changes a row's meaning."""

import re
from collections.abc import Mapping
from itertools import compress
from pathlib import Path

import numpy as np

from seriatim.dataset.importing.csv_reader import CellBlock, CsvTable, find_header, first_lines, name_key
from seriatim.dataset.importing.csv_values import MISSING
from seriatim.dataset.importing.csv_words import FLAGS
from seriatim.errors import ConfigError

NAMES = {
    "time": "exchangetimestamp exchangetime tsevent eventtime transacttime microtimestamp timestamp time timens ts "
    "datetime seconds",
    "date": "date tradedate day",
    "id": "orderid ordid id order orderref orderreference orderno ordernumber oid clordid",
    "action": "action exectype executiontype event eventtype messagetype msgtype operation op kind type",
    "side": "side direction buysell bidask",
    "price": "price limitprice px orderprice",
    "quantity": "quantity size volume qty amount shares orderqty origqty sz remainingsize",
    "symbol": "symbol ticker instrument pair product productid stock sym instid",
    "status": "orderstatus ordstatus orderstate status state",
    "order_type": "ordertype ordtype type kind",
    "time_in_force": "timeinforce tif",
    "post_only": "postonly ispostonly execinst",
    "expire_time": "expiretime expiresat goodtilldate",
    "last_quantity": "lastquantity lastqty lastshares lastfilledqty lastexecutedqty lastexecutedquantity fillqty "
    "fillquantity fillsize fillsz execqty",
    "last_price": "lastpx lastfilledprice lastexecutedprice fillprice fillpx execprice",
    "filled": "cumqty cumexecqty cumulativefilledqty accfillsz executedqty executedquantity executed filledqty "
    "filledquantity filledsize filledamount filled volexec",
    "remaining": "leavesqty leavesquantity leaves remainingsize remainingqty remainingquantity remaining",
    "new_price": "newprice",
    "new_quantity": "newquantity newsize newqty",
    "maker_id": "makerorderid",
}
COLUMN_NAMES = {field: names.split() for field, names in NAMES.items()}
REQUIRED = ("time", "id", "side", "price", "quantity")
FILL_FIELDS = ("last_quantity", "filled", "remaining")

TRADE_COLUMN = re.compile(
    r"(aggr?|trd)?(trade|match|exec|execution|fill|deal)(id|no|number)|.*((?<!market)maker|taker|aggressor).*"
    r"|(buy|sell)(er)?orderid|fees?|commission|liquidity"
)
"""The names of columns that only a trade has."""
ID_CHANGE_COLUMN = re.compile(r"(new|orig|original|old|replaced)(order)?(id|ref)")
TRIGGER_COLUMN = re.compile(r"(stop|trigger)(price|px)")
NAME_COLUMN = re.compile(r"(account|trader|user|firm|broker|client)(id|name)?|mpid|(stp|selftrade).*")
"""The columns whose words say nothing about an order's state or terms."""
TELLTALE_WORDS = {
    "time_in_force": "ioc fok fak immediateorcancel fillorkill fillandkill",
    "status": "cancel canceled cancelled delete deleted rejected expired filled partiallyfilled executed",
    "order_type": "stop stoplimit stoploss stoplosslimit postonly limitmaker",
}
TELLTALES = {word: field for field, words in TELLTALE_WORDS.items() for word in words.split()}
"""The words which show that a row is not a plain new order, and the field that each belongs to."""
AS_ORDERS = "if every row is a new order, add --column action=; a file of trades belongs after --trades"


def open_orders(path: Path, chosen: Mapping[str, str]) -> CsvTable:
    """Open a file of orders. `chosen` has the values of `--column`."""
    if unknown := set(chosen) - set(NAMES):
        raise ConfigError(f"--column has no field {unknown.pop()!r}; the fields are {', '.join(NAMES)}")
    for name in filter(None, map(chosen.get, FILL_FIELDS)):  # the quantity column may have a second meaning in fills
        if "quantity" not in find_header(first_lines(path), COLUMN_NAMES, chosen).columns:
            chosen = {"quantity": name, **chosen}
    return CsvTable(path, COLUMN_NAMES, REQUIRED, chosen)


def check_are_orders(block: CellBlock, is_implied: np.ndarray) -> None:
    """Raise ConfigError if the rows that have neither an action nor a status may be trades."""
    table, header = block.table, block.table.header
    if "action" in table.chosen or not is_implied.any():
        return
    for index, name in enumerate(header.names):
        if TRADE_COLUMN.fullmatch(name_key(name)):
            block.refuse(is_implied & _has_value(block, index), index, f"suggests a trade: {AS_ORDERS}")
    if not header.columns.keys() & {"action", "order_type", "time_in_force"}:
        id_name, file_name = header.name_of("id"), table.path.name.lower()
        if re.search(r"trade(?!r)|fills|executions", file_name) or not (
            re.search("ord|oid", name_key(id_name)) or "order" in file_name
        ):
            raise ConfigError(
                f"{table.path} has no action column, so the rows with its column {id_name!r} may be orders or trades: "
                f"name one with --column action=NAME, or {AS_ORDERS}"
            )


def check_unread(block: CellBlock, is_add: np.ndarray, is_change: np.ndarray) -> None:
    """Raise ConfigError if a column that is not read says that a row is no plain new order, or changes an id."""
    header, chosen = block.table.header, block.table.chosen
    has_client_ids = name_key(header.name_of("id")) == "clordid"
    for index in header.unread:
        name, cells, key = header.names[index], block[index], name_key(header.names[index])
        if NAME_COLUMN.fullmatch(key):
            continue
        for cell in dict.fromkeys(compress(cells, is_add)):
            if (field := _telltale(key, cell)) and field not in chosen:
                options = f"read it with --column {f'{field}={name}'!r}, or ignore it with --column "
                options += repr(f"{field}={header.name_of(field)}")
                block.refuse(is_add & (np.array(cells) == cell), index, f"may change the row's meaning: {options}")
        if TRIGGER_COLUMN.fullmatch(key) and "order_type" not in (*header.columns, *chosen):
            advice = "name its type's column with --column order_type=NAME, or enter it with --column order_type="
            is_typed = np.array(block.parse("action", lambda cell: name_key(cell) in ("limit", "market")))
            block.refuse(is_add & ~is_typed & _is_nonzero(block, index), index, f"suggests a stop order: {advice}")
        if "id" not in chosen and (ID_CHANGE_COLUMN.fullmatch(key) or (has_client_ids and key == "origclordid")):
            differs = _is_nonzero(block, index) & (np.array(cells) != np.array(block["id"]))
            advice = "name a column that is the same in all rows of an order with --column id=NAME"
            block.refuse(is_change & differs, index, f"is a second id of the order: {advice}")


def _telltale(column: str, cell: str) -> str | None:
    """The field that a cell belongs to by its word, or as a set flag in a column such as `is_ioc`."""
    if (field := TELLTALES.get(column.removeprefix("is"))) and field != "status" and FLAGS.get(cell.strip().lower()):
        return field
    return None if cell[:1].isdigit() else TELLTALES.get(name_key(cell))


def _is_nonzero(block: CellBlock, index: int) -> np.ndarray:
    return _has_value(block, index) & [bool(cell.strip(" 0.,")) for cell in block[index]]


def _has_value(block: CellBlock, index: int) -> np.ndarray:
    return np.array([cell.strip().lower() not in MISSING for cell in block[index]])
