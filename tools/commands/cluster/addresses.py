"""The options that choose a new cluster's addresses, and the commands that start its members."""

import shlex
from pathlib import Path
from typing import Any

import click

from seriatim.cluster.admin.addresses import INGRESS_PORT, PEER_PORT, PUBLISHER_PORT, RECORDER_PORT, AddressPlan
from seriatim.cluster.admin.init import OPERATOR_KEY_FILE
from seriatim.cluster.config import CLUSTER_SIZES, MemberConfig, load_cluster
from seriatim.config import PORT_MAX
from seriatim.tools.options.param_types import IntegerList
from seriatim.tools.options.shared import stacked

address_options = stacked(
    click.option(
        "--nodes",
        type=click.Choice(CLUSTER_SIZES),
        show_default="the number of hosts, or 3",
        help="Number of members.",
    ),
    click.option(
        "--hosts",
        metavar="HOST,...",
        show_default="127.0.0.1, on free ports",
        help="Name or address of each member's machine, or of one machine for all.",
    ),
    click.option(
        "--peer-ports",
        type=IntegerList(1, PORT_MAX),
        metavar="PORT,...",
        show_default=f"{PEER_PORT} with --hosts",
        help="Port, UDP and TCP, at which each member is reached by the others. Given one port, members on the same "
        "host get consecutive ones.",
    ),
    click.option(
        "--ingress-ports",
        type=IntegerList(1, PORT_MAX),
        metavar="PORT,...",
        show_default=f"{INGRESS_PORT} with --hosts",
        help="UDP port on which each member receives commands; a list or one port, like --peer-ports.",
    ),
    click.option(
        "--recorder-ports",
        type=IntegerList(1, PORT_MAX),
        metavar="PORT,...",
        show_default=f"no recorders; after a recovery, {RECORDER_PORT} if there were any",
        help="UDP port on which the recorder beside each member serves clients; a list or one port, like "
        "--peer-ports. Gateways need recorders.",
    ),
    click.option(
        "--publisher-ports",
        type=IntegerList(1, PORT_MAX - 1),
        metavar="PORT,...",
        show_default=f"no publishers; after a recovery, {PUBLISHER_PORT} if there were any",
        help="UDP port from which the publisher beside each member sends market data; a list or one port, like "
        "--peer-ports. It receives requests on the next port.",
    ),
)
"""The keyword arguments of `address_plan`."""


def address_plan(*, nodes: int | None, hosts: str | None, **ports: Any) -> AddressPlan:
    """Combine the values of `address_options`."""
    host_list = [] if hosts is None else [host.strip() for host in hosts.split(",")]
    nodes = nodes or (len(host_list) if len(host_list) > 1 else CLUSTER_SIZES[0])
    return AddressPlan(nodes=nodes, hosts=host_list, **{name: given for name, given in ports.items() if given})


def cluster_fields(file: Path) -> dict[str, Any]:
    """The `--json` description of a new cluster."""
    cluster = load_cluster(file)
    return {
        "cluster_file": str(file),
        "cluster_id": cluster.cluster_id.hex(),
        "key_file": str(file.with_name(OPERATOR_KEY_FILE)),
        "members": [{"id": member.id, "peer": member.peer, "ingress": member.ingress} for member in cluster.members],
    }


def print_start_commands(file: Path) -> None:
    """Print the command that starts each member."""
    print("Start the members with:")
    for member in load_cluster(file).members:
        print(" ", start_command(file, member))


def start_command(file: Path, member: MemberConfig) -> str:
    """The command line that starts a member."""
    argv = ["seriatim", "node", "--cluster", str(file), "--member", str(member.id)]
    argv += ["--key-file", str(file.with_name(OPERATOR_KEY_FILE))]
    is_local = member.address[0].startswith(("127.", "::1", "localhost"))
    return shlex.join(argv if is_local else [*argv, "--listen-beyond-loopback"])
