"""`SupervisedVenue` starts and stops its processes in stages, and names those that fail."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.errors import NodeFailed
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

pytestmark = pytest.mark.system

STAND_IN = """
import os, signal, sys, time
from seriatim.venue.runtime.readiness import notify_serving, notifying
name, events, awaited = sys.argv[1:4]
def record(event):
    with open(events, "a") as file:
        print(name, event, file=file)
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
with notifying():
    record("spawned")
    while awaited not in open(events).read():
        time.sleep(0.01)
    record("ready")
    notify_serving()
signal.sigwait({signal.SIGTERM})
if name == "sink":
    signal.pause()
record("stopped")
"""
"""Stands in for a command. It is ready once the file of events holds a text; as a sink, it ignores SIGTERM."""


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[SupervisedVenue]:
    with SupervisedVenue(tmp_path) as venue:
        yield venue


def add(venue: SupervisedVenue, command: str, awaited: str = "") -> SupervisedProcess:
    arguments = command, str(venue.folder / "events"), awaited
    return venue.add(command, SupervisedProcess(arguments, program=("-c", STAND_IN)))


def test_the_processes_of_a_stage_start_together_after_earlier_stages_and_stop_before_them(venue: SupervisedVenue):
    gateway = add(venue, "gateway")
    add(venue, "recorder", "marketdata spawned")
    add(venue, "marketdata", "recorder spawned")
    add(venue, "driver")
    venue.start(Stage.FOLLOWERS)
    assert not gateway.is_running
    venue.start()
    venue.stop()
    events = (venue.folder / "events").read_text().splitlines()
    assert events[:2] == ["driver spawned", "driver ready"]
    assert events[6:9] == ["gateway spawned", "gateway ready", "gateway stopped"]
    assert events[11:] == ["driver stopped"]


def test_start_reports_a_spawned_process_that_has_failed_meanwhile(venue: SupervisedVenue):
    recorder = add(venue, "recorder", "never")
    venue.spawn(Stage.FOLLOWERS)
    recorder.kill()
    with pytest.raises(NodeFailed, match="recorder"):
        venue.start()


def test_a_killed_process_is_reported_and_is_the_only_one_restarted(venue: SupervisedVenue):
    add(venue, "driver")
    recorder, spawned = add(venue, "recorder"), []
    venue.start()
    recorder.kill()
    venue.check_running(excused=[recorder])
    with pytest.raises(NodeFailed, match=r"^recorder "):
        venue.check_running()
    venue.start(on_spawn=spawned.append)
    assert spawned == ["recorder"]
    assert recorder.is_ready


def test_a_process_that_ignores_sigterm_is_killed_and_reported(venue: SupervisedVenue):
    sink = add(venue, "sink")
    venue.start()
    with pytest.raises(NodeFailed, match=r"^sink "):
        venue.stop(0.1)
    assert sink.was_killed


def test_a_start_that_is_stopped_leaves_out_the_later_stages(venue: SupervisedVenue):
    driver, gateway = add(venue, "driver", "never"), add(venue, "gateway")
    venue.start(stopped=lambda: driver.is_running)
    assert (driver.is_ready, gateway.process) == (False, None)
