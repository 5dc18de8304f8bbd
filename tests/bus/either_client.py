"""Runs the tests of a module with `Client`, and again with `AsyncClient`."""

import asyncio
import inspect
from collections.abc import AsyncIterator, Iterator
from typing import Any, Self

import pytest

from seriatim.client import AsyncClient, Client
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, small_node


class BlockingAdapter:
    """A blocking adapter for `AsyncClient`: runs each coroutine to completion on a private event loop."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        self._client = AsyncClient(*arguments, **options)
        self._loop = asyncio.new_event_loop()

    def __del__(self) -> None:
        if "_loop" in vars(self):
            self._loop.close()

    def __enter__(self) -> Self:
        self._loop.run_until_complete(self._client.__aenter__())
        return self

    def __exit__(self, *exception: object) -> None:
        self._loop.run_until_complete(self._client.__aexit__(*exception))

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._client, name)
        if inspect.iscoroutinefunction(member):
            return lambda *arguments, **options: self._loop.run_until_complete(member(*arguments, **options))
        if inspect.isasyncgenfunction(member):
            return lambda *arguments, **options: self._iterate(member(*arguments, **options))
        return member

    def _iterate(self, batches: AsyncIterator[Any]) -> Iterator[Any]:
        async def advance() -> Any:
            return await anext(batches, None)

        while (batch := self._loop.run_until_complete(advance())) is not None:
            yield batch


@pytest.fixture(autouse=True, scope="module", params=[Client, BlockingAdapter], ids=["blocking", "asyncio"])
def client_class(request: pytest.FixtureRequest) -> Iterator[type]:
    """Replaces the importing module's `Client`."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(request.module, "Client", request.param)
        yield request.param


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory, client_class: type) -> Iterator[SupervisedNode]:
    """A node for each kind of client, with instrument 1 defined."""
    with small_node(tmp_path_factory.mktemp("venue") / "journal") as venue:
        with client_class(venue.client_config()) as client:
            client.call(instrument())
        yield venue


@pytest.fixture
def client(venue: SupervisedNode, client_class: type) -> Iterator[Client]:
    """A client with a new session on the module's node."""
    with client_class(venue.client_config()) as client:
        yield client
