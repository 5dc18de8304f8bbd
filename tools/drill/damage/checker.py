"""Damages a journal at random, in the current directory, and checks every reader against the original."""

import json
import random
import shutil
import traceback
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path

from seriatim.journal import Block, JournalDamaged, JournalError, JournalReader, Meta, verify
from seriatim.journal.format.layout import META_NAME, WAL_FORMAT
from seriatim.journal.maintenance.salvage import SET_ASIDE_NAME
from seriatim.tools.drill.damage.commands import (
    DUMP,
    JOURNAL,
    ORIGINAL,
    READERS,
    SCRATCH,
    SEAL,
    SIGNING_KEY,
    SLOW_READERS,
    TOLERANT,
    Outcome,
    run_command,
)
from seriatim.tools.drill.damage.faults import Files, Model, damage
from seriatim.tools.drill.damage.originals import LAYOUTS, make_original, open_writer, write_files
from seriatim.tools.drill.damage.torn_end import without_torn_end

COMMANDS_PER_SEED, SEEDS_PER_SLOW_READER = 3, 30
FOLDER = Path(JOURNAL)


@dataclass(slots=True)
class Result:
    """The result of one seed."""

    layout: str = ""
    faults: list[str] = field(default_factory=list)
    is_found: bool = False
    is_like_torn_write: bool = False
    lost_blocks: int = 0
    salvaged_blocks: int = 0
    commands: int = 0
    failures: list[str] = field(default_factory=list)


def check_seed(seed: int, layouts: Sequence[str] = tuple(LAYOUTS)) -> Result:
    rng = random.Random(seed)
    layout = rng.choice(layouts)
    files, faults = damage(model_of(layout), rng)
    lines = rng.sample([*READERS, *TOLERANT], COMMANDS_PER_SEED)
    lines += SLOW_READERS if (seed + 1) % SEEDS_PER_SLOW_READER == 0 else ()
    return replace(check_files(layout, files, lines), faults=faults)


def check_files(layout: str, files: Files, lines: Sequence[str] = ()) -> Result:
    """Check the damaged files of a layout's journal, and run the command lines `lines` on them."""
    model = without_torn_end(model_of(layout), files)
    result = Result(layout, is_like_torn_write=model is not model_of(layout))
    expected = {line: _expected(model, line) for line in lines}
    try:
        result.failures.extend(_Check(model, files, result).failures(expected))
    except Exception:
        result.failures.append(f"crash: {traceback.format_exc(limit=-4)}")
    return result


@cache
def model_of(layout: str) -> Model:
    """The model of a layout's undamaged journal."""
    folder = Path(layout)
    model = Model(make_original(folder, LAYOUTS[layout]))
    shutil.rmtree(folder)
    return model


@cache
def _seal(model: Model) -> bytes:
    if not Path(SIGNING_KEY).exists():
        run_command(f"keygen --seal {SIGNING_KEY}")
    Path(SEAL).unlink(missing_ok=True)
    _replace_files(Path(ORIGINAL), model.original.files)
    run_command(f"journal seal {ORIGINAL} {SEAL} --signing-key {SIGNING_KEY}")
    return Path(SEAL).read_bytes()


@cache
def _expected(model: Model, line: str) -> Outcome:
    _replace_files(FOLDER, model.original.files)
    if (outcome := _run(model, line)).exit_code:
        raise AssertionError(f"`{line}` fails on the undamaged journal of {model.original.layout}")
    return outcome


def _run(model: Model, line: str) -> Outcome:
    _replace_files(Path(SCRATCH), {})
    if SIGNING_KEY in line:
        Path(SEAL).write_bytes(_seal(model))
    if ORIGINAL in line.split():
        _replace_files(Path(ORIGINAL), model.original.files)
    return run_command(line)


def _replace_files(folder: Path, files: Files) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    write_files(folder, files)


