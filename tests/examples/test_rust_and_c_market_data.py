"""The Rust and C receivers against real venues. Each C function wraps the Rust receiver, so this tests both."""

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import Client
from seriatim.engine import NO_PRICE, NewOrder, Side
from seriatim.marketdata import UPDATE, Receiver, UpdateKind
from seriatim.schemas import TradingPhase
from seriatim.venue.supervisor.helpers import free_port, freeze
from tests import cargo
from tests.bus.bus_help import instrument, suspended
from tests.examples.c_library import Failure, Library
from tests.examples.c_receiver import TIMEOUT_NS, CReceiver
from tests.marketdata.market_help import INSTRUMENT, PublishingVenue, market
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(2_400)]  # a plain `pytest` may have to compile the clients


@pytest.fixture(scope="module")
def artifacts() -> dict[str, Path]:
    return cargo.build("--example=book", "--example=feed_allocations", "--lib")


@pytest.fixture(scope="module")
def library(artifacts: dict[str, Path]) -> Library:
    return Library(artifacts["libseriatim_c.so"])


@pytest.fixture
def venue(library: Library, tmp_path: Path) -> Iterator[PublishingVenue]:  # noqa: ARG001  (it starts after the build)
    with market(tmp_path, None) as venue:
        yield venue


def current_receiver(library: Library, venue: PublishingVenue, **settings: Any) -> CReceiver:
    receiver = CReceiver(library, aeron_dir=venue.venue.aeron_dir, **settings)
    receiver.run("wait_until_current", TIMEOUT_NS)
    return receiver


def read_to(receiver: CReceiver, number: int, capacity: int = 1_024) -> np.ndarray:
    """Return the updates until the books are current, and have the messages before `number`."""
    batches, deadline = [], time.monotonic() + TIMEOUT_S
    while True:
        batches.append(receiver.poll(capacity))
        if len(batches[-1]) < capacity and (state := receiver.state).is_current and state.next_number == number:
            return np.concatenate(batches)
        assert time.monotonic() < deadline
        receiver.get("wait", "bool", 0 if len(batches[-1]) else TIMEOUT_NS)


def assert_books_match(receiver: CReceiver, venue: PublishingVenue) -> None:
    """Compare with a Python receiver, and that with the engine."""
    with Receiver(aeron_dir=venue.venue.aeron_dir) as reference:
        venue.check(reference)
    for side in Side.BUY, Side.SELL:
        assert receiver.levels(INSTRUMENT, side) == reference.levels(INSTRUMENT, side, 10**6).tolist() != []
        assert np.array_equal(receiver.orders(INSTRUMENT, side), reference.orders(INSTRUMENT, side))


def test_the_header_agrees_with_python(library: Library):
    assert library.constants("SERIATIM_UPDATE_KIND_") == {"UNKNOWN": 0, **UpdateKind.__members__}
    offsets = {name: field.offset for name, field in library.ffi.typeof("SeriatimUpdate").fields}
    assert offsets == {name: UPDATE.fields[name][1] for name in UPDATE.names}


def test_a_small_buffer_gets_every_update_through_restarts(library: Library, venue: PublishingVenue):
    with current_receiver(library, venue) as receiver:
        first, batches = receiver.state.next_number, []
        for seed, process in enumerate([venue.publisher, venue.venue]):  # the node has the media driver
            venue.trade(500, seed)
            process.kill()
            process.start()
            venue.trade(500, seed + 10)
            batches.append(read_to(receiver, venue.next_number(), capacity=7))
        assert np.concatenate(batches)["number"].tolist() == list(range(first, venue.next_number()))
        assert_books_match(receiver, venue)


def test_a_snapshot_is_reported_if_a_gap_is_too_long(library: Library, venue: PublishingVenue):
    with current_receiver(library, venue, gap_max=10) as receiver:
        venue.publisher.kill()
        venue.trade(500)
        venue.publisher.start()
        updates = read_to(receiver, venue.next_number())
        assert updates[["kind", "instrument"]].tolist() == [(UpdateKind.SNAPSHOT, INSTRUMENT)]
        assert_books_match(receiver, venue)


