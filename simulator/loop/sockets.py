"""The built-ins that use a socket, as a program in virtual time sees them."""

import _socket
import os
from typing import Any

from seriatim._common.virtual import not_simulated
from seriatim.simulator.loop.isolation import NETWORK, refuse_tcp
from seriatim.simulator.loop.thread_scheduler import ThreadScheduler


class Sockets:
    """Refuses the use of sockets that are older than the program, which raises no audit event."""

    def __init__(self, scheduler: ThreadScheduler) -> None:
        self._scheduler = scheduler

    def send(self, connection: Any, *arguments: Any) -> int:
        refuse_tcp(connection.fileno())
        return _socket.socket.send(connection, *arguments)

    def sendall(self, connection: Any, *arguments: Any) -> None:
        refuse_tcp(connection.fileno())
        _socket.socket.sendall(connection, *arguments)

    def write_tls(self, session: Any, data: Any) -> int:
        if isinstance(session.owner, _socket.socket):
            refuse_tcp(session.owner.fileno())
        return session.write(data)

    def write(self, _: object, descriptor: int, data: Any) -> int:
        refuse_tcp(descriptor)
        return os.write(descriptor, data)

    def sendfile(self, _: object, out_fd: int, *arguments: Any, **options: Any) -> int:
        refuse_tcp(out_fd)
        return os.sendfile(out_fd, *arguments, **options)

    def recv(self, connection: Any, *arguments: Any) -> bytes:
        self._refuse_in_thread()
        return _socket.socket.recv(connection, *arguments)

    def recv_into(self, connection: Any, *arguments: Any, **options: Any) -> int:
        self._refuse_in_thread()
        return _socket.socket.recv_into(connection, *arguments, **options)

    def accept(self, listener: Any) -> Any:
        self._refuse_in_thread()
        return vars(_socket.socket)["_accept"](listener)

    def _refuse_in_thread(self) -> None:
        """A real wait would stop the tasks, from which the thread may expect its data."""
        if self._scheduler.calling_thread is not None:
            raise not_simulated(*NETWORK)
