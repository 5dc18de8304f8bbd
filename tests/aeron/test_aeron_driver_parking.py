"""A driver parks until it has work, and polls only for what cannot wake it."""

import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from aeron_help import can_offer, receive

from seriatim._transport.drivers import add_asleep_counter
from seriatim.aeron import Aeron, ExclusivePublication, OfferResult, Subscription
from seriatim.aeron.errors import check
from seriatim.venue.supervisor.helpers import free_port
from tests.driver_thread import DriverThread, embedded_driver
from tests.waiting import wait_for

PARKED = int.from_bytes(b"asleep !", "little")
IPC = "aeron:ipc?term-length=64k|mtu=1408"


@pytest.fixture(scope="module")
def thread() -> Iterator[DriverThread]:
    with embedded_driver() as thread:
        yield thread


def udp() -> str:
    return f"aeron:udp?endpoint=127.0.0.1:{free_port()}|term-length=64k"


def connect(aeron: Aeron, channel: str, stream_id: int) -> tuple[ExclusivePublication, Subscription]:
    subscription = aeron.add_subscription(channel, stream_id)
    publication = aeron.add_exclusive_publication(channel, stream_id)
    wait_for(lambda: can_offer(publication) and subscription.is_connected)
    return publication, subscription


def runs_per_s(thread: DriverThread) -> float:
    start_s, before = time.monotonic(), thread.runs()
    time.sleep(0.2)
    return (thread.runs() - before) / (time.monotonic() - start_s)


def test_the_timers_of_idle_streams_share_their_wake_ups(thread: DriverThread, stream_id: int) -> None:
    with Aeron(thread.dir) as aeron:
        streams = [connect(aeron, udp(), stream_id) for _ in range(12)]
        wait_for(lambda: runs_per_s(thread) < 50)
        assert all(publication.is_connected for publication, _ in streams)


def test_a_command_wakes_the_driver(thread: DriverThread) -> None:
    def is_woken_by_a_close() -> bool:
        with Aeron(thread.dir):
            before = thread.fifo_reads()
        time.sleep(0.01)
        return thread.fifo_reads() > before

    wait_for(is_woken_by_a_close)


def test_back_pressure_wakes_the_driver_which_then_watches_the_subscriber(thread: DriverThread, stream_id: int) -> None:
    def is_woken_by_back_pressure() -> bool:
        while subscription.poll(lambda *_: None):
            pass
        wait_for(lambda: runs_per_s(thread) < 50)
        before = thread.fifo_reads()
        while publication.offer(bytes(1_000)) != OfferResult.BACK_PRESSURED:
            pass
        return runs_per_s(thread) > 100 and thread.fifo_reads() > before

    with Aeron(thread.dir) as aeron:
        publication, subscription = connect(aeron, IPC, stream_id)
        wait_for(is_woken_by_back_pressure)
        wait_for(lambda: runs_per_s(thread) < 80)  # the stall lasts
        wait_for(lambda: subscription.poll(lambda *_: None) == 0 and can_offer(publication))


def test_the_driver_polls_while_a_client_cannot_wake_it(thread: DriverThread, stream_id: int) -> None:
    fifo = Path(thread.dir, "sender-wakeup")
    hidden = fifo.rename(fifo.with_name("hidden"))
    with Aeron(thread.dir) as aeron:
        hidden.rename(fifo)
        publication, subscription = connect(aeron, udp(), stream_id)
        assert publication.offer(b"unannounced") > 0
        assert receive(subscription, 1) == [b"unannounced"]
        wait_for(lambda: runs_per_s(thread) > 150)
    wait_for(lambda: runs_per_s(thread) < 50)


def test_a_client_that_attaches_while_the_driver_starts_can_wake_it(monkeypatch: pytest.MonkeyPatch) -> None:
    clients = []

    def attach_and_check(result: int, what: str) -> int:
        if not clients and what.startswith("media driver in "):
            clients.append(Aeron(what.removeprefix("media driver in ")))
        return check(result, what)

    monkeypatch.setattr("seriatim.aeron.driver.check", attach_and_check)
    with embedded_driver() as thread, clients[0] as aeron, aeron.add_subscription(IPC, 1):
        wait_for(lambda: runs_per_s(thread) < 50)


def test_only_those_who_may_write_the_fifo_may_read_it(thread: DriverThread) -> None:
    mode = Path(thread.dir, "sender-wakeup").stat().st_mode
    assert mode & 0o444 == (mode & 0o222) << 1 != 0


def test_a_spinning_driver_wakes_a_parked_subscriber(stream_id: int) -> None:
    with embedded_driver(spins=True) as thread, Aeron(thread.dir, idle="sleeping:1000000") as aeron:
        word = add_asleep_counter(aeron)
        publication, _subscription = connect(aeron, udp(), stream_id)
        word.value = PARKED
        assert publication.offer(b"wake up") > 0
        wait_for(lambda: word.value == 0)


def test_a_large_log_buffer_is_reserved_but_not_touched(thread: DriverThread, stream_id: int) -> None:
    with Aeron(thread.dir) as aeron, aeron.add_exclusive_publication("aeron:ipc?term-length=2m", stream_id) as stream:
        path = Path(thread.dir, "publications", f"{stream.registration_id}.logbuffer")
        assert path.stat().st_blocks * 512 >= 6 << 20
        mappings = Path("/proc/self/smaps").read_text().split(str(path))[1:]
        assert max(int(mapping.split("Rss:")[1].split()[0]) for mapping in mappings) < 4 << 10
