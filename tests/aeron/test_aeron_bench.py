"""The structure of the benchmark's report; its numbers are not checked."""

import json

import pytest

from seriatim.tools.bench import aeron as bench

pytestmark = pytest.mark.soak


def test_the_benchmark_reports_python_beside_native_for_ipc_and_udp(capsys: pytest.CaptureFixture[str]) -> None:
    bench.main(seconds=0.8, json=True)
    result = json.loads(capsys.readouterr().out)
    for media in ("ipc", "udp"):
        statistics = result[media]
        for mode in ("python_per_message", "python_batched", "native"):
            assert statistics[mode]["messages_per_second"] > 0
        assert 0 < statistics["native_rtt_us"]["p50"] <= statistics["native_rtt_us"]["p99"]
    assert result["message_bytes"] == 96
    assert bench.rates(result).row_count == 6
    assert bench.round_trips(result).row_count == 2
