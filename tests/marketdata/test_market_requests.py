"""The limit on requesters."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim.marketdata import Receiver
from tests.marketdata.market_help import market, publisher_counters
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

NO_SNAPSHOT_CYCLE = ("--snapshot-interval", "3600")
REQUESTERS_MAX = 64


def test_idle_requesters_are_evicted_for_new_ones(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir, *NO_SNAPSHOT_CYCLE) as venue, ExitStack() as stack:
        venue.trade(100)
        venue.next_number()  # waits until the trades are published
        for _ in range(REQUESTERS_MAX + 3):
            receiver = stack.enter_context(Receiver(aeron_dir=aeron_dir))
            receiver.wait_until_current(TIMEOUT_S)
        assert publisher_counters(aeron_dir)["requesters"] <= REQUESTERS_MAX


def test_a_disconnected_requester_is_released_at_once(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir, *NO_SNAPSHOT_CYCLE) as venue:
        venue.next_number()  # a snapshot cycle at the start would make the request unnecessary
        with Receiver(aeron_dir=aeron_dir) as receiver:
            venue.check(receiver)
            wait_for(lambda: publisher_counters(aeron_dir)["requesters"] == 1)
        wait_for(lambda: publisher_counters(aeron_dir)["requesters"] == 0)
