"""Current activity of a venue: rates, latencies, and the log position of each process."""

import time
from collections import Counter, defaultdict
from typing import Any

from seriatim.metrics._retention import retention_by_log
from seriatim.metrics.counters import Count, counts, percentile_ns

PERCENTILES = {"p50": 0.5, "p99": 0.99, "p999": 0.999}
RATES = {
    ("node", "commands"): "commands",
    ("node", "orders accepted"): "orders",
    ("node", "trades"): "trades",
    ("node", "orders cancelled"): "cancels",
    ("node", "rejects"): "rejects",
    ("node", "refusals"): "refusals",
    ("http", "requests"): "http_requests",
}
"""Counters that are reported as rates, with their names in the report."""
POSITIONS = {
    ("node", "stamped seq"): "stamped",
    ("node", "persisted seq"): "on disk",
    ("node", "executed seq"): "executed",
    ("recorder", "seq"): "recorder",
    ("publisher", "public seq"): "market data",
    ("sink", "seq"): "sink",
    ("service", "seq"): "service",
}
"""Log positions, in the order in which a command passes them."""
GAUGES = ("sessions", "connections", "live orders", "blocks waiting", "connections cut")


class Activity:
    """Samples the counters and compares each sample with the previous one. The first sample has no rates."""

    def __init__(self, aeron_dir: str) -> None:
        self._aeron_dir = aeron_dir
        self._previous: dict[tuple[Any, ...], int] = {}
        self._sampled_at = 0.0
        self._node_dir: str | None = None

    def sample(self, node_dir: str | None = None) -> dict[str, Any]:
        """Rates and latencies since the previous sample, and the current positions and gauges. `node_dir` is the
        directory of a second media driver. If both drivers have the same kind of process, the second takes precedence.
        """
        counters, now = counts(self._aeron_dir), time.monotonic()
        if node_dir is not None:
            node_counters = counts(node_dir)
            kinds = {count.who for count in node_counters}
            counters = [*node_counters, *(count for count in counters if count.who not in kinds)]
        if node_dir != self._node_dir:
            self._node_dir, self._previous = node_dir, {}
        elapsed_s, self._sampled_at = now - self._sampled_at, now
        previous = self._previous
        self._previous = {_key(count): count.value for count in counters}
        # A restarted process counts from 0.
        deltas = [(count, max(0, count.value - previous.get(_key(count), count.value))) for count in counters]
        # A node that is starting or exiting has only some of its counters; the others read as 0.
        state = Counter({count.name: count.value for count in counters if count.who == "node" and not count.labels})
        return {
            "node": "none" if not state else "takes no orders" if state["intake stopped"] else "runs",
            "member": _member(state),
            "per_second": _rates(deltas, elapsed_s),
            "latency_us": _latencies(deltas),
            "positions": _positions(counters),
            "retention": retention_by_log(counters),
            "state": {name.replace(" ", "_"): state.get(name, 0) for name in GAUGES},
            "rejects_per_second": {
                count.labels["reason"]: delta / elapsed_s
                for count, delta in deltas
                if count.name == "rejects" and delta
            },
        }


def _member(state: dict[str, int]) -> dict[str, Any] | None:
    """The node's id, role, term and leader in its cluster; None for a single node."""
    if not state.get("member id"):
        return None
    role = "leader" if state["is leader"] else "follower" if state["leader id"] else "no leader"
    return {"id": state["member id"], "role": role, "term": state["term"], "leader": state["leader id"]}


def _key(count: Count) -> tuple[Any, ...]:
    return count.who, count.name, *sorted(count.labels.items())


def _rates(deltas: list[tuple[Count, int]], elapsed_s: float) -> dict[str, float]:
    rates = dict.fromkeys(RATES.values(), 0.0)
    for count, delta in deltas:
        if name := RATES.get((count.who, count.name)):
            rates[name] += delta / elapsed_s
    return rates


def _latencies(deltas: list[tuple[Count, int]]) -> dict[str, dict[str, float | None]]:
    """Latency percentiles in microseconds, for each stage of the node and the gateways."""
    stages: dict[str, dict[float, int]] = defaultdict(dict)
    for count, delta in deltas:
        upper_bound = count.labels.get("le", "sum")
        if upper_bound != "sum":
            stage = count.labels.get("stage", count.name.removesuffix(" ns"))
            buckets = stages[stage if count.who == "node" else f"{count.who} {stage}"]
            buckets[float(upper_bound)] = buckets.get(float(upper_bound), 0) + delta
    return {
        stage: {name: _us(percentile_ns(buckets, quantile)) for name, quantile in PERCENTILES.items()}
        for stage, buckets in stages.items()
    }


def _us(time_ns: float | None) -> float | None:
    return None if time_ns is None else round(time_ns / 1e3, 1)


def _positions(counters: list[Count]) -> dict[str, int]:
    positions = {}
    for counter, name in POSITIONS.items():
        for count in counters:
            if (count.who, count.name) == counter:
                positions[f"{name} {count.labels['name']}" if "name" in count.labels else name] = count.value
    return positions
