"""Reads Databento's status records in its CSV encoding."""

from collections.abc import Iterator

import numpy as np

from seriatim.dataset.importing.csv_mbo import CsvMboFeed
from seriatim.dataset.importing.csv_reader import find_header, name_key
from seriatim.dataset.importing.status import NO, STATUS_RECORD, UNKNOWN, YES, as_mbo

REQUIRED = ("ts_event", "action", "is_trading")
INTEGERS = ("publisher_id", "instrument_id", "action", "reason")
COLUMN_NAMES = {field: (name_key(field),) for field in (*REQUIRED, *INTEGERS, "is_quoting", "ts_recv", "symbol")}
STATES = {"y": YES, "true": YES, "n": NO, "false": NO, "~": UNKNOWN, "": UNKNOWN}


def is_csv_status(lines: list[str]) -> bool:
    """True if a file's first lines have the columns of status records, and no price."""
    columns = find_header(lines, {**COLUMN_NAMES, "price": ("price",)}, {}).columns
    return set(REQUIRED) <= columns.keys() and "price" not in columns


class CsvStatusFeed(CsvMboFeed):
    """A CSV export of the schema `status`."""

    column_names, required = COLUMN_NAMES, REQUIRED

    def records(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        for block, statuses in self.blocks(STATUS_RECORD, INTEGERS):
            for field in ("is_trading", "is_quoting"):
                statuses[field] = block.parse(field, _state)
            yield as_mbo(statuses), np.array(block.lines)


def _state(cell: str) -> int:
    if cell.lower() not in STATES:
        raise ValueError("is not one of Y, N, ~")
    return STATES[cell.lower()]
