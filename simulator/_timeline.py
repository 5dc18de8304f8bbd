"""Formats the history of a simulated venue."""

from collections.abc import Iterable, Iterator

import numpy as np

from seriatim.engine import EVENT, EventArray
from seriatim.errors import SeriatimError
from seriatim.schemas import decode


def timeline_lines(entries: Iterable[tuple[int, str, int, int, bytes]], start_ns: int) -> Iterator[str]:
    """Yield one line per entry, with its time in milliseconds since `start_ns`. Clients are numbered from 1."""
    sent: set[tuple[int, int, bytes]] = set()
    for time_ns, kind, client, number, data in entries:
        actor = f"client {client + 1}"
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
        yield f"{(time_ns - start_ns) / 1e6:10.3f} ms  {actor:<9} {text}"


def _command(body: bytes) -> str:
    try:
        return repr(decode(body))
    except SeriatimError:
        return f"{len(body)} bytes that are not a valid message"
