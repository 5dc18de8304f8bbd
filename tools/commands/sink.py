"""`seriatim sink`: export the event log to databases and files."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial, reduce
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from seriatim.auth._tls import resolve_ca
from seriatim.auth.keys import read_key
from seriatim.auth.users import check_user_name
from seriatim.cluster.access import cluster_file_of, open_cluster
from seriatim.cluster.clients import recorders_of
from seriatim.cluster.config import load_cluster
from seriatim.config import driver_folder
from seriatim.errors import ConfigError
from seriatim.sinks.passwords import redact
from seriatim.tools.options.cluster_access import CLUSTER_HELP, local_logon
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import driver_option, key_file_option, option, stacked, tls_ca_option
from seriatim.venue.runtime.readiness import notify_ready, notify_serving
from seriatim.venue.runtime.signals import stop_signals

if TYPE_CHECKING:
    from seriatim.sinks.cluster_source import ClusterRecorders
    from seriatim.sinks.store import Store


class _SinkGroup(click.Group):
    """Keeps the password of a misplaced address out of usage errors, which quote arguments."""

    def invoke(self, ctx: click.Context) -> Any:
        arguments = list(ctx.args)
        try:
            return super().invoke(ctx)
        except click.UsageError as error:
            raise click.UsageError(reduce(redact, arguments, error.format_message()), error.ctx) from None


class _LogPath(NonEmptyPath):
    """The event log's directory. A database address is refused, because later errors could expose its password."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if "://" in str(value) or "password=" in str(value):
            self.fail("expected the event log's directory; pass the store's address with --to.", param, ctx)
        return super().convert(value, param, ctx)


@click.group("sink", cls=_SinkGroup)
def command() -> None:
    """Export orders, trades and positions to a database or to files."""


_sink_options = stacked(
    click.argument("log", type=_LogPath(file_okay=False), required=False),
    option(
        "--cluster",
        metavar="CLUSTER",
        help=f"In place of LOG, read from any recorder of a cluster: {CLUSTER_HELP}. [default: this host's]",
    ),
    key_file_option("With --cluster: the key of --user, or the operator's key."),
    option(
        "--user",
        metavar="NAME",
        default="",
        help="With --cluster: a user with the role observe. [default: the operator]",
    ),
    tls_ca_option,
    option("--once", is_flag=True, help="Exit after catching up with the event log."),
    option(
        "--rollback",
        "--take-back",
        "take_back",
        is_flag=True,
        help="After a restore, undo the events that were lost instead of stopping.",
    ),
    driver_option(
        "Directory of the venue's media driver, so that `seriatim top` lists this sink. --cluster reads through it"
    ),
    service(),
)


@command.command("postgres")
@option(
    "--to",
    "address",
    required=True,
    metavar="ADDRESS",
    help="Connection URI: postgresql://USER@HOST/DATABASE. Put the password in ~/.pgpass or PGPASSWORD.",
)
@_sink_options
def postgres(address: str, **common: Any) -> None:
    """Export the event log in directory LOG to PostgreSQL, continuously.

    \b
    Examples:
      seriatim sink postgres my-venue/log --to postgresql://localhost/venue
      seriatim sink postgres my-venue/log --to postgresql://localhost/venue --once
      seriatim sink postgres --cluster cluster.toml --key-file operator.key \\
          --to postgresql://localhost/venue
    """
    with _optional_dependency("psycopg[binary]"):
        from seriatim.sinks.postgres import PostgresStore  # noqa: PLC0415 - psycopg is optional
    _run("postgres", lambda journal: PostgresStore(address, journal), address=address, **common)


@command.command("redis")
@option(
    "--to",
    "address",
    required=True,
    metavar="ADDRESS",
    help="redis://HOST:PORT, or rediss:// with TLS. Put the password in REDISCLI_AUTH.",
)
@option("--keep", type=Integer(1), help="Trim each stream to about this many entries. [default: keep all]")
@_sink_options
def redis(address: str, keep: int | None, **common: Any) -> None:
    """Export the event log in directory LOG to Redis streams, continuously.

    \b
    Examples:
      seriatim sink redis my-venue/log --to redis://localhost
      seriatim sink redis my-venue/log --to rediss://cache.example --keep 1000000
    """
    with _optional_dependency("redis"):
        from seriatim.sinks.redis import RedisStore  # noqa: PLC0415
    nodes: list[tuple[str, int]] = []
    _run("redis", lambda journal: RedisStore(address, journal, keep, nodes), address=address, **common)


