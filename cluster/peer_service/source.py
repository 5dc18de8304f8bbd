"""The client of another member's peer service."""

import os
import re
import socket
import threading
import time
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any, Self

from seriatim._common.closeable import Closeable
from seriatim._core import certificates
from seriatim.auth.certificates import as_pem
from seriatim.cluster.certificates import TlsContext, pin_of
from seriatim.cluster.config import ClusterConfig, certificate_name, split_address
from seriatim.cluster.peer_service.calls import ERRORS
from seriatim.cluster.peer_service.dial import dial
from seriatim.cluster.peer_service.protocol import (
    RESPONSE_BYTES_MAX,
    AuthenticationFailed,
    Fields,
    NodeRemoved,
    NotSupplied,
    PeerError,
    receive_message,
    send_message,
    split_values,
)
from seriatim.cluster.peer_service.tls import KeyLogon, PeerTls, PinnedAuthority, TlsSocket
from seriatim.journal.format.position import Position
from seriatim.journal.storage.claims import SERVICE_CLAIM

POLL_S = 0.05
"""Interval at which a wait for a response checks for a stop."""
NODE_NAME = re.compile(r"member-([0-9]{1,5})\.([0-9a-f]{32})\.seriatim\.invalid")


class Stopped(Exception):
    """The caller has asked to stop."""


@dataclass(frozen=True, slots=True)
class Inventory:
    """The contents of a source's journal."""

    first_index: int
    snapshots: list[int]
    skips: dict[int, bytes]


