"""The child process of `PeerService`. It serves each connection on a thread, and exits when its parent does."""

import contextlib
import json
import math
import os
import select
import socket
import sys
import threading
import time
from pathlib import Path
from typing import Any

import lmdb

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core import certificates
from seriatim._reload.apply import apply_for_member
from seriatim.auth.certificates import as_pem
from seriatim.cluster.certificates import TlsContext, tls_context
from seriatim.cluster.config import certificate_name
from seriatim.cluster.peer_service.calls import (
    OPERATIONS,
    START_TIMEOUT_S,
    Call,
    Caller,
    is_administrator,
    is_member,
    is_node,
    relay,
)
from seriatim.cluster.peer_service.intact_blocks import IntactBlocks
from seriatim.cluster.peer_service.listener import ForeignCalls, peek_hello
from seriatim.cluster.peer_service.logons import ConnectionLimit, Logon, Logons
from seriatim.cluster.peer_service.peer_claims import PeerClaims, StandbyClaims
from seriatim.cluster.peer_service.protocol import (
    BATCH_BYTES,
    REQUEST_BYTES_MAX,
    RESPONSE_BYTES_MAX,
    AuthenticationFailed,
    Fields,
    NodeRemoved,
    NotSupplied,
    PeerError,
    join_values,
    receive_message,
    send_message,
)
from seriatim.cluster.peer_service.publisher_state import publisher_snapshot_path, publisher_snapshots
from seriatim.cluster.peer_service.service import FOREIGN_CALLS, MESSAGE_BYTES_MAX, ServerSettings
from seriatim.cluster.peer_service.source import NODE_NAME
from seriatim.cluster.peer_service.tls import TlsSocket
from seriatim.cluster.settings.addresses.entries import nodes_of, removal_text
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError
from seriatim.journal import JournalError, Meta
from seriatim.journal.conversion import whole_log_end
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.storage.claims import service_claims

HANDSHAKES_MAX = STRANGERS_MAX = USER_CONNECTIONS_MAX = 32
"""Limits on connections: in their handshakes, without any credential, and of each user other than the operator."""
STRANGER_BYTES_MAX, STRANGER_REQUESTS_MAX, STRANGER_TIMEOUT_S = 32 << 10, 16, 30.0
"""Limits of a connection without any credential. They suffice to join."""
USER_BYTES_MAX = 2 << 20
HANDSHAKE_TIMEOUT_S = 5.0
IDLE_TIMEOUT_S = 60.0
ACCEPT_PAUSE_S = 0.1
NICENESS = 10


