"""The files in an event log's directory, and the keys in its segments.

    log.json                     the journal's cluster id and the row format
    services.json                the table of services, from logic version 9 on (see ../service_file.py)
    start-4711                   empty; names the first seq that truncation has kept, if the log was ever truncated
    00000000000000000001.lmdb    a segment: the records from that seq to the start of the next segment
    0000000000000….snapshot      a publisher's state after that block
    *.claim                      a reader's position, which holds back truncation (see claim.py)
    *.lmdb-lock, writer.lock     as in a journal
    00…1.lmdb.new, *.json.new    being created; garbage after a crash
    set-aside-0001/              segments that may not be rebuildable from the journal; readable as a separate log

In a segment, one unnamed LMDB database holds the records and their indexes:

    'm' bucket seq               an anchor that leads to 'p' entries
    'p' seq stream seq           a chunk of the message index of the commit that begins at the first seq
    'q' group seq                the requests of a group of seqs to which the record with that first seq has replies
    'r' seq                      a record, by its first seq
    's' session number           first seq of the record in which the session's commands begin with that number
    't' session event            first seq of the record in which the session's events begin with that event number
    'u' seq                      session and number of a command that no event in its record refers to
    'v' seq                      the users, session names and client order ids of the record with that first seq
    'w' seq                      the commands with gateway fields, of the record with that first seq
    'x' session event            a named session's checkpoint after that event
    'y' seq                      the venue's checkpoint after that seq
    'z' seq group                checksums of that seq's keys and index entries (see journal/io/src/derived.rs)
    '{' seq index                a chunk of the owners' statement entries, from that event on
    '|' seq                      the position of each owner's newest statement entry, as of that seq
    '}' seq session event        a chunk of the session index of the commit that begins at that seq

't', 'u' and 'w' exist from logic version 6 on, which introduced event numbers. From logic version 9 on the log has
format 2, in which 's' and 't' entries are anchors that lead to '}' entries, and messages are indexed.
"""

import json
import os
import re
import struct
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from seriatim._common.atomic_files import sync_folder
from seriatim.engine import EVENT
from seriatim.journal.errors import EventLogMismatch
from seriatim.journal.format.layout import LOG_META_NAME as META_NAME
from seriatim.journal.format.layout import (
    LOST_AND_FOUND,
    WRITER_LOCK_NAME,
    not_readable,
    scan,
    sync_parent,
    unfinished_path,
)
from seriatim.journal.system.permissions import file_mode, open_new
from seriatim.recorder.event_log.damage_report import report_damage

FIRST_FORMAT, FORMAT = 1, 2
"""A log has the first format until it gets an anchor, so that older releases can read it for as long as possible."""
START_PREFIX = "start-"
SERVICES_NAME = "services.json"

SEQ = struct.Struct(">Q")
SEQ_MAX = 2**64 - 1
BUCKETS, MESSAGE_CHUNKS, REQUESTS = b"m", b"p", b"q"
REQUEST_GROUP_SEQS = 128
RECORDS, SESSIONS, EVENTS, EVENTLESS, COMMANDS = b"r", b"s", b"t", b"u", b"w"
ATTRIBUTIONS, CHECKPOINTS, VENUE_CHECKPOINTS, CHECKSUMS = b"v", b"x", b"y", b"z"
STATEMENTS, STATEMENT_HEADS, SESSION_CHUNKS, LATER_KINDS = b"{", b"|", b"}", b"~"
"""Earlier releases ignore the kinds after `CHECKSUMS`, as this one does those from `LATER_KINDS` on."""
COMMAND = struct.Struct(">IQ")
"""The value of an `EVENTLESS` entry: session and command number."""
_UNFINISHED = re.compile(r"(\d{20}\.lmdb|\d{20}\.snapshot\.\d+|(log|services)\.json)\.new")
_LOG_FILE_NAME = re.compile(
    r"\d{20}\.lmdb(-lock|\.new-lock)?|\d{20}\.snapshot|(log|services)\.json|.+\.claim|(start|set-aside)-\d+"
)
_RECORD_KEY = struct.Struct(">cQ")
_SESSION_KEY = struct.Struct(">cIQ")
_REQUEST_KEY = struct.Struct(">cQQ")
_STATEMENT_KEY = struct.Struct(">cQI")


