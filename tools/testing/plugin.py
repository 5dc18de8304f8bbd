"""The pytest plugin: fixtures for tests of gateways and strategies. It is installed with Seriatim.

    @pytest.mark.seriatim(seeds=20, faults=("crash", "cut"))
    def test_my_strategy_survives(simulated_venue):
        client = simulated_venue.client()
        ...
        simulated_venue.check()

`simulated_venue` is a SimulatedVenue. The marker is optional: `seeds` is the number of seeds to run, and its other
arguments go to SimulatedVenue. Without `clients` there is no background trading. A test's marker overrides those of its
class and module. A failing test reports its seed and a timeline. It is then run again with fewer faults, to find a
minimal failing set; `--seriatim-shrink 0` turns that off.

An `async def` test with that fixture runs in virtual time, with production timing, and so do its `async def` fixtures.
With `timing="fast"` it is left to another plugin's event loop, in real time. So is a test without a `timing` that fails
in virtual time after it has used threads or sockets; it gets a warning. There a test can reach no venue that it has not
started itself.

`node_process` is a NodeProcess: a real node with `kill()`, `pause()` and `fill_disk()`. It uses only the marker's
`durability`.

`cluster` is a ClusterProcesses: real members, recorders and gateways. It has the methods of a `simulated_venue` with
`nodes=3`, such as `kill_leader()` and `heal()`, and uses only the marker's `nodes`. A failing test reports its logs.
"""

import shutil
import sys
import time
import zlib
from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from _pytest.runner import runtestprotocol

from seriatim.tools.testing._coroutines import is_async, synchronous
from seriatim.tools.testing._event_loops import (
    LoopChoice,
    has_real_loop,
    is_coroutine_test,
    is_on_real_loop,
    needs_trio,
    warn_of_rerun,
)
from seriatim.tools.testing._fixtures import WideFixtures, saved_contents
from seriatim.tools.testing._shrinking import shrink_faults

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

OPTIONS = ("seeds", "faults", "clients", "durability", "nodes", "timing")
"""The marker's keyword arguments."""
TIMELINE_LINES = 60
SHRINK_S = 5.0


@dataclass(frozen=True, slots=True)
class Failure:
    """The venue's history up to a test's failure."""

    seed: int
    error: type[BaseException]
    faults: dict[int, str]
    timeline: list[str]


VENUE: "pytest.StashKey[SimulatedVenue]" = pytest.StashKey()
COROUTINE = pytest.StashKey[Any]()
"""An `async def` test, before a plugin such as pytest-asyncio wraps it."""
LOOP_CHOICE = pytest.StashKey[LoopChoice]()
WIDE_FIXTURES = pytest.StashKey[WideFixtures]()
"""Only in a session with a test that may be run again on the real loop."""
FAILURE = pytest.StashKey[Failure]()
ONLY_FAULTS = pytest.StashKey[Sequence[int]]()
"""The faults to inject when a test is rerun for shrinking."""


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("seriatim")
    group.addoption("--seriatim-seed", type=int, help="run every simulated venue with this seed only")
    group.addoption(
        "--seriatim-faults", type=fault_numbers, metavar="N,N", help="inject only these of the seed's faults, or none"
    )
    group.addoption(
        "--seriatim-shrink",
        type=float,
        default=SHRINK_S,
        metavar="SECONDS",
        help="time for which a failing test is run again with fewer faults (default: %(default)s)",
    )


