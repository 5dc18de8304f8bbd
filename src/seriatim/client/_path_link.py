"""Takes a client's session from one way to the other when `paths.py` says so.

The new connection is there before the old one is left, so the session stays logged on, and its orders stay. What was
under way by then the node still tells over the old one; where both ways work, the client reads that to its end.
"""

from abc import abstractmethod
from typing import Any

import numpy as np

from seriatim._common.exclusive import guarded
from seriatim._transport.connection import Connection, LoggedOn, SessionConnection
from seriatim._transport.paths import UDP_SILENCE_S, Path, Paths
from seriatim.client._calls import joined
from seriatim.client._session_link import SessionLink, Trouble, checked
from seriatim.config import IPC, ClientConfig
from seriatim.errors import SeriatimError


class PathLink(SessionLink):
    """Keeps a client's session on its node, by gRPC if need be and the client has a fallback."""

    def __init__(self, config: ClientConfig | None = None, **named: Any) -> None:
        super().__init__(config, **named)
        self._paths = None if self.config.fallback is None else Paths(self.config)
        self._left: SessionConnection | None = None
        """The connection that was lost. The node is not to miss it before it hears of the next one: orders may go when
        nobody is there."""

    @property
    @guarded
    def path(self) -> str:
        """What carries this client's commands now: `ipc`, `udp` or `grpc`."""
        if self._paths is None:
            is_ipc = all(channel.startswith(IPC) for channel in self.config.ingress_channels)
            return Path.IPC.value if is_ipc else Path.UDP.value
        return self._paths.path.value

    @property
    @guarded
    def commands_by_path(self) -> dict[str, int]:
        """How many commands this client has sent first over which path since it has connected. Only one with a fallback
        counts them."""
        return {} if self._paths is None else self._paths.commands(self.next_number)

    def _first_logon(self, connection: SessionConnection) -> None:
        try:
            super()._first_logon(connection)
        except BaseException:
            if self._paths is not None:
                self._paths.close()  # the caller has no open client to close, and a relay has threads
            raise

    def close(self) -> None:
        """Closes the connection. The session stays: `connect` takes it up again, as does another client under its id.

        In a forked child nothing is closed: the connection is the parent's.
        """
        super().close()
        if self._guard.is_own_process and self._paths is not None:
            self._paths.close()

    @abstractmethod
    def _read_out(self, last_event: int) -> np.ndarray:
        """What the node has still told over this connection, up to that event of the session."""

    def _change_over(self) -> None:
        """Goes by the other way if that is the better one by now. What came over the old one meanwhile is kept for the
        next poll."""
        if self._paths is not None and self._missed is None:
            better = self._paths.better()
            if better is not None:
                self._go_over(better)

    def _go_over(self, connection: Connection) -> None:
        try:
            logon = connection.log_on(self._next_claim())
            self._kept = joined((self._kept, self._read_out(logon.next_event - 1)))
            before, self._connection = self._connection, None  # nobody may call the native session without one
            if before is not None:
                before.close()
            trouble = checked(connection.resume_session(self._native, logon, self._trouble))
        except SeriatimError:
            connection.close()
            self._reconnect()  # the node may have taken that logon, and then the old one is over
            return
        self._logged_on_over(connection, logon)
        if trouble:
            self._mend(Trouble(trouble))

    def _leave_connection(self) -> None:
        if self._paths is None:
            super()._leave_connection()
        elif self._connection is not None:
            self._left, self._connection = self._connection, None

    def _reconnect(self, deadline: float | None = None) -> None:
        try:
            super()._reconnect(deadline)
        finally:
            left, self._left = self._left, None
            if left is not None:
                left.close()

    def _open_connection(self, deadline: float) -> SessionConnection:
        return super()._open_connection(deadline) if self._paths is None else self._paths.reach(deadline)

    def _logged_on_over(self, connection: SessionConnection, logon: LoggedOn) -> None:
        if self._paths is not None:
            self._paths.logged_on(self.next_number)
        super()._logged_on_over(connection, logon)
        if self._missed is not None:
            self._missed.ask_by(self._venue)

    @property
    def _venue(self) -> ClientConfig:
        return self.config if self._paths is None else self._paths.config

    @property
    def _silence_s(self) -> float:
        return UDP_SILENCE_S if self._paths is not None and self._paths.path is Path.UDP else super()._silence_s
