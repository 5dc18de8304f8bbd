"""The `FUND` and `SETL` sections: funds, and the records that only an engine needs."""

from collections import Counter
from collections.abc import Iterable
from decimal import Decimal
from typing import Any

from seriatim.engine.amounts import EXACT
from seriatim.engine.funds import EXTERNAL_OWNER, FEES_OWNER, Funds
from seriatim.engine.reference import funding, wallets
from seriatim.engine.reference.snapshot.funds_entries import (
    ASSET,
    BALANCE,
    INSTRUMENT,
    RATES,
    SOURCE,
    WITHDRAWAL,
    entries,
    parse,
)
from seriatim.engine.reference.snapshot.packing import SectionReader, pack, with_presence_flag
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.funds import Settlement, Source, Wallet
from seriatim.engine.state.limits import FEE_RATE_MAX, TRADES_RETAINED, TRANSFERS_RETAINED
from seriatim.engine.state.rejection import Rejection
from seriatim.engine.state.timetable import name_of
from seriatim.engine.state.validation import is_trader_name, is_user_name, sizes_of
from seriatim.schemas import RejectReason

# `struct` layouts.
RESULT = "QB"
SETTLEMENT = "Q16s16sii"
ORDER_OWNER = "Q16s"

NO_REASON = 255


def write(state: EngineState) -> bytes:
    """Serialise `FUND`."""
    funds, held = state.funds, wallets.holds(state, state.live.values())
    rates = ((owner, *with_presence_flag(number), *pair) for (owner, number), pair in funds.rates.items())
    sources = ((name, s.last_number, *with_presence_flag(s.restored_after)) for name, s in funds.sources.items())
    return (
        _list(ASSET, funds.assets.items())
        + _list(INSTRUMENT, (_instrument(state, number) for number in funds.instruments))
        + _list(RATES, rates)
        + _list(BALANCE, ((*wallet, _i128(total), _i128(held[wallet])) for wallet, total in funds.totals.items()))
        + _list(SOURCE, sources)
        + _list(WITHDRAWAL, ((*key, *wallet, _i128(units)) for key, (wallet, units) in funds.withdrawals.items()))
    )


def write_records(state: EngineState) -> bytes:
    """Serialise `SETL`."""
    results = (result for _, source in sorted(state.funds.sources.items()) for result in source.results)
    settlements = (
        (trade.trade_id, *trade.settlement.owners, *reversed(trade.settlement.rates))
        for trade in state.trades[-TRADES_RETAINED:]
        if trade.settlement and not trade.busted
    )
    funded = (order for order in state.live.values() if order.instrument in state.funds.instruments)
    owners = ((order.order_id, order.owner) for order in funded if order.owner != state.user(order.session))
    return (
        b"".join(pack(RESULT, digest, reason or NO_REASON) for digest, reason in results)
        + _list(SETTLEMENT, settlements)
        + _list(ORDER_OWNER, owners)
    )


def _instrument(state: EngineState, number: int) -> tuple[Any, ...]:
    terms, (base, quote, rates, cap) = state.books[number].terms, state.funds.instruments[number]
    tick, lot = sizes_of(terms)
    return number, terms.symbol, *tick, *lot, base, quote, *rates, cap, number in state.retired


def _list(layout: str, rows: Iterable[tuple[Any, ...]]) -> bytes:
    encoded = [[value.encode("latin-1") if isinstance(value, str) else value for value in row] for row in sorted(rows)]
    return pack("I", len(encoded)) + b"".join(pack(layout, *row) for row in encoded)


def _i128(units: int) -> bytes:
    return units.to_bytes(16, "little", signed=True)