def fault_numbers(text: str) -> list[int]:
    return [] if text == "none" else [int(number) for number in text.split(",")]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "seriatim(seeds=1, faults=…, clients=…, durability=…, nodes=…, timing=…): configure a test's venue"
    )


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Generate one test per seed, with the seed in its ID."""
    if "simulated_venue" not in metafunc.fixturenames:
        return
    options = marker_options(metafunc.definition)
    seeds = seeds_of(metafunc.definition, options.pop("seeds", 1))
    cases = [pytest.param({"seed": seed, **options}, id=f"seed-{seed}") for seed in seeds]
    metafunc.parametrize("simulated_venue", cases, indirect=True)


@pytest.fixture
def simulated_venue(request: pytest.FixtureRequest) -> Iterator[Any]:
    """A single-threaded venue with a virtual clock and faults drawn from its seed."""
    # Imported lazily, because every pytest run with Seriatim installed loads this plugin.
    from seriatim.simulator.venue import SimulatedVenue  # noqa: PLC0415

    options = getattr(request, "param", None) or dynamic_options(request.node)
    seed = options["seed"]
    request.node.add_report_section("setup", "seriatim", f"seed {seed}; repeat it with --seriatim-seed {seed}")
    only_faults = request.node.stash.get(ONLY_FAULTS, request.config.getoption("--seriatim-faults"))
    choice = request.node.stash.setdefault(LOOP_CHOICE, LoopChoice())
    choice.check_connections()
    if runs_in_virtual_time(request.node):
        request.node.stash[COROUTINE], options = request.node.obj, {"timing": "production", **options}
    with SimulatedVenue(**options, only_faults=only_faults) as venue:
        request.node.stash[VENUE] = venue
        choice.venue = venue if choice.may_rerun and COROUTINE in request.node.stash else None
        yield venue
        del request.node.stash[VENUE]  # pytest keeps every item until it exits
        if COROUTINE in request.node.stash and not venue.has_ended:
            venue._loop.finish()


def runs_in_virtual_time(item: Any) -> bool:
    """True for an `async def` test of a simulated venue, unless it needs fast timing, trio or the real world."""
    is_rerun = LOOP_CHOICE in item.stash and item.stash[LOOP_CHOICE].is_rerun
    if is_rerun or needs_trio(item) or not is_coroutine_test(item):
        return False
    return marker_options(item).get("timing") != "fast"


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Run an `async def` test of a simulated venue in virtual time."""
    if (test := pyfuncitem.stash.get(COROUTINE, None)) is None:
        return (yield)
    pyfuncitem.stash[LOOP_CHOICE].note_workers()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pyfuncitem, "obj", synchronous(test, pyfuncitem.stash[VENUE]._loop))
        return (yield)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Run the `async def` fixtures of such a test on its loop. Those with a wider scope would outlive the venue."""
    is_simulated = request.scope == "function" and "simulated_venue" in request.fixturenames
    if not (is_simulated and is_async(fixturedef.func) and runs_in_virtual_time(request.node)):
        return (yield)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            fixturedef, "func", synchronous(fixturedef.func, request.getfixturevalue("simulated_venue")._loop)
        )
        return (yield)


def pytest_collection_finish(session: pytest.Session) -> None:
    if any(map(may_need_real_loop, session.items)):
        session.config.stash[WIDE_FIXTURES] = WideFixtures()


@pytest.hookimpl(specname="pytest_fixture_setup", wrapper=True, tryfirst=True)
def pytest_record_wide_fixture(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Record whether a fixture that several tests share works in real time."""
    if request.scope == "function" or WIDE_FIXTURES not in request.config.stash:
        return (yield)
    with request.config.stash[WIDE_FIXTURES].recorded(fixturedef, request):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Prepare the run on the real loop. A fixture's tasks may still have work from the run in virtual time."""
    try:
        return (yield)
    finally:
        choice = item.stash.get(LOOP_CHOICE, None)
        if choice and choice.may_rerun and choice.wants_real_loop and WIDE_FIXTURES in item.config.stash:
            from seriatim.tools.testing._guard import Guard  # noqa: PLC0415 - loads the client

            with Guard(is_strict=False).applied():
                item.config.stash[WIDE_FIXTURES].end_async(item)


