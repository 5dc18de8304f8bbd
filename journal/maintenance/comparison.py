"""Compares a restored journal with the one that it replaces. A child process reads the latter, because it is often
damaged and a corrupt page may crash its reader.
"""

import json
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from seriatim.journal.errors import JournalError
from seriatim.journal.maintenance.verification import SEGMENT_TIMEOUT_S
from seriatim.journal.reader import JournalReader
from seriatim.journal.storage.bounds import journal_end


class Comparison(NamedTuple):
    """The state of the replaced journal, as far as it can be read."""

    last_seq: int | None = None
    has_diverged: bool = False
    """True if neither journal continues the other."""


def compare(folder: Path, replaced: Path) -> Comparison:
    """Compare the two. A failure to read `replaced` is not an error."""
    command = [sys.executable, "-m", __name__, str(folder), str(replaced)]
    with suppress(subprocess.SubprocessError):
        child = subprocess.run(command, capture_output=True, check=True, timeout=SEGMENT_TIMEOUT_S)
        return Comparison(*json.loads(child.stdout))
    return Comparison()


def _compare(folder: Path, replaced: Path) -> Comparison:
    last_seq = journal_end(replaced)
    with suppress(JournalError):
        if seq := min(last_seq, journal_end(folder)):
            return Comparison(last_seq, _block_hash(folder, seq) != _block_hash(replaced, seq))
    return Comparison(last_seq)


def _block_hash(folder: Path, seq: int) -> bytes:
    with JournalReader(folder) as reader:
        reader.seek_seq(seq)
        return next(iter(reader)).hash()


if __name__ == "__main__":
    print(json.dumps(_compare(*map(Path, sys.argv[1:]))))
