"""Each caller of a client gets its own result or a typed error, and closing drops nothing silently."""

import asyncio
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from seriatim._core.client import Goal
from seriatim.client import AsyncClient, Client, Link, administer, administer_async
from seriatim.client._waiters import Lane
from seriatim.config import IPC
from seriatim.engine import CancelOrder, EventKind
from seriatim.errors import CommandRejected, ConcurrentUse, Disconnected, OutcomeUnknown
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import order, suspended
from tests.recorder.recorder_help import WatchedRecorder
from tests.waiting import TIMEOUT_S


def test_administer_async_raises_a_reject_and_each_form_refuses_the_other_client(client: Client):
    async def run() -> None:
        async with AsyncClient(client.config) as operator:
            assert (await administer_async(operator, order(1)))["kind"].tolist() == [EventKind.ACCEPTED]
            with pytest.raises(CommandRejected):
                await administer_async(operator, CancelOrder(2))
            with pytest.raises(TypeError, match="administer_async"):
                administer(operator, order(2))
            with pytest.raises(TypeError, match="AsyncClient"):
                await administer_async(client, order(2))

    asyncio.run(run())
    assert client.next_number == 1


def test_a_second_event_loop_is_refused_until_the_first_has_ended(venue: SupervisedNode):
    client = AsyncClient(venue.client_config())

    async def run() -> None:
        await client.connect()
        for use in (lambda: client.call(order(1)), client.close):
            with pytest.raises(ConcurrentUse):
                await asyncio.to_thread(asyncio.run, use())

    asyncio.run(run())
    assert asyncio.run(client.call(order(1)))["number"].tolist() == [1]
    asyncio.run(client.close())


def test_a_check_stops_at_the_first_request_of_a_lane_that_still_waits(venue: SupervisedNode):
    async def run() -> None:
        async with AsyncClient(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            lanes, loop = client._waiters._lanes, client._waiters.bind_loop()
            waiting, complete = (client._session.events(1, timeout_s, False) for timeout_s in (TIMEOUT_S, 0))
            for request in waiting, complete:
                lanes.join(request, Lane(Goal.READABLE))
                lanes.suspend(request, woken := loop.create_future())
            lanes.check()
            assert not woken.done()
            waiting.cancel()
            lanes.leave(waiting)
            lanes.check()
            assert woken.done()
            lanes.leave(complete)

    asyncio.run(run())


def test_a_cancelled_close_names_the_unconfirmed_commands_to_every_caller(venue: SupervisedNode):
    async def run() -> None:
        async with AsyncClient(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            with suspended(venue):
                work = client.call(order(1)), client.close(), client.call(order(2))
                sent, closing, unsent = map(asyncio.ensure_future, work)
                await asyncio.sleep(0)
                closing.cancel()
                with pytest.raises(asyncio.CancelledError) as cancelled:
                    await closing
            assert "1 to 1" in cancelled.value.__notes__[0]
            errors = await asyncio.gather(sent, unsent, return_exceptions=True)
            assert [(type(error), error.number) for error in errors] == [(Disconnected, 1), (Disconnected, None)]
            assert "not sent" in str(errors[1])
            with pytest.raises(OutcomeUnknown, match="1 to 1"):
                await client.close()

    asyncio.run(run())


@contextmanager
def signalled(handler: Callable[..., object]) -> Iterator[None]:
    """Run `handler` as a signal handler, once the block has had time to begin a wait."""
    previous = signal.signal(signal.SIGUSR1, handler)
    timer = threading.Timer(0.3, signal.raise_signal, [signal.SIGUSR1])
    timer.start()
    try:
        yield
    finally:
        timer.join()
        signal.signal(signal.SIGUSR1, previous)


@pytest.mark.system
def test_an_interrupted_close_names_the_unconfirmed_commands(venue: SupervisedNode, client: Client):
    with Link(client.config) as link:
        first, second = link.sessions(2)
        for sender, closed in ((client, client), (first, first), (second, link)):
            with suspended(venue), signalled(signal.default_int_handler):
                sender.submit(order(1))
                with pytest.raises(KeyboardInterrupt) as interrupt:
                    closed.close()
            assert f"1 to 1 of session {sender.session}" in interrupt.value.__notes__[0]
            with pytest.raises(OutcomeUnknown):
                sender.close()


@pytest.mark.system
def test_a_signal_handler_cannot_wait_behind_the_call_that_it_has_interrupted(venue: SupervisedNode, client: Client):
    def handler(*_: object) -> None:
        suspension.close()
        client.submit(order(2))
        with pytest.raises(ConcurrentUse):
            client.wait(TIMEOUT_S)

    with ExitStack() as suspension:
        suspension.enter_context(suspended(venue))
        with signalled(handler):
            assert client.call(order(1))["cl_ord_id"].tolist() == [1]


@pytest.mark.system
def test_a_returning_client_cancels_while_its_recorder_is_away(venue: SupervisedNode, tmp_path: Path):
    config = venue.client_config(recorder=IPC, reconnect_s=600.0)
    with Client(config) as before:
        before.call(order(1))
        before.call(order(2))
    with Client(config, session=before.session, last_event=0) as client:
        assert client.call(CancelOrder(1))["kind"].tolist() == [EventKind.CANCELLED]
        number = client.submit(CancelOrder(2))
        assert list(client.wait_all().typed()) == [client.outcome(number)]
        client.close()
        client.connect()
        with WatchedRecorder(venue.journal, tmp_path / "log", venue.aeron_dir):
            batches = client.events(lambda _: client.last_event.number == 4, TIMEOUT_S)
            events = [row for batch in batches for row in batch[["kind", "cl_ord_id"]].tolist()]
    assert events == [(EventKind.ACCEPTED, 1), (EventKind.ACCEPTED, 2), (EventKind.CANCELLED, 2)]
