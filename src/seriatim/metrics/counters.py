"""Counters of a venue's processes, in shared memory that any process of the same user can read without disturbing them.

The node, recorder and publisher use Aeron counters. Gateways and sinks, which may lose their media driver or have none,
write a status file.
"""

import json
import re
import time
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import cache
from hashlib import blake2s
from math import inf
from typing import NamedTuple, Self

from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim._core.node import counter_labels
from seriatim.aeron import AeronError, CncFile
from seriatim.aeron.liveness import has_ended
from seriatim.config import driver_folder
from seriatim.metrics._memory_file import MemoryFile, read_statuses

NODE, NODE_PARTS, RECORDER, PUBLISHER = 5301, 5305, 5302, 5303
"""Aeron counter type ids. `NODE_PARTS` counters have labels, such as `rejects{reason=Halted}`."""
PROCESS_BY_TYPE_ID = {NODE: "node", NODE_PARTS: "node", RECORDER: "recorder", PUBLISHER: "publisher"}
WRITE_INTERVAL_S = 1.0
LABEL = re.compile(r"([^{]+)(?:\{(.*)\})?")


class Count(NamedTuple):
    """The value of one counter."""

    who: str
    """Kind of process, such as `node`, `recorder`, `publisher`, `http`, `fix`, `sink`, `service` or `standby`."""
    name: str
    """Name of the counter. One that ends in `ns` holds nanoseconds."""
    value: int
    labels: dict[str, str]
    """Labels of the series, including the name of the process if there can be several."""


def counts(aeron_dir: str) -> list[Count]:
    """Read the counters of all running processes of the venue."""
    folder = driver_folder(aeron_dir)
    return [*_read_aeron_counters(folder, *PROCESS_BY_TYPE_ID), *_read_status_files(folder)]


def node_counts(aeron_dir: str) -> dict[str, int]:
    """The node's counters that have no labels, by name; empty if no node runs."""
    counters = _read_aeron_counters(driver_folder(aeron_dir), NODE)
    return {count.name: count.value for count in counters if not count.labels}


def process_names(aeron_dir: str) -> list[tuple[str, str]]:
    """The kind and name of each running process that has a status file, even if it has counted nothing yet."""
    folder = driver_folder(aeron_dir)
    return sorted((each["who"], each["name"]) for each in read_statuses("counts") if each["aeron_dir"] == folder)


def _read_aeron_counters(aeron_dir: str, *type_ids: int) -> Iterator[Count]:
    """Read Aeron counters. Those of a killed process linger for some seconds, so the newest registration wins."""
    if has_ended(aeron_dir, DRIVER_TIMEOUT_MS):
        return  # a killed driver leaves its counters behind
    try:
        with CncFile(aeron_dir, timeout_ms=0) as file:
            counters = [
                (PROCESS_BY_TYPE_ID[type_id], counter)
                for type_id in type_ids
                for counter in file.counters.find(type_id)
            ]
    except (AeronError, OSError):
        return  # no driver
    newest = {
        (who, counter.label): counter.value
        for who, counter in sorted(counters, key=lambda pair: pair[1].registration_id)
    }
    for (who, label), value in newest.items():
        yield Count(who, *_parse_label(label.removeprefix(f"{who} "), value))


def _read_status_files(aeron_dir: str) -> Iterator[Count]:
    for status in read_statuses("counts"):
        if status["aeron_dir"] != aeron_dir:
            continue  # it belongs to another venue
        for label, number in status["counts"].items():
            name, value, labels = _parse_label(label, number)
            yield Count(status["who"], name, value, {"name": status["name"], **labels})


def _parse_label(label: str, value: int) -> tuple[str, int, dict[str, str]]:
    match = LABEL.fullmatch(label)
    assert match is not None, label
    name, parts = match.groups()
    return name, value, dict(part.split("=", 1) for part in parts.split(",")) if parts else {}


class Counts(Counter[str]):
    """This process's counters, published in a status file. Update it like any `Counter`, and call `write` regularly.

    Leaving it as a context manager removes the file. `aeron_dir`, the media driver directory, identifies the venue.
    """

    def __init__(self, who: str, name: str, aeron_dir: str) -> None:
        super().__init__()
        self._identity = {"who": who, "name": name, "aeron_dir": driver_folder(aeron_dir)}
        digest = blake2s("\n".join(self._identity.values()).encode(), digest_size=8)  # a name may be as long as a path
        self._file = MemoryFile("counts", f"{who}-{digest.hexdigest()}")
        self._written_at = 0.0

    def write(self) -> None:
        """Write the file, at most once per WRITE_INTERVAL_S."""
        now = time.monotonic()
        if now - self._written_at >= WRITE_INTERVAL_S:
            self._written_at = now
            self._file.write(json.dumps({**self._identity, "counts": self}))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._file.remove()


@cache
def _bucket_bounds_ns() -> list[int]:
    """Upper bounds of the latency buckets, read from the labels of the native histogram. One more bucket is
    unbounded.
    """
    bounds = (re.search(r"le=(\d+)", label) for label in counter_labels())
    return sorted({int(bound[1]) for bound in bounds if bound})


class Times:
    """A latency histogram."""

    def __init__(self, counts: Counts, name: str) -> None:
        self._counts, self._sum = counts, f"{name} ns{{le=sum}}"
        self.bounds_ns = _bucket_bounds_ns()
        self._buckets = [f"{name} ns{{le={bound}}}" for bound in (*self.bounds_ns, "inf")]

    def add(self, time_ns: int) -> None:
        """Record one duration."""
        self.add_to_bucket(bisect_left(self.bounds_ns, time_ns), 1, time_ns)

    def add_to_bucket(self, index: int, count: int, sum_ns: int) -> None:
        """Record several durations of one bucket."""
        self._counts[self._buckets[index]] += count
        self._counts[self._sum] += sum_ns


def percentile_ns(buckets: Mapping[float, int], share: float) -> float | None:
    """The quantile `share` (0 to 1) of a histogram that maps upper bounds to counts, by linear interpolation within a
    bucket. None if the histogram is empty.
    """
    rank = share * sum(buckets.values())
    lower = 0.0
    for upper, count in sorted(buckets.items()):
        if count and rank <= count:
            return lower if upper == inf else lower + (upper - lower) * rank / count
        rank -= count
        lower = upper
    return None
