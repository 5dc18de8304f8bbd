"""Responses return on the flow of the requests, unless a setting or a driver rules that out."""

from collections.abc import Iterator
from dataclasses import replace

import pytest

from seriatim import Client, ClientConfig
from seriatim.aeron import CncFile, ThreadingMode
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import external_driver, order
from tests.bus.datagram_relay import DATA_FRAME, DatagramRelay, udp
from tests.venue import Venue
from tests.waiting import wait_for

RECEIVE_CHANNEL_TYPE_ID = 7


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClientConfig]:
    with Venue(tmp_path_factory.mktemp("flow"), node=("--ingress", ingress := udp(free_port())), listing=()) as venue:
        yield venue.client_config(ingress=ingress)


@pytest.mark.parametrize(
    ("mode", "parameters", "egress", "is_one_flow"),
    [
        (ThreadingMode.SHARED, "", None, True),
        (ThreadingMode.SHARED, "|interface=127.0.0.1|so-tos=16", None, True),
        (ThreadingMode.SHARED, "|interface=127.0.0.1:{}", None, False),
        (ThreadingMode.SHARED, "", udp(0), False),
        (ThreadingMode.SHARED_NETWORK, "", None, False),
    ],
)
def test_responses_pass_the_relay_of_the_requests(
    config: ClientConfig, mode: ThreadingMode, parameters: str, egress: str | None, is_one_flow: bool
):
    with external_driver(threading_mode=mode) as driver, DatagramRelay(int(config.ingress.split(":")[-1])) as relay:
        ingress = relay.requests.channel + parameters.format(free_port())
        with Client(replace(config, aeron_dir=driver, ingress=ingress, egress=egress)) as client:
            assert len(client.call(order(1)))
        assert (DATA_FRAME in relay.requests.returned_types) == is_one_flow


def test_a_shared_socket_is_closed_after_its_connection(config: ClientConfig):
    with external_driver() as driver, CncFile(driver) as cnc:
        with Client(replace(config, aeron_dir=driver)):
            assert cnc.counters.find(RECEIVE_CHANNEL_TYPE_ID)
        wait_for(lambda: not cnc.counters.find(RECEIVE_CHANNEL_TYPE_ID))
        assert not cnc.errors()
