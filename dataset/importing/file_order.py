"""Puts the files of an import in time order, and refuses those that overlap."""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.dataset.importing.csv_reader import DISORDER_MAX_NS
from seriatim.dataset.importing.feed import Feed
from seriatim.dataset.times import format_time
from seriatim.errors import ConfigError


class Span(NamedTuple):
    """The times of a file's messages."""

    first_ns: int
    last_ns: int
    disorder_ns: int
    """The longest step back in time."""
    path: Path


def check_distinct(paths: Sequence[Path]) -> None:
    """Raise ConfigError if a file is given twice, under any name."""
    seen: dict[tuple[int, int], Path] = {}
    for path in paths:
        stat = path.stat()
        if other := seen.get(key := (stat.st_dev, stat.st_ino)):
            alias = "" if other == path else f", also as {other}"
            raise ConfigError(f"{path} is given twice{alias}: pass each file once")
        seen[key] = path


def span_of(feed: Feed) -> Span | None:
    """Read the file of a feed. Returns None if it has no messages."""
    first_ns, last_ns, disorder_ns = None, 0, 0
    for times_ns in filter(len, feed.times_ns()):
        latest_ns = np.maximum.accumulate(np.maximum(times_ns, last_ns))
        first_ns = int(times_ns[0]) if first_ns is None else first_ns
        last_ns, disorder_ns = int(latest_ns[-1]), max(disorder_ns, int((latest_ns - times_ns).max()))
    return None if first_ns is None else Span(first_ns, last_ns, disorder_ns, feed.path)


def in_time_order(spans: Iterable[Span]) -> list[Span]:
    """Sort files. A recording may be cut anywhere, so two may overlap by as much as its messages are out of order."""
    spans = sorted(spans)
    tolerance_ns = min(max((span.disorder_ns for span in spans), default=0), DISORDER_MAX_NS)
    for earlier, later in pairwise(spans):
        is_repeated = (earlier.first_ns, earlier.last_ns) == (later.first_ns, later.last_ns)
        if is_repeated or later.first_ns < earlier.last_ns - tolerance_ns:
            period = f"{format_time(later.first_ns)} to {format_time(min(earlier.last_ns, later.last_ns))}"
            raise ConfigError(
                f"{earlier.path} and {later.path} both cover {period}: pass one file for each period, and import "
                "the files of another symbol into a journal of their own"
            )
    return spans
