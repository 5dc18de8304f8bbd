"""Compares a restored journal with the one that it replaces, which is often damaged."""

from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from seriatim.journal.errors import JournalError
from seriatim.journal.reader import JournalReader
from seriatim.journal.storage.bounds import journal_end


class Comparison(NamedTuple):
    """The state of the replaced journal, as far as it can be read."""

    last_seq: int | None = None
    has_diverged: bool = False
    """True if neither journal continues the other."""


def compare(folder: Path, replaced: Path) -> Comparison:
    """Compare the restored journal in `folder` with `replaced`. A failure to read `replaced` is not an error."""
    with suppress(JournalError, OSError):
        return _compare(folder, replaced)
    return Comparison()


def _compare(folder: Path, replaced: Path) -> Comparison:
    last_seq = journal_end(replaced)
    with suppress(JournalError):
        if seq := min(last_seq, journal_end(folder)):
            return Comparison(last_seq, _block_hash(folder, seq) != _block_hash(replaced, seq))
    return Comparison(last_seq)


def _block_hash(folder: Path, seq: int) -> bytes | None:
    with JournalReader(folder) as reader:
        reader.seek_seq(seq)
        return next((block.hash() for block in reader), None)
