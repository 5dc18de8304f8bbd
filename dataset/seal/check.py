"""Checks a journal against the statement of a seal. This needs no secret key."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from itertools import groupby
from pathlib import Path

from seriatim.dataset._search import find_end
from seriatim.dataset.seal.sealing import file_hash, first_index, merkle_root, runs_of, schema_hashes
from seriatim.dataset.seal.statement import Statement, parts
from seriatim.errors import SnapshotRefused
from seriatim.journal import JournalDamaged, JournalReader, Meta
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.journal.format.run import Run
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.lock import preventing_truncation
from seriatim.journal.storage.recent import NO_LIMIT
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.recovery.overrides import read_overrides
from seriatim.sequencer.recovery.snapshot_file import read_snapshot
from seriatim.sequencer.replica import Replica, Skip

CHANGED, DAMAGED = "differ from the sealed ones", "cannot be compared with the seal, because some are damaged"
TRUNCATED = (
    "cannot be compared with the seal, because some were truncated: specify the journal's archive with --archive"
)
ENDED = "cannot be compared with the seal, because the journal ends with block {}"


def check_statement(
    folder: Path,
    statement: Statement,
    archive: Path | None = None,
    on_progress: Callable[[int], object] = lambda _: None,
) -> list[str]:
    """The ways in which a journal differs from a statement. `archive` supplies the blocks before the journal's first.
    `on_progress(index)` is called along the way.

    Raises `JournalError` if the journal or the archive does not open, and the errors of a replay.
    """
    with ExitStack() as stack:
        readers = [stack.enter_context(JournalReader(path)) for path in (archive, folder) if path is not None]
        for reader in readers:
            stack.enter_context(preventing_truncation(reader.folder))
            if (journal_id := reader.meta.cluster_id.hex()) != statement.journal_id:
                return [f"the seal is for journal {statement.journal_id}, but {reader.folder} is journal {journal_id}"]
        check = _Check(readers, statement, on_progress)
        problems = [*check.block_problems(), *check.meta_problems(readers[-1].meta)]
        return problems or [*check.archive_problems(), *check.snapshot_problems()]


class _Check:
    """One comparison with a statement. `readers` holds the archive's reader, if any, then the journal's."""

    def __init__(
        self, readers: list[JournalReader], statement: Statement, on_progress: Callable[[int], object]
    ) -> None:
        self._readers, self._statement, self._on_progress = readers, statement, on_progress
        self._meta = readers[-1].meta
        self._first_indices = list(map(first_index, readers))
        self._skips = [Skip(seq, crc) for seq, crc in statement.skips.items()]
        self._last_index = NO_LIMIT
        with suppress(JournalDamaged):
            self._last_index = find_end(readers[-1]).index

    def _runs(self, blocks: range) -> Iterator[Run]:
        ends = [*self._first_indices[1:], NO_LIMIT]
        for reader, first, end in zip(self._readers, self._first_indices, ends, strict=True):
            if held := range(max(first, blocks.start), min(end, blocks.stop)):
                for run in runs_of(reader, held):
                    yield run
                    self._on_progress(run.end.index)

    def block_problems(self) -> Iterator[str]:
        sealed = zip(parts(self._statement.blocks), self._statement.part_roots, strict=True)
        results = [(part, self._part_problem(part, root)) for part, root in sealed]
        for problem, group in groupby(results, key=lambda result: result[1]):
            ranges = [part for part, _ in group]
            if problem is not None:
                yield f"blocks {ranges[0].start} to {ranges[-1][-1]} {problem}"

    def _part_problem(self, part: range, root: str) -> str | None:
        if part.start < min(self._first_indices):
            return TRUNCATED
        if part[-1] > self._last_index:
            return ENDED.format(self._last_index)
        try:
            return None if merkle_root(self._runs(part)) == root else CHANGED
        except JournalDamaged:
            return DAMAGED

    def archive_problems(self) -> Iterator[str]:
        """Compare the rest of the archive too, since an auditor reads the truncated history there."""
        if len(self._readers) == 1:
            return
        (archive, journal), sealed = self._readers, self._statement.blocks
        last = min(find_end(archive).index, self._last_index, sealed[-1])
        shared = range(max(*self._first_indices, sealed.start), last + 1)
        problems = list(self.meta_problems(archive.meta, end_seq=journal_end(archive.folder) + 1))
        if shared and merkle_root(runs_of(archive, shared)) != merkle_root(runs_of(journal, shared)):
            problems.insert(0, f"blocks {shared.start} to {shared[-1]} differ from the journal's")
        yield from (f"{archive.folder}: {problem}" for problem in problems)

    def meta_problems(self, meta: Meta, end_seq: int = NO_LIMIT) -> Iterator[str]:
        """Compare schemas and overrides with the sealed ones. A copy that ends at `end_seq` may lack later ones."""
        sealed, stored = self._statement.schemas, schema_hashes(meta)
        newest = max(sealed if end_seq >= self._statement.seqs.stop else sealed.keys() & stored.keys(), default=0)
        for version in sorted({*sealed, *stored}):
            if version <= newest and sealed.get(version) != stored.get(version):
                change = "differs from the sealed one" if version in stored else "is missing"
                yield f"schema version {version} {change if version in sealed else 'was added'}"
        skips, crcs = self._statement.skips, {override.seq: override.crc for override in read_overrides(meta)}
        for seq in sorted({*skips, *crcs}):
            if seq < min(end_seq, self._statement.seqs.stop) and skips.get(seq) != crcs.get(seq):
                change = "was added" if seq not in skips else "was changed" if seq in crcs else "was removed"
                yield f"the override that skips seq {seq} {change}"

    def snapshot_problems(self) -> Iterator[str]:
        """Replay the sealed blocks up to the last snapshot among them, since readers start from any snapshot."""
        indices = range(min(self._first_indices) - 1, self._statement.blocks.stop)
        folders = [reader.folder for reader in self._readers]
        found = [(index, snapshot_path(folder, index)) for folder in folders for index in scan(folder).snapshots]
        snapshots = sorted((index, path) for index, path in found if index in indices)
        if self._statement.snapshot is None:
            yield from self._replay_through(LedgerReplica(self._skips), snapshots)
            return
        start, digest = self._statement.snapshot
        sealed = next((path for index, path in snapshots if index == start and file_hash(path) == digest), None)
        if sealed is None or (replica := self._load(sealed)) is None:
            yield "the snapshot from which a replay of the sealed blocks starts is missing or was changed"
            return
        yield from self._replay_through(replica, [(index, path) for index, path in snapshots if index >= start])
        # This copy may begin earlier than the sealed one did, and readers then start there.
        earlier = [(index, path) for index, path in snapshots if index < start]
        loaded = filter(None, (self._load(path) for _, path in earlier))
        replica = LedgerReplica(self._skips) if indices.start == 0 else next(loaded, None)
        if replica is not None and list(self._replay_through(replica, [*earlier, (start, sealed)])):
            yield "the earlier blocks and snapshots do not produce the sealed snapshot"

    def _replay_through(self, replica: LedgerReplica, snapshots: list[tuple[int, Path]]) -> Iterator[str]:
        with replica:
            for index, path in snapshots:
                if (stored := self._load(path)) is None:
                    continue  # a snapshot that does not load cannot mislead a reader
                with stored:
                    for run in self._runs(range(replica.state.index + 1, index + 1)):
                        replica.apply(run.data)
                    if part := self._differing_part(stored, replica):
                        yield f"{path} does not hold the {part} that the sealed blocks produce"

    def _load(self, path: Path) -> LedgerReplica | None:
        with suppress(SnapshotRefused, FileNotFoundError):
            return LedgerReplica.load(read_snapshot(path), self._meta.cluster_id, self._skips)
        return None

    def _differing_part(self, stored: LedgerReplica, replayed: LedgerReplica) -> str | None:
        journal_id = self._meta.cluster_id
        if Replica.save(stored, journal_id) != Replica.save(replayed, journal_id):
            return "state"
        return "positions and fills" if stored.has_other_ledger_than(replayed) else None
