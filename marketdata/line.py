"""A receiver's line to one publisher: its streams of public messages, snapshots, requests and responses."""

import math
import os
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from seriatim._core.marketdata import LineReader, close_on_loss
from seriatim._core.route import response_channel
from seriatim._transport.lookup import Lookup
from seriatim._transport.response_stream import subscribe_to_responses
from seriatim.aeron import (
    Aeron,
    Channel,
    ClosedError,
    ExclusivePublication,
    MessageBatch,
    RegistrationError,
    Subscription,
)
from seriatim.config import IPC
from seriatim.marketdata.books import Books, Gap
from seriatim.marketdata.outbox import with_eviction
from seriatim.marketdata.settings import (
    MARKET_STREAM,
    PROTOCOL_VERSION,
    REQUEST_STREAM,
    SNAPSHOT_STREAM,
    ReceiverChannels,
)
from seriatim.schemas import MarketRequest, MarketRequestEnd, MarketRequestKind

SILENCE_S = 2.0
"""A publisher counts as lost after this much silence. By default it sends at least every tenth of a second."""
OVERRUNS_COUNTER_ID = 13
"""The driver's system counter "Flow control over runs": packets that it has dropped as too far ahead of a reader."""
OVERRUN_S = 0.5
"""A line counts as overrun after this much silence, if that counter rises meanwhile."""
POLLS_MAX = 16
"""Maximum batches per stream and duty cycle, so that a receiver that lags still serves its other streams."""
TERM_BYTES = 64 << 10
"""The term length of the request stream. Requests are few and small."""
RECEIVE_BUFFER_LIMIT = Path("/proc/sys/net/core/rmem_max")
WINDOW_BYTES_MIN, WINDOW_BYTES_MAX = 256 << 10, 2 << 20
"""The useful windows: from twice Aeron's default, to half of the feed's term."""
REFUSALS = MarketRequestEnd.GONE, MarketRequestEnd.FAILED, MarketRequestEnd.UNSUPPORTED_VERSION


def subscriber_channel(uri: str) -> Channel:
    """Return a publisher's channel with a subscriber's defaults. It is untethered, so that a receiver that does not
    read is evicted. It does not set `rejoin=false`: Aeron 1.54's driver then frees the evicted subscription's counter a
    second time when that is closed, whoever has it by then.
    """
    channel = with_eviction(Channel.parse(uri)).with_defaults(tether=False)
    if "control" in channel.parameters and "endpoint" not in channel.parameters:
        return _with_window(channel).with_defaults(**Channel.parse(response_channel(uri)).parameters)
    return channel


def _with_window(channel: Channel) -> Channel:
    """Enlarge the window of a channel that has its own socket, as far as the kernel buffers it. With Aeron's default, a
    round trip of 30 ms limits the feed to that of 20,000 orders/s.
    """
    with suppress(OSError):
        size = min(int(RECEIVE_BUFFER_LIMIT.read_text()), WINDOW_BYTES_MAX)
        if size >= WINDOW_BYTES_MIN and channel.parameters.keys().isdisjoint(("rcv-wnd", "so-rcvbuf")):
            return channel.with_defaults(receiver_window_bytes=size, socket_rcvbuf_bytes=size)
    return channel


def _unless_closed(subscription: Subscription, call: Callable[[], bool]) -> bool:
    """Return the result of `call`, or False if the subscription has closed itself, which it may do at any moment."""
    try:
        return call()
    except ClosedError:
        if subscription.closed:
            return False
        raise


class LineLookups:
    """The name lookups that precede the opening of a line."""

    def __init__(self, channels: ReceiverChannels) -> None:
        self.channels, self.feed = channels, Lookup(channels.channel)
        self.requests = None if channels.requests is None else Lookup(channels.requests)
        self.all = [lookup for lookup in (self.feed, self.requests) if lookup is not None]


