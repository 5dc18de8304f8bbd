"""The simulated feed runs the production receiver, and fails as the real one does."""

import asyncio
import random
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Coroutine
from decimal import Decimal
from time import monotonic
from typing import Any

import numpy as np
import pytest

from seriatim import AsyncClient, ClientConfig
from seriatim.engine import CancelOrder, Engine, Instrument, MassCancel, NewOrder, ReplaceOrder, Side
from seriatim.errors import NoAnswer
from seriatim.marketdata import AsyncReceiver, Books, UpdateKind
from seriatim.simulator import SimulatedVenue
from seriatim.tools.drill.book_checker import digest_of_books, digest_of_engine
from tests.tiers import short_and_long
from tests.waiting import TIMEOUT_S

OAK = Instrument(1, "OAK", tick_size=Decimal("0.01"), lot_size=Decimal(1))
PATIENT = ClientConfig(timeout_s=TIMEOUT_S, reconnect_s=TIMEOUT_S)
FEED_FAULTS = "feed-loss", "feed-cut", "feed-gap"
AGE_MAX_S = 3.0
"""Current books lag by less than two seconds, beyond the first second by which a member trails its cluster."""
SEEDS = range(1, 31)


def run(program: Callable[[SimulatedVenue], Coroutine[Any, Any, Any]], seed: int = 1, **options: Any) -> Any:
    with SimulatedVenue(seed, timing="production", **{"nodes": 3, **options}) as venue:
        return venue.run_async(program(venue))


async def read(feed: AsyncReceiver, batches: list[np.ndarray] | None = None) -> None:
    async for updates in feed:
        if batches is not None:
            batches.append(updates)


class Trader:
    """Sends random orders, and keeps the digest of an engine's book after each."""

    def __init__(self, client: AsyncClient) -> None:
        self.client, self.engine = client, Engine()
        self.seqs, self.digests, self.times = [0], [digest_of_engine(self.engine, 1)], [0.0]

    async def call(self, command: Any) -> None:
        seq = int((await self.client.call(command))["seq"][-1])
        self.engine.apply(self.client.session, command)
        if (digest := digest_of_engine(self.engine, 1)) != self.digests[-1]:
            self.seqs.append(seq)
            self.digests.append(digest)
            self.times.append(monotonic())

    async def trade(self, seconds: float) -> None:
        end, number = monotonic() + seconds, 0
        while monotonic() < end:
            number, side, price = number + 1, random.choice([Side.BUY, Side.SELL]), random.randint(95, 105)
            commands = (
                NewOrder(number, 1, side, random.randint(1, 9), price + (-4 if side == Side.BUY else 4)),
                CancelOrder(random.randint(1, number)),
                ReplaceOrder(number, random.randint(1, number), random.randint(1, 9), price),
                NewOrder(number, 1, side, 60, 110 if side == Side.BUY else 90),  # its trades fill several packets
                MassCancel(1),
            )
            await self.call(random.choices(commands, (60, 10, 10, 3, 1))[0])
            await asyncio.sleep(random.uniform(0, 0.2))


async def compare_with_the_engine(venue: SimulatedVenue, **settings: Any) -> Counter[str]:
    """Check a receiver's books whenever they are current. Return the counts of what has happened."""
    samples: list[tuple[float, int, bytes]] = []

    async def sample() -> None:
        while True:
            state = feed.feed_state
            if feed.is_current and (state.is_consistent or not state.seq):
                samples.append((monotonic(), state.seq, digest_of_books(feed.books, 1)))
            counts["stale"] += not feed.is_current
            await asyncio.wait([reader := readers[0]], timeout=0.2)
            if reader.done():
                batches.append(reader.result())
                readers[0] = asyncio.ensure_future(anext(feed))

    async with AsyncClient(PATIENT) as client, AsyncReceiver(**settings) as feed:
        trader, counts, batches, readers = Trader(client), Counter[str](), [], [asyncio.ensure_future(anext(feed))]
        sampler = asyncio.create_task(sample())
        await trader.call(OAK)
        await trader.trade(12)
        venue.check()
        await asyncio.sleep(3)
        assert feed.is_current
        assert digest_of_books(feed.books, 1) == trader.digests[-1]
        sampler.cancel()
        readers[0].cancel()
    for time, seq, digest in samples:
        index = bisect_right(trader.seqs, seq)
        assert digest == trader.digests[index - 1], f"seed {venue.seed}, seq {seq}"
        assert index == len(trader.seqs) or time - trader.times[index] < AGE_MAX_S, f"seed {venue.seed}, seq {seq}"
    updates = np.concatenate(batches)
    is_snapshot = updates["kind"] == UpdateKind.SNAPSHOT
    assert (np.diff(updates["number"]) == 1)[~is_snapshot[1:] & ~is_snapshot[:-1]].all()
    counts.update(feed.feed_state.counts, samples=len(samples), requests=feed.requests_sent)
    return counts + Counter(venue.injected_faults.values())


