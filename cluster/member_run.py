"""One run of a native member, from the recovery of its journal until it stops or falls behind."""

import hashlib
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._common.deltas import with_changes
from seriatim._common.log import Log
from seriatim._core.member import Member
from seriatim._core.tls import ServerCertificate
from seriatim.aeron import Counter
from seriatim.auth._holders import Holders
from seriatim.auth._topics import topic_lists
from seriatim.cluster.certificates import TlsContext, tls_context
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.failure_detector import FailureDetector
from seriatim.cluster.listening import local_address
from seriatim.cluster.reports import MemberReports
from seriatim.cluster.settings.sealing import SealedSettings
from seriatim.cluster.wal_rebuild import damaged_logs, open_member_writer
from seriatim.config import IPC, NodeConfig
from seriatim.errors import ConfigError, MemberUnfit
from seriatim.journal import HistoryTruncated, JournalFull, JournalReader, JournalWriter
from seriatim.journal.storage.lock import preventing_truncation
from seriatim.journal.storage.sync_marker import SyncMarker
from seriatim.metrics.counters import NODE
from seriatim.schemas import AssignedKind
from seriatim.sequencer.node.conductor import recover_replica
from seriatim.sequencer.node.notices import log_notices
from seriatim.sequencer.node.resources import NodeResources, native_users
from seriatim.sequencer.recovery.generation import log_trading_if_restored
from seriatim.sequencer.recovery.overrides import authenticated_skips
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica, State, read_state

log = Log("seriatim.node")

REPORT_INTERVAL_MS = 200
"""Time between status reports. The write-ahead log and its index hold several intervals' worth of blocks."""
CHECKPOINT_INTERVAL_S, CHECKPOINT_BLOCKS, CHECKPOINT_PERCENT = 2.0, 512, 4
"""A checkpoint's flushes delay orders, so it waits for this time, or for this much of the write-ahead log."""
SETTLE_TIMEOUTS = 4
"""Election timeouts to wait after a pause before trusting the in-sync status. Peer reports expire after three."""
RETAINED_BYTES = 64 << 20
"""Memory for recent blocks, about nine million orders. A follower that is further behind copies segments."""


