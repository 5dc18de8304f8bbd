"""The `meta` environment: the journal's identity, this node's vote and the commit position.

    key                 value (little-endian)
    format              u32: version of the on-disk format
    cluster             16 bytes, random, the same on every node of a cluster
    node                u64, never 0: random, or a cluster member's id
    member              u64 1, only in a cluster member's journal
    standby             u64 1, only in a standby's journal, which is otherwise like a member's
    segment_bytes       u64: maximum segment size
    vote                u64 term, u64 node voted for (0 for none)
    membership          u64 each, ascending: the voters at the journal's creation; empty if the member joined later
    learners            u64 each, ascending: the learners at that time; only in a cluster member's journal
    commit              u64: the last log index known to be committed
    first               u64: first index of the oldest segment after truncation; that segment must exist
    newest              u64: first index of the most recently started segment; that segment must exist
    wal_bytes           u64: the size of the write-ahead log, which must exist; 0 or absent if none is expected
    tail                u64: equal to `newest` while an older release's writer has a tail, which must exist; else 0
    tail_bytes          u64: the size of that tail; 0 or absent if unknown
    created             u64: time of creation in ns since 1970; absent if made by a cluster or an older release
    backup              u64, only in copies: a node opens a new generation if the log ends at or before this index
    restored            u64: the last index after a restore or recovery that has opened its generation itself
    superseded          u64 1, once a single node has continued a log that holds a cluster's settings
    conversion          JSON: the progress of the last `cluster init --from` or `cluster recover`; usually absent
    unfit               UTF-8: the reason why this member must never rejoin; usually absent
    lost                three u64: a member's `LostBlocks` (`journal/src/rebuild.rs`); zeros or absent for none
    schema/NNNNN        the IR of that schema version, as written by sbe-tool
    skip/N              an operator's override for that seq (20 digits): u32 CRC-32C of its command frame, 32 bytes HMAC
    checksum            u32: CRC-32C of all other entries; from format 4 on, because older releases would not update it

Every write is a separate transaction and is durable on return, so a vote may be sent after `set_vote`.
"""

import os
import shutil
import struct
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple, Self

import lmdb

from seriatim.journal.errors import (
    JournalDamaged,
    JournalFailed,
    JournalFull,
    NotAJournal,
    SchemaMismatch,
    UnknownFormat,
)
from seriatim.journal.format.block import crc32c
from seriatim.journal.format.layout import (
    FORMAT_VERSION,
    META_NAME,
    NEWEST_FORMAT,
    WAL_FORMAT,
    check_not_half_replaced,
    scan,
    unfinished_path,
)
from seriatim.journal.storage.environment import Environment, create_environment, open_environment
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.preallocation import adopt, discard, write_zeros
from seriatim.journal.system.disk_space import remedy
from seriatim.journal.system.permissions import open_new
from seriatim.journal.system.write_back import write_back

MAP_BYTES = 4 << 20

_U32, _U64, _VOTE = struct.Struct("<I"), struct.Struct("<Q"), struct.Struct("<QQ")
_ANY_INDEX = (1 << 64) - 1
DEFAULT_CREATED_NS = 1_767_225_600 * 10**9  # 2026-01-01, before the first release
_MEMBER_KEYS = (b"member", b"standby", b"learners", b"unfit", b"lost", b"wal_bytes")
_LOST_BLOCKS = struct.Struct("<3Q")
_CHECKSUM = b"checksum"
_NOT_COPIED = (*_MEMBER_KEYS, b"conversion", b"restored", _CHECKSUM)
_INTEGER_KEYS = b"node member standby segment_bytes commit first newest wal_bytes tail tail_bytes created backup"
_INTEGER_KEYS += b" restored superseded"
_VALUE_BYTES = dict.fromkeys(_INTEGER_KEYS.split(), _U64.size) | {b"format": _U32.size, b"cluster": 16, b"vote": 16}
META_HINT = f"replace {META_NAME} with the one from a backup, then run `seriatim journal backup --salvage`"


