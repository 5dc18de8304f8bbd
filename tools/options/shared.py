"""Options that several commands share."""

from collections.abc import Callable
from functools import reduce
from typing import Any, TypeVar

import click
from click.core import ParameterSource

from seriatim._common.limits import SNAPSHOT_EVERY
from seriatim.cluster.config import CLUSTER_SIZES
from seriatim.config import DURABILITIES, IPC, default_aeron_dir
from seriatim.tools.options.param_types import ClusterFile, Integer, NonEmptyPath

F = TypeVar("F", bound=Callable[..., Any])
FILE = NonEmptyPath(exists=True, dir_okay=False)


def option(*names: str, **settings: Any) -> Callable[[F], F]:
    """A click option whose help shows its default, unless that is empty."""
    return click.option(*names, **{"show_default": settings.get("default", "") != "", **settings})


def is_given(parameter: str) -> bool:
    """True if the current command's parameter is on the command line."""
    return click.get_current_context().get_parameter_source(parameter) is ParameterSource.COMMANDLINE


def snapshot_every_option(minimum: int, description: str) -> Callable[[F], F]:
    """The option `--snapshot-every`."""
    return option(
        "--snapshot-every",
        type=Integer(minimum),
        callback=lambda _context, _parameter, value: SNAPSHOT_EVERY if value is None else value,
        metavar="COMMANDS",
        help=f"{description} By default {SNAPSHOT_EVERY:,}, but more for large snapshots and fewer for large commands.",
    )


def stacked(*decorators: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Combine decorators, as if they were written one above the other."""
    return lambda command: reduce(lambda decorated, decorator: decorator(decorated), reversed(decorators), command)


json_option = option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
new_journal_option = option(
    "--journal",
    type=NonEmptyPath(file_okay=False),
    help="Keep the journal in this new directory. [default: a temporary one]",
)
back_pressure_option = option(
    "--back-pressure",
    is_flag=True,
    help="Have the node slow its heaviest senders while this process works but falls behind.",
)
beyond_loopback_option = option(
    "--listen-beyond-loopback",
    is_flag=True,
    help="Allow channels that other machines can reach. Without TLS, Aeron's UDP traffic is not encrypted.",
)


def durability_option(
    description: str = "fsync: acknowledge once on disk. relaxed: acknowledge at once.", **settings: Any
) -> Callable[[F], F]:
    """The `--durability` option; `settings` replace its default."""
    return option(
        "--durability", type=click.Choice(list(DURABILITIES)), help=description, **settings or {"default": "fsync"}
    )


def nodes_option(description: str, **settings: Any) -> Callable[[F], F]:
    """The `--nodes` option: 1 for a single node, or the size of a cluster. `settings` replace its default."""
    return option("--nodes", type=click.Choice((1, *CLUSTER_SIZES)), help=description, **settings or {"default": 1})


def channels_option(*names: str, description: str) -> Callable[[F], F]:
    """A repeatable option that names an Aeron channel, by default IPC."""
    return option(*names, multiple=True, default=[IPC], metavar="CHANNEL", help=f"{description}. Repeatable.")


def key_file_option(description: str) -> Callable[[F], F]:
    """The `--key-file` option."""
    return option("--key-file", type=FILE, help=description)


def driver_option(description: str) -> Callable[[F], F]:
    """The `--aeron-dir` option; `description` is the start of its help text."""
    return option(
        "--aeron-dir",
        metavar="DIR",
        default=default_aeron_dir,
        show_default="$AERON_DIR, or a per-user directory in shared memory",
        help=f"{description}. A name without a slash is placed in shared memory.",
    )


segment_option = option(
    "--segment-mib",
    type=Integer(2, 65_536),
    default=256,
    help="Maximum journal segment size, in MiB. Segments start at 8 MiB and grow with the journal.",
)
"""`--segment-mib` for a command that runs a node."""


def user_options(peers: str) -> Callable[[F], F]:
    """`--key-file` and `--users` for a command that authenticates `peers`."""
    key_file = key_file_option(
        f"Operator's key (see `seriatim keygen`), which {peers} need to log on. Without it, only IPC is allowed."
    )
    users = option(
        "--users",
        "users_file",
        type=FILE,
        help="TOML file of users, with key-file and roles (trade, administer, treasury, observe, gateway, publish).",
    )
    return stacked(key_file, users)


server_tls_options = stacked(
    option("--tls-certificate", type=FILE, help="Certificate for encrypted UDP (see `seriatim keygen --tls`)."),
    option("--tls-key", type=FILE, help="Private key of --tls-certificate."),
    option("--require-tls", is_flag=True, help="Refuse UDP clients that do not encrypt."),
)
"""The options with which a node or a recorder accepts encrypted clients."""

tls_ca_option = option("--tls-ca-file", type=FILE, help="Encrypt UDP to the venue, and verify it with this ca.pem.")

user_option = option("--user", metavar="NAME", default="", help="User to log on as. [default: the operator]")

client_options = stacked(
    option(
        "--cluster",
        "cluster_file",
        type=ClusterFile(),
        help="Cluster file: connect to its leader instead of a single node.",
    ),
    key_file_option("Key of --user, or the operator's key. [default: the empty key]"),
    user_option,
    tls_ca_option,
)
"""`--cluster`, `--key-file`, `--user` and `--tls-ca-file` for a command that logs on."""
