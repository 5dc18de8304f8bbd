"""Checks an event log record by record, in a child process because a corrupt page may crash the reader."""

import bisect
import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile
from threading import Timer

from seriatim._common.closeable import Closeable
from seriatim._common.spares import spare, start_process
from seriatim.engine import EVENT
from seriatim.journal.storage.lock import preventing_truncation
from seriatim.recorder.event_log.layout import segments

SEGMENT_TIMEOUT_S = 120.0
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
    while len(ends) < len(first_seqs) and not (ends and ends[-1].problem):
        ends += _examine_in_child(folder, first_seqs[len(ends) :], on_segment, row_bytes)
    return ends


@contextmanager
def spare_examiners(*folders: Path) -> Iterator[None]:
    """Fork a `spare` for the first `examine` of each log that has segments."""
    with ExitStack() as stack:
        for folder in folders:
            if os.path.isdir(folder) and os.access(folder, os.R_OK) and segments(folder):
                stack.enter_context(spare(WORKER_MODULE, stdout=subprocess.PIPE, text=True))
        yield


def _examine_in_child(
    folder: Path, first_seqs: list[int], on_segment: Callable[[int], None], row_bytes: int
) -> list[SegmentEnd]:
    """Run one child. Return at least one result; the last has a problem if the child did not finish."""
    ends: list[SegmentEnd] = []
    with start_process(_command(folder, first_seqs, row_bytes), stdout=subprocess.PIPE, text=True) as child:
        assert child.stdout is not None
        try:
            timer = _start_kill_timer(child)
            for line in child.stdout:
                timer.cancel()
                ends.append(SegmentEnd(**json.loads(line)))
                on_segment(ends[-1].next_seq)
                timer = _start_kill_timer(child)
            timer.cancel()
        except BaseException:
            child.kill()
            raise
    if len(ends) < len(first_seqs) and not (ends and ends[-1].problem):
        ends.append(_crashed(first_seqs[len(ends)], child.returncode))
    return ends


class Examination(Closeable):
    """Examines the segments before the one that holds `until_seq`, in the background, and prevents their truncation
    meanwhile. A context manager.
    """

    def __init__(self, folder: Path, until_seq: int, *, row_bytes: int = EVENT.itemsize) -> None:
        first_seqs = segments(folder)
        self._first_seqs = first_seqs[: max(bisect.bisect_right(first_seqs, until_seq) - 1, 0)]
        self._output = TemporaryFile("w+")  # noqa: SIM115 - closed by `close`
        self._child: subprocess.Popen[bytes] | None = None
        self._lock = ExitStack()
        if self._first_seqs:
            self._lock.enter_context(preventing_truncation(folder))
            self._child = subprocess.Popen(_command(folder, self._first_seqs, row_bytes), stdout=self._output)
            os.setpriority(os.PRIO_PROCESS, self._child.pid, NICENESS)

    def poll(self) -> SegmentEnd | None:
        """Return the first corrupt segment, if any, on the first call after the examination ends. Never blocks."""
        if self._child is None or self._child.poll() is None:
            return None
        exit_code, self._child = self._child.returncode, None
        self._lock.close()
        self._output.seek(0)
        ends = [SegmentEnd(**json.loads(line)) for line in self._output if line.endswith("\n")]
        if ends and ends[-1].problem:
            return ends[-1]
        return _crashed(self._first_seqs[len(ends)], exit_code) if len(ends) < len(self._first_seqs) else None

    def close(self) -> None:
        """Stop the examination, finished or not."""
        if self._child is not None:
            self._child.kill()
            self._child.wait()
            self._child = None
        self._lock.close()
        self._output.close()


def _command(folder: Path, first_seqs: list[int], row_bytes: int) -> list[str]:
    return [sys.executable, "-m", WORKER_MODULE, str(folder), str(row_bytes), *map(str, first_seqs)]


def _crashed(first_seq: int, exit_code: int) -> SegmentEnd:
    return SegmentEnd(first_seq, f"the process reading it exited with code {exit_code}")


def _start_kill_timer(child: "subprocess.Popen[str]") -> Timer:
    timer = Timer(SEGMENT_TIMEOUT_S, child.kill)
    timer.daemon = True
    timer.start()
    return timer
