"""Formats the history of a simulated venue."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from operator import itemgetter

import numpy as np

from seriatim._core import simulator as core
from seriatim.engine import EVENT, EventArray
from seriatim.errors import SeriatimError
from seriatim.schemas import Publish, decode
from seriatim.schemas._origin import split_origin

ENTRIES_MAX = 1_000


class Timeline:
    """Merges the native venue's history with that of its services."""

    def __init__(self, venue: core.Venue) -> None:
        self._venue, self._start_ns = venue, venue.now_ns()
        self._notes: deque[tuple[int, str, str]] = deque(maxlen=ENTRIES_MAX)
        self.labels: dict[int, str] = {}
        """The names of the services' clients, by index. The others are numbered from 1."""

    def note(self, actor: str, text: str) -> None:
        """Add an entry."""
        self._notes.append((self._venue.now_ns(), actor, text))

    def lines(self) -> list[str]:
        """One line per entry, with its time in milliseconds since the start."""
        entries = sorted([*_describe(self._venue.timeline(), self._label), *self._notes], key=itemgetter(0))
        return [
            f"{(time_ns - self._start_ns) / 1e6:10.3f} ms  {actor:<9} {text}"
            for time_ns, actor, text in entries[-ENTRIES_MAX:]
        ]

    def _label(self, client: int) -> str:
        return self.labels.get(client) or f"client {client + 1 - sum(index < client for index in self.labels)}"


def _describe(
    entries: Iterable[tuple[int, str, int, int, bytes]], label: Callable[[int], str]
) -> Iterator[tuple[int, str, str]]:
    sent: set[tuple[int, int, bytes]] = set()
    for time_ns, kind, client, number, data in entries:
        actor = label(client)
        match kind:
            case "fault":
                actor, text = f"fault {number}", data.decode()
            case "member fault":
                actor, text = f"fault {number}", f"{data.decode()}, member {client + 1}"
            case "leader":
                actor, text = f"member {client + 1}", f"leads in term {number}"
            case "action":
                actor, text = "the test", data.decode()
            case "command" if (client, number, data) in sent:
                text = f"resends command {number}"
            case "command":
                sent.add((client, number, data))
                text = f"sends command {number}: {_command(data)}"
            case "event":
                text = f"receives {np.frombuffer(data, EVENT).view(EventArray).typed()[0]}"
            case "logon":
                text = f"is logged on to session {number}"
            case _:
                text = "is no longer logged on"
        yield time_ns, actor, text


def _command(body: bytes) -> str:
    try:
        message = decode(split_origin(body)[0])
        if isinstance(message, Publish) and not message.topic and message.payload:
            message = decode(bytes(message.payload))  # a service record
        return repr(message)
    except SeriatimError:
        return f"{len(body)} bytes that are not a valid message"
