"""An asyncio transport to a simulated gateway."""

import asyncio
import socket
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from seriatim.simulator.fix._socket import SimulatedSocket

if TYPE_CHECKING:
    from seriatim.simulator.fix._gateway import SimulatedFixGateway


class StreamTransport(asyncio.Transport):
    """Behaves like asyncio's socket transport, with a write buffer that is always empty."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        gateway: "SimulatedFixGateway",
        protocol_factory: Callable[[], asyncio.BaseProtocol],
    ) -> None:
        self._loop, self._native, self._descriptor = loop, gateway._native, gateway._open()
        self._socket = SimulatedSocket(gateway, self._descriptor)
        super().__init__({"peername": gateway.address, "sockname": ("127.0.0.1", 0), "socket": self._socket})
        self._is_closing = self._is_paused = self._is_at_end = self._has_sent_eof = False
        self._write_limits = 0, 0
        self._protocol: Any = protocol_factory()
        self._protocol.connection_made(self)
        self._watch()

    def get_protocol(self) -> asyncio.BaseProtocol:
        return self._protocol

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        self._protocol = protocol

    def is_closing(self) -> bool:
        return self._is_closing

    def is_reading(self) -> bool:
        return not (self._is_closing or self._is_paused)

    def pause_reading(self) -> None:
        self._is_paused = True

    def resume_reading(self) -> None:
        self._is_paused = False
        self._watch()

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self._has_sent_eof:
            raise RuntimeError("Cannot call write() after write_eof()")
        try:
            if not self._is_closing:
                self._socket.sendall(data)
        except ConnectionError as error:
            self._close(error)

    def can_write_eof(self) -> bool:
        return True

    def write_eof(self) -> None:
        if not self._is_closing:
            self._has_sent_eof = True
            self._socket.shutdown(socket.SHUT_WR)

    def get_write_buffer_size(self) -> int:
        return 0

    def get_write_buffer_limits(self) -> tuple[int, int]:
        return self._write_limits

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._write_limits = low or 0, high or 0

    def close(self) -> None:
        self._close(None)

    def abort(self) -> None:
        self._close(None)

    def _watch(self) -> None:
        if self.is_reading() and not self._is_at_end:
            self._loop.add_reader(self._descriptor, self._on_readable)
            self._native.arm(self._descriptor)

    def _on_readable(self) -> None:
        try:
            if self.is_reading() and (data := self._native.receive(self._descriptor)) is not None:
                self._deliver(data)
        except ConnectionError as error:
            self._close(error)
        except Exception as error:
            self._close(error)
            raise
        self._watch()

    def _deliver(self, data: bytes) -> None:
        if not data:
            self._is_at_end = True
            if not self._protocol.eof_received():
                self.close()
        elif isinstance(self._protocol, asyncio.BufferedProtocol):
            while data and not self._is_closing:
                with memoryview(self._protocol.get_buffer(len(data))) as buffer:
                    if not (length := min(len(buffer), len(data))):
                        raise RuntimeError("get_buffer() returned an empty buffer")
                    buffer[:length], data = data[:length], data[length:]
                self._protocol.buffer_updated(length)
        else:
            self._protocol.data_received(data)

    def _close(self, error: Exception | None) -> None:
        if self._is_closing:
            return
        self._is_closing = True
        self._socket.close()
        if not self._loop.is_closed():
            self._loop.remove_reader(self._descriptor)
            self._loop.call_soon(self._protocol.connection_lost, error)
