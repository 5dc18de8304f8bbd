"""A trading client to run on another machine. It trades until its standard input ends, prints each change of transport,
and finally prints the events that it received. Meanwhile one order rests with cancel on disconnect. The argument is
JSON: the settings of its ClientConfig and of the fallback.
"""

import json
import select
import sys
from typing import Any

import numpy as np
import structlog

from seriatim.client import Client
from seriatim.config import ClientConfig, Fallback
from seriatim.engine import CancelOn, CancelOrder, ConfigureSession, EventKind, MassCancel, NewOrder, Side

WINDOW = 50
"""Maximum number of unacknowledged commands."""
RESTING = 1 << 40
"""The id of the resting order."""


def report(**fields: Any) -> None:
    """Print one line of JSON."""
    print(json.dumps(fields), flush=True)


def rows(events: np.ndarray) -> list[list[int]]:
    """Return the identifying fields of each logged event; outcomes and notices of missed events are left out."""
    received = events[~np.isin(events["kind"], [EventKind.OUTCOME, EventKind.EVENTS_MISSED])]
    return [[int(event[name]) for name in ("seq", "index", "kind", "order_id", "leaves")] for event in received]


def main() -> None:
    """Send alternating buy and sell orders that match each other."""
    structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))
    settings, fallback = json.loads(sys.argv[1])
    config = ClientConfig(**settings, fallback=Fallback(**fallback))
    received, missed, path = [], 0, ""
    with Client(config) as client:
        report(session=client.session)
        received += rows(client.call(ConfigureSession(CancelOn.DISCONNECT)))
        received += rows(client.call(NewOrder(RESTING, 1, Side.BUY, quantity=1, price=9_000)))
        while not select.select([sys.stdin], [], [], 0)[0]:
            if client.path != path:
                path = client.path
                report(path=path)
            cl_ord_id = client.next_number
            side = (Side.BUY, Side.SELL)[cl_ord_id % 2]
            if cl_ord_id % 10:
                client.submit(NewOrder(cl_ord_id, 1, side, quantity=1, price=10_000))
            else:
                received += rows(client.call(NewOrder(cl_ord_id, 1, side, quantity=1, price=10_000)))
            while True:
                events = client.poll()  # unread events are eventually dropped
                missed += int((events["kind"] == EventKind.EVENTS_MISSED).sum())
                received += rows(events)
                if client.next_number - client.answered <= WINDOW:
                    break
        received += rows(client.wait_all())
        for events in client.events(timeout_s=1.0):
            received += rows(events)
        cancelled = client.call(CancelOrder(RESTING))
        received += rows(cancelled) + rows(client.call(MassCancel()))
        was_resting = cancelled[-1]["kind"] == EventKind.CANCELLED
        commands, sent = client.commands_by_path, client.next_number - 1
        report(received=received, missed=missed, commands=commands, sent=sent, rested=bool(was_resting))


if __name__ == "__main__":
    main()
