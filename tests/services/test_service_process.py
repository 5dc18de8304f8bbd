"""`seriatim service` beside a real node and recorder."""

import os
import resource
import shutil
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, SequencedMessage, subscribe
from seriatim.errors import NodeFailed
from seriatim.journal.storage.bounds import journal_start
from seriatim.metrics.counters import counts
from seriatim.recorder.event_log.layout import segments
from seriatim.services._journal_check.comparison import compare_outputs
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG
from seriatim.venue.supervisor.venue import Stage
from tests.command_line import output_of, run_process
from tests.idling import idling
from tests.services.copies import HOSTED, Copy, counters, service_venue
from tests.services.hosted import Tally
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system
both_sources = pytest.mark.parametrize("is_local", [False, True], ids=["recorder", "log"])

KEEP_LITTLE = "--keep=0.001"
TRUNCATING = *SMALL_LOG, "--segment-mib=1", KEEP_LITTLE


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[Venue]:
    with service_venue(tmp_path, node=[KEEP_LITTLE], recorder=TRUNCATING) as venue:
        yield venue


def started(venue: Venue, *options: str, is_local: bool = False) -> Copy:
    copy = Copy(venue, "Tally", *options, *[f"--log={venue.log}"] * is_local)
    copy.start()
    return copy


def publish(venue: Venue, topic: str = "in", payload: bytes = b"", count: int = 1) -> int:
    with Client(ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S)) as client:
        return client.publish_many(topic, [payload or os.urandom(8_000) for _ in range(count)])


def tally(venue: Venue) -> int:
    """Publish an input, and return the next output."""
    with subscribe("out", start=publish(venue), log=venue.log) as outputs:
        return int(outputs.receive(TIMEOUT_S).payload)


def snapshots(venue: Venue) -> list[Path]:
    return sorted(venue.folder.glob("snapshots/Tally/*"))


def compare(venue: Venue, service_class: str):
    options = "--name=Tally", "--against", venue.journal, "--snapshots", venue.folder / "snapshots"
    return run_process("service", f"{HOSTED}:{service_class}", *options)


def test_a_copy_idles_stops_with_a_snapshot_and_continues_from_it(venue: Venue):
    copy = started(venue)
    assert tally(venue) == 1
    [usage] = idling([copy.process.pid], lambda: time.sleep(3))
    assert usage.wake_ups_per_s < 100, usage
    assert copy.exit_code() == 0
    [file] = snapshots(venue)
    copy.start()
    assert str(file) in copy.text
    assert tally(venue) == 2


@both_sources
def test_a_copy_outlasts_and_reports_outages(venue: Venue, is_local: bool):
    copy = started(venue, is_local=is_local)
    for count, names in enumerate((["recorder"], ["node"], ["driver", "node", "recorder"]), 1):
        copy.log.clear()
        for name in names:
            venue.processes[name].kill()
        copy.await_log('"warning"')
        venue.start(Stage.FOLLOWERS)
        assert tally(venue) == count


@both_sources
def test_a_copy_waits_for_its_venue_and_can_be_stopped_meanwhile(tmp_path: Path, is_local: bool):
    with closing(Venue(tmp_path, recorder=())) as venue:  # not started yet
        copies = [Copy(venue, "Tally", *[f"--log={venue.log}"] * is_local) for _ in range(2)]
        for copy in copies:
            copy.spawn()
            copy.await_log("service is stalled")
        assert copies[0].exit_code() == 0
        venue.start(Stage.FOLLOWERS)
        assert tally(venue) == 1
        copies[1].await_log("service continues")


def test_a_hung_callback_is_reported_and_can_be_stopped(venue: Venue):
    copy = started(venue)
    copy.hang_file.touch()
    publish(venue)
    copy.await_log("its code")
    assert copy.exit_code() == 1
    assert "hangs in" in copy.exit_reason()
    assert not snapshots(venue)


def test_a_failure_shows_the_users_traceback_and_names_the_input(venue: Venue):
    seq, copy = publish(venue, payload=b"seven"), Copy(venue, "Fragile")
    with pytest.raises(NodeFailed, match=f"ValueError.* on 'in' at seq {seq}"):
        copy.start()
    assert "int(message.payload)" in copy.text
    assert "_machine.py" not in copy.text


def test_a_wrong_version_is_found_and_leaves_the_snapshots_alone(venue: Venue):
    copy = started(venue)
    assert (tally(venue), copy.exit_code()) == (1, 0)
    copy.start()
    publish(venue, payload=b"x", count=100)
    wait_for(lambda: counters(venue.aeron_dir, "outputs") == {"Tally 1": 101})
    files, same, other = snapshots(venue), compare(venue, "Tally"), compare(venue, "Doubled")
    assert (same.returncode, other.returncode) == (0, 1), same.stderr
    assert 1 < len(other.stdout.splitlines()) < 30, other.stderr
    with pytest.raises(NodeFailed, match="differs from the log"):
        Copy(venue, "Doubled", "--name=Tally", "--snapshot-interval=0.1").start()
    assert snapshots(venue) == files
    assert tally(venue) == 102


