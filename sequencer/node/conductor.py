"""The node's conductor: recovers the log from the journal, then starts and stops the threads that continue it.

main thread          starts and stops everything, and otherwise sleeps
agent thread         native: receives, stamps and executes commands, and sends responses; appends small blocks itself
relief thread        native: does the rest of that while the agent waits for the disk
journal thread       appends blocks to the write-ahead log natively; if one does not fit, commits it to LMDB from
                     Python, which releases the GIL while it waits for the disk
checkpoint thread    moves blocks from the write-ahead log to segments, in batches
watchdog thread      checks the node's environment, and logs the agent's warnings
"""

import os
import sys
import threading
import traceback
from collections.abc import Callable, Collection
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim._core.engine import LOGIC_VERSION
from seriatim._core.node import Node as NativeNode
from seriatim.auth._holders import Holders
from seriatim.auth._tls import read_server_certificate, reload_server_certificate
from seriatim.cluster.settings.inherited import check_not_revived, sealed_settings, take_over, without_revoked
from seriatim.config import NodeConfig, check_settings
from seriatim.errors import NodeFailed, SeriatimError
from seriatim.journal import JournalError, JournalFull, JournalMoved, JournalReader, JournalWriter
from seriatim.journal.format.layout import NEWEST_FORMAT, TIGHT_FORMAT
from seriatim.journal.member import check_not_member
from seriatim.journal.storage.lock import check_unlocked
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir
from seriatim.sequencer.node.affinity import avoiding_core
from seriatim.sequencer.node.ingress import check_channels
from seriatim.sequencer.node.lifecycle import NodeLifecycle
from seriatim.sequencer.node.notices import log_notices
from seriatim.sequencer.node.resources import NodeResources, check_driver, native_users, start_embedded_driver
from seriatim.sequencer.node.retention import start_retention
from seriatim.sequencer.node.watchdog import CHECK_INTERVAL_S
from seriatim.sequencer.recovery.clock_check import check_clock, check_clock_before_recovery
from seriatim.sequencer.recovery.generation import (
    log_trading_if_restored,
    open_generation_if_backup,
)
from seriatim.sequencer.recovery.overrides import check_overrides_reached
from seriatim.sequencer.recovery.replay import ReplayStatistics, remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.sequencer.replica import Replica, State, read_state
from seriatim.sequencer.service.reload import APPLY_TIMEOUT_MS, SINGLE_NODE_RELOADABLE, check_reassignment, check_reload

log = Log("seriatim.node")

CHECKPOINT_WAIT_MS = 60_000
"""Timeout of the checkpoint thread's wait, which a filling write-ahead log or the agent's end interrupts."""
FULL_RETRY_S = 0.5
SWITCH_INTERVAL_S = 1e-4


