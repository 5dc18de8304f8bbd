"""`JournalRange`: a journal's blocks between two moments, and a replica positioned before them. Tables, states and
comparisons all read through it.

    source = JournalRange(folder, since="10:15", until=4711)
    with source.replay() as (replica, runs):
        for run in runs:
            replica.apply(run.data)
"""

import copy
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import tzinfo
from pathlib import Path
from typing import Self

from seriatim.auth.keys import strip_key
from seriatim.dataset._search import (
    block_at,
    block_with_frames,
    find_end,
    is_start_lost,
    last_seq_at,
    time_of_seq,
)
from seriatim.dataset._snapshots import SnapshotCache, nearest_replica, oldest_replica, oldest_state_index
from seriatim.dataset.times import (
    SECOND_NS,
    Moment,
    MomentLike,
    PartialTime,
    format_time,
    parse_moment,
    parse_zone,
    suggest_time,
)
from seriatim.errors import InvalidMoment, PositionGone, SnapshotRefused
from seriatim.journal import HistoryTruncated, JournalDamaged, JournalError, JournalReader, Position
from seriatim.journal.format.run import Run
from seriatim.journal.storage.bounds import journal_start
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.recovery.snapshot_file import R, load_snapshot
from seriatim.sequencer.replica import Replica

ProgressCallback = Callable[[int, int], None]
"""Receives the seq that a read has reached, and the seq at which it will end."""

AFTER_END_NS = 60 * SECOND_NS
"""A time this long after the last command still means the final state. A node logs a `Tick` every second, but imported
data ends with its last order.
"""


