"""A spare interpreter shares its parent's imports, and otherwise behaves like a new one."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.waiting import TIMEOUT_S

CHILD = """
import gc, json, os, signal, sys
if sys.argv[1] == "raise":
    raise KeyError("the cause")
if sys.argv[1] == "terminate":
    os.kill(os.getpid(), signal.SIGTERM)
print(json.dumps({
    "imported": [name for name in ("colorsys", "graphlib") if name in sys.modules],
    "title": open("/proc/self/cmdline").read().replace("-P\\0", "").split("\\0"),
    "files": {n: os.path.isdir(f"/dev/fd/{n}") for n in range(100) if os.path.exists(f"/dev/fd/{n}")},
    "state": [__name__, sys.argv, os.getppid(), os.getsid(0) == os.getpid(), os.environ["COLOUR"], gc.isenabled()],
}))
sys.exit(3)
"""
PARENT = """
import atexit, colorsys, json, os, signal, subprocess, sys, threading
from seriatim._common.spares import spare, start_process
options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True, "start_new_session": True}
folder, results = os.open(".", os.O_RDONLY), {}
signal.signal(signal.SIGTERM, lambda *_: None)
atexit.register(print, "the parent's exit handler", file=sys.stderr)

def run(name, argument="long" * 2000):
    command, environment = [sys.executable, "-m", "child", argument], {**os.environ, "COLOUR": "red"}
    process = start_process(command, pass_fds=[os.dup2(folder, 50)], env=environment, **options)
    output, errors = process.communicate()
    results[name] = {**json.loads(output or "{}"), "errors": errors, "code": process.returncode}

def children():
    return [*map(int, open("/proc/thread-self/children").read().split())]

with spare("other", **options), spare("child"), spare("child", preload=["graphlib"], **options):
    run("forked")
    run("second")
results["left"] = children()
for name in ("raise", "terminate"):
    with spare("child", **options):
        run(name, name)
with spare("child", **options):
    os.kill(children()[0], signal.SIGKILL)
    os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
    run("killed")
pending = [signal.SIGUSR1]
signal.signal(signal.SIGUSR1, signal.default_int_handler)
os.register_at_fork(after_in_parent=lambda: pending and signal.raise_signal(pending.pop()))
try:
    with spare("child"):
        pass
except KeyboardInterrupt:
    results["interrupted"] = children()
with spare("orphan"):  # it holds this process's output open until it exits
    threading.Thread(target=signal.pause).start()
    with spare("child", **options):
        run("threads")
    print(json.dumps(results), flush=True)
    os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    folder: Path = tmp_path_factory.mktemp("spares")
    (folder / "child.py").write_text(CHILD)
    command, buffered = (
        [sys.executable, "-c", PARENT],
        {**os.environ, "PYTHONUNBUFFERED": "", "PYTHONPATH": str(folder)},
    )
    parent = subprocess.run(command, cwd=folder, env=buffered, capture_output=True, timeout=TIMEOUT_S, check=False)
    assert (parent.returncode, parent.stderr) == (-signal.SIGKILL, b"")
    return json.loads(parent.stdout)


def test_a_spare_differs_from_a_new_interpreter_only_by_its_imports(results: dict[str, Any]):
    assert results["forked"] == results["second"] | {"imported": ["colorsys", "graphlib"]}
    assert (results["forked"]["code"], results["forked"]["files"]["50"]) == (3, True)


@pytest.mark.parametrize("case", ["second", "killed", "threads"])
def test_a_command_without_a_usable_spare_gets_a_new_interpreter(results: dict[str, Any], case: str):
    assert (results[case]["imported"], results[case]["code"]) == ([], 3)


def test_an_exception_or_a_signal_ends_a_spare_as_usual(results: dict[str, Any]):
    assert (results["raise"]["code"], results["terminate"]["code"]) == (1, -signal.SIGTERM)
    assert results["raise"]["errors"].endswith("KeyError: 'the cause'\n")


def test_unused_spares_end_with_their_context(results: dict[str, Any]):
    assert results["left"] == []


def test_a_signal_during_the_fork_interrupts_the_parent_and_leaves_no_spare(results: dict[str, Any]):
    assert results["interrupted"] == []
