"""`seriatim cluster standby`: create and run a standby in another site."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import click

from seriatim.auth.keys import read_key
from seriatim.cluster.admin.standby import add_standby
from seriatim.cluster.config import ClusterConfig, StandbyConfig, load_cluster
from seriatim.cluster.peer_addresses import current_cluster
from seriatim.cluster.standby.run import Standby
from seriatim.config import NodeConfig
from seriatim.tools.commands.cluster.operations import signing_options
from seriatim.tools.options.param_types import ClusterFile, Integer
from seriatim.tools.options.retention import retention_options
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import driver_option, json_option, key_file_option, option, segment_option
from seriatim.tools.output import emit
from seriatim.venue.runtime.readiness import notify_serving
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals

FILE = click.argument("file", type=ClusterFile(exists=False))


@click.group("standby", short_help="Keep a copy of the log in another site.")
def standby_command() -> None:
    """Create and run a standby, which copies a cluster's committed log and has no vote.

    \b
    Examples:
      seriatim cluster standby add cluster.toml 10.1.0.1:9401
      seriatim cluster standby run cluster.toml --key-file operator.key
    """


@standby_command.command("add", short_help="Write a standby's certificate and empty journal.")
@FILE
@click.argument("address", metavar="HOST:PORT")
@signing_options
@json_option
def add_command(file: Path, address: str, *, ca_key: Path | None, certificate: Path | None, as_json: bool) -> None:
    """Add a standby to the cluster in FILE, and create its directory beside FILE.

    The standby responds to status queries at HOST:PORT, over TCP. The members need no restart.

    \b
    Example:
      seriatim cluster standby add cluster.toml 10.1.0.1:9401
    """
    standby, is_recorded = add_standby(file, address, ca_key, certificate=certificate)
    if as_json:
        emit({"id": standby.id, "peer": standby.peer, "directory": str(standby.key.parent)}, as_json)
        return
    print(f"Created standby {standby.id}. Move {standby.key.parent} to its machine.")
    if not is_recorded:
        print(f"The members accept it once they have a copy of {file.name}.")
    print(f"Copy {file.name}, the certificate authority and the operator's key to the standby, and start it with:")
    print(f"  seriatim cluster standby run {file.name} --key-file operator.key")


@standby_command.command("run", short_help="Copy the cluster's log until stopped.")
@FILE
@option(
    "--standby",
    "standby_id",
    type=Integer(1),
    show_default="the one whose journal is on this machine",
    metavar="ID",
    help="The standby to run.",
)
@key_file_option("Operator's key, to authenticate `journal skip` overrides.")
@driver_option("Media driver directory under which `seriatim metrics` finds its counters; no driver is needed")
@segment_option
@retention_options("journal")
@service("final status")
def run_command(
    file: Path,
    *,
    standby_id: int | None,
    key_file: Path | None,
    segment_mib: int,
    parent_exited: Callable[[], bool],
    **settings: Any,
) -> dict[str, Any]:
    """Copy the committed log of the cluster in FILE to a standby's journal, until SIGINT or SIGTERM.

    It copies from any member that responds, and continues by itself after an outage. A recorder can run beside it.
    SIGHUP reloads its certificate.

    \b
    Example:
      seriatim cluster standby run cluster.toml --key-file operator.key --keep 100
    """
    cluster = load_cluster(file)
    chosen = _choose(cluster, standby_id)
    cluster = current_cluster(cluster, chosen.id)
    config = NodeConfig(journal=chosen.journal, key=read_key(key_file), segment_bytes=segment_mib << 20, **settings)
    certificates = cluster.ca, chosen.certificate
    with (
        stop_signals() as stopped,
        Standby(config, cluster, chosen.id, _key_file=key_file) as standby,
        Reloader("standby", config.aeron_dir, standby.reload, files={}, certificates=lambda: certificates) as reloader,
    ):
        notify_serving()
        return standby.run(reloader.polling(lambda: stopped.is_set() or parent_exited()))


def _choose(cluster: ClusterConfig, standby_id: int | None) -> StandbyConfig:
    standbys = [standby for standby in cluster.standbys if standby_id in (None, standby.id)]
    if not standbys:
        name = "no standby" if standby_id is None else f"no standby {standby_id}"
        raise click.UsageError(f"The cluster file has {name}; use the file written by `seriatim cluster standby add`.")
    if len(standbys) > 1 and len(standbys := [each for each in standbys if each.journal.is_dir()]) != 1:
        raise click.UsageError(f"This machine has the journals of {len(standbys)} standbys; choose one with --standby.")
    return standbys[0]
