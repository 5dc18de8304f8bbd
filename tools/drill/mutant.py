"""Runs `seriatim` with an injected bug, to prove that a drill detects it.

python -m seriatim.tools.drill.mutant nosync node my-journal

`nosync`: LMDB does not sync, so a finished commit is not on the disk. `nosearch`: recovery trusts LMDB's end of the log
and misses an unreferenced last block. `reuse`: the write-ahead log is reused before its blocks are synced to a segment.
`nowriteback`: data that a failed flush left in the page cache is trusted and not rewritten.
"""

import functools
import sys

import lmdb

from seriatim.journal import JournalWriter, writer
from seriatim.journal.maintenance import recovery
from seriatim.tools.main import main

MUTANTS = ("nosync", "nosearch", "reuse", "nowriteback")


def _free_without_sync(self: JournalWriter) -> None:
    if self.appender is not None:
        self.appender.checkpointed(self._segments_end.index)


def inject(mutant: str) -> None:
    """Inject the bug into this process."""
    if mutant == "nosync":
        lmdb.open = functools.partial(lmdb.open, sync=False)
    elif mutant == "nosearch":
        recovery.restore_orphan = lambda _folder, _segments, position, _format: position
    elif mutant == "reuse":
        open_lmdb = lmdb.open  # only segments are opened without `metasync`
        lmdb.open = lambda path, **options: open_lmdb(path, sync=options.get("metasync", True), **options)
        JournalWriter._sync_commits = _free_without_sync
    elif mutant == "nowriteback":
        recovery.write_back = writer.write_back = lambda _path: None


if __name__ == "__main__":
    inject(sys.argv.pop(1))
    main()
