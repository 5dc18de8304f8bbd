"""The publisher: journal in, public stream out.

    journal ──▶ second engine ──▶ public messages ──▶ channels, snapshots
                                        │
                                        └──▶ public log ──▶ requests

It publishes only what is on the node's disk, in any durability mode, so no public message is ever retracted and
numbers are the same after any restart. It is off the order path, and waits for no subscriber.

A restore does retract messages, and the journal's snapshots hold no message numbers. So after a restore, or
when it must start from such a snapshot, the publisher begins a new feed, with another id and higher numbers. Its own
snapshot records the new feed durably before the public log changes. A cluster member's publisher first asks the other
members for the numbers, so that all publishers stay on one feed.
"""

import math
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

from seriatim._aliases import with_member_aliases
from seriatim._core.follower import MarketOutput, SealedRecord
from seriatim.aeron import Aeron
from seriatim.config import check_settings
from seriatim.errors import PositionGone
from seriatim.journal import HistoryTruncated
from seriatim.journal.errors import EventLogDamaged, EventLogMismatch
from seriatim.journal.format.layout import scan
from seriatim.journal.format.run import Run
from seriatim.journal.storage.bounds import last_block
from seriatim.marketdata.feed import Feed, FeedOpener
from seriatim.marketdata.journal_probe import JournalProbe
from seriatim.marketdata.public_log import INDEX_SESSION, WORD, PublicLog, ServedPublicLog
from seriatim.marketdata.replica import MarketReplica, Packets
from seriatim.marketdata.settings import PublisherConfig, feed_of
from seriatim.marketdata.sharing import ReplicaSharing
from seriatim.marketdata.state_transfer import StateTransfer
from seriatim.recorder.builder.log_builder import LogBuilder, OnProgress, Stopped
from seriatim.recorder.event_log import SegmentEnd
from seriatim.recorder.event_log.layout import segments, write_start
from seriatim.recorder.event_log.reader import SEQ_MAX
from seriatim.sequencer.recovery.overrides import OverrideWatcher
from seriatim.sequencer.recovery.snapshot_store import load_newest_snapshot, replica_for_full_replay, store_snapshot
from seriatim.sequencer.replica import Replica
from seriatim.sequencer.service.lag import Lag