def test_instruments_have_their_terms_and_statistics(library: Library, venue: PublishingVenue):
    ffi, tick = library.ffi, instrument().tick_size
    with current_receiver(library, venue) as receiver:
        assert receiver.get("find", "SeriatimInstrumentState", b"OAK").last == NO_PRICE
        venue.client.call(NewOrder(1, INSTRUMENT, Side.BUY, 5, 100))
        venue.client.call(NewOrder(2, INSTRUMENT, Side.SELL, 3, 100, account=2))
        read_to(receiver, venue.next_number())
        listings = ffi.new("SeriatimInstrumentState[2]")
        assert receiver.get("instruments", "size_t", listings, 2) == 1
        for it in listings[0], receiver.get("instrument", "SeriatimInstrumentState", INSTRUMENT):
            assert (it.instrument, ffi.string(it.symbol), it.phase) == (INSTRUMENT, b"OAK", TradingPhase.CONTINUOUS)
            assert (it.open, it.high, it.low, it.last, it.volume, it.trades) == (100, 100, 100, 100, 3, 1)
            assert (it.tick_mantissa, it.tick_exponent) == (tick.mantissa, tick.exponent)
        for function, name in ("find", b"ELM"), ("find", b"\xff" * 40), ("instrument", 99):
            with pytest.raises(Failure, match="NOT_LISTED"):
                receiver.get(function, "SeriatimInstrumentState", name)
        assert receiver.levels(99, Side.BUY) == []


def test_a_wait_ends_when_the_feed_falls_silent(library: Library, venue: PublishingVenue):
    with current_receiver(library, venue) as receiver, ThreadPoolExecutor(1) as pool:
        assert receiver.state.live_publishers == 1
        with suspended(venue.publisher):
            waiting = pool.submit(receiver.get, "wait", "bool", 2**64 - 1)
            assert waiting.result(TIMEOUT_S)
            assert (receiver.state.is_current, receiver.state.lag_ns >= 2 * 10**9) == (False, True)
            assert len(receiver.poll()) == 0
            assert not receiver.get("wait", "bool", 10**7)
            with pytest.raises(Failure, match=r"NOT_CURRENT: no market data was received on aeron:ipc"):
                receiver.run("wait_until_current", 10**9)
            waiting = pool.submit(wait_for, lambda: is_free(receiver, "wait", "bool", 2**64 - 1))
            wait_for(lambda: not is_free(receiver, "state", "SeriatimFeedState"))
        waiting.result(TIMEOUT_S)
        assert receiver.state.is_current


def is_free(receiver: CReceiver, *call: Any) -> bool:
    """Make a call. Return False if another thread is in one."""
    try:
        receiver.get(*call)
    except Failure as failure:
        if "one thread at a time" not in str(failure):
            raise
        return False
    return True


def test_another_venues_feed_is_an_error(library: Library, tmp_path: Path, aeron_dir: str):
    with market(tmp_path / "one", aeron_dir) as venue:
        receiver = current_receiver(library, venue)
    with receiver, market(tmp_path / "two", aeron_dir), pytest.raises(Failure, match=r"FEED_CHANGED: .*new receiver"):
        wait_for(lambda: len(receiver.poll()))


def test_invalid_settings_and_arguments_are_named(library: Library, aeron_dir: str, tmp_path: Path):
    udp, ffi = f"aeron:udp?endpoint=127.0.0.1:{free_port()}", library.ffi
    for text, publishers, settings in (
        ("publishers has", [("ipc", None)], {}),
        ("publishers has", [(udp, "")], {}),
        ("twice", [(udp, None)] * 2, {}),
        ("name a port", [(udp, "aeron:udp?endpoint=127.0.0.1:0")], {}),
        ("`publishers->channel` is NULL", [(None, None)], {}),
        ("`publishers` is NULL", [], {"publisher_count": 1}),
        ("publisher_count is 0", [(udp, None)], {"publisher_count": 0}),
        ("response_channel has", [], {"response_channel": "udp"}),
        ("timeout is 0", [], {"timeout_ns": 0}),
        ("cannot be received", [(f"{udp}|interface=127.0.0.1/99", None)], {}),
    ):
        with pytest.raises(Failure, match=f"INVALID_ARGUMENT: .*{text}"):
            CReceiver(library, *publishers, aeron_dir=aeron_dir, **settings)
    with pytest.raises(Failure, match="DISCONNECTED: no media driver"):
        CReceiver(library, aeron_dir=tmp_path)
    with CReceiver(library, (udp, None), aeron_dir=aeron_dir) as receiver:
        count, updates, levels = ffi.new("size_t *"), ffi.new("SeriatimUpdate[1]"), ffi.new("SeriatimLevel[1]")
        for function, *arguments in (
            ("poll", ffi.NULL, 1, count),
            ("poll", updates, 0, count),
            ("poll", updates, 1, ffi.NULL),
            ("levels", 1, 0, levels, 1, count),
            ("orders", 1, Side.BUY, ffi.NULL, 1, count),
            ("find", ffi.NULL, ffi.new("SeriatimInstrumentState *")),
            ("instrument", 1, ffi.NULL),
            ("state", ffi.NULL),
        ):
            with pytest.raises(Failure, match="INVALID_ARGUMENT"):
                receiver.run(function, *arguments)
        assert (receiver.state.lag_ns, receiver.state.is_current) == (2**64 - 1, False)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_gets_an_error_and_leaves_the_streams_alone(library: Library, venue: PublishingVenue):
    with current_receiver(library, venue) as receiver:
        lib, pointer = library.lib, receiver.pointer
        if (child := os.fork()) == 0:
            signal.alarm(60)
            statuses = lib.seriatim_receiver_wait_until_current(pointer, 0), lib.seriatim_receiver_free(pointer)
            os._exit(statuses != (lib.SERIATIM_STATUS_FORKED, lib.SERIATIM_STATUS_OK))
        assert os.waitpid(child, 0)[1] == 0
        venue.trade(100)
        assert len(read_to(receiver, venue.next_number()))


