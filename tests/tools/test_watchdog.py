"""The watchdog tells frozen processes from slow ones. Its limits are shortened; the processes and faults are real."""

import ctypes
import os
import select
import struct
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from seriatim.errors import NodeFailed
from seriatim.venue.supervisor import freezes, watchdog
from seriatim.venue.supervisor.helpers import python_process
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.thread_states import process_activity, thread_state
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

PROGRAM = """
import ctypes, os, re, signal, subprocess, sys, threading, time
from seriatim.venue.runtime.readiness import notify_serving, notifying
signal.signal(signal.SIGTERM, lambda *_: print("orderly exit", file=sys.stderr) or sys.exit())
def deadlock(): threading.Event().wait()
def hold_gil(): ctypes.PyDLL(None).pause()
def spin_with_gil(): ctypes.PyDLL(None).pthread_spin_lock(ctypes.byref(locked))
def stop(): os.kill(os.getpid(), signal.SIGSTOP)
def compute():
    while True: pass
def loop():
    while True: time.sleep(0.2)
def beside(target, name=None): threading.Thread(target=target, name=name, daemon=True).start()
locked = ctypes.c_int()
ctypes.CDLL(None).pthread_spin_init(ctypes.byref(locked), 0)
ctypes.CDLL(None).pthread_spin_lock(ctypes.byref(locked))
with notifying():
    {}
"""
BUSY_CHILD = "import os\\nparent = os.getppid()\\nos.nice(19)\\nwhile os.getppid() == parent: pass"
Start = Callable[[str], SupervisedProcess]


