"""Writes the small journals that backtests run on."""

import asyncio
from collections.abc import Iterable
from decimal import Decimal
from pathlib import Path
from typing import Any

from seriatim.engine import Command, Instrument, NewOrder, Side
from seriatim.schemas import Tick
from tests.dataset.written_venue import START_NS, WrittenVenue

OAK, ELM = Instrument(7, "OAK", Decimal(1), Decimal(1)), Instrument(9, "ELM", Decimal(1), Decimal(1))
Timed = Iterable[tuple[float, Command]]


def buy(cl_ord_id: int, quantity: int, price: int | None, **terms: Any) -> NewOrder:
    return NewOrder(cl_ord_id, OAK.id, Side.BUY, quantity, price, **terms)


def sell(cl_ord_id: int, quantity: int, price: int | None, **terms: Any) -> NewOrder:
    return NewOrder(cl_ord_id, OAK.id, Side.SELL, quantity, price, **terms)


def record(folder: Path, commands: Timed, end_s: float = 10) -> Path:
    """Write a journal in which one session sends commands, at seconds since the start."""
    with (venue := WrittenVenue(folder / "recorded")).epoch():
        venue.log_on(1)
        for time_s, command in [(0, OAK), *commands]:
            if pause_ns := START_NS + round(time_s * 1e9) - venue.time_ns:
                venue.end_block(pause_ns)
            venue.send(1, command)
        venue.end_block(START_NS + round(end_s * 1e9) - venue.time_ns)
        venue.send_bytes(0, Tick().encode())
    return venue.folder


async def idle() -> None:
    await asyncio.Event().wait()