def test_a_clients_receiver_follows_the_advertised_publishers(library: Library, tmp_path: Path):
    with Venue(tmp_path, members=3, publisher=(), listing=()) as venue:
        aeron_dir, cluster, publishers, config = venue.aeron_dir, venue.cluster, venue.publishers, venue.client_config()
        settings = {"aeron_dir": aeron_dir, "key_file": cluster.key_file, "timeout_ns": TIMEOUT_NS}
        with Client(config) as trader, library.connect(members=[config.members[0]], **settings) as client:
            with pytest.raises(Failure, match=r"INVALID_ARGUMENT: publishers is set"):
                CReceiver(library, ("aeron:ipc", None), client=client)
            trader.call(instrument())
            with CReceiver(library, client=client) as receiver:
                wait_for(lambda: [receiver.poll(), receiver.state.live_publishers][-1] == len(publishers))
                leader = cluster.leader()
                publishers[leader.id - 1].kill()
                leader.kill()
                trader.call(NewOrder(1, INSTRUMENT, Side.BUY, 5, 100))
                wait_for(lambda: [receiver.poll(), receiver.levels(INSTRUMENT, Side.BUY)][-1] == [(100, 5, 1)])
                receiver.run("wait_until_current", TIMEOUT_NS)


def test_a_single_node_advertises_no_publisher(library: Library, venue: PublishingVenue):
    with (
        library.connect(aeron_dir=venue.venue.aeron_dir) as client,
        pytest.raises(Failure, match="INVALID_ARGUMENT: the venue advertises no publisher"),
    ):
        CReceiver(library, client=client)


def start(program: Path, venue: PublishingVenue, *arguments: str) -> subprocess.Popen[str]:
    environment = {**os.environ, "AERON_DIR": venue.venue.aeron_dir}
    return subprocess.Popen(
        [program, *arguments], env=environment, stdout=subprocess.PIPE, text=True, start_new_session=True
    )


def test_the_example_prints_quotes_and_trades(artifacts: dict[str, Path], venue: PublishingVenue):
    venue.client.call(NewOrder(1, INSTRUMENT, Side.BUY, 5, 100))
    venue.next_number()
    with start(artifacts["book"], venue, "OAK", "1") as process:
        try:
            assert process.stdout.readline() == "bid Some(100), ask None\n"
            venue.client.call(NewOrder(2, INSTRUMENT, Side.SELL, 3, 100, account=2))
            assert "trade: 3 at 100\n" in process.communicate(timeout=TIMEOUT_S)[0]
        finally:
            process.kill()


def test_reading_current_books_allocates_nothing(artifacts: dict[str, Path], venue: PublishingVenue):
    """Each trade takes from one resting order, so that the books do not grow. The second half lasts for over a second,
    and so includes the periodic checks.
    """
    trades = 400
    venue.client.call(NewOrder(1, INSTRUMENT, Side.BUY, 10**6, 100))
    venue.next_number()
    with start(artifacts["feed_allocations"], venue, str(3 * trades)) as process:
        try:
            assert process.stdout.readline() == "current\n"
            freeze(process)  # the burst after it gives the buffers their size
            for number in range(2, 102):
                venue.client.call(NewOrder(number, INSTRUMENT, Side.SELL, 1, 100, account=2))
            venue.next_number()
            process.send_signal(signal.SIGCONT)
            for number in range(102, 2 + trades):
                venue.client.call(NewOrder(number, INSTRUMENT, Side.SELL, 1, 100, account=2))
                time.sleep(0.006)
            assert process.communicate(timeout=TIMEOUT_S)[0] == "0\n"
        finally:
            process.kill()
