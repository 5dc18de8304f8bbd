"""A member of a cluster: recovers its journal, takes part in Raft, and copies what it has missed when it falls behind.

main thread          starts and stops everything, and otherwise sleeps
supervisor thread    reports five times a second, installs the log's users, and checkpoints; between two runs it
                     catches up
duty threads         keep this machine's files and the cluster's settings in step
call threads         serve the requests that the peer service relays
scrubber thread      checks and repairs the segments during a run
agent thread         native: Raft, and as the leader also the node's duty cycle
disk thread          native: writes the write-ahead log
"""

import os
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.auth._tls import read_server_certificate, reload_server_certificate
from seriatim.auth.certificates import read_pem
from seriatim.cluster.admin.admission import serve_node_changes
from seriatim.cluster.authority.node_certificates import NodeCertificates
from seriatim.cluster.authority.renewal import Renewal, renew_before_start
from seriatim.cluster.authority.rotation import Rotation
from seriatim.cluster.catch_up import catch_up
from seriatim.cluster.catch_up.counters import CopyCounters
from seriatim.cluster.catch_up.scrubber import Scrubber
from seriatim.cluster.catch_up.segment_repair import finding, reopening
from seriatim.cluster.catch_up.sources import CopyProgress
from seriatim.cluster.certificates import TlsContext
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.doctor.nodes import serve_doctor
from seriatim.cluster.host_report import serve_host_reports
from seriatim.cluster.hosts.probation import Probation
from seriatim.cluster.hosts.service import JoinService
from seriatim.cluster.identity import check_identity
from seriatim.cluster.member_run import MemberRun
from seriatim.cluster.peer_service.logons import USER_CALL, user_handler
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.removal import RemovalWatch, check_not_removed
from seriatim.cluster.settings.addresses.file import AddressFile
from seriatim.cluster.settings.differences import Difference
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.logged import LoggedSettings
from seriatim.cluster.settings.service import SettingsService
from seriatim.cluster.settings.users.entries import entries_of
from seriatim.cluster.settings.users.files import UserFiles
from seriatim.cluster.settings.users.operator_key import follow_operator_key
from seriatim.cluster.skips import SkipSearch
from seriatim.config import NodeConfig, check_settings
from seriatim.errors import ConfigError, NodeFailed, PoisonMessage
from seriatim.journal import JournalDamaged, JournalFull
from seriatim.journal.storage.lock import check_unlocked
from seriatim.journal.system.disk_space import NO_SPACE
from seriatim.sequencer.node.affinity import avoiding_core
from seriatim.sequencer.node.conductor import FULL_RETRY_S, state_summary
from seriatim.sequencer.node.ingress import check_channels
from seriatim.sequencer.node.lifecycle import NodeLifecycle
from seriatim.sequencer.node.resources import check_driver, start_embedded_driver
from seriatim.sequencer.node.retention import start_retention
from seriatim.sequencer.recovery.clock_check import check_clock_before_recovery
from seriatim.sequencer.replica import Replica, State
from seriatim.sequencer.service.reload import APPLY_TIMEOUT_MS, check_reassignment, check_reload

log = Log("seriatim.node")

T = TypeVar("T")