def read(reader: SectionReader, state: EngineState) -> None:
    """Read `FUND`, after the instruments. Held amounts are ignored: saving the state again recounts them."""
    parsed = parse(reader)
    try:
        for asset in parsed.assets:
            funding.define_asset(state, 0, asset)
        for funded in parsed.instruments:
            state.funds.instruments[funded.terms.id] = funding.funding_of(funded)
            funding.check_funding(state, state.book(funded.terms.id).terms, funding.funding_of(funded))
    except Rejection as rejection:
        reader.check(False, f"an invalid asset or funded instrument: {rejection.reason.name}")
    for entry in parsed.fees:
        owner, rates = entry.owner or "", funding.rates_of(entry)
        is_listed = entry.instrument in (None, *state.funds.instruments) and entry.instrument not in state.retired
        is_valid = is_trader_name(owner) and is_listed and funding.are_valid_rates(rates, FEE_RATE_MAX)
        reader.check(is_valid, "invalid rates of an owner")
        state.funds.rates[owner, entry.instrument] = rates
    for source in parsed.sources:
        is_valid = is_user_name(source.name) and (source.restored_after or 1) <= source.last_number
        reader.check(is_valid and (source.restored_after is None) != bool(state.skipped_trade_ids), "an invalid source")
        state.funds.sources[source.name] = Source(source.last_number, source.restored_after)
    _read_wallets(reader, state, parsed)


def _read_wallets(reader: SectionReader, state: EngineState, parsed: Funds) -> None:
    funds, sums = state.funds, Counter[str]()

    def units(amount: Decimal, asset: str) -> int:
        return int(EXACT.scaleb(amount, funds.assets[asset]))

    for balance in parsed.balances:
        owner, account, asset = wallet = Wallet(balance.owner, balance.account, balance.asset)
        is_venue = owner in (FEES_OWNER, EXTERNAL_OWNER) and account == 0
        reader.check(is_trader_name(owner) or is_venue, "an invalid owner")
        reader.check(units(balance.available, asset) >= -funds.maximum(asset), "a balance out of range")
        funds.totals[wallet] = units(balance.total, asset)
        sums[asset] += funds.totals[wallet]
    reader.check(not any(sums.values()), "an asset whose balances do not sum to zero")
    for pending in parsed.withdrawals:
        wallet, amount = (
            Wallet(pending.owner, int(pending.account), pending.asset),
            units(pending.amount, pending.asset),
        )
        was_sent = 1 <= pending.number <= funds.sources.get(pending.source, Source()).last_number
        is_valid = was_sent and wallet in funds.totals and 0 < amount <= funds.maximum(pending.asset)
        reader.check(is_valid, "an invalid withdrawal")
        funds.withdrawals[pending.source, pending.number] = wallet, amount


def read_records(reader: SectionReader, state: EngineState) -> None:
    """Read `SETL`, after all other sections."""
    funds, used = state.funds, set[Wallet]()
    for source in funds.sources.values():
        for _ in range(min(source.last_number, TRANSFERS_RETAINED)):
            digest, code = reader.take(RESULT)
            source.results.append(
                (digest, RejectReason.NONE if code == NO_REASON else reader.to_enum(RejectReason, code))
            )
    trades = {trade.trade_id: trade for trade in state.trades if trade.instrument in funds.instruments}
    for trade_id, taker, maker, maker_rate, taker_rate in entries(reader, SETTLEMENT):
        in_range = 0 <= taker_rate <= FEE_RATE_MAX and -taker_rate <= maker_rate <= FEE_RATE_MAX
        reader.check(trade_id in trades and not trades[trade_id].kind and in_range, "an invalid settlement")
        trades[trade_id].settlement = Settlement((name_of(taker), name_of(maker)), (taker_rate, maker_rate))
        reader.check(is_trader_name(name_of(taker)) and is_trader_name(name_of(maker)), "an invalid owner")
    owners = {order_id: name_of(owner) for order_id, owner in entries(reader, ORDER_OWNER)}
    for order in state.live.values():
        if order.instrument in funds.instruments:
            order.owner = owners.get(order.order_id, state.user(order.session))
            paying, receiving = wallets.wallets_of(state, order)
            reader.check(wallets.hold(state, order) <= funds.maximum(paying.asset), "a hold out of range")
            used |= {paying, receiving}
    reader.check(used <= funds.totals.keys(), "an order without its wallets")
    reader.finish()
