"""The part of an exchange's book that an imported file vouches for.

It is stored as the client tag of the session `book`, which every snapshot, copy and backup of the journal has.
"""

import re
from enum import StrEnum
from typing import NamedTuple

from seriatim._core.book_history import book_tag
from seriatim.dataset.source import JournalRange

TAG_BYTES = 16
LEVELS_MAX = 999
"""The most levels that a tag can state."""


class Extent(StrEnum):
    """The kinds of coverage. Journals store these values."""

    WHOLE = "whole"
    """Every order: a venue's own journal, or a file that begins with an empty book or a snapshot."""
    PARTIAL = "partial"
    """Every order in the journal was in the book, but older ones may be missing."""
    LEVELS = "levels"
    """The best levels are exact, and deeper ones are as they were last seen."""
    CHANGES = "changes"
    """Only the changes within the best levels: orders are missing, and others have left unseen."""


class Coverage(NamedTuple):
    """An extent, and its number of levels on each side; 0 if there is no known limit."""

    extent: Extent = Extent.WHOLE
    levels: int = 0

    @property
    def tag(self) -> bytes:
        """The stored form."""
        text = "" if self.extent == Extent.WHOLE else f"book:{self.extent}:{min(self.levels, LEVELS_MAX)}"
        return text.encode().ljust(TAG_BYTES, b"\0")

    @property
    def caveat(self) -> str:
        """A sentence on what a plot lacks; empty if it lacks nothing."""
        levels = {0: "levels", 1: "level"}.get(self.levels, f"{self.levels} levels")
        return {
            Extent.WHOLE: "",
            Extent.PARTIAL: "Lower bound: the file may lack orders, such as those from before its start",
            Extent.LEVELS: f"Only the best {levels} of each side: the file has no deeper ones",
            Extent.CHANGES: f"Lower bound: only the orders that the messages of the best {levels} prove",
        }[self.extent]


def coverage_of(source: JournalRange) -> Coverage:
    """The coverage at the end of a range. It is whole unless an import has stated another."""
    with source.replica_at(source.last_seq) as replica:
        tag = book_tag(replica.release())
    match = re.fullmatch(rf"book:({'|'.join(Extent)}):([0-9]+)\0*", tag.decode("latin-1"))
    return Coverage(Extent(match[1]), int(match[2])) if match else Coverage()
