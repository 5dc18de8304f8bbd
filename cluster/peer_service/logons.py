"""Admits the peer service's clients that have no certificate, and limits what they can use up."""

import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from seriatim.cluster.peer_service.calls import START_TIMEOUT_S, Call, Caller, Handler, relay
from seriatim.cluster.peer_service.protocol import AuthenticationFailed, Fields, NotSupplied
from seriatim.cluster.peer_service.tls import TlsSocket
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings

USER_CALL = "user entry"
SERVICE = Caller("member", 0)
"""The peer service itself, as a caller. No member has its id."""
FAILURE_INTERVAL_S = 0.1
"""Time between the checks of a host's proofs after one has failed."""
THROTTLES = 256
"""Hosts share this many throttles, so that their number takes no memory."""
REFUSED = "the cluster does not accept this key; check the key file and the user's name"


class Logon(NamedTuple):
    """A key that a client has proved."""

    user: str
    key: str


class Logons:
    """Checks keys against the node's newest settings. Raises AuthenticationFailed, or NotSupplied if it has none."""

    def __init__(self, journal: Path, parent: socket.socket, status: Callable[[], Fields]) -> None:
        self._store, self._parent, self._status = SettingsStore(journal), parent, status
        self._throttles = [threading.Lock() for _ in range(THROTTLES)]

    def verify(self, connection: TlsSocket, user: str, proof: object, host: str) -> Logon:
        """Return the key that a client proves."""
        keys = self._entry(user)["keys"]
        with self._throttles[hash(host) % THROTTLES]:
            for key in keys:
                if connection.is_proof(proof, "client", user, bytes.fromhex(key)):
                    return Logon(user, key)
            time.sleep(FAILURE_INTERVAL_S)
        raise AuthenticationFailed(REFUSED)

    def caller(self, logon: Logon) -> Caller:
        """Return the key's owner, if the key is still valid."""
        if logon.key not in (entry := self._entry(logon.user))["keys"]:
            raise AuthenticationFailed(REFUSED)
        return Caller("user", user=logon.user, roles=entry.get("roles", 0))

    def _entry(self, user: str) -> Fields:
        """The stored settings come first, so that an operator also gets the status of a hung member."""
        stored, revision = self._store.read_core(), self._status().get("settings_revision", 0)
        if stored.revision >= max(1, revision):
            return stored.entries.get(f"user/{user}", {"keys": []})
        entry = relay(self._parent, USER_CALL, Call({"user": user, "revision": revision}, SERVICE), START_TIMEOUT_S)
        if "error" in entry:
            raise NotSupplied("this node cannot check keys yet; try again")
        return entry


def user_handler(await_change: Callable[[int, float], Settings], own_users: Callable[[], Fields]) -> Handler:
    """The parent's handler of `USER_CALL`. The node's `own_users` apply while the log holds no settings."""

    def serve(call: Call) -> Fields:
        settings = await_change(call.fields["revision"] - 1, 1.0)
        if settings.revision < call.fields["revision"]:
            raise NotSupplied("the newest settings have not arrived")
        return (settings.section("user") if settings.revision else own_users()).get(call.fields["user"], {"keys": []})

    return Handler(serve, lambda caller: caller == SERVICE)


class ConnectionLimit:
    """Beyond `count_max` connections the oldest is ended, so that idle ones lock nobody out."""

    def __init__(self, count_max: int) -> None:
        self._count_max, self._lock = count_max, threading.Lock()
        self._connections: list[TlsSocket] = []
        self._threads = threading.Semaphore(4 * count_max)
        """The thread of an ended connection may still wait for a handler or a throttle."""

    @contextmanager
    def holding(self, connection: TlsSocket) -> Iterator[None]:
        """Count a connection. Raises ConnectionError if too many are busy."""
        if not self._threads.acquire(blocking=False):
            raise ConnectionRefusedError
        with self._lock:
            self._connections.append(connection)
            if len(self._connections) > self._count_max:
                self._connections.pop(0).shutdown()
        try:
            yield
        finally:
            self._threads.release()
            with self._lock, suppress(ValueError):
                self._connections.remove(connection)
