"""Detecting whether a directory's media driver is alive, dead or owned by another user."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from subprocess import PIPE

import pytest
from aeron_help import compile_library, run_program

from seriatim.aeron import Aeron, DriverActiveError, DriverTimeoutError, MediaDriver, is_driver_active
from seriatim.venue.supervisor.helpers import freeze
from tests.waiting import TIMEOUT_S, wait_for

DRIVER_PROGRAM = (
    "import sys, time\nfrom seriatim.aeron import MediaDriver\nwith MediaDriver(sys.argv[1]): time.sleep(60)"
)


@pytest.fixture
def process(tmp_path: Path) -> Iterator[subprocess.Popen[bytes]]:
    """A process that runs a driver in `tmp_path / "aeron"`."""
    process = subprocess.Popen([sys.executable, "-c", DRIVER_PROGRAM, str(tmp_path / "aeron")])
    try:
        wait_for((tmp_path / "aeron/driver.lock").exists)
        yield process
    finally:
        process.kill()
        process.wait()


def test_a_killed_drivers_directory_can_be_reused_at_once(process: subprocess.Popen[bytes], tmp_path: Path) -> None:
    assert is_driver_active(tmp_path / "aeron")
    process.kill()
    process.wait()
    assert not is_driver_active(tmp_path / "aeron")
    with MediaDriver(tmp_path / "aeron") as driver, Aeron(driver):
        pass


def test_a_driver_whose_process_is_stopped_keeps_its_directory(
    process: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    freeze(process)
    wait_for(lambda: not is_driver_active(tmp_path / "aeron", 100))
    with pytest.raises(DriverActiveError):
        MediaDriver(tmp_path / "aeron", driver_timeout_ms=100)
    process.send_signal(signal.SIGCONT)
    wait_for(lambda: is_driver_active(tmp_path / "aeron"))


def test_a_driver_without_a_lock_is_detected_by_its_heartbeat(tmp_path: Path) -> None:
    with MediaDriver(tmp_path / "aeron") as driver:
        (tmp_path / "aeron/driver.lock").unlink()
        assert is_driver_active(driver.dir)


PAUSE_S = 3.5
SHORT_TIMEOUT_DRIVER_PROGRAM = """
import sys, time
from seriatim.aeron import MediaDriver
with MediaDriver(sys.argv[1], client_liveness_timeout_ns=2_000_000_000, timer_interval_ns=100_000_000):
    time.sleep(60)
"""
CLIENT_PROGRAM = """
import sys
from seriatim.aeron import *
with Aeron(sys.argv[1], driver_timeout_ms=2_000) as aeron:
    print("ready", flush=True)
    sys.stdin.readline()
    aeron.add_publication("aeron:ipc", 1)
    print("lives", flush=True)
"""


@contextmanager
def driver_and_client(folder: Path, **environment: str) -> Iterator[list[subprocess.Popen[str]]]:
    """Yield both processes, and then check that the client still works."""
    directory = str(folder / "aeron")
    with ExitStack() as stack:
        driver = subprocess.Popen([sys.executable, "-c", SHORT_TIMEOUT_DRIVER_PROGRAM, directory], text=True)
        stack.callback(driver.wait)
        stack.callback(driver.kill)
        wait_for(lambda: is_driver_active(directory))
        command, pipes = [sys.executable, "-c", CLIENT_PROGRAM, directory], {"stdin": PIPE, "stdout": PIPE}
        client = stack.enter_context(subprocess.Popen(command, env=os.environ | environment, text=True, **pipes))
        stack.callback(client.kill)
        assert client.stdout.readline() == "ready\n"
        yield [driver, client]
        output, _ = client.communicate("\n", timeout=TIMEOUT_S)
        assert output == "lives\n"


def pause(*processes: subprocess.Popen[str]) -> None:
    """Pause for longer than both liveness timeouts, as when a virtual machine is migrated, and resume in this order."""
    for process in processes:
        freeze(process)
    time.sleep(PAUSE_S)
    for process in processes:
        process.send_signal(signal.SIGCONT)
        time.sleep(0.3)


@pytest.mark.system
@pytest.mark.parametrize("first", ["driver", "client"])
def test_driver_and_client_survive_a_paused_machine(tmp_path: Path, first: str) -> None:
    with driver_and_client(tmp_path) as processes:
        pause(*processes if first == "driver" else reversed(processes))


STOPPING_CLOCK = """
#define _GNU_SOURCE
#include <signal.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static volatile sig_atomic_t is_armed;
static void arm(int number) { is_armed = 1; }
__attribute__((constructor)) static void install(void) { signal(SIGUSR1, arm); }

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int result = syscall(SYS_clock_gettime, clock, time);
    if (is_armed && CLOCK_REALTIME_COARSE == clock)
    {
        is_armed = 0;
        raise(SIGSTOP);
    }
    return result;
}
"""
"""After SIGUSR1, stops the process at its next read of Aeron's wall clock, which is the last before a duty cycle."""


