"""Builds a journal's statement: the description that a seal signs."""

import hashlib
import struct
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

from seriatim._core.seal import MerkleTree
from seriatim.dataset._search import find_end
from seriatim.dataset.seal.keys import PublicKey
from seriatim.dataset.seal.statement import Statement, parts
from seriatim.errors import ConfigError, SnapshotRefused
from seriatim.journal import HistoryTruncated, JournalDamaged, JournalReader, Meta
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.format.run import Run
from seriatim.journal.storage.lock import preventing_truncation
from seriatim.schemas.ir import without_descriptions
from seriatim.sequencer.recovery.overrides import authenticated_skips
from seriatim.sequencer.recovery.snapshot_file import load_snapshot


def describe_journal(
    folder: Path,
    signer: PublicKey,
    now: datetime,
    key: bytes = b"",
    on_progress: Callable[[int], object] = lambda _: None,
) -> Statement:
    """Build the statement for all blocks committed so far. The journal may be live. `key` authenticates its
    overrides, and `on_progress(seq)` is called along the way.

    Raises `ConfigError` if the journal is empty. May also raise `JournalError` or `OverrideRefused`.
    """
    with JournalReader(folder) as reader, preventing_truncation(folder):
        reader.check_complete()
        blocks = range(first_index(reader), find_end(reader).index + 1)
        if not blocks:
            raise ConfigError(f"there is no message in {folder} yet, and so nothing to seal")
        snapshot = None if blocks.start == 1 else _first_snapshot(reader, key)
        first_seq = next_seq = next(runs_of(reader, blocks)).first_seq

        def tracked(runs: Iterable[Run]) -> Iterator[Run]:
            nonlocal next_seq
            for run in runs:
                yield run
                on_progress((next_seq := run.end.next_seq) - 1)

        roots = [merkle_root(tracked(runs_of(reader, part))) for part in parts(blocks)]
        return Statement(
            journal_id=reader.meta.cluster_id.hex(),
            blocks=blocks,
            seqs=range(first_seq, next_seq),
            part_roots=tuple(roots),
            schemas=schema_hashes(reader.meta),
            skips={skip.seq: skip.crc for skip in authenticated_skips(reader.meta, key) if skip.seq < next_seq},
            snapshot=snapshot,
            sealed_at=f"{now.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}",
            key_fingerprint=signer.fingerprint,
        )


def first_index(reader: JournalReader) -> int:
    """The index of the first block that all readers see: some ignore segments that a truncation has yet to remove."""
    return max(reader.first_index, reader.meta.first_segment)


def runs_of(reader: JournalReader, blocks: range) -> Iterator[Run]:
    """Read the blocks with these indices. Raises `JournalError`."""
    if reader.next_index != blocks.start:
        reader.seek(blocks.start)
    while reader.next_index < blocks.stop:
        if (run := reader.run(blocks[-1])) is None:
            raise JournalDamaged(f"block {reader.next_index} is missing from {reader.folder}", None, reader.next_index)
        yield run


def merkle_root(runs: Iterable[Run]) -> str:
    tree = MerkleTree()
    for run in runs:
        tree.add_blocks(run.data)
    return tree.root().hex()


def schema_hashes(meta: Meta) -> dict[int, str]:
    """The hash of each stored schema. Descriptions are left out, because they may differ between members."""

    def digest(ir: bytes) -> str:
        try:
            return hashlib.sha256(b"".join(without_descriptions(ir))).hexdigest()
        except struct.error:  # not an IR
            return hashlib.sha256(ir).hexdigest()

    return {version: digest(ir) for version, ir in meta.schemas().items()}


def file_hash(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _first_snapshot(reader: JournalReader, key: bytes) -> tuple[int, str]:
    """The last block and the hash of the oldest snapshot from which the sealed blocks can be replayed."""
    first = first_index(reader)
    for index in scan(reader.folder).snapshots:
        path = snapshot_path(reader.folder, index)
        with suppress(SnapshotRefused, FileNotFoundError):
            if index >= first - 1:
                load_snapshot(path, reader, key).close()
                return index, file_hash(path)
    raise HistoryTruncated(
        f"the journal in {reader.folder} begins with block {first}, without a valid snapshot of the earlier state: "
        "seal its archive or a backup",
        first,
    )
