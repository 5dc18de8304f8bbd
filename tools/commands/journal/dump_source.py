"""The blocks that `seriatim journal dump` prints, from a journal that may be damaged."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from seriatim._common.log import Log
from seriatim.dataset.times import TIME_NS_MIN, Moment
from seriatim.journal import JournalDamaged, JournalReader
from seriatim.journal.format.run import Run
from seriatim.journal.storage.lock import is_locked
from seriatim.sequencer.replica import Replica

if TYPE_CHECKING:
    from seriatim.dataset.source import JournalRange


@dataclass(frozen=True, slots=True)
class DumpRange:
    """A part of a journal. The runs may begin before `seqs` and end after it."""

    seqs: range
    runs: Iterator[Run]
    end_seq: int | None
    """The journal's last seq, if that is known."""
    replica: Replica | None = None
    """A replica at the start of the runs, if events are wanted."""


@contextmanager
def intact(
    folder: Path, since: Moment | None, until: Moment | None, key: bytes, *, events: bool
) -> Iterator[DumpRange]:
    """Select a range without salvaging. Iterating its runs raises `JournalDamaged` at the first lost block."""
    source = _range(folder, since, until, key)
    stop, end_seq = source.last_seq + 1, source.end.next_seq - 1
    if events:
        with source.replay() as (replica, runs):
            yield DumpRange(range(max(source.first_seq, replica.state.seq + 1), stop), runs, end_seq, replica)
    else:
        yield DumpRange(range(source.first_seq, stop), source.runs(), end_seq)


@contextmanager
def salvaged(folder: Path, since: Moment | None, until: Moment | None) -> Iterator[DumpRange]:
    """Select all intact blocks of a range, and log the journal's gaps."""
    if isinstance(since, int | None) and isinstance(until, int | None) and not is_locked(folder):
        first_seq, last_seq = since or 1, TIME_NS_MIN if until is None else until  # every seq is below TIME_NS_MIN
    else:
        source = _range(folder, since, until)
        first_seq, last_seq = source.first_seq, source.last_seq
    with JournalReader(folder, salvage=True) as reader:
        for gap in reader.gaps:
            gap.report(Log("seriatim.journal"))
        if since is not None and first_seq > 1:
            reader.seek_seq(first_seq)
        yield DumpRange(range(first_seq, last_seq + 1), _runs_through(reader, last_seq), None)


def _range(folder: Path, since: Moment | None, until: Moment | None, key: bytes = b"") -> "JournalRange":
    from seriatim.dataset.source import JournalRange  # noqa: PLC0415 - loads the engine

    return JournalRange(folder, since, until, key=key, allow_gaps=True)


def _runs_through(reader: JournalReader, last_seq: int) -> Iterator[Run]:
    while (run := reader.run()) is not None and run.first_seq <= last_seq:
        yield run


def seq_after_damage(folder: Path, seq: int) -> int | None:
    """Scan from `seq` to the first damage, and return the next readable seq; None if there is none."""
    with JournalReader(folder) as reader:
        try:
            reader.seek_seq(seq)
            while reader.run() is not None:
                pass
        except JournalDamaged:
            return None if (position := reader.after_damage()) is None else position.next_seq
    return seq  # the damage that stopped the replay lies before `seq`
