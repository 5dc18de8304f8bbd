"""The `seriatim` command as used by people, scripts and service managers."""

import json
import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import click
import pytest

from seriatim.aeron import DriverTimeoutError, MediaDriver
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.sequencer.node import Node
from seriatim.sequencer.node.resources import NodeResources
from seriatim.tools.main import COMMANDS as TOP_LEVEL_COMMANDS
from seriatim.tools.main import cli, module_of
from tests.bus.bus_help import (
    NO_IDLE_TICKS_NS,
    SMALL_SEGMENTS,
    counters,
    external_driver,
    flow,
    instrument,
    popen,
    send_all,
    small_config,
    small_node,
)
from tests.bus.command_line import ESCAPE, assert_fails, run_subprocess
from tests.command_line import SERIATIM, run_main
from tests.idling import idling
from tests.waiting import TIMEOUT_S, wait_for


def every_command(group: click.Group, path: tuple[str, ...] = ()) -> list[tuple[str, ...]]:
    context = click.Context(group)
    paths: list[tuple[str, ...]] = []
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command is not None
        paths.append((*path, name))
        if isinstance(command, click.Group):
            paths += every_command(command, (*path, name))
    return paths


COMMANDS = every_command(cli)


def test_the_documented_commands_exist():
    names = {" ".join(path) for path in COMMANDS}
    assert names >= {
        *("node", "driver", "keygen", "demo", "flow lobster", "flow synthetic"),
        *("journal state", "journal info", "journal dump", "bench path", "bench neighbours", "bench engine"),
        "bench aeron",
    }


@pytest.mark.parametrize("path", COMMANDS, ids=" ".join)
def test_every_command_has_help_with_an_example(path: tuple[str, ...]):
    command: click.Command = cli
    for name in path:
        assert isinstance(command, click.Group)
        subcommand = command.get_command(click.Context(command), name)
        assert subcommand is not None
        command = subcommand
    text = help_of(command, path)
    assert ESCAPE not in text
    assert max(map(len, text.splitlines())) <= 80
    if not isinstance(command, click.Group):
        assert "Example" in text
        assert f"seriatim {' '.join(path)}" in text.split("Example")[1]
        assert all(
            option.help for option in command.params if isinstance(option, click.Option) and option.name != "help"
        )


def help_of(command: click.Command, path: tuple[str, ...] = ()) -> str:
    """Return the `--help` text for an 80-column terminal."""
    return command.get_help(click.Context(command, info_name=" ".join(("seriatim", *path)), terminal_width=80))


def test_the_top_level_help_fits_80_columns():
    assert max(map(len, help_of(cli).splitlines())) <= 80


def test_listing_the_commands_imports_none_of_them():
    program = "import sys; from seriatim.__main__ import main; sys.argv[1:] = ['--help']; main()"
    print_modules = "import atexit, sys; atexit.register(lambda: print(*sys.modules, file=sys.stderr))"
    result = subprocess.run(
        [sys.executable, "-c", f"{print_modules}; {program}"], capture_output=True, text=True, check=True
    )
    loaded = set(result.stderr.split())
    assert "  node        Run a node: sequencer, journal and matching engine.\n" in result.stdout
    assert "seriatim.tools.main" in loaded
    assert not loaded & {
        "numpy",
        "seriatim._native",
        "seriatim.engine",
        *map(module_of, TOP_LEVEL_COMMANDS),
    }


def test_help_and_version_work_in_a_subprocess():
    help_run, version = run_subprocess("--help"), run_subprocess("--version")
    assert (help_run.returncode, version.returncode) == (0, 0)
    assert "seriatim demo" in help_run.stdout
    assert ESCAPE not in help_run.stdout
    assert "0.5.0" in version.stdout