class PeerServer:
    """Serves one member's journal and status."""

    def __init__(self, settings: ServerSettings, parent: socket.socket) -> None:
        self._parent, self._calls = parent, socket.socket(fileno=settings.calls_fd)
        self._journal = Path(settings.journal)
        self._tls_files = Path(settings.certificate), Path(settings.key), Path(settings.ca)
        self._tls = tls_context(*self._tls_files, is_server=True)
        self._store = SettingsStore(self._journal)
        self._blocks = IntactBlocks(self._journal, BATCH_BYTES)
        self._claims = PeerClaims(self._journal)
        self._standby_claims = StandbyClaims(self._journal)
        self._log = ThrottledLog("seriatim.cluster")
        self._latest: Fields = {"status": {"state": "starting"}, "at": time.monotonic(), "names": settings.names}
        self._logons = Logons(self._journal, self._calls, lambda: self._latest["status"])
        self._handshakes, self._strangers = ConnectionLimit(HANDSHAKES_MAX), ConnectionLimit(STRANGERS_MAX)
        self._cluster_id = bytes.fromhex(NODE_NAME.findall(min(settings.names))[0][1])
        self._foreign_calls = ForeignCalls(self._cluster_id)
        self._users: dict[str, ConnectionLimit] = {}

    def run(self, listener: socket.socket) -> None:
        """Accept connections and follow the member's status, until the parent closes its socket."""
        listener.setblocking(False)
        parent, poller = self._parent, select.poll()
        poller.register(listener, select.POLLIN)
        poller.register(parent, select.POLLIN)
        while not (events := dict(poller.poll())).get(parent.fileno(), 0) & select.POLLHUP:
            if parent.fileno() not in events:
                self._accept(listener)
            else:
                self._set_status(json.loads(parent.recv(MESSAGE_BYTES_MAX)))

    def _set_status(self, latest: Fields) -> None:
        if latest["reloads"] != self._latest.get("reloads", 0):
            self._reload_tls()
        self._latest = latest
        self._standby_claims.unlock_silent()
        self._blocks.expire()
        status = latest["status"]
        try:
            self._standby_claims.release(latest["removed"])
            if status.get("voters"):
                self._claims.release_removed({*status["voters"], *status["learners"]}, status["last_id"])
            for peer in status.get("peers", ()):
                self._claims.update(peer["id"], is_connected=peer["connected"], checkpointed=peer["checkpointed"])
        except OSError as error:
            self._log.warning("cannot record what another member needs, so truncation may remove it", error=str(error))

    def _reload_tls(self) -> None:
        try:
            self._tls = tls_context(*self._tls_files, is_server=True)
        except ConfigError as error:
            self._log.warning("the peer service keeps its previous certificate", error=str(error))

    def _accept(self, listener: socket.socket) -> None:
        tls = self._tls
        try:
            plain, address = listener.accept()
            connection = TlsSocket(plain, tls.native, None, HANDSHAKE_TIMEOUT_S)
        except (BlockingIOError, ConnectionError):
            return
        except OSError as error:
            self._log.warning("the peer service cannot accept a connection", error=str(error))
            time.sleep(ACCEPT_PAUSE_S)
            return
        threading.Thread(target=self._serve, args=(connection, tls, *address[:2]), daemon=True).start()

    def _serve(self, connection: TlsSocket, tls: TlsContext, host: str, port: int) -> None:
        with connection:
            try:
                with self._handshakes.holding(connection):
                    self._report_foreign_calls(connection, host)
                    chain = connection.handshake()
                connection.timeout_s = IDLE_TIMEOUT_S
                if chain:
                    self._serve_node(connection, tls, chain)
                elif logon := self._serve_stranger(connection, host):
                    self._serve_user(connection, logon)
            except (ConnectionError, TimeoutError):
                pass
            except (AuthenticationFailed, NodeRemoved, NotSupplied) as error:
                self._log.warning("the peer service has refused a key", address=f"{host}:{port}", error=str(error))
                with contextlib.suppress(OSError):
                    send_message(connection, {"error": str(error), "kind": type(error).__name__})
            except (OSError, PeerError) as error:
                address = f"{host}:{port}"
                self._log.warning("the peer service has refused a connection", address=address, error=str(error))

    def _report_foreign_calls(self, connection: TlsSocket, host: str) -> None:
        if calls := self._foreign_calls.add(peek_hello(connection.fd), host, time.monotonic()):
            self._log.warning(FOREIGN_CALLS, calls=calls)

    def _serve_node(self, connection: TlsSocket, tls: TlsContext, chain: list[bytes]) -> None:
        names = [name for leaf in certificates.parse(as_pem(chain[0]).encode()) for name in leaf.names]
        try:
            bytes_max = RESPONSE_BYTES_MAX if is_member(self._authorize(names)) else REQUEST_BYTES_MAX
        except NodeRemoved:
            connection.deadline = time.monotonic() + HANDSHAKE_TIMEOUT_S
            with self._strangers.holding(connection):  # closing with an unread request could discard the response
                receive_message(connection.recv_into, REQUEST_BYTES_MAX)
            raise
        while True:
            request, _ = receive_message(connection.recv_into, bytes_max)
            if tls.ca != self._tls.ca and not certificates.trusts((tls := self._tls).ca, as_pem(*chain).encode()):
                return None
            caller = self._authorize(names)
            if is_member(caller) and request.get("get") == "watch":
                return self._pass_to_member(connection, request)
            send_message(connection, *self._respond(request, caller))

    def _serve_stranger(self, connection: TlsSocket, host: str) -> Logon | None:
        """Serve a client until it proves a key."""
        connection.deadline = time.monotonic() + STRANGER_TIMEOUT_S
        with self._strangers.holding(connection):
            for _ in range(STRANGER_REQUESTS_MAX):
                request, _ = receive_message(connection.recv_into, STRANGER_BYTES_MAX)
                if isinstance(user := request.get("logon"), str):
                    return self._logons.verify(connection, user, request.get("proof"), host)
                send_message(connection, *self._respond(request, Caller("stranger")))
        return None

    def _serve_user(self, connection: TlsSocket, logon: Logon) -> None:
        connection.deadline = math.inf
        limit = self._users.setdefault(logon.user, ConnectionLimit(USER_CONNECTIONS_MAX))
        with limit.holding(connection) if logon.user else contextlib.nullcontext():
            send_message(connection, {"proof": connection.proof("server", logon.user, bytes.fromhex(logon.key))})
            while True:
                request, _ = receive_message(connection.recv_into, USER_BYTES_MAX if logon.user else RESPONSE_BYTES_MAX)
                send_message(connection, *self._respond(request, self._logons.caller(logon)))

    def _pass_to_member(self, connection: TlsSocket, request: Fields) -> None:
        """Give a failure detector's connection to the parent, so that it closes as soon as the parent dies."""
        if not isinstance(member_id := request.get("member"), int):
            raise PeerError("its watch request names no member")
        socket.send_fds(self._parent, [json.dumps({"watcher": member_id}).encode()], [connection.fd])
        send_message(connection, {})

    def _authorize(self, names: list[str]) -> Caller:
        """Return the certificate's owner. Raises PeerError if it is not in the cluster file."""
        listed = self._latest["names"]
        if not any(name in listed for name in names):
            for node_id in (held := nodes_of(self._store.read_core())):
                if certificate_name(self._cluster_id, node_id) in names and (removal := removal_text(held, node_id)):
                    raise NodeRemoved(removal)
            raise PeerError("its certificate does not belong to a member of this cluster")
        return min(Caller(*listed[name]) for name in names if name in listed)

    def _respond(self, request: Fields, caller: Caller) -> tuple[Fields, bytes]:
        if not is_node(caller) and not _is_permitted(request, caller):
            return {"error": "this key does not permit the request"}, b""
        if "do" in request and not is_administrator(caller):
            return {"refused": "this needs a member's key, not a standby's", "temporary": False}, b""
        try:
            return self._serve_request(request, caller)
        except (JournalError, OSError, lmdb.Error) as error:
            self._log.warning("the peer service cannot serve a request", error=str(error))
            return {"error": str(error)}, b""

    def _serve_request(self, request: Fields, caller: Caller) -> tuple[Fields, bytes]:  # noqa: C901, PLR0911
        match request:
            case {"get": "status"}:
                latest = self._latest
                return {"status": latest["status"], "age_ms": round(1e3 * (time.monotonic() - latest["at"]))}, b""
            case {"do": str(operation), "member": int(member)} if operation in OPERATIONS and 0 <= member < 1 << 63:
                return relay(self._calls, "operate", Call(request, caller), START_TIMEOUT_S), b""
            case {"call": str(name), "fields": dict(fields)}:
                return relay(self._calls, name, Call(fields, caller)), b""
            case {"do": "change", "change": dict(fields)}:
                return self._change(fields), b""
            case {"get": "inventory", "service_claims": True}:
                return {"service_claims": service_claims(self._journal)}, b""
            case {"get": "inventory"}:
                return self._inventory() | {"publisher_snapshots": sorted(publisher_snapshots(self._journal))}, b""
            case {"get": "end"}:
                end = whole_log_end(self._journal)
                return {"index": end.index, "term": end.term, "next_seq": end.next_seq, "time_ns": end.time_ns}, b""
            case {"get": "origin"}:
                with Meta(self._journal) as meta:
                    schemas = meta.schemas()
                    origin = {"created_ns": meta.created_ns, "schemas": list(schemas)}
                return origin, join_values(list(schemas.values()))
            case {"claim": int(index), "standby": int(standby)} if 0 <= index < 1 << 63 and 0 < standby < 1 << 16:
                self._standby_claims.renew(standby, index)
                return {}, b""
            case {"get": "blocks", "first": int(first)} if 0 < first < 1 << 63:
                return {}, join_values(self._read_blocks(first, checks_all=not request.get("unchecked")))
            case {"get": "snapshot", "index": int(index), "offset": int(offset)} if 0 <= offset < 1 << 63:
                path_of = publisher_snapshot_path if request.get("publisher") else snapshot_path
                with path_of(self._journal, index).open("rb") as file:
                    return {}, os.pread(file.fileno(), BATCH_BYTES, offset)
            case _:
                return {"error": "unknown request"}, b""

    def _read_blocks(self, first: int, *, checks_all: bool) -> list[bytes]:
        values = self._blocks.read(first, checks_all=checks_all)
        # Until the journal has been opened, the index of its write-ahead log may lack committed blocks.
        if not values and self._latest["status"].get("state") == "repairing":
            return self._blocks.read_logged(first)
        return values

    def _change(self, fields: Fields) -> Fields:
        outcomes = apply_for_member(fields, os.getppid())
        if any(each.subject.startswith("node") and each.result == "reloaded" for each in outcomes):
            self._reload_tls()  # the operator's next command may come before the member's next status
        return {"outcomes": outcomes}

    def _inventory(self) -> Fields:
        with Meta(self._journal) as meta:
            skips = {str(seq): value.hex() for seq, value in meta.skips().items()}
            return {"first": meta.first_segment, "snapshots": scan(self._journal).snapshots, "skips": skips}


def _is_permitted(request: Fields, caller: Caller) -> bool:
    """True if a caller without a certificate may make this request. Further fields could select another request."""
    is_administration = request == {"get": "status"} or set(request) in ({"do", "member"}, {"do", "change"})
    return set(request) == {"call", "fields"} or (is_administration and is_administrator(caller))


def main(settings: ServerSettings) -> None:
    """Run the server, and send its log to the parent."""
    os.nice(NICENESS)  # after the imports: at low priority on a busy machine, they would outlast a query's timeout
    parent = socket.socket(fileno=settings.parent_fd)

    def forward(name: str, level: str, event: str, details: dict[str, Any]) -> None:  # noqa: ARG001
        parent.send(json.dumps({"event": event, **details}).encode(), socket.MSG_DONTWAIT)

    Log.handler = staticmethod(forward)
    with contextlib.suppress(ConnectionError):
        PeerServer(settings, parent).run(socket.socket(fileno=settings.listener_fd))
    os._exit(0)  # a thread may be reading a segment, which the interpreter's cleanup would unmap


if __name__ == "__main__":
    main(ServerSettings(**json.loads(sys.argv[1])))
