"""Runs a test on a loopback device and a name service of its own, which reach nothing else."""

import functools
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

UNSHARE = ["unshare", "--map-root-user", "--net", "--mount"]
INSIDE = "SERIATIM_TEST_IN_PRIVATE_NETWORK"
NAME_SERVICE = {
    "hosts": "",
    "host.conf": "multi on\n",
    "nsswitch.conf": "passwd: files\nhosts: files dns\n",
    "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n",
}


def in_private_network(test: Callable[..., None]) -> Callable[..., None]:
    """Make a test run in another pytest process, in new namespaces. Its fixtures are set up in both processes."""

    @functools.wraps(test)
    def run(**fixtures: Any) -> None:
        if INSIDE in os.environ:
            configure("ip link set lo up mtu 1500")
            test(**fixtures)
            return
        if not all(map(shutil.which, ("tc", "nft"))) or subprocess.run([*UNSHARE, "true"], check=False).returncode:
            pytest.skip("needs namespaces, iproute2 and nftables")
        command = [*UNSHARE, sys.executable, "-m", "pytest", "-q", os.environ["PYTEST_CURRENT_TEST"].rpartition(" ")[0]]
        subprocess.run(command, cwd=Path(__file__).parents[1], env=os.environ | {INSIDE: "1"}, check=True)

    return run


def configure(script: str) -> None:
    """Run shell commands that change the private network."""
    assert INSIDE in os.environ
    subprocess.run(["sh", "-ec", script], check=True)


def drop(match: str) -> None:
    """Silently drop the packets that match an nftables expression."""
    chain = "add table inet t; add chain inet t c { type filter hook input priority 0; }"
    configure(f"ip link set lo gso_max_segs 1; nft '{chain}; add rule inet t c {match} drop'")


def loopback_bytes() -> int:
    """The bytes sent so far."""
    return int(Path("/proc/net/dev").read_text().partition("lo:")[2].split()[0])


def private_hosts(folder: Path) -> Path:
    """Return the file that replaces /etc/hosts. The lookup of any other name fails at once."""
    for name, text in NAME_SERVICE.items():
        (folder / name).write_text(text)
        configure(f"mount --bind {folder / name} /etc/{name}")
    return folder / "hosts"


@contextmanager
def silent_name_server() -> Iterator[socket.socket]:
    """Make the lookup of a name that is not in `private_hosts` outlast any test."""
    assert INSIDE in os.environ
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 53))
        yield server
