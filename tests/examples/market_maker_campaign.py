"""Runs `examples/market_maker.py` through simulated faults, as it is or with a planted bug.

python -m tests.examples.market_maker_campaign 1000
"""

import asyncio
import random
import sys
from collections import Counter
from decimal import Decimal
from pathlib import Path

from seriatim import AsyncClient, follow_async
from seriatim.engine import Accepted, AcceptedExtended, Cancelled, Filled, Instrument, NewOrder, Side, TimeInForce
from seriatim.simulator import SimulatedVenue

PROGRAM = Path(__file__).parents[2] / "examples" / "market_maker.py"
ORDER = "NewOrder(next(self.ids), INSTRUMENT, side, QUANTITY, price, post_only=True)"
SUBMIT, CANCEL = f"await self.client.submit({ORDER})", "await self.client.submit(MassCancel(INSTRUMENT))"
BUGS = {
    "resends after a timeout": {
        SUBMIT: f"""try:
                    await asyncio.wait_for(self.client.call({ORDER}), 0.25)
                except TimeoutError:
                    {SUBMIT}"""
    },
    "counts a fill twice after a reconnect": {
        "        async for event in self.client:": """        async def events():
            saved = self.client.last_event  # and never again
            async for event in self.client:
                if isinstance(event, engine.Cancelled) and event.reason == CancelReason.DISCONNECTED:
                    break
                yield event
            client = AsyncClient(session=self.client.session, last_event=saved)
            await client.connect()
            self.client = client
            self.is_stale.set()
            async for event in client:
                yield event

        async for event in events():"""
    },
    "misses that a disconnect cancelled its quotes": {"reason=CancelReason.DISCONNECTED": "reason=None"},
    "loses a fill while it waits for responses": {
        SUBMIT: f"""{SUBMIT}
            await asyncio.sleep(0.02)
            if self.client.answered < self.client.next_number - 1:
                await self.client.wait_all()"""
    },
    "opens a new session after a timeout": {
        CANCEL: """try:
                await asyncio.wait_for(self.client.call(MassCancel(INSTRUMENT)), 0.25)
            except TimeoutError:
                self.client = AsyncClient()
                await self.client.connect()"""
    },
    "gives up sooner than a failover ends": {
        "import AsyncClient,": "import AsyncClient, ClientConfig,",
        "AsyncClient()": "AsyncClient(ClientConfig(timeout_s=0.25, reconnect_s=0.25))",
    },
}
"""Replacements in the source. Each mutant is correct without faults."""
TRADES = 100


def load(bug=None):
    source, namespace = PROGRAM.read_text(), {"__name__": "market_maker"}
    for old, new in BUGS.get(bug, {}).items():
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    exec(compile(source, PROGRAM, "exec"), namespace)
    return namespace["main"]


class Oracle:
    """The maker's quotes and position according to the venue's log."""

    def __init__(self, taker):
        self.taker, self.quotes, self.position, self.last_price = taker, {}, 0, 10_000

    async def follow(self):
        async with follow_async(content="events") as log:
            async for item in log.objects():
                match event := item.event:
                    case Accepted() | AcceptedExtended() if event.session != self.taker:
                        assert event.side not in [side for side, _ in self.quotes.values()], "two quotes on one side"
                        self.quotes[event.order_id] = event.side, event.price
                    case Cancelled():
                        self.quotes.pop(event.order_id, None)
                    case Filled():
                        self.last_price = event.price
                        self.position += event.quantity if event.side == Side.SELL else -event.quantity
                        if not event.contra.leaves:
                            del self.quotes[event.contra.order_id]

    def check(self):
        mid = self.last_price - self.position // 10
        assert len(self.quotes) == 2, "a quote is missing"
        assert sorted(self.quotes.values()) == [(Side.BUY, mid - 5), (Side.SELL, mid + 5)], "the quotes are wrong"


async def trade_against(main, venue):
    async with AsyncClient() as taker:
        await taker.call(Instrument(1, "OAK", Decimal("0.01"), Decimal(1)))
        oracle = Oracle(taker.session)
        _, maker = asyncio.create_task(oracle.follow()), asyncio.create_task(main())
        for number in range(1, TRADES + 1):
            await asyncio.sleep(random.uniform(0, 0.2))
            side, price = random.choice([(Side.BUY, 20_000), (Side.SELL, 1)])
            ioc = TimeInForce.IMMEDIATE_OR_CANCEL
            await taker.submit(NewOrder(number, 1, side, random.randint(1, 10), price, time_in_force=ioc))
        venue.check()
        await asyncio.sleep(2)  # a snapshot of the feed may take over a second
        oracle.check()
        maker.cancel()
        await asyncio.sleep(6)
        assert not oracle.quotes, "a quote outlives the program"


def run_seed(main, seed, **options):
    """Return the run's statistics. Three seeds in four have a cluster."""
    with SimulatedVenue(seed, nodes=3 if seed % 4 else 1, timing="production", **options) as venue:
        venue.run_async(trade_against(main, venue))
        return venue.outcome


def failures(bug, seeds, **options):
    main = load(bug)
    for seed in range(seeds):
        try:
            run_seed(main, seed, **options)
        except AssertionError as error:
            yield seed, str(error)
        except Exception as error:
            yield seed, repr(error)


if __name__ == "__main__":
    for name in BUGS:
        found = dict(failures(name, 30))
        print(f"{name}: seeds {list(found)}, {dict(Counter(found.values()))}")
    found = list(failures(None, int(sys.argv[1])))
    print(f"the program itself: {len(found)} of {sys.argv[1]} seeds fail", *found, sep="\n")
    sys.exit(bool(found))
