"""Reads and copies parts of one segment, of an event log or a public log."""

import os
from collections.abc import Iterator
from contextlib import suppress
from itertools import groupby, islice
from pathlib import Path

import lmdb

from seriatim._core.session_index import IndexWriter
from seriatim.journal.errors import JournalError, JournalFailed
from seriatim.journal.format.layout import segment_path, unfinished_path
from seriatim.journal.storage.environment import create_environment
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.preallocation import adopt, discard
from seriatim.recorder.event_log.entries import LAST_KEY, Entries, Entry, SegmentFile, scan_entries
from seriatim.recorder.event_log.layout import (
    FIRST_FORMAT,
    FORMAT,
    LATER_KINDS,
    MESSAGE_CHUNKS,
    RECORDS,
    REQUESTS,
    SEQ_MAX,
    SESSION_CHUNKS,
    is_anchor,
    record_key,
    row_bytes,
    segments,
    seq_of_entry,
)
from seriatim.recorder.event_log.record import RecordHeader, check_record

ENTRIES_PER_COMMIT = 256


def record_header(folder: Path, segment: int, seq: int = SEQ_MAX) -> RecordHeader | None:
    """The header of a segment's last record that begins at or before `seq`; None if there is none. Raises
    `JournalError`, OSError.
    """
    with SegmentFile(segment_path(folder, segment)) as file, file.reading() as stored:
        found = stored.last(RECORDS, record_key(seq))
    return None if found is None else check_record(memoryview(found[1]), row_bytes(folder))


def stored_format(folder: Path) -> int:
    """The format that a log's segments need. Damaged ones are skipped, because they will be set aside."""
    for first_seq in reversed(segments(folder)):
        with suppress(JournalError), SegmentFile(segment_path(folder, first_seq)) as file, file.reading() as stored:
            if stored.last(SESSION_CHUNKS, LATER_KINDS) is not None:
                return FORMAT
    return FIRST_FORMAT


def copy_part(source: Path, target: Path, first_seq: int, end_seq: int) -> None:
    """Durably replace `target`, which may be `source`, with the entries of `source` from `first_seq` up to `end_seq`,
    exclusive. Raises `JournalError`, OSError.
    """
    unfinished, size_bytes = unfinished_path(target), source.stat().st_size
    discard(unfinished)
    with SegmentFile(source) as file, file.reading() as stored:
        entries = (
            (key, value)
            for key, value in scan_entries(stored, b"", LAST_KEY)
            if first_seq <= seq_of_entry(key, value) < end_seq
            and not (key[:1] in (MESSAGE_CHUNKS, SESSION_CHUNKS) or is_anchor(key, value))
        )
        index = _session_index(stored, first_seq, end_seq)
        _write(unfinished, 2 * size_bytes, entries, index)
    with unfinished.open("r+b") as file:
        file.truncate(max(size_bytes, used_bytes(unfinished)))  # sparse; a writer's map is as large as the file
        os.fsync(file.fileno())
    adopt(unfinished, target)


def _session_index(stored: Entries, first_seq: int, end_seq: int) -> list[Entry]:
    """The chunks and anchors of a part. They cannot be copied, because it may begin or end within a commit."""
    writer, index = IndexWriter(), []
    for keys in (MESSAGE_CHUNKS, REQUESTS), (SESSION_CHUNKS, LATER_KINDS):
        for _, commit in groupby(scan_entries(stored, *keys), lambda entry: seq_of_entry(*entry)):
            index += writer.append_part(list(commit), (first_seq, end_seq))
    return index


def _write(path: Path, map_bytes: int, entries: Iterator[Entry], index: list[Entry]) -> None:
    try:
        handle = create_environment(path, map_bytes, sync=False)
        with handle:
            while batch := list(islice(entries, ENTRIES_PER_COMMIT)):
                with handle.begin(write=True) as transaction:
                    transaction.cursor().putmulti(batch, append=True)
        if index:
            os.truncate(path, map_bytes)
            with SegmentFile(path) as file:
                file.commit(index, sum(len(value) for _, value in index))
    except lmdb.Error as error:
        discard(path)
        raise JournalFailed(f"cannot write {path}: {error}; check the disk and its free space") from error
