"""The settings, streams and queries that the blocking and the asyncio receiver share."""

import math
import os
import time
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._common.log import Log
from seriatim._transport.drivers import check_running
from seriatim.aeron import Aeron
from seriatim.cluster.config import load_cluster
from seriatim.cluster.file_watch import ClusterFileWatch, ClusterView, LiveView
from seriatim.config import IPC, default_aeron_dir, driver_folder
from seriatim.engine import Instrument
from seriatim.errors import ConfigError, Disconnected, NoAnswer, UsedAfterFork
from seriatim.marketdata.books import Books, ReceiverState, Statistics
from seriatim.marketdata.settings import (
    NO_PUBLISHER,
    PublisherChannels,
    ReceiverChannels,
    check_fixed_port_channel,
    publishers_of,
)
from seriatim.marketdata.streams import LAG_MAX_S, ReceiverStreams
from seriatim.schemas import Side
from seriatim.sequencer.service.driver_link import DriverLink
from seriatim.sequencer.service.opening import ChannelOpenGuard

log = Log("seriatim.receiver")


@with_member_aliases
class BaseReceiver:
    """Base class of `Receiver` and `AsyncReceiver`."""

    _virtual_line: Any = None
    """In virtual time: the stream that replaces the link."""

    def __init__(
        self,
        channel: str = IPC,
        *,
        requests: str | None = None,
        response_channel: str | None = None,
        aeron_dir: str | None = None,
        asks: bool = True,
        books: Books | None = None,
        publishers: Sequence[PublisherChannels] | None = None,
        cluster: Path | str | None = None,
        gap_max: int | None = None,
    ) -> None:
        if gap_max is not None and (type(gap_max) is not int or gap_max < 0):
            raise ConfigError(f"gap_max is {gap_max!r}; it must be a number of messages, or None for no limit")
        self._asks, self._response_channel, self._gap_max = asks, response_channel, gap_max
        self._publishers = _publishers(PublisherChannels(channel, requests), publishers, cluster)
        self._channels = self._channels_of(self._publishers)
        self._aeron_dir = driver_folder(aeron_dir or default_aeron_dir())
        self.books = Books() if books is None else books
        """The books built so far."""
        if len(self._channels) > 1 or isinstance(self._publishers, ClusterView):
            self.books.native().enable_arbitration()
        self._open_guard = ChannelOpenGuard(f"market data cannot be received over {self._channel_names}")
        self._link = DriverLink(self._aeron_dir, "receiver", self._open)
        self._streams: ReceiverStreams | None = None
        self._pid = os.getpid()
        self._start()

    def _start(self) -> None:
        """Run the subclass's initialization, at the end of `__init__`."""
        raise NotImplementedError

    def _channels_of(self, publishers: Sequence[PublisherChannels]) -> list[ReceiverChannels]:
        return [
            ReceiverChannels(each.channel, _request_channel(each) if self._asks else None, self._response_channel)
            for each in publishers
        ]

    @property
    def _channel_names(self) -> str:
        return " or ".join(each.channel for each in self._channels)

    def _maintain_lines(self) -> None:
        """Check the driver, follow the cluster's changes, and retry the lines that could not be opened. May block."""
        self._link.check()
        if (channels := self._channels_of(self._publishers)) != self._channels:
            self._channels = channels
            self.books.native().enable_arbitration()
            log.info("the cluster's publishers have changed", channels=self._channel_names)
            self._link.attempt(lambda streams: streams.change_lines(channels), None)
        self._link.attempt(ReceiverStreams.open_lines, None)
        self._link.attempt(ReceiverStreams.adjust_snapshots, None)

    def _until_due_s(self) -> float:
        """Return the time until the next poll is due, unless something arrives earlier."""
        link = self._link
        return (link.check_at if link.service is None else min(link.check_at, link.service.due_at)) - time.monotonic()

    def _connect(self) -> None:
        """Open the streams for the first time, which blocks. Raises ConfigError."""
        check_running(self._aeron_dir)
        self._link.check()

    def _open(self, aeron: Aeron, stack: ExitStack) -> ReceiverStreams:
        del stack  # closing the Aeron client releases everything
        if self._open_guard.has_opened:
            log.info("receiver found the media driver again", aeron_dir=self._aeron_dir)
        with self._open_guard.attempt():
            self._streams = ReceiverStreams(aeron, self.books, self._channels, self.requests_sent, self._gap_max)
        return self._streams

    def _close_link(self) -> None:
        self._link.close()
        del self._link.waiter  # closes the descriptor

    def _check_usable(self, *, is_closed: bool) -> None:
        self._check_not_forked()
        if is_closed:
            raise Disconnected("this receiver is closed; create a new one")

    def _check_not_forked(self) -> None:
        if self._pid != os.getpid():
            raise UsedAfterFork(f"this receiver belongs to process {self._pid}; create a new one after a fork")

    @property
    def feed_state(self) -> ReceiverState:
        """The position in the feed, and the state of the books."""
        return self.books.feed_state

    @property
    def requests_sent(self) -> int:
        """The number of requests sent."""
        return 0 if self._streams is None else self._streams.requests_sent

    @property
    def live_publishers(self) -> int:
        """The number of publishers that have sent on this receiver's feed in the last two seconds."""
        if self._virtual_line is not None:
            return int(self._virtual_line.is_live)
        return 0 if self._streams is None else sum(line.is_live for line in self._streams.lines)

    @property
    def is_silent(self) -> bool:
        """True if nothing has been received for two seconds, or nothing at all through the current media driver."""
        if self._virtual_line is not None:
            return not self._virtual_line.is_live
        self._check_not_forked()
        streams = self._link.service
        return streams is None or streams.is_silent

    @property
    def lag_s(self) -> float:
        """The time since the messages applied so far were last known to be all that the venue had committed; infinite
        at first. It goes by the freshest publisher, and is up to a heartbeat's interval too high.
        """
        if self._virtual_line is not None:
            return 0.0 if self._virtual_line.is_live else math.inf
        return self.books.native().lag_s

    @property
    def is_current(self) -> bool:
        """True if every book matches the venue's as of less than two seconds ago: see `lag_s`."""
        is_complete = self.books.is_all_current and not self.is_silent
        return is_complete and (self._virtual_line is not None or self.lag_s < LAG_MAX_S)

    def _has_become_current(self, deadline: float, timeout_s: float) -> bool:
        """Return `is_current`. Raises NoAnswer if that is false after the deadline."""
        is_current = self.is_current
        if not is_current and time.monotonic() > deadline:
            raise NoAnswer(f"{self._not_current_reason} (waited {timeout_s} s)")
        return is_current

    @property
    def _not_current_reason(self) -> str:
        if self._link.service is None:
            return f"no media driver is running in {self._aeron_dir}"
        if self.is_silent:
            return f"no market data was received on {self._channel_names}"
        if not self.books.is_all_current:
            return f"market data was received on {self._channel_names}, but not every book is complete yet"
        return f"the market data on {self._channel_names} lags the venue; see seriatim_publisher_feed_lag_seconds"

    @property
    def instruments(self) -> list[int]:
        """The ids of the listed instruments."""
        return self.books.instruments

    def find(self, symbol: str) -> int | None:
        """Return the current instrument id of a symbol, or None. Amending an instrument changes its id."""
        return self.books.find(symbol)

    def current(self, instrument: int) -> int | None:
        """Return the id that an instrument has after its amendments and renames, or None if it was never listed."""
        return self.books.current(instrument)

    def terms(self, instrument: int) -> Instrument | None:
        """Return an instrument's symbol, tick size and lot size, or None if it is not listed."""
        return self.books.terms(instrument)

    def levels(self, instrument: int, side: Side, depth: int = 10) -> np.ndarray:
        """Return up to `depth` levels of one side as a LEVEL array (seriatim.engine), best first."""
        return self.books.levels(instrument, side, depth)

    def orders(self, instrument: int, side: Side) -> np.ndarray:
        """Return all orders of one side as a RESTING array, in priority order."""
        return self.books.orders(instrument, side)

    def statistics(self, instrument: int) -> Statistics | None:
        """Return an instrument's statistics for the day, or None if it is not listed."""
        return self.books.statistics(instrument)


