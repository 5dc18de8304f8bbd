"""A replica survives `close`, a fork and the program's exit, and its results never expose freed memory."""

import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.errors import SeriatimError
from seriatim.journal import JournalReader
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.replica import Replica
from tests.bus.bus_help import instrument
from tests.recorder.recorder_help import replayed_events
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S


def test_a_closed_replica_raises():
    with Replica() as replica:
        assert replica.state.seq == 0
    replica.close()
    with pytest.raises(SeriatimError, match="this replica is closed"):
        _ = replica.state


def test_recorded_events_outlive_later_calls_and_their_replica(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        for number in (1, 2, 3):
            client.call(instrument(number, f"TREE{number}"))
    with RecordingReplica() as replica, JournalReader(tmp_path / "journal") as reader:
        views = [replica.record(block.data).events.rows for block in reader]
    del replica
    events = np.concatenate(views)
    assert events["instrument"].tolist() == [1, 2, 3]
    assert events.tolist() == replayed_events(tmp_path / "journal").tolist()


FORKING_PROGRAM = """
import os, signal, threading
from seriatim.errors import UsedAfterFork
from seriatim.sequencer.replica import Replica

def save():
    while True:
        replica.save(bytes(16))

def is_refused_in_child():
    if not (child := os.fork()):
        signal.alarm(20)
        try:
            with replica:
                replica.state
        except UsedAfterFork:
            os._exit(3)
        os._exit(0)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    assert code in (0, 3), code
    return code == 3

replica = Replica()
assert not is_refused_in_child()
for _ in range(4):
    threading.Thread(target=save, daemon=True).start()
while not is_refused_in_child():
    pass
"""

EXITING_PROGRAM = """
import sys, threading, time
from pathlib import Path
from seriatim import errors
from seriatim.journal.storage.wal import read_wal
from seriatim.sequencer.replica import Replica

def never_return(*_):
    inside.release()
    while True:
        time.sleep(0.001)

class SlowPath(type(Path())):
    __fspath__ = never_return

class SlowExit:
    def __del__(self, sleep=time.sleep):
        sleep(0.2)  # the threads wake while the interpreter is finalised

inside, replica, errors.native_error = threading.Semaphore(0), Replica(), never_return
sys.modules["slow_exit"] = SlowExit()
replica.close()
for call in (lambda: replica.state, lambda: read_wal(SlowPath("journal"), 1, 1, 1)):
    threading.Thread(target=call, daemon=True).start()
    inside.acquire()
"""


def run_program(program: str) -> None:
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert result.returncode == 0, result.stderr


def test_a_child_forked_during_another_threads_call_raises_instead_of_hanging():
    run_program(FORKING_PROGRAM)


def test_a_program_exits_while_daemon_threads_run_python_code_for_a_native_call():
    run_program(EXITING_PROGRAM)
