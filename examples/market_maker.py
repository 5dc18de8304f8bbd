"""An asyncio market maker. It quotes around the last trade, and leans against its position. Ctrl-C ends it."""

import asyncio
from contextlib import suppress
from itertools import count

from seriatim import AsyncClient, engine
from seriatim.engine import ConfigureSession, Filled, MassCancel, NewOrder, Side, TradeBusted
from seriatim.marketdata import AsyncReceiver
from seriatim.schemas import CancelOn, CancelReason

INSTRUMENT, FIRST_PRICE, HALF_SPREAD, QUANTITY = 1, 10_000, 5, 10


class MarketMaker:
    def __init__(self, client: AsyncClient, feed: AsyncReceiver) -> None:
        self.client, self.feed, self.ids = client, feed, count(1)
        self.last_price, self.position, self.is_stale = FIRST_PRICE, 0, asyncio.Event()

    async def follow_trades(self) -> None:
        async for _ in self.feed:
            day = self.feed.statistics(INSTRUMENT)
            if self.feed.is_current and day and (price := day.last or FIRST_PRICE) != self.last_price:
                self.last_price = price
                self.is_stale.set()

    async def follow_fills(self) -> None:
        async for event in self.client:
            match event:
                case Filled(side=side, quantity=quantity) | TradeBusted(side=side, quantity=quantity):
                    bought = quantity if side == Side.BUY else -quantity
                    self.position += bought if isinstance(event, Filled) else -bought
                    self.is_stale.set()
                case engine.Cancelled(reason=CancelReason.DISCONNECTED):
                    self.is_stale.set()
                case engine.Rejected() | engine.EventsMissed() | engine.SessionClosed():
                    print(event, flush=True)

    async def quote(self) -> None:
        while True:
            self.is_stale.clear()
            mid = self.last_price - self.position // QUANTITY
            await self.client.submit(MassCancel(INSTRUMENT))
            for side, price in (Side.BUY, mid - HALF_SPREAD), (Side.SELL, mid + HALF_SPREAD):
                await self.client.submit(NewOrder(next(self.ids), INSTRUMENT, side, QUANTITY, price, post_only=True))
            await self.is_stale.wait()


async def main() -> None:
    async with AsyncClient() as client, AsyncReceiver() as feed, asyncio.TaskGroup() as tasks:
        await client.call(ConfigureSession(CancelOn.DISCONNECT))  # no quote outlives this program
        maker = MarketMaker(client, feed)
        for task in maker.follow_trades(), maker.follow_fills(), maker.quote():
            tasks.create_task(task)


if __name__ == "__main__":
    with suppress(KeyboardInterrupt):
        asyncio.run(main())