def _publishers(
    single: PublisherChannels, several: Sequence[PublisherChannels] | None, cluster: Path | str | None
) -> Sequence[PublisherChannels]:
    """The publishers that a receiver's arguments name. Raises ConfigError."""
    if (single != PublisherChannels(IPC)) + (several is not None) + (cluster is not None) > 1:
        raise ConfigError("name the publishers in one way only: by channel and requests, by publishers, or by cluster")
    if cluster is not None:
        if not isinstance(cluster, Path | str):
            raise ConfigError(f"cluster is {cluster!r}; it must be the path of a cluster file")
        if not (several := ClusterView(ClusterFileWatch(load_cluster(cluster)), publishers_of)):
            raise ConfigError(f"{cluster} names no publisher; {NO_PUBLISHER}")
    publishers = [single] if several is None else several
    is_list = isinstance(publishers, Sequence) and all(isinstance(each, PublisherChannels) for each in publishers)
    if not is_list or not publishers:
        raise ConfigError(f"publishers is {several!r}; it must be a list of at least one PublisherChannels")
    for each in publishers:
        check_fixed_port_channel("channel", each.channel)
    if len({each.channel for each in publishers}) < len(publishers):
        raise ConfigError("publishers names a channel twice; each publisher needs one of its own")
    return publishers if isinstance(publishers, LiveView) else tuple(publishers)


def _request_channel(publisher: PublisherChannels) -> str | None:
    return IPC if publisher.requests is None and publisher.channel.startswith(IPC) else publisher.requests
