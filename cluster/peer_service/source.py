"""The client of another member's peer service."""

import os
import socket
import ssl
import threading
import time
from dataclasses import dataclass
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim.cluster.config import ClusterConfig, certificate_name
from seriatim.cluster.peer_service.calls import ERRORS
from seriatim.cluster.peer_service.dial import dial
from seriatim.cluster.peer_service.protocol import (
    RESPONSE_BYTES_MAX,
    Fields,
    NotSupplied,
    PeerError,
    receive_message,
    send_message,
    split_values,
)
from seriatim.journal.format.position import Position

POLL_S = 0.05
"""Interval at which a wait for a response checks for a stop."""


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
        tls: ssl.SSLContext,
        timeout_s: float,
        stop: threading.Event,
        *,
        connect_timeout_s: float | None = None,
    ) -> None:
        self.member_id = member_id
        self._timeout_s = timeout_s
        self._stop = stop
        name = certificate_name(cluster.cluster_id, member_id)
        try:
            with dial(*cluster.node(member_id).address, connect_timeout_s or timeout_s) as plain:
                plain.settimeout(timeout_s)
                plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._connection = tls.wrap_socket(plain, server_hostname=name)
        except OSError as error:
            raise PeerError(_describe(error)) from None

    def status(self) -> Fields:
        """The member's last status, with its age as `age_ms`."""
        fields, _ = self._request(get="status")
        return fields["status"] | {"age_ms": fields["age_ms"]}

    def inventory(self) -> Inventory:
        """The start of the member's journal, its snapshots and its skips."""
        fields, _ = self._request(get="inventory")
        skips = {int(seq): bytes.fromhex(value) for seq, value in fields["skips"].items()}
        return Inventory(fields["first"], fields["snapshots"], skips)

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
        return socket.socket(fileno=os.dup(self._connection.fileno()))

    def _request(self, **request: Any) -> tuple[Fields, memoryview]:
        try:
            self._connection.settimeout(self._timeout_s)
            send_message(self._connection, request)
            self._connection.settimeout(POLL_S)
            fields, payload = receive_message(self._read_into, RESPONSE_BYTES_MAX)
        except OSError as error:
            raise PeerError(_describe(error)) from None
        if "error" in fields:
            raise ERRORS.get(fields.get("kind", ""), NotSupplied)(fields["error"])
        return fields, payload

    def _read_into(self, buffer: memoryview) -> int:
        deadline = time.monotonic() + self._timeout_s
        while not self._stop.is_set():
            try:
                return self._connection.recv_into(buffer)
            except TimeoutError:
                if time.monotonic() > deadline:
                    raise
        raise Stopped

    def close(self) -> None:
        self._connection.close()


def _describe(error: OSError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is not that member's: {error.verify_message}"
    return "timed out waiting for a response" if isinstance(error, TimeoutError) else error.strerror or str(error)
