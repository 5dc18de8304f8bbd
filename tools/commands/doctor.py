"""`seriatim doctor`: check a host, and the paths to its peers."""

import json
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import get_args

import click

from seriatim.cluster.access import open_cluster
from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.cluster.config import load_cluster
from seriatim.cluster.doctor.finding import Finding, Result
from seriatim.cluster.doctor.membership import check_membership
from seriatim.cluster.doctor.nodes import (
    THIS_MACHINE,
    NodeTable,
    Report,
    check_from_host,
    check_from_outside,
    is_listening,
    local_nodes,
)
from seriatim.cluster.hosts.directory import find_host
from seriatim.cluster.peer_addresses import current_cluster
from seriatim.config import driver_folder
from seriatim.errors import ConfigError
from seriatim.tools.commands.metrics import LISTEN as METRICS_ADDRESS
from seriatim.tools.options.shared import driver_option, is_given, key_file_option, option
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.doctor import check_gateways, check_listener, check_single_node
from seriatim.venue.file import read_venue_file

COLOURS = {"ok": "green", "warning": "yellow", "fault": "red", "unchecked": "cyan"}


@click.command("doctor")
@click.argument("venue", default=".")
@key_file_option("Operator's key, to check every host of a cluster from any machine.")
@driver_option("Directory that the media driver of a stopped venue will use")
@option("--json", "as_json", is_flag=True, help="Print the findings as JSON.")
def command(venue: str, *, key_file: Path | None, aeron_dir: str, as_json: bool) -> None:
    """Check a host and the paths to its peers, and print what to change.

    VENUE is the directory of a venue or host (default: the current one), a cluster file, or a member's HOST[:PORT].
    The venue may be running. It measures ports, packet size, clocks, flush time, disk space, shared memory, socket
    buffers, certificates and a cluster's redundancy, and contacts only the venue's own addresses.

    The exit code is 1 if there is a fault. A check that was not possible is listed as unchecked.

    \b
    Examples:
      seriatim doctor my-venue
      seriatim doctor 10.0.0.1 --key-file operator.key
    """
    report = check(venue, key_file, driver_folder(aeron_dir))
    results = Counter(finding.result for findings in report.values() for finding in findings)
    totals = {result: results[result] for result in get_args(Result)}
    if as_json:
        rows = [{"on": name, **finding._asdict()} for name, findings in report.items() for finding in findings]
        click.echo(json.dumps({"totals": totals, "findings": rows}))
    else:
        print_report(report)
        click.echo(", ".join(f"{result}: {count}" for result, count in totals.items()))
    if totals["fault"]:
        sys.exit(1)


def check(venue: str, key_file: Path | None, aeron_dir: str) -> Report:
    """Run the checks that suit the command's argument. Raises ConfigError."""
    path = Path(venue)
    file = path / CLUSTER_FILE if path.is_dir() else path
    if key_file is None:
        if not path.exists():
            raise ConfigError(
                f"{venue} does not exist; create that directory, or add --key-file for a member's address"
            )
        if not file.exists():
            return {THIS_MACHINE: list(check_single_node(path, read_venue_file(path, command_named), aeron_dir))}
        local = local_nodes(cluster := load_cluster(file))
        if not local and path.is_dir() and (host := find_host(path)):
            local = [host.node]
        if local:
            cluster = current_cluster(cluster, local[0].id)
            local = [cluster.node(node.id) for node in local]
            beside = list(check_services(path, local)) if path.is_dir() else []
            beside += check_membership(cluster, [node.id for node in local])
            return {THIS_MACHINE: beside} | check_from_host(cluster, local, aeron_dir)
    if is_given("aeron_dir"):
        raise click.UsageError("each host checks its own media driver's directory; omit --aeron-dir")
    access = open_cluster(venue, key_file)
    report = check_from_outside(access.cluster, access.connect)
    report[THIS_MACHINE] += check_membership(access.cluster, (), access.tls)
    return report


def check_services(directory: Path, local: list[NodeTable]) -> Iterator[Finding]:
    """Check the services that `seriatim up` runs beside a cluster's local nodes."""
    is_running, venue = any(map(is_listening, local)), read_venue_file(directory, command_named)
    yield from check_gateways(directory, venue, is_running=is_running)
    if len(local) == 1:
        yield check_listener("metrics", venue.top_level.get("metrics") or METRICS_ADDRESS, is_running=is_running)


def print_report(report: Report) -> None:
    """Print a line for each finding, and one for its remedy."""
    for name, findings in report.items():
        click.secho(f"On {name}:", bold=True)
        for finding in findings:
            result = click.style(f"{finding.result:<10}", fg=COLOURS[finding.result])
            click.echo(f"  {result}{finding.check:<16}{finding.detail}")
            if finding.remedy:
                click.echo(f"{'':<28}-> {finding.remedy}")