@pytest.mark.system
def test_a_client_survives_a_pause_within_a_duty_cycle(tmp_path: Path) -> None:
    preload = f"{os.environ.get('LD_PRELOAD', '')} {compile_library(STOPPING_CLOCK, tmp_path)}"
    with driver_and_client(tmp_path, LD_PRELOAD=preload) as (driver, client):
        client.send_signal(signal.SIGUSR1)
        wait_for(lambda: os.waitid(os.P_PID, client.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT))
        pause(client, driver)


IN_ANOTHER_PID_NAMESPACE = """
import os, sys
from seriatim.aeron import *
with CncFile(sys.argv[1]) as file:
    try:
        os.kill(file.pid, 0)
        sys.exit("the driver's process can be seen from here")
    except ProcessLookupError:
        pass
assert is_driver_active(sys.argv[1])
try:
    MediaDriver(sys.argv[1])
    sys.exit("a second driver was started")
except DriverActiveError:
    pass
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="a PID namespace needs root")
def test_a_driver_is_detected_as_active_from_another_pid_namespace(driver: MediaDriver) -> None:
    command = ["unshare", "--pid", "--fork", "--kill-child", sys.executable, "-c", IN_ANOTHER_PID_NAMESPACE, driver.dir]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    if "unshare failed" in result.stderr:
        pytest.skip(f"no namespace here: {result.stderr.strip()}")
    assert result.returncode == 0, result.stderr
    assert is_driver_active(driver.dir)


def test_a_user_without_access_to_a_drivers_directory_gets_a_clear_error() -> None:
    result = run_program("""
import os, sys
from pathlib import Path
from seriatim.aeron import *
with MediaDriver() as driver:
    os.chmod(driver.dir, 0o755)
    if os.geteuid():
        os.chmod(Path(driver.dir, "cnc.dat"), 0o444)
    if os.fork() == 0:
        if not os.geteuid():
            os.setuid(65534)
        for use in (is_driver_active, Aeron, MediaDriver):
            try:
                use(driver.dir)
            except DriverDeniedError as error:
                print(error, flush=True)
        os._exit(0)
    os.wait()
""")
    assert result.returncode == 0, result.stderr
    assert result.stdout.count("may not use the media driver in") == 3, result.stdout + result.stderr


def test_a_call_names_the_driver_s_end_although_the_conductor_reports_it_late(monkeypatch: pytest.MonkeyPatch) -> None:
    """The conductor's thread may lose its core between closing the subscriptions and reporting why."""
    with MediaDriver() as driver, Aeron(driver) as aeron:
        subscription = aeron.add_subscription("aeron:ipc", 1)
        driver.close()
        wait_for(lambda: aeron.closed)
        too_early, drain = [True], aeron._drain_inbox
        monkeypatch.setattr(aeron, "_drain_inbox", lambda: too_early.pop() if too_early else drain())
        with pytest.raises(DriverTimeoutError):
            wait_for(lambda: subscription.poll(lambda *_: None))
