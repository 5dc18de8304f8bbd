"""Seriatim's media drivers: their settings, and drivers owned by another user."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import TIMEOUT_S

AS_ANOTHER_USER = """
import os
from pathlib import Path
from seriatim import Client, ClientConfig
from seriatim.aeron import MediaDriver
from seriatim._transport.drivers import check_running, check_startable

with MediaDriver(counters_buffer_bytes=1 << 20) as driver:
    os.chmod(driver.dir, 0o755)
    if os.geteuid():
        os.chmod(Path(driver.dir, "cnc.dat"), 0o444)
    if os.fork() == 0:
        if not os.geteuid():
            os.setuid(65534)
        connect = Client(ClientConfig(aeron_dir=driver.dir, timeout_s=1)).connect
        for use in (lambda: check_running(driver.dir), lambda: check_startable(driver.dir), connect):
            try:
                use()
            except Exception as error:
                print(error, flush=True)
        os._exit(0)
    os.wait()
"""


def test_an_inaccessible_driver_is_reported_as_a_permission_error():
    result = subprocess.run(
        [sys.executable, "-c", AS_ANOTHER_USER], capture_output=True, text=True, check=True, timeout=TIMEOUT_S
    )
    lines = result.stdout.splitlines()
    assert len(lines) == 3
    assert all("may not use" in line for line in lines), lines


@pytest.mark.parametrize(
    ("variables", "setting"),
    [
        ({}, "timer_interval_ns=100000000"),
        ({"AERON_TIMER_INTERVAL": ""}, "timer_interval_ns=100000000"),
        ({"AERON_TIMER_INTERVAL": "30ms"}, "timer_interval_ns=30000000"),
        ({}, "sender_io_vector_capacity=32"),
        ({"AERON_SENDER_IO_VECTOR_CAPACITY": "8"}, "sender_io_vector_capacity=8"),
    ],
)
def test_aeron_s_variables_override_the_tuning(tmp_path: Path, variables: dict[str, str], setting: str):
    program = "from seriatim._transport.drivers import start_driver; start_driver('./driver').close()"
    environment = {**os.environ, **variables, "AERON_PRINT_CONFIGURATION": "true"}
    command = [sys.executable, "-c", program]
    printed = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True, timeout=TIMEOUT_S)
    assert setting in printed.split()
