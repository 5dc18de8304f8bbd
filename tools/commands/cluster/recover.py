"""`seriatim cluster recover`: continue after a lost majority, or promote a standby."""

import sys
from pathlib import Path
from typing import Any

import click

from seriatim.cluster.admin.init import OPERATOR_KEY_FILE
from seriatim.cluster.admin.recovery import TIMEOUT_S, recover_cluster
from seriatim.cluster.config import load_cluster
from seriatim.cluster.hosts.create import FirstHost, unused_tokens
from seriatim.cluster.hosts.directory import Host, find_host
from seriatim.cluster.hosts.setup import HostOptions
from seriatim.errors import ConfigError
from seriatim.tools.commands.cluster import hosts
from seriatim.tools.commands.cluster.addresses import (
    address_options,
    address_plan,
    cluster_fields,
    print_start_commands,
)
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import json_option, key_file_option, option
from seriatim.tools.output import emit
from seriatim.tools.output.labels import utc
from seriatim.tools.output.logs import set_up_logs

WOULD_REFUSE = 3
"""Exit code of a dry run that has found a reason to refuse; other errors use 1 and 2."""


@click.command("recover", short_help="Continue after a lost majority, or promote a standby.")
@click.argument("target", metavar="DIR|FILE", type=NonEmptyPath())
@option(
    "--from",
    "survivor_id",
    type=Integer(1),
    show_default="the one on this machine",
    metavar="ID",
    help="The stopped member or standby whose journal the new cluster continues.",
)
@address_options
@key_file_option(f"Operator's key, which the new cluster keeps. [default: {OPERATOR_KEY_FILE} in DIR or beside FILE]")
@option("--dry-run", is_flag=True, help="Only check, and report the loss. Exits with 3 if the command would refuse.")
@option(
    "--force",
    is_flag=True,
    help="Recover although the old cluster could run, another log is newer, or old history is damaged.",
)
@option(
    "--timeout",
    "timeout_s",
    type=Number(0, 3_600, min_open=True),
    default=TIMEOUT_S,
    metavar="SECONDS",
    help="Time to wait for another member's or standby's response.",
)
@json_option
def recover_command(
    target: Path,
    *,
    survivor_id: int | None,
    key_file: Path | None,
    dry_run: bool,
    force: bool,
    timeout_s: float,
    as_json: bool,
    **addresses: Any,
) -> None:
    """Replace a cluster whose majority is lost for good with one that continues a survivor's journal.

    Given a host's directory DIR, that host becomes the only member, and others join with the printed tokens. Given a
    cluster FILE, the files of all new members are created; the first of --hosts is this machine.

    Commands and revocations that only the lost members had are lost, even if they were acknowledged. The new cluster
    opens a generation, with every instrument halted. It has new certificates, member ids and addresses: a port that the
    old cluster has on a host is skipped. If the command is interrupted, run it again.

    \b
    Examples:
      seriatim cluster recover venue --dry-run
      seriatim cluster recover venue
      seriatim cluster recover cluster.toml --hosts 10.0.0.2,10.0.0.4,10.0.0.5
    """
    plan, file, first_host = address_plan(**addresses), target, None
    if target.is_dir():
        if addresses["nodes"] or len(plan.hosts) > 1:
            raise click.UsageError("With DIR the other hosts join later; omit --nodes, and name only this host.")
        old = _host_in(target)
        if plan.hosts and plan.hosts[0] != old.node.address[0]:
            _warn_unless_own(plan.hosts[0], old.file)
        first_host = FirstHost(tokens=max(len(old.cluster.members) - 1, FirstHost().tokens))
        file, survivor_id = old.file, survivor_id or old.node.id
    elif not plan.hosts and not all(node.address[0].startswith("127.") for node in load_cluster(file).nodes):
        raise click.UsageError(
            "Give a host's directory, or name the new members' machines with --hosts, this one first."
        )
    set_up_logs(as_json)
    result = recover_cluster(
        file,
        plan,
        survivor_id=survivor_id,
        key_file=key_file,
        first_host=first_host,
        force=force,
        dry_run=dry_run,
        timeout_s=timeout_s,
    )
    if first_host and not dry_run:
        host = _host_in(target)
        result |= {"id": host.node.id, "peer": host.node.peer, "tokens": list(unused_tokens(host).values())}
    if as_json:
        emit(result if dry_run else result | cluster_fields(file.absolute()), as_json)
    else:
        print_loss(result)
        if not dry_run:
            print_next_steps(result, file)
    if dry_run and (result["would_fail"] or (result["objections"] and not force)):
        sys.exit(WOULD_REFUSE)


def print_loss(result: dict[str, Any]) -> None:
    """Print where the survivor's log and the other reachable logs end, and what a recovery would lose."""
    print(f"The log of {result['survivor']} ends {_end_text(result)}.")
    for other in result["others"]:
        print(f"The log of {other['name']} ends {_end_text(other)}.")
    if result["unreachable"]:
        print(f"No response from {', '.join(result['unreachable'])}. Make sure that they are stopped and stay stopped.")
    print(f"Any command after seq {result['last_seq']} is lost in a recovery, even if it was acknowledged.")
    for warning in result.get("warnings", ()):
        print(f"Warning: {warning}.")
    for objection in result["objections"]:
        print(f"Objection: {objection}.")


def print_next_steps(result: dict[str, Any], file: Path) -> None:
    """Print what the recovery has done, and how to continue."""
    print(f"Opened generation {result['generation']}. Trading is halted until `seriatim admin halt --all --resume`.")
    print('If the venue has funds, first follow "After a restore" in the guide "A funded market".')
    if result["halted_before"]:
        print(f"Already halted before the recovery: {', '.join(result['halted_before'])}.")
    cluster = load_cluster(file)
    if "tokens" in result:
        ports = ", ".join(map(str, sorted({port for _, port in cluster.addresses()})))
        print(f"Give the new {file.name} and ca.pem to clients and separate gateways.")
        print(f"This host is now member {result['id']}. Open UDP ports {ports}, and TCP at {result['peer']}.")
        hosts.print_next_steps(file.parent, result["tokens"])
    else:
        print(f"Give the new {file.name} and ca.pem to all members, gateways and clients.")
        print_start_commands(file)


def _warn_unless_own(host: str, file: Path) -> None:
    """Only a warning, because behind NAT `listen` is set after the recovery."""
    try:
        HostOptions().check_own(host)
    except ConfigError:
        click.echo(f"Warning: this machine cannot serve at {host}; correct --hosts, or set listen in {file}.", err=True)


def _host_in(folder: Path) -> Host:
    if (host := find_host(folder)) is None:
        raise ConfigError(f"{folder} is not the directory of one host; name that, or a cluster file")
    return host


def _end_text(fields: dict[str, Any]) -> str:
    if not fields["last_seq"]:
        return "before the first command"
    return f"with seq {fields['last_seq']}, at {utc(fields['last_time_ns'])} UTC"
