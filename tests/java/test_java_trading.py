"""The Java client trades and publishes against a real node. Trading.java has the Java half of each test."""

import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from seriatim import Client
from seriatim._transport.drivers import start_driver
from seriatim.aeron import DriverActiveError, MediaDriver, is_driver_active
from seriatim.auth.keys import write_key
from seriatim.engine import EventKind
from seriatim.tools.commands.keygen import write_tls_files
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, small_node, suspended
from tests.bus.funded_market import funded_market
from tests.bus.messages import logged
from tests.java.java_client import BUILD_TIMEOUT_S, JavaProgram, cargo_build, class_path
from tests.recorder.recorder_help import WatchedRecorder
from tests.waiting import TIMEOUT_S

pytestmark = [pytest.mark.system, pytest.mark.timeout(BUILD_TIMEOUT_S)]
SOURCE = Path(__file__).with_name("Trading.java")
Start = Callable[..., JavaProgram]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    """A node with keys, on IPC and UDP. It starts after the build, and has instruments 1 to 4."""
    class_path(SOURCE)
    folder = tmp_path_factory.mktemp("node")
    write_key(folder / "alice.key")
    (folder / "users.toml").write_text('[alice]\nkey-file = "alice.key"\nroles = ["trade"]\n')
    udp = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    options = "--ingress", "aeron:ipc", "--users", str(folder / "users.toml"), *write_tls_files(folder).server_options
    with small_node(folder / "journal", None, *options, ingress=udp) as node:
        node.administer(*map(instrument, range(1, 5)), *funded_market(20, ""))
        yield node


@pytest.fixture
def start(node: SupervisedNode, tmp_path: Path) -> Start:
    def start(scenario: str, **settings: object) -> JavaProgram:
        files = {"alice_key": node.journal.with_name("alice.key"), "ca": node.journal.with_name("ca.pem")}
        venue = {"aeron_dir": node.aeron_dir, "key_file": node.key_file, "ingress": node.ingress, "folder": tmp_path}
        return JavaProgram(SOURCE, scenario, *(f"{name}={it}" for name, it in (venue | files | settings).items()))

    return start


def suspend_as_asked(program: JavaProgram, node: SupervisedNode) -> None:
    program.expect("suspend")
    with suspended(node):
        program.send()
        program.expect("resume")
    program.send()


@pytest.mark.parametrize(
    "scenario",
    [
        "everyCommandAndFieldArrives",
        "attributesAndFiltersArrive",
        "aFundedFillHasItsFee",
        "errorsAreTypedAndSendNothing",
        "pollingAllocatesNothing",
        "closeIsSafeFromAnywhere",
        "everyCloseCompletesTheFuturesEvenOnTheTimerOfTheJdk",
    ],
)
def test_with_a_running_node(scenario: str, start: Start):
    with start(scenario) as program:
        assert program.finish() == []


@pytest.mark.serial
@pytest.mark.parametrize(
    "scenario",
    [
        "manyFuturesNeedFewThreadsAndKeepTheirOrder",
        "callbacksMayBlockOrThrow",
        "abandonedCallsLeaveTheirEventsToPoll",
        "aNodeThatHangsLeavesOutcomesUnknown",
    ],
)
def test_with_a_node_that_pauses(scenario: str, start: Start, node: SupervisedNode):
    with start(scenario) as program:
        suspend_as_asked(program, node)
        assert program.finish() == []


def test_the_event_kinds_are_pythons(start: Start):
    with start("printEventKinds") as program:
        assert set(program.finish()) == {"UNKNOWN", *EventKind.__members__}


def test_an_encoded_command_is_sent(start: Start):
    with start("anEncodedCommandIsSent", message=instrument(77).encode().hex()) as program:
        assert program.finish() == []