@dataclass(frozen=True, slots=True)
class Vote:
    """The newest term that this node has seen, and the node it voted for in that term (0 for none)."""

    term: int = 0
    voted_for: int = 0


@dataclass(frozen=True, slots=True)
class Committed:
    """The readers' limit: block `index`, or the end of the log if `is_lower_bound`."""

    index: int
    is_lower_bound: bool
    """True if segments hold only committed blocks: on a single node, and from format 4 on."""


class LostBlocks(NamedTuple):
    """The bound on the blocks that a member may have acknowledged, but cannot read."""

    term: int = 0
    last_index: int = 0
    durable_index: int = 0

    def exceed(self, term: int, index: int) -> bool:
        """True unless a log that ends with this term and index holds or supersedes them."""
        return (self.term, self.last_index) > (term, index)


class Meta:
    """The open `meta` environment. Raises `NotAJournal`, `UnknownFormat` or `JournalDamaged` when opened."""

    def __init__(self, folder: Path) -> None:
        path = folder / META_NAME
        try:
            self._environment: Environment = open_environment(path)
        except (FileNotFoundError, NotADirectoryError):
            check_not_half_replaced(folder)
            hint = f". To save its segments, {META_HINT}" if folder.is_dir() and scan(folder).segments else ""
            raise NotAJournal(f"there is no journal in {folder}: it has no {META_NAME}{hint}") from None
        self.path = path
        try:
            self._check_entries()
            self._check_format()
        except BaseException:
            self.close()
            raise

    def _check_entries(self) -> None:
        """Read every page, so that LMDB never writes to a damaged tree."""
        try:
            problem = _problem_in(self.entries())
        except JournalDamaged as error:
            problem = error.detail
        if problem is not None:
            raise JournalDamaged(f"{problem}; {META_HINT}", self.path)

    def _check_format(self) -> None:
        if not FORMAT_VERSION <= (version := self.format_version) <= NEWEST_FORMAT:
            supported = f"{FORMAT_VERSION} to {NEWEST_FORMAT}"
            raise UnknownFormat(f"{self.path} has format {version}; this version of Seriatim reads {supported}")

    @property
    def format_version(self) -> int:
        return _U32.unpack(self._required(b"format"))[0]

    def raise_format(self, version: int) -> None:
        """Record that blocks may be stored in this format; call before storing the first. The version never
        decreases.
        """
        if version > self.format_version:
            self._put(b"format", _U32.pack(version))

    @property
    def cluster_id(self) -> bytes:
        return self._required(b"cluster")

    @property
    def node_id(self) -> int:
        return _U64.unpack(self._required(b"node"))[0]

    @property
    def segment_bytes(self) -> int:
        return _U64.unpack(self._required(b"segment_bytes"))[0]

    def set_segment_bytes(self, value: int) -> None:
        self._put(b"segment_bytes", _U64.pack(value))

    @property
    def vote(self) -> Vote:
        return Vote(*_VOTE.unpack(self._required(b"vote")))

    def set_vote(self, vote: Vote) -> None:
        self._put(b"vote", _VOTE.pack(vote.term, vote.voted_for))

    @property
    def membership(self) -> tuple[int, ...]:
        return _nodes(self._required(b"membership"))

    @property
    def learners(self) -> tuple[int, ...]:
        return _nodes(self._get(b"learners") or b"")

    def set_membership(self, nodes: tuple[int, ...]) -> None:
        self._put(b"membership", _pack_nodes(nodes))

    @property
    def is_member(self) -> bool:
        """True for the journal of a cluster member."""
        return bool(self._optional(b"member", 0))

    @property
    def is_standby(self) -> bool:
        """True for the journal of a cluster's standby. `is_member` is true too."""
        return bool(self._optional(b"standby", 0))

    def mark_standby(self) -> None:
        self._put(b"standby", _U64.pack(1))

    @property
    def unfit_reason(self) -> str | None:
        """The reason why this cluster member must never rejoin, if one was found."""
        reason = self._get(b"unfit")
        return None if reason is None else reason.decode()

    def mark_unfit(self, reason: str) -> None:
        self._put(b"unfit", reason.encode())

    @property
    def lost_blocks(self) -> LostBlocks:
        return LostBlocks(*_LOST_BLOCKS.unpack(self._get(b"lost") or bytes(_LOST_BLOCKS.size)))

    def set_lost_blocks(self, lost: LostBlocks) -> None:
        self._put(b"lost", _LOST_BLOCKS.pack(*lost))

    @property
    def conversion_note(self) -> bytes | None:
        """The note of the last `become_member` or `become_backup`."""
        return self._get(b"conversion")

    def become_member(
        self, member_id: int, learners: Collection[int], wal_bytes: int, skips: Mapping[int, bytes], note: bytes
    ) -> None:
        """Turn a single node into a cluster's only voter. Its write-ahead log must already exist."""
        entries = {b"member": _U64.pack(1), b"learners": _pack_nodes(learners), b"wal_bytes": _U64.pack(wal_bytes)}
        entries |= {b"format": _U32.pack(max(self.format_version, WAL_FORMAT)), b"conversion": note}
        entries |= {_skip_key(seq): override for seq, override in skips.items()}
        self._put_all(entries | _identity(member_id, [member_id]), removing=[b"backup", b"superseded"])

    def become_backup(self, last_seq: int, note: bytes) -> None:
        """Turn a journal whose blocks are all in segments into a backup, as `copy_meta` describes it."""
        node_id = _random_node_id(os.urandom)
        lost_skips = [_skip_key(seq) for seq in self.skips() if seq > last_seq]
        entries = {b"backup": _U64.pack(_ANY_INDEX), b"conversion": note}
        self._put_all(entries | _identity(node_id, [node_id]), removing=[*_MEMBER_KEYS, *lost_skips])

    @property
    def created_ns(self) -> int:
        """The journal's creation time, from which generation numbers are derived. Copies inherit it."""
        return self._optional(b"created", DEFAULT_CREATED_NS)

    def adopt_origin(self, created_ns: int, schemas: Mapping[int, bytes]) -> None:
        """Adopt the creation time and the schemas of the journal that this one is about to copy."""
        for version, ir in schemas.items():
            self.add_schema(version, ir)
        if created_ns != self.created_ns:
            self._put(b"created", _U64.pack(created_ns))

    def is_backup(self, last_index: int) -> bool:
        """True if the journal, which ends with block `last_index`, is a backup that no node has appended to yet."""
        limit = self._optional(b"backup", -1)
        return last_index <= limit

    def end_backup(self, last_index: int) -> None:
        """Record that the journal remains a backup until the block after `last_index` is appended."""
        self._put(b"backup", _U64.pack(last_index))

    @property
    def was_backup(self) -> bool:
        """True if this single node's journal is a backup, or has begun as one."""
        return self._get(b"backup") is not None

    def is_newly_restored(self, last_index: int) -> bool:
        """True if no venue has run on the journal, which ends with block `last_index`, since a restore or recovery."""
        return self.is_backup(last_index) or last_index == self._optional(b"restored", -1)

    def set_restored(self, last_index: int) -> None:
        self._put(b"restored", _U64.pack(last_index))

    @property
    def has_superseded_settings(self) -> bool:
        """True if a single node's files have replaced the settings that the log has from a cluster."""
        return self._get(b"superseded") is not None

    def supersede_settings(self) -> None:
        if not self.has_superseded_settings:
            self._put(b"superseded", _U64.pack(1))

    def committed(self) -> Committed:
        """The commit position and whether it limits readers."""
        commit, members = self._get(b"commit"), self._get(b"membership")
        if commit is None or members is None:
            raise JournalDamaged("the commit position is missing", self.path)
        return Committed(_U64.unpack(commit)[0], len(members) <= _U64.size or self.format_version >= WAL_FORMAT)

    def set_commit(self, index: int) -> None:
        self._put(b"commit", _U64.pack(index))

    @property
    def first_segment(self) -> int:
        """Index of the journal's first block: 1 unless it was truncated."""
        return self._optional(b"first", 1)

    def set_first_segment(self, first_index: int) -> None:
        self._put(b"first", _U64.pack(first_index))

    @property
    def newest_segment(self) -> int:
        """First index of the most recently started segment; 0 if there is none."""
        return self._optional(b"newest", 0)

    def set_newest_segment(self, first_index: int) -> None:
        self._put(b"newest", _U64.pack(first_index))

    @property
    def expects_tail(self) -> bool:
        """True if the last writer had a tail and has not closed. Releases without a tail do not maintain `tail`, but
        their writes and copies change the newest segment or the commit position.
        """
        return self.committed().index < self.newest_segment == self._optional(b"tail", 0)

    @property
    def tail_bytes(self) -> int:
        """Size of the expected tail; 0 if none is expected or its size was not recorded."""
        return self._optional(b"tail_bytes", 0) if self.expects_tail else 0

    def release_tail(self) -> None:
        """Record that the segments hold all of the tail's blocks. Call before removing the tail."""
        if self._optional(b"tail", 0):
            self._put(b"tail", _U64.pack(0))

    @property
    def wal_bytes(self) -> int:
        """Size of the write-ahead log; 0 if none is expected."""
        return self._optional(b"wal_bytes", 0)

    def set_wal_bytes(self, size_bytes: int) -> None:
        """Record a new write-ahead log's size before writing its first block. Record 0 before removing the log."""
        if size_bytes != self.wal_bytes:
            self._put(b"wal_bytes", _U64.pack(size_bytes))

    def schemas(self) -> dict[int, bytes]:
        """The IR of every schema version that frames of this journal may have."""
        return self._numbered_entries(b"schema/")

    @property
    def revision(self) -> int:
        """A number that rises with each change by any process. Reading it takes no lock or reader slot."""
        return self._environment.handle.info()["last_txnid"]

    def skips(self) -> dict[int, bytes]:
        """Operators' overrides by seq; `seriatim.sequencer.recovery.overrides` decodes and authenticates them."""
        return self._numbered_entries(b"skip/")

    def put_skip(self, seq: int, override: bytes) -> None:
        self._put(_skip_key(seq), override)

    def _numbered_entries(self, prefix: bytes) -> dict[int, bytes]:
        """The entries whose key is a prefix and a number, ascending."""
        with self._environment.pages() as pages:
            entries = pages.entries(prefix, _ANY_INDEX)
        return {int(key[len(prefix) :]): value for key, value in entries if key.startswith(prefix)}

    def entries(self) -> dict[bytes, bytes]:
        """All keys and values."""
        with self._environment.pages() as pages:
            return dict(pages.entries(b"", _ANY_INDEX))

    def _get(self, key: bytes) -> bytes | None:
        with self._environment.pages() as pages:
            return dict(pages.entries(key, 1)).get(key)

    def add_schema(self, version: int, ir: bytes) -> None:
        """Store a schema version's IR. Raises `SchemaMismatch` if a different IR is stored for that version."""
        # Imported here so that a reader starts without the codecs.
        from seriatim.schemas.ir import is_same_schema  # noqa: PLC0415

        stored_ir = self.schemas().get(version)
        if stored_ir is None:
            self._put(_schema_key(version), ir)
        elif not is_same_schema(stored_ir, ir):
            raise SchemaMismatch(
                f"{self.path.parent} was written with a different schema of version {version}; "
                "raise the schema's version, or start a new journal"
            )

    def _optional(self, key: bytes, default: int) -> int:
        """An integer entry that older releases did not write."""
        value = self._get(key)
        return _U64.unpack(value)[0] if value is not None else default

    def _required(self, key: bytes) -> bytes:
        value = self._get(key)
        if value is None:
            raise JournalDamaged(f"the entry {key.decode()!r} is missing", self.path)
        return value

    def _put(self, key: bytes, value: bytes) -> None:
        self._put_all({key: value})

    def _put_all(self, entries: dict[bytes, bytes], removing: Collection[bytes] = ()) -> None:
        name = next(iter(entries)).decode()
        try:
            with self._environment.writing(sum(map(len, entries.values()))) as transaction:
                is_intact = _has_valid_checksum(_entries_in(transaction))
                for key, value in entries.items():
                    transaction.put(key, value)
                for key in removing:
                    transaction.delete(key)
                if is_intact:  # a new checksum would hide a bit that has flipped since the file was opened
                    _put_checksum(transaction)
        except OSError as error:
            problem = f"no space for {name!r} in {self.path}: {error.strerror}"
            raise JournalFull(f"{problem}; {remedy(error.errno or 0)}") from error
        except lmdb.Error as error:
            raise JournalFailed(f"cannot write {name!r} to {self.path}: {error}") from error

    def write_back(self) -> None:
        """Rewrite pages that a failed flush may have left only in the page cache. Raises OSError and `lmdb.Error`."""
        with self._environment.writing(0):  # keeps a truncation from committing meanwhile
            write_back(self.path)

    def close(self) -> None:
        self._environment.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def create_meta(
    folder: Path, *, randomness: Callable[[int], bytes], schema_version: int, schema_ir: bytes, segment_bytes: int
) -> None:
    """Create `meta.lmdb` for a new journal. `randomness(n)` returns n random bytes."""
    node_id = _random_node_id(randomness)
    entries = _new_entries(FORMAT_VERSION, randomness(16), segment_bytes, {schema_version: schema_ir})
    _write_meta(folder, entries | _identity(node_id, [node_id]) | {b"created": _U64.pack(time.time_ns())})


