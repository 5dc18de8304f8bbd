"""The argument and the option with which a command reaches a running cluster."""

from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

import click

from seriatim.cluster.access import open_cluster
from seriatim.tools.options.shared import key_file_option, option, stacked

CLUSTER_HELP = "a cluster file, a host's directory, or one member's HOST[:PORT]"


def _not_empty(_: click.Context, __: click.Parameter, target: str | None) -> str | None:
    if target == "":
        raise click.BadParameter(f"it is empty; name {CLUSTER_HELP}.")
    return target


operator_key_option = key_file_option("Operator's key. [default: a key beside the cluster file]")
cluster_argument = click.argument("target", metavar="CLUSTER", callback=_not_empty)
cluster_option = option("--cluster", metavar="CLUSTER", callback=_not_empty, help=f"The cluster: {CLUSTER_HELP}.")


def cluster_access(command: Callable[..., None]) -> Callable[..., None]:
    """Add the argument CLUSTER and `--key-file` to a command, and pass it the resulting `access`."""

    @wraps(command)
    def run(*, target: str, key_file: Path | None, **options: Any) -> None:
        command(access=open_cluster(target, key_file), **options)

    return stacked(cluster_argument, operator_key_option)(run)