@short_and_long("seeds", 6, 100)
@pytest.mark.parametrize("nodes", [1, 3])
def test_current_books_are_the_engines_despite_all_faults(nodes: int, seeds: int):
    counts = sum((run(compare_with_the_engine, seed, nodes=nodes) for seed in range(seeds)), Counter[str]())
    assert all(counts[name] for name in (*FEED_FAULTS, "crash", "stale", "requests", "skipped", "snapshots")), counts
    assert counts["gaps"] > counts["skipped"]
    assert (counts["wrong"], counts["malformed"], counts["samples"] > 50 * seeds) == (0, 0, True)


@pytest.mark.parametrize("settings", [{"asks": False}, {"gap_max": 0}])
def test_a_receivers_settings_apply(settings: dict[str, Any]):
    counts = run(lambda venue: compare_with_the_engine(venue, **settings), nodes=1, faults=("feed-loss",))
    assert counts["snapshots"] > 0
    assert (counts["requests"] > 0) == settings.get("asks", True)


def test_losses_and_cuts_are_recovered_by_requests_and_without_faults_there_are_none():
    counts = run(compare_with_the_engine, faults=("feed-loss", "feed-cut"))
    assert (counts["gaps"] > 0, counts["requests"] > 0, counts["snapshots"]) == (True, True, 0)
    counts = run(compare_with_the_engine, faults=())
    assert (counts["gaps"], counts["requests"], counts["snapshots"]) == (0, 0, 0)


def test_a_seed_repeats_the_feed_and_its_faults_can_be_left_out():
    async def program(venue: SimulatedVenue) -> tuple[Counter[str], dict[int, str], list[str]]:
        return await compare_with_the_engine(venue), venue.injected_faults, venue.timeline()

    _, faults, timeline = first = run(program, 2, faults=FEED_FAULTS)
    assert run(program, 2, faults=FEED_FAULTS) == first
    *others, last = faults
    assert others
    assert any(line.endswith(f"fault {last} {faults[last]}") for line in timeline)
    assert run(program, 2, faults=FEED_FAULTS, only_faults=[last])[1] == {last: faults[last]}


@pytest.mark.parametrize("timing", ["fast", "production"])
def test_a_receiver_changes_nothing_else_in_a_run(timing: str):
    def trace(*, has_receiver: bool) -> int:
        with SimulatedVenue(5, nodes=3, clients=1, timing=timing) as venue:
            poll = venue.receiver().poll if has_receiver else lambda: None
            for _ in range(20):
                venue.run(200)
                poll()
            return venue.outcome.trace

    assert trace(has_receiver=True) == trace(has_receiver=False)


@pytest.mark.parametrize("fault", ["kill", "pause", "partition"])
def test_a_publisher_falls_silent_with_its_member(fault: str):
    async def program(venue: SimulatedVenue) -> None:
        async with AsyncClient() as client, AsyncReceiver() as feed:
            await client.call(OAK)
            reader = asyncio.create_task(read(feed))
            await asyncio.sleep(1)
            assert (feed.live_publishers, feed.is_current) == (3, True)
            for live, member in zip((2, 0), sorted(venue.members, key=lambda it: it != venue.leader()), strict=False):
                getattr(venue, fault)(member, *([set(venue.members) - {member}] if fault == "partition" else []))
                await asyncio.sleep(5.5)
                assert (feed.live_publishers, feed.is_current, feed.lag_s < 2) == (live, live > 0, live > 0)
            with pytest.raises(NoAnswer, match="no market data"):
                await feed.wait_until_current(1)
            venue.heal()
            await client.call(NewOrder(1, 1, Side.BUY, 1, 100))
            await asyncio.sleep(1)
            assert (feed.live_publishers, feed.is_current, len(feed.orders(1, Side.BUY))) == (3, True, 1)
            reader.cancel()

    run(program, faults=())


def test_heartbeats_do_not_hide_a_program_that_hangs():
    async def program(_: SimulatedVenue) -> None:
        async with AsyncReceiver() as feed:
            await read(feed)

    with pytest.raises(NoAnswer, match="without a sleep or a timeout"):
        run(program, nodes=1, faults=())


def test_a_blocking_receiver_goes_stale_and_waits_for_the_cluster():
    with SimulatedVenue(1, nodes=3, faults=()) as venue, venue.receiver() as receiver:
        receiver.wait_until_current()
        for member in venue.members:
            venue.kill(member)
        venue.run_until(lambda: receiver.poll() is None or not receiver.is_current)
        with pytest.raises(NoAnswer, match="no market data"):
            receiver.wait_until_current(0.1)
        venue.heal()
        receiver.poll()
        assert (receiver.is_current, receiver.live_publishers) == (True, 3)


