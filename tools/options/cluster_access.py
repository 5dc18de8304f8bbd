"""The argument and the option with which a command reaches a running cluster."""

from collections.abc import Callable, Container
from contextlib import suppress
from functools import wraps
from pathlib import Path
from typing import Any

import click

from seriatim._reload.apply import venue_processes
from seriatim._transport.drivers import is_driver_running
from seriatim.cluster.access import open_cluster, operator_key_beside
from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.config import driver_folder
from seriatim.errors import ConfigError
from seriatim.tools.options.shared import is_given, key_file_option, option, stacked

CLUSTER_HELP = "a cluster file, a host's directory, or one member's HOST[:PORT]"


def _not_empty(_: click.Context, __: click.Parameter, target: str | None) -> str | None:
    if target == "":
        raise click.BadParameter(f"it is empty; name {CLUSTER_HELP}.")
    return target


operator_key_option = key_file_option("Operator's key. [default: a key beside the cluster file]")
cluster_argument = click.argument("target", metavar="CLUSTER", callback=_not_empty)
cluster_option = option(
    "--cluster", metavar="CLUSTER", callback=_not_empty, help=f"The cluster: {CLUSTER_HELP}. [default: this host's]"
)


def local_cluster(aeron_dir: str, kinds: Container[str] = ("up", "node", "standby")) -> str | None:
    """The cluster file of the venue that uses this media driver. If none does, that of one which runs in the working
    directory, unless --aeron-dir was given.
    """
    with suppress(ConfigError, OSError):
        processes = venue_processes(aeron_dir)
        if not (processes or is_given("aeron_dir") or is_driver_running(driver_folder(aeron_dir))):
            processes = venue_processes(aeron_dir, CLUSTER_FILE)
        return next(
            (each.files["cluster"] for each in processes if each.kind in kinds and "cluster" in each.files), None
        )
    return None


def local_logon(aeron_dir: str, key_file: Path | None, user: str) -> tuple[Path | None, Path | None]:
    """The cluster file of this machine's `seriatim up`, and the key file, which by default is its operator's."""
    file = Path(own) if (own := local_cluster(aeron_dir, ["up"])) else None
    return file, key_file or (None if user else operator_key_beside(file))


def cluster_access(command: Callable[..., None]) -> Callable[..., None]:
    """Add the argument CLUSTER and `--key-file` to a command, and pass it the resulting `access`."""

    @wraps(command)
    def run(*, target: str, key_file: Path | None, **options: Any) -> None:
        command(access=open_cluster(target, key_file), **options)

    return stacked(cluster_argument, operator_key_option)(run)
