"""Many tasks share one `AsyncClient`: each gets its own result, in order, at a cost linear in their number."""

import asyncio
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import AsyncClient, Client
from seriatim.errors import Disconnected, LogLost
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import flow, instrument, order, small_node, suspended
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture
def node(journal: Path, aeron_dir: str) -> Iterator[SupervisedNode]:
    with small_node(journal, aeron_dir) as node:
        with Client(node.client_config()) as operator:
            operator.call(instrument())
        yield node


@pytest.mark.system
def test_waiter_checks_are_coalesced_when_many_tasks_end_together(node: SupervisedNode):
    async def run() -> None:
        async with AsyncClient(node.client_config(timeout_s=TIMEOUT_S)) as client:
            tasks = [asyncio.ensure_future(client.wait(10 * TIMEOUT_S)) for _ in range(500)]
            await asyncio.sleep(0)
            loop, callbacks = asyncio.get_running_loop(), []
            loop.call_soon = lambda *call, call_soon=loop.call_soon, **options: (
                callbacks.append(call[0]) or call_soon(*call, **options)
            )
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            assert 0 < callbacks.count(client._waiters._lanes.check) < 10

    asyncio.run(run())


@pytest.mark.system
def test_a_reader_does_not_end_because_another_has_taken_the_events(node: SupervisedNode):
    async def run() -> None:
        async with AsyncClient(node.client_config(timeout_s=TIMEOUT_S)) as client:
            readers = [asyncio.ensure_future(anext(client.events(), None)) for _ in range(2)]
            await asyncio.sleep(0)
            await client.submit(order(1))
            await asyncio.wait(readers, return_when=asyncio.FIRST_COMPLETED)
            await client.submit(order(2))
            assert [batch is not None for batch in await asyncio.gather(*readers)] == [True, True]

    asyncio.run(run())


@pytest.mark.system
def test_commands_that_wait_for_a_reconnect_are_not_overtaken(node: SupervisedNode):
    async def run() -> None:
        async with AsyncClient(node.client_config(timeout_s=TIMEOUT_S, reconnect_s=600.0)) as client:
            node.stop()
            wait_for(lambda: not client._link.core.is_connected)
            waiting = client.submit(order(1)), client.send(flow(1, 2, 10)), client.submit(order(2))
            first, rows, second = (asyncio.ensure_future(work) for work in waiting)
            await asyncio.sleep(0)
            node.start()
            wait_for(lambda: client.epoch == 2)  # the loop does not run meanwhile
            last = await client.submit(order(3))
            assert (await first, await rows, await second, last) == (1, 2, 4, 5)

    asyncio.run(run())


@pytest.mark.system
def test_all_waiting_tasks_learn_of_an_outage_together(node: SupervisedNode):
    async def run() -> None:
        async with AsyncClient(node.client_config(reconnect_s=0.3)) as client:
            node.stop()
            wait_for(lambda: not client._link.core.is_connected)
            waiting = [work for _ in range(200) for work in (client.call(order(1)), client.wait(10 * TIMEOUT_S))]
            errors = await asyncio.wait_for(asyncio.gather(*waiting, return_exceptions=True), TIMEOUT_S)
            assert {type(error) for error in errors} == {Disconnected}

    asyncio.run(run())


@pytest.mark.system
def test_all_tasks_learn_of_a_lost_log_and_the_client_connects_again(node: SupervisedNode, tmp_path: Path):
    async def run() -> None:
        async with AsyncClient(node.client_config(timeout_s=TIMEOUT_S, reconnect_s=600.0, recorder="")) as client:
            node.stop()
            backup = shutil.copytree(node.journal, tmp_path / "backup")
            node.start()
            await client.call(order(1))
            node.stop()
            shutil.rmtree(node.journal)
            shutil.move(backup, node.journal)
            wait_for(lambda: not client._link.core.is_connected)
            calls = asyncio.gather(client.call(order(2)), client.call(order(3)), return_exceptions=True)
            await asyncio.sleep(0)
            node.start()
            errors = await calls
            await asyncio.wait_for(client.connect(), TIMEOUT_S)
            assert (await client.call(order(2)))["number"].tolist() == [1]
            assert [type(error) for error in errors] == [LogLost, LogLost]

    asyncio.run(run())


@pytest.mark.system
def test_a_connect_interrupted_by_close_does_not_affect_the_next_connect(node: SupervisedNode):
    async def run() -> None:
        client = AsyncClient(node.client_config())
        with suspended(node):
            first = asyncio.create_task(client.connect())
            await asyncio.sleep(0)
            await client.close()
        async with client:
            assert len(await client.call(order(1))) == 1
        assert isinstance(first.exception(), Disconnected)

    asyncio.run(run())


def test_iterating_over_a_client_that_was_never_connected_is_an_error():
    async def first_event():
        return await anext(AsyncClient(), None)

    with pytest.raises(Disconnected, match="connect the client first"):
        asyncio.run(first_event())
