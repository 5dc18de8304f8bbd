"""The demo's trader uses bounded memory, because it may run for days."""

from collections.abc import Collection
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.config import IPC, ClientConfig
from seriatim.tools.demo.stats import STATS
from seriatim.tools.demo.trader import DemoTrader
from tests.bus.bus_help import instrument
from tests.venue import ThreadedVenue
from tests.waiting import wait_for

pytestmark = pytest.mark.system


def test_a_trader_remembers_only_its_live_orders(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir, recorder=IPC)) as client:
        client.call(instrument())
        trader = DemoTrader(client, np.zeros(1, STATS), seed=0, instruments=1, rate=10_000)
        for _ in range(20):
            trader.duty_cycle()
            wait_for(lambda: trader.receive() or not trader.has_in_flight)
        live = client.orders().orders["cl_ord_id"].tolist()
    containers = [value for name, value in vars(trader).items() if isinstance(value, Collection) and name != "_stats"]
    assert sorted(item for container in containers for item in container) == sorted(live) != []