class _Check:
    def __init__(self, model: Model, files: Files, result: Result) -> None:
        self._model, self._files, self._result = model, files, result
        self._blocks, self._intact = model.original.blocks, model.intact(files)
        changed = [name for name, file in model.original.files.items() if files.get(name) != file]
        self._last_read = 0
        self._is_meta_changed = META_NAME in changed
        self._has_damaged_snapshot = any(name.endswith(".snapshot") for name in changed)

    def failures(self, expected: dict[str, Outcome]) -> Iterator[str]:
        _replace_files(FOLDER, self._files)
        report = _run(self._model, f"journal verify {JOURNAL} --json")
        self._result.is_found = report.exit_code != 0
        # Before format 4, `meta` has no checksum: a changed value in it may hide blocks, but must not invent any.
        is_exact = not self._is_meta_changed or self._model.original.layout.format_version >= WAL_FORMAT
        yield from self._check_reader(is_exact)
        for line, outcome in expected.items():
            yield from self._check_command(line, outcome, is_exact)
        if self._is_meta_changed and not (is_exact and _meta_opens()):  # restore `meta`, as the manual advises
            yield from self._check_unchanged()
            self._files[META_NAME] = self._model.original.files[META_NAME]
            _replace_files(FOLDER, self._files)
            report = _run(self._model, f"journal verify {JOURNAL} --json")
        yield from self._check_salvage(json.loads(report.output)["gaps"])
        yield from self._check_unchanged()
        with suppress(JournalError), open_writer(FOLDER) as writer:
            if writer.position.index != max(self._blocks):
                yield f"a node continues after block {writer.position.index}"

    def _check_reader(self, is_exact: bool) -> Iterator[str]:
        read: dict[int, bytes] = {}
        try:
            with JournalReader(FOLDER) as reader:
                prefix, has_raised = _read_with_restarts(reader, read)
        except JournalError:
            if not self._is_meta_changed:
                raise
            prefix, has_raised, is_exact = [], True, False
        self._last_read = max(prefix, default=0)
        yield from self._check_blocks_are_original("a reader", read)
        if has_raised and not self._result.is_found:
            yield "`verify` misses damage that stops a reader"
        if not is_exact:
            return
        before_damage = next((slot for slot, index in enumerate(self._blocks) if index not in self._intact), None)
        if prefix != list(self._blocks)[: len(prefix) if has_raised else None]:
            yield f"a reader skips blocks or ends silently after block {prefix[-1:]}"
        elif len(prefix) < len(list(self._blocks)[:before_damage]) and not self._may_stop_after(prefix):
            yield f"a reader stops before the damage, after block {prefix[-1:]}"

    def _may_stop_after(self, prefix: list[int]) -> bool:
        """True if `prefix` ends at a segment boundary. A reader raises after a damaged file, even with no loss."""
        return f"{(prefix[-1] + 1 if prefix else min(self._blocks)):020d}.lmdb" in self._model.original.files

    def _check_command(self, line: str, expected: Outcome, is_exact: bool) -> Iterator[str]:
        outcome = _run(self._model, line)
        self._result.commands += 1
        may_differ = not is_exact or (self._has_damaged_snapshot and self._model.original.layout.is_truncated)
        if line in TOLERANT or may_differ:
            return
        has_last = not self._last_read or f'"index": {self._last_read},' in outcome.output
        if line == DUMP and not (has_last and expected.output.startswith(outcome.output)):
            yield f"`{line}` does not print everything before the damage"
        if outcome.exit_code == 0 and outcome.output != expected.output:
            yield f"`{line}` succeeds with a wrong result"
        elif outcome.exit_code and not self._result.is_found:
            yield f"`verify` misses damage that stops `{line}`"

    def _check_salvage(self, gaps: list[dict[str, int | None]]) -> Iterator[str]:
        copy, saved = Path(SCRATCH, "salvaged"), {}
        outcome = _run(self._model, f"journal backup {JOURNAL} {copy} --salvage --json")
        for folder in (folder for folder in (copy, copy / SET_ASIDE_NAME) if (folder / META_NAME).exists()):
            with JournalReader(folder, salvage=folder != copy) as reader:
                saved |= {block.index: bytes(block.data) for block in reader}
        lost = set(self._blocks) - set(saved)
        self._result.salvaged_blocks, self._result.lost_blocks = len(saved), len(lost)
        yield from self._check_blocks_are_original("a salvage", saved)
        if left := sorted(self._intact & lost):
            yield f"a salvage leaves out the intact blocks {left}"
        listed = {index for index in self._blocks for gap in gaps if _covers(gap, index)}
        if listed != lost:
            yield f"`verify` reports incorrect gaps for blocks {sorted(listed ^ lost)}"
        if outcome.exit_code == 0 and (json.loads(outcome.output)["gaps"] != gaps or not verify(copy).is_intact):
            yield "a salvage and `verify` list different gaps, or the salvaged copy is damaged"
        if outcome.exit_code and 1 in saved:
            yield "a salvage fails although the first block is intact"

    def _check_blocks_are_original(self, reader_name: str, blocks: dict[int, bytes]) -> Iterator[str]:
        if wrong := [index for index, data in blocks.items() if self._blocks.get(index) != data]:
            yield f"{reader_name} returns the wrong blocks {wrong}"

    def _check_unchanged(self) -> Iterator[str]:
        found = {path.name: path for path in FOLDER.iterdir() if not path.name.endswith("lock")}
        for name in {*found, *self._files}:
            if name not in found or name not in self._files or not _has_content(found[name], *self._files[name]):
                yield f"a reader has changed {name}"


def _read_with_restarts(reader: JournalReader, read: dict[int, bytes]) -> tuple[list[int], bool]:
    """Add all readable blocks to `read`, resuming after each damaged range.

    Returns the block indices before the first error, and whether there was an error.
    """
    prefix, seq = None, 0
    while seq is not None:
        try:
            if seq:
                reader.seek_seq(seq)
            for block in reader:
                read[block.index] = bytes(block.data)
            break
        except JournalDamaged:
            if seq and not any(Block(data).first_seq == seq for data in read.values()):
                raise AssertionError(f"a reader cannot continue at seq {seq}") from None
            prefix, seq = list(read) if prefix is None else prefix, (after := reader.after_damage()) and after.next_seq
    return (list(read), False) if prefix is None else (prefix, True)


def _meta_opens() -> bool:
    with suppress(JournalError), Meta(FOLDER):
        return True
    return False


def _covers(gap: dict[str, int | None], index: int) -> bool:
    return (gap["first_index"] or 0) <= index <= (gap["last_index"] or index)


def _has_content(path: Path, content: bytes, size_bytes: int) -> bool:
    with path.open("rb") as file:
        return path.stat().st_size == size_bytes and file.read(len(content)) == content
