"""A short run of `seriatim bench marketdata`."""

from pathlib import Path

import pytest

from seriatim.tools.bench import marketdata
from seriatim.tools.output.labels import field_rows

pytestmark = pytest.mark.soak


def test_public_orders_are_measured_and_every_field_has_a_label(tmp_path: Path):
    result = marketdata.measure(2_000, 100, "parked", tmp_path)
    assert result["messages_public"] > 2_000
    assert result["receiver_messages_per_second"] > result["replay_commands_per_second"] / 10
    assert result["added_latency_us"]["p50"] > 0
    assert all(label for label, _, _ in field_rows(result))
