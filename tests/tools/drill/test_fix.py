"""A short run of `seriatim drill fix`, and tests of its checker with faults injected into that run's records."""

import signal
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from seriatim.engine import EventKind
from seriatim.gateways.fix.message import SOH
from seriatim.tools.drill.fix import GATEWAY, RECORDER, VICTIMS, FixDrillOptions, FixRun, trade
from seriatim.tools.drill.fix_checker import (
    SessionMessage,
    SessionRecord,
    as_dict,
    check_sessions,
    fields_of,
    outcome_of,
)
from seriatim.tools.output.labels import field_rows
from tests.bus.bus_help import popen
from tests.gateways.deployment import deployed

pytestmark = pytest.mark.system

OPTIONS = FixDrillOptions(times=len(VICTIMS), seed=1_914, clients=3, liveness_s=5.0)


@pytest.fixture(scope="module")
def records(tmp_path_factory: pytest.TempPathFactory) -> list[SessionRecord]:
    """Session records of clients whose gateway and node were killed."""
    folder: Path = tmp_path_factory.mktemp("drill")
    session_records, counts = trade(OPTIONS, folder)
    assert counts["kills"] == OPTIONS.times
    assert counts["logons"] > OPTIONS.clients
    return session_records


@pytest.mark.smoke
def test_a_double_kill_restarts_both_victims_and_no_other_process(tmp_path: Path):
    with deployed(tmp_path) as venue:
        processes = venue.node, venue.gateway, venue.recorder
        before = [popen(process) for process in processes]
        FixRun(*processes, traders=[]).kill([RECORDER, GATEWAY])
        assert [process.poll() for process in before] == [None, -signal.SIGKILL, -signal.SIGKILL]
        assert all(process.is_running for process in processes)


@pytest.mark.timeout(300)
def test_kills_leave_one_outcome_per_order_and_stable_sequence_numbers(records: list[SessionRecord]):
    verdict = check_sessions(records)
    assert verdict.passed, "\n".join(verdict.examples)
    assert min(verdict.orders_and_changes, verdict.reports) > 100
    kinds = {EventKind(kind) for record in records for kind in np.unique(record.logged["kind"])}
    assert {EventKind.ACCEPTED, EventKind.FILLED, EventKind.CANCELLED, EventKind.REPLACED} <= kinds


def test_the_result_has_labels(records: list[SessionRecord]):
    rows = {label: value for label, value, _ in field_rows({"logons": 9, **as_dict(check_sessions(records))})}
    assert (rows["logons"], rows["requests without an outcome"]) == ("9", "0")


def fill_index(messages: list[SessionMessage]) -> int:
    """Index of a fill report."""
    return next(
        index for index, message in enumerate(messages) if fields_of(message.content).get("17", "").startswith("T")
    )


def outcome_index(messages: list[SessionMessage]) -> int:
    return next(index for index, message in enumerate(messages) if outcome_of(fields_of(message.content)))


def lose(messages: list[SessionMessage]) -> None:
    number = messages[fill_index(messages)].number
    messages[:] = [message for message in messages if message.number != number]


def gap_fill(messages: list[SessionMessage]) -> None:
    index = fill_index(messages)
    messages[index] = replace(messages[index], content="")


def repeat(messages: list[SessionMessage]) -> None:
    next_number = max(message.next for message in messages)
    messages.append(replace(messages[fill_index(messages)], number=next_number, next=next_number + 1))


def change(messages: list[SessionMessage]) -> None:
    index = fill_index(messages)
    messages[index] = replace(messages[index], content=messages[index].content.replace(f"{SOH}14=", f"{SOH}14=9"))


def duplicate_outcome(messages: list[SessionMessage]) -> None:
    next_number, first = max(message.next for message in messages), messages[outcome_index(messages)]
    content = first.content.replace(f"{SOH}17=", f"{SOH}17=9")
    messages.append(SessionMessage(next_number, next_number + 1, content))


@pytest.mark.parametrize(
    ("fault", "found"), [(lose, "missing"), (gap_fill, "changed"), (repeat, "reported_twice"), (change, "changed")]
)
@pytest.mark.parametrize("where", ["received", "resent"])
def test_the_checker_finds_a_fault_in_either_the_original_or_the_resent_messages(
    records: list[SessionRecord], fault: Callable[[list[SessionMessage]], None], found: str, where: str
):
    messages = list(getattr(records[0], where))
    fault(messages)
    verdict = check_sessions([replace(records[0], **{where: messages}), *records[1:]])
    assert getattr(verdict, found) > 0
    assert not verdict.passed


@pytest.mark.parametrize(
    ("fault", "found"), [(gap_fill, "unlike_log"), (change, "unlike_log"), (duplicate_outcome, "answered_twice")]
)
def test_the_checker_finds_a_fault_common_to_the_original_and_the_resent_messages(
    records: list[SessionRecord], fault: Callable[[list[SessionMessage]], None], found: str
):
    """Each sequence number is kept once, so that both views get the same fault."""
    unique = list({message.number: message for message in records[0].resent}.values())
    fault(unique)
    verdict = check_sessions([replace(records[0], received=unique, resent=unique)])
    assert getattr(verdict, found) > 0


def test_the_checker_finds_an_order_without_an_outcome_and_an_event_that_the_log_lacks(records: list[SessionRecord]):
    record = records[0]
    assert check_sessions([replace(record, requests={**record.requests, "lost": "D"})]).unanswered == 1
    fill = int(np.flatnonzero(record.logged["kind"] == EventKind.FILLED)[0])
    assert check_sessions([replace(record, logged=np.delete(record.logged, fill))]).unlike_log > 0
