"""A standby's connections to all members, over which it learns their progress and renews its retention claims."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from seriatim._common.closeable import Closeable
from seriatim.cluster.catch_up.sources import STALL_S
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source, Stopped

POLL_S = 0.25
RECONNECT_S = 1.0
FRESH_S = 2.0
"""Age after which a member's report is ignored."""


class Progress(NamedTuple):
    """The end of the committed log, as a member has reported it."""

    commit: int
    seq: int
    has_leader: bool
    at: float
    """The time of the report, by `time.monotonic`."""


class Monitor(Closeable):
    """Polls each member on its own thread, so that none delays another. `index()` is the standby's last block."""

    def __init__(self, cluster: ClusterConfig, standby_id: int, index: Callable[[], int]) -> None:
        own = cluster.node(standby_id)
        self._cluster, self._standby_id, self._index = cluster, standby_id, index
        self._tls = tls_context(own.certificate, own.key, cluster.ca, is_server=False)
        self._reports: dict[int, Progress | None] = dict.fromkeys(member.id for member in cluster.members)
        self._stop = threading.Event()
        for member_id in self._reports:
            threading.Thread(target=self._poll, args=(member_id,), name="seriatim-monitor", daemon=True).start()

    def reports(self) -> list[Progress]:
        """The fresh reports, one per member."""
        return [report for report in self._reports.values() if report and time.monotonic() - report.at < FRESH_S]

    def _poll(self, member_id: int) -> None:
        while not self._stop.is_set():
            # The copier logs why it cannot reach a member.
            with (
                suppress(PeerError, Stopped),
                Source(self._cluster, member_id, self._tls, STALL_S, self._stop) as source,
            ):
                while not self._stop.is_set():
                    if "commit" in (status := source.status()):
                        at = time.monotonic() - status["age_ms"] / 1e3
                        has_leader = status["state"] == "running" and bool(status["leader"])
                        self._reports[member_id] = Progress(status["commit"], status["seq"], has_leader, at)
                    source.claim(self._standby_id, self._index())
                    self._stop.wait(POLL_S)
            self._stop.wait(RECONNECT_S)

    def close(self) -> None:
        """Signal the threads to stop, without waiting for them."""
        self._stop.set()
