"""The recorder: reads the journal, writes the event log, and checks the live engine against a second one.

journal ──▶ second engine ──▶ records ──▶ event log ──▶ readers, followers
                 │
                 └── state hash, continuously compared with the node's
"""

from pathlib import Path
from typing import Any

from seriatim._aliases import with_member_aliases
from seriatim.auth._tls import read_server_certificate, reload_server_certificate
from seriatim.config import RecorderConfig, check_settings
from seriatim.errors import PositionGone, ReplicaDiffers
from seriatim.journal import HistoryTruncated
from seriatim.journal.format.run import Run
from seriatim.recorder.builder.log_builder import LogBuilder, OnProgress, Stopped
from seriatim.recorder.checkpointer import Checkpointer
from seriatim.recorder.endpoints import EndpointOpener
from seriatim.recorder.event_log import SegmentEnd
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.hash_check import HashChecker
from seriatim.recorder.ledger import LedgerReplica, newest_snapshot_has_ledger, restore_with_ledger
from seriatim.recorder.truncation.holds import Hold
from seriatim.recorder.truncation.resend_holds import ResendHolds
from seriatim.sequencer.service.driver_link import DriverLink
from seriatim.sequencer.service.lag import Lag
from seriatim.sequencer.service.reload import check_reload


@with_member_aliases
class Recorder(LogBuilder):
    """A journal's recorder: a `LogBuilder` whose log holds every event. `do_work` and `run` raise ReplicaDiffers if its
    state diverges from the node's.
    """

    service_name = "recorder"
    log_name = "event log"
    read_pause_s = 0.02

    def __init__(
        self, config: RecorderConfig, *, on_progress: OnProgress | None = None, stopped: Stopped | None = None
    ) -> None:
        check_settings(config, RecorderConfig)
        super().__init__(config, on_progress=on_progress, stopped=stopped)
        self.config = config
        self._certificate = read_server_certificate(config.tls_certificate, config.tls_key)
        self.events = 0
        """Events recorded since the recorder started."""

    def reload(self, config: RecorderConfig) -> None:
        """Replace the keys, users and certificate, and end the followers that have lost access. Call it between two
        duty cycles. Raises ConfigError, and changes nothing, if another setting differs.
        """
        check_reload(self.config, config)
        reload_server_certificate(self._certificate, config.tls_certificate, config.tls_key)
        self.config = config
        self._opener.set_users(config)
        self._link.attempt(lambda endpoints: endpoints.set_users(config), None)

    @property
    def is_serving(self) -> bool:
        """True while it is attached to a media driver."""
        return self._is_open and self._link.service is not None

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

    def _report_progress(self, seq: int) -> None:
        if self._on_progress is not None:
            self._on_progress(seq)

    def _execute(self, run: Run) -> None:
        self._recording.apply(run.data)

    def _record(self, run: Run) -> None:
        recorded = self._recording.record(run.data)
        self._advance_position(run)
        if not recorded.commands:
            return
        rows, terms = recorded.events.rows, recorded.events.listings
        self._append(
            run,
            rows,
            terms,
            recorded.sessions,
            first_events=recorded.first_events,
            eventless=recorded.eventless,
            gateway_commands=recorded.gateway_commands,
            attribution=recorded.attribution,
            checkpoints=self._checkpointer.take_due(self._seq),
        )
        self.recorded += recorded.commands
        self.events += len(recorded.events)

    def _begin_serving(self, cluster_id: bytes) -> None:
        self._checkpointer = Checkpointer(self._recording, self.config.log, self.snapshots, self._report_progress)
        self._writer.segment_checkpoints = self._checkpointer.take_all
        self._resend_holds = ResendHolds(self.config.log, self.config.fix_hold_ns)
        self.watch = HashChecker(self.live)  # `live` has the running node's counters
        self.watch.skip_lost_sample(self.config.journal)
        self._opener = opener = EndpointOpener(
            self.config, cluster_id, self._recording, lambda: self._is_stale, self._certificate
        )
        self._link = self._stack.enter_context(DriverLink(self.config.aeron_dir, self.service_name, opener))

    def _serve(self) -> bool:
        try:
            self.watch.compare(self._recording, self._seq)
        except ReplicaDiffers:
            self.snapshots.withdraw(self.watch.agreed_seq)
            raise
        return self._link.do_work()

    def _holds(self) -> list[Hold]:
        resend_holds = self._resend_holds.holds(self._recording.unconfirmed(), self._recording.state.time_ns)
        return [*self._checkpointer.holds(), *resend_holds]

    def _housekeeping(self, now: float) -> None:
        self._checkpointer.do_work()
        super()._housekeeping(now)

    def _publish(self, lag: Lag) -> dict[str, Any]:
        agreed = self.watch.agreed
        self._link.attempt(lambda endpoints: endpoints.close_removed_segments(), None)
        self._link.attempt(lambda endpoints: endpoints.update_counters(lag, agreed), None)
        return {"hashes_agreed": agreed, "followers": self._link.attempt(lambda endpoints: endpoints.followers, 0)}
