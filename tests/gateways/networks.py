"""Two simulated machines and a faulty link between them, built from network namespaces. Needs root."""

import ctypes
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.gateways.faulty_link import ALL_UDP, Fault

CLONE_NEWNET = 0x40000000
LINK_PROGRAM = Path(__file__).with_name("faulty_link.py")
VENUE, DESK = "10.99.0.1", "10.99.0.2"
"""Addresses that exist only inside the namespaces."""


class Cable:
    """Controls the process that forwards packets between the machines."""

    def __init__(self, process: "subprocess.Popen[str]") -> None:
        self._process = process

    def inject_udp(self, *, lost: float = 0.0, delay_s: float = 0.0, swapped: float = 0.0) -> None:
        """Drop the fraction `lost` of UDP packets and delay the rest. The fraction `swapped` gets twice the delay."""
        self.inject(ALL_UDP, Fault(lost, delay_s, swapped))

    def inject(self, port: int, fault: Fault) -> None:
        """Inject a fault into the packets to or from this TCP port, or into ALL_UDP."""
        assert self._process.stdin is not None
        print(port, *fault, file=self._process.stdin, flush=True)


class Machines:
    """The venue's machine and the trading desk's."""

    def __init__(self, cable: Cable, name: str) -> None:
        self.cable = cable
        self.venue, self.desk = (("ip", "netns", "exec", f"{name}-{host}") for host in ("venue", "desk"))
        """The prefix that runs a command on each machine."""


@contextmanager
def inside(machine: tuple[str, ...]) -> Iterator[None]:
    """Move this thread to a machine, so that the sockets and processes that it creates belong there."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as own_namespace, open(f"/run/netns/{machine[-1]}") as target_namespace:
        assert libc.setns(target_namespace.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
        try:
            yield
        finally:
            assert libc.setns(own_namespace.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())


def run(*command: str) -> None:
    """Run a command, and skip the test if it is missing or not permitted."""
    try:
        subprocess.run(command, check=True, capture_output=True, timeout=10)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"needs network namespaces, and root to make them: {error}")


@contextmanager
def machines() -> Iterator[Machines]:
    """Create the machines, or skip the test if network namespaces are unavailable."""
    name = f"srt{os.getpid()}"
    with ExitStack() as stack:
        for host in ("venue", "desk", "cable"):
            run("ip", "netns", "add", f"{name}-{host}")
            stack.callback(run, "ip", "netns", "delete", f"{name}-{host}")
        for host, address in (("venue", VENUE), ("desk", DESK)):
            in_host, cable = ("-netns", f"{name}-{host}"), ("-netns", f"{name}-cable")
            pair = f"eth0 netns {name}-{host} type veth peer {host} netns {name}-cable"
            run("ip", "link", "add", *pair.split())
            run("ip", *in_host, "address", "add", f"{address}/24", "dev", "eth0")
            run("ip", *in_host, "link", "set", "lo", "up")
            run("ip", *in_host, "link", "set", "eth0", "up")
            run("ip", *cable, "link", "set", host, "up")
        command = ("ip", "netns", "exec", f"{name}-cable", sys.executable, str(LINK_PROGRAM), "venue", "desk")
        process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        )
        stack.callback(process.kill)
        assert process.stdout is not None
        if process.stdout.readline() != "ready\n":
            pytest.skip("needs raw packet sockets; see the error above")
        yield Machines(Cable(process), name)
