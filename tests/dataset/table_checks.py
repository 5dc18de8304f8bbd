"""Compares a journal's tables with those of `reference_tables`."""

from itertools import zip_longest
from pathlib import Path
from typing import Any

import pyarrow as pa

from seriatim import open_journal
from seriatim.dataset.tables import Table
from seriatim.engine import InstrumentTable
from tests.dataset.reference_tables import ReferenceTables, name
from tests.golden.journals import KEY


def rows_of(table: Table | pa.Table) -> list[dict[str, Any]]:
    """The rows without their null values, and with times as integers."""
    rows = table.to_arrow() if isinstance(table, Table) else table
    rows.validate(full=True)
    columns = [column.cast(pa.int64()) if pa.types.is_timestamp(column.type) else column for column in rows.columns]
    rows = pa.table(columns, rows.column_names)
    return [{column: value for column, value in row.items() if value is not None} for row in rows.to_pylist()]


def assert_same(actual: list[Any], expected: list[Any]) -> None:
    for actual_row, expected_row in zip_longest(actual, expected):
        assert actual_row == expected_row


def assert_matches_the_reference(folder: Path) -> ReferenceTables:
    journal, reference = open_journal(folder, key=KEY), ReferenceTables(folder)
    for table in ("order_events", "trades", "quotes"):
        assert_same(rows_of(getattr(journal, table)), getattr(reference, table))
    commands = [{column: value for column, value in row.items() if value is not None} for row in reference.commands]
    assert_same(rows_of(journal.commands.select(*reference.commands[0])), commands)
    owners = journal.sessions.select("session", "user", "session_name").to_arrow().to_pylist()
    assert owners == list(reference.owners.values())
    table = InstrumentTable((book.terms for book in reference.books.values()), reference.retired)
    assert [tuple(row.values()) for row in journal.instruments.to_arrow().to_pylist()] == [
        (
            id_,
            terms.symbol,
            terms.tick_size,
            terms.lot_size,
            name(book.phase),
            book.last and book.last * terms.tick_size,
            "amended" if reference.retired.get(id_) else "delisted" if id_ in reference.retired else "listed",
            reference.retired.get(id_),
            table.current(id_).id,
            table.current(id_).symbol,
        )
        for id_, book in sorted(reference.books.items())
        for terms in [book.terms]
    ]
    return reference