class CountingBooks(Books):
    packets = 0

    def take(self, data: np.ndarray, offsets: np.ndarray, lengths: np.ndarray, source: int = 0) -> None:
        self.packets += len(offsets)
        super().take(data, offsets, lengths, source)


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_blocking_receiver_has_every_order_at_once_under_the_default_faults(nodes: int):
    requests = 0
    for seed in range(5):
        with SimulatedVenue(seed, nodes=nodes) as venue, venue.client() as client:
            receiver = venue.receiver(books=(books := CountingBooks()))
            client.call(OAK)
            receiver.poll()
            for number in range(1, 60):
                client.call(NewOrder(number, 1, Side.BUY, 1, 100))
                assert receiver.poll()["kind"].tolist() == [UpdateKind.ORDER_ADDED, UpdateKind.LEVEL_CHANGED]
                venue.run(100)
            assert books.packets >= books.received_counts[0] > 60
            requests += receiver.requests_sent
    assert requests


def test_a_blocking_receiver_meets_snapshots_if_the_test_names_that_fault():
    with SimulatedVenue(1, faults=("feed-gap",)) as venue, venue.client() as client, venue.receiver() as receiver:
        client.call(OAK)
        orders = 0
        while UpdateKind.SNAPSHOT not in receiver.poll()["kind"]:
            client.call(NewOrder(orders := orders + 1, 1, Side.BUY, 1, 100))
            venue.run(100)
            assert orders < 2_000
        venue.check()
        receiver.wait_until_current()
        assert len(receiver.orders(1, Side.BUY)) == orders


class Quoter:
    """A user's program. It keeps its own book of bids from the updates, and quotes the best one on a timer."""

    def __init__(self, feed: AsyncReceiver, quote: Callable[[int], None]) -> None:
        self.feed, self.quote, self.bids = feed, quote, dict[int, int]()

    async def follow(self) -> None:
        async for updates in self.feed:
            for kind, order_id, price in updates[["kind", "order_id", "price"]].tolist():
                if kind == UpdateKind.ORDER_ADDED:
                    self.bids[order_id] = price
                elif kind == UpdateKind.ORDER_DELETED:
                    self.bids.pop(order_id, None)
            if UpdateKind.SNAPSHOT in updates["kind"]:
                self.on_snapshot()

    def on_snapshot(self) -> None:
        self.bids = dict(self.feed.orders(1, Side.BUY)[["order_id", "price"]].tolist())

    def may_quote(self) -> bool:
        return self.feed.is_current

    async def run(self) -> None:
        while await asyncio.sleep(0.25, result=True):
            if self.bids and self.may_quote():
                self.quote(max(self.bids.values()))


class QuotesOnAStaleBook(Quoter):
    def may_quote(self) -> bool:
        return True


class IgnoresSnapshots(Quoter):
    def on_snapshot(self) -> None:
        pass


def quotes_an_old_price(kind: type[Quoter], seed: int, **options: Any) -> bool:
    """Run a quoter while the best bid falls. Return True if it quotes a bid that was cancelled too long ago."""
    cancelled_at: dict[int, float] = {}
    ages: list[float] = []

    async def program(_: SimulatedVenue) -> None:
        async with AsyncClient(PATIENT) as client, AsyncReceiver() as feed:
            quoter = kind(feed, lambda price: ages.append(monotonic() - cancelled_at.get(price, monotonic())))
            tasks = [asyncio.create_task(each) for each in (quoter.follow(), quoter.run())]
            await client.call(OAK)
            await client.call(NewOrder(price := 10_000, 1, Side.BUY, 1, price))
            end = monotonic() + 15
            while await asyncio.sleep(0.2, result=monotonic() < end):
                await client.call(NewOrder(price := price - 1, 1, Side.BUY, 1, price))
                await client.call(CancelOrder(price + 1))
                cancelled_at[price + 1] = monotonic()
            for task in tasks:
                task.cancel()

    run(program, seed, **options)
    assert ages
    return max(ages) >= AGE_MAX_S


@pytest.mark.parametrize("kind", [QuotesOnAStaleBook, IgnoresSnapshots])
def test_a_planted_bug_is_found_within_30_seeds(kind: type[Quoter]):
    seed = next(seed for seed in SEEDS if quotes_an_old_price(kind, seed))
    assert not quotes_an_old_price(Quoter, seed)
    assert not quotes_an_old_price(kind, seed, faults=())


@pytest.mark.system
def test_the_correct_program_passes_the_same_seeds():
    assert [seed for seed in SEEDS if quotes_an_old_price(Quoter, seed)] == []