def create_member_meta(
    folder: Path,
    *,
    cluster_id: bytes,
    member_id: int,
    members: Collection[int],
    learners: Collection[int],
    schemas: Mapping[int, bytes],
    segment_bytes: int,
    wal_bytes: int,
) -> None:
    """Create `meta.lmdb` for the new journal of a cluster member. Its write-ahead log must already exist."""
    entries = _new_entries(WAL_FORMAT, cluster_id, segment_bytes, schemas) | _identity(member_id, members)
    entries[b"learners"] = _pack_nodes(learners)
    _write_meta(folder, entries | {b"member": _U64.pack(1), b"wal_bytes": _U64.pack(wal_bytes)})


def copy_meta(
    meta: Meta,
    target: Path,
    *,
    first_segment: int,
    newest_segment: int,
    committed_index: int,
    last_seq: int | None = None,
) -> None:
    """Create `meta.lmdb` for a copy of a journal with these segments and this commit position. The copy is a single
    node with an id of its own, so that it can never vote in the original's place, and it is marked as a backup.
    Skips after `last_seq` are left out, because a node refuses those.
    """
    overrides = {b"first": first_segment, b"newest": newest_segment, b"commit": committed_index, b"tail": 0}
    lost_skips = {_skip_key(seq) for seq in meta.skips() if last_seq is not None and seq > last_seq}
    left_out = {*_NOT_COPIED, *lost_skips}
    entries = {key: value for key, value in meta.entries().items() if key not in left_out}
    entries |= {key: _U64.pack(value) for key, value in overrides.items()} | {b"backup": _U64.pack(_ANY_INDEX)}
    node_id = _random_node_id(os.urandom)
    if (target / META_NAME).exists():
        with Meta(target) as target_meta:  # the copy may hold packed blocks where this journal has none
            entries[b"format"] = _U32.pack(max(target_meta.format_version, meta.format_version))
            node_id = target_meta.node_id if target_meta.node_id != meta.node_id else node_id
    _write_meta(target, entries | _identity(node_id, [node_id]))


