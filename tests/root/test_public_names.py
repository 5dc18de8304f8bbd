"""The public names are those of the committed list, and the package's top-level names are imported lazily."""

import subprocess
import sys
from importlib import import_module
from pkgutil import iter_modules

import pytest

import seriatim
from seriatim.client import AsyncClient, Client, Link, administer, administer_async, administer_many
from seriatim.client._messages import SequencedMessage
from seriatim.config import ClientConfig, NodeConfig, RecorderConfig
from seriatim.dataset.backtesting.run import backtest
from seriatim.dataset.journal import open_journal
from seriatim.errors import SeriatimError
from seriatim.recorder import Recorder
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.follow import follow, follow_async
from seriatim.recorder.follow.async_subscription import subscribe_async
from seriatim.recorder.follow.subscription import subscribe
from seriatim.sequencer.node import Node
from seriatim.sequencer.replica import Replica
from seriatim.services import Service
from tests import public_names
from tests.waiting import TIMEOUT_S

PUBLIC = {
    "AsyncClient": AsyncClient,
    "Client": Client,
    "ClientConfig": ClientConfig,
    "EventLog": EventLog,
    "Link": Link,
    "Node": Node,
    "NodeConfig": NodeConfig,
    "Recorder": Recorder,
    "RecorderConfig": RecorderConfig,
    "Replica": Replica,
    "SequencedMessage": SequencedMessage,
    "SeriatimError": SeriatimError,
    "Service": Service,
    "administer": administer,
    "administer_async": administer_async,
    "administer_many": administer_many,
    "backtest": backtest,
    "follow": follow,
    "follow_async": follow_async,
    "open_journal": open_journal,
    "subscribe": subscribe,
    "subscribe_async": subscribe_async,
}


def test_the_public_names_are_those_of_the_committed_list():
    current, committed = set(public_names.listing()), set(public_names.COMMITTED.read_text().splitlines())
    changes = {"added": sorted(current - committed), "removed": sorted(committed - current)}
    assert changes == {"added": [], "removed": []}, "if this is meant, run `python -m tests.public_names`"


def test_the_top_level_names_are_exactly_these():
    assert sorted(seriatim.__all__) == sorted(PUBLIC)
    assert {name: getattr(seriatim, name) for name in seriatim.__all__} == PUBLIC
    assert set(PUBLIC) <= set(dir(seriatim))


def test_an_unknown_name_is_an_attribute_error():
    with pytest.raises(AttributeError, match="no attribute 'Nothing'"):
        _ = seriatim.Nothing


@pytest.mark.parametrize("name", sorted(PUBLIC))
def test_no_public_name_is_also_a_module(name: str):
    """Type checkers confuse a name with a submodule of the same name."""
    package = import_module(seriatim._MODULES[name])
    assert name not in {module.name for module in iter_modules(getattr(package, "__path__", []))}


def test_importing_the_package_loads_none_of_its_parts():
    program = "import seriatim, sys; print([name for name in sys.modules if name.startswith('seriatim.')])"
    assert run(program) == "['seriatim._aliases']"


@pytest.mark.system
@pytest.mark.parametrize("name", sorted(PUBLIC))
def test_each_name_can_be_imported_first(name: str):
    assert run(f"from seriatim import {name}; print({name}.__name__)") == name


def run(program: str) -> str:
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True, timeout=TIMEOUT_S
    )
    return result.stdout.strip()