class MemberRun(Closeable):
    """A native member with its journal writer and Aeron client. A context manager; use it from one thread at a time.

    Pass an earlier run's `replica` to avoid replaying the journal from its start. `certificate` is the server
    certificate for encrypted client connections.
    """

    def __init__(
        self,
        config: NodeConfig,
        cluster: ClusterConfig,
        member_id: int,
        certificate: ServerCertificate | None = None,
        *,
        replica: Replica | None = None,
        on_replay: Callable[[int, int], None] | None = None,
    ) -> None:
        self._is_full = self._is_moved = False
        self._checkpointed_at = 0.0
        self._settle_s = SETTLE_TIMEOUTS * cluster.election_timeout_ns / 1e9
        self._addresses = _addresses(cluster)
        own = cluster.member(member_id)
        self._member_id, self._tls = member_id, tls_context(own.certificate, own.key, cluster.ca, is_server=False)
        self.status: dict[str, Any] = {}
        """The last status that was reported."""
        self._counters: list[Counter] = []
        self._sealed_entries: dict[bytes, bytes] = {}
        self._cluster_id = cluster.cluster_id
        with preventing_truncation(config.journal), ExitStack() as stack:
            self.writer = stack.enter_context(open_member_writer(config))
            self.writer.is_repairable = len(cluster.nodes) > 1
            if replica is None or not _continue_replay(replica, config, self.writer.position.index):
                replica, _ = recover_replica(config, on_replay)
            _check_logic_version(config, replica)
            log_trading_if_restored(self.writer.meta, replica, log)
            self._resources = NodeResources(stack, config, cluster.cluster_id, certificate)
            self._holders = Holders(config.journal.resolve(), sees_rotations=False)  # a member can skip revisions
            self._watchdog = self._resources.watchdog(self.writer, self._set_moved, None)
            self._reports = MemberReports(self._resources.aeron, cluster.cluster_id, member_id, self.writer.folder)
            self._native = _create(self._resources, config, cluster, member_id, writer=self.writer, replica=replica)
            stack.callback(self.release_replica)
            self._advertised = _advertised(cluster)
            self._native.advertise(self._advertised)
            detector = FailureDetector(cluster, member_id, self._native.suspect, self._native.prober())
            self._detector = stack.enter_context(detector)
            self._stack = stack.pop_all()

    def run(self, stopping: threading.Event, set_status: Callable[[dict[str, Any]], None]) -> int:
        """Run until `stopping` is set, and return 0; or until the member has fallen behind, and return the index
        through which it must copy blocks. Raises the member's failure.
        """
        agent, marker = _AgentThread(self._native.run), SyncMarker(self.writer.folder, self._settle_s)
        try:
            while agent.is_alive():
                self._native.await_event(REPORT_INTERVAL_MS)
                if stopping.is_set():
                    self._native.stop()
                    agent.join(REPORT_INTERVAL_MS / 1e3)
                if self._is_checkpoint_due():
                    self._checkpoint()
                log_notices(self._native.take_notices())
                self.status = self._reports.publish(self._native)
                set_status(self.status)
                marker.update(seems_in_sync=self._reports.is_in_sync)
                self._watchdog.do_work()
        except BaseException:
            self._set_full(True)  # checkpoints have ended, so a leader must hand over without draining
            self._native.stop()
            agent.join()
            if agent.error is None:
                raise
        if isinstance(agent.error, MemberUnfit):
            # Persist it: only the current leader can detect the loss. After a restart this member could otherwise vote
            # for a candidate that lacks the lost blocks.
            self.writer.meta.mark_unfit(str(agent.error))
        if agent.error is not None:
            raise agent.error
        self._checkpoint()
        return agent.result

    def stop(self) -> None:
        """Wake the thread in `run`, after its `stopping` has been set."""
        self._native.stop()

    def set_counters(self, values: dict[str, int]) -> None:
        """Publish further counters, whose names are the same in each call."""
        self._counters = self._counters or self._resources.aeron.add_counters(NODE, list(values), self._cluster_id)
        for counter, value in zip(self._counters, values.values(), strict=True):
            counter.value = value

    def set_cluster(self, cluster: ClusterConfig) -> None:
        """Update the addresses for peers and clients from `cluster`."""
        self.writer.is_repairable = len(cluster.nodes) > 1
        if (addresses := _addresses(cluster)) != self._addresses:
            self._addresses = addresses
            self._native.set_members(addresses)
        if (advertised := _advertised(cluster)) != self._advertised:
            self._advertised = advertised
            self._native.advertise(advertised)
        self._detector.set_peers(cluster)

    def set_credentials(self, tls: TlsContext) -> None:
        """Replace the certificates. Another thread may be in `run`, as for the following methods."""
        if (tls.ca, tls.chain) != (self._tls.ca, self._tls.chain):
            self._native.replace_credentials(self._cluster_id, self._member_id, [tls.ca, tls.chain, tls.key])
            self._tls = tls

    def set_users(
        self, config: NodeConfig, rules: tuple[bytes, ...], revision: int, timeout_ms: int, salt: str
    ) -> None:
        """Accept the users in `config` and the `node_rules` of this revision. Wait up to the timeout.

        This includes the options in the log. A leader opens a new epoch for any but `listed_users_only`.
        """
        native_config = self._resources.native_config | native_users(config, self._holders if salt else None, salt)
        self._native.replace_users(native_config, rules, _settings_digest(config), revision, timeout_ms)

    @property
    def enforced_revision(self) -> int:
        """The revision of the settings whose users the member accepted at its last report."""
        return self._reports.enforced_revision

    def sealed_settings(self) -> SealedSettings:
        """The settings after the last executed command. Only one thread may call it at a time."""
        revision, changes, removed_users = self._native.take_setting_changes()
        self._sealed_entries = with_changes(self._sealed_entries, {it: each or None for it, each in changes.items()})
        return SealedSettings(revision, self._sealed_entries, removed_users)

    def propose(self, revision: int, sealed_changes: dict[bytes, bytes]) -> None:
        """Propose a change of the settings at `revision`. The next revision shows whether it was committed."""
        self._native.propose(revision, sealed_changes)

    def operate(self, operation: str, member_id: int) -> tuple[str, bool] | None:
        """Pass on an operator's request. Return None if it is accepted, else the reason and whether it is temporary."""
        operations = {"transfer": self._native.transfer, "add": self._native.add, "remove": self._native.remove}
        return self._native.upgrade() if operation == "upgrade" else operations[operation](member_id)

    def state(self) -> State:
        """The state after the run."""
        return read_state(self._native.state())

    def release_replica(self) -> Replica | None:
        """Free the native member. Return its replica if it was a follower."""
        self._detector.close()
        replica = self._native.close()
        return Replica.adopt(replica) if replica else None

    def _is_checkpoint_due(self) -> bool:
        if self._is_full or time.monotonic() - self._checkpointed_at >= CHECKPOINT_INTERVAL_S:
            return True
        progress = self._native.progress()
        blocks = progress["own"]["commit"] - self.writer.position.index
        return blocks >= CHECKPOINT_BLOCKS or progress["wal_used_percent"] >= CHECKPOINT_PERCENT

    def _checkpoint(self) -> None:
        self._checkpointed_at = time.monotonic()
        try:
            self._native.checkpointed(self.writer.checkpoint())
        except JournalFull as full:
            if not self._is_full:
                log.error("journal full, intake stopped", error=f"{full}, and the member resumes by itself")
            self._set_full(True)
            return
        if self._is_full:
            log.info("journal space available, intake resumed")
            self._set_full(False)

    def _set_full(self, is_full: bool) -> None:
        self._is_full = is_full
        self._native.set_blocked(self._is_full or self._is_moved)

    def _set_moved(self, is_moved: bool) -> None:
        self._is_moved = is_moved
        self._native.set_blocked(self._is_full or self._is_moved)

    def close(self) -> None:
        """Free the native member, its Aeron client and its journal writer."""
        self._stack.close()


