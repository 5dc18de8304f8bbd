"""Holds, available funds, and the settlement of trades."""

from collections import Counter
from collections.abc import Iterable
from decimal import Decimal
from fractions import Fraction
from functools import lru_cache

from seriatim.engine.amounts import from_units
from seriatim.engine.commands import Instrument
from seriatim.engine.funds import EXTERNAL_OWNER, FEES_OWNER
from seriatim.engine.state.engine_state import EngineState, Trade
from seriatim.engine.state.funds import Rates, Settlement, Wallet
from seriatim.engine.state.limits import FORMER_WALLETS_MAX
from seriatim.engine.state.order import Order
from seriatim.engine.state.rejection import check
from seriatim.schemas import Liquidity, RejectReason, Side


@lru_cache(maxsize=256)
def whole_units(terms: Instrument, base_decimals: int, quote_decimals: int) -> tuple[int, int] | None:
    """Return a lot in base units and tick × lot in quote units, or None unless both are whole."""
    lot = Fraction(terms.lot_size) * 10**base_decimals
    value = Fraction(terms.tick_size) * Fraction(terms.lot_size) * 10**quote_decimals
    return (int(lot), int(value)) if lot.denominator == value.denominator == 1 else None


def _units(state: EngineState, instrument: int) -> tuple[int, int]:
    funding, decimals = state.funds.instruments[instrument], state.funds.assets
    units = whole_units(state.books[instrument].terms, decimals[funding.base], decimals[funding.quote])
    assert units is not None, "inexact sizes are rejected"
    return units


def _fee(value: int, rate: int) -> int:
    """Return the fee on a value, rounded toward zero."""
    return value * abs(rate) // 1_000_000 * (-1 if rate < 0 else 1)


def wallets_of(state: EngineState, order: Order) -> tuple[Wallet, Wallet]:
    """Return the wallet that a funded order pays from, and the one that it receives in."""
    funding = state.funds.instruments[order.instrument]
    base, quote = Wallet(order.owner, order.account, funding.base), Wallet(order.owner, order.account, funding.quote)
    return (quote, base) if order.side == Side.BUY else (base, quote)


def with_highest_fee(state: EngineState, instrument: int, cost: int) -> int:
    """Convert a cost in ticks × lots to quote units, and add the fee at the cap."""
    value = cost * _units(state, instrument)[1]
    return value + _fee(value, state.funds.instruments[instrument].cap)


def hold(state: EngineState, order: Order) -> int:
    """Return the amount that a funded order holds. A buy without a limit holds nothing."""
    if order.side == Side.SELL:
        return order.leaves * _units(state, order.instrument)[0]
    return with_highest_fee(state, order.instrument, (order.price or 0) * order.leaves)


def holds(state: EngineState, orders: Iterable[Order]) -> Counter[Wallet]:
    """Recount the holds of these orders and of all pending withdrawals."""
    held = Counter[Wallet]()
    for order in orders:
        if order.instrument in state.funds.instruments:
            held[wallets_of(state, order)[0]] += hold(state, order)
    for wallet, amount in state.funds.withdrawals.values():
        held[wallet] += amount
    return held


def available(state: EngineState, wallet: Wallet) -> int:
    """Return a wallet's total minus its holds; 0 if it does not exist."""
    orders = (order for order in state.live.values() if order.account == wallet.account and order.owner == wallet.owner)
    return state.funds.totals.get(wallet, 0) - holds(state, orders)[wallet]


def open_wallets(state: EngineState, *wallets: Wallet) -> None:
    """Open those of the wallets that do not exist, or reject the command. A full venue closes unused ones for them."""
    new = {wallet: 0 for wallet in wallets if wallet not in state.funds.totals}
    capacity = state.funds.wallets_max if state.logic_version >= 9 else FORMER_WALLETS_MAX
    if (excess := len(state.funds.totals) + len(new) - capacity) > 0:
        unused = sorted(_unused(state) - set(wallets)) if state.logic_version >= 9 else []
        check(excess <= len(unused), RejectReason.TOO_MANY_WALLETS)
        for wallet in unused[:excess]:
            del state.funds.totals[wallet]
    state.funds.totals |= new


