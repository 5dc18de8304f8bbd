"""Allows only one process per use of a channel on a driver. Two nodes would both execute every command, and the readers
of two recorders or publishers would receive a mix of both.

The lock is a file in the driver's directory. The kernel releases it however the process ends, so a killed node can
restart at once; Aeron itself would show its dead client as live for five seconds. A restarting driver empties its
directory, which also removes the locks of the nodes that it disconnected.
"""

import fcntl
import hashlib
import os
import socket
import time
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from seriatim._common.closeable import Closeable, close_in_forked_child
from seriatim._common.log import Log
from seriatim.aeron import DriverActiveError
from seriatim.config import INGRESS_STREAM
from seriatim.errors import ConfigError, IngressTaken, SeriatimError

log = Log("seriatim.node")

LOCK_TIMEOUT_S = 1.0
"""Time to wait for a lock. A killed process holds its locks until the kernel has torn it down, which a disk sync
delays.
"""

RETRY_S = 0.01


@dataclass(frozen=True, slots=True)
class ChannelUse:
    """An exclusive use of a channel."""

    stream: int
    name: str
    """The use's name in the lock's file name and in log messages."""
    error: type[SeriatimError]
    """The error raised if another process holds the lock."""
    taken: str
    """That error's message. `{holder}` is the other process, `{place}` the channel and the driver."""


INGRESS = ChannelUse(
    INGRESS_STREAM,
    "ingress",
    IngressTaken,
    "process {holder} already receives commands on {place}, and both nodes would execute every command. Stop that "
    "node, or give this one another channel (--ingress) or another driver (--aeron-dir)",
)


class ChannelLock(Closeable):
    """Locks one channel of the driver in `aeron_dir` for a use. A context manager. Raises the use's error if another
    process holds the lock.
    """

    def __init__(self, use: ChannelUse, aeron_dir: str, channel: str) -> None:
        self._use = use
        name = hashlib.sha256(f"{address(channel)} {use.stream}".encode()).hexdigest()[:16]
        path = Path(aeron_dir) / f"seriatim-{use.name}-{name}.lock"
        try:
            self._fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o644)
        except OSError as error:
            raise ConfigError(f"cannot write to the driver's directory {aeron_dir}: {error.strerror}") from error
        try:
            self._acquire(aeron_dir, channel)
        except BaseException:
            self.close()
            raise
        os.ftruncate(self._fd, 0)
        os.pwrite(self._fd, f"{os.getpid()}\n".encode(), 0)
        close_in_forked_child(self)

    def _acquire(self, aeron_dir: str, channel: str) -> None:
        deadline = time.monotonic() + LOCK_TIMEOUT_S
        has_logged = False
        while not self._try_lock():
            holder = os.pread(self._fd, 64, 0).decode(errors="replace").strip() or "unknown"
            if not has_logged:
                log.info(
                    f"{self._use.name} is taken, waiting", channel=channel, holder=holder, patience_s=LOCK_TIMEOUT_S
                )
                has_logged = True
            if time.monotonic() > deadline:
                location = f"{channel} of the driver in {aeron_dir}"
                raise self._use.error(self._use.taken.format(holder=holder, place=location))
            time.sleep(RETRY_S)

    def _try_lock(self) -> bool:
        try:
            fcntl.flock(self._fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        return True

    def close(self) -> None:
        """Release the lock."""
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1


def lock_channels(stack: ExitStack, use: ChannelUse, aeron_dir: str, channels: Iterable[str]) -> None:
    """Lock the channels that have a fixed address, until the stack is closed. Raises the use's error."""
    for channel in filter(has_fixed_address, channels):
        stack.enter_context(ChannelLock(use, aeron_dir, channel))


def check_no_running_node(aeron_dir: str) -> None:
    """Raise DriverActiveError if a node is running on this driver. For a node that would start its own driver there."""
    if holder := _holder(INGRESS, aeron_dir):
        raise DriverActiveError(
            f"a node (process {holder}) is running in {aeron_dir}. To trade on it, use Client() without a Node; to run "
            "another node beside it, pass --aeron-dir NAME (in Python NodeConfig(aeron_dir=…)) to the new node "
            "and its clients"
        )


def _holder(use: ChannelUse, aeron_dir: str) -> str:
    """Id of the process that holds a channel of this driver for `use`; empty if there is none."""
    for path in Path(aeron_dir).glob(f"seriatim-{use.name}-*.lock"):
        # A stopping driver removes its directory.
        with suppress(FileNotFoundError, PermissionError), open(path) as file:
            try:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return file.read(64).strip() or "unknown"
    return ""


def has_fixed_address(channel: str) -> bool:
    """True if two processes could collide on the channel. With port 0 the system picks a new port for each."""
    return not _parameters(channel).get("endpoint", "").endswith(":0")


def address(channel: str) -> str:
    """A channel's canonical address: its media and its resolved endpoint and control. Equal addresses get the same
    messages.
    """
    parameters = _parameters(channel)
    endpoints = [f"{name}={_resolved(parameters[name])}" for name in ("endpoint", "control") if name in parameters]
    return " ".join([channel.partition("?")[0], *endpoints])


def _parameters(channel: str) -> dict[str, str]:
    pairs = (pair.partition("=") for pair in channel.partition("?")[2].split("|"))
    return {name: value for name, _, value in pairs}


def _resolved(endpoint: str) -> str:
    host, _, port = endpoint.rpartition(":")
    try:
        addresses = socket.getaddrinfo(host.strip("[]"), int(port), type=socket.SOCK_DGRAM)
    except (OSError, ValueError):
        return endpoint  # Aeron reports the error later
    return str(sorted((family, sockaddr[:2]) for family, _, _, _, sockaddr in addresses)[0])
