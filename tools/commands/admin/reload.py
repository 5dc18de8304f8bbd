"""`seriatim admin reload`, and the delivery of a settings change to a node or to all members of a cluster."""

import json
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

import click

from seriatim._reload.apply import Outcome, apply, venue_processes
from seriatim._reload.change import Change
from seriatim._transport.control import LocalProcess
from seriatim.cluster.admin.credentials import Delivery, check_size, open_delivery
from seriatim.errors import ConfigError
from seriatim.tools.commands.admin.local_node import LocalNode, stores
from seriatim.tools.options.cluster_access import cluster_option, local_cluster, operator_key_option
from seriatim.tools.options.shared import driver_option, is_given, json_option, stacked

ALREADY_IN_USE = "That secret was already in use, and stays valid. To replace it, name a new file."
RELOAD_GATEWAYS = Change("reload", "gateways")
READERS = {"http": "HTTP gateway with --config", "fix": "FIX gateway with --config"}

Row = tuple[int | None, Outcome]
"""An outcome, and the member on whose machine it occurred."""

change_options = stacked(
    cluster_option,
    operator_key_option,
    driver_option("Media driver directory of the processes on this machine"),
    json_option,
)


@click.command("reload", short_help="Reload venue.toml, keys and certificates.")
@change_options
def command(**options: Any) -> None:
    """Make the running venue read venue.toml, and its users, keys and certificates again.

    Unlike SIGHUP, it prints the result of each process, and exits with code 1 if one refuses its files, leaves an
    edit unapplied or is not reached. Without --cluster, run it as the venue's system account.

    \b
    Examples:
      seriatim admin reload
      seriatim admin reload --cluster venue
    """
    deliver(Change("reload", "servers"), RELOAD_GATEWAYS, **options)


def deliver(*changes: Change, cluster: str | None, key_file: Path | None, aeron_dir: str, as_json: bool) -> None:
    """Apply each change everywhere before the next, and print the outcomes. Raises ConfigError unless all succeed."""
    if cluster is not None and is_given("aeron_dir"):
        raise click.UsageError("Each member uses its own media driver; omit --aeron-dir with --cluster.")
    processes = venue_processes(aeron_dir) if cluster is None else []
    if cluster is None and changes[0].action != "reload" and not _is_for_own_file(changes[0], processes):
        cluster = local_cluster(aeron_dir)
    if cluster is None and key_file is not None:
        raise click.UsageError("--key-file needs --cluster; without it, run this as the venue's system account.")
    if cluster is None:
        outcomes = _locally(changes, processes, aeron_dir)
        return _report(changes, outcomes, f"with the media driver {aeron_dir}", as_json=as_json)
    check_size(changes[0])
    delivery = open_delivery(cluster, key_file, changes[0])
    if (result := delivery.commit(changes[0])) is None:
        if changes[0].action == "change":
            raise ConfigError("this needs `seriatim cluster upgrade`; until then, edit the users files and reload")
        return _report(changes, delivery.change_files(changes), "on the members' machines", as_json=as_json)
    return _report_commit(changes, delivery, result, as_json=as_json)


def _report_commit(changes: Sequence[Change], delivery: Delivery, result: dict[str, Any], *, as_json: bool) -> None:
    """Report a change that the log has. Files follow it where they can; one that does not has no effect."""
    if not as_json:
        click.echo(f"The cluster has the change, as of seq {result['revision']}.")
    if result.get("is_unknown"):
        click.echo(
            f"No gateway has reported {changes[0].name!r}; check the name. It applies to any that has it.", err=True
        )
    outcomes = (
        row
        for row in delivery.change_files([each for each in changes if each.action != "change"])
        if row[1].result in ("changed", "reloaded")
    )
    lacking = delivery.standbys_lacking(result["revision"], result["standbys"])
    _print(outcomes, as_json=as_json, seq=result["revision"], standbys_lacking=lacking)
    for standby in lacking:
        click.echo(f"Standby {standby} still lacks the change; a recovery from it would lose it.", err=True)
    if changes[0].action == "rotate" and not result["is_new"]:
        click.echo(ALREADY_IN_USE, err=True)


def _print(outcomes: Iterable[Row], *, as_json: bool, **fields: Any) -> list[Row]:
    rows: list[Row] = []
    for member, outcome in outcomes:
        rows.append((member, outcome))
        if not as_json:
            click.echo(": ".join(filter(None, (f"member {member}" if member else "", *outcome))))
    if as_json:
        click.echo(json.dumps({"outcomes": [{"member": member, **each._asdict()} for member, each in rows], **fields}))
    return rows


def _report(changes: Sequence[Change], outcomes: Iterable[Row], place: str, *, as_json: bool) -> None:
    rows = _print(outcomes, as_json=as_json)
    results = {outcome.result for _, outcome in rows}
    if failed := [f"member {member}" if member else each.subject for member, each in rows if each.result == "failed"]:
        raise ConfigError(f"not applied by {', '.join(dict.fromkeys(failed))}; fix the cause, and repeat the command")
    if "not found" in results and "changed" not in results:
        raise ConfigError(f"no settings file lists {changes[0].name!r}; check the name")
    if not rows:
        raise ConfigError(
            f"no {READERS.get(changes[0].target, 'node')} is running under this system account {place}; start it, "
            "or run this command on the same machine, with the same account and --aeron-dir"
        )
    if changes[0].action == "rotate" and "changed" not in results:
        click.echo(ALREADY_IN_USE, err=True)


def _is_for_own_file(change: Change, processes: Sequence[LocalProcess]) -> bool:
    """True if a gateway on this machine has a file of its own for that credential, which is then valid only there."""
    if stores(processes, change.target):
        return False
    files = [
        Path(each.files[each.kind]) for each in processes if each.kind == change.target and each.kind in each.files
    ]
    return any(change.action == "add" or change.name in change.read_entries(file)[1] for file in files)


def _locally(changes: Sequence[Change], processes: Sequence[LocalProcess], aeron_dir: str) -> Iterator[Row]:
    if stores(processes, changes[0].target):
        yield from ((None, outcome) for outcome in LocalNode(processes, aeron_dir).commit(changes[0]))
        changes = changes[1:]
    for change in changes:
        outcomes = apply(change, processes)
        if not outcomes and change.action != "reload":
            return  # no process reads that file, and the gateways' reloads would look like success
        yield from ((None, outcome) for outcome in outcomes)
