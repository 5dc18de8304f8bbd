"""The node of a backtest executes each command once. Its feed and its result equal those of a replay of the log."""

import asyncio
import math
from pathlib import Path

import numpy as np
import pytest

from seriatim import backtest
from seriatim.journal import JournalReader
from seriatim.marketdata import AsyncReceiver, Books, UpdateKind
from seriatim.recorder.ledger import LedgerReplica
from seriatim.simulator.loop.market import Publisher
from tests.dataset.recorded_markets import buy, idle, record, sell
from tests.dataset.written_venue import write_random_venue


class ObservedBooks(Books):
    """Books that see their packets, which therefore come from the replay."""

    def take(self, *packets):
        super().take(*packets)


async def read(updates: list[np.ndarray], pause_s: float = 0, books: Books | None = None) -> None:
    async with AsyncReceiver(books=books) as feed:
        try:
            async for batch in feed:
                updates.append(batch)
                await asyncio.sleep(pause_s)
        finally:
            updates.append(await feed.poll())


def updates_of(journal: Path, *readers: dict, latency_s: float = 0) -> list[np.ndarray]:
    batches = [[] for _ in readers]

    async def program() -> None:
        async with asyncio.TaskGroup() as tasks:
            for updates, options in zip(batches, readers, strict=True):
                tasks.create_task(read(updates, **options))

    backtest(journal, program, market_data_latency_s=latency_s)
    return [np.concatenate(updates) for updates in batches]


@pytest.fixture(scope="module")
def long_journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """More packets than the venue keeps, and more frames than fit one block."""
    orders = [(1 + number // 100, (buy, sell)[number % 2](number, 5, 50)) for number in range(1, 15_000)]
    return record(tmp_path_factory.mktemp("long"), orders, 200)


@pytest.mark.parametrize("latency_s", [0, 0.5])
def test_a_receiver_that_keeps_up_gets_the_updates_of_a_replay_without_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, latency_s: float
):
    journal = write_random_venue(tmp_path / "recorded", 1)
    (replayed,) = updates_of(journal, {"books": ObservedBooks()}, latency_s=latency_s)
    assert {UpdateKind.INDICATIVE, UpdateKind.TRADE_BROKEN} <= set(replayed["kind"])
    times, refresh = set(), Publisher.refresh
    monkeypatch.setattr(Publisher, "refresh", lambda it: times.add(it.scheduler.now_ns()) or refresh(it))
    (direct,) = updates_of(journal, {}, latency_s=latency_s)
    assert direct.tobytes() == replayed.tobytes()
    assert len(times) == 1  # for the snapshot


@pytest.mark.parametrize("latency_s", [0, 140])
def test_receivers_that_fall_behind_lose_nothing(long_journal: Path, latency_s: float):
    pauses_s = 0, 7, 145, math.inf
    prompt, *slow = updates_of(long_journal, *({"pause_s": each} for each in pauses_s), latency_s=latency_s)
    assert (prompt["kind"] == UpdateKind.TRADED).sum() == 7_499
    assert all(updates.tobytes() == prompt.tobytes() for updates in slow)


def test_the_snapshot_of_a_result_with_several_blocks_equals_a_replay(long_journal: Path, tmp_path: Path):
    backtest(long_journal, idle, out=(out := tmp_path / "result"))
    with JournalReader(out) as reader, LedgerReplica() as replica:
        while (run := reader.run()) is not None:
            replica.apply(run.data)
        assert replica.state.index > 1
        assert replica.save(reader.meta.cluster_id) == max(out.glob("*.snapshot")).read_bytes()