class Line:
    """The streams between a receiver and one publisher. `index` is unique per receiver. Raises Aeron's errors."""

    def __init__(self, aeron: Aeron, books: Books, lookups: LineLookups, index: int) -> None:
        self._books, self._batch, self.channels, self._lookups = books, MessageBatch(), lookups.channels, lookups
        self._cycle_source, self._response_source = 2 * index, 2 * index + 1  # see `Books.take`
        self.channel = subscriber_channel(lookups.feed.route.channel)
        self._aeron = aeron
        self._snapshots: Subscription | None = None
        self._requests: ExclusivePublication | None = None
        with ExitStack() as stack:
            self._messages = self._subscribe(MARKET_STREAM)
            stack.callback(lambda: self._messages.close())  # noqa: PLW0108  (`rejoin` replaces it)
            self.reader = LineReader(self._messages._poller_address)
            self._request_stack = stack.enter_context(ExitStack())
            if lookups.requests is not None:
                self._open_requests(lookups.requests)
            self.join_snapshots()
            stack.callback(self.leave_snapshots)
            self._stack = stack.pop_all()
        self._correlation_id, self._overruns = 0, math.inf
        self._is_open = True
        self.has_refused = False
        """True if the publisher cannot retransmit what was requested last."""

    def _subscribe(self, stream: int) -> Subscription:
        """The subscription closes itself when it is evicted, or else the driver would return it while nobody reads."""
        subscription = self._aeron.add_subscription(self.channel, stream)
        close_on_loss(subscription._gate.address)
        return subscription

    @property
    def is_evicted(self) -> bool:
        """True if the driver has evicted one of the line's subscriptions. The end of its publisher looks the same."""
        return self._messages.closed or (self._snapshots is not None and self._snapshots.closed)

    def rejoin(self) -> None:
        """Replace the subscriptions that were evicted. May block."""
        with suppress(RegistrationError):  # as while this host has no route; it then remains evicted
            if self._messages.closed:
                messages = self._subscribe(MARKET_STREAM)
                self.reader.set_messages(messages._poller_address)
                self._messages = messages  # last: the old one owns the poller that the reader had
            if self._snapshots is not None and self._snapshots.closed:
                self.leave_snapshots()
                self.join_snapshots()

    def _poll(self, subscription: Subscription) -> bool:
        """Fill the batch. Return False if there was nothing, as after an eviction."""
        return _unless_closed(subscription, lambda: subscription.poll_batch(self._batch) > 0)

    def _open_requests(self, lookup: Lookup) -> None:
        """Open the streams of requests and responses, in place of any earlier ones."""
        with ExitStack() as stack:
            responses, channel = subscribe_to_responses(self._aeron, lookup, self.channels.response)
            stack.callback(responses.close)
            channel = channel.with_defaults(term_length_bytes=TERM_BYTES)
            self._requests = self._aeron.add_exclusive_publication(channel, REQUEST_STREAM)
            stack.callback(self._requests.close)
            self.reader.set_responses(responses._poller_address)
            self._responses, self._response_channel = responses, responses.resolved_channel or responses.channel
            self._had_requests = False
            self._request_stack.close()
            self._request_stack.push(stack.pop_all())

    def _is_overrun(self, polled_at: float) -> bool:
        """A publisher keeps the pace of its fastest UDP receiver. The image of one that is half a term behind gets
        nothing more, until Aeron times it out after seconds.
        """
        if "control" not in self.channel.parameters:
            return False
        earlier, (self._overruns,) = self._overruns, self._aeron.counters.values([OVERRUNS_COUNTER_ID])
        return self._overruns > earlier and self.next_number > 0 and polled_at - self.reader.received_at > OVERRUN_S

    def check_flows(self, polled_at: float) -> bool:
        """Replace a lost request flow. Return False if the whole line must be replaced, because an address has changed
        or the feed's flow is lost or overrun. A driver keeps sending to a flow's first address, which a NAT may have
        dropped. `polled_at` is the time of the last poll.
        """
        if self._is_overrun(polled_at):
            return False
        has_feed = self.is_live or _unless_closed(self._messages, lambda: self._messages.is_connected)
        if has_feed or "control" not in self.channel.parameters:  # an endpoint is bound, so it has nothing to try
            self._lookups.feed.confirm()
        has_lost_flow = self.next_number > 0 and "control" in self.channel.parameters
        is_outdated = not has_feed and (has_lost_flow or self._lookups.feed.has_changed())
        lookup = self._lookups.requests
        if lookup is not None and lookup.is_done and self._requests is not None and not lookup.channel.startswith(IPC):
            if self._requests.is_connected:
                self._had_requests = True
                lookup.confirm()
            elif lookup.has_changed():
                if not self.is_live:
                    return False
                self._lookups.requests, self._had_requests = Lookup(lookup.channel), True  # opened by the next check
            elif self._had_requests:
                with suppress(RegistrationError):  # as while this host has no route; the next check tries again
                    self._open_requests(lookup)
        return not is_outdated

    @property
    def next_number(self) -> int:
        """The number after the last message that the publisher has sent or announced on the receiver's feed."""
        return self.reader.next_number

    @property
    def has_request_channel(self) -> bool:
        """True if the line has a request channel."""
        return self._requests is not None

    @property
    def takes_requests(self) -> bool:
        """True if a publisher is subscribed to the line's requests."""
        return self._requests is not None and self._requests.is_connected

    @property
    def is_live(self) -> bool:
        """True if the publisher has recently sent something on the receiver's feed."""
        return self._is_open and time.monotonic() - self.reader.received_at <= SILENCE_S

    def poll_messages(self, lines: list["Line"]) -> bool:
        """Apply public messages. A publisher that is new to this receiver must prove that it continues the same
        history, unless another of the `lines` shows that the venue has kept running. Return True if some are left.
        """
        batch, books = self._batch, self._books
        for _ in range(POLLS_MAX):
            if not self._poll(self._messages):
                self.reader.note_empty()
                return False
            sessions, start = batch.session_ids.tolist(), 0
            for index in sorted(map(sessions.index, filter(self.reader.add_session, set(sessions)))):
                books.take(batch.data, batch.offsets[start:index], batch.lengths[start:index])
                if not any(line.is_live for line in lines if line is not self):
                    books.native().require_proof()
                start = index
            books.take(batch.data, batch.offsets[start:], batch.lengths[start:])
            self.reader.note((batch.data, batch.offsets, batch.lengths), books.native(), time.monotonic())
        return True

    def join_snapshots(self) -> None:
        """Subscribe to the snapshot cycle, unless the line has it. May block."""
        if self._snapshots is None:
            self._snapshots = self._subscribe(SNAPSHOT_STREAM)
            self.reader.set_snapshots(self._snapshots._poller_address)

    def leave_snapshots(self) -> None:
        """End the subscription to the snapshot cycle. May block."""
        if (snapshots := self._snapshots) is not None:
            self.reader.set_snapshots(None)
            self._snapshots = None
            snapshots.close()

    def poll_snapshots(self, *, are_needed: bool) -> bool:
        """Drain the snapshots to avoid eviction, and apply them if `are_needed`. Return True if some are left."""
        batch = self._batch
        for _ in range(POLLS_MAX):
            if self._snapshots is None or not self._poll(self._snapshots):
                return False
            if are_needed:
                self._books.take(batch.data, batch.offsets, batch.lengths, self._cycle_source)
        return True

    def poll_responses(self) -> bool:
        """Apply responses. Return True if there were any."""
        batch = self._batch
        if self._requests is None or not self._responses.poll_batch(batch):
            return False
        self._books.take(batch.data, batch.offsets, batch.lengths, self._response_source)
        if (reason := self._books.ended(self._correlation_id)) is not None:
            self._correlation_id, self.has_refused = 0, self.has_refused or reason in REFUSALS
        return True

    @property
    def awaits_response(self) -> bool:
        """True until the response to the last request for messages has ended, and so those to all earlier ones."""
        return self._correlation_id != 0

    def request(self, kind: MarketRequestKind, gap: Gap) -> bool:
        """Send a request. Return False if no publisher is connected, or under back pressure."""
        correlation_id = int.from_bytes(os.urandom(8), "little") >> 1
        request = MarketRequest(
            correlation_id=correlation_id,
            from_number=gap.from_number,
            count=gap.count,
            instrument=None,
            response_stream=self._responses.stream_id,
            protocol_version=PROTOCOL_VERSION,
            kind=kind,
            response_channel=self._response_channel,
        )
        if self._requests is None or self._requests.offer(request.encode()) < 0:
            return False
        self._had_requests = True
        if kind is MarketRequestKind.MESSAGES:
            self._correlation_id = correlation_id
        return True

    def close(self) -> None:
        """Close the line's streams."""
        self._is_open = False
        self._stack.close()

    def forget_requests(self) -> None:
        """Forget the pending requests, so that a refusal, even a late one, does not affect the next gap."""
        self._correlation_id, self.has_refused = 0, False
