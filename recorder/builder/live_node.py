"""Reads the running node's counters from shared memory, without ever blocking it."""

import math
import time
from dataclasses import dataclass

from seriatim.aeron import AeronError, CncFile, CounterInfo
from seriatim.sequencer.node import COUNTER_TYPE_ID

POLL_INTERVAL_S = 0.05
SEARCH_INTERVAL_S = 0.5
"""How often to scan the driver's counters for a newer node; a scan takes longer with more clients. This must be
less than the time after which Aeron reuses a freed counter's slot, by default one second.
"""
START_S, KNOWN_SEARCH_INTERVAL_S = 1.0, 10.0
"""A node has its counters this soon after its start. While it keeps running, scans can be rare."""
HASH_MASK = 2**64 - 1


@dataclass(frozen=True, slots=True)
class HashSample:
    """The live node's state hash after `seq`, which is already in the journal."""

    seq: int
    hash: int


class LiveNode:
    """The counters of the newest node on this journal, across restarts."""

    def __init__(self, aeron_dir: str, cluster_id: bytes) -> None:
        self._aeron_dir = aeron_dir
        self._cluster_id = cluster_id
        self._polled_at = self._searched_at = 0.0
        self._file: CncFile | None = None
        self._ids: dict[str, int] = {}
        self._counters: dict[str, int] = {}

    def poll(self, running_since: float = math.inf) -> None:
        """Read the counters, at most once per `POLL_INTERVAL_S`. `running_since` is a monotonic time since which one
        node is known to have run.
        """
        now = time.monotonic()
        if now - self._polled_at < POLL_INTERVAL_S:
            return
        self._polled_at = now
        is_known = bool(self._ids) and self._searched_at > running_since + START_S
        if now - self._searched_at >= (KNOWN_SEARCH_INTERVAL_S if is_known else SEARCH_INTERVAL_S):
            self._searched_at = now
            self._ids = {counter.label: counter.id for counter in self._search()}
        if self._file is not None:
            values = self._file.counters.values(list(self._ids.values()))
            self._counters = {label: value & HASH_MASK for label, value in zip(self._ids, values, strict=True)}

    def _search(self) -> list[CounterInfo]:
        """The counters of all nodes on this journal, newest last: those of a killed node linger for a while."""
        self.close()
        try:
            self._file = CncFile(self._aeron_dir, timeout_ms=0)
        except (AeronError, OSError):
            return []  # no driver
        counters = self._file.counters.find(COUNTER_TYPE_ID)
        journal_counters = [counter for counter in counters if counter.key.startswith(self._cluster_id)]
        return sorted(journal_counters, key=lambda counter: counter.registration_id)

    def close(self) -> None:
        """Close the driver's CnC file."""
        if self._file is not None:
            self._file.close()
            self._file = None
            self._counters = {}

    @property
    def persisted_seq(self) -> int | None:
        """The node's last committed seq, as of the last poll; None if no node is running."""
        return self._counters.get("persisted seq")

    @property
    def has_no_leader(self) -> bool:
        """True if the node is a cluster member that knew no leader at the last poll."""
        return self._counters.get("leader id") == 0

    @property
    def hash_sample(self) -> HashSample | None:
        """The node's latest state hash sample, as of the last poll. The node writes seq, hash and their XOR in turn, so
        a torn read is detected and returns None.
        """
        seq, state_hash, checksum = (self._counters.get(f"checked {name}") for name in ("seq", "hash", "sum"))
        if seq is None or state_hash is None or not seq or seq ^ state_hash != checksum:
            return None
        return HashSample(seq, state_hash)
