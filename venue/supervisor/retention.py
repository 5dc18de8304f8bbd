"""Passes a retention policy to a child process."""

from seriatim.config import RetentionPolicy
from seriatim.journal import SEGMENT_BYTES
from seriatim.journal.storage.segment_size import target_segment_bytes

GIB, DAY_NS = 1 << 30, 24 * 3_600 * 1_000_000_000
SEGMENTS_PER_LIMIT = 8
"""Number of segments that a size limit should span, because truncation removes only whole segments."""


def retention_arguments(policy: RetentionPolicy, name: str) -> tuple[str, ...]:
    """The options that pass a policy to a child process, which archives to the subdirectory `name`."""
    size_bytes = policy.keep_bytes
    values = {
        "--segment-mib": None if size_bytes is None else _segment_mib(size_bytes),
        "--keep": None if size_bytes is None else size_bytes / GIB,
        "--keep-days": None if policy.keep_ns is None else policy.keep_ns / DAY_NS,
        "--archive": None if policy.archive is None else policy.archive / name,
    }
    return tuple(f"{flag}={value}" for flag, value in values.items() if value is not None)


def _segment_mib(keep_bytes: int) -> int:
    return target_segment_bytes(keep_bytes // SEGMENTS_PER_LIMIT, SEGMENT_BYTES) >> 20
