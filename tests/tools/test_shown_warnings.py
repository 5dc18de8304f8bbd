"""`seriatim up` shows its components' warnings and errors, within limits, and never holds a component up for that."""

import json
import os
import subprocess
import sys
import threading
from types import SimpleNamespace
from typing import Any

import pytest

from seriatim._common.log import Log
from seriatim.gateways.tenant_funds import STRANDED
from seriatim.tools.commands.up_status import exit_line, supervise
from seriatim.venue.components import Component
from seriatim.venue.log_relay import (
    KINDS_MAX,
    PLAIN_FACTOR,
    TEXT_MAX,
    WARNINGS,
    WHOLE_LOG,
    FloodLimit,
    LogRelay,
    never_wait_for_log,
    write_unless_blocked,
)
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.waiting import TIMEOUT_S, wait_for

Record = tuple[str, str, dict[str, Any]]
FLOODED_SUPERVISOR = """
from seriatim.tools.output.logs import set_up_logs
from seriatim.venue.components import Component
from seriatim.venue.supervisor.process import SupervisedProcess
set_up_logs(True)
FLOOD = "import sys\\nfor number in range(2_000): print(number, 'é' * 2_000, file=sys.stderr)"
component = Component("fix", SupervisedProcess(["gateway"], program=["-c", FLOOD]), "")
component.supervised.spawn()
print(component.supervised.exit_reason(), flush=True)
input()
while component._relay._left_out:
    component._relay.poll()
"""


@pytest.fixture
def shown(monkeypatch: pytest.MonkeyPatch) -> list[Record]:
    """The records of the logger of `seriatim up`."""
    records: list[Record] = []
    monkeypatch.setattr(Log, "handler", lambda name, *record: name == "seriatim.up" and records.append(record))
    return records


def line(event: str, level: str = "warning", **details: object) -> str:
    return json.dumps({"timestamp": "now", "level": level, "event": event, **details})


def feed(relay: LogRelay, *lines: str) -> LogRelay:
    for each in lines:
        relay.on_line(each)
    return relay


@pytest.mark.system
def test_a_childs_warnings_and_errors_are_shown_and_its_final_error_is_the_reason_for_its_exit(shown: list[Record]):
    lines = line("started", "info"), line(STRANDED, funds="99 USD"), line("failed", "error"), "Traceback"
    log = "\n".join((*lines, "seriatim: it has", "two lines"))
    component = Component("http", SupervisedProcess(["gateway"], program=["-c", f"raise SystemExit({log!r})"]), "")
    component.supervised.spawn()
    assert component.supervised.exit_reason() == "it has two lines"
    component.close()
    assert shown == [
        ("warning", STRANDED, {"funds": "99 USD", "component": "http"}),
        ("error", "failed", {"component": "http"}),
        ("error", "Traceback", {"component": "http"}),
    ]


def test_processes_are_polled_while_nobody_reads_the_supervisors_log(monkeypatch: pytest.MonkeyPatch):
    is_read, rounds = threading.Event(), iter([False, False, True])
    monkeypatch.setattr(Log, "handler", staticmethod(lambda *_: is_read.wait(TIMEOUT_S) or is_read.set()))
    never_wait_for_log()
    exited = SimpleNamespace(poll=lambda: Log("seriatim.up").warning("any") or True, name="fix", exit_reason="killed")
    try:
        supervise([exited], None, lambda _: next(rounds), live_view=False, as_json=True)
        assert not is_read.is_set()
    finally:
        is_read.set()
        wait_for(lambda: write_unless_blocked(lambda: None))


@pytest.mark.system
def test_a_child_is_not_held_up_while_nobody_reads_the_supervisors_log():
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-c", FLOODED_SUPERVISOR], **pipes) as supervisor:
        try:
            assert supervisor.stdout.readline() == b"exited with code 0\n"
            first = os.read(supervisor.stderr.fileno(), 1 << 20)
            *lines, summary = map(json.loads, (first + supervisor.communicate(b"\n", TIMEOUT_S)[1]).splitlines())
        finally:
            supervisor.kill()
    assert len(lines) < PLAIN_FACTOR * WARNINGS.burst
    assert len(lines) + summary["lines"] == 2_000