class _AgentThread(threading.Thread):
    """A started thread that makes one native call, and keeps its result or error."""

    def __init__(self, call: Callable[[], int]) -> None:
        super().__init__(name="seriatim-agent", daemon=True)
        self._call = call
        self.result = 0
        self.error: Exception | None = None
        self.start()

    def run(self) -> None:
        try:
            self.result = self._call()
        except Exception as error:
            self.error = error


def _continue_replay(replica: Replica, config: NodeConfig, last_index: int) -> bool:
    """Apply the blocks that a catch-up has added. Return False if the journal must be recovered from a snapshot or its
    start: the blocks in between were truncated, or the replica is ahead of the segments.
    """
    if replica.state.index > last_index:
        return False
    with JournalReader(config.journal) as reader:
        replica.add_skips(authenticated_skips(reader.meta, config.key))
        try:
            reader.seek(replica.state.index + 1)
        except HistoryTruncated:
            return False
        replay(remaining_blocks(reader), replica)
    return True


def _check_logic_version(config: NodeConfig, replica: Replica) -> None:
    current = replica.state.logic_version
    if config.logic_version is not None and current > config.logic_version:
        raise ConfigError(f"logic_version is {config.logic_version}, but the log has reached {current}; leave it unset")


def _advertised(cluster: ClusterConfig) -> list[tuple[int, str, str, str, str]]:
    def udp(*channels: str | None) -> str:
        return " ".join(channel for channel in channels if channel and not channel.startswith(IPC))

    return [
        (each.id, udp(*each.ingress), udp(each.recorder), udp(each.market_channel), udp(each.market_requests))
        for each in cluster.members
    ]


def _addresses(cluster: ClusterConfig) -> list[tuple[int, str]]:
    return [(member.id, member.peer) for member in cluster.members]


def _settings_digest(config: NodeConfig) -> int:
    """A digest of the settings that should not change when another member becomes the leader."""
    users = sorted(
        (user.name, user.key, user.retiring_key, int(user.roles), [list(user.owned(kind)) for kind in AssignedKind])
        for user in config.users
    )
    settings = (config.key, config.retiring_key, users, config.listed_users_only, config.session_expiry_ns)
    if config._has_key_limits:  # with the defaults, the digest equals that of release 0.4.0
        settings += (config.idempotency_keys, config.idempotency_key_life_ns)
    settings += tuple(sorted((user.name, *topic_lists(user).items()) for user in config.users if topic_lists(user)))
    return int.from_bytes(hashlib.sha256(repr(settings).encode()).digest()[:8])


def _create(
    resources: NodeResources,
    config: NodeConfig,
    cluster: ClusterConfig,
    member_id: int,
    *,
    writer: JournalWriter,
    replica: Replica,
) -> Member:
    """Create the native member, which takes over `replica`."""
    own = cluster.member(member_id)
    tls = tls_context(own.certificate, own.key, cluster.ca, is_server=False)
    fields = {
        "cluster": cluster.cluster_id,
        "id": member_id,
        "members": list((dict(_addresses(cluster)) | {member_id: local_address(own.listen, own.peer)}).items()),
        "first_membership": (writer.meta.membership, writer.meta.learners),
        "ca_pem": tls.ca,
        "certificate_pem": tls.chain,
        "key_pem": tls.key,
        "checkpointed": writer.position,
        "lost_blocks": writer.meta.lost_blocks,
        "damaged_logs": damaged_logs(writer),
        "election_timeout_ns": cluster.election_timeout_ns,
        "stall_timeout_ns": cluster.stall_timeout_ns,
        "retained_bytes": RETAINED_BYTES,
        "core": config.core,
        "settings_digest": _settings_digest(config),
    }
    return Member(resources.native_config, fields, writer._member_wal(), replica.release())