class JournalRange:
    """The commands of a journal from `since` to `until`, both inclusive. The journal may be live, truncated or an
    archive. Its end is fixed at construction, and no file stays open between reads, so reads may run concurrently in
    any threads.

    `key` authenticates skip overrides, and `zone` applies to times that name no zone. With `allow_gaps`, lost blocks
    raise only when a read reaches them.

    Raises InvalidMoment, PositionGone for a truncated moment, and `JournalError`. Reads also raise a replica's errors.
    """

    def __init__(
        self,
        folder: Path | str,
        since: MomentLike | None = None,
        until: MomentLike | None = None,
        *,
        key: bytes = b"",
        zone: tzinfo | str | None = None,
        allow_gaps: bool = False,
        on_progress: ProgressCallback | None = None,
    ) -> None:
        self.folder = Path(folder).expanduser()
        self._location = self.folder.absolute()
        self.key = strip_key(key)
        self.zone = None if zone is None else parse_zone(zone)
        self.on_progress = on_progress
        self._damaged_end: JournalDamaged | None = None
        with JournalReader(self.folder) as reader:
            if not allow_gaps:
                reader.check_complete()
            self.journal_id = reader.meta.cluster_id
            self.end = self._find_end(reader, allow_gaps=allow_gaps)
            """The end of the journal when it was opened."""
            self._is_truncated = reader.meta.first_segment > 1
            self._oldest_state_index = oldest_state_index(reader)
            first = block_with_frames(reader, reader.first_index, self.end.index)
            has_gap = self._is_truncated and is_start_lost(reader)
        self.start_ns = int(first.frame_table().time_ns[0]) if first else self.end.time_ns
        """The time of the journal's oldest command."""
        self.start_seq = (first.first_seq if first else self.end.next_seq) - has_gap if self._is_truncated else 1
        """The seq of the oldest command. If the oldest blocks are lost, the last lost seq, so that a read raises."""
        self.first_seq: int = self.start_seq
        self.last_seq: int = self.end.next_seq - 1
        """The range is empty if this is below `first_seq`."""
        self.has_since = self.has_until = self._ends_before_damage = False
        self._span_ns = self.start_ns, self.end.time_ns
        """The times between which a time of day is looked up."""
        self.since_ns: int | None = None
        self.until_ns: int | None = None
        """The bounds that were given as times."""
        self._narrow(since, until)

    def __str__(self) -> str:
        return str(self.folder)

    def _find_end(self, reader: JournalReader, *, allow_gaps: bool) -> Position:
        try:
            return find_end(reader)
        except JournalDamaged as error:
            if not allow_gaps:
                raise
            self._damaged_end = next((gap.error() for gap in reader.gaps if gap.end_index is None), error)
            return reader.last_intact()

    def between(self, since: MomentLike | None = None, until: MomentLike | None = None) -> Self:
        """The part of this range from `since` to `until`. Each bound may supply the other's missing day or zone."""
        part = copy.copy(self)
        part._narrow(since, until)
        return part

    def _narrow(self, since: MomentLike | None, until: MomentLike | None) -> None:
        start, stop = (None if value is None else parse_moment(value) for value in (since, until))
        if isinstance(start, PartialTime) and isinstance(stop, PartialTime):
            start, stop = start.completed_by(stop, self.zone), stop.completed_by(start, self.zone)
        start, stop = (each.in_zone(self.zone) if isinstance(each, PartialTime) else each for each in (start, stop))
        first_seq = self.first_seq if start is None else self._first_seq_since(start)
        last_seq = self.last_seq if stop is None else self._last_seq_until(stop)
        if start is not None and stop is not None and self._is_reversed(start, stop, first_seq - last_seq):
            raise InvalidMoment(f"the range is reversed: {start} is after {stop}")
        if start is not None and first_seq >= self.first_seq:
            self.since_ns = self._resolve(start)[0] if isinstance(start, PartialTime) else None
        if stop is not None and last_seq <= self.last_seq:
            self.until_ns = self._resolve(stop)[1] if isinstance(stop, PartialTime) else None
        self.first_seq, self.last_seq = max(self.first_seq, first_seq), min(self.last_seq, last_seq)
        self.has_since, self.has_until = self.has_since or start is not None, self.has_until or stop is not None
        if isinstance(stop, int) and stop < self.end.next_seq:  # unlike a time, a seq cannot mean a lost command
            self._ends_before_damage = True
        if (start, stop) != (None, None) and self.first_seq <= self.last_seq:
            with suppress(JournalDamaged):  # a read will report it
                self._span_ns = self.time_of(self.first_seq), self.time_of(self.last_seq)

    def _is_reversed(self, start: Moment, stop: Moment, seqs_apart: int) -> bool:
        if isinstance(start, PartialTime) and isinstance(stop, PartialTime):
            return self._resolve(start)[0] > self._resolve(stop)[1]
        return seqs_apart > 1

    def _first_seq_since(self, moment: Moment) -> int:
        if isinstance(moment, int):
            if moment > self.end.next_seq:
                raise self._damaged_end or self._no_such_seq(moment)
            if max(moment, 1) < self.start_seq:
                raise self._truncated(f"seq {moment}", self.start_seq)
            return moment
        time_ns = self._resolve(moment)[0]
        if time_ns > self.end.time_ns and moment.day is None:
            raise self._outside(moment, "after")
        if time_ns < self.start_ns and self._is_truncated:
            raise self._outside(moment, "before")
        return self._last_seq_at(time_ns - 1) + 1

    def _last_seq_until(self, moment: Moment) -> int:
        if isinstance(moment, int):
            if self._is_truncated and moment < self.start_seq - 1:
                raise self._truncated(f"seq {moment}", self.start_seq)
            if moment >= self.end.next_seq and suggest_time(moment, self.start_ns, self.end.time_ns):
                raise self._no_such_seq(moment)
            return moment
        time_ns = self._resolve(moment)[1]
        if time_ns < self.start_ns:
            raise self._outside(moment, "before")
        return self._last_seq_at(time_ns)

    def seq_at(self, moment: MomentLike) -> int:
        """The seq of the last command at or before a moment; a whole day means its end. The moment must be in the
        journal, but may be outside this range.
        """
        parsed = parse_moment(moment)
        if isinstance(parsed, PartialTime):
            parsed = parsed.in_zone(self.zone)
            if self._resolve(parsed)[0] > self.end.time_ns + AFTER_END_NS:
                raise self._outside(parsed, "after")
        elif parsed >= self.end.next_seq:
            raise self._damaged_end or self._no_such_seq(parsed)
        return self._last_seq_until(parsed)

    def time_of(self, seq: int) -> int:
        """The time of a command of the journal, in nanoseconds since 1970."""
        if not self.start_seq <= seq < self.end.next_seq:
            raise self._no_such_seq(seq)
        with self.reader() as reader:
            return time_of_seq(reader, seq)

    def _resolve(self, moment: PartialTime) -> tuple[int, int]:
        return moment.resolve(*self._span_ns)

    def _last_seq_at(self, time_ns: int) -> int:
        with self.reader() as reader:
            seq = last_seq_at(reader, min(time_ns, self.end.time_ns), self.end)
            if reader.meta.first_segment > 1 and self.start_seq <= seq < (start := journal_start(self._location)):
                raise self._truncated(format_time(time_ns), start)  # truncated since it was opened
            return seq

    def _no_such_seq(self, seq: int) -> InvalidMoment | PositionGone:
        if 0 < seq < self.start_seq:
            return self._truncated(f"seq {seq}", self.start_seq)
        problem = f"there is no seq {seq} in {self.folder}: its log ends with seq {self.end.next_seq - 1}"
        time = suggest_time(seq, self.start_ns, self.end.time_ns)
        return InvalidMoment(f"{problem}. If that is a time, write '{time}'" if time else problem)

    def _outside(self, moment: PartialTime, side: str) -> InvalidMoment | PositionGone:
        if self.end.next_seq == self.start_seq:
            return InvalidMoment(f"there is no command in {self.folder} yet")
        start, end = (format_time(time_ns, moment.zone) for time_ns in (self.start_ns, self.end.time_ns))
        problem = f"{moment} is {side} the journal in {self.folder}, which runs from {start} to {end}"
        if side == "before" and self._is_truncated:
            return PositionGone(f"{problem}; its archive may have what was truncated", self.start_seq)
        hint = "" if moment.zone else f". A time without a zone is in UTC; name another as in '{moment} New York'"
        return InvalidMoment(problem + hint)

    def _truncated(self, what: str, first_seq: int) -> PositionGone:
        advice = f"start at seq {first_seq}, or read its archive"
        return PositionGone(f"{what} is not available, because {self.folder} was truncated: {advice}", first_seq)

    @contextmanager
    def reader(self) -> Iterator[JournalReader]:
        """Open the journal again. Raises `JournalError` if it was replaced or restored in the meantime."""
        with JournalReader(self._location) as reader:
            try:
                if reader.meta.cluster_id != self.journal_id:
                    raise self._replaced()
                if self.end.index >= reader.first_index:
                    last = block_at(reader, self.end.index)
                    if last is None or last.hash() != self.end.hash:
                        raise self._replaced()
                yield reader
            except HistoryTruncated as error:
                raise PositionGone(str(error), journal_start(self._location)) from error

    def _replaced(self) -> JournalError:
        return JournalError(f"{self.folder} was replaced or restored since it was opened; open it again")

    def runs(self) -> Iterator[Run]:
        """The blocks of the range, without executing them.

        The first block may begin before `first_seq`: skip those commands. The last one is cut off after `last_seq`.
        """
        with self.reader() as reader:
            if self.first_seq <= self.last_seq:
                reader.seek_seq(self.first_seq)
            yield from self._runs(reader, self.first_seq, self.last_seq)

    @contextmanager
    def replay(self, from_seq: int | None = None, kind: type[R] = Replica) -> Iterator[tuple[R, Iterator[Run]]]:
        """Yield a replica, and the runs that take it to `last_seq`. The caller applies them.

        The replica is shortly before `from_seq`, by default `first_seq`: skip the effects of the commands up to there.
        If `from_seq` is 0, or there is no `since`, it is the oldest state that the journal has: an empty venue, or the
        oldest snapshot after a truncation.
        """
        if from_seq is None:
            from_seq = self.first_seq if self.has_since else 0
        with self.reader() as reader, self._replica_before(reader, min(from_seq, self.last_seq + 1), kind) as replica:
            if (seq := replica.state.seq) > self.last_seq:
                raise self._truncated(f"the state at seq {self.last_seq}", seq + 1)
            if from_seq == 0 and seq >= self.first_seq and oldest_state_index(reader) > self._oldest_state_index:
                problem = f"{self.folder} was truncated since it was opened, and now has results from seq {seq + 1} on"
                raise PositionGone(f"{problem}: open it again, or read its archive", seq + 1)
            yield replica, self._runs(reader, seq + 1, self.last_seq)

    def replica_at(self, seq: int, kind: type[R] = Replica) -> R:
        """A new replica that has executed exactly the commands up to `seq`, which is from `seq_at`. In the middle of a
        block it cannot continue the log, and its `header_hash` matches no stored block.
        """
        with self.with_seqs(seq + 1, seq).replay(kind=kind) as (replica, runs):
            for run in runs:
                replica.apply(run.data)
            return replica.detach()

    def replica_from(self, snapshot: Path, seq: int) -> Replica:
        """Like `replica_at`, but starting from a snapshot file. Raises SnapshotRefused if the snapshot is invalid or
        was taken after `seq`.
        """
        with self.reader() as reader, load_snapshot(snapshot, reader, self.key) as replica:
            if (start := replica.state.seq) > seq:
                raise SnapshotRefused(
                    f"{snapshot} was made after seq {start}, so it cannot give the state at seq {seq}"
                )
            for run in self.with_seqs(start + 1, seq)._runs(reader, start + 1, seq):
                replica.apply(run.data)
            return replica.detach()

    def with_seqs(self, first_seq: int, last_seq: int) -> Self:
        """Another range of the same journal, which need not be within this one. The seqs are not checked."""
        other = copy.copy(self)
        other.first_seq, other.last_seq, other.has_since, other.has_until = first_seq, last_seq, True, True
        return other

    def to_end(self) -> Self:
        """This range continued to the end of the journal."""
        other = copy.copy(self)
        other.last_seq = self.end.next_seq - 1
        return other

    def _replica_before(self, reader: JournalReader, seq: int, kind: type[R]) -> R:
        """A replica at the start of the block that holds `seq`, with the reader at that block."""
        if seq == 0:
            return self._oldest_replica(reader, kind)
        last_index = self.end.index
        if seq < self.end.next_seq:
            reader.seek_seq(seq)
            last_index = reader.next_index - 1
        cache = SnapshotCache(reader, kind if issubclass(kind, LedgerReplica) else Replica)
        replica = nearest_replica(reader, self.key, kind, last_index, cache)
        if replica is None:
            with self._oldest_replica(reader, kind) as oldest:
                raise self._truncated(f"the state after seq {seq - 1}", oldest.state.seq + 1)
        try:
            cache.start_at(replica)
            while (run := reader.run(last_index)) is not None:
                replica.apply(run.data)
                cache.offer(replica, run.end)
                self._report(run)
        except BaseException:
            replica.close()
            raise
        return replica

    def _oldest_replica(self, reader: JournalReader, kind: type[R]) -> R:
        if (replica := oldest_replica(reader, self.key, kind)) is None:
            wanted = "with positions" if issubclass(kind, LedgerReplica) else "that loads"
            raise PositionGone(f"{self.folder} was truncated, and has no snapshot {wanted}: read its archive", 0)
        return replica

    def _runs(self, reader: JournalReader, next_seq: int, last_seq: int) -> Iterator[Run]:
        while next_seq <= last_seq:
            run = reader.run(self.end.index)
            if run is None:
                raise JournalDamaged(f"{self.folder} lost the commands from seq {next_seq} on while being read")
            if run.end.index == self.end.index and run.end.hash != self.end.hash:
                raise self._replaced()
            next_seq = run.end.next_seq
            self._report(run)
            yield run.through(last_seq) if next_seq > last_seq + 1 else run
        ends_earlier = self._ends_before_damage or (self.has_until and last_seq < self.end.next_seq - 1)
        if self._damaged_end is not None and not ends_earlier:
            raise self._damaged_end

    def _report(self, run: Run) -> None:
        if self.on_progress is not None:
            self.on_progress(min(run.end.next_seq - 1, self.last_seq), self.last_seq)