@pytest.mark.parametrize("is_whole", [False, True])
def test_a_flood_is_cut_off_and_counted_and_hides_no_other_warning(shown: list[Record], is_whole: bool):
    relay, burst = LogRelay("fix"), (WHOLE_LOG if is_whole else WARNINGS).burst
    if is_whole:
        relay.show_all()
    feed(relay, *(line("refused", client=number) for number in range(3 * burst)), line("disk full")).poll()
    *refusals, other, summary = shown
    assert burst <= len(refusals) < 2 * burst
    assert other[1] == "disk full"
    assert summary[2] == {"lines": 3 * burst - len(refusals), "last": "refused", "component": "fix"}
    feed(relay, *[line("refused", client=0)] * burst).poll()
    assert "lines" not in shown[-1][2] or shown[-1] is summary, "a summary is not repeated at once"


def test_the_steady_rate_follows_the_burst():
    limit = FloodLimit(WARNINGS)
    admitted = sum(limit.admits(tenth / 10, "refused", tenth) for tenth in range(36_000))
    assert admitted == pytest.approx(WARNINGS.burst + 3_600 * WARNINGS.per_s, abs=1)


def test_an_exact_repeat_is_shown_once_a_minute():
    limit = FloodLimit(WARNINGS)
    assert [now_s for now_s in range(150) if limit.admits(now_s, "store down", {"error": "refused"})] == [0, 60, 120]


def test_events_whose_text_varies_share_a_limit_until_the_flood_is_over():
    limit = FloodLimit(WARNINGS)
    assert sum(limit.admits(0, f"client {number}") for number in range(1_000)) == KINDS_MAX + WARNINGS.burst
    assert sum(limit.admits(3_600, f"user {number}") for number in range(1_000)) == KINDS_MAX + WARNINGS.burst


def test_the_stacks_of_a_frozen_process_are_shown_after_a_flood(shown: list[Record]):
    relay = feed(LogRelay("node"), *["noise"] * 2 * PLAIN_FACTOR * WARNINGS.burst)
    relay.on_freeze("it was stopped")
    feed(relay, "Thread 1")
    assert [(shown[-2][2]["reason"], shown[-1][1])] == [("it was stopped", "Thread 1")]


def test_a_long_value_keeps_its_beginning_and_its_end(shown: list[Record]):
    feed(LogRelay("http"), line("failed", error=f"Traceback{'x' * 100_000}KeyError", keys=["x"] * 100_000))
    [(_, _, details)] = shown
    assert (details["error"][:9], details["error"][-8:]) == ("Traceback", "KeyError")
    assert len(details["error"]) == len(details["keys"]) == TEXT_MAX + 1


@pytest.mark.parametrize(
    "text",
    ["hello", "[1]", "[" * 100_000, line("x", "_emit"), line("x", self=1), '{"timestamp":1,"level":"info","event":[]}'],
    ids=range(6),
)
def test_whatever_a_service_prints_is_shown_as_text(shown: list[Record], text: str):
    (relay := LogRelay("service", prints=True)).show_all()
    feed(relay, text)
    assert shown == [("info", text, {"component": "service"})]


def test_an_exit_reason_cannot_control_the_terminal():
    component = Component("copy", SupervisedProcess(["service"]), "", exit_reason="KeyError \x1b[2J")
    assert exit_line(component) == r"copy: KeyError \x1b[2J"


def test_a_number_that_json_lacks_is_shown_as_text(shown: list[Record]):
    feed(LogRelay("sink"), line("slow", rate=float("inf")))
    assert shown[0][2]["rate"] == "Infinity"
