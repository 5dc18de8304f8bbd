"""The way by gRPC, as a client sees it: a channel of its own media driver on which a venue seems to listen.

What is sent there goes to a `seriatim gateway grpc`, and its answers come back, so nothing of a client but its channels
knows of gRPC.
"""

import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from types import ModuleType
from typing import Any

from seriatim._common.limits import CLIENT_TERM_BYTES, DRIVER_TIMEOUT_MS, FOLLOWER_TERM_BYTES
from seriatim._transport.grpc_framing import BATCH_BYTES, CARRIED_BYTES_MAX, METHOD, pack, unpack
from seriatim._transport.response_stream import new_stream_id
from seriatim.aeron import Aeron, AeronError, ExclusivePublication, Image, ImageEvent, MessageBatch, OfferResult
from seriatim.auth._follow_proof import PROTOCOL_VERSION as FOLLOW_VERSION
from seriatim.config import IPC, Fallback
from seriatim.errors import ConfigError
from seriatim.schemas import CodecError, Connect, decode

LOOK_S = 0.002
"""So often it is looked for new connections."""
NAP_MIN_S, NAP_MAX_S = 0.0001, 0.001
"""Between two looks for something to carry; each nap is twice as long as the one before until something has come."""
HEARD_WITHIN_S = 1.0
"""A client that has begun to listen is there after so long."""
END_S = 1.0
"""What a client has sent before it closed its connection may take so long to get through."""
REASON_BYTES_MAX = 500
"""Aeron tells a client no longer one."""


def load_grpc() -> ModuleType:
    """gRPC, which need not be installed. Raises ConfigError without it."""
    try:
        import grpc  # noqa: PLC0415
    except ImportError as error:
        raise ConfigError(f"a fallback needs grpcio: pip install 'seriatim[grpc]' ({error})") from None
    return grpc


def open_channel(fallback: Fallback) -> Any:
    """A channel of gRPC to the gateway. Raises ConfigError for files that cannot be read."""
    grpc = load_grpc()
    options = [
        ("grpc.max_receive_message_length", CARRIED_BYTES_MAX),
        ("grpc.max_reconnect_backoff_ms", 1_000),
        ("grpc.use_local_subchannel_pool", 1),  # another client's trouble is not ours
    ]
    if fallback.authorities is None:
        return grpc.insecure_channel(fallback.address, options)
    own = (None if fallback.key is None else read(fallback.key), None)
    if fallback.certificate is not None:
        own = own[0], read(fallback.certificate)
    return grpc.secure_channel(
        fallback.address, grpc.ssl_channel_credentials(read(fallback.authorities), *own), options
    )


def read(path: Path | str) -> bytes:
    """What a file in PEM holds. Raises ConfigError."""
    try:
        return Path(path).read_bytes()
    except OSError as error:
        raise ConfigError(f"{path} cannot be read: {error.strerror}") from error


class Relay:
    """Carries each connection that is made to `channel` to the gateway, until it is closed. Raises AeronError without a
    media driver, and what `open_channel` raises."""

    def __init__(self, fallback: Fallback, aeron_dir: str) -> None:
        self._gateway = open_channel(fallback)
        self._passages: list[Passage] = []
        self._is_over = threading.Event()
        stream = new_stream_id()
        self.channel = f"{IPC}?stream-id={stream}"
        """Where the venue seems to listen."""
        self._aeron = Aeron(aeron_dir, name="seriatim-relay", driver_timeout_ms=DRIVER_TIMEOUT_MS)
        try:
            self._subscription = self._aeron.add_subscription(IPC, stream, on_available_image=self._begin)
        except AeronError:
            self._aeron.close()
            raise
        self._thread = threading.Thread(target=self._run, name="seriatim-relay", daemon=True)
        self._thread.start()

    def _run(self) -> None:
        while not self._is_over.wait(LOOK_S):
            self._subscription.dispatch_image_events()
        until = time.monotonic() + END_S
        for passage in self._passages:
            passage.wait(until - time.monotonic())
        self._gateway.close()  # ends those that are left
        with suppress(AeronError):
            self._aeron.close()

    def _begin(self, event: ImageEvent) -> None:
        self._passages = [passage for passage in self._passages if not passage.is_over]
        with suppress(AeronError):
            image = self._subscription.image(event.session_id)
            if image is not None:
                self._passages.append(Passage(self._gateway, self._aeron, image))

    def retire(self) -> None:
        """Ends it as soon as all that clients have sent is carried; does not wait."""
        self._is_over.set()

    def close(self) -> None:
        """The same, and waits for it."""
        self.retire()
        self._thread.join()


class Passage:
    """One connection, and the call that carries it."""

    def __init__(self, gateway: Any, aeron: Aeron, image: Image) -> None:
        self._aeron, self._image = aeron, image
        self._answers: ExclusivePublication | None = None
        self._is_over = threading.Event()
        self._has_client_closed = False
        self._call = gateway.stream_stream(METHOD)(self._sent())
        self._thread = threading.Thread(target=self._run, name="seriatim-relay-answers", daemon=True)
        self._thread.start()

    @property
    def is_over(self) -> bool:
        """Whether nothing more is carried."""
        return self._is_over.is_set()

    def wait(self, timeout_s: float) -> None:
        """Waits until it is over, and not longer."""
        self._is_over.wait(max(timeout_s, 0.0))

    def _sent(self) -> Iterator[bytes]:
        """What the client sends, for gRPC, in a thread of its own."""
        batch, nap_s = MessageBatch(BATCH_BYTES, 1_024), NAP_MIN_S
        with suppress(AeronError):
            while not self._is_over.is_set():
                if self._image.poll_batch(batch):
                    if self._answers is None:
                        self._answers = self._open_answers(bytes(batch[0]))
                    yield pack(batch)
                    nap_s = NAP_MIN_S
                elif self._image.is_closed or self._image.is_end_of_stream:
                    self._has_client_closed = True
                    return
                else:
                    time.sleep(nap_s)
                    nap_s = min(2 * nap_s, NAP_MAX_S)

    def _open_answers(self, message: bytes) -> ExclusivePublication | None:
        """To where the client wants to be answered, as its first message says."""
        with suppress(CodecError):
            connect = decode(message)
            if isinstance(connect, Connect):
                term_bytes = CLIENT_TERM_BYTES if connect.protocol_version < FOLLOW_VERSION else FOLLOWER_TERM_BYTES
                return self._aeron.add_exclusive_publication(f"{IPC}?term-length={term_bytes}", connect.response_stream)
        return None

    def _run(self) -> None:
        """Takes what the gateway sends."""
        grpc, why = load_grpc(), "it has ended the connection"
        try:
            for data in self._call:
                for message in unpack(data):
                    self._tell(message)
        except grpc.RpcError:
            why = self._call.details() or self._call.code().name
        except (AeronError, ValueError) as error:
            why = str(error)
        self._call.cancel()
        self._is_over.set()
        self._end(f"no way by gRPC: {why}")

    def _tell(self, message: bytes) -> None:
        until = time.monotonic() + HEARD_WITHIN_S
        while self._answers is not None:
            result = self._answers.offer(message)
            if result >= 0 or self._has_client_closed:  # the gateway's last responses then have no reader
                return
            if result is OfferResult.NOT_CONNECTED and time.monotonic() > until:
                raise ValueError("the client is gone")
            time.sleep(NAP_MAX_S)

    def _end(self, why: str) -> None:
        with suppress(AeronError):
            self._image.reject(why.encode()[:REASON_BYTES_MAX].decode(errors="ignore"))
        with suppress(AeronError):
            self._image.close()
            if self._answers is not None:
                self._answers.close()