def _new_entries(
    version: int, cluster_id: bytes, segment_bytes: int, schemas: Mapping[int, bytes]
) -> dict[bytes, bytes]:
    return {
        b"format": _U32.pack(version),
        b"cluster": cluster_id,
        b"segment_bytes": _U64.pack(segment_bytes),
        b"commit": _U64.pack(0),
        **{_schema_key(schema_version): ir for schema_version, ir in schemas.items()},
    }


def _identity(node_id: int, members: Collection[int]) -> dict[bytes, bytes]:
    return {b"node": _U64.pack(node_id), b"vote": _VOTE.pack(0, 0), b"membership": _pack_nodes(members)}


def _random_node_id(randomness: Callable[[int], bytes]) -> int:
    return _U64.unpack(randomness(8))[0] or 1


def _write_meta(folder: Path, entries: dict[bytes, bytes]) -> None:
    """Write `meta.lmdb` atomically and durably."""
    path = folder / META_NAME
    unfinished = unfinished_path(path)
    discard(unfinished)
    environment = create_environment(unfinished, MAP_BYTES)
    try:
        with environment.begin(write=True) as transaction:
            for key, value in entries.items():
                transaction.put(key, value)
            _put_checksum(transaction)
    finally:
        environment.close()
    # Allocate the full size now, so that a full disk cannot keep a node from voting.
    write_zeros(unfinished, used_bytes(unfinished), MAP_BYTES)
    adopt(unfinished, path)


