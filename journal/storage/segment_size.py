"""Segment sizes grow with the log, so a new journal takes little disk space and a busy one seldom rolls."""

import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from resource import RLIM_INFINITY, RLIMIT_FSIZE, getrlimit

from seriatim.journal.format.layout import segment_path

FIRST_BYTES = 8 << 20
"""Smallest segment size, unless `segment_bytes` is less. It fits seven of the largest blocks that a node writes."""
FREE_SPACE_DIVISOR = 4
"""A segment takes at most the free disk space divided by this, so that the log can fill nearly all of the disk."""


def segments_bytes(folder: Path, segments: Iterable[int]) -> int:
    """Total size of the segments with these first indices. A segment deleted meanwhile counts as 0."""
    total_bytes = 0
    for first_index in segments:
        with suppress(FileNotFoundError):
            total_bytes += segment_path(folder, first_index).stat().st_size
    return total_bytes


def target_segment_bytes(log_bytes: int, segment_bytes: int) -> int:
    """Size of the next segment: `log_bytes` rounded down to a power of two, from `FIRST_BYTES` to `segment_bytes`."""
    return min(1 << max(log_bytes, FIRST_BYTES).bit_length() - 1, segment_bytes)


def next_segment_bytes(folder: Path, log_bytes: int, segment_bytes: int) -> int:
    """`target_segment_bytes`, reduced to suit the free disk space and this process's file size limit."""
    limit_bytes = getrlimit(RLIMIT_FSIZE)[0]
    if limit_bytes != RLIM_INFINITY:
        log_bytes = min(log_bytes, limit_bytes)
    disk = os.statvfs(folder)
    if disk.f_blocks:  # some file systems do not report their size
        log_bytes = min(log_bytes, disk.f_bavail * disk.f_frsize // FREE_SPACE_DIVISOR)
    return target_segment_bytes(log_bytes, segment_bytes)
