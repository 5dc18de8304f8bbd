"""A short run of `seriatim bench subscribers`, with 500 subscribers."""

from pathlib import Path

import pytest

from seriatim.tools.bench import subscribers
from seriatim.tools.output.labels import field_rows

pytestmark = pytest.mark.soak

SECONDS = 22.0
"""Slow consumers are disconnected within 20 s."""
P99_OVER_ALONE_MAX = 3.0
"""Disk jitter alone can double the p99 in so short a run."""


@pytest.mark.timeout(200)
def test_subscribers_barely_affect_order_latency_and_slow_consumers_are_disconnected(tmp_path: Path):
    result = subscribers.measure(500, 20, SECONDS, tmp_path)
    assert (result["deaf_let_go"], result["others_lost"]) == (20, 0)
    assert result["told_per_second"] > 480, "each subscriber gets a message every second"
    assert result["p99_over_alone"] < P99_OVER_ALONE_MAX
    assert all(label for label, _, _ in field_rows(result))
