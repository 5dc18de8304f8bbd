"""The publisher's state for one requester: its pending requests and its rate limit."""

import time
from collections import deque
from collections.abc import Iterator
from typing import Protocol

from seriatim._common.log import Log
from seriatim.aeron import AeronError, ExclusivePublication, OfferResult
from seriatim.errors import SeriatimError
from seriatim.journal import JournalError
from seriatim.marketdata.replica import MarketReplica, Packets
from seriatim.marketdata.settings import MESSAGES_PER_REQUEST_MAX, PROTOCOL_VERSION
from seriatim.schemas import MarketRequest, MarketRequestEnd, MarketRequestEnded, MarketRequestKind
from seriatim.sequencer.service.quota import SendQuota

log = Log("seriatim.publisher")

QUEUED_REQUESTS_MAX = 64
TIME_SLICE_S = 0.001
"""Time spent on one requester before the next is served."""
STALLED_S = 5.0
"""A requester that reads nothing for this long while data is pending is disconnected."""
IDLE_S = 60.0
"""A requester that has been idle for this long is released. It may connect again."""


class PacketHistory(Protocol):
    """A source of packets published earlier."""

    @property
    def next_number(self) -> int:
        """The number of the next public message."""
        ...

    def packets(self, from_number: int, to_number: int) -> Packets:
        """Return the first packets of the range, or an empty `Packets` if they are unavailable."""
        ...


class Requester:
    """Sends one requester's responses without blocking. `ended` is true once it can be closed."""

    def __init__(self, publication: ExclusivePublication, bytes_per_s: int) -> None:
        self.publication = publication
        self.ended = self.is_slow_consumer = False
        self._quota = SendQuota(bytes_per_s, STALLED_S)
        self._requests: deque[MarketRequest] = deque()
        self._response: Iterator[Packets] | None = None
        self._unsent: Packets | None = None
        self._was_connected = False

    def enqueue(self, request: MarketRequest) -> None:
        """Queue a request. If the queue is full it is dropped, and the receiver repeats it after a timeout."""
        self._quota.progress_at = time.monotonic()
        if len(self._requests) < QUEUED_REQUESTS_MAX:
            self._requests.append(request)

    @property
    def is_idle(self) -> bool:
        """True if all its requests have been served."""
        return self._unsent is None and self._response is None and not self._requests

    def poll(self, history: PacketHistory, market: MarketReplica) -> bool:
        """Send as much as the rate limit allows. Return True if anything was sent."""
        now = time.monotonic()
        self._quota.refill(now)
        try:
            sent = self._send(history, market)
        except AeronError:
            self.ended = True
            return False
        if sent:
            self._quota.progress_at = now
        self._check_timeouts(now)
        return sent > 0

    def _send(self, history: PacketHistory, market: MarketReplica) -> int:
        sent, deadline = 0, time.monotonic() + TIME_SLICE_S
        while not self._quota.is_spent and time.monotonic() < deadline:
            packets = self._next_packets(history, market) if self._unsent is None else self._unsent
            if packets is None:
                break
            offered_bytes = self._offer(packets)
            sent += offered_bytes
            self._quota.spend(offered_bytes)
            if self._unsent is not None:
                break
        return sent

    def _next_packets(self, history: PacketHistory, market: MarketReplica) -> Packets | None:
        """Return the next packets of the current response, or of the next one."""
        while True:
            if self._response is None:
                if not self._requests:
                    return None
                self._response = respond(self._requests.popleft(), history, market)
            packets = next(self._response, None)
            if packets is not None:
                return packets
            self._response = None

    def _offer(self, packets: Packets) -> int:
        """Offer packets, keep the unsent ones, and return the number of bytes sent."""
        offered = self.publication.offer_many(packets.data, packets.lengths, packets.offsets)
        if offered.stopped == OfferResult.NOT_CONNECTED and self._was_connected:
            self.ended = True
        self._was_connected |= offered.sent > 0
        self._unsent = packets.after(offered.sent) if offered.sent < len(packets) else None
        return int(packets.lengths[: offered.sent].sum())

    def _check_timeouts(self, now: float) -> None:
        if self._unsent is not None and self._quota.is_stalled(now):
            self.ended = self.is_slow_consumer = True
        elif self.is_idle:
            has_disconnected = self._was_connected and not self.publication.is_connected
            self.ended |= has_disconnected or now - self._quota.progress_at > IDLE_S

    def close(self) -> None:
        """Close the stream. Data already sent remains readable."""
        self.publication.close()


def respond(request: MarketRequest, history: PacketHistory, market: MarketReplica) -> Iterator[Packets]:
    """Yield the response to a request in batches, followed by its end message."""
    number, reason = request.from_number, MarketRequestEnd.DONE
    try:
        if request.protocol_version != PROTOCOL_VERSION:
            number, reason = 0, MarketRequestEnd.UNSUPPORTED_VERSION
        elif request.kind is MarketRequestKind.SNAPSHOT:
            number = market.next_number
            yield from snapshots(request, market)
        elif not request.count or number < 1 or number >= history.next_number:
            reason = MarketRequestEnd.NOT_YET if number >= history.next_number else MarketRequestEnd.TOO_MUCH
        else:
            to_number = min(number + min(request.count, MESSAGES_PER_REQUEST_MAX), history.next_number)
            while number < to_number:
                packets = history.packets(number, to_number)
                if not len(packets):
                    reason = MarketRequestEnd.GONE
                    break
                number = packets.next_number
                yield packets
    except (SeriatimError, JournalError, OSError) as error:
        log.error("request failed: cannot read the public log", error=str(error))
        reason = MarketRequestEnd.FAILED
    ended = MarketRequestEnded(correlation_id=request.correlation_id, number=number, reason=reason)
    yield Packets.of(ended.encode())


def snapshots(request: MarketRequest, market: MarketReplica) -> Iterator[Packets]:
    """Yield copies of the snapshots of one instrument or of all, each as of the moment when it is produced."""
    if request.instrument is not None:
        index = market.index_of(request.instrument)
        if index is not None:
            yield market.snapshot(index).copy()
        return
    index = 0
    while index < market.listed:
        yield market.snapshot(index).copy()
        index += 1
