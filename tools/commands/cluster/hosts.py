"""`seriatim cluster create`, `join` and `token`: set up a cluster with one command on each host."""

import shlex
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import click

from seriatim._common.atomic_files import SECRET, write_file
from seriatim._common.text_files import read_text
from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.admin.addresses import INGRESS_PORT, PEER_PORT, PUBLISHER_PORT, RECORDER_PORT
from seriatim.cluster.admin.from_journal import create_from_journal, has_journal_to_continue
from seriatim.cluster.admin.operations import LeaderClient
from seriatim.cluster.certificates import authority_pin
from seriatim.cluster.config import MemberConfig
from seriatim.cluster.hosts.create import FirstHost, create_host, unused_tokens
from seriatim.cluster.hosts.directory import API_KEY_FILE, Host
from seriatim.cluster.hosts.join import RETRY_S, join_host
from seriatim.cluster.hosts.probation import second_venue_error
from seriatim.cluster.hosts.setup import HostOptions, existing_host, reserve
from seriatim.cluster.hosts.tokens import HOUR_NS, VALID_HOURS, Token
from seriatim.cluster.removal import check_not_removed
from seriatim.cluster.resolution import node_at
from seriatim.config import PORT_MAX
from seriatim.errors import ConfigError
from seriatim.gateways.http.keys import new_secret
from seriatim.journal.format.layout import is_vacant
from seriatim.tools.options.cluster_access import cluster_access
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import FILE, json_option, option, stacked
from seriatim.tools.output import emit
from seriatim.tools.output.logs import set_up_logs
from seriatim.venue.settings_files import connect_gateways

PORTS = {
    "peer": (PEER_PORT, "Port for the other hosts, UDP and TCP."),
    "ingress": (INGRESS_PORT, "UDP port for commands."),
    "recorder": (RECORDER_PORT, "UDP port of the recorder."),
    "publisher": (PUBLISHER_PORT, "UDP port of the market data. The next one receives requests for it."),
}
HOST_HELP = "Name or address at which the other hosts and the clients reach this one."

folder_argument = click.argument("folder", metavar="DIR", type=NonEmptyPath(file_okay=False))
validity_option = option("--valid-hours", type=Number(0.0001, 8_760), default=VALID_HOURS, help="Lifetime of a token.")
host_options = stacked(
    *(
        option(f"--{name}-port", type=Integer(1, PORT_MAX - 1), metavar="PORT", show_default=str(port), help=text)
        for name, (port, text) in PORTS.items()
    ),
    option(
        "--listen",
        multiple=True,
        metavar="ADDRESS",
        help="Address to bind in place of --host, such as 0.0.0.0, or PORT=HOST:PORT for one port. Repeatable.",
    ),
    option(
        "--certificate",
        type=NonEmptyPath(dir_okay=False),
        help="This host's certificate from your own authority. If it is missing, a request is written beside it.",
    ),
    json_option,
)


@click.command("create", short_help="Create a cluster on its first host, and print tokens.")
@folder_argument
@option("--host", metavar="ADDRESS", required=True, help=HOST_HELP)
@option("--tokens", type=Integer(0, 16), default=2, help="Number of tokens, one for each further host.")
@validity_option
@option("--token-dir", type=NonEmptyPath(file_okay=False), help="Write the tokens here, as 1.token, 2.token, ….")
@option("--ca", type=FILE, help="Your own root certificate, with --ca-key or --certificate. [default: a new one]")
@option("--ca-key", type=FILE, help="Key of --ca or of an intermediate authority, with which the cluster signs.")
@host_options
def create_command(
    folder: Path,
    *,
    tokens: int,
    valid_hours: float,
    token_dir: Path | None,
    ca: Path | None,
    ca_key: Path | None,
    as_json: bool,
    **settings: Any,
) -> None:
    """Create a cluster with this host as its first member, and print the command that joins each further host.

    Start it with `seriatim up DIR`. If DIR is a host's already, this only prints the tokens that are still unused.
    The cluster continues a stopped single node's DIR/journal, or a backup that was restored there.

    \b
    Example:
      seriatim cluster create venue --host 10.0.0.1
    """
    options = HostOptions(**settings)
    if bool(ca_key) + bool(options.certificate) != bool(ca):
        raise click.UsageError("--ca goes with either --ca-key or --certificate.")
    first = FirstHost(options=options, tokens=tokens, valid_ns=round(valid_hours * HOUR_NS), ca=ca, ca_key=ca_key)
    if has_journal_to_continue(folder):
        options.check_own(settings["host"])
        if calls := options.await_calls():
            raise second_venue_error(calls, "repeat this command")
        set_up_logs(as_json)
        create_from_journal(folder, first)
        connect_gateways(folder)
    if host := existing_host(folder):
        _check_same_address(host, options)
    elif token_dir and any(token_dir.glob("*.token")):
        reserve(folder)
        raise ConfigError(
            f"{token_dir} has the tokens of an earlier cluster. If this host has lost its disk, use `seriatim cluster "
            "join`; for a new cluster, delete them"
        )
    else:
        reserve(folder)
        options.check_own(settings["host"])
        host = create_host(folder, first, new_secret())
    unused = unused_tokens(host)
    if token_dir:
        token_dir.mkdir(parents=True, exist_ok=True)
        for number, token in unused.items():
            write_file(token_dir / f"{number}.token", f"{token}\n", SECRET)
    if as_json:
        emit(_fields(host) | {"tokens": list(unused.values()), "key": host.api_key}, as_json)
        return
    print(f"{_describe(host)}." + (f" The first API key is in {folder / API_KEY_FILE}." if host.api_key else ""))
    print_next_steps(folder, () if token_dir else unused.values())