@pytest.mark.system
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
def test_a_signal_stops_a_node_cleanly_and_prints_its_state(number: signal.Signals, journal: Path):
    with small_node(journal) as venue:
        with Client(venue.client_config()) as client:
            client.call(instrument())
        assert Path(venue.aeron_dir).is_dir()
        children = Path(f"/proc/{popen(venue).pid}/task/{popen(venue).pid}/children")
        pids = [int(pid) for pid in children.read_text().split()] if children.exists() else []
        popen(venue).send_signal(number)
        assert popen(venue).wait(TIMEOUT_S) == 0
        assert popen(venue).stdout is not None
        state = json.loads(popen(venue).stdout.read())
        assert state["seq"] >= 3
        assert len(state["outcome_hash"]) == 16
        assert not Path(venue.aeron_dir).exists()
        assert not any(Path(f"/proc/{pid}").exists() for pid in pids)
    replayed_state = json.loads(run_main("journal", "state", journal, "--json").stdout)
    assert {name: replayed_state[name] for name in ("seq", "outcome_hash", "state_hash")} == {
        name: state[name] for name in ("seq", "outcome_hash", "state_hash")
    }


@pytest.mark.system
def test_a_standalone_driver_serves_a_node_and_stops_on_a_signal(tmp_path: Path, journal: Path):
    directory = str(tmp_path / "driver")
    with subprocess.Popen(
        [*SERIATIM, "driver", "--aeron-dir", directory, "--json"], stderr=subprocess.PIPE, text=True
    ) as driver:
        assert driver.stderr is not None
        assert json.loads(driver.stderr.readline())["event"] == "driver started"
        with small_node(journal, directory) as venue, Client(venue.client_config()) as client:
            assert client.call(instrument())["kind"].tolist() == [EventKind.INSTRUMENT_DEFINED]
        driver.send_signal(signal.SIGTERM)
        assert driver.wait(TIMEOUT_S) == 0
    assert not Path(directory).exists()


def test_an_unknown_durability_is_reported(journal: Path):
    assert_fails(run_subprocess("node", journal, "--durability", "quorum"), "quorum", "relaxed", "fsync")


@pytest.mark.system
def test_a_journal_in_use_by_another_node_is_refused(journal: Path):
    with small_node(journal) as venue:
        assert_fails(
            run_main("node", journal, "--aeron-dir", f"{venue.aeron_dir}-2"),
            f"process {popen(venue).pid} is writing to",
            "stop it first",
        )
        with Client(venue.client_config()) as client:
            client.call(instrument())


def test_a_file_is_refused_as_a_journal(tmp_path: Path):
    (tmp_path / "file").write_text("not a folder")
    assert_fails(run_main("node", tmp_path / "file"), "is a file")


def test_a_directory_with_unrelated_files_is_left_untouched(tmp_path: Path):
    (tmp_path / "letter.txt").write_text("dear diary")
    assert_fails(run_main("node", tmp_path), str(tmp_path))
    assert [path.name for path in tmp_path.iterdir()] == ["letter.txt"]


@pytest.mark.parametrize(
    "channel",
    [
        *("nonsense", "", "aeron:carrier-pigeon", "aeron:udp", "aeron:udp?endpoint=nowhere.invalid:1"),
        "aeron:udp?endpoint=192.0.2.1:9301",
    ],
)
def test_an_invalid_channel_is_reported(journal: Path, tmp_path: Path, channel: str):
    run_main("keygen", tmp_path / "key")
    allowed = ("--key-file", tmp_path / "key", "--listen-beyond-loopback")
    result = run_main(
        "node", journal, "--segment-mib", "2", "--ingress", channel, "--aeron-dir", tmp_path / "driver", *allowed
    )
    assert_fails(result, f"channel {channel!r}: ", "aeron:udp?endpoint=127.0.0.1:9301")
    assert len(result.stderr.splitlines()) == 1, result.stderr
    assert not (tmp_path / "driver").exists()


def test_a_missing_external_driver_is_reported(journal: Path, tmp_path: Path):
    result = run_main("node", journal, "--segment-mib", "2", "--outside-driver", "--aeron-dir", tmp_path / "nobody")
    assert_fails(result, "no media driver", "nobody", "seriatim driver --aeron-dir")


