"""A running standby: it runs the catch-up copier continuously.

main thread        reports the status and the counters five times a second
copier thread      appends one member's blocks to the journal, and changes to another if that one fails or falls behind
monitor threads    one per member
"""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.cluster.catch_up import repair
from seriatim.cluster.catch_up.copier import TIMEOUT_S, Copier
from seriatim.cluster.catch_up.sources import Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source, Stopped
from seriatim.cluster.standby.monitor import FRESH_S, Monitor, Progress
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError
from seriatim.journal import JournalDamaged, JournalFull, Meta, NotAJournal
from seriatim.journal.format.position import START
from seriatim.journal.storage.lock import check_unlocked
from seriatim.journal.storage.recent import NO_LIMIT
from seriatim.journal.storage.sync_marker import mark_in_sync
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.metrics.counters import Counts
from seriatim.sequencer.node.conductor import FULL_RETRY_S
from seriatim.sequencer.node.retention import start_retention

log = Log("seriatim.standby")

REPORT_INTERVAL_S = 0.2
COPY_INTERVAL_S = 0.1
"""Pause after a source has run out of blocks. A member adds to its segments five times a second."""
SOURCE_BEHIND_S = 1.5
"""Time after which a source is abandoned if it supplies no blocks while the cluster is ahead."""


class Standby(Closeable):
    """A standby. It rereads the cluster file to follow membership changes. A context manager.

    `config` has its journal, the operator's key and the retention policy. Raises ConfigError if the journal is not this
    standby's or its address cannot be used, and `JournalLocked`.
    """

    def __init__(self, config: NodeConfig, cluster: ClusterConfig, standby_id: int) -> None:
        self._config, self._cluster, self._id = config, cluster, standby_id
        check_unlocked(config.journal)
        _check_journal(config.journal, self._cluster, standby_id)
        self._stop = threading.Event()
        self._warnings = ThrottledLog("seriatim.standby")
        self._state, self._source_id, self._position = "starting", 0, START
        self._known_seq = 0
        self._target: Progress | None = None
        """The report to reach in order to count as in sync. Under load a standby never reaches the latest one."""
        with ExitStack() as stack:
            self._service = stack.enter_context(PeerService(self._cluster, standby_id))
            self._counts = stack.enter_context(Counts("standby", str(standby_id), config.aeron_dir))
            self._retention = start_retention(stack, config, log)
            self._monitor = self._new_monitor()
            self._stack = stack.pop_all()

    def run(self, should_stop: Callable[[], bool]) -> dict[str, Any]:
        """Copy until `should_stop()`, and return the last status. Raises the errors of `repair`."""
        log.info("standby started", standby=self._id, journal=str(self._config.journal))
        with ThreadPoolExecutor(1, "seriatim-copier") as pool:
            copying = pool.submit(self._copy)
            try:
                while not should_stop() and not wait([copying], REPORT_INTERVAL_S).done:
                    self._follow_members()
                    self._report()
            finally:
                self._stop.set()
            copying.result()
        return self._status()

    def _new_monitor(self) -> Monitor:
        return Monitor(self._cluster, self._id, lambda: self._position.index)

    def _follow_members(self) -> None:
        """Restart the monitor if the peer service has read a cluster file with other members."""
        if self._service.cluster.members != self._cluster.members:
            self._cluster = self._service.cluster
            self._monitor.close()
            self._monitor = self._new_monitor()

    def _status(self) -> dict[str, Any]:
        position, reports = self._position, self._monitor.reports()
        status = {"id": self._id, "role": "standby", "state": self._state, "members_reached": len(reports)}
        if self._state == "starting":
            return status
        seq = position.next_seq - 1
        self._known_seq = max(seq, self._known_seq, *(report.seq for report in reports))
        is_caught_up = seq == self._known_seq and any(report.has_leader for report in reports)
        return status | {
            "source": self._source_id or None,
            "last_index": position.index,
            "checkpointed": position.index,
            "seq": seq,
            "lag_commands": self._known_seq - seq,
            "lag_ns": 0 if is_caught_up or not position.time_ns else max(0, time.time_ns() - position.time_ns),
        }

    def _report(self) -> None:
        status = self._status()
        self._service.set_status(status)
        self._counts["members reached"] = status["members_reached"]
        if "seq" in status:
            counters = {"seq": "seq", "behind seq": "lag_commands", "behind ns": "lag_ns"}
            dict.update(self._counts, {name: status[field] for name, field in counters.items()})
        self._counts.write()
        self._mark_if_in_sync()
        if self._retention is not None:
            self._retention.do_work()

    def _mark_if_in_sync(self) -> None:
        """Mark the journal as in sync, for a recorder, once it has all that a leader has recently committed."""
        target = self._target
        if target is not None and time.monotonic() - target.at < FRESH_S:
            if self._position.index < target.commit:
                return
            mark_in_sync(self._config.journal)
        self._target = max((report for report in self._monitor.reports() if report.has_leader), default=None)

    def _copy(self) -> None:
        while not self._stop.is_set():
            try:
                self._copy_or_repair()
            except (JournalFull, OSError) as error:
                if isinstance(error, OSError) and error.errno not in NO_SPACE:
                    raise
                self._warnings.warning("journal full, waiting for space", error=str(error))
                self._state = "disk full"
                self._stop.wait(FULL_RETRY_S)

    def _copy_or_repair(self) -> None:
        def note_position(_index: int) -> None:
            self._position = copier.position

        try:
            copier = Copier(self._config, NO_LIMIT, note_position)
        except JournalDamaged as damage:
            log.warning("journal damaged, fetching segments from a member", error=str(damage))
            self._state = "repairing"
            repair(lambda: self._cluster, self._id, self._config, self._stop)
            return
        with closing(copier), suppress(Stopped):
            self._position, self._state = copier.position, "running"
            sources = Sources(lambda: self._cluster, self._id, self._stop)
            while True:
                sources.copy(copier.report_next_index, partial(self._follow, copier), TIMEOUT_S)

    def _follow(self, copier: Copier, source: Source) -> bool:
        """Copy from one source. Return False if it has fallen behind, and True if the members have changed."""
        cluster, current_at = self._cluster, time.monotonic()
        self._source_id = source.member_id  # set first: over a slow link, `copy_from` may never return
        is_logged = False
        try:
            while cluster is self._cluster:
                next_index = copier.next_index()
                copier.copy_from(source)
                if not is_logged:
                    is_logged = True
                    log.info("copying from a member", member=source.member_id, index=copier.position.index)
                commit = max((report.commit for report in self._monitor.reports()), default=0)
                if copier.next_index() > min(next_index, commit):
                    current_at = time.monotonic()
                elif time.monotonic() - current_at > SOURCE_BEHIND_S:
                    return False
                if self._stop.wait(COPY_INTERVAL_S):
                    raise Stopped
            return True
        finally:
            self._source_id = 0

    def close(self) -> None:
        """Stop the peer service and the other helpers."""
        self._monitor.close()
        self._stack.close()


def _check_journal(journal: Path, cluster: ClusterConfig, standby_id: int) -> None:
    try:
        with Meta(journal) as meta:
            is_own = meta.is_standby and (meta.cluster_id, meta.node_id) == (cluster.cluster_id, standby_id)
    except NotAJournal:
        raise ConfigError(
            f"standby {standby_id} has no journal in {journal}. Move the directory created by "
            "`seriatim cluster standby add` to that path; if it is lost, add another standby"
        ) from None
    if not is_own:
        raise ConfigError(
            f"the journal in {journal} does not belong to this cluster's standby {standby_id}; if the standby was "
            "promoted, start it with `seriatim node --cluster`"
        )
