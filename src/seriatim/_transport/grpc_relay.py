"""The client's side of the gRPC fallback: a relay on an IPC channel of its media driver, which stands in for the venue.

The relay forwards requests to a `seriatim gateway grpc`, and responses back, so the rest of the client sees only Aeron
channels.
"""

import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from types import ModuleType
from typing import Any

from seriatim._common.limits import CLIENT_TERM_BYTES, DRIVER_TIMEOUT_MS, FOLLOWER_TERM_BYTES
from seriatim._core.waiter import Waiter
from seriatim._transport.grpc_framing import BATCH_BYTES, CARRIED_BYTES_MAX, METHOD, pack, unpack
from seriatim._transport.response_stream import new_stream_id
from seriatim.aeron import Aeron, AeronError, ExclusivePublication, Image, ImageEvent, MessageBatch, OfferResult
from seriatim.aeron._waiter import attach_waiter
from seriatim.auth._follow_proof import PROTOCOL_VERSION as FOLLOW_VERSION
from seriatim.auth.certificates import read_pem
from seriatim.config import IPC, Fallback
from seriatim.errors import ConfigError
from seriatim.schemas import CodecError, Connect, decode

END_CHECK_S = 0.1
"""Interval at which a silent connection is checked for the end of its stream, which wakes nobody."""
PARK_S = 0.001
"""Pause under back pressure, and between those checks while the relay closes."""
SUBSCRIBE_TIMEOUT_S = 1.0
"""Time within which a client's response subscription must be connected."""
LINGER_S = 1.0
"""Time for which a closing relay still forwards what its clients have sent."""
REASON_BYTES_MAX = 500
"""Maximum length of the reason for rejecting an image; Aeron does not deliver a longer reason."""


def load_grpc() -> ModuleType:
    """Import the optional package `grpc`. Raises ConfigError if it is not installed."""
    try:
        import grpc  # noqa: PLC0415
    except ImportError as error:
        raise ConfigError(f"a fallback needs grpcio: pip install 'seriatim[grpc]' ({error})") from None
    return grpc


def open_channel(fallback: Fallback) -> Any:
    """Open a gRPC channel to the gateway. Raises ConfigError if a PEM file is unreadable."""
    grpc = load_grpc()
    options = [
        ("grpc.max_receive_message_length", CARRIED_BYTES_MAX),
        ("grpc.max_reconnect_backoff_ms", 1_000),
        ("grpc.use_local_subchannel_pool", 1),  # do not share another client's failed connection
    ]
    if fallback.authorities is None:
        return grpc.insecure_channel(fallback.address, options)
    key_pair = [None if path is None else read_pem(path) for path in (fallback.key, fallback.certificate)]
    return grpc.secure_channel(
        fallback.address, grpc.ssl_channel_credentials(read_pem(fallback.authorities), *key_pair), options
    )


class Relay:
    """Forwards each connection on `channel` to the gateway. Raises AeronError without a media driver, and any error of
    `open_channel`.
    """

    def __init__(self, fallback: Fallback, aeron_dir: str) -> None:
        self._gateway = open_channel(fallback)
        self._connections: list[RelayedConnection] = []
        self._ended, self._waiter = threading.Event(), Waiter()
        stream = new_stream_id()
        self.channel = f"{IPC}?stream-id={stream}"
        """The channel that stands in for the venue's."""
        self._aeron = Aeron(aeron_dir, name="seriatim-relay", driver_timeout_ms=DRIVER_TIMEOUT_MS)
        try:
            attach_waiter(self._aeron, self._waiter)
            self._subscription = self._aeron.add_subscription(IPC, stream, on_available_image=self._on_image)
        except AeronError:
            self._aeron.close()
            raise
        self._thread = threading.Thread(target=self._run, name="seriatim-relay", daemon=True)
        self._thread.start()

    def _run(self) -> None:
        while not self._ended.is_set():
            self._subscription.dispatch_image_events()
            self._wake_connections(END_CHECK_S)
        deadline = time.monotonic() + LINGER_S
        while time.monotonic() < deadline and not all(connection.has_ended for connection in self._connections):
            self._wake_connections(PARK_S)
        self._gateway.close()  # cancels the remaining calls
        with suppress(AeronError):
            self._aeron.close()

    def _wake_connections(self, timeout_s: float) -> None:
        """Have all connections poll, once a client has sent something or the time has passed."""
        self._waiter.wait(timeout_s)
        for connection in self._connections:
            connection.woken.set()

    def _on_image(self, event: ImageEvent) -> None:
        self._connections = [connection for connection in self._connections if not connection.has_ended]
        with suppress(AeronError):
            image = self._subscription.image(event.session_id)
            if image is not None:
                self._connections.append(RelayedConnection(self._gateway, self._aeron, image))

    def retire(self) -> None:
        """Stop the relay once it has forwarded what its clients have sent. Does not wait."""
        self._ended.set()
        self._waiter.wake()

    def close(self) -> None:
        """Stop the relay like `retire`, and wait until it has stopped."""
        self.retire()
        self._thread.join()


