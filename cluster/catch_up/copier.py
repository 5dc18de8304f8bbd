"""Copies the committed blocks that a member has missed."""

import contextlib
import threading
import time
from collections.abc import Callable

from seriatim.cluster.catch_up.install import (
    check_blocks,
    copy_snapshot,
    invalid_block,
    log,
    start_journal_at,
    store_skips,
    write_segment,
)
from seriatim.cluster.catch_up.sources import Sources
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import BATCH_BYTES
from seriatim.cluster.peer_service.source import Inventory, Source, Stopped
from seriatim.config import NodeConfig
from seriatim.journal import JournalDamaged, Meta, OutOfOrder
from seriatim.journal.format.position import Position
from seriatim.journal.storage.lock import WriterLock, preventing_truncation
from seriatim.sequencer.node.conductor import open_writer

SHORT_BATCHES = 3
"""After this many consecutive batches below half of `BATCH_BYTES`, the copy counts as near the source's end."""
TIMEOUT_S = 15.0
"""Time without progress after which the member rejoins Raft. The others may need its vote to commit the blocks that it
waits for.
"""


def catch_up(
    cluster: Callable[[], ClusterConfig],
    member_id: int,
    config: NodeConfig,
    through_index: int,
    stop: threading.Event,
    *,
    on_progress: Callable[[int], object] = lambda _: None,
) -> None:
    """Append blocks from the other members to this member's journal, whose writer must be closed.

    Returns once the segments reach block `through_index` and are nearly level with a source, or once `stop` is set.
    It also returns after `TIMEOUT_S` without a block, or sooner if the others need this member's vote for an election.
    `on_progress` gets the index of the last block several times a second. After a crash the journal is either valid or
    can be fixed by `repair`.

    Raises the errors of `JournalWriter`, OSError, and ConfigError if the certificate cannot be used.
    """
    sources, started_at = Sources(cluster, member_id, stop), time.monotonic()
    with contextlib.closing(Copier(config, through_index, on_progress)) as copier, contextlib.suppress(Stopped):
        first_index = copier.next_index()
        if not sources.copy(copier.report_next_index, copier.copy_from, TIMEOUT_S):
            log.warning("no member supplies the next block; rejoining to ask again", index=copier.next_index())
            return
        seconds = round(time.monotonic() - started_at, 3)
        log.info("blocks copied", first_index=first_index, last_index=copier.next_index() - 1, seconds=seconds)


class Copier:
    """Appends blocks from successive sources to a journal. Holds the journal's writer until `close`."""

    def __init__(self, config: NodeConfig, through_index: int, on_progress: Callable[[int], object]) -> None:
        self._config = config
        self._on_progress = on_progress
        self._through_index = through_index
        self._writer = open_writer(config)

    def next_index(self) -> int:
        return self._writer.position.index + 1

    @property
    def position(self) -> Position:
        """The end of the journal's segments."""
        return self._writer.position

    def report_next_index(self) -> int:
        self._on_progress(self._writer.position.index)
        return self.next_index()

    def copy_from(self, source: Source) -> bool:
        """Copy what this source has. Return True if the journal has caught up."""
        inventory = source.inventory()
        if inventory.first_index > self.next_index():
            if self.next_index() > self._through_index:
                return True
            self._adopt_origin(source)
            self._skip_gap(source, inventory)
        store_skips(self._writer.meta, inventory.skips, self._config.key, self._writer.position.next_seq)
        # Under load a source never runs out, but short batches show that its end is near. Several are required, because
        # a single one may only be the end of a segment.
        short_batches = 0
        while True:
            is_far_enough = self.report_next_index() > self._through_index
            if (is_far_enough and short_batches >= SHORT_BATCHES) or not (values := source.blocks(self.next_index())):
                return is_far_enough
            self._prepare_for(source, values)
            try:
                self._writer.append_stored(values)
            except (JournalDamaged, OutOfOrder) as error:
                raise invalid_block(error) from None
            short_batches = short_batches + 1 if sum(map(len, values)) < BATCH_BYTES // 2 else 0

    def _prepare_for(self, source: Source, values: list[bytes]) -> None:
        """Store the origin and the skips before the blocks, so that no journal ever has a block without its skip.

        They are requested after the blocks, because the source may still be copying them itself.
        """
        self._adopt_origin(source)
        meta, skips = self._writer.meta, source.inventory().skips
        if skips.keys() - meta.skips().keys():
            end = check_blocks(values, self.next_index(), self._writer.position)
            store_skips(meta, skips, self._config.key, end.next_seq)

    def _adopt_origin(self, source: Source) -> None:
        if self.next_index() == 1:
            self._writer.meta.adopt_origin(*source.origin())

    def _skip_gap(self, source: Source, inventory: Inventory) -> None:
        """Continue from a snapshot of a source that has truncated the next block."""
        folder = self._config.journal
        first_index, values = copy_snapshot(source, inventory, self._writer.meta, self.next_index())
        end = Position.after_stored(values[-1])
        store_skips(self._writer.meta, source.inventory().skips, self._config.key, end.next_seq)
        self._writer.close()
        with contextlib.closing(WriterLock(folder)), preventing_truncation(folder), Meta(folder) as meta:
            write_segment(folder, first_index, values)
            start_journal_at(meta, first_index)
        self._writer = open_writer(self._config)

    def close(self) -> None:
        self._writer.close()
