"""On every path, a client gets its fees and exact reasons, and one of the previous release only what it knows."""

import json
import subprocess
import sys
from collections.abc import Iterator
from itertools import count

import pytest

from seriatim.client import administer
from seriatim.venue.supervisor.helpers import free_port
from tests.bus import funded_peer
from tests.bus.funded_market import funded_market
from tests.gateways.deployment import Deployment, deployed
from tests.previous_release import PREVIOUS, needs_previous, previous_version
from tests.waiting import TIMEOUT_S

INSTRUMENTS = count(2)
EXACT = "INSUFFICIENT_FUNDS", "EXECUTED", "-0.010000000000000000", "0.250000000000000000"

pytestmark = [pytest.mark.system, pytest.mark.parametrize("transport", ["aeron", "grpc"])]


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    with deployed(tmp_path_factory.mktemp("venue"), protocol="grpc") as deployment:
        yield deployment


def received(venue: Deployment, python: str, transport: str) -> dict[str, list[str]]:
    instrument, config = next(INSTRUMENTS), {"aeron_dir": venue.aeron_dir, "timeout_s": TIMEOUT_S}
    with venue.operator() as operator:
        for command in funded_market(instrument, "", account=instrument):
            administer(operator, command)
    if transport == "grpc":
        config["ingress"] = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
        config["fallback"] = f"127.0.0.1:{venue.gateway.port}"
    command = [python, "-I", funded_peer.__file__, json.dumps(config), str(instrument)]
    return json.loads(subprocess.check_output(command, timeout=TIMEOUT_S).splitlines()[-1])  # after its log


def expected(no_funds: str, executed: str, maker: str, taker: str) -> dict[str, list[str]]:
    one_sided = [no_funds, maker, taker, no_funds, executed, maker, taker]
    two_sided = [no_funds, taker, no_funds, executed, taker]
    return {
        **dict.fromkeys(("live", "drop copy", "catch-up"), one_sided),
        **dict.fromkeys(("live follower", "late follower"), two_sided),
        "outcome": [no_funds, no_funds],
    }


def test_a_client_gets_fees_and_exact_reasons(venue: Deployment, transport: str):
    assert received(venue, sys.executable, transport) == expected(*EXACT)


@needs_previous
def test_the_previous_release_gets_only_what_it_knows(venue: Deployment, transport: str):
    known = EXACT if previous_version() >= (0, 4) else ("VALUE_ABOVE_MAXIMUM", "REQUESTED", "0", "0")
    assert received(venue, PREVIOUS, transport) == expected(*known)
