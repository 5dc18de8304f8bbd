"""Drivers and clients survive a step of the wall clock, which Aeron uses for its liveness checks."""

from pathlib import Path

import pytest

from tests.clock_that_steps import needs_libfaketime, run

STEPS_PROGRAM = """
from seriatim.aeron import Aeron, CncFile, MediaDriver, ThreadingMode

CLIENT_HEARTBEAT = 11

def close_to_the_clock(time_ms):
    return abs(time_ms - time.time() * 1e3) < 500

driver = MediaDriver(
    threading_mode=ThreadingMode.{mode},
    client_liveness_timeout_ns=5_000_000_000,
    timer_interval_ns=10_000_000,
    driver_timeout_ms=5_000,
)
with driver, Aeron(driver, driver_timeout_ms=5_000, keepalive_interval_ms=10) as client, CncFile(driver.dir) as file:
    counter = client.add_counter(1_001, "makes the driver track this client")
    for seconds in (15, -3_600, 50 * 365 * 86_400):
        set_clock(seconds)
        wait_for(lambda: close_to_the_clock(file.heartbeat_ms))
        beats = {{file.heartbeat_ms}}
        while len(beats) < 10:  # several liveness checks on both sides
            time.sleep(0.001)
            beats.add(file.heartbeat_ms)
            assert not client.closed, client.take_errors()
        [heartbeat] = file.counters.find(CLIENT_HEARTBEAT)
        wait_for(lambda: close_to_the_clock(file.counters.value(heartbeat.id)))
    counter.add()
    assert client.take_errors() == [] and driver.errors() == []
"""


@pytest.mark.smoke
@needs_libfaketime
@pytest.mark.parametrize("mode", ["SHARED", "DEDICATED"])
def test_a_driver_and_a_client_survive_any_step_and_keep_wall_clock_heartbeats(tmp_path: Path, mode: str):
    run(STEPS_PROGRAM.format(mode=mode), tmp_path)


STEP_AT_EACH_READ_PROGRAM = """
from seriatim.aeron import Aeron, CncFile, MediaDriver

driver = MediaDriver(client_liveness_timeout_ns=100_000_000_000, publication_unblock_timeout_ns=200_000_000_000)
with driver, Aeron(driver, keepalive_interval_ms=50_000) as client, CncFile(driver.dir) as file:
    counter = client.add_counter(1_001, "makes the driver track this client")
    set_clock(0, " i1000")
    beats = set()
    wait_for(lambda: beats.add(file.heartbeat_ms) or len(beats) > 3)
    assert file.counters.find(1_001) and not client.closed
    set_clock(0)
"""


@pytest.mark.smoke
@needs_libfaketime
def test_a_step_within_a_duty_cycle_ends_no_client(tmp_path: Path):
    run(STEP_AT_EACH_READ_PROGRAM, tmp_path)


LATE_DRIVER_PROGRAM = """
import threading
from seriatim.aeron import Aeron, CncFile, DriverTimeoutError, MediaDriver, ThreadingMode

driver = MediaDriver(threading_mode=ThreadingMode.INVOKER, timer_interval_ns=10_000_000)
paused, ended = threading.Event(), threading.Event()

def drive():
    while not ended.wait(0.001):
        if not paused.is_set():
            driver.do_work()

thread = threading.Thread(target=drive, daemon=True)
thread.start()
with driver, CncFile(driver.dir) as file:
    with Aeron(driver, driver_timeout_ms=4_000, keepalive_interval_ms=10) as client:
        counter = client.add_counter(1_001, "makes the driver track this client")
        paused.set()
        set_clock(15)
        set_at = time.monotonic()
        wait_for(lambda: time.monotonic() > set_at + 0.3)  # thirty checks of a heartbeat that is 15 s old
        paused.clear()
        wait_for(lambda: abs(file.heartbeat_ms - time.time() * 1e3) < 500)
        counter.add()
        paused.set()
        set_clock(30)
        wait_for(lambda: client.closed)
        [error] = client.take_errors()
        assert isinstance(error, DriverTimeoutError), error
    paused.clear()
    ended.set()
    thread.join()
"""


@pytest.mark.smoke
@needs_libfaketime
def test_a_client_waits_for_a_driver_that_applies_a_step_late_but_not_for_a_dead_one(tmp_path: Path):
    run(LATE_DRIVER_PROGRAM, tmp_path)
