"""Many market data subscribers in one process. It stands in for remote machines, so it runs at idle priority.

python -m seriatim.tools.bench.subscriber_process PORT KEY CLIENTS SLOW_CONSUMERS

Once all are connected, it prints cumulative counters as a JSON line every half second.
"""

import json
import os
import sys
from collections.abc import Iterator

from seriatim._core.http_market import Subscribers
from seriatim.gateways.sockets import raise_open_file_limit

INTERVAL_S = 0.5
FIELDS = ("messages", "bytes", "told", "cut_off", "lost")
"""The counters. `told`: subscribers that have received a message. `cut_off`: slow consumers that were disconnected.
`lost`: other subscribers that were disconnected.
"""


def periodic_counters(port: int, key: str, clients: int, slow_consumers: int) -> Iterator[dict[str, int]]:
    """Run the subscribers and yield their counters periodically."""
    subscribers = Subscribers(port, key, clients, slow_consumers)
    while True:
        yield dict(zip(FIELDS, subscribers.run(round(INTERVAL_S * 1e9)), strict=True))


if __name__ == "__main__":
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    raise_open_file_limit()
    for line in periodic_counters(int(sys.argv[1]), sys.argv[2], int(sys.argv[3]), int(sys.argv[4])):
        print(json.dumps(line), flush=True)