def test_messages_are_published_once_under_pythons_keys(start: Start, node: SupervisedNode):
    with Client(node.client_config(), name="feed") as python:
        first = python.publish("single", b"a", key="sixteen letters.")
    with start("messagesArePublishedOnce") as program:
        repeated, second = map(int, program.finish())
    assert (repeated, logged(node, "single")) == (first, {first: b"a", second: b""})
    assert list(logged(node, "batch").values()) == [b"%d" % number for number in range(3_000)]


def test_a_forgotten_client_is_closed_and_a_forgotten_driver_leaves_no_files(start: Start, node: SupervisedNode):
    with start("aForgottenClientIsClosedAndLetsTheJvmExit") as program:
        suspend_as_asked(program, node)
        [driver] = program.finish()
    assert re.search(r"/aeron-seriatim-\w+$", driver)
    assert not Path(driver).exists()


def test_the_next_launch_removes_the_directory_of_a_killed_driver(start: Start):
    def launch_in_java() -> None:
        with start("aDriverRunsUntilItIsAsked") as program:
            program.line()
            program.send()
            program.finish()

    for launch in launch_in_java, lambda: MediaDriver().close():
        with start("aDriverRunsUntilItIsAsked") as killed:
            folder = Path(killed.line())
            launch()
            assert folder.exists()
        launch()
        assert not folder.exists()


def test_a_closed_client_lets_its_class_loader_go(start: Start):
    with start("aClosedClientLetsItsClassLoaderGo") as program:
        assert program.finish() == []


def test_its_own_driver_reaches_the_node_over_tls_and_serves_python(start: Start, node: SupervisedNode, tmp_path: Path):
    with start("ownDriverReachesTheNodeOverTls", other_ca=write_tls_files(tmp_path).ca) as program:
        program.expect("running")
        with pytest.raises(DriverActiveError):
            start_driver(str(tmp_path / "driver"))
        ca = node.journal.with_name("ca.pem")
        with Client(node.client_config(aeron_dir=str(tmp_path / "driver"), tls_ca_file=ca)) as python:
            assert python.publish("through Java's driver", b"") > 0
        program.send()
        assert program.finish() == []


def test_a_rust_program_runs_the_same_driver(node: SupervisedNode):
    """It is built beside the JNI crate, so that Aeron is compiled only once."""
    program = cargo_build("quick", "--package=seriatim-rust", "--example=own_driver") / "examples/own_driver"
    driver = subprocess.check_output([program, node.ingress, str(node.key_file)], text=True, timeout=TIMEOUT_S).strip()
    assert (list(logged(node, "own driver").values()), Path(driver).exists()) == ([b"from Rust"], False)


def test_a_killed_driver_is_known_to_be_dead_at_once_and_is_replaced(start: Start, tmp_path: Path):
    for _ in range(2):
        with start("launchDriver", folder=tmp_path / "driver") as program:
            program.expect("running")
            assert is_driver_active(tmp_path / "driver")
        assert not is_driver_active(tmp_path / "driver")


def test_a_resumed_session_gets_the_fill_that_it_missed(start: Start, node: SupervisedNode, tmp_path: Path):
    with (
        WatchedRecorder(node.journal, tmp_path / "log", node.aeron_dir, "--key-file", str(node.key_file)),
        start("aResumedSessionGetsTheFillThatItMissed") as program,
    ):
        assert program.finish() == []


def test_calls_ride_through_a_restart_of_the_node_and_its_driver(start: Start, tmp_path: Path):
    udp = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    with small_node(tmp_path / "journal", None, "--ingress", "aeron:ipc", ingress=udp) as node:
        node.administer(instrument(2))
        with (
            WatchedRecorder(node.journal, tmp_path / "log", node.aeron_dir, "--key-file", str(node.key_file)),
            start("callsRideThroughARestart", aeron_dir=node.aeron_dir, key_file=node.key_file) as program,
        ):
            for step, act in ("kill", node.kill), ("start", node.start):
                program.expect(step)
                act()
                program.send()
            assert program.finish() == []
