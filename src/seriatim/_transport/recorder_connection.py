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
VENUES_MAX = 64

_last_recorders: dict[tuple[object, ...], str | None] = {}
"""The recorder that has last responded, by venue and by its leader's recorder. A new link asks that one first, so that
a series of queries without a pool waits only once for a dead recorder.
"""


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
        self._leaders_recorders: dict[core.Link, str | None] = {}
        self._lock = threading.Lock()

    def link_for(self, config: ClientConfig) -> core.Link:
        """Return the link with these settings. After a change of the leader it asks that one's recorder first."""
        settings, recorder = reader_settings(with_learned_members(config)), addresses_of(config).leaders_recorder
        with self._lock:
            if (link := self._links.pop(settings, None)) is None or link.is_forked:
                link = open_reader_link(settings)
                self._leaders_recorders[link] = recorder
                link.prefer_recorder(_last_recorders.get(_venue(settings, recorder)) or recorder or "")
            self._links[settings] = link
            if len(self._links) > LINKS_MAX:  # the oldest is closed with its last query
                self._leaders_recorders.pop(self._links.pop(next(iter(self._links))), None)
            if recorder is not None and self._leaders_recorders.get(link) != recorder:
                self._leaders_recorders[link] = recorder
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
            links, recorders, self._links, self._leaders_recorders = self._links, self._leaders_recorders, {}, {}
        if len(_last_recorders) >= VENUES_MAX:
            _last_recorders.clear()
        for settings, link in links.items():
            if not link.is_forked:
                _last_recorders[_venue(settings, recorders[link])] = link.preferred_recorder()
                link.close()


def _venue(settings: LinkSettings, leaders_recorder: str | None) -> tuple[object, ...]:
    return settings.members, settings.recorders, leaders_recorder
