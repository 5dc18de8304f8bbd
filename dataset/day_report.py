"""The end-of-day report: open, high, low, close, volume and VWAP of each instrument."""

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from decimal import Context, Decimal
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute

from seriatim.dataset._valid_trades import valid_trades
from seriatim.dataset.arrow import DIGITS
from seriatim.dataset.identity import instruments_at
from seriatim.dataset.source import JournalRange
from seriatim.dataset.state import JournalState
from seriatim.dataset.tables import DECIMALS_MAX, Table
from seriatim.dataset.times import SECOND_NS, parse_zone
from seriatim.engine.settings import Settings
from seriatim.errors import ConfigError, InvalidMoment, PositionGone

pc: Any = pyarrow.compute
"""`pyarrow.compute`, untyped because its functions are generated at import."""

_EXACT = Context(prec=100)
_LAST_ZONE = timezone(timedelta(hours=-12))
_DAY_IN_ALL_ZONES_S = 50 * 3_600
"""Time for which a date is current somewhere: from its start at UTC+14 to its end at UTC-12."""
_OFFSET_DECIMALS = 2
"""Decimal places beyond the tick size in the price of a reported trade, and in the VWAP."""
_PRICES = "open", "high", "low", "close"
_AGGREGATES = [
    ("row", "min"),
    ("row", "max"),
    ("row", "count"),
    ("price", "max"),
    ("price", "min"),
    ("quantity", "sum"),
    ("value", "sum"),
    ("reported_quantity", "sum"),
]


class _Bar(NamedTuple):
    open: Decimal
    high: Decimal
    low: Decimal
    close: Decimal
    volume: Decimal
    trades: int
    value: Decimal
    reported_volume: Decimal

    def followed_by(self, later: "_Bar") -> "_Bar":
        prices = self.open, max(self.high, later.high), min(self.low, later.low), later.close
        sums = _EXACT.add(self.value, later.value), _EXACT.add(self.reported_volume, later.reported_volume)
        return _Bar(*prices, _EXACT.add(self.volume, later.volume), self.trades + later.trades, *sums)

    def columns(self, decimals: int) -> dict[str, Any]:
        vwap = _EXACT.quantize(_EXACT.divide(self.value, self.volume), Decimal(1).scaleb(-decimals))
        return {**self._asdict(), "vwap": vwap}


