"""Parses the `FUND` section: assets, funded instruments, owners' rates, balances, sources and pending withdrawals."""

from collections.abc import Iterator
from decimal import Decimal
from typing import Any

from seriatim.engine.amounts import from_millionths, from_units
from seriatim.engine.commands import FundedInstrument
from seriatim.engine.funds import Balance, Funds, TransferSource
from seriatim.engine.funds_commands import Asset, SetFees, Withdraw
from seriatim.engine.reference.snapshot.instruments import TERMS
from seriatim.engine.reference.snapshot.packing import SectionReader
from seriatim.engine.state.timetable import name_of
from seriatim.engine.state.validation import instrument

# `struct` layouts. An amount is an i128 in 16 bytes.
ASSET = "16sB"
INSTRUMENT = TERMS + "16s16siii?"
RATES = "16s?Iii"
WALLET = "16sI16s"
BALANCE = WALLET + "16s16s"
SOURCE = "16sQ?Q"
WITHDRAWAL = "16sQ" + WALLET + "16s"


def entries(reader: SectionReader, layout: str) -> Iterator[tuple[Any, ...]]:
    """Read a count, and yield that many entries."""
    for _ in range(*reader.take("I")):
        yield reader.take(layout)


def _instruments(rows: tuple[tuple[Any, ...], ...]) -> tuple[FundedInstrument, ...]:
    return tuple(
        FundedInstrument(instrument(*terms), name_of(base), name_of(quote), *map(from_millionths, (maker, taker, cap)))
        for *terms, base, quote, maker, taker, cap, _ in rows
    )


def parse(reader: SectionReader) -> Funds:
    """Read the whole section, which needs no other."""
    decimals = dict(entries(reader, ASSET))

    def amount(asset: bytes, units: bytes) -> Decimal:
        reader.check(asset in decimals, "an undefined asset")
        return from_units(int.from_bytes(units, "little", signed=True), decimals[asset])

    assets = tuple(Asset(name_of(name), count) for name, count in decimals.items())
    rows = tuple(entries(reader, INSTRUMENT))
    instruments = _instruments(rows)
    fees = tuple(
        SetFees(from_millionths(maker), from_millionths(taker), number if has_instrument else None, name_of(owner))
        for owner, has_instrument, number, maker, taker in entries(reader, RATES)
    )
    balances = tuple(
        Balance(name_of(owner), account, name_of(asset), amount(asset, total), amount(asset, held))
        for owner, account, asset, total, held in entries(reader, BALANCE)
    )
    sources = tuple(
        TransferSource(name_of(name), last_number, restored_after if is_restored else None)
        for name, last_number, is_restored, restored_after in entries(reader, SOURCE)
    )
    withdrawals = tuple(
        Withdraw(name_of(source), number, name_of(owner), name_of(asset), amount(asset, units), account)
        for source, number, owner, account, asset, units in entries(reader, WITHDRAWAL)
    )
    reader.finish()
    retired = frozenset(number for number, *_, is_retired in rows if is_retired)
    return Funds(assets, instruments, fees, balances, sources, withdrawals, retired)
