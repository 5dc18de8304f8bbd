"""A link in an event loop wakes the loop and never blocks it."""

import asyncio
import gc
import resource
import select
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pytest

from seriatim.aeron import Aeron
from seriatim.client import Link, LinkSession
from seriatim.errors import Disconnected, NoAnswer, OutcomeUnknown
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, order, small_node, suspended
from tests.waiting import TIMEOUT_S, wait_for

NON_BLOCKING_S = 0.2
"""Time limit for a non-blocking call: too short to wait for a node."""


def fastest_failure_s(call: Callable[[], object], error: type[Exception]) -> float:
    """Return the shortest of several times that a call takes to raise. A busy machine does not delay them all."""
    durations_s = []
    for _ in range(5):
        start_s = time.monotonic()
        with pytest.raises(error):
            call()
        durations_s.append(time.monotonic() - start_s)
    return min(durations_s)


def open_sessions(link: Link, count: int) -> list[LinkSession]:
    link.waits = True
    sessions = link.sessions(count)
    link.waits = False
    return sessions


def test_a_loop_that_only_watches_the_descriptor_receives_every_response(venue: SupervisedNode):
    async def trade(link: Link) -> list[int]:
        loop, responses = asyncio.get_running_loop(), asyncio.Queue[int]()
        session = open_sessions(link, 1)[0]

        def drain() -> None:
            while ready_sessions := link.ready():
                for number in np.concatenate([ready.poll()["number"] for ready in ready_sessions]).tolist():
                    responses.put_nowait(number)

        loop.add_reader(link, drain)
        drain()
        numbers = []
        for index in range(200):
            session.submit(order(index + 1, price=1))
            drain()
            numbers.append(await asyncio.wait_for(responses.get(), TIMEOUT_S))
            if index % 50 == 0:
                await asyncio.sleep(0.05)  # lets the loop fall asleep
        return numbers

    with Link(venue.client_config(), waits=False) as link:
        assert asyncio.run(trade(link)) == list(range(1, 201))


def test_an_idle_loop_sleeps(venue: SupervisedNode):
    with Link(venue.client_config(), waits=False) as link:
        open_sessions(link, 1)
        wake_ups, deadline_s = 0, time.monotonic() + 1.0
        while time.monotonic() < deadline_s:
            assert not link.ready()
            select.select([link], [], [], 1.0)
            wake_ups += 1
        assert wake_ups < 20


def test_the_conductors_of_idle_clients_sleep(venue: SupervisedNode):
    def wake_ups() -> int:
        return sum(int((task / "schedstat").read_text().split()[2]) for task in conductors)

    def are_asleep() -> bool:
        before = wake_ups()
        time.sleep(0.3)
        return wake_ups() - before < 12

    tasks = Path("/proc/self/task")
    others = set(tasks.iterdir())
    with Link(venue.client_config()) as link, Aeron(venue.aeron_dir) as aeron, aeron.add_counter(1_001, "registers"):
        link.sessions(1)[0].call(order(1, price=1))
        conductors = set(tasks.iterdir()) - others
        assert len(conductors) >= 2
        wait_for(are_asleep)


def test_the_descriptor_still_wakes_after_a_blocking_call(venue: SupervisedNode):
    with Link(venue.client_config()) as link:
        (caller, submitter), descriptor = link.sessions(2), link.fileno()
        assert not link.ready()
        caller.call(order(1, price=1))
        submitter.submit(order(1, price=1))
        wait_for(lambda: select.select([descriptor], [], [], TIMEOUT_S)[0] and submitter in link.ready())


def test_threads_that_wait_on_one_link_sleep_until_their_events_arrive(venue: SupervisedNode):
    def wake_ups_until_event(session: LinkSession) -> int:
        before = resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw
        assert session.wait(TIMEOUT_S)
        return resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw - before

    with Link(venue.client_config()) as link, ThreadPoolExecutor() as pool:
        sessions, start_s = link.sessions(3), time.monotonic()
        waits = [pool.submit(wake_ups_until_event, session) for session in sessions]
        time.sleep(0.5)
        for session, wait in zip(sessions, waits, strict=True):
            session.submit(order(1, price=1))
            assert wait.result() < 150 * (time.monotonic() - start_s)


@pytest.mark.system
def test_no_call_blocks_while_the_node_is_down_and_all_sessions_reconnect(journal: Path, aeron_dir: str):
    with small_node(journal, aeron_dir) as venue, Link(venue.client_config(recorder=""), waits=False) as link:
        sessions = open_sessions(link, 3)
        sessions[0].submit(instrument())
        venue.kill()
        with pytest.raises(Disconnected):
            wait_for(lambda: link.ready() and None)
        for call in (link.ready, sessions[1].poll, lambda: sessions[2].submit(order(1, price=1))):
            assert fastest_failure_s(call, Disconnected) < NON_BLOCKING_S
        venue.start()
        assert link.wait_connected() == []
        sessions[2].submit(order(1, price=1))
        assert wait_for(lambda: sessions[2] in link.ready())


@pytest.mark.system
def test_a_call_ends_when_its_node_is_lost(journal: Path, aeron_dir: str):
    with small_node(journal, aeron_dir) as venue, Link(venue.client_config(timeout_s=TIMEOUT_S), waits=False) as link:
        [session] = open_sessions(link, 1)
        with suspended(venue):  # until the link times out the silent node
            with pytest.raises(OutcomeUnknown, match=r"1 to 1 .*not wait"):
                session.call(instrument())
            for call in (session.wait_all, lambda: session.outcome(1), lambda: next(session.events()), link.session):
                with pytest.raises(Disconnected, match="does not wait"):
                    call()
        venue.kill()
        venue.start()
        assert link.come_back(patience_s=TIMEOUT_S) == []
        assert len(session.wait_all()) > 0


@pytest.mark.system
def test_a_full_window_raises_at_once(venue: SupervisedNode):
    with Link(venue.client_config(), waits=False) as link:
        session = open_sessions(link, 1)[0]
        for _ in range(session.window + 1):
            try:
                session.submit(order(1, price=1))
            except NoAnswer:
                break
        else:
            pytest.fail("the window never filled")
        assert fastest_failure_s(lambda: session.submit(order(1, price=1)), NoAnswer) < NON_BLOCKING_S


@pytest.mark.system
def test_a_program_that_does_not_close_its_link_exits_cleanly(venue: SupervisedNode):
    program = (
        "import sys; from seriatim import ClientConfig, Link\n"
        "link = Link(ClientConfig(aeron_dir=sys.argv[1])); link.connect(); link.fileno(); print(len(link.ready()))"
    )
    for _ in range(3):
        result = subprocess.run(
            [sys.executable, "-c", program, venue.aeron_dir], capture_output=True, text=True, check=False
        )
        assert (result.returncode, result.stdout) == (0, "0\n"), result.stderr


def test_links_leak_no_descriptors(venue: SupervisedNode):
    def open_descriptors() -> int:
        gc.collect()
        return len(list(Path("/proc/self/fd").iterdir()))

    before = open_descriptors()
    for _ in range(3):
        with Link(venue.client_config(), waits=False) as link:
            link.fileno()
            link.ready()
    assert open_descriptors() <= before
