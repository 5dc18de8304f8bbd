"""A journal as it would have been without one command: see `dataset/src/omission.rs`."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import chain

from seriatim._core.comparison import Omission
from seriatim.dataset.source import JournalRange
from seriatim.errors import InvalidMoment
from seriatim.journal.format.block import SBE_HEADER_BYTES, crc32c
from seriatim.journal.format.run import Run
from seriatim.recorder.follow.commands import Commands
from seriatim.schemas import Deposit, Logoff, SettleWithdrawal, Transfer, Withdraw
from seriatim.sequencer.recovery.snapshot_file import R
from seriatim.sequencer.replica import Replica, Skip

REFUSED_IF_ZERO = {
    Deposit: Deposit.amount,
    Withdraw: Withdraw.amount,
    Transfer: Transfer.amount,
    SettleWithdrawal: SettleWithdrawal.withdrawal,
}
"""For each kind of transfer, a field that is never valid as 0."""


class RangeWithOmission(JournalRange):
    """A range in which the command `seq` is rejected as `Skipped`, or refused if it is a transfer. Raises
    InvalidMoment unless a client sent that command to the engine.
    """

    def __init__(self, base: JournalRange, seq: int) -> None:
        vars(self).update(vars(base))
        self._base = base
        self._refusal: tuple[int, int, int] | None = None
        """For a transfer: its seq, and the offset and size of the field to set to 0."""
        self._skip, kind = _skip_of(base, seq)
        if (field := REFUSED_IF_ZERO.get(kind)) is not None:
            self._refusal = seq, SBE_HEADER_BYTES + field.offset, field.type.size

    def __str__(self) -> str:
        return f"{self._base} without seq {self._skip.seq}"

    def runs(self) -> Iterator[Run]:
        if self.first_seq <= self.last_seq:
            runs = self._base_range(min(self.first_seq, self._skip.seq)).runs()
            yield from (run for run in self._rewritten(runs) if run.end.next_seq > self.first_seq)

    @contextmanager
    def replay(self, from_seq: int | None = None, kind: type[R] = Replica) -> Iterator[tuple[R, Iterator[Run]]]:
        if from_seq is None:
            from_seq = self.first_seq if self.has_since else 0
        # Snapshots taken after the omitted command include its effects, so they cannot be used.
        with self._base_range(self.first_seq).replay(min(from_seq, self._skip.seq), kind) as (replica, original):
            replica.add_skips([] if self._refusal else [self._skip])
            runs = self._rewritten(original)
            for run in runs:
                if run.end.next_seq > from_seq:
                    runs = chain([run], runs)
                    break
                replica.apply(run.data)
            yield replica, runs

    def _base_range(self, first_seq: int) -> JournalRange:
        base = self._base.with_seqs(first_seq, self.last_seq)
        base.on_progress = self.on_progress
        return base

    def _rewritten(self, runs: Iterator[Run]) -> Iterator[Run]:
        omission = None
        for run in runs:
            if run.end.next_seq <= self._skip.seq:
                yield run
                continue
            omission = omission or self._omission()
            data = bytearray(run.data)
            yield replace(run, end=replace(run.end, hash=omission.rewrite(data)), data=memoryview(data).toreadonly())

    def _omission(self) -> Omission:
        start = self._base.with_seqs(self._skip.seq, self._skip.seq)
        with start.replay() as (original, _), start.replay() as (altered, _):
            altered.add_skips([] if self._refusal else [self._skip])
            return Omission(original.release(), altered.release(), self._refusal)


def _skip_of(source: JournalRange, seq: int) -> tuple[Skip, type]:
    """The override that skips a command, and the type of its message."""
    source.time_of(seq)  # raises if there is no such seq
    if seq > source.last_seq:
        raise InvalidMoment(f"leaving out seq {seq} changes nothing in a range that ends with seq {source.last_seq}")
    *_, run = source.with_seqs(seq, seq).runs()
    command = Commands.of(bytes(run.data), run.first_seq, seq + 1).after(seq - 1).objects()[0]
    if not (command.session and command.number) or isinstance(command.message, Logoff):
        raise InvalidMoment(
            f"seq {seq} is {type(command.message).__name__}; only an order, a cancel or another command for the "
            "engine can be left out. `seriatim journal order` shows the seqs of an order"
        )
    *_, block = run
    *_, frame = block.frames()
    return Skip(seq, crc32c(0, frame.body)), type(command.message)
