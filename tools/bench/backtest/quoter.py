"""The benchmark's strategy: at fixed intervals, cancel both quotes and join the best bid and ask again."""

import asyncio
import time
from typing import NamedTuple

from seriatim.client import AsyncClient
from seriatim.engine import CancelOrder, Filled, NewOrder, Rejected, Side
from seriatim.marketdata import AsyncReceiver


class Plan(NamedTuple):
    """The parameters of both backtests. Round `n` sends the quotes `2n`, a bid, and `2n + 1`."""

    start_ns: int
    rounds: int
    lots: int
    interval_ns: int = 100_000_000
    latency_ns: int = 1_000_000
    """The one-way delay of commands, of their events, and of market data."""


class Quoter:
    """The tasks of the strategy. A quote's client order id is its number plus one."""

    def __init__(self, client: AsyncClient, feed: AsyncReceiver, instrument: int) -> None:
        self._client, self._feed, self._instrument = client, feed, instrument
        self._prices: dict[int, int] = {}
        """The price of each live quote, by client order id."""

    async def follow_feed(self) -> None:
        async for _ in self._feed:
            pass

    async def follow_fills(self) -> None:
        async for event in self._client:
            match event:
                case Filled(leaves=0) | Rejected():
                    self._prices.pop(event.cl_ord_id, None)

    async def quote(self, plan: Plan) -> None:
        for number in range(plan.rounds + 1):
            await asyncio.sleep((plan.start_ns + number * plan.interval_ns - time.time_ns()) / 1e9)
            previous, self._prices = self._prices, {}
            for cl_ord_id in previous:
                await self._client.submit(CancelOrder(cl_ord_id))
            for cl_ord_id, side in enumerate((Side.BUY, Side.SELL), 2 * number + 1):
                if number < plan.rounds and (price := self._best(side, previous.get(cl_ord_id - 2))) is not None:
                    self._prices[cl_ord_id] = price
                    order = NewOrder(cl_ord_id, self._instrument, side, plan.lots, price, post_only=True)
                    await self._client.submit(order)

    def _best(self, side: Side, own_price: int | None) -> int | None:
        """The best price of other traders: like a live feed, this one shows the program's own orders."""
        for price, _, orders in self._feed.levels(self._instrument, side, 2).tolist():
            if orders > 1 or price != own_price:
                return price
        return None


async def requote(instrument: int, plan: Plan) -> None:
    """Run the strategy until it is cancelled."""
    async with AsyncClient() as client, AsyncReceiver() as feed, asyncio.TaskGroup() as tasks:
        quoter = Quoter(client, feed, instrument)
        for task in quoter.follow_feed(), quoter.follow_fills(), quoter.quote(plan):
            tasks.create_task(task)
