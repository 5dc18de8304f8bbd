"""The recorder: reads the journal, writes the event log, and checks the live engine against a second one.

journal ──▶ second engine ──▶ records ──▶ event log ──▶ readers, followers
                 │
                 └── state hash, continuously compared with the node's
"""

import math
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from seriatim._aliases import with_member_aliases
from seriatim._core.follower import EventOutput, SealedRecord
from seriatim.aeron import Aeron
from seriatim.auth._tls import read_server_certificate, reload_server_certificate
from seriatim.cluster.settings.inherited import check_operator_key, seeded_users, without_revoked
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users.entries import recorder_users
from seriatim.config import RecorderConfig, check_settings
from seriatim.errors import PositionGone, ReplicaDiffers
from seriatim.journal import HistoryTruncated
from seriatim.journal.format.run import Run
from seriatim.recorder.builder.log_builder import LogBuilder, OnProgress, Stopped
from seriatim.recorder.checkpointer import Checkpointer
from seriatim.recorder.endpoints import EndpointOpener, Endpoints
from seriatim.recorder.event_log import SegmentEnd
from seriatim.recorder.event_log.commit_request import SPEED_UP, is_commit_requested
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.statement_index import StatementIndex
from seriatim.recorder.hash_check import HashChecker
from seriatim.recorder.ledger import LedgerReplica, newest_snapshot_has_ledger, restore_with_ledger
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.service_file import ServiceFile
from seriatim.recorder.service_lookup import local_table
from seriatim.recorder.truncation.holds import Hold
from seriatim.recorder.truncation.resend_holds import ResendHolds
from seriatim.recorder.truncation.service_claims import ServiceClaims
from seriatim.sequencer.service.lag import Lag
from seriatim.sequencer.service.reload import check_reload


