"""Lets a running gateway reach the members that are added to its cluster file."""

import time
from dataclasses import replace
from pathlib import Path

from seriatim.cluster.clients import client_config
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.cluster.file_watch import ClusterFileWatch
from seriatim.config import ClientConfig
from seriatim.marketdata.settings import PublisherChannels, publishers_of

POLL_INTERVAL_S = 0.25


class ClusterWatch:
    """A gateway's venue settings, as `file` extends them. Raises ConfigError.

    The channels of removed members stay until a restart, because a link identifies a member by its index.
    """

    def __init__(self, file: Path | None, venue: ClientConfig) -> None:
        self.venue = venue
        self._file = ClusterFileWatch(load_cluster(file)) if file is not None and venue.members else None
        self._applied: ClusterConfig | None = None
        self._follows_recorders = (
            self._file is not None and venue.recorders == client_config(self._file.cluster).recorders
        )
        self._next_poll_at = 0.0

    @property
    def publishers(self) -> tuple[PublisherChannels, ...]:
        """The publishers that the file names now."""
        return () if self._file is None else publishers_of(self._file.cluster)

    def poll(self) -> bool:
        """Return True if `venue` or `publishers` may have changed."""
        if self._file is None or time.monotonic() < self._next_poll_at:
            return False
        self._next_poll_at = time.monotonic() + POLL_INTERVAL_S
        self._file.poll()
        if self._file.cluster is self._applied:
            return False
        self._applied = self._file.cluster
        listed = client_config(self._applied)
        recorders = listed.recorders if self._follows_recorders and self.venue.recorder is None else ()
        self.venue = replace(
            self.venue,
            members=tuple(dict.fromkeys((*self.venue.members, *listed.members))),
            recorders=tuple(dict.fromkeys((*self.venue.recorders, *recorders))),
        )
        return True
