"""Seriatim: a messaging bus with a sequencer.

    with Node(NodeConfig(journal=folder)), Client() as client:
        client.call(order)

`Node` and `Client` are the bus. `Recorder`, `EventLog` and `follow` give its history, and `open_journal` gives it
as tables. `seriatim.schemas` has the messages, `seriatim.engine` the matching engine, `seriatim.journal` the log on
disk, and `seriatim.aeron` the transport.
Names are imported on first use, so that importing one part does not load the others.
"""

import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any

from seriatim._aliases import AliasImporter, former_submodule

if TYPE_CHECKING:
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

__all__ = [
    "AsyncClient",
    "Client",
    "ClientConfig",
    "EventLog",
    "Link",
    "Node",
    "NodeConfig",
    "Recorder",
    "RecorderConfig",
    "Replica",
    "SequencedMessage",
    "SeriatimError",
    "Service",
    "administer",
    "administer_async",
    "administer_many",
    "backtest",
    "follow",
    "follow_async",
    "open_journal",
    "subscribe",
    "subscribe_async",
]

_MODULES = {
    "AsyncClient": "seriatim.client",
    "Client": "seriatim.client",
    "ClientConfig": "seriatim.config",
    "EventLog": "seriatim.recorder.event_log",
    "Link": "seriatim.client",
    "Node": "seriatim.sequencer.node",
    "NodeConfig": "seriatim.config",
    "Recorder": "seriatim.recorder",
    "RecorderConfig": "seriatim.config",
    "Replica": "seriatim.sequencer.replica",
    "SequencedMessage": "seriatim.client._messages",
    "SeriatimError": "seriatim.errors",
    "Service": "seriatim.services",
    "administer": "seriatim.client",
    "administer_async": "seriatim.client",
    "administer_many": "seriatim.client",
    "backtest": "seriatim.dataset.backtesting.run",
    "follow": "seriatim.recorder.follow",
    "follow_async": "seriatim.recorder.follow",
    "open_journal": "seriatim.dataset.journal",
    "subscribe": "seriatim.recorder.follow.subscription",
    "subscribe_async": "seriatim.recorder.follow.async_subscription",
}

sys.meta_path.insert(0, AliasImporter())


if not TYPE_CHECKING:  # otherwise a type checker would accept any name

    def __getattr__(name: str) -> Any:
        if name not in _MODULES:
            return former_submodule(__name__, name)
        value = getattr(import_module(_MODULES[name]), name)
        globals()[name] = value
        return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