class Node(NodeLifecycle):
    """A node of the bus. A context manager: entering starts it; leaving stops it, and raises its failure if it had one.

    `config` may be just the journal's directory, with defaults for everything else. A node that is still running stops
    cleanly when the program exits, so a program that only serves clients calls `wait`.
    """

    def __init__(self, config: NodeConfig | Path | str, *, on_replay: Callable[[int, int], None] | None = None) -> None:
        if isinstance(config, Path | str):
            config = NodeConfig(journal=Path(config))
        check_settings(config, NodeConfig)
        self.config = config
        self.replayed: ReplayStatistics | None = None
        self._on_replay = on_replay
        self._stack = ExitStack()
        self._native: Any = None
        self._failure: BaseException | None = None
        self._stopping = False
        self._threads: list[threading.Thread] = []
        self._intake_lock = threading.Lock()
        self._intake_stops: dict[type[JournalError], bool] = {}
        """For each cause, whether it currently stops intake."""
        self._inherited: Collection[str] = ()
        """The names of the settings that the journal has from a cluster."""
        super().__init__()

    def start(self) -> None:
        """Recover the journal and start. Raises if the journal or a channel is in use, the journal is damaged, there
        is no media driver, or the clock is beyond `time_jump_max_ns`.
        """
        if self._is_running():
            raise NodeFailed("this node is already running")
        self._pid = os.getpid()
        self._ended.clear()  # it may have run before
        self._failure, self._stopping, self._threads, self._intake_stops = None, False, [], {}
        with avoiding_core(self.config.core):
            self._start()

    def _start(self) -> None:
        try:
            sys.setswitchinterval(SWITCH_INTERVAL_S)
            check_channels(self.config.ingress)
            self._certificate = read_server_certificate(self.config.tls_certificate, self.config.tls_key)
            check_unlocked(Path(self.config.journal))  # first: this is the clearest error for a second node
            is_clock_checked = check_clock_before_recovery(self.config)
            check_driver(self._stack, self.config)
            self._writer = open_writer(self.config)
            self._stack.callback(self._writer.undo)  # removes a journal created by a start that fails
            self._stack.enter_context(self._writer)
            check_not_member(self._writer.meta)
            if not is_clock_checked:
                check_clock(self.config, self._writer.position)
            if self._writer.recovery.unclean:
                log.warning(
                    "unclean shutdown detected: no acknowledged command is lost, unless the durability was `relaxed`"
                )
            replica, self.replayed = recover_replica(self.config, self._on_replay)
            previous_version = replica.state.logic_version
            open_generation_if_backup(self._writer.meta, replica, self.config.logic_version, log)
            self._open_venue(replica)
            self._upgrade_format()
            if self._writer.meta.format_version >= TIGHT_FORMAT:
                self._native.pack_blocks()
            self._start_threads()
            log_logic_upgrade(previous_version, self.config.logic_version or LOGIC_VERSION)
            if self._writer.is_new:
                log.info("new journal: the venue begins empty", journal=str(self.config.journal))
            log.info("node started", journal=str(self.config.journal), durability=self.config.durability,
                     ingress=list(self.config.ingress), aeron_dir=self.config.aeron_dir)  # fmt: skip
        except BaseException:
            self._shut_down()
            raise

    def _open_venue(self, replica: Replica) -> None:
        meta, sealed = self._writer.meta, sealed_settings(replica)
        self._inherited = take_over(self.config, meta, sealed)
        log_trading_if_restored(meta, replica, log)
        self._native = self._build(replica)
        if sealed.revision:
            meta.supersede_settings()

    def _upgrade_format(self) -> None:
        """Upgrade the journal's format, unless the logic version is pinned: that implies older readers or a rollback
        plan.
        """
        previous_version = self._writer.meta.format_version
        if self.config.logic_version is not None or previous_version == NEWEST_FORMAT:
            return
        with suppress(JournalFull):  # the next start upgrades it
            self._writer.pack_blocks()
            if not self._writer.is_new:
                log.info("journal format raised: older releases cannot read this journal, so restart their readers",
                         from_version=previous_version, to_version=NEWEST_FORMAT)  # fmt: skip

    def _start_threads(self) -> None:
        for name, run in (
            ("agent", self._run_agent),
            ("journal", partial(self._run_or_abort, self._commit_blocks)),
            ("checkpoint", partial(self._run_or_abort, self._checkpoint_blocks)),
            ("watchdog", partial(self._run_or_abort, self._watch)),
        ):
            # Daemon threads, because the interpreter joins all others before its exit handlers get to stop them.
            thread = threading.Thread(target=run, name=f"seriatim-{name}", daemon=True)
            try:
                thread.start()
            except BaseException:
                self._native.abort()  # without the journal thread the agent would wait for commits
                raise
            self._threads.append(thread)

    def _shut_down(self) -> State | None:
        """Stop the threads and free all resources. Return the final state, or None if the node was not running."""
        state = None
        with self._stop_lock:
            if (native := self._native) is not None:
                self._stopping = True
                native.stop()
                for thread in self._threads:
                    thread.join()
                state = read_state(native.state())
                native.close()
                self._native = None
            self._stack.close()
        return state

    def stop(self) -> State:
        """Finish the commands already accepted, stop, and return the final state.

        Raises the node's failure, if it had one.
        """
        self._check_not_forked()
        state = self._shut_down()
        if state is None:
            raise NodeFailed("this node is not running; start it first")
        log.info("node stopped", **state_summary(state))
        if self._watchdog.moved is not None:
            log.error("journal moved or deleted", error=str(self._watchdog.moved))
        if self._failure is not None:
            raise self._failure
        return state

    def reload(self, config: NodeConfig) -> None:
        """Replace the keys, users, `listed_users_only` and certificate, and end the logons that have lost their access
        or a role. Raises ConfigError, and changes nothing, if another setting differs.
        """
        self._check_not_forked()
        with self._stop_lock:
            if self._native is None:
                raise NodeFailed("this node is not running; start it first")
            check_reload(self.config, config, SINGLE_NODE_RELOADABLE)
            check_reassignment(self.config, config, config.logic_version)
            check_not_revived(self.config, config, self._inherited)
            reload_server_certificate(self._certificate, config.tls_certificate, config.tls_key)
            users = native_users(without_revoked(config, self._inherited), self._holders)
            self._native.replace_users(self._resources.native_config | users, APPLY_TIMEOUT_MS)
            self.config = config

    def _is_running(self) -> bool:
        return self._native is not None

    def _open_holders(self) -> Holders | None:
        return Holders(self.config.journal.resolve())

    def _build(self, replica: Replica) -> NativeNode:
        retention = start_retention(self._stack, self.config, log)
        start_embedded_driver(self._stack, self.config)
        config = without_revoked(self.config, self._inherited)
        self._resources = NodeResources(self._stack, config, self._writer.meta.cluster_id, self._certificate)
        self._holders = self._open_holders()
        self._resources.native_config |= native_users(config, self._holders)
        set_moved = partial(self._set_intake_stopped, JournalMoved)
        self._watchdog = self._resources.watchdog(self._writer, set_moved, retention)
        term = max(self._writer.position.term, 1)  # a cluster's backup has later terms
        return NativeNode(self._resources.native_config, term, replica.release())

    def _run_agent(self) -> None:
        try:
            self._native.run(self.config.core)
        except SeriatimError as error:
            self._fail(error)
        finally:
            self._ended.set()
            if (appender := self._writer.appender) is not None:
                appender.request_checkpoint()  # wakes the checkpoint thread, which ends

    def _run_or_abort(self, run: Callable[[], None]) -> None:
        try:
            run()
        except Exception as error:
            _clear_locals(error)
            try:
                self._fail(error)
            finally:  # even if logging fails because the log's reader is gone
                self._native.abort()

    def _commit_blocks(self) -> None:
        native, writer = self._native, self._writer
        while refused := native.append_blocks(None if writer.appender is None else writer.appender.native):
            index, data, packed = refused
            try:
                writer.append(index, data, native.persisted, packed=packed)
            except JournalFull as full:
                self._wait_for_space(index, data, full)

    def _watch(self) -> None:
        self._watchdog.check_now()
        while not self._ended.wait(CHECK_INTERVAL_S):
            log_notices(self._native.take_notices())
            self._watchdog.check_now()
        log_notices(self._native.take_notices())
        self._watchdog.check_now()  # so that `stop` can report a moved journal

    def _checkpoint_blocks(self) -> None:
        while True:
            appender = self._writer.appender  # first: an agent that ends after the next check wakes this appender
            if self._ended.is_set():
                return
            if appender is None:  # started on a full disk; it may be created later
                self._ended.wait(FULL_RETRY_S)
            elif appender.await_checkpoint_request(CHECKPOINT_WAIT_MS):
                # The journal thread reports these if they last until the write-ahead log is full.
                with suppress(JournalFull, JournalMoved):
                    self._writer.checkpoint()

    def _wait_for_space(self, index: int, block: memoryview, full_error: JournalFull) -> None:
        """Reject new commands and retry until the disk has space. Stamped commands wait, so nothing is lost.

        A stopping node raises instead of waiting. With `fsync` durability no client has seen a response to those
        commands.
        """
        self._set_intake_stopped(JournalFull, True)
        log.error("journal full, intake stopped", error=f"{full_error}, and the node resumes by itself")
        while not self._ended.wait(FULL_RETRY_S):
            try:
                self._writer.append(index, block, self._native.persisted)
            except JournalFull as error:
                if self._stopping:
                    raise disk_full_error(error) from error
                continue
            self._set_intake_stopped(JournalFull, False)
            log.info("journal space available, intake resumed")
            return

    def _set_intake_stopped(self, cause: type[JournalError], stopped: bool) -> None:
        with self._intake_lock:
            self._intake_stops[cause] = stopped
            self._native.set_intake_stopped(any(self._intake_stops.values()))

    def _fail(self, error: BaseException) -> None:
        if self._failure is None:
            self._failure = error
            log.error("node failed", error=str(error), kind=type(error).__name__)


