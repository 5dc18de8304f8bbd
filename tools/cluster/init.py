"""`seriatim cluster init`: create a cluster."""

import shlex
from pathlib import Path

import click

from seriatim.cluster.addresses import INGRESS_PORT, PEER_PORT
from seriatim.cluster.config import CLUSTER_SIZES, load_cluster
from seriatim.cluster.init import CA_KEY_FILE, OPERATOR_KEY_FILE, init_cluster
from seriatim.config import PORT_MAX
from seriatim.tools.options.param_types import IntegerList, NonEmptyPath
from seriatim.tools.output import emit


@click.command("init", short_help="Write a cluster file, certificates and empty journals.")
@click.argument("folder", metavar="DIR", type=NonEmptyPath(file_okay=False))
@click.option(
    "--nodes",
    type=click.Choice(CLUSTER_SIZES),
    show_default="the number of hosts, or 3",
    help="Number of members.",
)
@click.option(
    "--hosts",
    metavar="HOST,...",
    show_default="127.0.0.1, on free ports",
    help="Name or address of each member's machine, or of one machine for all.",
)
@click.option(
    "--peer-ports",
    type=IntegerList(1, PORT_MAX),
    metavar="PORT,...",
    show_default=f"{PEER_PORT} with --hosts",
    help="Port, UDP and TCP, at which each member is reached by the others. Given one port, members that share a "
    "host count up from it.",
)
@click.option(
    "--ingress-ports",
    type=IntegerList(1, PORT_MAX),
    metavar="PORT,...",
    show_default=f"{INGRESS_PORT} with --hosts",
    help="UDP port on which each member receives commands, or one port as above.",
)
@click.option(
    "--recorder-ports",
    type=IntegerList(1, PORT_MAX),
    metavar="PORT,...",
    show_default="no recorders",
    help="UDP port on which the recorder beside each member serves clients, or one port as above. Gateways need "
    "recorders.",
)
@click.option(
    "--publisher-ports",
    type=IntegerList(1, PORT_MAX - 1),
    metavar="PORT,...",
    show_default="no publishers",
    help="UDP port from which the publisher beside each member sends market data, or one port as above. It receives "
    "requests on the next port.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
def init_command(
    folder: Path,
    *,
    nodes: int | None,
    hosts: str | None,
    peer_ports: list[int] | None,
    ingress_ports: list[int] | None,
    recorder_ports: list[int] | None,
    publisher_ports: list[int] | None,
    as_json: bool,
) -> None:
    """Create a cluster in directory DIR: cluster.toml, a logon key, and a certificate and empty journal per member.

    Nothing is overwritten. Each machine needs cluster.toml, ca.pem, operator.key and its own member-N directory, which
    must then exist nowhere else.

    \b
    Examples:
      seriatim cluster init my-cluster
      seriatim cluster init my-cluster --nodes 5 --peer-ports 9401
      seriatim cluster init my-cluster --hosts 10.0.0.1,10.0.0.2,10.0.0.3
    """
    host_list = [] if hosts is None else [host.strip() for host in hosts.split(",")]
    nodes = nodes or (len(host_list) if len(host_list) > 1 else CLUSTER_SIZES[0])
    file = init_cluster(
        folder,
        nodes,
        hosts=host_list,
        peer_ports=peer_ports or (),
        ingress_ports=ingress_ports or (),
        recorder_ports=recorder_ports or (),
        publisher_ports=publisher_ports or (),
    )
    cluster, key_file = load_cluster(file), file.with_name(OPERATOR_KEY_FILE)
    if as_json:
        members = [{"id": member.id, "peer": member.peer, "ingress": member.ingress} for member in cluster.members]
        result = {"cluster_file": str(file), "cluster_id": cluster.cluster_id.hex(), "key_file": str(key_file)}
        emit(result | {"members": members}, as_json)
        return
    print(f"Created cluster {cluster.cluster_id.hex()}. No member needs {CA_KEY_FILE}: store it safely.")
    print("Start the members with:")
    for member in cluster.members:
        argv = ["seriatim", "node", "--cluster", str(file), "--member", str(member.id), "--key-file", str(key_file)]
        is_local = member.address[0].startswith(("127.", "::1", "localhost"))
        print(" ", shlex.join(argv if is_local else [*argv, "--listen-beyond-loopback"]))