def test_a_second_driver_in_one_directory_is_refused(tmp_path: Path):
    with MediaDriver(str(tmp_path / "driver")):
        assert_fails(run_main("driver", "--aeron-dir", tmp_path / "driver"), "driver")


def test_a_missing_key_file_is_reported(journal: Path):
    assert_fails(run_main("node", journal, "--key-file", "no-such-key"), "no-such-key")


def test_a_file_that_is_not_lobster_is_reported(tmp_path: Path):
    (tmp_path / "orders.csv").write_text("a,b,c\n")
    assert_fails(run_main("flow", "lobster", tmp_path / "orders.csv"), "not a LOBSTER")


@pytest.mark.parametrize("command", ["state", "info", "dump"])
def test_journal_commands_report_a_missing_journal(tmp_path: Path, command: str):
    assert_fails(run_main("journal", command, tmp_path / "nowhere"), "nowhere")


@pytest.fixture(scope="module")
def written_journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The journal of a stopped node. It has no idle ticks, which would shift the seqs."""
    journal = tmp_path_factory.mktemp("written") / "journal"
    with (
        external_driver() as driver,
        Node(small_config(journal, driver, tick_interval_ns=NO_IDLE_TICKS_NS)),
        Client(ClientConfig(aeron_dir=driver)) as client,
    ):
        client.call(instrument())
        send_all(client, flow(seed=3, count=2_000))
    return journal


def test_journal_state_replays_and_measures(written_journal: Path):
    state = json.loads(run_main("journal", "state", written_journal, "--json").stdout)
    assert state["seq"] >= 2_003
    assert state["messages_per_second"] > 0
    assert len(state["state_hash"]) == 16


def test_journal_info_describes_the_journal(written_journal: Path):
    info = json.loads(run_main("journal", "info", written_journal, "--json").stdout)
    assert info["last_seq"] >= 2_003
    assert info["running"] is False
    assert "segments" in info


def test_journal_dump_decodes_what_was_sent(written_journal: Path):
    lines = run_main(
        "journal", "dump", written_journal, "--from-seq", "3", "--count", "2", "--json"
    ).stdout.splitlines()
    first, second = map(json.loads, lines)
    assert (first["seq"], second["seq"]) == (3, 4)
    assert first["body"]["message"] == "DefineInstrument"
    assert first["body"]["fields"]["symbol"] == "OAK"
    assert second["body"]["number"] == 2


@pytest.mark.parametrize(
    "arguments", [("state",), ("info",), ("dump", "--count", "20")], ids=lambda arguments: arguments[0]
)
def test_output_in_a_pipe_is_plain_text(written_journal: Path, arguments: tuple[str, ...]):
    result = run_main("journal", *arguments, written_journal)
    assert result.returncode == 0
    assert result.stdout
    assert ESCAPE not in result.stdout + result.stderr


@pytest.mark.system
def test_the_demo_verifies_its_journal_by_replay(tmp_path: Path):
    journal = tmp_path / "journal"
    result = run_subprocess("demo", "--seconds", "2", "--rate", "2000", "--journal", journal, "--json")
    assert result.returncode == 0, result.stderr
    assert ESCAPE not in result.stdout + result.stderr
    summary = json.loads(result.stdout)
    assert summary["replay"]["same"] is True
    assert summary["orders_sent"] == summary["acknowledged"] > 1_000
    assert summary["executed"] > 0
    replayed_state = json.loads(run_main("journal", "state", journal, "--json").stdout)
    assert replayed_state["state_hash"] == summary["state_hash"]


@pytest.mark.system
def test_an_idle_node_parks(journal: Path):
    """Measure all threads with default settings and one client. Idle ticks, one per second, serve as the clock."""
    with small_node(journal) as venue, Client(venue.client_config()) as client:
        client.call(instrument())

        def wait_for_ticks(count: int) -> None:
            first = counters(venue.aeron_dir)["stamped seq"]
            wait_for(lambda: time.sleep(0.05) or counters(venue.aeron_dir)["stamped seq"] >= first + count)

        wait_for_ticks(2)  # skip startup
        [node] = idling([popen(venue).pid], lambda: wait_for_ticks(3))
    assert node.wake_ups_per_s < 1_000, node  # typically 680: the driver, its client and the agent
    assert node.relative_cpu < 3, node  # typically 1; a spinning thread makes it 30


def test_a_node_exits_when_its_parent_is_killed(journal: Path):
    script = f"""
