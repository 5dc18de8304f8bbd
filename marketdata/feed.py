"""A publisher's resources on a media driver: its streams, snapshot cycles and request service."""

import math
from collections.abc import Callable
from contextlib import ExitStack

from seriatim._common.log import Log
from seriatim.aeron import Aeron, Channel, ClosedError, Counter
from seriatim.errors import ServiceTaken
from seriatim.marketdata.outbox import open_stream, outbox_of
from seriatim.marketdata.price_history import HistorySender
from seriatim.marketdata.replica import MarketReplica
from seriatim.marketdata.request_service import RequestService
from seriatim.marketdata.requester import PacketHistory
from seriatim.marketdata.send_progress import SendProgress
from seriatim.marketdata.settings import MARKET_STREAM, REQUEST_STREAM, SNAPSHOT_STREAM, PublisherConfig
from seriatim.marketdata.snapshot_cycle import SnapshotCycle
from seriatim.metrics.counters import PUBLISHER
from seriatim.sequencer.service.channel_lock import ChannelUse, lock_channels
from seriatim.sequencer.service.opening import ChannelOpenGuard

log = Log("seriatim.publisher")

MARKET_COUNTER_TYPE_ID = PUBLISHER
"""Type id of a publisher's Aeron counters. The label names the metric, and the key identifies the journal."""
CHANNEL_TAKEN = (
    "process {holder} already publishes market data on {place}, and receivers could not distinguish two feeds. Stop "
    "that publisher, or give this one another channel (--channel, --requests) or driver"
)
PUBLISHING = ChannelUse(MARKET_STREAM, "market", ServiceTaken, CHANNEL_TAKEN)
REQUEST_SERVICE = ChannelUse(REQUEST_STREAM, "market", ServiceTaken, CHANNEL_TAKEN)
COUNTERS = (
    "public number",
    "public seq",
    "packets sent",
    "packets left out",
    "snapshot cycles",
    "requesters",
    "feed lag ns",
)


class Feed:
    """A publisher's streams, snapshot cycles and request service on one media driver."""

    def __init__(
        self,
        aeron: Aeron,
        stack: ExitStack,
        config: PublisherConfig,
        cluster_id: bytes,
        sources: tuple[MarketReplica, PacketHistory],
    ) -> None:
        self._market, self._history = sources
        self._streams = [open_stream(aeron, stack, channel, MARKET_STREAM) for channel in config.channels]
        self._senders: list[SendProgress] = []
        self.outboxes = [outbox_of(stream) for stream in self._streams]
        """The streams of public messages, on which the thread that executes the log sends."""
        snapshots = [open_stream(aeron, stack, channel, SNAPSHOT_STREAM) for channel in config.channels]
        self._snapshot_cycles = [SnapshotCycle(stream, config.snapshot_interval_s) for stream in snapshots]
        self._all_outboxes = self.outboxes + [cycle.outbox for cycle in self._snapshot_cycles]
        self._history_senders = [HistorySender(aeron, channel) for channel in config.channels]
        self._requests = RequestService(aeron, config)
        self.is_stalled = True
        """True at first, and while the feed may be behind the venue. Heartbeats and snapshots then stop, so that
        receivers treat their books as stale.
        """
        self._counters = aeron.add_counters(MARKET_COUNTER_TYPE_ID, COUNTERS, cluster_id)

    def watch_senders(self, aeron: Aeron, published_seq: Callable[[], int], add_counter: Callable[[], Counter]) -> None:
        """Extend the publisher's back pressure to the sending of its UDP streams; see `SendProgress`."""
        streams = [stream for stream in self._streams if Channel.parse(stream.channel).media == "udp"]
        self._senders = [SendProgress(aeron, stream, published_seq, add_counter) for stream in streams]

    def until_due_s(self, backoff_s: float) -> float:
        """The time until `do_work` has more to send; `backoff_s` under back pressure."""
        if self._requests.has_unsent or any(sender.has_unsent for sender in self._history_senders):
            return backoff_s
        cycles_s = math.inf if self.is_stalled else min(cycle.until_due_s(backoff_s) for cycle in self._snapshot_cycles)
        return min([cycles_s, *(sender.until_due_s for sender in self._senders)])

    def do_work(self) -> bool:
        """Send snapshots and responses. Return True if there was any work."""
        worked = False
        for outbox in self._all_outboxes:
            outbox.flush()
            if outbox.has_failed:
                raise ClosedError("Aeron has closed a stream of the feed")
        for progress in self._senders:
            progress.poll()
        if not self.is_stalled:
            worked |= sum(cycle.poll(self._market) for cycle in self._snapshot_cycles) > 0
            worked |= sum(sender.poll(self._market) for sender in self._history_senders) > 0
        return self._requests.poll(self._history, self._market) or worked

    def update_counters(self, seq: int, lag_ns: int) -> dict[str, int]:
        """Update the Aeron counters, and return the main ones for the status log line."""
        sent, dropped = (sum(getattr(outbox, name) for outbox in self._all_outboxes) for name in ("sent", "dropped"))
        cycles = min(cycle.done for cycle in self._snapshot_cycles)
        values = (self._market.next_number - 1, seq, sent, dropped, cycles, self._requests.count, lag_ns)
        for counter, value in zip(self._counters, values, strict=True):
            counter.value = value
        return {"number": values[0], "sent": sent, "left_out": dropped, "requesters": self._requests.count}


class FeedOpener:
    """Opens a `Feed` on each new media driver. Raises ServiceTaken if another publisher has one of its channels,
    ConfigError if one of them cannot be used.
    """

    def __init__(
        self, config: PublisherConfig, cluster_id: bytes, sources: Callable[[], tuple[MarketReplica, PacketHistory]]
    ) -> None:
        self._config = config
        self._cluster_id = cluster_id
        self._sources = sources
        self._open_guard = ChannelOpenGuard(
            f"market data cannot be published on {', '.join((*config.channels, *config.requests))}"
        )

    def __call__(self, aeron: Aeron, stack: ExitStack) -> Feed:
        config = self._config
        lock_channels(stack, PUBLISHING, config.aeron_dir, config.channels)
        lock_channels(stack, REQUEST_SERVICE, config.aeron_dir, config.requests)
        with self._open_guard.attempt():
            feed = Feed(aeron, stack, config, self._cluster_id, self._sources())
        log.info("publisher found the media driver", aeron_dir=config.aeron_dir)
        return feed
