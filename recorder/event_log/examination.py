"""Checks an event log record by record, at once or in the background."""

import bisect
import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile

from seriatim._common.closeable import Closeable
from seriatim.engine import EVENT
from seriatim.journal.errors import EventLogDamaged, JournalError
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.lock import preventing_truncation
from seriatim.recorder.event_log.checkpoints import payload_of
from seriatim.recorder.event_log.entries import SegmentFile, scan_entries
from seriatim.recorder.event_log.layout import (
    ATTRIBUTIONS,
    CHECKPOINTS,
    CHECKSUMS,
    LATER_KINDS,
    MESSAGE_CHUNKS,
    RECORDS,
    REQUESTS,
    SESSIONS,
    STATEMENTS,
    segments,
)
from seriatim.recorder.event_log.layout import row_bytes as stored_row_bytes
from seriatim.recorder.event_log.record import check_record
from seriatim.recorder.event_log.session_commands import unseal

CACHED_PAGES = 4_096
"""Enough for a segment's checksum entries, which are looked up in no order."""
WORKER_MODULE = "seriatim.recorder.event_log.examination_worker"
NICENESS = 10
"""Niceness of a background examination."""


@dataclass(frozen=True, slots=True)
class SegmentEnd:
    """The result of examining one segment: a problem, or where it ends. An empty segment ends at index 0."""

    first_seq: int
    problem: str | None = None
    index: int = 0
    """The index of the last block whose record the segment holds."""
    next_seq: int = 0
    """The seq after its last record. If the problem is a gap before the segment, the first seq that is missing."""
    state_hash: int = 0
    """The state hash after that block."""


def examine(
    folder: Path | str,
    on_segment: Callable[[int], None] = lambda _: None,
    *,
    from_seq: int = 1,
    to_seq: int | None = None,
    row_bytes: int = EVENT.itemsize,
) -> list[SegmentEnd]:
    """Check the segments that hold `from_seq` to `to_seq`, stopping after the first corrupt one. Problems are returned,
    not raised.

    `on_segment(next_seq)` is called after each segment. `row_bytes` is the row size to assume without a `log.json`.
    """
    folder = Path(folder)
    first_seqs, ends = segments(folder), []
    end = len(first_seqs) if to_seq is None else bisect.bisect_right(first_seqs, to_seq)
    first_seqs = first_seqs[max(bisect.bisect_right(first_seqs, from_seq) - 1, 0) : end]
    for result in examine_segments(folder, first_seqs, row_bytes):
        ends.append(result)
        on_segment(result.next_seq)
        if result.problem:
            break
    return ends


def examine_segments(folder: Path, first_seqs: list[int], row_bytes: int, end_seq: int = 0) -> Iterator[SegmentEnd]:
    """A result for each of these consecutive segments, and for each gap between them or before `end_seq`."""
    row_bytes = stored_row_bytes(folder, row_bytes)
    for first, following in zip(first_seqs, [*first_seqs[1:], end_seq], strict=False):
        try:
            end = _examine_segment(folder, first, row_bytes)
        except (JournalError, OSError) as error:
            end = SegmentEnd(first, str(error))
        yield end
        if not end.problem and (seq := end.next_seq or first) < following:
            yield SegmentEnd(following, f"the events of seq {seq} to {following - 1} are missing before it", 0, seq)


def _examine_segment(folder: Path, first_seq: int, row_bytes: int) -> SegmentEnd:
    end = SegmentEnd(first_seq)
    with SegmentFile(segment_path(folder, first_seq), CACHED_PAGES) as file, file.reading() as stored:
        for _, value in scan_entries(stored, RECORDS, SESSIONS):
            header = check_record(memoryview(value), row_bytes)
            if header.first_seq != (end.next_seq or first_seq):
                raise EventLogDamaged(f"the record of block {header.block} is out of sequence")
            end = SegmentEnd(first_seq, None, header.block, header.next_seq, header.state_hash)
        for key, value in scan_entries(stored, ATTRIBUTIONS, CHECKSUMS):
            (unseal if key < CHECKPOINTS else payload_of)(value)  # raises on a checksum mismatch
        for keys in (MESSAGE_CHUNKS, REQUESTS), (STATEMENTS, LATER_KINDS):
            for _, value in scan_entries(stored, *keys):
                payload_of(value)
        stored.check_entries()
        stored.check_allocation()
    return end


class Examination(Closeable):
    """Examines the segments before the one that holds `until_seq`, or all with None, in a child process of low
    priority, and prevents their truncation meanwhile. A context manager.
    """

    def __init__(self, folder: Path, until_seq: int | None, *, row_bytes: int = EVENT.itemsize) -> None:
        self._output = TemporaryFile("w+")  # noqa: SIM115 - closed by `close`
        self._child: subprocess.Popen[bytes] | None = None
        self._damaged: list[SegmentEnd] = []
        self._lock = ExitStack()
        with ExitStack() as lock:
            lock.enter_context(preventing_truncation(folder))
            seqs = segments(folder)
            seqs = [*seqs, 0] if until_seq is None else seqs[: bisect.bisect_right(seqs, until_seq)]
            if len(seqs) > 1:
                arguments = map(str, (folder, row_bytes, seqs[-1], *seqs[:-1]))
                self._child = subprocess.Popen(
                    [sys.executable, "-P", "-m", WORKER_MODULE, *arguments], stdout=self._output
                )
                os.setpriority(os.PRIO_PROCESS, self._child.pid, NICENESS)
                self._lock = lock.pop_all()

    @property
    def _is_running(self) -> bool:
        return self._child is not None

    def poll(self) -> SegmentEnd | None:
        """Once the examination has ended, return the next corrupt segment, if any. Never blocks."""
        if self._child is not None and self._child.poll() is not None:
            self._child = None
            self._lock.close()
            self._output.seek(0)
            self._damaged = [SegmentEnd(**json.loads(line)) for line in self._output if line.endswith("\n")]
        return self._damaged.pop(0) if self._damaged else None

    def close(self) -> None:
        """Stop the examination, finished or not."""
        if self._child is not None:
            self._child.kill()
            self._child.wait()
            self._child = None
        self._lock.close()
        self._output.close()