import sys, time
from pathlib import Path
from seriatim.venue.supervisor.node import SupervisedNode
venue = SupervisedNode(Path({str(journal)!r}), options={SMALL_SEGMENTS!r})
venue.start()
print(venue.process.pid, venue.aeron_dir, flush=True)
time.sleep(60)
"""
    with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True) as parent:
        assert parent.stdout is not None
        pid, aeron_dir = parent.stdout.readline().split()
        parent.kill()
    wait_for(lambda: not Path(f"/proc/{pid}").exists())
    assert not Path(aeron_dir).exists()


def test_a_node_exits_when_its_parent_dies_during_startup(journal: Path, tmp_path: Path):
    options = ("--with-parent", "--aeron-dir", str(tmp_path / "aeron"), *SMALL_SEGMENTS)
    node = [sys.executable, "-m", "seriatim", "node", str(journal), *options]
    script = f"import subprocess, time; print(subprocess.Popen({node!r}).pid, flush=True); time.sleep(60)"
    with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True) as parent:
        assert parent.stdout is not None
        pid = parent.stdout.readline().strip()
        wait_for(journal.exists)  # starting, but not ready yet
        parent.kill()
    wait_for(lambda: not Path(f"/proc/{pid}").exists())


def test_a_directory_that_is_not_a_driver_directory_is_never_deleted(tmp_path: Path, journal: Path):
    user_directory = tmp_path / "precious"
    user_directory.mkdir()
    (user_directory / "thesis.txt").write_text("mine")
    for arguments in (("driver", "--aeron-dir", user_directory), ("node", journal, "--aeron-dir", user_directory)):
        assert_fails(run_main(*arguments), "precious", "choose a new directory")
    assert (user_directory / "thesis.txt").read_text() == "mine"


def test_demo_and_flow_refuse_a_non_empty_journal_directory(tmp_path: Path):
    used = tmp_path / "used"
    used.mkdir()
    (used / "something").touch()
    assert_fails(run_main("demo", "--journal", used), "used", "name a new directory")
    assert_fails(
        run_main("flow", "synthetic", "--operations", "1000", "--journal", used), "used", "name a new directory"
    )


def test_journal_verify_reports_an_intact_journal(written_journal: Path):
    report = json.loads(run_main("journal", "verify", written_journal, "--json").stdout)
    assert report["whole"] is True
    assert report["blocks"] > 0


def test_the_watchdog_leaves_the_report_of_a_lost_driver_to_the_agent(tmp_path: Path):
    with ExitStack() as stack:
        with external_driver() as directory:
            resources = NodeResources(stack, small_config(tmp_path, directory), bytes(16))
        assert isinstance(wait_for(resources.aeron.take_errors)[0], DriverTimeoutError)
        resources._publish_free_bytes()


@pytest.mark.system
def test_a_node_whose_driver_is_killed_exits_and_logs_the_cause(journal: Path, tmp_path: Path):
    directory = str(tmp_path / "driver")
    with subprocess.Popen([*SERIATIM, "driver", "--aeron-dir", directory, "--json"], stderr=subprocess.PIPE) as driver:
        assert driver.stderr is not None
        driver.stderr.readline()
        venue = small_node(journal, directory)
        venue.start()
        try:
            driver.kill()
            assert popen(venue).wait(TIMEOUT_S) == 1
            assert "driver is gone" in venue.last_log_line()
        finally:
            venue.close()
