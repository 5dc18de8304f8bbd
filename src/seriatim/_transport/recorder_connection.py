"""A connection to a recorder's replay service, made step by step by whoever must not wait."""

import time
from collections.abc import Callable, Iterator
from contextlib import suppress

from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim._transport.drivers import check_accepted, driver_runs
from seriatim._transport.response_stream import Streams
from seriatim.aeron import Aeron, AeronError, FragmentAssembler, Header
from seriatim.auth._follow_proof import PROTOCOL_VERSION, Request, proof_of
from seriatim.config import FOLLOW_STREAM, IPC, ClientConfig
from seriatim.errors import Disconnected
from seriatim.schemas import Challenge, CodecError, decode

FRAGMENTS_PER_POLL = 64
ASK_INTERVAL_S = 0.5

MakeRequest = Callable[[int, bytes], Request]
"""Makes a request of a correlation id and a proof."""

IDLE_S = 2.0
"""A line that nobody has used for so long is not used again: the recorder ends it soon."""
LOOK_FOR_S = 2.0
"""How long a client that was told of no recorder looks for one."""


def recorder_channel(config: ClientConfig) -> str:
    """The recorder channel of a client without `recorders`: the configured one, or else a local single node's ingress.
    Empty if there is none.
    """
    if config.recorder is not None:
        return config.recorder
    return config.ingress if config.ingress.startswith(IPC) and not config.members else ""


class RecorderLine:
    """After `connecting` the recorder sends what was asked for, and `poll` gives each message to `on_message`, which
    may raise. When all has come, `connecting` puts the next question over the same streams. `response_channel` is
    where to answer; without one the same kind as `channel`, on a free port.
    """

    def __init__(
        self, aeron_dir: str, channel: str, response_channel: str | None, on_message: Callable[[memoryview], None]
    ) -> None:
        self._aeron_dir, self.channel = aeron_dir, channel
        self._response_channel = response_channel
        self.on_message = on_message
        """Takes each message; whoever asks next over the line sets another."""
        self._assembler = FragmentAssembler(self._take)
        self._aeron: Aeron | None = None
        self._streams: Streams | None = None
        self.is_reached = False
        """True once a recorder has subscribed to the requests."""
        self.schema_version = 0
        """The recorder's schema version, once it has sent its challenge."""
        self._nonce = b""
        self._sender: int | None = None

    @classmethod
    def of_client(cls, config: ClientConfig, channel: str, on_message: Callable[[memoryview], None]) -> "RecorderLine":
        """To one of a client's recorders."""
        return cls(config.aeron_dir, channel, None if channel.startswith(IPC) else config.egress, on_message)

    def connecting(self, key: bytes, request: MakeRequest) -> Iterator[str]:
        """Connects, if need be, proves the key and asks; gives what it waits for whenever there is nothing to do but
        look again. Raises Disconnected, and what `on_message` raises.
        """
        no_recorder = f"no recorder serves followers on {self.channel}"
        try:
            if self._streams is None:
                yield from self._open(no_recorder)
            streams = self._streams
            assert streams is not None
            plain = request(streams.correlation_id, bytes(32))
            signed = request(streams.correlation_id, proof_of(key, self._nonce, plain)).encode()
            while streams.publication.offer(signed) < 0:
                yield no_recorder
        except AeronError as error:
            raise Disconnected(f"cannot reach a recorder on {self.channel}: {error}") from error

    def _open(self, no_recorder: str) -> Iterator[str]:
        """Both streams, and what the recorder wants to be answered."""
        while not driver_runs(self._aeron_dir):
            yield f"no media driver in {self._aeron_dir}"
        self._aeron = aeron = Aeron(self._aeron_dir, name="seriatim-follower", driver_timeout_ms=DRIVER_TIMEOUT_MS)
        yield no_recorder
        streams = Streams(aeron, self.channel, FOLLOW_STREAM, self._response_channel)
        self._subscription, publication = streams.subscription, streams.publication
        while not publication.is_connected:
            yield no_recorder
        self.is_reached = True
        connect = streams.connect(PROTOCOL_VERSION)
        ask_at = 0.0
        while not self._nonce:
            # Said again, should a recorder that has died have been all who listened.
            if time.monotonic() > ask_at and publication.offer(connect) > 0:
                ask_at = time.monotonic() + ASK_INTERVAL_S
            yield f"the recorder on {self.channel} sent no challenge"
            check_accepted(aeron)
            self.poll()
        self._streams = streams

    @property
    def is_connected(self) -> bool:
        """Whether the recorder's stream is there. Raises AeronError."""
        return self._subscription.is_connected

    def poll(self) -> int:
        """Takes what has come; gives how many fragments that were. Raises AeronError, and what `on_message` raises."""
        return self._subscription.poll(self._assembler, FRAGMENTS_PER_POLL)

    def _take(self, data: memoryview, header: Header) -> None:
        if self._sender is None:
            with suppress(CodecError):
                message = decode(data)
                if isinstance(message, Challenge):
                    self._sender, self._nonce = header.session_id, bytes(message.nonce)
                    self.schema_version = message.acting_version
                    return
        elif header.session_id != self._sender:
            return  # another recorder on the same stream
        self.on_message(data)

    def close(self) -> None:
        """Ends it; harmless when repeated."""
        if self._aeron is not None:
            self._aeron.close()
            self._aeron = None


class RecorderLines:
    """Connections to a recorder that several questions use, one after the other: to make one takes longer than most
    answers."""

    def __init__(self) -> None:
        self._idle: list[tuple[float, RecorderLine]] = []

    def take(self) -> RecorderLine | None:
        """One that waits for a question, if there is one."""
        while self._idle:
            since, line = self._idle.pop()
            with suppress(AeronError):
                if time.monotonic() - since < IDLE_S and line.is_connected:
                    return line
            line.close()
        return None

    def give(self, line: RecorderLine) -> None:
        """A question is answered, and its line is free."""
        self._idle.append((time.monotonic(), line))

    def close(self) -> None:
        """Ends those that are free."""
        for _, line in self._idle:
            line.close()
        self._idle.clear()
