"""Options that several commands share: media driver, credentials, users and segment size."""

from collections.abc import Callable
from typing import Any, TypeVar

import click

from seriatim.config import default_aeron_dir
from seriatim.tools.options.param_types import Integer, NonEmptyPath

F = TypeVar("F", bound=Callable[..., Any])
FILE = NonEmptyPath(exists=True, dir_okay=False)


def driver_option(description: str) -> Callable[[F], F]:
    """The `--aeron-dir` option; `description` is the start of its help text."""
    return click.option(
        "--aeron-dir",
        metavar="DIR",
        default=default_aeron_dir,
        show_default="$AERON_DIR, or a per-user directory in shared memory",
        help=f"{description}. A name without a slash is placed in shared memory.",
    )


def segment_option(command: F) -> F:
    """`--segment-mib` for a command that runs a node."""
    return click.option(
        "--segment-mib",
        type=Integer(2, 65_536),
        default=256,
        show_default=True,
        help="Maximum journal segment size, in MiB. Segments start at 8 MiB and grow with the journal.",
    )(command)


def user_options(peers: str) -> Callable[[F], F]:
    """`--key-file` and `--users` for a command that authenticates `peers`."""
    key_file = click.option(
        "--key-file",
        type=FILE,
        help=f"Operator's key (see `seriatim keygen`), which {peers} need to log on. Without it, only IPC is allowed.",
    )
    users = click.option(
        "--users",
        "users_file",
        type=FILE,
        help="TOML file of further users, each with a key-file and roles (trade, administer, observe, gateway).",
    )
    return lambda command: key_file(users(command))


def client_options(command: F) -> F:
    """`--cluster`, `--key-file` and `--user` for a command that logs on."""
    cluster = click.option(
        "--cluster", "cluster_file", type=FILE, help="Cluster file: connect to its leader instead of a single node."
    )
    key_file = click.option(
        "--key-file", type=FILE, help="Key of --user, or the operator's key. [default: the empty key]"
    )
    user = click.option("--user", metavar="NAME", default="", help="User to log on as. [default: the operator]")
    return cluster(key_file(user(command)))
