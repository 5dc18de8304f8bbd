"""A remote client trades through UDP faults: it falls back to gRPC, returns to UDP, and gets one outcome per order."""

import json
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Self

import pytest

from seriatim.tools.network.namespaces import Network
from seriatim.tools.network.switch import ALL_UDP, PacketFault
from seriatim.venue.supervisor.driver import SupervisedDriver
from tests.bus.bus_help import counters, numbers_by_session, stamped
from tests.gateways.deployment import self_signed
from tests.gateways.networks import DESK_HOST, VENUE, VENUE_HOST, machines
from tests.gateways.remote_trader import rows
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(240)]

INGRESS, RECORDER = (f"aeron:udp?endpoint={VENUE}:{port}" for port in (9301, 9302))
GATEWAY = f"{VENUE}:9321"
ORDERS = 200


class TwoHostVenue(Venue):
    """Node, recorder and gateway on the venue's machine, with a client on another."""

    def __init__(self, folder: Path, network: Network, stack: ExitStack) -> None:
        self.network, self._stack = network, stack
        self_signed(folder, "venue", VENUE)
        tls = "[tls]\ncertificate = 'venue.pem'\nkey = 'venue.key'"
        (config := folder / "grpc.toml").write_text(f"listen = '{GATEWAY}'\nlisten-beyond-loopback = true\n{tls}")
        node = "--ingress", INGRESS, "--listen-beyond-loopback"
        recorder = "--serve", "aeron:ipc", "--serve", RECORDER, "--listen-beyond-loopback"
        grpc = "--config", config
        super().__init__(folder, node=node, recorder=recorder, grpc=grpc, gateway_host=None, separate_driver=True)
        self.launch_with(network.launcher(VENUE_HOST))

    def trade(self) -> None:
        """Wait until the node has executed more than `ORDERS` further commands."""
        target_seq = counters(self.aeron_dir)["executed seq"] + ORDERS
        wait_for(lambda: counters(self.aeron_dir)["executed seq"] > target_seq)

    def desk(self) -> "RemoteTrader":
        """Start the remote client."""
        launcher = self.network.launcher(DESK_HOST)
        settings = {
            "aeron_dir": self._stack.enter_context(SupervisedDriver(launcher=launcher)).aeron_dir,
            "ingress": INGRESS,
            "recorder": RECORDER,
            "key_file": str(self.key_file),
            "timeout_s": TIMEOUT_S,
        }
        fallback = {"address": GATEWAY, "authorities": str(self.folder / "venue.pem")}
        return self._stack.enter_context(RemoteTrader(launcher, json.dumps([settings, fallback])))


class RemoteTrader:
    """The process of `remote_trader.py` on its machine."""

    def __init__(self, machine: list[str], settings: str) -> None:
        command = (*machine, sys.executable, "-m", "tests.gateways.remote_trader", settings)
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.session = self._read_report()["session"]

    def _read_report(self) -> dict[str, Any]:
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        assert line, "the remote client has exited; see its output above"
        return json.loads(line)

    def await_path(self, path: str) -> None:
        """Wait for a change of transport to `path`. Others may come first: a client also falls back if a busy machine
        delays its first handshake, or keeps UDP silent, for two seconds.
        """
        while self._read_report() != {"path": path}:
            pass

    def end(self) -> dict[str, Any]:
        """Stop the client once all its commands are acknowledged, and return its report."""
        assert self._process.stdin is not None
        self._process.stdin.close()
        while "path" in (report := self._read_report()):
            pass
        return report

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        for stream in (self._process.stdin, self._process.stdout):
            assert stream is not None
            stream.close()


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[TwoHostVenue]:
    """The venue and the network."""
    with machines() as hosts, ExitStack() as stack:
        yield stack.enter_context(TwoHostVenue(tmp_path, hosts, stack))


def check_exactly_once(venue: TwoHostVenue, desk: RemoteTrader, *paths: str) -> bool:
    """Check that each order is in the log once and that the client received each event once. Return True if the order
    with cancel on disconnect has survived.
    """
    venue.trade()
    summary = desk.end()
    assert summary["missed"] == 0
    assert set(summary["commands"]) == set(paths)
    assert sum(summary["commands"].values()) == summary["sent"]
    received = Counter(map(tuple, summary["received"]))
    with venue.client(session=desk.session, last_event=0) as successor:
        recorded, deadline = Counter[tuple[int, ...]](), time.monotonic() + TIMEOUT_S
        while recorded.total() < received.total() and time.monotonic() < deadline:
            recorded.update(tuple(row) for events in successor.events(timeout_s=2.0) for row in rows(events))
    assert received == recorded
    venue.node.stop()
    assert numbers_by_session(stamped(venue.node.journal))[desk.session] == list(range(1, summary["sent"] + 1))
    return summary["rested"]


def test_a_client_whose_udp_is_blocked_falls_back_to_grpc_and_returns(venue: TwoHostVenue):
    desk = venue.desk()
    desk.await_path("udp")
    venue.trade()
    venue.network.inject(ALL_UDP, PacketFault(lost=1.0))
    desk.await_path("grpc")
    venue.trade()
    venue.network.inject(ALL_UDP, PacketFault())
    desk.await_path("udp")
    assert check_exactly_once(venue, desk, "udp", "grpc"), "the order was cancelled when the transport changed"


def test_a_client_whose_udp_loses_packets_falls_back_to_grpc_and_returns(venue: TwoHostVenue):
    desk = venue.desk()
    desk.await_path("udp")
    venue.trade()
    venue.network.inject(ALL_UDP, PacketFault(lost=0.2, delay_s=0.005, swapped=0.2))
    desk.await_path("grpc")
    venue.trade()
    venue.network.inject(ALL_UDP, PacketFault())
    desk.await_path("udp")
    assert check_exactly_once(venue, desk, "udp", "grpc"), "the order was cancelled when the transport changed"


def test_gateway_and_node_may_be_killed_while_a_client_uses_grpc(venue: TwoHostVenue):
    venue.network.inject(ALL_UDP, PacketFault(lost=1.0))
    desk = venue.desk()
    desk.await_path("grpc")
    for server in (venue.grpc, venue.node):
        venue.trade()
        server.kill()
        server.start()
    check_exactly_once(venue, desk, "grpc")
