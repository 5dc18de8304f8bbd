"""Runs a scenario on a back end, under the oracle."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Protocol

from tests.cluster.settings_model.local_oracle import LocalOracle
from tests.cluster.settings_model.memory import MemoryCluster, Report
from tests.cluster.settings_model.oracle import DONE, Access, Oracle, Violation
from tests.cluster.settings_model.scenario import HOSTS, Facts, Request, Scenario, Step, text_of


class BackEnd(Protocol):
    def run(self, step: Step, report: Report) -> None: ...
    def access(self) -> Access: ...
    def reported(self, host: int, file: Facts) -> set[str]: ...
    def position(self) -> object: ...


def run_seed(seed: int, real: Callable[[Scenario], BackEnd] | None = None) -> None:
    """Any error gets the seed and the steps as a note."""
    scenario, trace = Scenario(seed, is_real=real is not None), list[Step | tuple[list[str], Access]]()
    try:
        _run(scenario, (real or MemoryCluster)(scenario), trace)
    except Exception as error:
        lines = (str(it) if isinstance(it, Step) else f"  -> {', '.join(it[0])}: {_text(it[1])}" for it in trace)
        origin = scenario.local or ("shared" if scenario.newcomer is None else f"host {scenario.newcomer} is new")
        error.add_note("\n".join([f"seed {seed} ({origin}): {text_of(scenario.base)}", *lines]))
        raise


def _text(access: Access) -> str:
    others = (f" | host {host}: {text_of(it)}" for host, it in sorted(access.hosts.items()) if it != access.shared)
    return text_of(access.shared) + "".join(others)


def _take(cluster: BackEnd, oracle: Oracle | LocalOracle, trace: list, step: Step) -> str | None:
    ended: dict[Request, str | None] = {}

    def report(results: Mapping[Request, str | None]) -> None:
        trace.append(([each or "running" for each in results.values()], access := cluster.access()))
        ended.update(results)
        oracle.observe(access, [*results])
        for request, result in results.items():
            other = step.rival if request is step.request else step.request
            has_raced = other in (ended if request is step.request else results)
            if result:
                oracle.finish(request, result, other if has_raced else None)

    trace.append(step)
    cluster.run(step, report)
    return ended[step.request]


def _run(scenario: Scenario, cluster: BackEnd, trace: list) -> None:
    oracle = (LocalOracle if scenario.local else Oracle)(scenario, cluster.access())
    files, checked = dict.fromkeys(HOSTS, scenario.base), dict[int, object]()

    take = partial(_take, cluster, oracle, trace)
    for step in scenario.steps:
        files.update((each.host, each.facts) for each in (step.request, step.rival) if each and not each.name)
        result = take(step)
        if step.is_repeated and step.request.action != "set":  # the engine logs each of its commands
            position = cluster.position()
            take(step)
            if cluster.position() != position:
                raise Violation("repeating a request has changed the log")
        if step.request.action == "apply" and result == DONE:
            take(Step(step.request._replace(action="reload")))
        for host, served in cluster.access().hosts.items():
            if checked.get(host) != (inputs := (cluster.position(), files[host], served)):
                oracle.check_host(host, files[host], cluster.reported(host, files[host]))
                checked[host] = inputs
