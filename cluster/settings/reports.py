"""Gathers the differences between a machine's files and the log, for `cluster status` and `doctor`."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from seriatim._reload.apply import venue_processes
from seriatim._transport.control import LocalProcess
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.settings.differences import Difference, report
from seriatim.errors import ConfigError, NoAnswer

TIMEOUT_S = 1.2
"""Less than a status waits for its node."""
REMEDY = "correct the file and reload, or impose it with `seriatim admin settings apply`"

Report = dict[str, Any]


def venue_file_report(supervisor: LocalProcess) -> Report:
    """Ask a `seriatim up`."""
    try:
        return supervisor.request("differences", TIMEOUT_S)
    except (ConfigError, NoAnswer):
        return report(supervisor.files["venue"], [], is_current=False)


def host_reports(service: PeerService, aeron_dir: str) -> list[Report]:
    """The reports of those files of a node, its gateways and its `seriatim up` that may differ."""
    reports = [each for source in service.file_reports for each in source()]
    with suppress(ConfigError, OSError):
        processes = venue_processes(aeron_dir, service.cluster.file and str(service.cluster.file))
        reports += (venue_file_report(each) for each in processes if each.kind == "up")
    return [each for each in reports if each["counts"] or not each["is_current"]]


def findings(reports: Iterable[Report]) -> Iterator[Finding]:
    """A finding for each difference. An entry that only the log has is usual, because commands add entries."""
    for each in reports:
        for difference in (Difference(**fields) for fields in each["differences"]):
            text = f"{each['file']}: {difference}"
            is_usual = difference.state == "unlisted"
            yield Finding("settings", "ok", text) if is_usual else Finding("settings", "warning", text, REMEDY)
        if more := sum(each["counts"].values()) - len(each["differences"]):
            yield Finding("settings", "ok", f"{each['file']}: `seriatim admin settings diff` lists {more:,} more")
        if not each["is_current"]:
            yield Finding("settings", "unchecked", f"{each['file']} is still being compared with the log", "try again")
