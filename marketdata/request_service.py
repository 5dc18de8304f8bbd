"""The request service: retransmissions and snapshots, on a separate stream for each receiver.

The data is public, so there is no authentication: anyone who can reach the channel can send requests. The service waits
for no requester and limits the byte rate of each.
"""

import time

from seriatim._common.throttled_log import ThrottledLog
from seriatim.aeron import Aeron, AeronError, Header
from seriatim.marketdata.replica import MarketReplica
from seriatim.marketdata.requester import PacketHistory, Requester
from seriatim.marketdata.settings import REQUEST_STREAM, PublisherConfig
from seriatim.schemas import CodecError, MarketRequest, decode
from seriatim.sequencer.service.request_streams import LingeringStreams, subscribe_to_requests
from seriatim.sequencer.service.response_channel import channel_to_peer

REQUESTS_PER_POLL = 16
TIME_SLICE_S = 0.002
"""Time spent on requesters per duty cycle, before incremental messages are served again."""
TERM_BYTES = 1 << 20
"""The term length of a requester's stream, which takes three times as much of the driver's memory."""
CHARGE_BYTES = 64 << 10
"""The term length of a receiver's request stream, so a port admits 2,048 receivers."""
LINGERING_MAX = 64


class RequestService:
    """Serves receivers' requests for missed messages and snapshots. All work happens in `poll`."""

    def __init__(self, aeron: Aeron, config: PublisherConfig) -> None:
        self._aeron = aeron
        self._config = config
        self._throttled_log = ThrottledLog("seriatim.publisher")
        self._subscriptions = [
            subscribe_to_requests(aeron, each, REQUEST_STREAM, CHARGE_BYTES) for each in config.requests
        ]
        self._lingering = LingeringStreams(LINGERING_MAX)
        self._received: list[tuple[int, bytes]] = []
        self._requesters: dict[int, Requester] = {}

    @property
    def count(self) -> int:
        """The number of requesters."""
        return len(self._requesters)

    @property
    def has_unsent(self) -> bool:
        """True if a response waits for a requester's connection, quota or window."""
        return not all(requester.is_idle for requester in self._requesters.values())

    def poll(self, history: PacketHistory, market: MarketReplica) -> bool:
        """Receive requests and send responses. Return True if there was any work."""
        for subscription in self._subscriptions:
            subscription.poll(self._on_fragment, REQUESTS_PER_POLL)
        received, self._received = self._received, []
        for session_id, data in received:
            self._on_request(session_id, data)
        return self._serve_requesters(history, market) or bool(received)

    def _serve_requesters(self, history: PacketHistory, market: MarketReplica) -> bool:
        """Serve requesters round-robin, for one time slice."""
        deadline, worked = time.monotonic() + TIME_SLICE_S, False
        for session_id in list(self._requesters):
            requester = self._requesters.pop(session_id)
            worked |= requester.poll(history, market)
            if requester.ended:
                self._release(requester)
            else:
                self._requesters[session_id] = requester
            if time.monotonic() > deadline:
                break
        return worked

    def _on_fragment(self, data: memoryview, header: Header) -> None:
        self._received.append((header.session_id, bytes(data)))

    def _on_request(self, session_id: int, data: bytes) -> None:
        try:
            request = decode(data)
            request.as_dict()  # decoding is lazy, so force it here, where an error is harmless
        except CodecError:
            return
        if not isinstance(request, MarketRequest):
            return
        requester = self._requesters.get(session_id) or self._open(session_id, request)
        if requester is not None:
            requester.enqueue(request)

    def _open(self, session_id: int, request: MarketRequest) -> Requester | None:
        if self._lingering.is_full or not self._ensure_capacity():
            self._throttled_log.warning("request dropped: too many concurrent requesters")
            return None
        try:
            beyond_loopback = self._config.listen_beyond_loopback
            channel = channel_to_peer(
                self._subscriptions, session_id, request.response_channel, TERM_BYTES, beyond_loopback=beyond_loopback
            )
            publication = self._aeron.add_exclusive_publication(channel, request.response_stream)
        except AeronError as error:
            event = "a requester's channel cannot be opened"
            self._throttled_log.warning(event, channel=request.response_channel, error=str(error))
            return None
        self._requesters[session_id] = Requester(publication, self._config.requester_bytes_per_s)
        return self._requesters[session_id]

    def _ensure_capacity(self) -> bool:
        """Return True if another requester fits, evicting an idle requester if necessary."""
        if len(self._requesters) < self._config.requesters_max:
            return True
        idle_id = next((session_id for session_id, requester in self._requesters.items() if requester.is_idle), None)
        if idle_id is not None:
            self._release(self._requesters.pop(idle_id))
        return idle_id is not None

    def _release(self, requester: Requester) -> None:
        if requester.is_slow_consumer:
            self._throttled_log.warning("slow requester disconnected")
        self._lingering.add()
        requester.close()
