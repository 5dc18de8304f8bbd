"""Copies the feed's numbering from another cluster member, for a publisher whose journal lacks the start of the log.

Message numbers depend on the whole log, and only a publisher's snapshots store them. The other member retains all
blocks after its publisher's oldest snapshot, so it can also supply the blocks from there to the start of this journal.
"""

import threading
import time
from collections.abc import Callable
from pathlib import Path

from seriatim._common.throttled_log import ThrottledLog
from seriatim.cluster.catch_up.install import usable_blocks
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.errors import RecorderFailed, SnapshotRefused
from seriatim.journal import JournalReader
from seriatim.journal.format.packing import restored
from seriatim.marketdata.replica import MarketReplica
from seriatim.marketdata.settings import feed_of
from seriatim.sequencer.recovery.overrides import OverrideWatcher

TIMEOUT_S = 3.0
RETRY_S = 0.5
WAITING = (
    "waiting for another member to supply the feed's numbers; start the other members and their publishers. To begin a "
    "feed that differs from theirs, run this publisher with --once and without --cluster"
)


class StateTransfer:
    """Copies a publisher's state from the other members in a cluster file, for the journal that `reader` reads."""

    def __init__(self, cluster_file: Path, reader: JournalReader, key: bytes, stopped: Callable[[], bool]) -> None:
        self._cluster_file, self._reader, self._stopped = cluster_file, reader, stopped
        self._key = key
        self._log = ThrottledLog("seriatim.publisher")

    def run(self) -> MarketReplica | None:
        """Return a state from which this journal can be replayed. Return None if no member has such a state, and this
        publisher has the lowest member id: it then begins the feed, while the others wait for it.

        Raises RecorderFailed if it is stopped while it waits, and ConfigError.
        """
        own_id = self._reader.meta.node_id
        while not self._stopped():
            cluster, may_begin = load_cluster(self._cluster_file), True
            peer_ids = [member.id for member in cluster.members if member.id != own_id and member.market_channel]
            for peer_id in peer_ids:
                try:
                    if (market := self._copy_from(cluster, peer_id)) is not None:
                        return market
                    may_begin &= own_id < peer_id
                except (PeerError, SnapshotRefused) as error:
                    self._log.warning(f"cannot copy the publisher's state from member {peer_id}", error=str(error))
                    may_begin = False
            if may_begin:
                return None
            self._log.warning(WAITING)
            time.sleep(RETRY_S)
        raise RecorderFailed(f"stopped while {WAITING}")

    def _copy_from(self, cluster: ClusterConfig, peer_id: int) -> MarketReplica | None:
        own = cluster.member(self._reader.meta.node_id)
        tls = tls_context(own.certificate, own.key, cluster.ca, is_server=False)
        with Source(cluster, peer_id, tls, TIMEOUT_S, threading.Event()) as source:
            market = self._load(source)
            if market is None:
                return None
            try:
                OverrideWatcher(lambda: self._reader, self._key).attach(market)
                market.begin_feed_per_generation()
                self._replay(source, market)
            except BaseException:
                market.close()
                raise
        return market

    def _load(self, source: Source) -> MarketReplica | None:
        """Load the source's newest snapshot that is not ahead of this journal and whose later blocks it retains."""
        first_index, cluster_id = source.inventory().first_index, self._reader.meta.cluster_id
        indices = [index for index in source.publisher_snapshots() if index + 1 >= first_index]
        for index in reversed(indices):
            if self._has_reached(index):
                return MarketReplica.load(source.snapshot(index, publisher=True), cluster_id)
        if indices:
            raise PeerError("its snapshots are ahead of this journal, whose member must catch up first")
        return MarketReplica(feed_of(cluster_id)) if first_index == 1 else None

    def _has_reached(self, index: int) -> bool:
        if index < self._reader.first_index:
            return True
        self._reader.seek(index)
        return self._reader.step() is not None

    def _replay(self, source: Source, market: MarketReplica) -> None:
        """Execute the source's blocks that precede this journal."""
        while (missing := self._reader.first_index - 1 - market.state.index) > 0:
            next_index = market.state.index + 1
            values = source.blocks(next_index)[:missing]
            if not values or self._stopped():
                raise PeerError(f"the copy ended before block {next_index}")
            for value in usable_blocks(values, next_index, None):
                market.apply_with_packets(restored(value))