class Source(Closeable):
    """A connection to one member's peer service. Every call raises PeerError on an error or after `timeout_s` without
    progress, and Stopped once `stop` is set. `connect_timeout_s` overrides the timeout for the TCP connect.
    """

    def __init__(
        self,
        cluster: ClusterConfig,
        member_id: int,
        tls: PeerTls,
        timeout_s: float,
        stop: threading.Event,
        *,
        connect_timeout_s: float | None = None,
    ) -> None:
        self.cluster_id, self.member_id = cluster.cluster_id, member_id
        self.timeout_s, self._stop = timeout_s, stop
        name = certificate_name(cluster.cluster_id, member_id)
        self._open(cluster.node(member_id).address, tls, name, connect_timeout_s or timeout_s)

    @classmethod
    def at(
        cls, address: str, tls: KeyLogon | PinnedAuthority, timeout_s: float, stop: threading.Event | None = None
    ) -> Self:
        """Connect to whichever node is at HOST:PORT. Its certificate gives `cluster_id` and `member_id`."""
        source = cls.__new__(cls)
        source.timeout_s, source._stop = timeout_s, stop or threading.Event()
        source._open(split_address(address, "the address"), tls, None, timeout_s)
        return source

    def _open(self, address: tuple[str, int], tls: PeerTls, name: str | None, connect_timeout_s: float) -> None:
        credentials = tls.latest().native if isinstance(tls, TlsContext) else None
        with ExitStack() as undo:
            try:
                plain = dial(*address, connect_timeout_s)
                self._connection = undo.enter_context(TlsSocket(plain, credentials, name, self.timeout_s))
                chain = self._connection.handshake()
            except OSError as error:
                raise _peer_error(error) from None
            if not isinstance(tls, TlsContext):
                self._verify_server(chain, tls, name)
            if isinstance(tls, KeyLogon):
                self._log_on(tls)
            undo.pop_all()

    def _verify_server(self, chain: list[bytes], tls: KeyLogon | PinnedAuthority, expected_name: str | None) -> None:
        names = (name for leaf in certificates.parse(as_pem(chain[0]).encode()) for name in leaf.names)
        matches = (NODE_NAME.fullmatch(name) for name in names if expected_name in (None, name))
        if not (match := next(filter(None, matches), None)):
            raise AuthenticationFailed("its certificate is not that member's; check the address")
        self.member_id, self.cluster_id = int(match[1]), bytes.fromhex(match[2])
        if isinstance(tls, KeyLogon):
            return  # the server proves the key instead
        if not (ca := as_pem(*(der for der in chain if pin_of(self.cluster_id, der) == tls.pin))):
            raise AuthenticationFailed("it lacks the token's authority; check the address, or use a new token")
        if reason := certificates.refusal(ca.encode(), as_pem(*chain).encode(), match[0], None):
            raise AuthenticationFailed(f"its certificate is not that member's: {reason}")

    def _log_on(self, logon: KeyLogon) -> None:
        response, _ = self._request(logon=logon.user, proof=self._connection.proof("client", logon.user, logon.key))
        if not self._connection.is_proof(response.get("proof"), "server", logon.user, logon.key):
            raise AuthenticationFailed("it cannot prove the key, so it is not this cluster's; check the address")

    def status(self) -> Fields:
        """The member's last status, with its age as `age_ms`."""
        fields, _ = self._request(get="status")
        return fields["status"] | {"age_ms": fields["age_ms"]}

    def inventory(self) -> Inventory:
        """The start of the member's journal, its snapshots and its skips."""
        fields, _ = self._request(get="inventory")
        skips = {int(seq): bytes.fromhex(value) for seq, value in fields["skips"].items()}
        return Inventory(fields["first"], fields["snapshots"], skips)

    def service_claims(self) -> dict[str, int]:
        """The index of each service's claim on the member's journal. An earlier release has none."""
        claims = self._request(get="inventory", service_claims=True)[0].get("service_claims", {})
        return {name: int(index) for name, index in claims.items() if SERVICE_CLAIM.fullmatch(name)}

    def origin(self) -> tuple[int, dict[int, bytes]]:
        """The journal's `created_ns`, and the IR of each schema version that its frames may have."""
        fields, payload = self._request(get="origin")
        return fields["created_ns"], dict(zip(fields["schemas"], split_values(payload), strict=True))

    def operate(self, operation: str, member_id: int) -> Fields:
        """Send an operator's request. The result has `refused` (a reason or None) and `temporary` (worth a retry)."""
        return self._request(do=operation, member=member_id)[0]

    def call(self, name: str, /, **fields: Any) -> Fields:
        """Call a handler of the node. Also raises the handler's `ERRORS`."""
        return self._request(call=name, fields=fields)[0]

    def change(self, fields: Fields) -> list[list[Any]]:
        """Apply a change of settings on the member's machine, and return the fields of each outcome."""
        response, _ = self._request(do="change", change=fields)
        if "refused" in response:
            raise PeerError(response["refused"])
        return response["outcomes"]

    def log_end(self) -> Position:
        """The end of the member's log, including blocks not known to be committed. The position has no hash."""
        return Position(**self._request(get="end")[0])

    def claim(self, standby_id: int, index: int) -> None:
        """Keep the blocks after `index` from truncation, for a standby."""
        self._request(claim=index, standby=standby_id)

    def blocks(self, first_index: int, *, unchecked: bool = False) -> list[bytes]:
        """The next committed blocks as they are stored; none if the member's log ends before `first_index`. The caller
        must check them. With `unchecked` the member need not, so the batch may continue past a damaged block.
        """
        return split_values(self._request(get="blocks", first=first_index, unchecked=unchecked)[1])

    def publisher_snapshots(self) -> list[int]:
        """The blocks after which the member's publisher has snapshots, in ascending order."""
        return self._request(get="inventory")[0]["publisher_snapshots"]

    def snapshot(self, index: int, *, publisher: bool = False) -> bytes:
        """The unchecked snapshot taken after this block: the journal's, or that of the `publisher`."""
        data = bytearray()
        while part := self._request(get="snapshot", index=index, offset=len(data), publisher=publisher)[1]:
            data += part
        return bytes(data)

    def watch(self, member_id: int) -> socket.socket:
        """Hand this connection to the peer's main process, for failure detection. Return a plain socket."""
        self._request(get="watch", member=member_id)
        return socket.socket(fileno=os.dup(self._connection.fd))

    def _request(self, **request: Any) -> tuple[Fields, memoryview]:
        try:
            self._connection.timeout_s = self.timeout_s
            send_message(self._connection, request)
            self._connection.timeout_s = POLL_S
            fields, payload = receive_message(self._read_into, RESPONSE_BYTES_MAX)
        except OSError as error:
            raise _peer_error(error) from None
        if fields.get("kind") == AuthenticationFailed.__name__:
            raise AuthenticationFailed(fields.get("error"))
        if fields.get("kind") == NodeRemoved.__name__:
            raise NodeRemoved(fields.get("error"))
        if "error" in fields:
            raise ERRORS.get(fields.get("kind", ""), NotSupplied)(fields["error"])
        return fields, payload

    def _read_into(self, buffer: memoryview) -> int:
        deadline = time.monotonic() + self.timeout_s
        while not self._stop.is_set():
            try:
                return self._connection.recv_into(buffer)
            except TimeoutError:
                if time.monotonic() > deadline:
                    raise
        raise Stopped

    def close(self) -> None:
        self._connection.close()


def _peer_error(error: OSError) -> PeerError:
    if isinstance(error, TimeoutError):
        return PeerError("timed out waiting for a response")
    if isinstance(error, PermissionError) and error.errno is None:
        is_older = "CertificateRequired" in str(error)
        return AuthenticationFailed("its release admits only members' keys; upgrade it" if is_older else str(error))
    return PeerError(error.strerror or str(error))
