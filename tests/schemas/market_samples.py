"""A sample of each market data message, with the same values as schemas/rust/examples/parts/market.rs."""

from typing import Any

import seriatim.schemas as bus
from seriatim.schemas import Decimal, Message

_PREFIX: dict[str, Any] = {
    "seq": 1_000_001,
    "time": 1_340_285_400_004_241_176,
    "index": 2,
    "instrument": 7,
    "flags": bus.MarketFlags.END_OF_EVENT | bus.MarketFlags.AUCTION,
}

MARKET_SAMPLES: list[Message] = [
    bus.MarketPacket(feed=0x0123456789ABCDEF, first_number=1_000_001, instruments=3, count=24, body_length=1_344),
    bus.SnapshotPacket(
        feed=0x0123456789ABCDEF,
        next_number=1_000_001,
        instruments=3,
        instrument=7,
        piece=1,
        pieces=2,
        count=20,
        body_length=1_160,
    ),
    bus.MarketRequest(
        correlation_id=99,
        from_number=1_000_001,
        count=512,
        instrument=None,
        response_stream=-1001,
        protocol_version=1,
        kind=bus.MarketRequestKind.MESSAGES,
        response_channel="aeron:udp?endpoint=localhost:20121|alias=Zürich",
    ),
    bus.MarketRequestEnded(correlation_id=99, number=1_000_513, reason=bus.MarketRequestEnd.DONE),
    bus.FeedLag(lag=1_500_000, uptime=86_400_000_000_007),
    bus.InstrumentListed(
        **_PREFIX,
        symbol="AAPL",
        tick_size=Decimal(mantissa=5, exponent=-3),
        lot_size=Decimal(mantissa=-100, exponent=2),
    ),
    bus.OrderAdded(**_PREFIX, order_id=3, price=5_859_400, shown_qty=60, side=bus.Side.SELL),
    bus.OrderExecuted(**_PREFIX, order_id=3, trade_id=8, last_qty=40, shown_qty=20),
    bus.OrderReduced(**_PREFIX, order_id=3, shown_qty=10),
    bus.OrderReplaced(**_PREFIX, order_id=3, price=5_859_300, shown_qty=10, priority_kept=bus.Boolean.FALSE),
    bus.OrderRefreshed(
        **_PREFIX, order_id=3, price=5_859_300, shown_qty=10, side=bus.Side.BUY, priority_kept=bus.Boolean.TRUE
    ),
    bus.OrderDeleted(**_PREFIX, order_id=3),
    bus.LevelChanged(**_PREFIX, price=5_859_300, quantity=900, orders=4, side=bus.Side.BUY),
    bus.Traded(**_PREFIX, trade_id=8, price=5_859_400, quantity=40, aggressor=bus.OptionalSide.BOTH),
    bus.TradeBroken(**_PREFIX, trade_id=8, price=5_859_400, quantity=40),
    bus.MarketPhase(**_PREFIX, phase=bus.TradingPhase.CLOSING_AUCTION),
    bus.AuctionResult(**_PREFIX, price=5_859_400, volume=12_000),
    bus.Indicative(**_PREFIX, price=None, volume=0, surplus=-5),
    bus.Statistics(**_PREFIX, open=5_859_000, high=5_859_400, low=None, last=5_859_400, volume=12_040, trades=8),
]
