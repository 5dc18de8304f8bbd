"""The counters of a retention policy: a log's size, and the bytes that each holder retains."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from seriatim.metrics.counters import Count, Counts

PROCESS, KEPT, HELD = "retention", "kept bytes", "held bytes"


class RetentionCounts:
    """Publishes the counters of the log `name`. Call `write` regularly."""

    def __init__(self, name: str, aeron_dir: str) -> None:
        self._counts = Counts(PROCESS, name, aeron_dir)

    def report(self, kept_bytes: int, held_bytes: Mapping[str, int]) -> None:
        """Replace the counters."""
        self._counts.clear()
        self._counts[KEPT] = kept_bytes
        for holder, size in held_bytes.items():
            label = re.sub(r"[,\n]", "_", holder)  # a comma separates labels
            self._counts[f"{HELD}{{holder={label}}}"] = size

    def write(self) -> None:
        """Publish the counters, if that is due."""
        if self._counts:
            self._counts.write()

    def close(self) -> None:
        """Withdraw the counters."""
        self._counts.__exit__()


def retention_by_log(counters: Iterable[Count]) -> dict[str, dict[str, Any]]:
    """Map each log to its `kept_bytes` and the `held_bytes` of each holder."""
    logs: dict[str, dict[str, Any]] = {}
    for count in counters:
        if count.who == PROCESS:
            usage = logs.setdefault(count.labels["name"], {"kept_bytes": 0, "held_bytes": {}})
            if count.name == KEPT:
                usage["kept_bytes"] = count.value
            else:
                usage["held_bytes"][count.labels["holder"]] = count.value
    return dict(sorted(logs.items()))