class RelayedConnection:
    """One Aeron connection, and the gRPC call that carries it."""

    def __init__(self, gateway: Any, aeron: Aeron, image: Image) -> None:
        self._aeron, self._image = aeron, image
        self._responses: ExclusivePublication | None = None
        self._ended = threading.Event()
        self.woken = threading.Event()
        """Set when the client may have sent something."""
        self._has_client_closed = False
        self._call = gateway.stream_stream(METHOD)(self._requests())
        self._thread = threading.Thread(target=self._run, name="seriatim-relay-responses", daemon=True)
        self._thread.start()

    @property
    def has_ended(self) -> bool:
        """True once the call has ended."""
        return self._ended.is_set()

    def _requests(self) -> Iterator[bytes]:
        """Yield the client's messages in batches. gRPC iterates over them in its own thread."""
        batch = MessageBatch(BATCH_BYTES, 1_024)
        with suppress(AeronError):
            while not self._ended.is_set():
                if self._image.poll_batch(batch) or self._image.poll_batch(batch):  # one may find only a term's padding
                    if self._responses is None:
                        self._responses = self._open_responses(bytes(batch[0]))
                    yield pack(batch)
                elif self._image.is_closed or self._image.is_end_of_stream:
                    self._has_client_closed = True
                    return
                else:
                    self.woken.wait()
                    self.woken.clear()

    def _open_responses(self, message: bytes) -> ExclusivePublication | None:
        """Add a publication on the response stream that the client's `Connect` names."""
        with suppress(CodecError):
            connect = decode(message)
            if isinstance(connect, Connect):
                term_bytes = CLIENT_TERM_BYTES if connect.protocol_version < FOLLOW_VERSION else FOLLOWER_TERM_BYTES
                return self._aeron.add_exclusive_publication(f"{IPC}?term-length={term_bytes}", connect.response_stream)
        return None

    def _run(self) -> None:
        """Forward the gateway's responses to the client."""
        grpc, reason = load_grpc(), "the gateway closed the connection"
        try:
            for data in self._call:
                for message in unpack(data):
                    self._forward(message)
        except grpc.RpcError:
            reason = self._call.details() or self._call.code().name
        except (AeronError, ValueError) as error:
            reason = str(error)
        self._call.cancel()
        self._ended.set()
        self.woken.set()
        self._end(f"the gRPC fallback failed: {reason}")

    def _forward(self, message: bytes) -> None:
        deadline = time.monotonic() + SUBSCRIBE_TIMEOUT_S
        while self._responses is not None:
            result = self._responses.offer(message)
            if result >= 0 or self._has_client_closed:  # a closed client needs no more responses
                return
            if result is OfferResult.NOT_CONNECTED and time.monotonic() > deadline:
                raise ValueError("the client is gone")
            time.sleep(PARK_S)

    def _end(self, reason: str) -> None:
        with suppress(AeronError):
            self._image.reject(reason.encode()[:REASON_BYTES_MAX].decode(errors="ignore"))
        with suppress(AeronError):
            self._image.close()
            if self._responses is not None:
                self._responses.close()
