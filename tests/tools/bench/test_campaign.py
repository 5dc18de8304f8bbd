"""A short run of `seriatim bench campaign`."""

import json
import shutil
from pathlib import Path

import pytest

from seriatim.tools.output.labels import field_rows
from tests.bus.bus_help import run_command

LOADS = "one_connection", "ten_connections", "does_nothing", "sustained", "websocket_singles", "websocket_lists"


@pytest.mark.system
@pytest.mark.skipif(not shutil.which("wrk"), reason="needs wrk")
def test_the_result_keeps_its_released_fields(tmp_path: Path):
    result = json.loads(run_command("bench", "campaign", "--seconds", 1, "--folder", tmp_path, "--json"))
    for name in LOADS:
        assert result[name]["orders"] > 0 == result[name]["errors"], name
    assert {"part_of_doing_nothing", "memory_mib", "processor_us_per_order", "bus_ten", "bus_one"} <= result.keys()
    assert [label for label, *_ in field_rows(result) if "_" in label] == [], "fields without a label"
