"""Sets the end of a log aside before a rebuild. Those records are never deleted, because they may hold events that
the journal has lost.
"""

import itertools
import os
import shutil
from pathlib import Path

from seriatim._common.atomic_files import sync_folder
from seriatim.journal.format.layout import lock_path, segment_path
from seriatim.journal.storage.claims import lower_claims
from seriatim.journal.system.permissions import FOLDER_MODE
from seriatim.recorder.event_log.layout import META_NAME, SEQ_MAX, segments
from seriatim.recorder.event_log.segment_file import copy_part, record_header


def set_aside(folder: Path, seq: int) -> Path | None:
    """Move the record that covers `seq`, and all later records, into a new subdirectory that is readable as a log.
    Return its path, or None if nothing was moved. The caller holds the writer lock. Raises `JournalError`, OSError.
    """
    first_seqs = segments(folder)
    segment = max((first for first in first_seqs if first <= seq), default=seq)
    record = record_header(folder, segment, seq) if segment < seq else None
    cut_seq = record.first_seq if record is not None and seq < record.next_seq else seq
    is_split = record is not None and segment < cut_seq < record.next_seq
    paths = [segment_path(folder, first) for first in first_seqs if first >= cut_seq]
    if not paths and not is_split:
        return None
    target = _new_quarantine(folder)
    # Readers need the last remaining command to verify their position. If none remains, they need the whole new log.
    lower_claims(folder, max(cut_seq - 2, 0) if first_seqs[0] < cut_seq else 0)
    for path in reversed(paths):
        path.rename(target / path.name)
        lock_path(path).unlink(missing_ok=True)
    sync_folder(target)
    sync_folder(folder)
    if is_split:  # a crash between the two copies leaves the segment whole
        path = segment_path(folder, segment)
        copy_part(path, segment_path(target, cut_seq), cut_seq, SEQ_MAX)
        copy_part(path, path, 0, cut_seq)
    return target


def _new_quarantine(folder: Path) -> Path:
    candidates = (folder / f"set-aside-{number:04d}" for number in itertools.count(1))
    target = next(path for path in candidates if not path.exists())
    target.mkdir(FOLDER_MODE)
    shutil.copymode(folder, target)
    with open(shutil.copy(folder / META_NAME, target), "rb") as meta:
        os.fsync(meta.fileno())  # without it the records cannot be read after a power cut
    sync_folder(folder)
    return target
