"""Selects the segments to remove: those that exceed the retention policy, unless something holds them back.

A segment is named by its first position: a block index in a journal, and a seq in a derived log.
"""

import os
from collections.abc import Callable, Iterable
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

from seriatim.config import RetentionPolicy
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.claims import SERVICE_CLAIM, WarningLogger, readers
from seriatim.journal.storage.meta_pages import used_bytes

SEGMENTS_MIN = 2
"""Minimum number of segments to keep: a starting node reads the last two segments."""
FREE_SEGMENTS_MIN = 3
"""A disk without space for this many more segments is nearly full."""


class Hold(NamedTuple):
    """A bound on truncation."""

    name: str
    """The holder, as shown by `seriatim top` and in the metrics."""
    first_needed: int
    """The first position that must stay."""
    reason: str
    lapses: bool = False
    """True if it is ignored while the disk is nearly full."""


class Excess:
    """The oldest segments in `folder` that exceed a policy. `end_time_ns(segment)` is the time of a segment's last
    command, or 0 if it is empty. Raises `JournalError`, OSError.
    """

    def __init__(
        self,
        folder: Path,
        policy: RetentionPolicy,
        end_time_ns: Callable[[int], int],
        size_bytes: Callable[[Path], int] = used_bytes,
    ) -> None:
        self.segments = scan(folder).segments
        """All segments."""
        self._sizes = [size_bytes(segment_path(folder, first)) for first in self.segments]
        kept_bytes = sum(self._sizes)
        self.count = 0
        """Number of segments in excess."""
        newest_ns = 0 if policy.keep_ns is None else max(map(end_time_ns, self.segments[-SEGMENTS_MIN:]), default=0)
        for first, size in zip(self.segments[:-SEGMENTS_MIN], self._sizes, strict=False):
            kept_bytes -= size
            is_too_large = policy.keep_bytes is not None and kept_bytes >= policy.keep_bytes
            if not is_too_large and (policy.keep_ns is None or newest_ns - end_time_ns(first) < policy.keep_ns):
                break
            self.count += 1

    @property
    def end(self) -> int:
        """The position after the segments in excess."""
        return self.segments[self.count]

    def removable(self, *holds: Hold) -> list[int]:
        """The segments in excess that none of `holds` needs."""
        ends = self.segments[1 : self.count + 1]
        free = takewhile(lambda end: all(end <= hold.first_needed for hold in holds), ends)
        return self.segments[: len(list(free))]

    def held_by(self, *holds: Hold) -> str:
        """The reason why the oldest remaining segment in excess cannot be removed; empty if there is none."""
        if len(self.removable(*holds)) == self.count:
            return ""
        return min(holds, key=lambda hold: hold.first_needed).reason

    def held_bytes(self, *holds: Hold) -> dict[str, int]:
        """Map each holder to the size of the excess segments that it needs, omitting those that need none."""
        sizes = {hold.name: sum(self._sizes[len(self.removable(hold)) : self.count]) for hold in holds}
        return {name: size for name, size in sizes.items() if size}

    def kept_bytes(self, removed: int) -> int:
        """The size of all segments but the oldest `removed`."""
        return sum(self._sizes[removed:])


def claim_holds(folder: Path, unit: str, log: WarningLogger, *, lapse_before: int = 0) -> Iterable[Hold]:
    """Yield a hold for each reader's claim. `unit` names the kind of position in messages. A dead reader's claim is
    deleted instead if it needs a position before `lapse_before`, unless the operator has disabled lapsing.
    """
    for reader in readers(folder):
        claimed = reader.claimed
        if claimed.index + 1 < lapse_before and claimed.lapses and not reader.is_alive:
            reader.path.unlink()
            log.warning("disk nearly full: a dead reader's claim has lapsed, and its unread blocks may be removed",
                        reader=reader.name, log=claimed.log, index=claimed.index)  # fmt: skip
            continue
        state = "is running" if reader.is_alive else "is not running"
        reason = f"{reader.name}, which {state}, has read it up to {unit} {claimed.index}"
        if SERVICE_CLAIM.fullmatch(reader.name):
            reason = f"a new copy of {reader.name} needs what follows {unit} {claimed.index}"
        yield Hold(reader.name, claimed.index + 1, reason)


def lacks_space(folder: Path, segment_bytes: int) -> bool:
    """True if the disk has no space for `FREE_SEGMENTS_MIN` more segments."""
    disk = os.statvfs(folder)
    return bool(disk.f_blocks) and disk.f_bavail * disk.f_frsize < FREE_SEGMENTS_MIN * segment_bytes