@pytest.hookimpl(specname="pytest_fixture_setup", tryfirst=True)
def pytest_guard_real_loop(fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest) -> None:
    """Guard a test that runs on a real event loop, from its first fixture on."""
    if request.scope == "function" and "simulated_venue" in (*request.fixturenames, fixturedef.argname):
        item = request.node
        if is_on_real_loop(item, is_virtual=runs_in_virtual_time(item)):
            item.stash.setdefault(LOOP_CHOICE, LoopChoice()).guard_until_teardown(item)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the timelines of the venue and of all running clusters to the report of a failure."""
    report = yield
    venue = item.stash.get(VENUE, None)
    if report.failed and call.excinfo is not None and venue is not None and not venue.has_ended:
        failure = item.stash[FAILURE] = Failure(venue.seed, call.excinfo.type, venue.injected_faults, venue.timeline())
        report.sections.append(("seriatim timeline", timeline_text(failure)))
    if call.excinfo is not None and (choice := item.stash.get(LOOP_CHOICE, None)) and choice.may_rerun:
        if report.failed:
            fixtures = item.config.stash.get(WIDE_FIXTURES, WideFixtures())
            choice.note_failure(call.excinfo.value, has_real_fixtures=fixtures.work_in_real_time(item))
        else:
            choice.note_skip(call.excinfo.value)
    if report.failed and (module := sys.modules.get("seriatim.tools.testing.cluster_processes")):
        report.sections += [
            ("seriatim cluster logs", "\n".join(it.timeline())) for it in module.ClusterProcesses.running
        ]
    return report


def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    """Run a test of a simulated venue. If it fails, shrink its faults before it is reported."""
    names = getattr(item, "fixturenames", ())
    is_shrunk = "simulated_venue" in names and not item.config.getoption("usepdb")
    shrink_s = item.config.getoption("--seriatim-shrink") if is_shrunk else 0
    if not (may_rerun := may_need_real_loop(item)) and not shrink_s:
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    reports = run_on_either_loop(item, nextitem) if may_rerun else runtestprotocol(item, log=False, nextitem=nextitem)
    failure, failed = item.stash.get(FAILURE, None), [report for report in reports if report.failed]
    if shrink_s and failed and failure is not None and failure.faults:
        deadline = time.monotonic() + shrink_s
        text = shrunk_text(failure, shrink(item, nextitem, deadline))
        if time.monotonic() > deadline:
            text += "\nthe search ran out of time, so fewer faults may suffice; raise --seriatim-shrink"
        failed[0].sections.append(("seriatim shrunk faults", text))
    for report in reports:
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


def parameters_of(item: Any) -> list[Any]:
    return list(item.callspec.params.values()) if hasattr(item, "callspec") else []


def may_need_real_loop(item: Any) -> bool:
    """True for an `async def` test of a simulated venue that names no timing, if another plugin could run it."""
    names = *getattr(item, "fixturenames", ()), *(it for it in parameters_of(item) if isinstance(it, str))
    if "simulated_venue" not in names or not is_coroutine_test(item) or needs_trio(item):
        return False
    return has_real_loop(item) and not any("timing" in marker.kwargs for marker in item.iter_markers("seriatim"))


def run_on_either_loop(item: pytest.Item, nextitem: pytest.Item | None) -> list[pytest.TestReport]:
    """Run a test in virtual time, and again on the real loop if it needs that. Returns the reports that count."""
    choice = item.stash[LOOP_CHOICE] = LoopChoice(may_rerun=True)
    restore_parameters = saved_contents(parameters_of(item))
    virtual = runtestprotocol(item, log=False, nextitem=nextitem)
    choice.venue, choice.may_rerun = None, False
    if not choice.wants_real_loop:
        return virtual
    failure, choice.is_rerun = item.stash.get(FAILURE, None), True
    for key in COROUTINE, FAILURE:
        if key in item.stash:
            del item.stash[key]
    restore_parameters()
    item._report_sections.clear()
    item.add_report_section("setup", "seriatim", "on a real event loop, because it uses threads, sockets or processes")
    real = runtestprotocol(item, log=False, nextitem=nextitem)
    strays, errors = choice.guard.strays if choice.guard else [], [it.longreprtext for it in real if it.failed]
    replaced = next(it for it in virtual if not it.passed)
    if not strays and (choice.was_refused or not errors):
        warn_of_rerun(item, replaced)
        return real
    choice.is_rerun = False
    if failure is not None:
        item.stash[FAILURE] = failure
    text = f"it was kept from {strays[0]}, which may be a live venue" if strays else errors[0]
    replaced.sections.append(("seriatim on a real event loop", text))
    return virtual


def shrink(item: pytest.Item, nextitem: pytest.Item | None, deadline: float) -> Failure:
    """Run a failed test again, with new fixtures and fewer faults. Returns its last failure with the same exception."""
    smallest = item.stash[FAILURE]

    def fails(faults: Sequence[int]) -> bool:
        nonlocal smallest
        if time.monotonic() > deadline:
            return False
        item.stash[ONLY_FAULTS], item.stash[FAILURE] = faults, smallest
        runtestprotocol(item, log=False, nextitem=nextitem)
        before, failure = smallest, item.stash[FAILURE]
        smallest = failure if failure.error is before.error else before
        return smallest is not before

    shrink_faults(list(smallest.faults), fails)
    return smallest


def timeline_text(failure: Failure) -> str:
    """The last lines of the timeline, preceded by the most recent earlier faults and test actions."""
    earlier, last = failure.timeline[:-TIMELINE_LINES], failure.timeline[-TIMELINE_LINES:]
    faults = [line for line in earlier if " ms  fault " in line][-TIMELINE_LINES // 4 :]
    actions = [line for line in earlier if " ms  the test " in line][-TIMELINE_LINES // 4 :]
    kept = [line for line in earlier if line in faults or line in actions]
    return "\n".join([*kept, *(["…"] if earlier else []), *last])


def shrunk_text(original: Failure, smallest: Failure) -> str:
    numbers = ",".join(map(str, smallest.faults)) or "none"
    names = ", ".join(f"{number} ({name})" for number, name in smallest.faults.items()) or "none"
    text = (
        f"it fails with {len(smallest.faults)} of {len(original.faults)} faults: {names}\n"
        f"repeat it with --seriatim-seed {smallest.seed} --seriatim-faults {numbers}"
    )
    return text if smallest is original else f"{text}\n{timeline_text(smallest)}"


@pytest.fixture
def node_process(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Any]:
    """A real node and a standalone media driver, each in a child process."""
    from seriatim.tools.testing.node_process import NodeProcess  # noqa: PLC0415

    with NodeProcess(tmp_path, durability=marker_options(request.node).get("durability", "fsync")) as node:
        yield node


@pytest.fixture
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Any]:
    """A real cluster with its recorders and gateways, each in a child process. Its files are removed afterwards."""
    from seriatim.tools.testing.cluster_processes import ClusterProcesses  # noqa: PLC0415

    options = marker_options(request.node)
    if (durability := options.get("durability", "quorum")) != "quorum":
        pytest.fail(f"the durability of a cluster is always quorum, not {durability!r}", pytrace=False)
    folder = tmp_path_factory.mktemp("cluster")
    try:
        with ClusterProcesses(folder, nodes=options.get("nodes", 3)) as running:
            yield running
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def marker_options(item: pytest.Item) -> dict[str, Any]:
    """Merge the markers of a test, its class and its module; the nearest wins. Fails the test on an invalid
    argument.
    """
    options: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers("seriatim"))):
        invalid = [f"{value!r} without a name" for value in marker.args]
        invalid += [repr(name) for name in marker.kwargs if name not in OPTIONS]
        if invalid:
            location = f"the seriatim marker on {item.nodeid}"
            pytest.fail(f"{location} takes {', '.join(OPTIONS)} by name, not {invalid[0]}", pytrace=False)
        options |= marker.kwargs
    return options


def seeds_of(item: pytest.Item, count: Any) -> Sequence[int]:
    """The seed from the command line, or `count` seeds derived from the test's ID, which are the same in every run."""
    if not isinstance(count, int) or isinstance(count, bool) or count < 1:
        location = f"the seriatim marker on {item.nodeid}"
        pytest.fail(f"{location} needs seeds to be an integer of at least 1, not {count!r}", pytrace=False)
    fixed_seed = item.config.getoption("--seriatim-seed")
    first = zlib.crc32(item.nodeid.encode()) % 1_000_000
    return range(first, first + count) if fixed_seed is None else (fixed_seed,)


def dynamic_options(item: pytest.Item) -> dict[str, Any]:
    """The venue's options for a test that uses `request.getfixturevalue`. Such a test can have only one seed."""
    options = marker_options(item)
    seeds = seeds_of(item, options.pop("seeds", 1))
    if len(seeds) > 1:
        pytest.fail("a test with several seeds must take simulated_venue as an argument", pytrace=False)
    return {"seed": seeds[0], **options}
