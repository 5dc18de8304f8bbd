"""Requests, queries, subscriptions and followers on a simulated venue, which read through its recorders."""

import asyncio
from decimal import Decimal

import pytest

from seriatim import AsyncClient, ClientConfig, follow_async, subscribe_async
from seriatim._core.bus import encode
from seriatim.client import fetch_instruments
from seriatim.engine import Instrument, NewOrder, Side
from seriatim.errors import Disconnected, LogRewound, NoAnswer, NoRecorder
from seriatim.services import Service
from seriatim.simulator import SimulatedVenue
from tests.recorder.service_records import reserving

TERMS = Instrument(1, "OAK", Decimal(1), Decimal(1))
CALM = pytest.mark.seriatim(nodes=3, seeds=2, faults=())


class Counter(Service):
    """Replies twice to each request."""

    topics = ("count",)

    def __init__(self) -> None:
        self.count = 0

    def on_message(self, message) -> None:
        for _ in range(2):
            self.count += 1
            self.reply(message, str(self.count).encode())


@pytest.mark.seriatim(nodes=3, seeds=3)
def test_a_repeated_request_gets_its_first_reply_despite_faults(simulated_venue: SimulatedVenue):
    simulated_venue.service(Counter)
    client = simulated_venue.client()
    replies = [client.request("count", b"", key=str(number)) for number in range(4)]
    simulated_venue.crash()
    assert [client.request("count", b"", key=str(number)) for number in range(4)] == replies
    assert [reply.payload for reply in replies] == [b"1", b"3", b"5", b"7"]


def test_only_a_repeated_request_needs_a_recorder():
    with SimulatedVenue(faults=(), timing="production") as venue:
        venue.service(Counter)
        client = venue.client()
        venue.stop_recorder()
        reply = client.request("count", b"", key="once")
        with pytest.raises(NoAnswer, match="a recorder must look it up"):
            client.request("count", b"", key="once", timeout_s=1)
        venue.start_recorder()
        assert client.request("count", b"", key="once") == reply


@pytest.mark.parametrize(("reserved", "expected"), [((), b"forged"), (("price",), b"real")])
def test_only_a_reply_on_its_topic_answers_a_request_once_a_topic_is_reserved(reserved: tuple[str], expected: bytes):
    async def program() -> list[bytes]:
        async with (
            AsyncClient() as caller,
            AsyncClient(name="service:x") as service,
            subscribe_async("price") as requests,
        ):
            await service.call(reserving(*reserved))
            reply = asyncio.create_task(caller.request("price", b"", key="once"))
            request = await anext(requests)
            await caller.call(encode("other", b"forged", request.seq, request.session))
            await service.call(encode("price", b"real", request.seq, request.session))
            return [(await reply).payload, (await caller.request("price", b"", key="once")).payload]

    with SimulatedVenue(faults=(), timing="production") as venue:
        assert venue.run_async(program()) == [expected] * 2


def test_a_subscription_waits_for_its_recorder_and_loses_nothing():
    with SimulatedVenue(faults=(), timing="production") as venue:
        client, subscription = venue.client(), venue.subscribe("a")
        venue.stop_recorder()
        seq = client.publish("a", b"")
        assert subscription.receive(1) is None
        with pytest.raises(Disconnected, match="cannot reconnect to a recorder"):
            subscription.receive(2 * client.config.reconnect_s)
        venue.start_recorder()
        assert [message.seq for message in subscription.receive_many()] == [seq]


def test_a_position_that_is_not_on_the_logs_history_is_refused():
    with SimulatedVenue(faults=()) as venue:
        venue.client().publish("a", b"")
        subscription = venue.subscribe("a")
        next(subscription)
        assert subscription.position is not None
        with pytest.raises(LogRewound):
            venue.subscribe("a", start=subscription.position._replace(time_ns=1))


@CALM
async def test_streams_continue_whichever_member_is_killed(simulated_venue: SimulatedVenue):
    async with AsyncClient() as client, subscribe_async("a", start="now") as messages, follow_async(1) as follower:
        commands = follower.objects()
        for member in simulated_venue.members:
            simulated_venue.kill(member)
            seq = await client.publish("a", b"")
            assert (await anext(messages)).seq == seq
            first = await anext(commands)
            assert [(await anext(commands)).seq for _ in range(seq - first.seq)] == [*range(first.seq + 1, seq + 1)]
            simulated_venue.heal()


@CALM
async def test_nothing_is_read_while_all_members_are_dead(simulated_venue: SimulatedVenue):
    config = ClientConfig(timeout_s=2, reconnect_s=3)
    async with AsyncClient(config) as client, subscribe_async("a", config=config) as messages:
        await client.call(TERMS)
        await client.call(NewOrder(1, 1, Side.BUY, 1, 100))
        assert len((await client.orders()).orders) == len(fetch_instruments(config)) == 1
        for member in simulated_venue.members:
            simulated_venue.kill(member)
        with pytest.raises(NoAnswer, match="no leader"):
            await client.orders()
        with pytest.raises(NoAnswer, match="no leader"):
            fetch_instruments(config)
        with pytest.raises(Disconnected, match="cannot reconnect to a recorder"):
            await messages.receive()
        simulated_venue.heal()
        async with AsyncClient() as other:
            seq = await other.publish("a", b"")
        assert (await anext(messages)).seq == seq


@pytest.mark.seriatim(faults=())
async def test_other_tasks_run_while_a_reader_waits_for_a_recorder(simulated_venue: SimulatedVenue):
    async def subscribe() -> None:
        async with subscribe_async("a", start="now"):
            pass

    async with AsyncClient() as client:
        simulated_venue.stop_recorder()
        tasks = asyncio.create_task(subscribe()), asyncio.create_task(client.orders())
        await asyncio.sleep(1)
        assert not any(task.done() for task in tasks)
        simulated_venue.start_recorder()
        await asyncio.gather(*tasks)
        simulated_venue.stop_recorder()
        with pytest.raises(NoRecorder):
            await client.balances()
        with pytest.raises(NoAnswer, match="no recorder serves followers"):
            await subscribe()


def test_a_seed_repeats_a_run_with_readers():
    async def program() -> list[int]:
        async with AsyncClient() as client, subscribe_async("a") as messages:
            times = []
            for _ in range(20):
                await client.publish("a", b"")
                times.append((await anext(messages)).time_ns)
                await client.orders()
                await asyncio.sleep(0.2)
            return times

    def run() -> tuple[list[int], int]:
        with SimulatedVenue(5, nodes=3, timing="production") as venue:
            return venue.run_async(program()), venue.outcome.trace

    assert run() == run()