def record_key(first_seq: int) -> bytes:
    return _RECORD_KEY.pack(RECORDS, first_seq)


def session_key(session: int, number: int) -> bytes:
    return _SESSION_KEY.pack(SESSIONS, session, number)


def event_key(session: int, event: int) -> bytes:
    return _SESSION_KEY.pack(EVENTS, session, event)


def request_key(request_seq: int, record_seq: int) -> bytes:
    return _REQUEST_KEY.pack(REQUESTS, request_seq // REQUEST_GROUP_SEQS, record_seq)


def eventless_key(seq: int) -> bytes:
    return _RECORD_KEY.pack(EVENTLESS, seq)


def attribution_key(first_seq: int) -> bytes:
    return _RECORD_KEY.pack(ATTRIBUTIONS, first_seq)


def commands_key(first_seq: int) -> bytes:
    return _RECORD_KEY.pack(COMMANDS, first_seq)


def checkpoint_key(session: int, event: int) -> bytes:
    return _SESSION_KEY.pack(CHECKPOINTS, session, event)


def venue_checkpoint_key(seq: int) -> bytes:
    return _RECORD_KEY.pack(VENUE_CHECKPOINTS, seq)


def checksums_key(seq: int) -> bytes:
    return _RECORD_KEY.pack(CHECKSUMS, seq)


def statement_key(seq: int, index: int) -> bytes:
    return _STATEMENT_KEY.pack(STATEMENTS, seq, index)


def heads_key(seq: int) -> bytes:
    return _RECORD_KEY.pack(STATEMENT_HEADS, seq)


def seq_of(key: bytes) -> int:
    """The seq in an 'r', 'u', 'v', 'w' or 'y' key."""
    return int(_RECORD_KEY.unpack(key)[1])


def seq_of_entry(key: bytes, value: bytes) -> int:
    """The seq that an entry belongs to. If it is not in the key, the value begins with it."""
    return seq_of(key) if key[:1] in (RECORDS, EVENTLESS, ATTRIBUTIONS, COMMANDS) else int(SEQ.unpack_from(value)[0])


def entry_of(key: bytes, kind: bytes = SESSIONS) -> tuple[int, int] | None:
    """Session and number in a key of the index `kind`; None for any other key."""
    return _SESSION_KEY.unpack(key)[1:] if key[:1] == kind else None


def number_in(key: bytes) -> int:
    """The command number or event number in an 's' or 't' key."""
    return int.from_bytes(key[-SEQ.size :])


def is_anchor(key: bytes, value: bytes) -> bool:
    """True for an 'm' entry, and an 's' or 't' entry of format 2."""
    return key[:1] in (BUCKETS, SESSIONS, EVENTS) and len(value) == SEQ.size + 1


@dataclass(frozen=True, slots=True)
class LogContents:
    """The files of an event log's directory, by kind. A journal's spares and `running` marker count as foreign."""

    segments: list[int]
    unfinished: list[Path]
    foreign: list[Path]


def scan_log(folder: Path) -> LogContents:
    """Classify the files of a directory. Raises OSError."""
    names = sorted(os.listdir(folder))
    unfinished = [folder / name for name in names if _UNFINISHED.fullmatch(name)]
    known = {path.name for path in unfinished} | {WRITER_LOCK_NAME, LOST_AND_FOUND}
    foreign = [folder / name for name in names if name not in known and not _LOG_FILE_NAME.fullmatch(name)]
    return LogContents(segments(folder), unfinished, foreign)


def segments(folder: Path) -> list[int]:
    """The first seq of each segment, ascending."""
    return scan(folder).segments


def is_other_kind(meta: dict[str, object], row: np.dtype) -> bool:
    """True if `log.json` describes a different kind of log. Releases add or remove columns, but different kinds have no
    column in common.
    """
    columns = meta.get("row")
    return isinstance(columns, list) and set(map(str, columns)).isdisjoint(row.names or ())


def format_of(meta: dict[str, object] | None) -> int:
    """The format that `log.json` names; the first one if it names none that this release knows."""
    return FORMAT if meta is not None and meta.get("format") == FORMAT else FIRST_FORMAT


def describe(cluster_id: bytes, row: np.dtype = EVENT, version: int = FIRST_FORMAT) -> dict[str, object]:
    """The content of `log.json` for a log of these rows, derived from the journal with this cluster id."""
    # "reserved" is an event row's last byte, which the dtype treats as padding.
    columns = [*(row.names or ()), *(("reserved",) if row == EVENT else ())]
    return {"format": version, "cluster": cluster_id.hex(), "row_bytes": row.itemsize, "row": columns}


def row_bytes(folder: Path, default: int = EVENT.itemsize) -> int:
    """The row size according to the directory's `log.json`."""
    stored = (read_meta(folder) or {}).get("row_bytes")
    return stored if isinstance(stored, int) else default


def write_meta(folder: Path, cluster_id: bytes, row: np.dtype = EVENT, version: int = FIRST_FORMAT) -> None:
    """Write `log.json` durably."""
    sync_parent(folder)
    unfinished, mode = unfinished_path(folder / META_NAME), file_mode(folder)
    with open(unfinished, "w", opener=open_new) as file:
        os.fchmod(file.fileno(), mode)
        json.dump(describe(cluster_id, row, version), file)
        file.flush()
        os.fsync(file.fileno())
    unfinished.rename(folder / META_NAME)
    sync_folder(folder)


def write_start(folder: Path, first_seq: int) -> None:
    """Record durably that everything before `first_seq` was truncated on purpose. The seq goes in a file name, so
    that a log can be truncated on a full disk.
    """
    path = folder / f"{START_PREFIX}{first_seq}"
    for previous in start_markers(folder):
        previous.rename(path)
    path.touch(file_mode(folder))
    sync_folder(folder)


def read_start(folder: Path) -> int:
    """The seq with which the log should begin, according to `write_start`."""
    return max((int(path.name.removeprefix(START_PREFIX)) for path in start_markers(folder)), default=1)


def start_markers(folder: Path) -> list[Path]:
    """The file that `write_start` has created, if any."""
    return [folder / name for name in os.listdir(folder) if re.fullmatch(rf"{START_PREFIX}\d+", name)]


def read_meta(folder: Path) -> dict[str, object] | None:
    """The content of `log.json`; None if it is missing or malformed. Raises `NotReadable`."""
    try:
        meta = json.loads((folder / META_NAME).read_text())
    except PermissionError as error:
        raise not_readable(folder / META_NAME, folder) from error
    except (FileNotFoundError, NotADirectoryError, ValueError):
        return None
    return meta if isinstance(meta, dict) else None


def has_damaged_meta(folder: Path, cluster_id: bytes, row: np.dtype) -> bool:
    """True if `log.json` differs from this log's in a single byte, other than by naming a later format. No other
    journal or release is that similar.
    """
    meta = read_meta(folder)
    if meta is None or meta.get("format", 0) not in (0, FIRST_FORMAT, FORMAT):
        return False
    stored, expected = json.dumps(meta, ensure_ascii=False), json.dumps(describe(cluster_id, row, format_of(meta)))
    return len(stored) == len(expected) and sum(map(str.__ne__, stored, expected)) == 1


def checked_meta(folder: Path, service: str = "recorder") -> dict[str, object] | None:
    """Like `read_meta`, but raises `EventLogDamaged` if the file is malformed."""
    exists = os.path.isfile(folder / META_NAME)
    meta = read_meta(folder)
    if exists and not re.fullmatch("([0-9a-f]{2})*", str((meta or {}).get("cluster"))):
        raise report_damage(folder, f"{folder / META_NAME} is damaged", service)
    return meta


def check_readable(folder: Path, row: np.dtype = EVENT, service: str = "recorder") -> None:
    """Raise `EventLogMismatch` unless the directory holds a log with this row format, or `EventLogDamaged`."""
    meta = checked_meta(folder, service)
    if meta is not None and has_damaged_meta(folder, bytes.fromhex(str(meta["cluster"])), row):
        raise report_damage(folder, f"{folder / META_NAME} is damaged", service)
    if meta is None:
        raise EventLogMismatch(f"there is no event log in {folder}; `seriatim up DIR` keeps one in DIR/log")
    if is_other_kind(meta, row):
        raise EventLogMismatch(f"{folder} holds a log of another kind; open it with the matching reader")
    expected = describe(b"", row, format_of(meta))
    if any(meta.get(name) != expected[name] for name in ("format", "row_bytes", "row")):
        raise EventLogMismatch(f"the event log in {folder} is from another release; run this release's recorder on it")