class ClusterMember(NodeLifecycle):
    """A member of a cluster, used like `Node`. A context manager: entering starts it; leaving stops it, and raises its
    failure if it had one.

    `config` has the member's journal and channels, and the settings that apply while it leads. Its `durability` must be
    left at the default, because a cluster's is always `quorum`.
    """

    def __init__(
        self,
        config: NodeConfig,
        cluster: ClusterConfig,
        member_id: int,
        *,
        on_replay: Callable[[int, int], None] | None = None,
        _files: Mapping[str, Path | None] | None = None,
    ) -> None:
        check_settings(config, NodeConfig)
        if config.durability != "fsync":
            raise ConfigError(f"durability is {config.durability!r}, but a cluster's is always quorum; leave it unset")
        self.config, self.cluster, self.member_id = config, cluster, cluster.member(member_id).id
        self._on_replay, self._files = on_replay, _files
        self._stack = ExitStack()
        self._full_log = ThrottledLog("seriatim.node")
        self._run: MemberRun | None = None
        self._reload_lock = threading.RLock()  # a signal handler may stop the member during a reload
        self._active_run: MemberRun | None = None
        self._state: State | None = None
        self._failure: BaseException | None = None
        self._supervisor: threading.Thread | None = None
        self._stopping = threading.Event()
        self._scrubber = Scrubber(self._cluster, self.member_id)
        self._copy_counters = CopyCounters(config, self.member_id)
        self._probation = Probation(cluster, self.member_id)
        self._awaited_index = 0
        """The block that the last catch-up has waited for in vain, or 0."""
        super().__init__()

    def start(self) -> None:
        """Recover the journal and join the cluster as a follower; it does not wait for a leader. Raises if the journal
        is not this member's, the journal or a channel is in use, or there is no media driver.
        """
        self._pid = os.getpid()
        self._stopping.clear()
        self._ended.clear()
        with avoiding_core(self.config.core), ExitStack() as stack:
            check_channels(self.config.ingress)
            check_unlocked(Path(self.config.journal))
            check_identity(Path(self.config.journal), self.cluster, self.member_id)
            self._probation.check_start()
            check_not_removed(self.cluster, self.member_id, self.config.key)
            check_clock_before_recovery(self.config)
            self._is_renewed = renew_before_start(self.cluster, self.member_id, self.config.key)
            self._certificate = read_server_certificate(self.config.tls_certificate, self.config.tls_key)
            check_driver(stack, self.config)
            start_embedded_driver(stack, self.config)
            self._service = stack.enter_context(PeerService(self.cluster, self.member_id))
            self.cluster = self._service.cluster
            self._certificates = stack.enter_context(
                NodeCertificates(self._service, self.member_id, self._reload_lock, self._use_certificates)
            )
            self._start_settings(stack.enter_context(SettingsKeeper(self._service, self.member_id)))
            self._retention = start_retention(stack, self.config, log)
            with suppress(JournalDamaged, PoisonMessage):  # the supervisor asks the other members, and may wait
                self._run = MemberRun(
                    self.config, self.cluster, self.member_id, self._certificate, on_replay=self._on_replay
                )
            self._supervisor = threading.Thread(target=self._supervise, name="seriatim-supervisor", daemon=True)
            self._supervisor.start()
            self._stack = stack.pop_all()
        log.info("node started", journal=str(self.config.journal), durability="quorum", member=self.member_id,
                 ingress=list(self.config.ingress), aeron_dir=self.config.aeron_dir)  # fmt: skip

    def _start_settings(self, keeper: SettingsKeeper) -> None:
        self._keeper = keeper
        serve_doctor(self._service, keeper.node_id, self.config.aeron_dir)
        self._user_files = UserFiles(keeper, self.config, self._files)
        self._address_file = AddressFile(keeper)
        self._settings = LoggedSettings(keeper, self._user_files, self._address_file)
        serve_node_changes(keeper)
        self._removal = RemovalWatch(keeper, self.config.key)
        Renewal(keeper, self._certificates, self.config, is_renewed=self._is_renewed)
        served, own = self.config.tls_certificate, self.cluster.member(self.member_id).certificate
        Rotation(keeper, self._certificates, has_clients=served is not None and read_pem(served) == read_pem(own))
        self._service.handlers[USER_CALL] = user_handler(keeper.await_change, lambda: entries_of(self.config))
        serve_host_reports(keeper, self.config.aeron_dir)
        SettingsService(keeper, lambda: self.config)
        JoinService(keeper, self.config.aeron_dir)
        if self._files and (key_file := self._files["key"]):
            follow_operator_key(keeper, key_file, self.config.aeron_dir)

    def stop(self) -> State:
        """Stop the member, after a handover if it is the leader, and return its final state. Raises any failure."""
        self._check_not_forked()
        with self._stop_lock:
            if (supervisor := self._supervisor) is None:
                raise NodeFailed("this member is not running; start it first")
            self._stopping.set()
            with self._reload_lock:
                if self._active_run is not None:
                    self._active_run.stop()
            self._ended.wait()  # before Python 3.13, an interrupted `join` marks a running thread as ended
            supervisor.join()
            self._supervisor = None
            self._stack.close()
        if self._failure is not None:
            failure, self._failure = self._failure, None
            raise failure
        if self._state is None:
            raise NodeFailed("this member was stopped before its damaged journal was repaired; start it again")
        log.info("node stopped", **state_summary(self._state))
        return self._state

    def reload(self, config: NodeConfig) -> None:
        """Like `Node.reload`. It commits what has changed in the keys and users for the whole cluster, or raises
        NoAnswer. It also reads this member's certificate and authority again.
        """
        self._check_not_forked()
        if not self._is_running():
            raise NodeFailed("this member is not running; start it first")
        with self._reload_lock:
            check_reload(self.config, config)
            tls = self._certificates.read()
            if (run := self._active_run) is not None:
                check_reassignment(self.config, config, run.status.get("logic_version"))
            read_server_certificate(config.tls_certificate, config.tls_key)  # before anything is committed
            self._user_files.reload(config)
            self._settings.install(APPLY_TIMEOUT_MS)
            self.config = config
            self._certificates.use(tls)

    def _differences(self) -> list[Difference]:
        return self._user_files.differences() + self._address_file.differences

    def _use_certificates(self, tls: TlsContext) -> None:
        if self._active_run is not None:
            self._active_run.set_credentials(tls)
        with suppress(ConfigError):  # a bad certificate for clients must not hold up the renewal of another
            reload_server_certificate(self._certificate, self.config.tls_certificate, self.config.tls_key)

    @contextmanager
    def _activated(self, run: MemberRun) -> Iterator[None]:
        """Forward reloads to `run` within this context, including any reload made during its recovery."""
        with self._reload_lock:
            run.set_credentials(self._certificates.current)
            self._settings.attach(run)
            self._settings.install()
            self._active_run = run
        try:
            yield
        finally:
            with self._reload_lock:
                self._settings.attach(None)
                self._active_run = None

    def _is_running(self) -> bool:
        return self._supervisor is not None

    def _supervise(self) -> None:
        try:
            search = SkipSearch(self._service, self.member_id, lambda: self.config, self._stopping)
            reopening(partial(search.run, self._take_part))
        except Exception as error:
            self._failure = error
            log.error("node failed", error=str(error), kind=type(error).__name__)
        finally:
            self._copy_counters.close()
            self._ended.set()

    def _take_part(self) -> None:
        self._state = None
        self._service.set_status({"state": "starting"})
        run, self._run = self._run or self._wait_for_space(partial(self._reopen, None)), None
        while run is not None:
            with run:
                self._copy_counters.close()
                with self._activated(run), self._scrubber.running(run.writer):
                    through_index = run.run(self._stopping, partial(self._report, run))
                self._state = run.state()
                replica = run.release_replica()
            if not through_index:
                return
            log.info("catching up from another member", index=self._state.index, through_index=through_index)
            self._wait_for_space(partial(self._catch_up, through_index, run.status))
            run = self._wait_for_space(partial(self._reopen, replica))

    def _cluster(self) -> ClusterConfig:
        return self._service.cluster

    def _report(self, run: MemberRun, status: dict[str, Any]) -> None:
        needs_index = self._awaited_index if self._awaited_index > status["commit"] else self._scrubber.needs_index
        if needs_index:
            status = status | {"needs_index": needs_index, "waiting": True}
        if self._keeper.problem and not status["problem"]:
            status = status | {"problem": self._keeper.problem}
        if self._removal.problem:
            status = status | {"problem": self._removal.problem}
        self._service.set_status(status, run.operate)
        self._probation.check(self._service.foreign_calls)
        self._settings.poll(run)
        self.cluster = self._service.cluster
        run.set_cluster(self.cluster)
        run.set_counters(self._scrubber.counters | {"needed index": needs_index})
        if self._retention is not None:
            self._retention.do_work()

    def _report_copy(self, status: dict[str, Any], progress: CopyProgress | None = None) -> None:
        """Report between two runs. The peers' progress advances their claims, so that truncation goes on."""
        if progress is not None:
            self._awaited_index = progress.next_index if progress.is_waiting else 0
            status = status | {"needs_index": progress.next_index, "waiting": progress.is_waiting}
            status["peers"] = progress.peers
        self._service.set_status(status)
        self._copy_counters.publish(self._service.cluster, status, self._scrubber.counters)
        if self._retention is not None:
            self._retention.do_work()

    def _wait_for_space(self, step: Callable[[], T]) -> T | None:
        """Repeat `step` while the disk is full. Return None if the member is stopped meanwhile."""
        while True:
            try:
                return step()
            except (JournalFull, OSError) as error:
                if isinstance(error, OSError) and error.errno not in NO_SPACE:
                    raise
                self._full_log.warning("journal full, waiting for space to rejoin", error=str(error))
            self._report_copy({"state": "disk full"})
            if self._stopping.wait(FULL_RETRY_S):
                return None

    def _catch_up(self, through_index: int, status: dict[str, Any]) -> None:
        def report(progress: CopyProgress) -> None:
            indices = dict.fromkeys(("last_index", "commit", "checkpointed"), progress.next_index - 1)
            self._report_copy(status | indices | {"state": "catching up"}, progress)

        with suppress(JournalDamaged):  # `_reopen` repairs it; a full disk can leave a gap before a snapshot
            catch_up(self._cluster, self.member_id, self.config, through_index, self._stopping, _report=report)

    def _repair(self) -> None:
        report = partial(self._report_copy, {"state": "repairing"})
        report()
        self._scrubber.repair_all(self.config, self._stopping, report)
        self._report_copy({"state": "starting"})

    def _reopen(self, replica: Replica | None) -> MemberRun | None:
        """Start another run, continuing from `replica` if possible. Return None if the member is stopping."""
        if self._stopping.is_set():
            return None
        self.cluster = self._service.cluster
        try:
            return MemberRun(self.config, self.cluster, self.member_id, self._certificate, replica=replica)
        except JournalDamaged as damage:
            if len(self.cluster.nodes) == 1:
                raise  # no member or standby has the lost blocks
            log.warning("journal damaged, fetching segments from another member", error=finding(damage))
            self._repair()
        if self._stopping.is_set():
            return None
        return MemberRun(self.config, self._service.cluster, self.member_id, self._certificate)
