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
        self.first_price, self.last_price, self.position, self.is_stale = 0, 0, 0, asyncio.Event()

    async def follow_trades(self) -> None:
        async for _ in self.feed:
            if self.feed.is_current and (day := self.feed.statistics(INSTRUMENT)):
                best = (int(level["price"]) for side in Side for level in self.feed.levels(INSTRUMENT, side, 1))
                self.first_price = self.first_price or next(best, FIRST_PRICE)  # until something trades
                if (price := day.last or self.first_price) != self.last_price:
                    self.last_price = price
                    self.is_stale.set()

    async def follow_fills(self) -> None:
        async for event in self.client:
            match event:
                case Filled(side=side, quantity=quantity) | TradeBusted(side=side, quantity=quantity):
                    self.position += quantity if (side == Side.BUY) == isinstance(event, Filled) else -quantity
                    self.is_stale.set()
                case engine.Cancelled(reason=CancelReason.DISCONNECTED):
                    self.is_stale.set()
                case engine.Rejected() | engine.EventsMissed() | engine.SessionClosed():
                    print(event, flush=True)

    async def quote(self) -> None:
        while await self.is_stale.wait():
            self.is_stale.clear()
            mid = self.last_price - self.position // QUANTITY
            await self.client.submit(MassCancel(INSTRUMENT))
            for side, price in (Side.BUY, mid - HALF_SPREAD), (Side.SELL, mid + HALF_SPREAD):
                await self.client.submit(NewOrder(next(self.ids), INSTRUMENT, side, QUANTITY, price, post_only=True))


async def main() -> None:
    async with AsyncClient() as client, AsyncReceiver() as feed, asyncio.TaskGroup() as tasks:
        await client.call(ConfigureSession(CancelOn.DISCONNECT))  # no quote outlives this program
        maker = MarketMaker(client, feed)
        for task in maker.follow_trades(), maker.follow_fills(), maker.quote():
            tasks.create_task(task)


if __name__ == "__main__":
    with suppress(KeyboardInterrupt):
        asyncio.run(main())
