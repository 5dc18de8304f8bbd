"""A client process for tests to pause and kill while its orders rest. It prints one JSON line per batch of events.

Usage: python -m tests.recorder.maker_process AERON_DIR SESSION LAST_EVENT RECORDER
"""

import json
import sys

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from tests.waiting import TIMEOUT_S


def main(aeron_dir: str, session: str, last_event: str, recorder: str) -> None:
    """Run until killed."""
    config = ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S, recorder=recorder)
    with Client(config, session=int(session), last_event=int(last_event)) as client:
        print(json.dumps({"last_event": client.last_event.number}), flush=True)
        for batch in client.events(timeout_s=600.0):
            filled, missed = (batch[batch["kind"] == kind] for kind in (EventKind.FILLED, EventKind.EVENTS_MISSED))
            received = {
                "filled": filled["cl_ord_id"].tolist(),
                "missed": missed["quantity"].tolist(),
                "last_event": client.last_event.number,
            }
            print(json.dumps(received), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
