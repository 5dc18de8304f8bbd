"""Relays on loopback, and the network of a test's cluster that is made of them, in one child process: its media
drivers, and a relay for each direction between two members. A partition stops relays, so it needs no privileges.

The child reads one JSON request per line and responds to each with a line. At the end of its input it removes the
drivers' directories and exits, so it also cleans up after a test that was killed.
"""

import asyncio
import json
import socket
import subprocess
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._transport.drivers import start_driver
from seriatim.errors import NodeFailed, SeriatimError

LOOPBACK = "127.0.0.1"
DATAGRAM_BYTES_MAX = 1 << 16
RECEIVE_BUFFER_BYTES = 1 << 21
"""Socket buffer size: above Aeron's receiver windows, so that a relay drops nothing. The kernel may grant less."""
BIND_ATTEMPTS = 100
STOP_TIMEOUT_S = 30.0


class LoopbackNetwork(Closeable):
    """Controls the child process from the test. Its methods raise NodeFailed if the child has failed."""

    def __init__(self) -> None:
        # A new session shields the child from Ctrl-C, so that it outlasts the members.
        self._child = subprocess.Popen(
            [sys.executable, "-P", "-m", __name__],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def start_driver(self, aeron_dir: str) -> None:
        """Start a media driver."""
        self._request("driver", aeron_dir)

    def add_relay(self, port: int) -> int:
        """Relay UDP and TCP to a loopback port, and return the relay's own port."""
        return self._request("relay", port)

    def cut(self, relay_ports: Sequence[int]) -> None:
        """Stop exactly these relays, and let all others run."""
        self._request("cut", relay_ports)

    def close(self) -> None:
        """Stop the relays and the drivers."""
        if self._child.returncode is None:
            try:
                self._child.communicate("\n", STOP_TIMEOUT_S)  # a forked child of the test may keep the pipe open
            except subprocess.TimeoutExpired:
                self._child.kill()
                self._child.communicate()

    def _request(self, kind: str, argument: object) -> Any:
        assert self._child.stdin is not None
        assert self._child.stdout is not None
        with suppress(BrokenPipeError):  # reported below, as a missing response
            print(json.dumps([kind, argument]), file=self._child.stdin, flush=True)
        result, error = json.loads(self._child.stdout.readline() or '[null, "its process has exited"]')
        if error:
            raise NodeFailed(f"the network of the cluster failed: {error}")
        return result


class Relay:
    """Forwards datagrams and connections to one port, and the responses back. It forwards what `tamper` returns for a
    datagram and its direction, which is True towards that port.
    """

    def __init__(self, target_port: int, tamper: Callable[[bytes, bool], bytes] = lambda datagram, _: datagram) -> None:
        self._target, self._tamper = (LOOPBACK, target_port), tamper
        self._listener, self._udp = _bind_both()
        self.port: int = self._udp.getsockname()[1]
        self._is_open = asyncio.Event()
        self._is_open.set()
        self._upstreams: dict[Any, socket.socket] = {}
        """A socket towards the target for each sender."""

    async def start(self) -> None:
        """Begin to forward."""
        asyncio.get_running_loop().add_reader(self._udp, self._forward_datagrams, self._udp, None)
        await asyncio.start_server(self._forward_connection, sock=self._listener)

    def set_cut(self, is_cut: bool) -> None:
        """Cut or restore the relay. A cut relay drops datagrams and stalls connections."""
        if is_cut:
            self._is_open.clear()
        else:
            self._is_open.set()

    def close(self) -> None:
        """Close the sockets, after the event loop has ended."""
        for each in (self._listener, self._udp, *self._upstreams.values()):
            each.close()

    def _forward_datagrams(self, source: socket.socket, requester: Any) -> None:
        with suppress(OSError):  # nothing more to read, or no space to send
            while True:
                datagram, sender = source.recvfrom(DATAGRAM_BYTES_MAX)
                if not self._is_open.is_set():
                    continue
                datagram = self._tamper(datagram, requester is None)
                if requester is None:
                    self._upstream(sender).sendto(datagram, self._target)
                else:
                    self._udp.sendto(datagram, requester)

    def _upstream(self, sender: Any) -> socket.socket:
        if sender not in self._upstreams:
            upstream = self._upstreams[sender] = _udp_socket(0)
            asyncio.get_running_loop().add_reader(upstream, self._forward_datagrams, upstream, sender)
        return self._upstreams[sender]

    async def _forward_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, asyncio.CancelledError):
            await self._is_open.wait()
            target_reader, target_writer = await asyncio.open_connection(*self._target)
            await asyncio.gather(self._copy(reader, target_writer), self._copy(target_reader, writer))
        writer.close()

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            while data := await reader.read(RECEIVE_BUFFER_BYTES):
                await self._is_open.wait()
                writer.write(data)
                await writer.drain()
        await self._is_open.wait()
        writer.close()


def _udp_socket(port: int) -> socket.socket:
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
    udp.setblocking(False)
    udp.bind((LOOPBACK, port))
    return udp


def _bind_both() -> tuple[socket.socket, socket.socket]:
    """A TCP listener and a UDP socket on the same port, because a member's peer address serves both."""
    for _ in range(BIND_ATTEMPTS):
        listener = socket.create_server((LOOPBACK, 0))
        with suppress(OSError):
            return listener, _udp_socket(listener.getsockname()[1])
        listener.close()
    raise OSError(f"no port on {LOOPBACK} is free for both UDP and TCP")


async def _serve(drivers: ExitStack) -> None:
    relays: list[Relay] = []

    async def handle(kind: str, argument: Any) -> int | None:
        if kind == "relay":
            relays.append(Relay(argument))
            await relays[-1].start()
            return relays[-1].port
        if kind == "driver":
            drivers.enter_context(start_driver(argument))
        else:
            for relay in relays:
                relay.set_cut(relay.port in argument)
        return None

    while line := (await asyncio.to_thread(sys.stdin.readline)).strip():
        try:
            response = await handle(*json.loads(line)), None
        except (SeriatimError, OSError) as error:
            response = None, str(error)
        print(json.dumps(response), flush=True)


if __name__ == "__main__":
    with ExitStack() as stack, suppress(BrokenPipeError):
        asyncio.run(_serve(stack))
