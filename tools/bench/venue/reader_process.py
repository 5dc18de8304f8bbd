"""A market data receiver or a recorder's follower in its own process, which records when each seq arrives.

python -m seriatim.tools.bench.venue.reader_process SETTINGS_AS_JSON
"""

import json
import select
import sys
import time
from typing import Any

from seriatim.cluster.clients import recorders_of
from seriatim.config import IPC
from seriatim.marketdata import Receiver
from seriatim.recorder.follow import Follower, follow
from seriatim.tools.bench.venue.arrivals import IS_CURRENT, IS_TIMING, LOSSES, STATE_INTERVAL_S, Arrivals
from seriatim.venue.runtime.parent import die_with_parent

UNTIMED_PAUSE_S = 0.001
"""Pause after an empty poll while no latency is measured. It leaves the processors to the venue."""


def _wait(source: Receiver | Follower, arrivals: Arrivals) -> None:
    if arrivals.words[IS_TIMING]:
        select.select([source], [], [], STATE_INTERVAL_S)
    else:
        time.sleep(UNTIMED_PAUSE_S)


def _receive(arrivals: Arrivals, settings: dict[str, Any]) -> None:
    with Receiver(aeron_dir=settings["aeron_dir"], cluster=settings.get("cluster_file")) as receiver:
        check_at = 0.0
        while True:
            if len(updates := receiver.poll()):
                arrivals.record(int(updates["seq"][-1]))
            if time.monotonic() >= check_at:
                check_at, state = time.monotonic() + STATE_INTERVAL_S, receiver.feed_state
                arrivals.record(state.seq)
                arrivals.words[LOSSES], arrivals.words[IS_CURRENT] = state.counts["skipped"], receiver.is_current
            if not len(updates):
                _wait(receiver, arrivals)


def _follow(arrivals: Arrivals, settings: dict[str, Any]) -> None:
    channel = recorders_of(settings["cluster_file"]) if "cluster_file" in settings else IPC
    aeron_dir, key_file = settings["aeron_dir"], settings.get("key_file")
    with follow(content="events", channel=channel, aeron_dir=aeron_dir, key_file=key_file, timeout_s=30) as follower:
        arrivals.words[IS_CURRENT] = True
        while True:
            if (batch := follower.poll()) is None:
                _wait(follower, arrivals)
            else:
                arrivals.record(int(batch.rows["seq"][-1]))


READERS = {"receiver": _receive, "follower": _follow}

if __name__ == "__main__":
    given = json.loads(sys.argv[1])
    die_with_parent(given["parent_pid"])
    READERS[given["name"]](Arrivals(given["descriptor"]), given)
