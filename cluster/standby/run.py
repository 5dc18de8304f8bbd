"""A running standby: it runs the catch-up copier continuously.

main thread        reports the status and the counters five times a second
copier thread      appends one member's blocks to the journal, and changes to another if that one fails or falls behind
scrubber thread    checks and repairs the segments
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
from seriatim.cluster.authority.node_certificates import NodeCertificates
from seriatim.cluster.authority.renewal import Renewal, renew_before_start
from seriatim.cluster.catch_up.copier import Copier
from seriatim.cluster.catch_up.scrubber import Scrubber
from seriatim.cluster.catch_up.segment_repair import finding, reopening
from seriatim.cluster.catch_up.sources import CopyProgress, Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.doctor.nodes import serve_doctor
from seriatim.cluster.host_report import serve_host_reports
from seriatim.cluster.peer_service.logons import USER_CALL, user_handler
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Stopped
from seriatim.cluster.removal import RemovalWatch, check_not_removed
from seriatim.cluster.settings.addresses.file import AddressFile
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.users.entries import entries_of
from seriatim.cluster.settings.users.operator_key import follow_operator_key
from seriatim.cluster.standby.monitor import FRESH_S, Monitor, Progress
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError
from seriatim.journal import JournalDamaged, JournalFull, Meta, NotAJournal
from seriatim.journal.format.position import START
from seriatim.journal.storage.lock import check_unlocked
from seriatim.journal.storage.sync_marker import mark_in_sync
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.metrics.counters import Counts
from seriatim.sequencer.node.conductor import FULL_RETRY_S
from seriatim.sequencer.node.retention import start_retention

log = Log("seriatim.standby")

REPORT_INTERVAL_S = 0.2


class Standby(Closeable):
    """A standby. It rereads the cluster file to follow membership changes. A context manager.

    `config` has its journal, the operator's key and the retention policy. Raises ConfigError if the journal is not this
    standby's or its address cannot be used, MemberUnfit if it was removed, and `JournalLocked`.
    """

    def __init__(
        self, config: NodeConfig, cluster: ClusterConfig, standby_id: int, *, _key_file: Path | None = None
    ) -> None:
        self._config, self._cluster, self._id = config, cluster, standby_id
        check_unlocked(config.journal)
        _check_journal(config.journal, self._cluster, standby_id)
        check_not_removed(cluster, standby_id, config.key)
        self._stop = threading.Event()
        self._warnings = ThrottledLog("seriatim.standby")
        self._state, self._position = "starting", START
        self._progress = CopyProgress(0, is_waiting=False, source_id=None, peers=[])
        self._logged_source_id: int | None = None
        self._scrubber = Scrubber(lambda: self._cluster, standby_id)
        self._known_seq = 0
        self._target: Progress | None = None
        """The report to reach in order to count as in sync. Under load a standby never reaches the latest one."""
        is_renewed = renew_before_start(self._cluster, standby_id, config.key)
        with ExitStack() as stack:
            self._service = stack.enter_context(PeerService(self._cluster, standby_id))
            self._certificates = stack.enter_context(NodeCertificates(self._service, standby_id, threading.RLock()))
            self._keeper = stack.enter_context(SettingsKeeper(self._service, standby_id))
            AddressFile(self._keeper)
            RemovalWatch(self._keeper, config.key)
            self._service.handlers[USER_CALL] = user_handler(self._keeper.await_change, lambda: entries_of(config))
            serve_host_reports(self._keeper, config.aeron_dir)
            Renewal(self._keeper, self._certificates, config, is_renewed=is_renewed)
            if _key_file:
                follow_operator_key(self._keeper, _key_file, config.aeron_dir)
            self._counts = stack.enter_context(Counts("standby", str(standby_id), config.aeron_dir))
            serve_doctor(self._service, standby_id, config.aeron_dir)
            self._retention = start_retention(stack, config, log)
            self._monitor = self._new_monitor()
            self._stack = stack.pop_all()

    def run(self, should_stop: Callable[[], bool]) -> dict[str, Any]:
        """Copy until `should_stop()`, and return the last status. Raises the errors of `repair`."""
        log.info("standby started", standby=self._id, journal=str(self._config.journal))
        with ThreadPoolExecutor(1, "seriatim-copier") as pool:
            copying = pool.submit(reopening, self._copy)
            try:
                while not should_stop() and not wait([copying], REPORT_INTERVAL_S).done:
                    self._follow_members()
                    self._report()
            finally:
                self._stop.set()
            copying.result()
        return self._status()

    def reload(self) -> None:
        """Read the certificate files again. Raises ConfigError, and then keeps the previous ones."""
        with self._certificates.lock:
            self._certificates.use(self._certificates.read())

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
        progress, seq = self._progress, position.next_seq - 1
        if needs_index := progress.next_index if progress.is_waiting else self._scrubber.needs_index:
            status |= {"needs_index": needs_index, "waiting": True}
        self._known_seq = max(seq, self._known_seq, *(report.seq for report in reports))
        is_caught_up = seq == self._known_seq and any(report.has_leader for report in reports)
        return status | {
            "source": progress.source_id,
            "last_index": position.index,
            "checkpointed": position.index,
            "seq": seq,
            "settings_revision": self._keeper.store.read().revision,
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
        dict.update(self._counts, self._scrubber.counters | {"needed index": status.get("needs_index", 0)})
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
        def report(progress: CopyProgress) -> None:
            if copier.position != self._position and self._progress.source_id != self._logged_source_id:
                self._logged_source_id = self._progress.source_id
                log.info("copying from a member", member=self._logged_source_id, index=copier.position.index)
            self._position, self._progress = copier.position, progress

        with Sources("follow", lambda: self._cluster, self._id, self._stop, report) as sources, suppress(Stopped):
            open_copier = partial(Copier, self._config, self._known_commit, sources.pause, self._scrubber.running)
            try:
                copier = open_copier()
            except JournalDamaged as damage:
                log.warning("journal damaged, fetching segments from a member", error=finding(damage))
                self._repair()
                if self._stop.is_set():
                    return
                copier = open_copier()
            with closing(copier):
                self._position, self._state = copier.position, "running"
                sources.copy(copier)

    def _known_commit(self) -> int:
        return max((report.commit for report in self._monitor.reports()), default=0)

    def _repair(self) -> None:
        def report(progress: CopyProgress) -> None:
            self._progress = progress

        self._state = "repairing"
        self._scrubber.repair_all(self._config, self._stop, report)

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
            f"standby {standby_id} has no journal in {journal}. Mount its disk, or move its directory there. If "
            "the journal is lost, run `seriatim cluster join --standby`"
        ) from None
    if not is_own:
        raise ConfigError(
            f"the journal in {journal} does not belong to this cluster's standby {standby_id}; if the standby was "
            "promoted, start it as a member, with `seriatim up`"
        )
