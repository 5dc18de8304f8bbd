"""`seriatim admin reload`, and the delivery of a settings change to a node or to all members of a cluster."""

import json
import threading
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

import click

from seriatim._reload.apply import TIMEOUT_S, Outcome, apply, venue_processes
from seriatim._reload.change import Change
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.protocol import REQUEST_BYTES_MAX, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.status import local_tls, query_members
from seriatim.errors import ConfigError
from seriatim.tools.options.shared import FILE, driver_option, is_given, json_option, option, stacked

CONNECT_TIMEOUT_S = 10.0
MEMBER_TIMEOUT_S = 4 * TIMEOUT_S
"""Exceeds the time that a member waits for its processes, so that the member can report which ones hang."""
RELOAD_GATEWAYS = Change("reload", "gateways")
READERS = {"http": "HTTP gateway with --config", "fix": "FIX gateway with --config"}

change_options = stacked(
    option(
        "--cluster",
        "cluster_file",
        type=FILE,
        help="Cluster file: apply it on every member's machine. This needs a member's key.",
    ),
    driver_option("Media driver directory of the processes on this machine"),
    json_option,
)


@click.command("reload", short_help="Reload users, keys and certificates.")
@change_options
def command(**options: Any) -> None:
    """Make the node, recorder and gateways read their users, keys and certificates again.

    Unlike SIGHUP, it prints the result of each process, and exits with code 1 if one refuses its files or is not
    reached. Run it as the venue's system account.

    \b
    Examples:
      seriatim admin reload
      seriatim admin reload --cluster cluster.toml
    """
    deliver(Change("reload", "servers"), RELOAD_GATEWAYS, **options)


def deliver(*changes: Change, cluster_file: Path | None, aeron_dir: str, as_json: bool) -> None:
    """Apply each change everywhere before the next, and print the outcomes. Raises ConfigError unless all succeed."""
    if cluster_file is not None and is_given("aeron_dir"):
        raise click.UsageError("Each member uses its own media driver; omit --aeron-dir with --cluster.")
    rows: list[tuple[int | None, Outcome]] = []
    for member, outcome in _on_members(changes, cluster_file) if cluster_file else _locally(changes, aeron_dir):
        rows.append((member, outcome))
        if not as_json:
            click.echo(": ".join(filter(None, (f"member {member}" if member else "", *outcome))))
    if as_json:
        click.echo(json.dumps({"outcomes": [{"member": member, **outcome._asdict()} for member, outcome in rows]}))
    results = {outcome.result for _, outcome in rows}
    if failed := [f"member {member}" if member else each.subject for member, each in rows if each.result == "failed"]:
        raise ConfigError(f"not applied by {', '.join(dict.fromkeys(failed))}; fix the cause, and repeat the command")
    if "not found" in results and "changed" not in results:
        raise ConfigError(f"no settings file lists {changes[0].name!r}; check the name")
    if not rows:
        place = "on the members' machines" if cluster_file else f"with the media driver {aeron_dir}"
        raise ConfigError(
            f"no {READERS.get(changes[0].target, 'node')} is running under this system account {place}; start it, "
            "or run this command on the same machine, with the same account and --aeron-dir"
        )
    if changes[0].action == "rotate" and "changed" not in results:
        click.echo("That secret was already in use, and stays valid. To replace it, name a new file.", err=True)


def _locally(changes: Sequence[Change], aeron_dir: str) -> Iterator[tuple[int | None, Outcome]]:
    processes = venue_processes(aeron_dir)
    for process in processes:
        if process.kind in ("node", "up") and "cluster" in process.files and changes[0].target in ("users", "key"):
            raise ConfigError(f"all members need the same keys; add --cluster {process.files['cluster']}")
    for change in changes:
        outcomes = apply(change, processes)
        if not outcomes and change.action != "reload":
            return  # no process reads that file, and the gateways' reloads would look like success
        yield from ((None, outcome) for outcome in outcomes)


def _on_members(changes: Sequence[Change], cluster_file: Path) -> Iterator[tuple[int | None, Outcome]]:
    if any(len(json.dumps({"do": "change", "change": asdict(change)})) > REQUEST_BYTES_MAX for change in changes):
        raise ConfigError(f"the change exceeds {REQUEST_BYTES_MAX} bytes; edit each member's file, and reload")
    cluster = load_cluster(cluster_file)
    tls = local_tls(cluster, cluster.members)
    statuses = query_members(cluster, [member.id for member in cluster.members], tls, CONNECT_TIMEOUT_S)
    statuses.sort(key=lambda status: not status.get("serving"))  # the leader first, because it ends the logons
    errors = {status["id"]: status["error"] for status in statuses if not status["responds"]}
    known = {member for status in statuses for member in (*status.get("voters", ()), *status.get("learners", ()))}
    errors |= dict.fromkeys(known - {member.id for member in cluster.members}, f"{cluster_file} does not list it")
    for change in changes:
        for member in [status["id"] for status in statuses if status["id"] not in errors]:
            try:
                with Source(cluster, member, tls, MEMBER_TIMEOUT_S, threading.Event()) as source:
                    yield from ((member, Outcome(*fields)) for fields in source.change(asdict(change)))
            except PeerError as error:
                errors[member] = str(error)
    yield from ((member, Outcome("node", "failed", f"not reached: {error}")) for member, error in errors.items())
