"""Reads the names of customers and the hashes of their keys, from arguments or a CSV file."""

import re
from pathlib import Path

from seriatim.dataset.importing.csv_reader import CellBlock, CsvTable, name_key
from seriatim.dataset.importing.numeric_text import SEPARATORS
from seriatim.engine.state.validation import is_customer_name
from seriatim.engine.values import key_hash_bytes
from seriatim.errors import ConfigError
from seriatim.sequencer.replica import USER_NAME_BYTES
from seriatim.tools.commands.admin.instrument_file import MARKED_TEXT, text_of

COLUMN_NAMES = {"customer": ("customer", "customerid"), "key_hash": ("keyhash", "hash")}
DAMAGE = {
    r"[+-]?\$?\d+([.,']\d+)+|[+-]?\d([.,]\d+)?e[+-]\d+": "a number that a spreadsheet has formatted",
    r"\d\d?/\d\d?/\d{2,4}|\d{4}-\d\d-\d\d|true|false": "a spreadsheet's date or Boolean",
    r"[(<\[]?(null|none|nan|n/?a|undefined)[)>\]]?|\(blank\)|\\N|-+|#+": "a missing value",
    f'=.*|.*["{SEPARATORS}].*': "a formula, or cells that were not split",
}
"""Patterns of valid names that are more likely the damage of an export, each with its cause."""


def customer_name(text: str) -> str:
    """Return a customer's name, in any spelling. Raises ValueError."""
    if text.startswith(("key:", "fix:")):
        return text
    name = text.removeprefix("user:")
    if not is_customer_name(name) or len(name) > USER_NAME_BYTES:
        raise ValueError(f"is not a customer's name of 1 to {USER_NAME_BYTES} ASCII characters without spaces")
    return name


def key_hash(text: str) -> str:
    """Return the hash of a key in lower case. Raises ValueError."""
    return key_hash_bytes(text).hex()


def read_customers(path: Path, *, has_keys: bool) -> list[tuple[str, str]]:
    """Read each row's customer, and its hash or "". Raises ConfigError with the line and column of an invalid cell."""
    columns = COLUMN_NAMES if has_keys else {"customer": COLUMN_NAMES["customer"]}
    rows = list[tuple[str, str]]()
    for block in CsvTable(path, columns, tuple(columns), is_strict=True).blocks():
        names = block.parse("customer", _name_in)
        _check_rows_are_data(block)
        rows += ((name, _hash_in(block, row) if has_keys else "") for row, name in enumerate(names))
    if not rows:
        raise ConfigError(f"{path} has no customer below its header")
    return rows


def _check_rows_are_data(block: CellBlock) -> None:
    """Raise ConfigError for a row that may be commented out, or be the real header below a title."""
    advice = "or begin the cell with ' if it is data"
    for column in range(len(block.table.header.names)):
        for row, cell in enumerate(block[column]):
            if column == 0 and cell.lstrip().startswith("#"):
                raise block.error(row, column, f"may begin a comment: remove the row, {advice}")
            if name_key(cell) in COLUMN_NAMES["customer"] and not MARKED_TEXT.fullmatch(cell):
                raise block.error(row, column, f"may be a second header: keep one header and no title, {advice}")


def _name_in(cell: str) -> str:
    if not MARKED_TEXT.fullmatch(cell):
        for pattern, cause in DAMAGE.items():
            if re.fullmatch(pattern, cell, re.IGNORECASE):
                raise ValueError(f"looks like {cause}: correct it, or begin the cell with ' if it is a name")
    return customer_name(text_of(cell))


def _hash_in(block: CellBlock, row: int) -> str:
    try:
        return key_hash(text_of(block["key_hash"][row].strip()))
    except ValueError as error:
        # `block.error` would quote the cell, which may be the key itself.
        raise ConfigError(f"{block.table.path}, line {block.lines[row]}: {error}") from None
