"""Fixtures for node processes with small journals."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, small_node


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    """A node shared by a module's non-destructive tests, with instrument 1 defined."""
    with small_node(tmp_path_factory.mktemp("venue") / "journal") as venue:
        with Client(venue.client_config()) as client:
            client.call(instrument())
        yield venue


@pytest.fixture
def client(venue: SupervisedNode) -> Iterator[Client]:
    """A client with a new session on the shared node."""
    with Client(venue.client_config()) as client:
        yield client


@pytest.fixture
def journal(tmp_path: Path) -> Path:
    """The path of a journal directory that does not exist yet."""
    return tmp_path / "journal"