def day_report(source: JournalRange, day: date | None = None, zone: tzinfo | None = None) -> pa.Table:
    """A row for each instrument that traded on `day` or was listed at its end, by symbol. Busted trades do not count.

    A day runs from midnight to midnight in `zone`, by default that of the instrument's calendar. The default day is
    that of the last command. Raises InvalidMoment for a day outside the journal, PositionGone if it was truncated, and
    ConfigError for a price or a volume of more than 38 digits.
    """
    settings = JournalState(source, source.last_seq).engine.settings()
    sizes = (size for each in settings.instruments for size in (each.terms.tick_size, each.terms.lot_size))
    decimals = max([0, *(-int(size.as_tuple().exponent) for size in sizes)])
    fine_decimals = min(decimals + _OFFSET_DECIMALS, DECIMALS_MAX)
    rows: list[dict[str, Any]] = []
    outside: list[str] = []
    by_zone = {zone: {each.terms.id for each in settings.instruments}} if zone else _ids_by_zone(source, day, settings)
    for day_zone, ids in by_zone.items():
        first, last = (
            datetime.fromtimestamp(ns // SECOND_NS, day_zone).date() for ns in (source.start_ns, source.end.time_ns)
        )
        if first <= (day or last) <= last:
            rows += (row for row in _rows(source, day or last, day_zone, fine_decimals) if row["instrument"] in ids)
        else:
            outside.append(f"from {first} to {last} in {day_zone}")
    if outside and len(outside) == len(by_zone):
        raise InvalidMoment(f"{source.folder} has no day {day}; it runs {outside[0]}")
    names = [("day", pa.date32()), ("zone", pa.string()), ("instrument", pa.uint32()), ("symbol", pa.string())]
    prices = (_EXACT.normalize(row[name]) for row in rows if row["trades"] for name in _PRICES)
    price_decimals = max([decimals, *(-int(price.as_tuple().exponent) for price in prices)])
    price, quantity, vwap = (pa.decimal128(DIGITS, places) for places in (price_decimals, decimals, fine_decimals))
    totals = ("volume", quantity), ("trades", pa.int64()), ("vwap", vwap), ("reported_volume", quantity)
    rows.sort(key=lambda row: (row["symbol"], row["instrument"]))
    return pa.Table.from_pylist(rows, pa.schema([*names, *((name, price) for name in _PRICES), *totals]))


def _ids_by_zone(source: JournalRange, day: date | None, latest: Settings) -> dict[tzinfo, set[int]]:
    """Group all ids by the zone that their instrument had on `day`, so that later changes do not alter its report."""
    table = latest.instrument_table()
    names = {each.terms.id: each.zone for each in latest.instruments}
    if len(shared := {calendar.zone for calendar in latest.calendars}) == 1:
        names |= dict.fromkeys(table.retired, shared.pop())  # fallback for ids not listed in any state below
    for settings in _settings_around(source, day, latest):
        listed = (each for each in settings.instruments if each.terms.id not in settings.retired)
        names |= {table.current(each.terms.id).id: each.zone for each in listed}
    zones = {name: parse_zone(name) for name in set(names.values())}
    groups: dict[tzinfo, set[int]] = {}
    for instrument in names:
        groups.setdefault(zones[names[table.current(instrument).id]], set()).add(instrument)
    return groups


def _settings_around(source: JournalRange, day: date | None, latest: Settings) -> Iterator[Settings]:
    """The settings at the end of `day` in the last time zone. A delisting removes an instrument's calendar, so this
    first yields settings from before each delisting since the start of `day` in the first time zone. Truncated moments
    are omitted.
    """
    last_s = source.end.time_ns // SECOND_NS
    end_s = last_s if day is None else min(last_s, int(datetime.combine(day, time.max, _LAST_ZONE).timestamp()))
    if end_s < source.start_ns // SECOND_NS:
        return
    end_seq = source.last_seq if end_s == last_s else source.seq_at(datetime.fromtimestamp(end_s + 1, UTC))
    if None in latest.retired.values():
        start_s = end_s - _DAY_IN_ALL_ZONES_S
        start = datetime.fromtimestamp(start_s, UTC) if start_s * SECOND_NS >= source.start_ns else None
        with suppress(PositionGone):
            yield from _settings_before_delistings(source.between(start).between(until=end_seq))
    with suppress(PositionGone):
        yield latest if end_s == last_s else JournalState(source, end_seq).engine.settings()


def _settings_before_delistings(source: JournalRange) -> Iterator[Settings]:
    """The settings before the first delisting, and before each one that follows a change of calendars or listings."""
    kinds = ["delist_instrument", "define_instrument", "define_funded_instrument", "assign_calendar", "set_calendar"]
    is_relevant, has_changed = pc.field("command").isin(kinds) & pc.field("reject_reason").is_null(), True
    for batch in Table(source, "commands").select("seq", "command", "reject_reason").batches():
        for row in pa.table(batch).filter(is_relevant).to_pylist():
            is_delisting = row["command"] == "delist_instrument"
            if is_delisting and has_changed:
                yield JournalState(source, row["seq"] - 1).engine.settings()
            has_changed = not is_delisting


def _rows(source: JournalRange, day: date, zone: tzinfo, decimals: int) -> Iterator[dict[str, Any]]:
    """The rows of all instruments, under the ids and symbols that they had at the end of the day."""
    start, end = (datetime.combine(day + timedelta(days), time(), zone).astimezone(UTC) for days in (0, 1))
    last_seq = source.between(end).first_seq - 1
    table = instruments_at(source, last_seq)
    bars: dict[int, _Bar] = {}
    for trades in valid_trades(source.between(start), last_seq, decimals):
        for instrument, bar in _bars(trades):
            current = table.current(instrument).id
            bars[current] = bars[current].followed_by(bar) if current in bars else bar
    for instrument, bar in bars.items():
        if bar.volume.adjusted() + decimals >= DIGITS:  # below this limit, the sum of the values fits its 256 bits too
            raise ConfigError(
                f"the volume of {table[instrument].symbol} has more than {DIGITS} digits with {decimals} decimal "
                "places; sum quantity::DOUBLE with `seriatim journal sql` instead"
            )
    untraded = {"volume": Decimal(0), "trades": 0, "reported_volume": Decimal(0)}
    for instrument in {*bars, *(terms.id for terms in table)}:
        values = bars[instrument].columns(decimals) if instrument in bars else untraded
        yield {"day": day, "zone": str(zone), "instrument": instrument, "symbol": table[instrument].symbol, **values}


def _bars(trades: pa.RecordBatch) -> Iterator[tuple[int, _Bar]]:
    """The bar of each id, in the order of their first trades."""
    price = trades["price"]
    factor = pa.decimal256(37, price.type.scale)  # Arrow refuses the type of a product of 38 digits each
    quantity = trades["quantity"].cast(factor, safe=False)  # a sum of 128 bits would wrap around without an error
    numbered = (
        pa.table(trades)
        .select(["instrument", "price"])
        .append_column("quantity", quantity)
        .append_column("row", pa.array(np.arange(len(trades))))
        .append_column("value", pc.multiply(price.cast(factor, safe=False), quantity))
        .append_column(
            "reported_quantity", pc.if_else(trades["reported"].is_valid(), quantity, pa.scalar(0, quantity.type))
        )
    )
    for totals in numbered.group_by("instrument").aggregate(_AGGREGATES).sort_by("row_min").to_pylist():
        first, last = (price[totals[name]].as_py() for name in ("row_min", "row_max"))
        prices = first, totals["price_max"], totals["price_min"], last
        sums = totals["value_sum"], totals["reported_quantity_sum"]
        yield totals["instrument"], _Bar(*prices, totals["quantity_sum"], totals["row_count"], *sums)
