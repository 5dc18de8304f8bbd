"""Serves the clients, receivers and followers that a program creates in virtual time."""

import weakref
from collections.abc import Collection
from functools import cached_property
from random import Random

from seriatim._core import simulator as core
from seriatim.client._session import BaseClient
from seriatim.config import ClientConfig, check_settings
from seriatim.marketdata import Books
from seriatim.simulator.feed._line import SimulatedFeed
from seriatim.simulator.loop.feed import AwaitedLine
from seriatim.simulator.loop.log_reads import LogReads
from seriatim.simulator.loop.market import Line, Publisher
from seriatim.simulator.loop.recorder_reads import RecorderReads
from seriatim.simulator.loop.scheduler import Scheduler

Feed = tuple[SimulatedFeed, Collection[str]]
"""A venue's feed, and the names of the faults that a program's receivers meet."""


class VirtualLink:
    """Stands in for a client's `NativeLink`. Of the settings, only the timeouts apply: the rest is about access."""

    def __init__(self, scheduler: Scheduler, config: ClientConfig) -> None:
        client = scheduler.host.add_client(False, config.timeout_s, config.reconnect_s)
        self._scheduler = loop = weakref.proxy(scheduler)  # the garbage collector cannot see a cycle through the link
        self.config, self.core = config, core.Link(scheduler.host, client, lambda: loop.on_alarm())  # noqa: PLW0108
        self.open = self.core.open

    def close(self, *, waits: bool = True) -> None:  # noqa: ARG002
        self.core.close()
        self._scheduler.wake_log_waiters()  # those that wait for replies


class VirtualVenue:
    """The value of `VIRTUAL.venue`."""

    def __init__(self, scheduler: Scheduler, random: Random, feed: Feed | None) -> None:
        self._feed = feed
        self._scheduler, self._host, self.random = scheduler, scheduler.host, random
        self.is_backtest = not isinstance(self._host, core.Venue)
        self.reads = (
            RecorderReads(scheduler, self._host)
            if isinstance(self._host, core.Venue)
            else LogReads(scheduler, lambda: self._publisher)
        )
        self._clients: list[BaseClient] = []
        """Keeps the clients connected, so that a run does not depend on the garbage collector."""
        self.configs: list[ClientConfig | None] = []
        """The different settings with which the program has created clients; None for the defaults or a receiver."""

    @property
    def loop(self) -> Scheduler:
        """The loop that runs the program."""
        return self._scheduler

    @cached_property
    def _publisher(self) -> Publisher:
        return Publisher(self._scheduler)

    def link(self, config: ClientConfig | None) -> VirtualLink:
        """Return the link of a new client."""
        self._note(config)
        config = ClientConfig() if config is None else config
        check_settings(config, ClientConfig)
        return VirtualLink(self._scheduler, config)

    def _note(self, config: ClientConfig | None) -> None:
        if config not in self.configs:
            self.configs.append(config)

    def release_at_exit(self, client: BaseClient) -> None:
        """Have `close_clients` close this client."""
        self._clients = [*(other for other in self._clients if not other._session.is_closed), client]

    def line(self, books: Books, *, asks: bool, gap_max: int | None) -> Line | AwaitedLine:
        """Return the stream of a new receiver."""
        self._note(None)
        if self._feed is None:
            return Line(self._publisher, books)
        feed, fault_names = self._feed
        return AwaitedLine(self._scheduler, feed, books, fault_names, asks=asks, gap_max=gap_max)

    def close_clients(self) -> None:
        """Close the open clients, as the exit of a process does."""
        while self._clients:
            self._clients.pop(0)._release_at_exit()

    def close(self) -> None:
        """Free the replicas."""
        self.reads.close()
        vars(self).pop("_publisher", None)
