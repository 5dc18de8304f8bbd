"""Reads the names of customers and the hashes of their keys, from arguments or a CSV file."""

import re
from pathlib import Path

from seriatim.dataset.importing.csv_reader import CsvTable
from seriatim.engine.state.validation import is_customer_name
from seriatim.errors import ConfigError
from seriatim.sequencer.replica import USER_NAME_BYTES
from seriatim.tools.admin.instrument_file import check_unmarked, text_of

COLUMN_NAMES = {"customer": ("customer", "customerid"), "key_hash": ("keyhash", "hash")}


def customer_name(text: str) -> str:
    """Return a customer's name, which may be spelled `user:NAME`. Raises ValueError."""
    name = text.removeprefix("user:")
    if not is_customer_name(name) or len(name) > USER_NAME_BYTES:
        raise ValueError(f"is not a customer's name of 1 to {USER_NAME_BYTES} ASCII characters without spaces")
    return name


def key_hash(text: str) -> str:
    """Return the hash of a key in lower case. Raises ValueError."""
    if not re.fullmatch("[0-9a-fA-F]{64}", text) or not text.strip("0"):
        raise ValueError("is not the SHA-256 of a key, in 64 hex digits")
    return text.lower()


def read_customers(path: Path, *, has_keys: bool) -> list[tuple[str, str]]:
    """Read each row's customer, and its hash or "". Raises ConfigError with the line and column of an invalid cell."""
    table, rows = CsvTable(path, COLUMN_NAMES, tuple(COLUMN_NAMES)[: 1 + has_keys]), list[tuple[str, str]]()
    for block in table.blocks():
        if table.header.columns["customer"] == 0:
            block.parse("customer", check_unmarked)
        names = block.parse("customer", lambda cell: customer_name(text_of(cell)))
        hashes = block.parse("key_hash", lambda cell: key_hash(text_of(cell))) if has_keys else [""] * len(names)
        rows += zip(names, hashes, strict=True)
    if not rows:
        raise ConfigError(f"{path} has no customer below its header")
    return rows
