"""Finds an instrument's ids. It has a new one after each amendment, and its symbol may pass to another instrument."""

from seriatim.dataset.source import JournalRange
from seriatim.engine import InstrumentTable


def instruments_at(source: JournalRange, seq: int) -> InstrumentTable:
    """The instruments after the command `seq`."""
    with source.replica_at(seq) as replica:
        return InstrumentTable.from_listings(replica.linked_listings())


def current_ids(table: InstrumentTable) -> dict[int, int]:
    """Map every id, listed or retired, to the latest id of its instrument."""
    return {each: table.current(each).id for each in (*table.retired, *(terms.id for terms in table))}


def holders_of(table: InstrumentTable, symbol: str) -> set[int]:
    """The latest id of the instrument that is listed under a symbol, or else of each one that once was."""
    ids = {terms.id for terms in table.history(symbol)}
    return ids - table.retired.keys() or {table.current(each).id for each in ids}