@with_member_aliases
class Recorder(LogBuilder[Endpoints]):
    """A journal's recorder: a `LogBuilder` whose log holds every event. `do_work` and `run` raise ReplicaDiffers if its
    state diverges from the node's.

    `run` also raises EventLogDamaged, after which the next Recorder rebuilds the log.
    """

    service_name = "recorder"
    log_name = "event log"

    def __init__(
        self, config: RecorderConfig, *, on_progress: OnProgress | None = None, stopped: Stopped | None = None
    ) -> None:
        check_settings(config, RecorderConfig)
        super().__init__(config, on_progress=on_progress, stopped=stopped)
        self._is_commit_requested = self._has_caught_up = False
        self.config = config
        self._certificate = read_server_certificate(config.tls_certificate, config.tls_key)
        self._store, self._cluster_settings = SettingsStore(config.journal), Settings()
        self._has_settings = False
        self._output: EventOutput | None = None

    def reload(self, config: RecorderConfig) -> None:
        """Replace the keys, users and certificate, and end the followers that have lost access. Call it between two
        duty cycles. Raises ConfigError, and changes nothing, if another setting differs.
        """
        check_reload(self.config, config)
        if not self._is_member_journal:
            check_operator_key(config.key, self._cluster_settings.entries)
        reload_server_certificate(self._certificate, config.tls_certificate, config.tls_key)
        self.config = config
        self._follow_cluster_users()
        self._set_users()

    def _with_cluster_users(self) -> RecorderConfig:
        if self._is_member_journal:
            settings = self._cluster_settings
            return recorder_users(self.config, settings if settings.revision else seeded_users(self._store))
        # Removed names are left to the replica, because a single node can enable them again.
        return without_revoked(self.config, {f"revoked/{name}" for name in self._cluster_settings.section("revoked")})

    def _set_users(self) -> None:
        config = self._with_cluster_users()
        self._opener.set_users(config)
        self._link.attempt(lambda endpoints: endpoints.set_users(config), None)

    def _follow_cluster_users(self) -> None:
        if self._has_settings and (settings := self._store.read_core()).revision != self._cluster_settings.revision:
            self._cluster_settings = settings
            self._set_users()

    @property
    def events(self) -> int:
        """Events recorded since the recorder started."""
        return 0 if self._output is None else self._output.events

    @property
    def _snapshot_folder(self) -> Path:
        return self.config.journal  # where a node finds them

    def _begin(self, last_index: int | None) -> LedgerReplica:
        config = self.config
        self._recording = restore_with_ledger(
            self._reader,
            config.key,
            self.log,
            last_index=last_index,
            on_progress=lambda _, seq: self._report_progress(seq),
        )
        lacks_history = self._recording.ledger is None and not segments(config.log)
        if lacks_history and newest_snapshot_has_ledger(config.journal, config.key, self.log):
            self._recording.close()
            raise HistoryTruncated("a new event log begins at a later snapshot, which has checkpoints", 0)
        return self._recording

    def _restore_within_log(self) -> list[SegmentEnd]:
        """Start a new log if the cluster member has installed a snapshot beyond the end of this one. With a single node
        the operator must resolve such a gap, because no other recorder has those events.
        """
        try:
            return super()._restore_within_log()
        except PositionGone:
            if not self._is_member_journal:
                raise
        self._restore_or_raise(None, []).close()  # without a valid snapshot the log stays in place
        self._quarantine(0, "out of date", "it ends before the oldest snapshot")
        return super()._restore_within_log()

    def _execute(self, run: Run) -> None:
        self._recording.apply(run.data)

    def _take_records(self) -> list[SealedRecord]:
        return [] if self._output is None else self._output.take_records()

    def _begin_serving(self, cluster_id: bytes) -> None:
        statements = StatementIndex(self.config.log, self._seq, has_funds=self._recording.has_funds)
        self._committer.index_record = statements.entries
        self._checkpointer = Checkpointer(
            self._recording,
            self.config.log,
            self.snapshots,
            statements,
            committer=self._committer,
            on_progress=self._report_progress,
        )
        self._writer.segment_checkpoints = self._checkpointer.take_all
        self._resend_holds = ResendHolds(self.config.log, self.config.fix_hold_ns)
        self._services = ServiceFile(self._recording, self.config.log)
        self._service_claims = ServiceClaims(
            self.config.journal, self.config.log, self._seq + 1, local_table(self.config.log)
        )
        self._follow_services(time.monotonic())
        self.watch = HashChecker(self.live)  # `live` has the running node's counters
        self.watch.skip_lost_sample(self.config.journal)
        self._output = output = self._checkpointer.output
        self._stack.callback(output.close_ring)
        try:
            output.open_ring(self.config.log, self._seq)
        except OSError as error:
            self.log.warning("no shared memory: local followers get events only after a commit", error=str(error))
        self._follower.agent.set_event_output(output)
        context = RecorderContext(
            self._recording, self._follower, output, self._committer, lambda: self._is_stale, statements
        )
        self._has_settings = self._is_member_journal or (self._reader.meta.was_backup and self._store.folder.exists())
        self._cluster_settings = self._store.read_core() if self._has_settings else Settings()
        config = self._with_cluster_users()
        self._opener = EndpointOpener(config, cluster_id, context, self._certificate)

    def _open_service(self, aeron: Aeron, stack: ExitStack) -> Endpoints:
        if self.config.back_pressure:
            self._request_back_pressure(aeron, stack, self._follower.agent.set_seq_counter)
        return self._opener(aeron, stack)

    def _serve(self) -> bool:
        return self._link.do_work()

    def _until_due_s(self, backoff_s: float) -> float:
        return backoff_s if self._link.attempt(lambda endpoints: endpoints.has_unsent, False) else math.inf

    @property
    def _commit_due_s(self) -> float:
        return self.commit_interval_s / (SPEED_UP if self._is_commit_requested else 1)

    def _holds(self) -> list[Hold]:
        resend_holds = self._resend_holds.holds(self._recording.unconfirmed(), self._recording.state.time_ns)
        return [*self._checkpointer.holds(), *resend_holds, *self._service_claims.holds()]

    def _follow_services(self, now: float) -> None:
        self._has_caught_up = not self._is_stale and (self._has_caught_up or self._caught_up)
        self._service_claims.update(self._services.read(), now, is_current=self._has_caught_up)
        self._services.store()  # after the claims, which the next start takes for granted

    def _on_commit(self) -> None:
        self._follow_services(time.monotonic())  # before the recorder's own claim moves on
        super()._on_commit()

    def _housekeeping(self, now: float) -> None:
        self.live.poll(self._follower.on_ring_since)
        try:
            self.watch.compare(self._recording, self._seq)
        except ReplicaDiffers:
            self.snapshots.withdraw(self.watch.agreed_seq)
            raise
        self._follow_cluster_users()
        self._checkpointer.do_work()
        self._follow_services(now)
        self._is_commit_requested = is_commit_requested(self.config.log)
        super()._housekeeping(now)

    def _publish(self, lag: Lag) -> dict[str, Any]:
        agreed = self.watch.agreed
        self._link.attempt(lambda endpoints: endpoints.close_removed_segments(), None)
        self._link.attempt(lambda endpoints: endpoints.update_counters(lag, agreed), None)
        return {"hashes_agreed": agreed, "followers": self._link.attempt(lambda endpoints: endpoints.followers, 0)}
