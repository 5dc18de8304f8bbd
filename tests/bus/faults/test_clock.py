"""Wall clock steps while a node is running."""

from pathlib import Path

import pytest

from tests.clock_that_steps import needs_libfaketime, run

SCENARIO = """
from seriatim import Client, Node, NodeConfig
from seriatim.config import ClientConfig
from tests.bus.bus_help import counters, instrument, order

folder = Path(sys.argv[2])
aeron_dir = str(folder / "aeron")
config = NodeConfig(journal=folder / "journal", aeron_dir=aeron_dir, segment_bytes=2 << 20)
with Node(config), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
    client.call(instrument())
    number = 0

    def stamp():
        # Returns a node timestamp and the two local times that bracket it.
        global number
        number += 1
        before_s = time.monotonic()
        stamped_ns = int(client.call(order(number))["time_ns"][0])
        return stamped_ns / 1e9, before_s, time.monotonic()

    def rate_bounds(first, last):
        # Returns a lower and an upper bound on the rate of the node's clock.
        elapsed_s = last[0] - first[0]
        return elapsed_s / (last[2] - first[1]), elapsed_s / (last[1] - first[2])

    for step_s in (15, -15):
        set_clock(step_s)
        wait_for(lambda: abs(counters(aeron_dir)["wall clock ahead ns"] / 1e9 - step_s) < 1)
        # A wide first bracket would keep the bounds apart for 50 times its width.
        first = min((stamp() for _ in range(10)), key=lambda times: times[2] - times[1])
        wait_for(lambda: time.monotonic() > first[2] + 1)
        slowest, fastest = 0, 1
        while fastest - slowest > 0.02:  # the bounds tighten over time
            slowest, fastest = rate_bounds(first, stamp())
        expected = 1 + step_s / 15 / 12
        assert slowest < expected + 0.001 and fastest > expected - 0.001, (slowest, fastest)
"""


@pytest.mark.smoke
@needs_libfaketime
def test_a_node_survives_a_clock_step_and_slews_its_timestamps_by_one_twelfth(tmp_path: Path):
    output = run(SCENARIO, tmp_path)
    assert output.count("wall clock stepped") == 1