@command.command("parquet")
@option(
    "--to", "folder", required=True, type=NonEmptyPath(file_okay=False), help="Output directory. Created if missing."
)
@option(
    "--decimals",
    type=Integer(0, 18),
    help="Fix the decimals of prices and quantities. [default: 9 or more]",
)
@option(
    "--interval",
    "interval_s",
    type=Integer(1),
    metavar="SECONDS",
    help="Maximum time between batches. Each batch adds files. [default: 600]",
)
@option(
    "--merge-after",
    "merge_after_days",
    type=Integer(1, 36_500),
    metavar="DAYS",
    help="Merge a day's files this many days later. A query that is reading them then fails. [default: never]",
)
@_sink_options
def parquet(
    folder: Path, decimals: int | None, interval_s: int | None, merge_after_days: int | None, **common: Any
) -> None:
    """Export the event log in directory LOG to Parquet files, continuously.

    \b
    Examples:
      seriatim sink parquet my-venue/log --to my-tables
      seriatim sink parquet my-venue/log --to my-tables --once
      seriatim sink parquet my-venue/log --to my-tables --interval 60 \\
          --merge-after 2
    """
    with _optional_dependency("pyarrow"):
        from seriatim.sinks.parquet import ParquetStore  # noqa: PLC0415
    open_store = partial(
        ParquetStore, folder, decimals=decimals, interval_s=interval_s, merge_after_days=merge_after_days
    )
    _run("parquet", open_store, **common)


@contextmanager
def _optional_dependency(package: str) -> Iterator[None]:
    try:
        yield
    except ImportError as error:
        name = package.partition("[")[0]
        raise ConfigError(f"this command needs {name}: pip install '{package}' ({error})") from None


def _source(
    log: Path | None, cluster: str | None, key_file: Path | None, user: str, options: dict[str, Any]
) -> "Path | ClusterRecorders":
    from seriatim.sinks.cluster_source import ClusterRecorders  # noqa: PLC0415

    tls_ca = resolve_ca(None, options.pop("tls_ca_file"))
    if cluster is None and log is None:
        own, key_file = local_logon(options["aeron_dir"], key_file, user)
        cluster = str(own) if own else None
    if cluster is None:
        if log is None:
            raise click.UsageError("Missing argument 'LOG', or option --cluster.")
        if key_file is not None or user:
            raise click.UsageError("--key-file and --user need --cluster.")
        if tls_ca is not None:
            raise click.UsageError("--tls-ca-file needs --cluster.")
        return log
    if log is not None:
        raise click.UsageError("The cluster file names the recorders; omit LOG.")
    if options["take_back"]:
        raise click.UsageError(
            "--rollback needs a recorder's LOG; run it beside a member, with --once and without --cluster. "
            "Then start this sink without --rollback."
        )
    check_user_name(user)
    if file := cluster_file_of(cluster):
        config = load_cluster(file)
        tls_ca = tls_ca or resolve_ca(None, config.ca if config.require_tls else None)
    else:
        config = (access := open_cluster(cluster, key_file, user)).cluster
        tls_ca = tls_ca or (access.authority().encode() if config.require_tls else None)
    return ClusterRecorders(
        journal=config.cluster_id.hex(),
        channels=recorders_of(config),
        aeron_dir=driver_folder(options["aeron_dir"]),
        key=read_key(key_file),
        user=user,
        tls_ca=tls_ca,
    )


def _run(kind: str, open_store: "Callable[[str], Store]", *, parent_exited: Callable[[], bool], **options: Any) -> None:
    from seriatim.sinks.runner import run_sink  # noqa: PLC0415 - --help should not import numpy

    source = _source(options.pop("log"), options.pop("cluster"), options.pop("key_file"), options.pop("user"), options)
    with stop_signals() as stopped:
        notify_ready()
        run_sink(
            source, kind, open_store, lambda: stopped.is_set() or parent_exited(), on_start=notify_serving, **options
        )