def test_a_version_that_changed_its_outputs_is_compared_from_a_snapshot(venue: Venue):
    copy = started(venue)
    assert (tally(venue), copy.exit_code()) == (1, 0)
    options = "--against", venue.journal, "--from-snapshot", *snapshots(venue)
    Copy(venue, "Doubled", "--name=Tally").start()
    assert tally(venue) == 3
    assert "none" in run_process("service", f"{HOSTED}:Doubled", "--name=Tally", *options).stdout
    assert "b'2' instead of" in run_process("service", f"{HOSTED}:Tally", *options).stdout
    assert "belongs to the service Tally" in run_process("service", f"{HOSTED}:Doubled", *options).stderr


def test_outputs_in_flight_are_no_differences(venue: Venue):
    class Releasing(Tally):
        def on_message(self, message: SequencedMessage) -> None:
            copy.hang_file.unlink()
            super().on_message(message)

    copy = started(venue)
    copy.hang_file.touch()
    with subscribe("in", start=publish(venue), journal=venue.journal) as inputs:
        inputs.receive(TIMEOUT_S)
    assert list(compare_outputs(ServiceMachine(Releasing(), "Tally"), venue.journal, b"")) == []


def test_a_failing_disk_does_not_stop_the_service(venue: Venue):
    copy = started(venue, "--snapshot-interval=0.1")
    limits = resource.prlimit(copy.process.pid, resource.RLIMIT_FSIZE, (100, resource.RLIM_INFINITY))
    assert tally(venue) == 1
    copy.await_log("cannot write a snapshot")
    assert tally(venue) == 2
    resource.prlimit(copy.process.pid, resource.RLIMIT_FSIZE, limits)
    seq = publish(venue)
    wait_for(lambda: counters(venue.aeron_dir, "snapshot seq").get("Tally 1", 0) >= seq)


@both_sources
def test_after_a_restore_a_running_copy_returns_to_an_older_snapshot(venue: Venue, is_local: bool):
    copy = started(venue, is_local=is_local)
    assert (tally(venue), copy.exit_code()) == (1, 0)
    output_of("journal", "backup", venue.journal, venue.folder / "backup")
    copy.start()
    assert (tally(venue), tally(venue), copy.exit_code()) == (2, 3, 0)
    copy.start()
    copy.log.clear()
    for name in ("recorder", "node"):
        venue.processes[name].stop()
    output_of("journal", "restore", venue.folder / "backup", venue.journal)
    venue.start(Stage.FOLLOWERS)
    copy.await_log(str(snapshots(venue)[0]))
    assert tally(venue) == 2


def test_the_snapshot_of_another_venue_is_skipped(venue: Venue):
    copy = started(venue)
    assert (tally(venue), copy.exit_code()) == (1, 0)
    venue.stop()
    shutil.rmtree(venue.journal)
    shutil.rmtree(venue.log)
    venue.start()
    assert "it is from another venue" in copy.text
    assert tally(venue) == 1


def test_the_event_log_of_another_venue_is_refused(venue: Venue):
    publish(venue, payload=b"x", count=1_000)
    with SupervisedNode() as other:
        (copy := Copy(venue, "Tally", f"--log={venue.log}", f"--aeron-dir={other.aeron_dir}")).spawn()
        with pytest.raises(NodeFailed, match="is not that of the venue"):
            wait_for(lambda: publish(venue, payload=b"x") and copy.wait_ready(0.2))


def test_a_stopped_service_holds_history_and_a_new_host_needs_none_before_its_state(venue: Venue):
    def fill() -> list[str]:
        publish(venue, "filler", count=100)
        time.sleep(0.3)
        return [each.labels.get("holder", "") for each in counts(venue.aeron_dir) if each.value]

    copy = started(venue, "--snapshot-interval=0.1", is_local=True)
    assert (tally(venue), copy.exit_code()) == (1, 0)
    wait_for(lambda: any(holder.startswith("service-Tally") for holder in fill()))
    assert segments(venue.log)[0] == 1
    copy.start()
    wait_for(lambda: fill() and segments(venue.log)[0] > 1 and journal_start(venue.journal) > 1)
    assert copy.exit_code() == 0
    Copy(venue, "Tally", f"--snapshots={venue.folder / 'elsewhere'}").start()
    assert tally(venue) == 2
    assert (same := compare(venue, "Tally")).returncode == 0, same.stderr
    assert "b'3'" in compare(venue, "Doubled").stdout


def test_before_logic_version_9_a_copy_claims_its_log_and_a_copied_snapshot_replaces_it(tmp_path: Path):
    with service_venue(tmp_path, node=[KEEP_LITTLE, "--logic-version=8"], recorder=TRUNCATING) as venue:
        copy = started(venue, "--snapshot-interval=0.1", is_local=True)
        assert tally(venue) == 1
        assert list(venue.log.glob("service-Tally-*.claim"))
        with pytest.raises(NodeFailed, match="upgrade the venue first"):
            Copy(venue, "Account").start()
        wait_for(lambda: publish(venue, "filler", count=100) and segments(venue.log)[0] > 1)
        assert copy.exit_code() == 0
        newcomer = Copy(venue, "Tally", f"--snapshots={venue.folder / 'elsewhere'}")
        with pytest.raises(NodeFailed, match=r"truncated .* snapshot of another copy.*elsewhere/Tally"):
            newcomer.start()
        (folder := venue.folder / "elsewhere/Tally").mkdir(parents=True)
        shutil.copy(snapshots(venue)[-1], folder)
        newcomer.start()
        assert tally(venue) == 2
