"""Receivers, followers and sinks continue without a gap while one member's machine after another fails."""

import asyncio
import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from threading import Event

import numpy as np
import pytest

from seriatim._common.limits import NODE_SILENCE_S
from seriatim.client import Client
from seriatim.cluster.clients import recorders_of
from seriatim.engine import EventKind
from seriatim.marketdata import AsyncReceiver, JournalBooks, Receiver, UpdateKind
from seriatim.metrics.counters import counts
from seriatim.recorder.follow import follow, follow_async
from seriatim.venue.supervisor.process import SupervisedProcess, start_together
from tests.bus.bus_help import flow, has_logged, instrument, order, send_all, suspended
from tests.command_line import output_of
from tests.recorder.recorder_help import record_once, replayed_events
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer
from tests.sinks.store_readers import ParquetReader, PostgresReader, RedisReader, StoreReader, expected_contents
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

POLL_S = 0.02


class Machines(Venue):
    """A cluster with a recorder and a publisher beside each member.

    Member 1's services use the clients' media driver, so they stay reachable while that member is paused.
    """

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, members=3, recorder=(), publisher=(), listing=(), liveness_s=NODE_SILENCE_S)
        pairs = zip(self.recorders, self.publishers, strict=True)
        self.services = {member_id: list(pair) for member_id, pair in enumerate(pairs, 1)}
        for service in self.services[1]:
            service.command += ["--aeron-dir", self.aeron_dir]
        self.options = "--cluster", str(self.cluster.file), "--key-file", str(self.key_file)
        settings = {"aeron_dir": self.aeron_dir, "key": self.cluster.key, "timeout_s": TIMEOUT_S}
        self.follow_settings = {"channel": recorders_of(self.cluster.file), "reconnect_s": TIMEOUT_S, **settings}

    def sink(self, store: StoreReader, beside: int | None = None) -> SupervisedProcess:
        """Create a sink that follows the cluster, or that reads the local event log of the member with id `beside`."""
        source, aeron_dir = self.options, self.aeron_dir
        if beside is not None:
            member = self.cluster.members[beside - 1]
            source, aeron_dir = (str(member.event_log),), member.aeron_dir
        sink = SupervisedProcess(("sink", *store.arguments, *source, "--aeron-dir", aeron_dir))
        if beside is not None:
            self.services[beside].append(sink)
        return sink

    def stores_at(self, seq: int) -> set[str]:
        """The names of the stores whose sinks have reached `seq`."""
        folders = self.aeron_dir, *(member.aeron_dir for member in self.cluster.members)
        seqs = (count for folder in folders for count in counts(folder) if (count.who, count.name) == ("sink", "seq"))
        return {count.labels["name"] for count in seqs if count.value >= seq}

    @contextmanager
    def cut_off(self) -> Iterator[None]:
        """Suspend member 1, leaving its recorder and publisher running on a journal that no longer grows."""
        with suspended(self.cluster.members[0]):
            yield
        self.cluster.members[0].start()  # its driver may not have outlasted the pause

    @contextmanager
    def dead(self) -> Iterator[None]:
        """Kill member 2 and its services, and restart them on exit."""
        machine = [self.cluster.members[1], *self.services[2]]
        for process in machine:
            process.kill()
        yield
        machine[0].start()
        start_together(machine[1:])

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Suspend member 3 and its services."""
        with ExitStack() as stack:
            for process in (self.cluster.members[2], *self.services[3]):
                stack.enter_context(suspended(process))
            yield


class Consumers:
    """Runs blocking and async receivers and followers in background threads, and collects their rows."""

    def __init__(self, venue: Machines, stack: ExitStack) -> None:
        self.rows: dict[str, list[np.ndarray]] = {
            name: [] for name in ("receiver", "async receiver", "follower", "async follower")
        }
        self._venue, self._stopped = venue, Event()
        self.live_publishers = 0
        self._is_async_current = False
        pool = stack.enter_context(ThreadPoolExecutor(3))
        stack.callback(self._stopped.set)
        self._runs = [pool.submit(run) for run in (self._receive, self._follow, lambda: asyncio.run(self._run_async()))]
        self.wait(lambda: self.live_publishers == 3 and self._is_async_current)

    def wait(self, condition: Callable[[], object]) -> None:
        """Wait for a condition, re-raising the error of any consumer that fails."""
        wait_for(lambda: [run.result() for run in self._runs if run.done()] or condition())

    def have_reached(self, seq: int) -> bool:
        return all(rows and rows[-1]["seq"][-1] >= seq for rows in self.rows.values())

    def _add(self, name: str, rows: np.ndarray) -> None:
        if len(rows):
            self.rows[name].append(rows)

    def _receive(self) -> None:
        with Receiver(cluster=self._venue.cluster.file, aeron_dir=self._venue.aeron_dir) as receiver:
            receiver.wait_until_current(TIMEOUT_S)
            while not self._stopped.wait(POLL_S):
                self._add("receiver", receiver.poll())
                self.live_publishers = receiver.live_publishers

    def _follow(self) -> None:
        with follow(1, "events", **self._venue.follow_settings) as follower:
            while not self._stopped.is_set():
                if (events := follower.wait(POLL_S)) is not None:
                    self._add("follower", events.rows)

    async def _run_async(self) -> None:
        async with (
            AsyncReceiver(cluster=self._venue.cluster.file, aeron_dir=self._venue.aeron_dir) as receiver,
            follow_async(1, "order", **self._venue.follow_settings) as follower,
        ):
            await receiver.wait_until_current(TIMEOUT_S)
            self._is_async_current = True
            while not self._stopped.is_set():
                self._add("async receiver", await receiver.poll())
                with suppress(TimeoutError):
                    self._add("async follower", (await asyncio.wait_for(anext(follower), POLL_S)).rows)


def public_messages(journal: Path) -> np.ndarray:
    with JournalBooks(journal) as market:
        batches = [market.poll()]
        while not market.has_caught_up:
            batches.append(market.poll())
    return np.concatenate(batches)


def check_rows(rows: dict[str, list[np.ndarray]], journal: Path, seq: int) -> None:
    """Compare what the consumers have returned up to `seq` with the journal."""
    received = {name: np.concatenate(batches) for name, batches in rows.items()}
    received = {name: rows[rows["seq"] <= seq] for name, rows in received.items()}
    messages, events = public_messages(journal), replayed_events(journal)
    assert (messages["kind"] == UpdateKind.TRADED).sum() == (events["kind"] == EventKind.FILLED).sum() > 100
    for name in ("receiver", "async receiver"):
        assert np.array_equal(received[name], messages), name
    assert np.array_equal(received["follower"], events)
    assert received["async follower"]["seq"].tolist() == list(range(1, seq + 1))


@pytest.mark.timeout(900)
def test_every_consumer_gets_each_event_once_while_machines_fail_in_turn(tmp_path: Path):
    """Followers and sinks begin at member 1's recorder, and each fault hits the recorder that they are using. They
    must catch up while the fault lasts.
    """
    with ExitStack() as stack:
        postgres, redis = stack.enter_context(PostgresServer()), stack.enter_context(RedisServer())
        venue = stack.enter_context(Machines(tmp_path))
        alone, shared = PostgresReader(postgres, "alone"), PostgresReader(postgres, "shared")
        stores = alone, shared, RedisReader(redis, 0), ParquetReader(tmp_path / "tables")
        stores[3].arguments += ("--interval", "1")
        redundant_sinks = [
            venue.sink(shared, 1),
            venue.sink(shared, 2),
            venue.sink(stores[2], 2),
            venue.sink(stores[2]),
        ]
        sinks = [venue.sink(alone), venue.sink(stores[3]), *redundant_sinks]
        for sink in sinks:
            stack.callback(sink.close)
        start_together(sinks)
        consumers, client = (
            Consumers(venue, stack),
            stack.enter_context(Client(venue.client_config(reconnect_s=TIMEOUT_S))),
        )
        client.call(instrument())

        def trade(batches: int) -> int:
            for _ in range(batches):
                send_all(client, flow(client.next_number, 100, client.next_number))
            return int(client.call(order(client.next_number, price=1))["seq"][0])

        for fault in (venue.cut_off, venue.dead, venue.paused):
            trade(10)
            with fault():
                seq = trade(10)
                consumers.wait(lambda seq=seq: consumers.have_reached(seq) and len(venue.stores_at(seq)) == len(stores))
            if fault != venue.paused:
                consumers.wait(lambda: consumers.live_publishers == 3)
        once = PostgresReader(postgres, "once")
        output_of("sink", *once.arguments, *venue.options, "--aeron-dir", venue.aeron_dir, "--once")
        book = output_of("book", *venue.options[:2], "--aeron-dir", venue.aeron_dir, "--once", "--json")
        assert json.loads(book)["seq"] >= seq  # an election adds a frame
        assert [sink.exit_reason() for sink in sinks if not sink.is_running] == []
        journal = venue.cluster.members[0].journal
        wait_for(lambda: replayed_events(journal)["seq"][-1] == seq)
        check_rows(consumers.rows, journal, seq)
        record_once(journal, tmp_path / "oracle", "--snapshot-every", "0")
        expected = expected_contents(tmp_path / "oracle")
        for store in (*stores, once):
            assert store.contents() == expected, store.arguments
        names = stores[3].fetch_all("SELECT DISTINCT user, client_order_id = cl_ord_id::VARCHAR FROM executions")
        assert names == [("operator", True)]
        assert any(has_logged(sink, "standing by") for sink in redundant_sinks[:2])
        assert any(has_logged(sink, "standing by") for sink in redundant_sinks[2:])
