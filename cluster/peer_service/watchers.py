"""The connections by which the peers' failure detectors watch a member's process."""

import socket

PROBES_BYTES_MAX = 4_096


class Watchers:
    """Keeps one connection per peer. The kernel closes them when this process ends."""

    def __init__(self) -> None:
        self._connections: dict[int, socket.socket] = {}

    def add(self, member_id: int, fd: int) -> None:
        """Take over a connection, in place of that peer's previous one."""
        self._remove(member_id)
        connection = self._connections[member_id] = socket.socket(fileno=fd)
        connection.set_inheritable(False)
        connection.setblocking(False)

    def drain(self) -> None:
        """Discard the probes, and the connections that have ended."""
        for member_id, connection in list(self._connections.items()):
            try:
                has_ended = not connection.recv(PROBES_BYTES_MAX)
            except OSError as error:
                has_ended = not isinstance(error, BlockingIOError)
            if has_ended:
                self._remove(member_id)

    def close(self) -> None:
        """Close all connections."""
        for member_id in list(self._connections):
            self._remove(member_id)

    def _remove(self, member_id: int) -> None:
        if (connection := self._connections.pop(member_id, None)) is not None:
            connection.close()