@click.command("join", short_help="Make this host a member or standby, with a token.")
@folder_argument
@click.argument("token", required=False)
@option("--token-file", type=NonEmptyPath(dir_okay=False), help="Read the token from this file, once it exists.")
@option("--host", metavar="ADDRESS", show_default="that of the route to the cluster", help=HOST_HELP)
@option("--standby", "is_standby", is_flag=True, help="Copy the log without a vote.")
@option(
    "--replace",
    "replaces",
    type=Integer(1),
    metavar="ID",
    show_default="the one with this host's address",
    help="Take the place of this member or standby, which must be down.",
)
@option("--timeout", type=Number(0, 86_400), default=120, metavar="SECONDS", help="Time to wait for the cluster.")
@host_options
def join_command(
    folder: Path,
    token: str | None,
    *,
    token_file: Path | None,
    is_standby: bool,
    replaces: int | None,
    timeout: float,
    as_json: bool,
    **settings: Any,
) -> None:
    """Join the cluster that has issued TOKEN, and create this host's keys and journal in DIR.

    Start it with `seriatim up DIR`; a member becomes a voter when it has caught up. The TOKEN - is read from standard
    input. An interrupted join can be repeated with the same token. If DIR is a host's already, nothing changes.

    \b
    Examples:
      seriatim cluster join venue TOKEN
      seriatim cluster join venue TOKEN --standby
      seriatim cluster join venue --token-file my.token --replace 3
    """
    options, deadline, replaced = HostOptions(**settings), time.monotonic() + timeout, None
    if (token is None) == (token_file is None):
        raise click.UsageError("Give either TOKEN or --token-file.")
    if is_standby and (options.ingress_port or options.recorder_port or options.publisher_port):
        raise click.UsageError("A standby has only --peer-port.")
    set_up_logs(as_json)
    token = sys.stdin.read() if token == "-" else token
    if (host := existing_host(folder)) and not is_vacant(host.node.journal):
        _check_same_address(host, options)
        is_other_cluster = token and _is_of_other_cluster(Token.decode(token), host)
        anew = f"To join anew, stop it, and move all files out of {host.node.journal}"
        if is_other_cluster or replaces == host.node.id or is_standby == isinstance(host.node, MemberConfig):
            raise ConfigError(f"{_describe(host)}. {anew}")
        check_not_removed(host.cluster, host.node.id)
        if not as_json:  # it may have been removed, and reach no peer
            print(f"This host has joined before, so the token was not presented. {anew}.")
    else:
        reserve(folder)
        decoded = Token.decode(_await_text(token_file, deadline) if token_file else token or "")
        host, replaced = join_host(
            folder, decoded, options, is_standby=is_standby, replaces=replaces, deadline=deadline
        )
    if as_json:
        emit(_fields(host) | {"replaced": replaced}, as_json)
        return
    print(_describe(host) + (f", in place of {replaced}." if replaced else "."))
    print_next_steps(folder, ())


@click.command("token", short_help="Print a token with which one more host can join.")
@cluster_access
@validity_option
@json_option
def token_command(*, access: ClusterAccess, valid_hours: float, as_json: bool) -> None:
    """Print a token for `seriatim cluster join`. It works once, and gives its holder all rights in the cluster.

    \b
    Examples:
      seriatim cluster token venue
      seriatim cluster token 10.0.0.1 --key-file operator.key --valid-hours 1
    """
    result = LeaderClient(access).call("issue token", valid_ns=round(valid_hours * HOUR_NS))
    if as_json:
        emit(result, as_json)
    else:
        print(result["token"])


def print_next_steps(folder: Path, tokens: Iterable[str]) -> None:
    """Print the commands that start this host, and that join the others."""
    name = shlex.quote(str(folder))
    print(f"Start it with:\n  seriatim up {name}")
    if joins := [f"  seriatim cluster join {name} {token}" for token in tokens]:
        print("Run one of these on each other host, and start it likewise. Keep them secret.", *joins, sep="\n")


def _describe(host: Host) -> str:
    return f"{host.folder} holds {host.name} of cluster {host.cluster.cluster_id.hex()}, at {host.node.peer}"


def _fields(host: Host) -> dict[str, Any]:
    return {"cluster_id": host.cluster.cluster_id.hex(), "id": host.node.id, "peer": host.node.peer}


def _is_of_other_cluster(token: Token, host: Host) -> bool:
    """A recovered cluster keeps its id, but has other addresses and another authority."""
    if not host.cluster.cluster_id.startswith(token.cluster_prefix):
        return True
    is_elsewhere = all(node.peer not in token.addresses for node in host.cluster.nodes)
    return is_elsewhere and token.pin != authority_pin(host.cluster, host.node.id)


def _check_same_address(host: Host, options: HostOptions) -> None:
    """Only a warning, because a container repeats its command also after its address was edited."""
    name, port = host.node.address
    if node_at([host.node], (options.host or name).strip("[]").lower(), options.peer_port or port) is None:
        click.echo(f"Warning: the host exists, and keeps its addresses; change them in {host.file}.", err=True)


def _await_text(file: Path, deadline: float) -> str:
    while not file.exists():
        if time.monotonic() > deadline:
            raise ConfigError(f"{file} does not exist; write the output of `seriatim cluster token` to it")
        time.sleep(RETRY_S)
    return read_text(file)
