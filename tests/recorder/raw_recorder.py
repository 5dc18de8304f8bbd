"""Speaks a recorder's wire protocol without the product's readers, by docs/reference/protocol.md."""

import hmac
import struct
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from typing import Any

from seriatim import schemas
from seriatim._transport.lookup import Lookup
from seriatim._transport.response_stream import Streams
from seriatim.aeron import Aeron, FragmentAssembler, Header
from seriatim.auth._follow_proof import NO_CLUSTER, PROTOCOL_VERSION, proof_offset
from seriatim.config import FOLLOW_STREAM, IPC
from seriatim.recorder import Recorder
from seriatim.schemas import FollowContent, FollowEnd
from tests.recorder.tail_venue import TailVenue
from tests.waiting import wait_for


def template_of(message: bytes | memoryview) -> int:
    return int.from_bytes(message[2:4], "little")


def reflecting(seq: int) -> bytes:
    """The trailer of a query whose response must reflect a seq."""
    return struct.pack("<8sQ", b"reflects", seq)


def selecting(*topics: str, recipient: int = 0, events: bool = False) -> bytes:
    """The trailer of a subscriber."""
    return struct.pack("<8sqI?", b"messages", 0, recipient, not events) + "\0".join(topics).encode()


def following(content: FollowContent, seq: int, epoch: int = 0, time_ns: int | None = None) -> Callable[..., Any]:
    fields = {"from_seq": seq, "from_index": 0, "epoch": epoch, "time": time_ns, "cluster": NO_CLUSTER}
    return partial(schemas.FollowRequest, content=content, **fields)


class Peer:
    """A connection over IPC that keeps all responses but the challenge and the heartbeats."""

    def __init__(self, aeron_dir: str) -> None:
        self.received: list[bytes] = []
        self.heartbeats, self.nonce = 0, b""
        self._aeron, lookup = Aeron(aeron_dir), Lookup(IPC)
        wait_for(lambda: lookup.is_done)
        self.streams = Streams(self._aeron, lookup, FOLLOW_STREAM, None, None)
        self._assembler = FragmentAssembler(self._on_message)

    def _on_message(self, data: memoryview, _header: Header) -> None:
        if template_of(data) == schemas.FollowPosition.TEMPLATE_ID:
            self.heartbeats += 1
        elif template_of(data) == schemas.Challenge.TEMPLATE_ID and not self.nonce:
            self.nonce = bytes(schemas.decode(data).nonce)
        else:
            self.received.append(bytes(data))

    def poll(self) -> None:
        self.streams.subscription.poll(self._assembler, 64)

    @property
    def end(self) -> FollowEnd | None:
        ends = [data for data in self.received if template_of(data) == schemas.FollowEnded.TEMPLATE_ID]
        return schemas.decode(ends[0]).reason if ends else None

    def close(self) -> None:
        self._aeron.close()


class ServedVenue(TailVenue):
    """A journal that the test writes, and a recorder whose duty cycles it runs."""

    running: Recorder
    stack: ExitStack

    def ask(
        self,
        request: Callable[..., Any],
        trailer: bytes = b"",
        *,
        user: str = "",
        version: int = schemas.SCHEMA.version,
    ) -> Peer:
        """Send a request on a new connection, and run the recorder until it has accepted it."""
        peer = Peer(self.config.aeron_dir)
        self.stack.callback(peer.close)
        self.serve(peer, lambda: peer.streams.offer(peer.streams.connect(PROTOCOL_VERSION)))
        self.serve(peer, lambda: peer.nonce)
        key = next((each.key for each in self.config.users if each.name == user), self.config.key)
        unsigned = request(correlation_id=peer.streams.correlation_id, user=user, proof=bytes(32))
        signed, start = bytearray(unsigned.encode()), proof_offset(unsigned)
        signed[6:8] = version.to_bytes(2, "little")
        signed[start : start + 32] = hmac.digest(key, peer.nonce + signed, "sha256")
        self.serve(peer, lambda: peer.streams.offer(signed + trailer))
        self.serve(peer, lambda: peer.heartbeats or peer.received or self.running._is_stale)
        return peer

    def serve(self, peer: Peer, condition: Callable[[], Any]) -> None:
        wait_for(lambda: [self.running.do_work(), peer.poll(), condition()][2])
