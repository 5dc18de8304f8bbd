"""The settings and queries that the blocking and the asyncio receiver share. A native reader does the work."""

import math
import os
import time
from collections.abc import Sequence
from dataclasses import astuple
from pathlib import Path
from typing import Protocol

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.marketdata import Reader
from seriatim._core.waiter import Waiter
from seriatim._transport.drivers import check_running
from seriatim.cluster.config import load_cluster
from seriatim.cluster.file_watch import ClusterFileWatch, ClusterView, LiveView
from seriatim.config import IPC, default_aeron_dir, driver_folder
from seriatim.engine import Instrument
from seriatim.errors import ConfigError, Disconnected, NoAnswer, UsedAfterFork
from seriatim.marketdata.books import Books, ReceiverState, Statistics, observer_of
from seriatim.marketdata.settings import (
    NO_PUBLISHER,
    PublisherChannels,
    ReceiverChannels,
    check_fixed_port_channel,
    publishers_of,
)
from seriatim.schemas import Side

log = Log("seriatim.receiver")

CLUSTER_CHECK_S = 0.5
"""The interval at which a receiver looks for changes of its cluster's publishers."""
NUMBER_MAX = 2**64 - 1


class FeedStatus(Protocol):
    """The state of a receiver's feed: a native reader, or its substitute in virtual time. See `BaseReceiver`."""

    @property
    def requests_sent(self) -> int: ...
    @property
    def live_publishers(self) -> int: ...
    @property
    def is_silent(self) -> bool: ...
    @property
    def lag_s(self) -> float: ...
    @property
    def is_current(self) -> bool: ...
    def explain(self, channels: str, /) -> str: ...


@with_member_aliases
class BaseReceiver:
    """Base class of `Receiver` and `AsyncReceiver`."""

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
        self._asks, self._response_channel = asks, response_channel
        self._gap_max = None if gap_max is None else min(gap_max, NUMBER_MAX)
        self._publishers = _publishers(PublisherChannels(channel, requests), publishers, cluster)
        self._channels = self._channels_of(self._publishers)
        self._aeron_dir = driver_folder(aeron_dir or default_aeron_dir())
        self.books = Books() if books is None else books
        """The books built so far."""
        if isinstance(self._publishers, ClusterView):
            self.books.native().enable_arbitration()
        self._reader = Reader(self.books.native(), self._aeron_dir, self._gap_max)
        self._status: FeedStatus = self._reader
        self._waiter = Waiter()
        self._check_at = 0.0
        """The time at which `_follow_cluster` is due."""
        self._throttled_log = ThrottledLog("seriatim.receiver")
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

    def _connect(self) -> None:
        """Open the streams for the first time, which blocks. Raises ConfigError."""
        check_running(self._aeron_dir)
        self._reader.connect(list(map(astuple, self._channels)), self._waiter)

    def _follow_cluster(self) -> None:
        """Adopt the changes of the publishers. It may read the cluster file."""
        self._check_at = time.monotonic() + CLUSTER_CHECK_S if isinstance(self._publishers, LiveView) else math.inf
        if (channels := self._channels_of(self._publishers)) != self._channels:
            self._channels = channels
            log.info("the cluster's publishers have changed", channels=self._channel_names)
            self._reader.set_channels(list(map(astuple, channels)))

    def _read(self, *, announces: bool) -> None:
        """Apply the received packets. If it `announces`, the next packet makes the descriptor readable."""
        for kind, channel, reason in self._reader.poll(observer_of(self.books), announces) or ():
            if kind == "skipped":
                log.warning("publisher skipped until its channel opens", channel=channel, error=reason)
            elif kind == "driver lost":
                self._throttled_log.warning("receiver lost the media driver; continuing without it")
            else:
                log.info("receiver found the media driver again", aeron_dir=self._aeron_dir)

    def _close_reader(self) -> None:
        self._reader.close()
        self._waiter.wake()  # another thread may be waiting
        del self._waiter  # closes the descriptor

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
        return self._status.requests_sent

    @property
    def live_publishers(self) -> int:
        """The number of publishers that have sent on this receiver's feed in the last two seconds."""
        return self._status.live_publishers

    @property
    def is_silent(self) -> bool:
        """True if nothing has been received for two seconds, or nothing at all through the current media driver."""
        self._check_not_forked()
        return self._status.is_silent

    @property
    def lag_s(self) -> float:
        """The time since the messages applied so far were last known to be all that the venue had committed; infinite
        at first. It goes by the freshest publisher, and is up to a heartbeat's interval too high.
        """
        return self._status.lag_s

    @property
    def is_current(self) -> bool:
        """True if every book matches the venue's as of less than two seconds ago: see `lag_s`."""
        self._check_not_forked()
        return self._status.is_current

    def _has_become_current(self, deadline: float, timeout_s: float) -> bool:
        """Return `is_current`. Raises NoAnswer if that is false after the deadline."""
        is_current = self.is_current
        if not is_current and time.monotonic() > deadline:
            raise NoAnswer(f"{self._status.explain(self._channel_names)} (waited {timeout_s} s)")
        return is_current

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