def _clear_locals(error: BaseException | None) -> None:
    """Clear the frames of an error and its causes: they hold views of the node's blocks, which `stop` frees."""
    while error is not None:
        traceback.clear_frames(error.__traceback__)
        error = error.__context__


def log_logic_upgrade(previous_version: int, new_version: int) -> None:
    """Log an irreversible upgrade of the logic version. `previous_version` is 0 for a journal without an epoch."""
    if 0 < previous_version < new_version:
        log.info("logic version raised: older releases can neither continue nor replay this journal any more",
                 from_version=previous_version, to_version=new_version)  # fmt: skip


def disk_full_error(full_error: JournalFull) -> JournalFull:
    """The error for a node that is stopped while its disk is full."""
    return JournalFull(
        f"{full_error}, and start the node again: it was stopped before space was available, and the last commands it "
        "accepted are not in the journal"
    )


def recover_replica(
    config: NodeConfig, on_replay: Callable[[int, int], None] | None
) -> tuple[Replica, ReplayStatistics]:
    """Restore the newest snapshot, and replay the rest of the journal."""
    with JournalReader(config.journal) as reader:
        replica = restore_replica(reader, config.key, log)
        if replica.state.index:
            log.info("snapshot loaded", **state_summary(replica.state))
        replayed = replay(remaining_blocks(reader), replica, on_replay)
        check_overrides_reached(reader, replica)
    if replayed.blocks:
        messages_per_second = round(replayed.messages_per_second)
        log.info("journal replayed", **state_summary(replica.state), messages_per_second=messages_per_second)
    return replica, replayed


def state_summary(state: State) -> dict[str, Any]:
    """The fields of a state that go into log lines. The node prints the full state when it exits."""
    return {name: value for name, value in state.as_dict().items() if name in ("seq", "outcome_hash", "state_hash")}


def open_writer(config: NodeConfig) -> JournalWriter:
    """Open the journal's writer, storing the schema's IR so that any later version can read the journal."""
    return JournalWriter(
        config.journal,
        randomness=os.urandom,
        schema_ir=bundled_ir(),
        schema_version=SCHEMA.version,
        segment_bytes=config.segment_bytes,
    )
