"""A minimal client of the gRPC gateway that encodes its own frames. It works only with a venue without keys.

`python -m tests.gateways.raw_call ADDRESS` places a cancel-on-disconnect order and stays connected.
"""

import hmac
import queue
import struct
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TypeVar

import grpc

from seriatim._transport.grpc_framing import METHOD, pack, unpack
from seriatim.gateways.grpc.outstanding import frame_offsets
from seriatim.schemas import (
    Accepted,
    Boolean,
    CancelOn,
    Challenge,
    ConfigureSession,
    Connect,
    Logon,
    SessionOpened,
    decode,
)
from tests.bus.bus_help import order
from tests.bus.raw_connection import frame
from tests.waiting import TIMEOUT_S

M = TypeVar("M")


class RawCall:
    """A streaming gRPC call. The constructor sends Connect and waits for the Challenge."""

    def __init__(self, channel: grpc.Channel, protocol_version: int) -> None:
        self._requests: queue.Queue[bytes | None] = queue.Queue()
        self.call = channel.stream_stream(METHOD)(iter(self._requests.get, None), timeout=TIMEOUT_S)
        self.messages = (message for data in self.call for message in unpack(data))
        self.frames = (decode(message, offset) for message in self.messages for offset in frame_offsets(message))
        connect = Connect(correlation_id=7, response_stream=1, protocol_version=protocol_version, response_channel="")
        self.send(connect.encode())
        self.nonce = bytes(self.receive(Challenge).nonce)

    def send(self, *messages: bytes) -> None:
        self._requests.put(pack(messages))

    def half_close(self) -> None:
        self._requests.put(None)

    def receive(self, kind: type[M]) -> M:
        return next(frame for frame in self.frames if isinstance(frame, kind))

    def logon(self, session: int = 0, key: bytes = b"") -> bytes:
        proof = hmac.digest(key, self.nonce + struct.pack("<IQB16s", session, 1, False, b""), "sha256")
        return Logon(correlation_id=8, session=session, proof=proof, instance=1, resumes=Boolean.FALSE).encode()

    def log_on(self, session: int = 0) -> SessionOpened:
        self.send(self.logon(session))
        return self.receive(SessionOpened)


def commands(opened: SessionOpened, *bodies: Any) -> list[bytes]:
    """Frame the bodies as commands 1, 2, … of a new session."""
    return [frame(opened, number, body.encode()) for number, body in enumerate(bodies, 1)]


@contextmanager
def raw_call(address: str, protocol_version: int = 2) -> Iterator[RawCall]:
    with grpc.insecure_channel(address, [("grpc.use_local_subchannel_pool", 1)]) as channel:
        call = RawCall(channel, protocol_version)
        try:
            yield call
        finally:
            call.half_close()  # releases gRPC's thread


if __name__ == "__main__":
    with raw_call(sys.argv[1]) as client:
        client.send(*commands(client.log_on(), ConfigureSession(cancel_on=CancelOn.DISCONNECT), order(1, price=1)))
        client.receive(Accepted)
        print("accepted", flush=True)
        list(client.frames)
