"""Services are deployed, renamed and repaired beside a real node and recorder."""

import json
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig
from seriatim.errors import NodeFailed
from tests.command_line import output_of, run_process
from tests.services.copies import HOSTED, Copy, Requests, counters, service_venue
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[Venue]:
    with service_venue(tmp_path) as venue:
        yield venue


def config(venue: Venue, **settings) -> ClientConfig:
    return ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S, **settings)


def started(venue: Venue, service_class: str, *options: str, name: str = "Account") -> Copy:
    """Each copy has an empty directory, as on a new host."""
    folder = venue.folder / f"host-{len(venue.processes)}"
    (copy := Copy(venue, service_class, f"--name={name}", f"--snapshots={folder}", *options)).start()
    return copy


def failure_of(copy: Copy) -> str:
    wait_for(lambda: copy.process.poll() is not None)
    assert copy.process.returncode == 1
    copy.exit_reason()
    return " ".join(copy.text.split())


def ask(venue: Venue, payload: bytes, topic: str = "add") -> bytes:
    with Client(config(venue)) as client:
        return client.request(topic, payload).payload


def manage(venue: Venue, *arguments: object) -> str:
    return output_of("service", *arguments, "--aeron-dir", venue.aeron_dir)


def listed(venue: Venue) -> dict:
    return json.loads(manage(venue, "list", "--json"))["services"][0]


@pytest.mark.parametrize("is_local", [False, True], ids=["recorder", "log"])
def test_new_versions_take_over_under_traffic_and_the_old_ones_exit(venue: Venue, is_local: bool):
    options = [f"--log={venue.log}"] * is_local
    old = [started(venue, "Account", *options) for _ in range(2)]
    with Requests(lambda: config(venue)) as requests:
        for version in 2, 3:
            requests.await_replies()
            new = [started(venue, f"AccountV{version}", *options) for _ in range(2)]
            requests.await_replies(version)
            assert all(f"version {version} of service Account has taken over" in failure_of(copy) for copy in old)
            old = new
        with pytest.raises(NodeFailed, match="give the old code the logic_version 4"):
            started(venue, "AccountV2", *options)
    against = "--name=Account", "--against", venue.journal, "--snapshots", venue.folder / "none"
    assert (result := run_process("service", f"{HOSTED}:AccountV3", *against)).returncode == 0, result


def test_code_with_other_outputs_continues_after_all_copies_have_stopped_under_traffic(venue: Venue):
    old = [started(venue, "Account") for _ in range(2)]
    with Requests(lambda: config(venue)) as requests:
        requests.await_replies()
        assert [copy.exit_code() for copy in old] == [0, 0]
        new = [started(venue, "Unannounced") for _ in range(2)]
        requests.await_replies(2)
        new[0].kill()
        requests.await_replies(2)


def test_a_comparison_finds_the_venues_snapshots_and_warns_if_it_compares_nothing(venue: Venue):
    def compares_outputs(*options: object) -> bool:
        arguments = f"{HOSTED}:AccountV2", "--name=Account", "--against", venue.journal, *options
        result = run_process("service", *arguments, cwd=working_directory)
        assert result.returncode == 0, result.stderr
        return "nothing was compared" not in result.stderr

    (working_directory := venue.folder / "elsewhere").mkdir()
    of_venue, local = (folder / "service-snapshots" for folder in (venue.journal.parent, working_directory))
    for service_class in "Account", "AccountV2", "AccountV2":
        (copy := Copy(venue, service_class, "--name=Account", f"--snapshots={of_venue}")).start()
        ask(venue, b"5")
        assert copy.exit_code() == 0
    assert not compares_outputs("--snapshots", venue.folder / "none")
    (local / "Account").mkdir(parents=True)
    assert compares_outputs()
    (of_venue / "Account").rename(local / "Account")
    assert compares_outputs(), "a copy that was started by hand keeps its snapshots in the working directory"


def test_a_new_version_refuses_a_state_that_misses_inputs(venue: Venue):
    old = started(venue, "Account")
    wait_for(lambda: listed(venue)["state_seq"])
    assert ask(venue, b"5") == b"1 5"
    old.kill()
    (new := Copy(venue, "AccountV2", "--name=Account")).spawn()
    assert "Run version 1 on this release" in failure_of(new)
    old.start()
    new.start()
    assert ask(venue, b"5") == b"2 15"


def test_an_input_that_raises_is_skipped_and_a_fix_may_be_a_new_version(venue: Venue):
    copies = [started(venue, "Account") for _ in range(2)]
    with Client(config(venue)) as client:
        seq = client.publish_many("add", [b"1", b"2", b"three"])
        client.publish("add", b"4")
    assert all(f"seriatim service skip Account {seq}" in failure_of(copy) for copy in copies)
    assert str(seq) in manage(venue, "list")
    manage(venue, "skip", "Account", seq)
    started(venue, "AccountV2")
    assert ask(venue, b"0") == b"2 11"


def test_a_service_without_a_snapshot_skips_an_input_as_if_it_had_never_come(venue: Venue):
    with Client(config(venue)) as client:
        seq = client.publish_many("add", [b"1", b"2", b"three"])
    (copy := Copy(venue, "Rows")).spawn()
    assert f"skip Rows {seq}" in failure_of(copy)
    copy.spawn()
    assert f"skip Rows {seq}" in failure_of(copy)
    manage(venue, "skip", "Rows", seq)
    copy.start()
    assert ask(venue, b"4") == b"4 of 3"


