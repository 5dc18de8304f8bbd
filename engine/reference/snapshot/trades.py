"""The `FILL` section: the most recent trades, which can still be busted."""

from collections.abc import Iterator
from itertools import islice

from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.state.engine_state import EngineState, Trade
from seriatim.engine.state.limits import PRICE_MAX, PRICE_OFFSET_MAX, QUANTITY_MAX, TRADES_RETAINED
from seriatim.schemas import Side, TradeKind

# `struct` layouts.
PARTY = "QQII"
TRADE = PARTY + PARTY + "qqIB?"
REPORTED = "Bb"


def write(state: EngineState) -> bytes:
    """Serialise the trades, oldest first."""
    return b"".join(map(_trade, state.trades[-TRADES_RETAINED:]))


def _trade(trade: Trade) -> bytes:
    taker, maker = zip(trade.order_ids, trade.cl_ord_ids, trade.sessions, trade.accounts, strict=True)
    fields = pack(TRADE, *taker, *maker, trade.price, trade.quantity, trade.instrument, trade.side, trade.busted)
    return fields if trade.kind == TradeKind.MATCHED else fields + pack(REPORTED, trade.kind, trade.price_offset)


def read(reader: SectionReader, state: EngineState) -> None:
    """Read the trades. Their ids are derived from `last_trade_id` and `skipped_trade_ids`."""
    while reader.has_remaining:
        *parties, price, quantity, instrument, side, busted = reader.take(TRADE)
        order_ids, cl_ord_ids, sessions, accounts = zip(parties[:4], parties[4:], strict=True)
        kind, offset = TradeKind.MATCHED, 0
        if state.logic_version >= 8 and not any(parties):
            code, offset = reader.take(REPORTED)
            kind = reader.to_enum(TradeKind, code)
            reader.check(kind != TradeKind.MATCHED and abs(offset) <= PRICE_OFFSET_MAX, "an invalid reported trade")
        else:
            reader.check(all(1 <= each <= state.last_order_id for each in order_ids), "an order id never assigned")
        reader.check(1 <= price <= PRICE_MAX and 1 <= quantity <= QUANTITY_MAX, "a price or quantity out of range")
        reader.check(instrument in state.books, "an undefined instrument")
        terms = instrument, price, quantity, reader.to_enum(Side, side)
        state.trades.append(Trade(0, *terms, order_ids, cl_ord_ids, sessions, accounts, busted, kind, offset))
    trade_ids = list(islice(_trade_ids_descending(state), TRADES_RETAINED))
    reader.check(len(state.trades) == len(trade_ids), "the wrong number of retained trades")
    for trade, trade_id in zip(reversed(state.trades), trade_ids, strict=True):
        trade.trade_id = trade_id


def _trade_ids_descending(state: EngineState) -> Iterator[int]:
    last = state.last_trade_id
    for skipped in reversed(state.skipped_trade_ids):
        yield from range(last, skipped[-1], -1)
        last = skipped[0] - 1
    yield from range(last, 0, -1)
