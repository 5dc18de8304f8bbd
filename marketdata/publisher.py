"""The publisher: journal in, public stream out.

    journal ──▶ second engine ──▶ public messages ──▶ channels, snapshots
                                        │
                                        └──▶ public log ──▶ requests

It publishes only what is on the node's disk, whatever the durability, so no public message is ever retracted and
numbers are the same after any restart. It is off the order path, and waits for no subscriber.
"""

from pathlib import Path
from typing import Any

import numpy as np

from seriatim.config import check_settings
from seriatim.journal.format.layout import scan
from seriatim.journal.format.run import Run
from seriatim.marketdata.feed import Feed, FeedOpener
from seriatim.marketdata.public_log import INDEX_SESSION, WORD, PublicLog, UncommittedPackets, words_of
from seriatim.marketdata.replica import MarketReplica, Packets
from seriatim.marketdata.settings import PublisherConfig, feed_of
from seriatim.recorder.builder.log_builder import LogBuilder, OnProgress, Stopped
from seriatim.recorder.event_log import TERMS
from seriatim.sequencer.recovery.overrides import authenticated_skips
from seriatim.sequencer.recovery.snapshot_store import load_newest_snapshot
from seriatim.sequencer.service.driver_link import DriverLink
from seriatim.sequencer.service.lag import Lag

NO_TERMS = np.zeros(0, TERMS)


class Publisher(LogBuilder):
    """The publisher of a journal's market data, and the writer of its public log. Messages produced while it is
    catching up go only to the log.
    """

    who = "publisher"
    what = "public log"
    row = WORD
    commit_interval_s = 1.0  # a commit delays publication, and uncommitted packets are served from memory

    def __init__(
        self, config: PublisherConfig, *, on_progress: OnProgress | None = None, stopped: Stopped | None = None
    ) -> None:
        check_settings(config, PublisherConfig)
        super().__init__(config, on_progress=on_progress, stopped=stopped)
        self.config = config
        self._uncommitted = UncommittedPackets()
        self._is_live = False

    @property
    def next_number(self) -> int:
        """The number of the next public message."""
        return self._market.next_number

    def packets(self, from_number: int, to_number: int) -> Packets:
        """Return packets published earlier, like `PublicLog.packets`."""
        uncommitted = self._uncommitted.packets(from_number, to_number)
        return uncommitted if len(uncommitted) else self._history.packets(from_number, to_number)

    @property
    def _snapshot_folder(self) -> Path:
        return self.config.log

    def _begin(self, last_index: int | None) -> MarketReplica:
        key = self.config.key
        folder = self._snapshot_folder
        market = load_newest_snapshot(folder, self._reader, key, self.log, MarketReplica, last_index=last_index)
        if market is None:
            self._reader.seek(1)
            meta = self._reader.meta
            market = MarketReplica(feed_of(meta.cluster_id), authenticated_skips(meta, key))
        self._market = market
        return market

    def _needed_from(self) -> int:
        return min(scan(self._snapshot_folder).snapshots, default=0)

    def _execute(self, run: Run) -> None:
        self._market.tell(run.data)  # executes the blocks; their packets are not needed

    def _record(self, run: Run) -> None:
        """Execute blocks, publish their packets, and append those to the public log.

        That log has the event log's format: a record's rows are the packets as 64-bit words, it has no instrument
        terms, and its first message number is indexed under the pseudo-session `INDEX_SESSION`.
        """
        packets = self._market.tell(run.data)
        if self._is_live and len(packets):
            self._link.attempt(lambda feed: feed.send(packets), None)
        self._note(run)  # tracks the position, and reports progress
        commands = run.end.next_seq - run.first_seq
        if not commands:
            return
        words = words_of(packets)
        has_messages = packets.next_number > packets.first_number
        self._append(run, words, NO_TERMS, [(INDEX_SESSION, packets.first_number)] if has_messages else [])
        if has_messages:
            self._uncommitted.add(packets, words)
        self.recorded += commands

    def _begin_serving(self, cluster_id: bytes) -> None:
        self._history = self._stack.enter_context(PublicLog(self.config.log))
        opener = FeedOpener(self.config, cluster_id, lambda: (self._market, self))
        self._link: DriverLink[Feed] = self._stack.enter_context(DriverLink(self.config.aeron_dir, self.who, opener))

    def _serve(self) -> bool:
        if not self._is_live:
            self._is_live = self._caught_up
            return False
        if self._link.service is not None:
            # A full disk does not affect receivers while packets can still be published and buffered in memory.
            self._link.service.is_stalled = self._is_stale or (self._full and self._writer.wants_commit)
        return self._link.do_work()

    def _commit(self) -> bool:
        committed = super()._commit()
        if committed:
            self._uncommitted.clear()
        return committed

    def _publish(self, lag: Lag) -> dict[str, Any]:
        """Update the counters, and return the fields for the status log line."""
        fallback: dict[str, int] = {"number": self.next_number - 1}
        return self._link.attempt(lambda feed: feed.publish(lag.seq), fallback)

    def _idle(self, idle_s: float) -> bool:
        """Never sleep in low-latency mode."""
        return self.config.low_latency or super()._idle(idle_s)
