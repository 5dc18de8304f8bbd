"""Stretches: ranges of valid blocks that the hash chain links. Damage divides a journal into several."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import Any, Protocol

from seriatim._core.blocks import frames_follow
from seriatim.journal.errors import JournalDamaged, OutOfOrder
from seriatim.journal.format.block import Block
from seriatim.journal.format.position import Position
from seriatim.journal.format.run import RUN_BYTES, Run

RECENT = 0
"""The `segment` of a stretch that is in the write-ahead log or the tail."""


class BlockSource(Protocol):
    """The read interface of `Segment`."""

    def read(self, index: int, end_index: int | None, bytes_max: int) -> Any: ...
    def get(self, index: int) -> Block | None: ...


@dataclass(frozen=True, slots=True)
class Stretch:
    """One or more consecutive valid blocks in one file."""

    segment: int
    """First index of the segment, or `RECENT`."""
    start: Position
    """The position before the first block."""
    after_first: Position
    """The position after the first block; it becomes `start` if that block is removed."""
    before_last: Position
    """The position before the last block; it becomes `end` if that block is removed."""
    end: Position
    """The position after the last block."""

    @property
    def blocks(self) -> range:
        return range(self.start.index + 1, self.end.index + 1)

    def is_followed_by(self, other: "Stretch") -> bool:
        """True if the first block of `other` continues this stretch."""
        end, start = self.end, other.start
        is_linked = (end.index, end.hash, end.next_seq) == (start.index, start.hash, start.next_seq)
        return is_linked and end.term <= start.term


def read_stretches(
    source: BlockSource, segment: int, blocks: range, on_damage: Callable[[int, str], None] = lambda *_: None
) -> list[Stretch]:
    """Check these blocks, which the source must hold. `on_damage(index, problem)` is called for each invalid block and
    each break of the chain, and for a damaged page, which ends the check.
    """
    stretches: list[Stretch] = []
    index, position = blocks.start, None
    while index < blocks.stop:
        try:
            run = _checked_run(source, range(index, blocks.stop), position)
        except OutOfOrder as error:
            on_damage(index, str(error))
            position = None
        except JournalDamaged as error:
            on_damage(index, error.detail)
            index, position = blocks.stop if error.index is None else index + 1, None
        else:
            first = run.block_at(0)
            if position is None:
                stretches.append(Stretch(segment, Position.before(first), Position.after(first), run.end, run.end))
            stretches[-1] = replace(stretches[-1], end=run.end)
            index, position = run.end.index + 1, run.end
    return [replace(stretch, before_last=Position.before(_block(source, stretch.end.index))) for stretch in stretches]


def _checked_run(source: BlockSource, blocks: range, position: Position | None) -> Run:
    """The next valid blocks. Raises `JournalDamaged` or `OutOfOrder` if there is none."""
    position = position or Position.before(_block(source, blocks.start))
    run = Run.check(source.read(blocks.start, blocks.stop, RUN_BYTES), position)
    if run is None:
        position.check_next(_block(source, blocks.start))
        raise JournalDamaged(f"block {blocks.start} changed while it was being read", None, blocks.start)
    if frames_follow(run.data):
        return run
    check_frames(run.block_at(0))
    valid_bytes = 0
    with suppress(JournalDamaged):
        for block in run:
            check_frames(block)
            valid_bytes += len(block)
    return Run.check(run.data[:valid_bytes], position) or run


def _block(source: BlockSource, index: int) -> Block:
    if (block := source.get(index)) is None:
        raise JournalDamaged(f"block {index} is missing", None, index)
    return block


def check_frames(block: Block) -> None:
    """Raise `JournalDamaged` unless the frames' seqs are consecutive and their times never decrease."""
    if frames_follow(block.data):  # the slower code below describes the fault
        return
    table = block.frame_table()
    if len(table.seq) == 0:
        return
    if table.seq[0] != block.first_seq or (table.seq[1:] - table.seq[:-1] != 1).any():
        raise JournalDamaged(
            f"block {block.index}: its frames are not numbered from {block.first_seq} on", None, block.index
        )
    if (table.time_ns[1:] < table.time_ns[:-1]).any() or table.time_ns[-1] != block.time_ns:
        raise JournalDamaged(f"block {block.index}: its frame timestamps go backwards", None, block.index)


def without_contradictions(stretches: Sequence[Stretch]) -> list[Stretch]:
    """Remove valid blocks around a break in the hash chain, because they may belong to another log.

    A chain with a break at both ends is removed whole. So is a single stretch that conflicts with a chain in another
    file. Otherwise either of the two blocks at the break may be the foreign one, and both are removed.
    """
    chains = list(_chains(stretches))
    breaks = [False, *(_is_break(chain[-1], following[0]) for chain, following in pairwise(chains)), False]
    kept: list[list[Stretch]] = []
    for slot, chain in enumerate(chains):
        if breaks[slot] and breaks[slot + 1]:
            continue
        if not (kept and _is_break(kept[-1][-1], chain[0])):
            kept.append(chain)
        elif chain[0].segment == kept[-1][-1].segment or min(len(chain), len(kept[-1])) > 1:
            last, first = kept[-1][-1], chain[0]
            kept[-1][-1] = replace(last, end=last.before_last)
            kept.append([replace(first, start=first.after_first), *chain[1:]])
        elif len(chain) > 1:
            kept[-1] = chain
    return [stretch for chain in kept for stretch in chain if stretch.blocks]


def _chains(stretches: Sequence[Stretch]) -> Iterator[list[Stretch]]:
    chain: list[Stretch] = []
    for stretch in stretches:
        if chain and not chain[-1].is_followed_by(stretch):
            yield chain
            chain = []
        chain.append(stretch)
    if chain:
        yield chain


def _is_break(stretch: Stretch, following: Stretch) -> bool:
    return stretch.end.index == following.start.index and not stretch.is_followed_by(following)