def renew_meta(folder: Path) -> None:
    """Replace `meta.lmdb` with a copy that has an empty reader table, for a writer that finds the table full. Existing
    readers keep the old file. The caller holds the writer lock. Raises OSError.
    """
    path = folder / META_NAME
    unfinished = unfinished_path(path)
    discard(unfinished)
    with path.open("rb") as source, open(unfinished, "xb", opener=open_new) as copy:
        shutil.copyfileobj(source, copy)
        copy.flush()
        os.fsync(copy.fileno())
    adopt(unfinished, path)


def _put_checksum(transaction: Any) -> None:
    if _U32.unpack(transaction.get(b"format"))[0] >= WAL_FORMAT:
        transaction.put(_CHECKSUM, _checksum(_entries_in(transaction)))


def _entries_in(transaction: Any) -> dict[bytes, bytes]:
    with transaction.cursor() as cursor:
        return dict(cursor.iternext())


def _has_valid_checksum(entries: Mapping[bytes, bytes]) -> bool:
    return _CHECKSUM not in entries or entries[_CHECKSUM] == _checksum(entries)


def _checksum(entries: Mapping[bytes, bytes]) -> bytes:
    crc = 0
    for key, value in entries.items():
        if key != _CHECKSUM:
            crc = crc32c(crc32c(crc, _U32.pack(len(key)) + key + _U32.pack(len(value))), value)
    return _U32.pack(crc)


def _problem_in(entries: Mapping[bytes, bytes]) -> str | None:
    """Describe a checksum mismatch or a malformed entry; None if there is neither."""
    if not _has_valid_checksum(entries):
        return "the checksum of its entries does not match"
    for key, value in entries.items():
        _, slash, number = key.partition(b"/")
        has_partial_id = key in (b"membership", b"learners") and len(value) % _U64.size
        if len(value) != _VALUE_BYTES.get(key, len(value)) or has_partial_id or (slash and not number.isdigit()):
            return f"the entry {key.decode(errors='backslashreplace')!r} is corrupt"
    return None


def _skip_key(seq: int) -> bytes:
    return b"skip/%020d" % seq


def _schema_key(version: int) -> bytes:
    return b"schema/%05d" % version


def _pack_nodes(nodes: Collection[int]) -> bytes:
    return b"".join(map(_U64.pack, sorted(nodes)))


def _nodes(value: bytes) -> tuple[int, ...]:
    return tuple(node for (node,) in _U64.iter_unpack(value))
