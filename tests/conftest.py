"""Shared pytest hooks: the order of test files, the environment of child processes, and their logs in failure
reports.
"""

import gc
import os
import signal
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch

import pytest
from xdist.scheduler import LoadFileScheduling

from seriatim._common.log import Log, emit_to_structlog
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import external_driver
from tests.fork_server import ForkServer
from tests.java.java_client import JavaProgram, jar

WHOLE_VENUE_TESTS = (
    "tests/cluster/",
    "tests/deploy/test_image.py",
    "tests/languages/",
    "tests/root/test_cluster_procedures.py",
    "tests/root/test_failover_tutorial.py",
    "tests/root/test_page_examples.py",
    "tests/root/test_procedures.py",
    "tests/root/test_recovery_procedures.py",
    "tests/root/test_reload_procedures.py",
    "tests/simulator/test_cluster_fixture.py",
    "tests/tools/drill/test_failover.py",
    "tests/tools/test_cluster_demo.py",
)
"""Tests that run a cluster, or servers on the ports that the manual names."""
COMPARING_HELPERS = "tests.dataset.table_checks", "tests.sinks.parquet_queries", "tests.tools.readable_output"
"""Helper modules whose failed assertions should show their values, as those of a test module do."""
SLOWEST_WORK_UNITS = (
    "whole venues",
    "tests/test_cargo.py",
    "tests/simulator/test_simulator_runs.py",
    "tests/tools/drill/test_kill_and_power.py",
    "tests/tools/test_up.py",
    "tests/gateways/http/test_page.py",
    "tests/engine/test_differential_plain.py",
    "tests/engine/test_differential_steps.py",
)


def pytest_configure() -> None:
    """Set up the environment that child processes inherit.

    They must receive SIGHUP and SIGINT even if the tests run under nohup: exec keeps an ignored signal, but resets a
    handler. Thousands of children are started, so startup is kept cheap: bytecode is cached (under `build` if it must
    not be written beside the source), NumPy starts no BLAS threads, which would spin for 0.1 s, and JVMs skip their
    optimizing compiler.
    """
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    os.environ["JAVA_TOOL_OPTIONS"] = f"-XX:TieredStopAtLevel=1 {os.environ.get('JAVA_TOOL_OPTIONS', '')}"
    if os.environ.pop("PYTHONDONTWRITEBYTECODE", None):
        os.environ.setdefault("PYTHONPYCACHEPREFIX", str(Path(__file__).parents[1] / "build" / "bytecode"))
    # Tests that raise SIGINT in their own process expect KeyboardInterrupt.
    for number, handler in ((signal.SIGHUP, lambda *_: None), (signal.SIGINT, signal.default_int_handler)):
        if signal.getsignal(number) is signal.SIG_IGN:
            signal.signal(number, handler)
    ForkServer().install()
    pytest.register_assert_rewrite(*COMPARING_HELPERS)


def pytest_sessionstart(session: pytest.Session) -> None:
    """Give each worker its own process session. Linux divides CPU time between sessions (autogroup, see sched(7)), and
    each supervised child has one, so a dozen children would starve all workers and their compilers together.
    """
    if hasattr(session.config, "workerinput"):
        os.setsid()


def work_unit(nodeid: str) -> str:
    """The tests that one worker runs in a row: a file, or all of `WHOLE_VENUE_TESTS`.

    Several clusters at once starve each other on two cores, and the manual's tests would wait for each other's ports.
    """
    return "whole venues" if nodeid.startswith(WHOLE_VENUE_TESTS) else nodeid.partition("::")[0]


class WorkUnitScheduling(LoadFileScheduling):
    def _split_scope(self, nodeid: str) -> str:
        return work_unit(nodeid)


def pytest_xdist_make_scheduler(config: pytest.Config, log) -> WorkUnitScheduling | None:
    return WorkUnitScheduling(config, log) if config.getoption("dist") == "loadfile" else None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if hasattr(config, "workerinput"):  # set by pytest-xdist in a worker
        ranks = {path: rank for rank, path in enumerate(SLOWEST_WORK_UNITS)}
        items.sort(key=lambda item: ranks.get(work_unit(item.nodeid), len(SLOWEST_WORK_UNITS)))


def pytest_collection_finish() -> None:
    """Hide the modules and test items from the garbage collector, which would scan them again and again."""
    gc.collect()
    gc.freeze()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        children = [child for child in gc.get_objects() if issubclass(type(child), SupervisedProcess) and child.log]
        report.sections += [(f"log of {' '.join(child.command[3:])}", child.log_tail()) for child in children]
    return report


@pytest.fixture(autouse=True)
def default_log_handler() -> Iterator[None]:
    """Restore the log handler after each test: an in-process command replaces it, which would hide later logs."""
    with patch.object(Log, "handler", staticmethod(emit_to_structlog)):
        yield


@pytest.fixture(scope="module")
def aeron_dir() -> Iterator[str]:
    """The directory of a media driver that outlives the nodes and services of a test module."""
    with external_driver() as folder:
        yield folder


@pytest.fixture
def java() -> Iterator[Callable[..., JavaProgram]]:
    """A function that starts a `JavaProgram`, which is killed after the test. The client's jar is built first, so name
    this fixture before that of a venue. Skips the test without a JDK or Maven.
    """
    jar()
    with ExitStack() as stack:
        yield lambda *arguments, **settings: stack.enter_context(JavaProgram(*arguments, **settings))
