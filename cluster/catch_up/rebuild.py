"""Writes a span of a journal again, from its own intact blocks and from whichever peer has each of the others."""

from collections.abc import Callable
from contextlib import suppress

from seriatim._common.closeable import Closeable
from seriatim.cluster.catch_up.damage import SegmentDamage, Span
from seriatim.cluster.catch_up.install import NewSegments, copy_snapshot, log, store_skips, usable_blocks
from seriatim.cluster.catch_up.sources import Sources
from seriatim.cluster.peer_service.intact_blocks import IntactBlocks
from seriatim.cluster.peer_service.protocol import ChainConflict, NotSupplied, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.journal import HistoryTruncated, JournalDamaged, Meta
from seriatim.journal.format.position import START, Position
from seriatim.journal.storage.lock import preventing_truncation
from seriatim.journal.storage.recent import NO_LIMIT
from seriatim.sequencer.recovery.snapshot_store import loadable_snapshots

OWN_BATCH_BYTES = 256 << 10
"""Bytes of the journal's own blocks per step. A running member's checkpoints compete with a step for the GIL."""


class Rebuild(Closeable):
    """The rebuild of one span; a `CopyTarget`. With the operator's `key`, it also copies the skips."""

    def __init__(self, meta: Meta, damage: SegmentDamage, span: Span, key: bytes | None) -> None:
        self._meta, self._folder, self._damage, self._span, self._key = meta, meta.path.parent, damage, span, key
        self._own = IntactBlocks(self._folder, OWN_BATCH_BYTES)
        self._requested_index = 0
        self.snapshot = 0
        """The snapshot that replaces block `next_index`, if one was needed."""
        self._begin()

    def _begin(self) -> None:
        self.next_index = first_index = self._span.first_index
        self.repaired_blocks, self._has_new_blocks = 0, False
        self._segments = NewSegments(self._meta, first_index)
        self._position = START if first_index == 1 else None
        with suppress(JournalDamaged, HistoryTruncated):
            for value in self._own.read(first_index - 1, checks_all=False)[:1]:
                self._position = Position.after_stored(value)

    def run(
        self, sources: Sources, pace: Callable[[], object], may_end: Callable[[Position], bool] = lambda _: True
    ) -> bool:
        """Collect the blocks, and replace the span's files. A span without an end continues until `may_end`.

        Return False, with the segments unchanged, if nobody supplies block `next_index`. Raises as `Sources.copy`.
        """
        first_index, end_index = self._span
        log.warning("damaged or missing blocks; copying them again", first_index=first_index)
        while self.next_index < end_index if end_index else not (self._position and may_end(self._position)):
            pace()
            self._requested_index = self.next_index
            if not (self._copy_own() or sources.copy(self)) or self.snapshot:
                return False
        with preventing_truncation(self._folder):
            if first_index >= self._meta.first_segment:
                self._segments.install()
        return True

    def _copy_own(self) -> bool:
        index, values = self.next_index, []
        with suppress(JournalDamaged, HistoryTruncated, PeerError):
            if (stretch := self._damage.stretch_at(index)) is None:
                values = self._linked(self._own.read_logged(index))
            else:
                values = self._linked(self._own.read(index, checks_all=False)[: stretch.blocks.stop - index])
        self._append(values)
        return bool(values)

    def missing(self) -> tuple[int, int]:
        return self.next_index, 0 if self.snapshot else self._requested_index

    def copy_blocks(self, source: Source) -> list[bytes]:
        try:
            values = self._linked(source.blocks(self.next_index, unchecked=True))
        except ChainConflict:
            if self._has_new_blocks:  # they may be from the other history too
                self._segments.close()
                self._requested_index = 0
                self._begin()
            raise
        if values and self._key is not None:  # as in a catch-up: requested after their blocks, and stored before them
            store_skips(self._meta, source.inventory().skips, self._key, Position.after_stored(values[-1]).next_seq)
        self._append(values)
        return values

    def _linked(self, values: list[bytes]) -> list[bytes]:
        """The valid blocks up to the journal's next intact one, which must name the last. Raises PeerError."""
        following = self._damage.stretch_after(self.next_index)
        end_index = min(self._span.end_index or NO_LIMIT, following.blocks.start if following else NO_LIMIT)
        values = usable_blocks(values[: end_index - self.next_index], self.next_index, self._position)
        if values and following:
            end = Position.after_stored(values[-1])
            if end.index == following.start.index and end.hash != following.start.hash:
                raise ChainConflict(f"it has another history: its block {end.index} does not lead to this journal's")
        return values

    def _append(self, values: list[bytes]) -> None:
        if values:
            self._segments.append(values)
            blocks = range(self.next_index, self.next_index + len(values))
            is_new = self._damage.stretch_at(blocks.start) is None
            self._has_new_blocks |= is_new
            self.repaired_blocks += len(blocks) if is_new else self._damage.count_unreadable(blocks)
            self._position = Position.after_stored(values[-1])
            self.next_index += len(values)

    def use_snapshot(self, source: Source | None) -> None:
        assert self._key is not None, "a running member keeps its history"
        if source is not None:
            self.snapshot, _, _ = copy_snapshot(source, self._meta, self._key, self.next_index)
        elif (newest := max(loadable_snapshots(self._folder, log), default=0)) >= self.next_index:
            self.snapshot = newest
        else:
            raise NotSupplied(f"it has no valid snapshot after block {self.next_index}")

    def close(self) -> None:
        """Delete what was not installed."""
        self._segments.close()
        self._own.close()
