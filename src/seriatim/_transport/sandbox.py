"""Keeps a test of a simulated venue that runs in real time away from live venues.

Such a test may use real venues that it has started itself. The environment names the process of the test, so that its
threads and child processes follow the same rule.
"""

import os
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from contextvars import ContextVar
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import Any, Literal, NamedTuple
from weakref import WeakSet

from seriatim.aeron import AeronError, Channel, is_driver_active
from seriatim.aeron.logs import CncFile
from seriatim.config import CNC_FILE, ClientConfig, Fallback
from seriatim.errors import NotSimulated

VARIABLE = "SERIATIM_TEST_PID"
STRAY_EVENT = "seriatim.sandbox.stray"
"""The audit event of an attempt to reach a venue that is not the test's."""
NO_DRIVER_EVENT = "seriatim.sandbox.no_driver"
"""That of a client which waits for a media driver, whoever may start it."""
TEST_THREADS: WeakSet[threading.Thread] = WeakSet()
"""The threads that such tests have started. The rule holds for them after their test."""
IN_TEST_TASK = ContextVar("IN_TEST_TASK", default=False)
"""The same for their tasks, on an event loop that several tests share."""
ESTABLISHED, LISTENING = "01", "0A"
"""States of a TCP socket in /proc/net."""

Owner = Literal["nobody", "test", "other", "unknown", "venue"]
"""What serves an address: a process of the test, another one that is no part of a venue, one that cannot be inspected
or is remote, or one of a live venue."""
Address = IPv4Address | IPv6Address


class Socket(NamedTuple):
    """A line of /proc/net/tcp or its kin."""

    local: tuple[Address, int]
    remote: tuple[Address, int]
    state: str
    link: str
    """The target of its descriptors in /proc/PID/fd."""


def refuse_live_venue(config: ClientConfig, *, connects: bool = False) -> None:
    """Within such a test, raise NotSimulated if these settings lead to a venue that the test has not started."""
    if (test := os.environ.get(VARIABLE, str(os.getpid()) if was_started_by_test() else "")).isdecimal():
        owner = venue_owner(config, int(test))
        if owner == "venue":
            raise stray(f"the venue of {config.aeron_dir} and {', '.join(config.ingress_channels)}")
        if owner == "nobody" and connects:
            sys.audit(NO_DRIVER_EVENT, config.aeron_dir)


def was_started_by_test() -> bool:
    """True in one of the threads and tasks of such a test."""
    return IN_TEST_TASK.get() or (bool(TEST_THREADS) and threading.current_thread() in TEST_THREADS)


def call_for_test(test: int, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
    """Apply the rule to one call in the worker of a process pool, which may be older than the test."""
    if os.getpid() == test or VARIABLE in os.environ:
        return function(*args, **kwargs)
    os.environ[VARIABLE] = str(test)
    try:
        return function(*args, **kwargs)
    finally:
        os.environ.pop(VARIABLE, None)


def stray(what: str) -> NotSimulated:
    """Return the error for something that may be a live venue."""
    sys.audit(STRAY_EVENT, what)
    return NotSimulated(
        f"a test of a simulated venue cannot reach {what}, which it has not started: that could trade on a live venue. "
        "Use simulated_venue.client(), the fixture node_process, or a test without simulated_venue"
    )


def venue_owner(config: ClientConfig, test: int) -> Owner:
    """Return "test" if a client's driver is the test's, and none of its addresses is another's; else "nobody" without
    a driver, or "venue".
    """
    endpoints = [("udp", Channel.parse(it).parameters.get("endpoint")) for it in config.ingress_channels]
    endpoints += [("tcp", config.fallback.address)] if isinstance(config.fallback, Fallback) else []
    for protocol, endpoint in endpoints:
        host, _, port = (endpoint or "").rpartition(":")
        if endpoint and port_owner(protocol, host.strip("[]"), int(port), test) not in ("nobody", "test"):
            return "venue"
    try:
        if not is_driver_active(config.aeron_dir):
            return "nobody"
        with CncFile(config.aeron_dir) as driver:
            return "test" if _descends_from(driver.pid, test) else "venue"
    except AeronError:
        return "venue"


def port_owner(protocol: str, host: str, port: int, test: int) -> Owner:
    """Return what serves a port of "tcp" or "udp"."""
    try:
        found = socket.getaddrinfo(host or "localhost", port, type=socket.SOCK_STREAM)
    except socket.gaierror:
        return "nobody"
    addresses = {_plain(ip_address(str(it[4][0]).partition("%")[0])) for it in found}
    if not all(map(_is_local, addresses)):
        return "unknown"
    links = {
        it.link
        for it in _sockets(protocol)
        if it.local[1] == port and (protocol == "udp" or it.state == LISTENING)
        if any(it.local[0] == address or it.local[0].is_unspecified or address.is_unspecified for address in addresses)
    }
    if not links or links <= _links(test):
        return "test" if links else "nobody"
    pids = [int(name) for name in os.listdir("/proc") if name.isdecimal() and links & _links(int(name))]
    if not pids:
        return "unknown"
    others = [pid for pid in pids if not _descends_from(pid, test)]
    return "venue" if any(map(_uses_aeron, others)) else "other" if others else "test"


def connected_peers() -> set[tuple[str, int]]:
    """Return the servers to which this process has TCP connections."""
    links, sockets = _links(os.getpid()), list(_sockets("tcp"))
    served = {it.local[1] for it in sockets if it.link in links and it.state == LISTENING}
    own = (it for it in sockets if it.link in links and it.state == ESTABLISHED and it.local[1] not in served)
    return {(str(it.remote[0]), it.remote[1]) for it in own}


def _sockets(protocol: str) -> Iterator[Socket]:
    for name in protocol, f"{protocol}6":
        with suppress(FileNotFoundError):  # a kernel without IPv6
            for fields in map(str.split, Path("/proc/net", name).read_text().splitlines()[1:]):
                yield Socket(_endpoint(fields[1]), _endpoint(fields[2]), fields[3], f"socket:[{fields[9]}]")


def _endpoint(text: str) -> tuple[Address, int]:
    """The kernel prints an address as 32-bit words in the machine's byte order."""
    words, port = text.split(":")
    packed = b"".join(int(words[at : at + 8], 16).to_bytes(4, sys.byteorder) for at in range(0, len(words), 8))
    return _plain(ip_address(packed)), int(port, 16)


def _plain(address: Address) -> Address:
    return getattr(address, "ipv4_mapped", None) or address


def _is_local(address: Address) -> bool:
    if address.is_loopback or address.is_unspecified or address.is_multicast:
        return not address.is_multicast
    family = socket.AF_INET if address.version == 4 else socket.AF_INET6
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
        probe.bind((str(address), 0))
        return True
    return False


def _links(pid: int) -> set[str]:
    links = set()
    with suppress(OSError):  # it has ended, or is another user's
        for name in os.listdir(f"/proc/{pid}/fd"):
            with suppress(OSError):
                links.add(os.readlink(f"/proc/{pid}/fd/{name}"))
    return links


def _uses_aeron(pid: int) -> bool:
    """Every gateway is a client of a media driver."""
    try:
        return f"/{CNC_FILE}" in Path(f"/proc/{pid}/maps").read_text(errors="replace")
    except OSError:
        return True


def _descends_from(pid: int, ancestor: int) -> bool:
    with suppress(OSError):
        while pid not in (0, ancestor):
            pid = int(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[1])
    return pid == ancestor