@pytest.fixture
def start(monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Starts a watched process that runs a line of code."""
    monkeypatch.setattr(freezes, "BLOCKED_S", 4.0)
    monkeypatch.setattr(watchdog, "BUSY_S", 1.5)
    monkeypatch.setattr(watchdog, "GRACE_S", 3.0)
    with ExitStack() as stack:

        def spawn(code: str) -> SupervisedProcess:
            process = stack.enter_context(closing(SupervisedProcess(["node"], program=("-c", PROGRAM.format(code)))))
            process.watchdog = watchdog.Watchdog(lambda _: None)
            process.spawn()
            return process

        yield spawn


def test_each_kind_of_freeze_ends_the_process_with_its_reason_and_its_stacks(start: Start):
    cases = [
        ("deadlock()", "thread 'main'", "deadlock"),
        ("beside(deadlock, 'seriatim-agent'); loop()", "thread 'seriatim-agent'", "deadlock"),
        ("time.sleep(0.5); beside(hold_gil); loop()", "GIL", "hold_gil"),
        ("time.sleep(0.5); beside(spin_with_gil); loop()", "GIL", "spin_with_gil"),
        (f"subprocess.Popen([sys.executable, '-c', '{BUSY_CHILD}']); stop(); loop()", "stopped", "stop"),
        ("stop(); loop()", "stopped", "stop"),
    ]
    processes = [start(f"notify_serving(); {code}") for code, _, _ in cases]
    for process, (_, reason, function) in zip(processes, cases, strict=True):
        assert process.exit_reason().startswith("frozen: ")
        assert reason in process.exit_reason()
        assert any(line.endswith(f" in {function}") for line in process.log), process.log
    assert (processes[-1].log[-1], processes[2].was_killed) == ("orderly exit", True)


def test_a_stopped_process_logs_its_stacks_before_it_begins_to_exit(start: Start):
    """All threads resume together. If another wrote the stacks, the main one could exit meanwhile."""
    others = "[beside(loop) for _ in range(20)]"
    for process in [start(f"notify_serving(); {others}; stop(); loop()") for _ in range(4)]:
        assert "stopped" in process.exit_reason()
        header, *frames, last = list(process.log)[-4:]
        assert header.startswith("Current thread"), process.log
        assert ([frame.split()[-1] for frame in frames], last) == (["stop", "<module>"], "orderly exit")


def test_a_child_that_outlives_the_process_does_not_hold_up_its_restart(start: Start, tmp_path: Path):
    os.mkfifo(fifo := tmp_path / "fifo")
    process = start(f"subprocess.Popen(['cat', '{fifo}']); sys.exit('last words')")
    try:
        assert process.exit_reason() == "last words"
        assert not process._log_reader.is_alive()
    finally:
        os.close(os.open(fifo, os.O_WRONLY))


def test_a_process_that_is_stopped_during_its_start_fails_to_start(start: Start):
    with pytest.raises(NodeFailed, match=r"frozen: .*stopped"):
        start("stop(); loop()").wait_ready(TIMEOUT_S)


def test_the_limit_of_processor_time_doubles_so_that_a_long_step_ends_at_last(start: Start):
    process = start("notify_serving(); time.sleep(0.5); beside(spin_with_gil); loop()")
    assert "GIL" in process.exit_reason()
    process.spawn()
    assert process.watchdog.freeze is None
    assert process.watchdog._busy_s == 2 * watchdog.BUSY_S


def test_a_slow_process_is_left_alone(start: Start, tmp_path: Path):
    """The parent of a `vfork` waits uninterruptibly, as for a disk. Here it also holds the GIL."""
    os.mkfifo(fifo := tmp_path / "fifo")
    stall = f"os.posix_spawn('/bin/true', ['true'], {{}}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, '{fifo}', 0, 0)])"
    slow = {
        "a start that waits": start("deadlock()"),
        "a replay": start("notify_serving(); os.nice(10); compute()"),
        "a stalled disk": start(f"notify_serving(); time.sleep(0.5); {stall}; loop()"),
        "a working child": start(f"notify_serving(); subprocess.run([sys.executable, '-c', '{BUSY_CHILD}'])"),
        "a store that is down": start("notify_serving(); beside(deadlock, 'sink'); loop()"),
    }
    try:
        wait_for(lambda: sum(process.is_ready for process in slow.values()) == len(slow) - 1)
        time.sleep(2 * watchdog.SAMPLE_INTERVAL_S)
        assert start("notify_serving(); deadlock()").exit_reason().startswith("frozen: ")
        assert [name for name, process in slow.items() if process.watchdog.freeze or not process.is_running] == []
    finally:
        os.close(os.open(fifo, os.O_RDWR))


def test_a_wait_for_a_fuse_file_system_counts_as_one_for_a_disk(tmp_path: Path):
    """The test is the file system: it confirms the mount (fuse(4)), and then answers nothing."""
    if not os.access("/dev/fuse", os.W_OK):
        pytest.skip("needs root, and FUSE")
    libc, folder, detach = ctypes.CDLL(None), bytes(tmp_path), 2
    with ExitStack() as stack:
        device = stack.enter_context(open("/dev/fuse", "r+b", buffering=0))
        if libc.mount(b"test", folder, b"fuse", 0, b"fd=%d,rootmode=40000,user_id=0,group_id=0" % device.fileno()):
            pytest.skip("needs root, and FUSE")
        stack.callback(libc.umount2, folder, detach)
        unique = device.read(1 << 20)[8:16]
        device.write(struct.pack("Ii8sII16x", 40, 0, unique, 7, 22))
        reader = stack.enter_context(python_process("-c", f"open('{tmp_path}/file')"))
        stack.callback(device.close)  # first, or the reader could not be killed
        assert select.select([device], [], [], TIMEOUT_S)[0]
        wait_for(lambda: thread_state(reader.pid, reader.pid).state == "S" and process_activity(reader.pid).awaits_disk)


def test_a_heartbeat_that_nobody_reads_blocks_no_other_report(start: Start):
    fill = "import seriatim.venue.runtime.readiness as r; r.INTERVAL_S = 0"
    own_pipe = "r._channels[r.PIPE_VARIABLE] = str((pipe := os.pipe())[1])"
    until_full = "[time.sleep(0.01) for _ in iter(lambda: r.select.select([], [pipe[1]], [], 0)[1], [])]; time.sleep(1)"
    process = start(f"{fill}; {own_pipe}; r.notify_ready(); {until_full}; notify_serving()")
    assert process.exit_reason() == "exited with code 0"
