"""`seriatim cluster init`: create a cluster."""

from dataclasses import asdict
from pathlib import Path
from typing import Any

import click

from seriatim.cluster.admin.from_journal import init_from_journal
from seriatim.cluster.admin.init import CA_KEY_FILE, OPERATOR_KEY_FILE, init_cluster
from seriatim.tools.commands.cluster.addresses import (
    address_options,
    address_plan,
    cluster_fields,
    print_start_commands,
)
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, key_file_option, option
from seriatim.tools.output import emit
from seriatim.tools.output.logs import set_up_logs


@click.command("init", short_help="Write a cluster file, certificates and journals.")
@click.argument("folder", metavar="DIR", type=NonEmptyPath(file_okay=False))
@address_options
@option(
    "--from",
    "journal",
    type=NonEmptyPath(file_okay=False),
    metavar="JOURNAL",
    help="Continue this stopped single node's journal. It stays where it is, and becomes member 1's.",
)
@key_file_option(
    f"With --from: the node's operator key, which the cluster keeps. [default: DIR/{OPERATOR_KEY_FILE}, or a new key]"
)
@json_option
def init_command(folder: Path, *, journal: Path | None, key_file: Path | None, as_json: bool, **addresses: Any) -> None:
    """Create a cluster in directory DIR: cluster.toml, a logon key, and a certificate and empty journal per member.

    Nothing is overwritten. Each machine needs cluster.toml, ca.pem, operator.key and its own member-N directory, which
    must then exist nowhere else.

    With --from, member 1 is the only voter at first. The others copy its log, and each becomes a voter when it has
    caught up. No single node can run on JOURNAL afterwards. If the command is interrupted, run it again.

    \b
    Examples:
      seriatim cluster init my-cluster
      seriatim cluster init my-cluster --nodes 5 --peer-ports 9401
      seriatim cluster init my-cluster --hosts 10.0.0.1,10.0.0.2,10.0.0.3
      seriatim cluster init my-cluster --from my-journal --key-file venue.key
    """
    plan = address_plan(**addresses)
    had_key = key_file is not None or (folder / OPERATOR_KEY_FILE).exists()
    if journal is not None:
        set_up_logs(as_json)
        file = init_from_journal(folder, journal, plan, key_file=key_file)
    elif key_file is not None:
        raise click.UsageError("--key-file needs --from; an empty cluster gets a new key.")
    else:
        file = init_cluster(folder, **asdict(plan))
    fields = cluster_fields(file)
    if as_json:
        emit(fields, as_json)
        return
    print(f"Created cluster {fields['cluster_id']}. No member needs {CA_KEY_FILE}: store it safely.")
    if journal is not None:
        print(f"Member 1 takes over the journal {journal} and must run on this machine.")
        if not had_key:
            print(f"Every process that ran without a key now needs the new {fields['key_file']}.")
    print_start_commands(file)
