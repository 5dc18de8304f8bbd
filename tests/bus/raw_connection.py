"""A raw connection to a node's ingress, for sending arbitrary bytes and protocol violations."""

import hmac
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from typing import Any, TypeVar

from seriatim._transport.response_stream import PROTOCOL_VERSION
from seriatim._transport.session_claim import Claim
from seriatim.aeron import Aeron, FragmentAssembler, OfferResult
from seriatim.auth.users import NAME_BYTES_MAX
from seriatim.config import INGRESS_STREAM, IPC
from seriatim.journal.format.block import crc32c
from seriatim.schemas import Boolean, Challenge, Command, Connect, Event, Logon, Refused, Reply, SessionOpened, decode
from tests.waiting import wait_for

M = TypeVar("M")
_streams = count(500_000)


class RawConnection:
    """A connection to a node that sends only what the test requests."""

    def __init__(self, aeron: Aeron, ingress: str = IPC, egress: str = IPC) -> None:
        self.stream = next(_streams)
        self.publication = aeron.add_exclusive_publication(ingress, INGRESS_STREAM)
        self._egress = aeron.add_subscription(egress, self.stream)
        self.inbox: list[Any] = []
        self._assembler = FragmentAssembler(lambda data, _: self.inbox.extend(messages(data)))
        self.nonce = b""
        wait_for(lambda: self.publication.is_connected)

    def send(self, message: bytes) -> None:
        """Send bytes as one Aeron message."""
        retryable = (OfferResult.BACK_PRESSURED, OfferResult.ADMIN_ACTION)

        def try_offer() -> bool:
            result = self.publication.offer(message)
            assert result > 0 or result in retryable, result
            return result > 0

        wait_for(try_offer)

    def connect_message(self, channel: str = IPC, version: int = PROTOCOL_VERSION, stream: int | None = None) -> bytes:
        """Encode a `Connect` that requests responses on `stream` (default: this connection's stream)."""
        stream = self.stream if stream is None else stream
        return Connect(
            correlation_id=7, response_stream=stream, protocol_version=version, response_channel=channel
        ).encode()

    def connect(self, egress: str = IPC, trailer: bytes = b"") -> None:
        """Connect and store the challenge nonce."""
        self.send(self.connect_message(egress) + trailer)
        self.nonce = bytes(self.receive(Challenge).nonce)

    def logon_message(self, session: int = 0, key: bytes = b"", correlation_id: int = 9) -> bytes:
        """Encode a `Logon` with the proof for the stored challenge."""
        proof = prove(key, self.nonce, Claim(instance=1, session=session), user="")
        return Logon(
            correlation_id=correlation_id, session=session, proof=proof, instance=1, resumes=Boolean.FALSE
        ).encode()

    def log_on(self, session: int = 0) -> SessionOpened:
        """Connect and log on."""
        self.connect()
        self.send(self.logon_message(session))
        return self.receive(SessionOpened)

    def poll(self) -> None:
        """Append received messages to the inbox."""
        self._egress.poll(self._assembler)

    def poll_bytes(self) -> list[bytes]:
        """Return the received messages without decoding them."""
        received: list[bytes] = []
        self._egress.poll(lambda data, _: received.append(bytes(data)))
        return received

    def receive(self, kind: type[M]) -> M:
        """Wait for the next message of type `kind`, discarding earlier messages."""

        def next_match() -> M | None:
            self.poll()
            while self.inbox:
                message = self.inbox.pop(0)
                if isinstance(message, kind):
                    return message
            return None

        return wait_for(next_match)

    def refusal(self) -> Refused:
        """Wait for the next `Refused` message."""
        return self.receive(Refused)


def prove(key: bytes, nonce: bytes, claim: Claim, user: str) -> bytes:
    """Compute a logon's proof of the key, as the protocol reference describes it."""
    logon = claim.session.to_bytes(4, "little") + claim.instance.to_bytes(8, "little") + bytes((claim.resumes,))
    return hmac.digest(key, nonce + logon + user.encode().ljust(NAME_BYTES_MAX, b"\0") + claim.encode(), "sha256")


def messages(data: memoryview) -> Iterator[Any]:
    """Decode the frames of a node's message. An event yields its body."""
    offset, copy = 0, bytes(data)
    while offset < len(copy):
        message = decode(copy, offset)
        offset += message.encoded_length
        if isinstance(message, Event):
            yield decode(copy, offset)
            offset += message.body_length
        else:
            yield message
            offset += message.body_length if isinstance(message, Reply) else 0
        offset += -offset % 8  # frames are aligned


def frame(opened: SessionOpened, number: int, body: bytes, **overrides: int) -> bytes:
    """Encode a session's command frame; `overrides` replaces header fields."""
    fields = {
        "number": number,
        "acked_through": 0,
        "session": opened.session,
        "session_epoch": opened.session_epoch,
        "crc": crc32c(0, body),
        "body_length": len(body),
    }
    return Command(**{**fields, **overrides}).encode() + body


@contextmanager
def raw_connections(aeron_dir: str) -> Iterator[Any]:
    """Yield a factory of raw connections to the node on this media driver."""
    with Aeron(aeron_dir, name="raw connection") as aeron:
        yield lambda: RawConnection(aeron)
