"""A pytest plugin for the three tiers of tests: `--tier` selects one, and `--allowed-skips` forbids other skips.

A test is in the tier `quick` unless it is marked `system` or `soak`. The mark `smoke` returns a test of a `system`
module to `quick`, and is the only way for a quick test to start supervised processes of its own.
"""

import random
import re
import sys
import time
from collections.abc import Generator
from itertools import cycle
from pathlib import Path

import pytest

TIERS = "quick", "system", "soak"
MODULE_MARK = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.(?:system|soak)\b", re.MULTILINE)


def short_and_long(name: str, short: int, long: int) -> pytest.MarkDecorator:
    """Run a test with a small size in the tier `quick`, and with its full size in the tier `system`."""
    return pytest.mark.parametrize(name, [short, pytest.param(long, marks=pytest.mark.system)])


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=TIERS, help="Run only the tests of this tier.")
    parser.addoption("--minutes", type=float, help="Repeat the tests in random order, and start none after this time.")
    parser.addoption("--allowed-skips", type=Path, metavar="FILE", help="Fail a skip whose reason is not in this file.")


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("tier") == "quick":
        config.pluginmanager.register(OwnProcessCheck())
    if path := config.getoption("allowed_skips"):
        config.pluginmanager.register(SkipCheck(path))


def tier_of(item: pytest.Item) -> str:
    marks = {mark.name for mark in item.iter_markers()}
    if "soak" in marks:
        return "soak"
    return "system" if "system" in marks and "smoke" not in marks else "quick"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Spare each worker the import of modules that have no test of the tier."""
    tier = config.getoption("tier")
    if tier is None or not collection_path.match("test_*.py"):
        return None
    source = collection_path.read_text()
    if tier == "quick":
        return bool(MODULE_MARK.search(source) and "mark.smoke" not in source) or None
    return not (f"mark.{tier}" in source or (tier == "system" and "@short_and_long" in source)) or None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if tier := config.getoption("tier"):
        config.hook.pytest_deselected(items=[item for item in items if tier_of(item) != tier])
        items[:] = [item for item in items if tier_of(item) == tier]


def pytest_runtestloop(session: pytest.Session) -> bool | None:
    if (minutes := session.config.getoption("minutes")) is None or session.testsfailed:
        return None
    deadline = time.monotonic() + 60 * minutes
    for item in cycle(random.sample(session.items, len(session.items))):
        item.config.hook.pytest_runtest_protocol(item=item, nextitem=None)
        if session.testsfailed or time.monotonic() > deadline:
            break
    return True


class OwnProcessCheck:
    """Keeps the quick tier quick: fails a test that starts a supervised process other than for a shared fixture."""

    def __init__(self) -> None:
        self._has_started = False
        sys.addaudithook(self._note)

    def _note(self, event: str, arguments: tuple) -> None:
        if event == "subprocess.Popen" and "--with-parent" in arguments[1]:
            self._has_started = True

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef) -> Generator[None, object, object]:
        before = self._has_started
        try:
            return (yield)
        finally:
            if fixturedef.scope != "function":
                self._has_started = before

    def pytest_runtest_logstart(self) -> None:
        self._has_started = False

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, None, None]:
        yield
        if self._has_started and not item.get_closest_marker("smoke"):
            pytest.fail("this test starts its own processes: use a shared venue, or mark it `system`", pytrace=False)


class SkipCheck:
    """Turns the skip of a test or module into a failure, unless its reason starts with a line of a file."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._allowed = tuple(line for line in path.read_text().splitlines() if line and not line.startswith("#"))

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        return self._checked((yield))

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_make_collect_report(self) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
        return self._checked((yield))

    def _checked(self, report):
        if report.skipped and not hasattr(report, "wasxfail"):
            reason = report.longrepr[2].removeprefix("Skipped: ")
            if not reason.startswith(self._allowed):
                report.outcome, report.longrepr = "failed", f"{self._path} does not allow this skip: {reason}"
        return report
