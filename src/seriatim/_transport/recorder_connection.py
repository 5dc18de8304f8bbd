"""The links over which queries reach the recorders."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Protocol

from seriatim._core import client as core
from seriatim._transport.discovery import addresses_of, open_reader_link, with_learned_members
from seriatim._transport.link_settings import LinkSettings, reader_settings
from seriatim.config import ClientConfig

LINKS_MAX = 4
"""The number of different settings for which a pool keeps a link. Each change of the key or the members makes one."""


class LinkSource(Protocol):
    """A pool, or a client's own link."""

    def link_for(self, config: ClientConfig) -> core.Link | None:
        """Return an open link with these settings; None if the query needs its own."""
        ...


class RecorderConnectionPool:
    """Links without sessions, which any thread may use. They keep their idle connections for a moment, because
    connecting takes longer than most responses.
    """

    def __init__(self) -> None:
        self._links: dict[LinkSettings, core.Link] = {}
        self._lock = threading.Lock()

    def link_for(self, config: ClientConfig) -> core.Link:
        """Return the link with these settings. After a change of the leader it asks that one's recorder first."""
        settings, recorder = reader_settings(with_learned_members(config)), addresses_of(config).leaders_recorder
        with self._lock:
            if (link := self._links.pop(settings, None)) is None or link.is_forked:
                link = open_reader_link(settings)
            self._links[settings] = link
            if len(self._links) > LINKS_MAX:  # the oldest is closed with its last query
                del self._links[next(iter(self._links))]
            if recorder is not None:
                link.prefer_recorder(recorder)
        return link

    @contextmanager
    def watching(self) -> Iterator[list[int]]:
        """For the one thread that runs all of this pool's queries: yield descriptors, one of which is readable when
        the queries need a poll. There are none without a query.
        """
        watched = {link: fd for link in self._links.values() if (fd := link.watch_reads()) is not None}
        yield list(watched.values())
        for link in watched:
            link.clear()

    def close(self) -> None:
        """Close the links, and end their queries. The pool stays usable."""
        with self._lock:
            links, self._links = self._links, {}
        for link in links.values():
            if not link.is_forked:
                link.close()