def test_an_input_that_hangs_can_be_skipped_after_a_stop(venue: Venue):
    copy = started(venue, "Seen")
    copy.hang_file.touch()
    with Client(config(venue)) as client:
        seq = client.publish("add", b"2")
    copy.await_log("its code")
    assert copy.exit_code() == 1
    manage(venue, "skip", "Account", seq)
    started(venue, "Seen")
    assert ask(venue, b"4").startswith(b"1 4 ")


def test_a_service_with_a_set_replays_across_stops_from_any_start(venue: Venue):
    for _ in range(3):
        with Client(config(venue)) as client:
            client.publish_many("add", [b"1", b"10", b"100"])
        copy = started(venue, "Seen")
        assert (ask(venue, b"1").split()[0], copy.exit_code()) == (b"1", 0)
    oldest = min(venue.folder.glob("host-*/Account/*.snapshot"), key=lambda path: path.name)
    assert run_process("service", f"{HOSTED}:Seen", "--name=Account", "--against", venue.journal).returncode == 0
    for arguments in ("Seen", f"--from-snapshot={oldest}"), ("Reformatted",):
        copy = started(venue, *arguments)
        assert (ask(venue, b"0").split()[1], copy.exit_code()) == (b"336", 0)
        assert "the log's" not in copy.text


def test_a_renamed_service_waits_for_the_operator(venue: Venue):
    old = started(venue, "Account")
    assert (ask(venue, b"5"), old.exit_code()) == (b"1 5", 0)
    with pytest.raises(NodeFailed, match="seriatim service rename Account Balance"):
        started(venue, "Account", name="Balance")
    manage(venue, "rename", "Account", "Balance")
    renamed = started(venue, "Account", name="Balance")
    assert (ask(venue, b"5"), listed(venue)["name"]) == (b"1 10", "Balance")

    with pytest.raises(NodeFailed, match="its first name stays taken"):
        started(venue, "Dealers")
    manage(venue, "admit", "Second")
    with pytest.raises(NodeFailed, match="has reserved one of its topics"):
        started(venue, "Account", name="Second")
    manage(venue, "retire", "Balance")
    assert "is retired" in failure_of(renamed)
    started(venue, "Account", name="Second")
    wait_for(lambda: counters(venue.aeron_dir, "outputs") == {"Second 1": 2})


def test_a_large_state_reaches_a_new_host(venue: Venue):
    old = started(venue, "Large")
    assert (ask(venue, b"5"), old.exit_code()) == (b"1 5", 0)
    assert "the log's" in started(venue, "AccountV2").text
    assert ask(venue, b"1") == b"2 7"


def test_a_failing_snapshot_stops_no_copy(venue: Venue):
    copy = started(venue, "Unsaveable", "--snapshot-interval=0.1")
    copy.await_log("RecursionError")
    wait_for(lambda: counters(venue.aeron_dir, "snapshot failed") == {"Account 1": 1})
    assert (ask(venue, b"5"), copy.exit_code()) == (b"1 5", 0)


def test_copies_agree_on_the_order_of_a_set_of_strings(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setitem(os.environ, "PYTHONHASHSEED", "random")
    names = b"ash birch cedar elm fir larch maple oak pine yew"
    started(venue, "Dealers", name="s")
    assert sorted(ask(venue, names, "rfq").split()) == names.split()
    assert run_process("service", f"{HOSTED}:Dealers", "--name=s", "--against", venue.journal).returncode == 0


def test_a_service_with_rights_per_topic_runs_and_loses_no_output_that_it_may_not_send(tmp_path: Path):
    def allow(*topics: str) -> None:
        lists = f'read-topics = ["in", "add"]\nreply-topics = ["add"]\npublish-topics = {json.dumps(topics)}\n'
        users.write_text(
            "".join(f'[{it}]\nkey-file = "{it}.key"\nroles = ["topics"]\n{lists}' for it in ("ann", "bob"))
        )

    venue = service_venue(tmp_path, users={"ann": [], "bob": []})
    users, key = tmp_path / "users.toml", venue.key_file
    allow()
    with venue:
        ann, bob = ((f"--user={it}", f"--key-file={tmp_path / it}.key") for it in ("ann", "bob"))
        account, tally = started(venue, "Account", *ann), started(venue, "Tally", *bob, name="Tally")
        with Client(config(venue, key_file=key)) as client:
            assert client.request("add", b"5").payload == b"1 5"
            account.kill()
            started(venue, "Account", *ann)
            assert client.request("add", b"5").payload == b"1 10"
            with pytest.raises(NodeFailed, match="may not see whether another service has sent them"):
                started(venue, "Rows", *bob, name="Moved")
            ends = [client.publish("other", b""), *(wait_for(lambda: counters(venue.aeron_dir, "seq")).values())]
            wait_for(lambda: min(counters(venue.aeron_dir, "seq").values()) > ends[0])
            assert client.publish("other", b"") < ends[0] + 10, "the services settle each other's records"

            client.publish_many("in", [b""] * 3)
            assert "may not send its output 1" in failure_of(tally)
            assert "may not send" in output_of("service", "list", "--aeron-dir", venue.aeron_dir, "--key-file", key)
            allow("out")
            venue.node.process.send_signal(signal.SIGHUP)
            wait_for(lambda: "reloaded" in "".join(venue.node.log))
            tally.start()
            wait_for(lambda: counters(venue.aeron_dir, "outputs").get("bob/Tally 1") == 3)
