"""Recognises a text file of price levels (market by price, L2), by its layout or else by its rows.

A level's row has the total quantity at a price. As an order it would give queues and fills that never existed.
"""

import re
import shlex
from collections.abc import Generator, Mapping
from contextlib import closing, suppress
from itertools import islice
from pathlib import Path

from seriatim.dataset.importing.csv_columns import COLUMN_NAMES
from seriatim.dataset.importing.csv_reader import CsvTable, Header, find_header, first_lines, name_key
from seriatim.dataset.importing.csv_values import MISSING, Numbers
from seriatim.dataset.importing.csv_words import EVENTS, SIDES
from seriatim.dataset.importing.level_evidence import LevelEvidence, Row, Verdict
from seriatim.dataset.importing.numeric_text import cells_of
from seriatim.errors import ConfigError

ROWS_MAX = 50_000
"""The rows that are examined: more than the opening snapshot of a deep book."""
NAMES = COLUMN_NAMES | {
    "action": [*COLUMN_NAMES["action"], "updatetype", "updateaction", "mdupdateaction"],
    "price": [*COLUMN_NAMES["price"], "pricelevel", "mdentrypx"],
    "quantity": [*COLUMN_NAMES["quantity"], "newquantity", "newsize", "vol", "mdentrysize"],
}
ORDER_FIELDS = {"status", "time_in_force", "post_only", "filled", "last_quantity", "maker_id"}
"""The fields that only an order has."""
BOOK_COLUMN = re.compile(r"(best|l\d+)?(bid|ask|offer)s?\d*(price|px|p)?s?\d*")
"""A column with one side's price, or with all its levels: `bid_px_00`, `asks[0].price`, `best_bid_price`, `bids`."""
BANDS = {"percentage", "depth", "notional"}
"""The columns of Binance's bookDepth."""
LEVEL_COLUMN = re.compile(
    r"(is)?snapshot|(first|last|final)?updateid|updatetype|(price|book)?level|depth|(num|n)?orders|(order)?count|checksum"
)
LEVEL_CHANNEL = re.compile(r"orderbookl2\d*|l2update|l2data|level2(batch)?|depthupdate|bookticker|mbp\d*")
JSON_LEVELS = re.compile(
    r'"(bids|asks|as|bs|a|b)"\s*:\s*\[|"(l2update|l2_data|bookTicker|best_?bid\w*|bid_px\w*)"|orderBookL2'
    r'|"feed"\s*:\s*"book"|"B"\s*:[^{}]*"A"\s*:'
)
JSON_ORDERS = re.compile(r'order_?id|"oid"|level3|"orders"\s*:\s*\[|,\s*"[0-9a-f-]{12,}"\s*\]', re.I)
SNAPSHOT_WORDS = {"snapshot", "snap", "partial"}
SET_WORDS = {"delta", "diff", "set", "l2update", "depthupdate"}
KINDS = {"add": "add", "modify": "set", "delete": "delete", "cancel": "delete", "clear": "clear", "execute": "trade"}


def holds_levels(path: Path, evidence: str, advice: str = "") -> ConfigError:
    """The error for a file of price levels."""
    advice = advice or "an import needs market-by-order (L3) data, with a row for each order"
    return ConfigError(f"{path} holds price levels, not orders ({evidence}): {advice}")


def check_not_levels(path: Path, chosen: Mapping[str, str]) -> str | None:
    """Raise ConfigError if a text file holds price levels. `chosen` has the values of `--column`.

    Returns a warning if its `id` overrules a guess.
    """
    lines = first_lines(path)
    if "\0" in "".join(lines):
        return None
    header = find_header(lines, NAMES, chosen)
    if not {"id", "side", "price", "quantity"} <= header.columns.keys() and (evidence := _by_layout(lines)):
        raise holds_levels(path, evidence)
    is_narrow = {"price", "quantity"} <= header.columns.keys() and not header.columns.keys() & ORDER_FIELDS
    if not is_narrow or not (verdict := _by_rows(path, header, chosen)):
        return None
    name = header.name_of("id")
    if name and not verdict.is_guess:
        raise holds_levels(path, verdict.text)
    if name and "id" in chosen:
        return f"{path.name} is read as orders, but may hold price levels ({verdict.text})"
    option = shlex.quote(f"id={name or 'NAME'}")
    raise holds_levels(path, verdict.text, f"import market-by-order (L3) data, or add --column {option} if it is")


def _by_layout(lines: list[str]) -> str | None:
    """The evidence of a file that lacks the columns of orders."""
    if JSON_ORDERS.search(text := "\n".join(lines)) and "{" in text:
        return None
    if JSON_LEVELS.search(text) and "{" in text:
        return "JSON messages of a book's levels"
    for line in lines:
        names = {name_key(re.sub(r"[][]", "", name)): name for name in cells_of(line)[0]}
        sides = {
            match[2] == "bid": name for key, name in reversed(names.items()) if (match := BOOK_COLUMN.fullmatch(key))
        }
        if len(sides) == 2:
            return f"its columns {sides[True]!r} and {sides[False]!r}"
        if names.keys() >= BANDS:
            return "its columns have the depth by distance from the price"
    return None


def _by_rows(path: Path, header: Header, chosen: Mapping[str, str]) -> Verdict | None:
    id_name = name_key(header.name_of("id"))
    columns = (name for name in header.names if LEVEL_COLUMN.fullmatch(name_key(name)))
    evidence = LevelEvidence(
        has_ids=bool(id_name),
        names_orders=bool(re.search("ord|oid", id_name)),
        hint=next((f"its column {name!r}" for name in columns), None),
    )
    # The reader of the format reports an invalid file.
    with suppress(ConfigError, ValueError), closing(_rows(CsvTable(path, NAMES, (), chosen), evidence)) as rows:
        for row in islice(rows, ROWS_MAX):
            if not evidence.add(row):
                return None
    return evidence.verdict()


def _rows(table: CsvTable, evidence: LevelEvidence) -> Generator[Row]:
    """Yield the rows, and pass on the words that only feeds of levels have."""
    numbers = Numbers(table.header.separator)
    for block in table.blocks():
        numbers.learn(block["price"] + block["quantity"])
        for cell in (block[index][0] for index in range(len(table.header.names))):
            if LEVEL_CHANNEL.fullmatch(name_key(cell)):
                evidence.channel = cell
        words = block.parse("action", name_key)
        if word := next((word for word in dict.fromkeys(words) if word in SNAPSHOT_WORDS | SET_WORDS), None):
            evidence.word = word
        columns = (
            block.parse("symbol", str),
            block.parse("time", str),
            block.parse("id", lambda cell: "" if cell.lower() in MISSING else cell),
            block.parse("action", _kind),
            block.parse("side", lambda cell: SIDES.get(cell.lower()) or SIDES.get(cell.lower().removesuffix("s"), 0)),
            block.parse("price", numbers.parse),
            block.parse("quantity", numbers.parse),
        )
        yield from map(Row._make, zip(*columns, strict=True))


def _kind(cell: str) -> str:
    word = name_key(cell)
    if word in SNAPSHOT_WORDS or word in SET_WORDS:
        return "snapshot" if word in SNAPSHOT_WORDS else "set"
    return "" if not word or word in SIDES.keys() - EVENTS.keys() else KINDS.get(EVENTS.get(word, ""), "other")