@with_member_aliases
class Publisher(LogBuilder[Feed]):
    """The publisher of a journal's market data, and the writer of its public log. Messages produced while it is
    catching up go only to the log.
    """

    service_name = "publisher"
    log_name = "public log"
    row = WORD

    def __init__(
        self, config: PublisherConfig, *, on_progress: OnProgress | None = None, stopped: Stopped | None = None
    ) -> None:
        check_settings(config, PublisherConfig)
        super().__init__(config, on_progress=on_progress, stopped=stopped)
        self.config = config
        self._host: LogBuilder[Any] | None = None
        """A running service in this process, whose replica this publisher shares while it can."""
        self._is_live, self._heartbeat_due_s = False, math.inf
        self._oldest_snapshot = -1, 0
        """The number of snapshots taken when the directory was last scanned, and the index of its oldest one."""
        self._needs_start_marker = False
        """True if the log is empty, and its first segment will not begin with seq 1."""

    @property
    def next_number(self) -> int:
        """The number of the next public message."""
        return self._market.next_number

    def packets(self, from_number: int, to_number: int) -> Packets:
        """Return packets published earlier, like `PublicLog.packets`."""
        if len(packets := self._history.packets(from_number, to_number)):
            return packets
        self._committer.collect()
        return self._history.packets(from_number, to_number)

    @property
    def _snapshot_folder(self) -> Path:
        return self.config.log

    def _begin(self, last_index: int | None) -> MarketReplica:
        key = self.config.key
        folder = self._snapshot_folder
        market = load_newest_snapshot(folder, self._reader, key, self.log, MarketReplica, last_index=last_index)
        if market is None:
            self._reader.seek(1)
            market = OverrideWatcher(lambda: self._reader, key).attach(
                MarketReplica(feed_of(self._reader.meta.cluster_id))
            )
        market.begin_feed_per_generation()
        self._market = market
        return market

    def _restore_within_log(self) -> list[SegmentEnd]:
        """On a truncated journal, fall back on the journal's own snapshot, and then on an empty log."""
        with suppress(PositionGone):
            return super()._restore_within_log()
        try:
            self._begin(None).close()
        except HistoryTruncated:
            if not self._copy_peer_state():
                self._adopt_journal_snapshot()
        with suppress(PositionGone):
            return super()._restore_within_log()
        self._quarantine(0, "out of date", "it ends before the oldest snapshot")
        return super()._restore_within_log()

    def _restore_for_new_log(self) -> Replica:
        """After a change of feed, start at the newest snapshot: an earlier start would return to the former feed."""
        with suppress(HistoryTruncated):
            market = self._begin(None)
            if market.feed != feed_of(self._reader.meta.cluster_id):
                return market
            market.close()
        return super()._restore_for_new_log()

    def _copy_peer_state(self) -> bool:
        """Continue the feed of another member's publisher. Return False if a new feed must begin instead."""
        if self.config.cluster is None:
            return False
        market = StateTransfer(
            self.config.cluster, self._reader, self.config.key, self._stopped or (lambda: False)
        ).run()
        if market is None:
            return False
        with market:
            self._continue_from(market)
            self.log.info("the publisher's state was copied from another member", seq=market.state.seq)
        return True

    def _adopt_journal_snapshot(self) -> None:
        try:
            replica = replica_for_full_replay(self._reader, self.config.key, self.log)
        except HistoryTruncated as error:
            raise PositionGone(f"{error}; a publisher needs it", 0) from error
        with MarketReplica.continuing(replica, feed_of(self._reader.meta.cluster_id)) as market:
            self._begin_feed(market, "it starts from the journal's snapshot, without earlier statistics and bars")

    def _set_aside_diverged(self, segment: int, problem: str) -> None:
        with self._begin(None) as market:
            if not market.state.index and (run := self._reader.run(1)) is not None:
                market.apply_with_packets(run.data)  # a snapshot needs at least one block
            if market.state.index:
                self._begin_feed(market, "the journal has lost messages that were published", self._logged_number())
        try:
            super()._set_aside_diverged(segment, problem)
        except EventLogMismatch:  # the histories diverge before the oldest snapshot
            self._quarantine(0, "of another history", problem)

    def _begin_feed(self, market: MarketReplica, reason: str, number_min: int = 0) -> None:
        """Give a replica a new feed, and store it as the snapshot from which this publisher continues."""
        last = last_block(self.config.journal)  # with a clock that is behind, the numbers would not skip ahead
        market.begin_feed(max(time.time_ns(), last.time_ns if last else 0, number_min * 1_000))
        self._continue_from(market)
        self.log.warning("new feed started; subscribers must resynchronize", reason=reason, after_seq=market.state.seq)

    def _continue_from(self, market: MarketReplica) -> None:
        cluster_id, state = self._reader.meta.cluster_id, market.state
        store_snapshot(self._snapshot_folder, market.save(cluster_id), state, cluster_id, MarketReplica)
        if self._claim is not None:
            self._claim.advance(min(self._claim.index, state.index))

    def _logged_number(self) -> int:
        """The number after the log's last message; 0 if there is none, or if the end of the log is damaged."""
        with suppress(EventLogDamaged), PublicLog(self.config.log) as public_log:
            last = public_log.record_of_command(INDEX_SESSION, SEQ_MAX)
            if last is not None and last.next_seq <= public_log.next_seq:  # else a new segment has superseded it
                return public_log.next_number
        return 0

    def _needed_from(self) -> int:
        if self._oldest_snapshot[0] != (taken := len(self.snapshots.taken)):
            self._oldest_snapshot = taken, min(scan(self._snapshot_folder).snapshots, default=0)
        return self._oldest_snapshot[1]

    def _execute(self, run: Run) -> None:
        self._market.apply_with_packets(run.data)  # executes the blocks; their packets are not needed

    def _take_records(self) -> list[SealedRecord]:
        return self._output.take_records()

    def _record_blocks(self) -> bool:
        if self._host is not None and self._host._is_running and self._is_running:
            is_blocked = self._committer.is_blocked or self._host._committer.is_blocked
            if is_blocked:
                self.snapshots.stop_sharing()
            self._follower = self._sharing.separate() if is_blocked else self._sharing.join(self._host._follower)
            if self._sharing.is_joined:
                self.snapshots.share_with(self._host.snapshots, self._market)
        return not self._sharing.is_joined and super()._record_blocks()

    @property
    def _reads_journal(self) -> bool:
        return not self._sharing.is_joined and super()._reads_journal

    def _stop_following(self) -> None:
        self.snapshots.stop_sharing()
        self._sharing.stop()

    def _begin_serving(self, cluster_id: bytes) -> None:
        if (logged_number := self._logged_number()) > self.next_number:
            self._begin_feed(self._market, "the snapshots of the last feed are lost", logged_number)
        self._needs_start_marker = self._seq > 0 and not segments(self.config.log)
        config, committer = self.config, self._committer
        self._history = self._stack.enter_context(ServedPublicLog(config.log, committer.uncommitted))
        self._output = MarketOutput(
            self._market._market,
            committer.backlog,
            config.heartbeat_interval_s,
            index=self._follower.index,
            spins=config.low_latency,
        )
        self._probe = JournalProbe(config.journal, self._output, is_member=self._is_member_journal)
        self._sharing = ReplicaSharing(self._follower, self._output, self._reader, config.key)
        self._opener = FeedOpener(config, cluster_id, lambda: (self._market, self))

    def _open_service(self, aeron: Aeron, stack: ExitStack) -> Feed:
        feed = self._opener(aeron, stack)
        if self.config.back_pressure:
            self._request_back_pressure(aeron, stack, self._sharing.set_seq_counter)
            feed.watch_senders(aeron, lambda: self._seq, lambda: self._add_reader_counter(aeron))
        stack.callback(self._output.set_outboxes, [])
        self._output.set_outboxes(feed.outboxes)
        return feed

    def _serve(self) -> bool:
        if not self._is_live:
            self._is_live = self._caught_up
            return False
        self._link.check()
        self._probe.poll(is_on_ring=self._follower.is_on_ring)
        # A full disk does not affect receivers while packets can still be published and buffered in memory.
        is_stalled = self._is_stale or (self._committer.is_blocked and self._committer.backlog.is_full())
        self._heartbeat_due_s = self._output.maintain(sends_heartbeats=not is_stalled)
        if self._link.service is not None:
            self._link.service.is_stalled = is_stalled
        return self._link.do_work()

    def _until_due_s(self, backoff_s: float) -> float:
        due_s = self._link.attempt(lambda feed: feed.until_due_s(backoff_s), math.inf)
        return due_s if self._follower.is_on_ring else min(due_s, self._heartbeat_due_s)

    def _on_commit(self) -> None:
        super()._on_commit()
        if self._sharing.is_joined and not self._follower.is_on_ring:
            self._follower.wake()  # it may be waiting for this log's backlog
        if self._needs_start_marker and (first_seqs := segments(self.config.log)):
            write_start(self.config.log, first_seqs[0])  # so that a restart does not consider its beginning lost
            self._needs_start_marker = False
        if self._retention is not None:
            self._history.close_removed_segments()

    def _publish(self, lag: Lag) -> dict[str, Any]:
        """Update the counters, and return the fields for the status log line."""
        fallback: dict[str, int] = {"number": self.next_number - 1}
        return self._link.attempt(lambda feed: feed.update_counters(lag.seq, self._output.lag_ns), fallback)

    def _idle(self, backoff_s: float) -> bool:
        """In low-latency mode, the thread that waits for the next block never sleeps."""
        return (self.config.low_latency and self._reads_journal) or super()._idle(backoff_s)
