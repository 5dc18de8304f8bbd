"""Threads that share an engine: every caller gets the events of its own call."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from threading import Barrier

import pytest

from seriatim.engine import CancelOrder, Engine, command_body
from tests.waiting import TIMEOUT_S

CALLS = 3_000


@pytest.fixture(autouse=True)
def _frequent_thread_switches():
    """Switch threads as often as Python allows."""
    interval_s = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    yield
    sys.setswitchinterval(interval_s)


def test_each_thread_gets_the_events_of_its_own_session():
    engine = Engine()
    engine.define_instrument(1, "AAPL", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    body = command_body(CancelOrder(1))
    start = Barrier(2)

    def count_foreign_events(session: int) -> int:
        start.wait(TIMEOUT_S)
        responses = [engine.execute_bytes(session, body) for _ in range(CALLS)]
        return sum([getattr(event, "session", None) for event in events] != [session] for events in responses)

    with ThreadPoolExecutor(2) as pool:
        assert list(pool.map(count_foreign_events, (7, 8))) == [0, 0]


FORKING_PROGRAM = """
import os, sys, threading, time
from decimal import Decimal
from seriatim.engine import Engine
from seriatim.tools.bench import engine_flow

engine = Engine()
engine.define_instrument(1, "AAPL", tick_size=Decimal("0.01"), lot_size=Decimal(1))
commands = engine_flow.generate(20_000, lambda _done: None)
end_s = time.monotonic() + 3

def use():
    while time.monotonic() < end_s:
        engine.apply_array(commands[:500])
        engine.snapshot()

for _ in range(2):
    threading.Thread(target=use, daemon=True).start()
while time.monotonic() < end_s:
    child = os.fork()
    if not child:
        engine.apply_array(commands[:500])
        Engine.load(engine.snapshot())
        os._exit(0)
    deadline_s = time.monotonic() + 10
    while not (pid_and_status := os.waitpid(child, os.WNOHANG))[0]:
        if time.monotonic() > deadline_s:
            os.kill(child, 9)
            sys.exit("a child hangs in an engine that a thread of its parent was using")
        time.sleep(0.001)
    assert pid_and_status[1] == 0
"""


@pytest.mark.system
def test_a_child_forked_while_threads_use_an_engine_gets_a_consistent_copy():
    result = subprocess.run(
        [sys.executable, "-c", FORKING_PROGRAM], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert result.returncode == 0, result.stderr


EXITING_PROGRAM = """
import threading
from seriatim.engine import Engine

def use(engine):
    while True:
        engine.snapshot()
        started.set()

started = threading.Event()
for _ in range(4):
    threading.Thread(target=use, args=(Engine(),), daemon=True).start()
started.wait(30)
"""


def test_a_program_exits_cleanly_while_daemon_threads_are_in_native_calls():
    result = subprocess.run(
        [sys.executable, "-c", EXITING_PROGRAM], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert (result.returncode, result.stderr) == (0, "")
