"""A subscriber in its own process. It prints a line at its first message, and at an empty one the arrival times of all
that came between.

python -m seriatim.tools.bench.bus.subscriber_process SETTINGS_AS_JSON
"""

import json
import sys
import time
from pathlib import Path
from typing import Any

import seriatim
from seriatim.tools.bench.bus.payloads import TOPIC
from seriatim.tools.output.logs import set_up_logs
from seriatim.venue.runtime.parent import die_with_parent


def _subscribe(start: int, journal: str | None, client: dict[str, Any]) -> None:
    arrivals_ns, config = [], seriatim.ClientConfig(**client)
    with seriatim.subscribe(TOPIC, start=start, journal=Path(journal) if journal else None, config=config) as messages:
        next(messages)
        print("subscribed", flush=True)
        for message in messages:
            now_ns = time.monotonic_ns()
            if not message.payload:
                break
            arrivals_ns.append(now_ns)
    print(json.dumps(arrivals_ns))


if __name__ == "__main__":
    set_up_logs(as_json=False)  # standard output is for results
    given = json.loads(sys.argv[1])
    die_with_parent(given.pop("parent_pid"))
    _subscribe(**given)