def _unused(state: EngineState) -> set[Wallet]:
    funds = state.funds
    needed = {wallet for order in _funded_orders(state) for wallet in wallets_of(state, order)}
    needed |= {wallet for wallet, _ in funds.withdrawals.values()}
    empty = {wallet for wallet, total in funds.totals.items() if not total}
    return {wallet for wallet in empty - needed if wallet.owner not in (FEES_OWNER, EXTERNAL_OWNER)}


def _funded_orders(state: EngineState) -> list[Order]:
    return [order for order in state.live.values() if order.instrument in state.funds.instruments]


def uncovered_orders(state: EngineState) -> list[Order]:
    """Return the orders that do not fit their wallet's total after its withdrawals and its older covered orders."""
    held, uncovered = holds(state, ()), []
    for order in sorted(_funded_orders(state), key=lambda order: order.order_id):
        wallet, amount = wallets_of(state, order)[0], hold(state, order)
        if amount and held[wallet] + amount > state.funds.totals[wallet]:
            uncovered.append(order)
        else:
            held[wallet] += amount
    return uncovered


def _rates(state: EngineState, order: Order) -> Rates:
    funding, by_owner = state.funds.instruments[order.instrument], state.funds.rates
    rates = by_owner.get((order.owner, order.instrument)) or by_owner.get((order.owner, None)) or funding.rates
    return Rates(min(rates.maker, funding.cap), min(rates.taker, funding.cap))


def settle(state: EngineState, trade: Trade, parties: tuple[Order, Order], liquidity: Liquidity) -> None:
    """Move the assets and fees of a trade, if its instrument is funded."""
    if trade.instrument not in state.funds.instruments:
        return
    taker, maker = parties
    taker_rate, contra = _rates(state, taker).taker, _rates(state, maker)
    maker_rate = contra.taker if liquidity == Liquidity.AUCTION else max(contra.maker, -taker_rate)
    trade.settlement = Settlement((taker.owner, maker.owner), (taker_rate, maker_rate))
    for wallet, change in changes_of(state, trade).items():
        state.funds.totals[wallet] += change


def reverse(state: EngineState, trade: Trade) -> None:
    """Undo a trade's settlement, or reject the bust if a deficit would exceed the asset's maximum supply."""
    changes = changes_of(state, trade)
    for wallet, change in changes.items():
        check(available(state, wallet) - change >= -state.funds.maximum(wallet.asset), RejectReason.SUPPLY_EXCEEDED)
    open_wallets(state, *changes)
    for wallet, change in changes.items():
        state.funds.totals[wallet] -= change


def changes_of(state: EngineState, trade: Trade) -> Counter[Wallet]:
    """Return the net change that a trade makes to each wallet's total."""
    changes = Counter[Wallet]()
    if trade.settlement is None:
        return changes
    funding, (lot, tick_value) = state.funds.instruments[trade.instrument], _units(state, trade.instrument)
    value = trade.price * trade.quantity * tick_value
    signs = (1, -1) if trade.side == Side.BUY else (-1, 1)
    owners, rates = trade.settlement
    for owner, rate, account, sign in zip(owners, rates, trade.accounts, signs, strict=True):
        changes[Wallet(owner, account, funding.base)] += sign * trade.quantity * lot
        changes[Wallet(owner, account, funding.quote)] -= sign * value + _fee(value, rate)
        changes[Wallet(FEES_OWNER, 0, funding.quote)] += _fee(value, rate)
    return changes


def fees_of(state: EngineState, trade: Trade) -> tuple[Decimal | None, Decimal | None]:
    """Return the taker's and the maker's fee in whole assets, or None for both if the trade settled nothing."""
    if trade.settlement is None:
        return None, None
    value = trade.price * trade.quantity * _units(state, trade.instrument)[1]
    decimals = state.funds.assets[state.funds.instruments[trade.instrument].quote]
    taker, maker = (from_units(_fee(value, rate), decimals) for rate in trade.settlement.rates)
    return taker, maker
