"""`seriatim gateway`: run the FIX, HTTP and gRPC gateways."""

import json
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from seriatim._common.log import Log
from seriatim._transport.control import Commands
from seriatim.cluster.clients import venue_config
from seriatim.cluster.settings.differences import check_applied
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError
from seriatim.gateways.credentials.follower import CredentialFollower
from seriatim.gateways.fix.gateway import FixGateway
from seriatim.gateways.fix.settings import LISTEN, MARKET_DATA, FixConfig, read_config
from seriatim.gateways.fix.status import running
from seriatim.gateways.grpc.settings import LISTEN as GRPC_LISTEN
from seriatim.gateways.grpc.settings import GrpcConfig
from seriatim.gateways.grpc.settings import read_config as read_grpc_config
from seriatim.gateways.http.keys import ApiKey, Scope, hash_of, new_secret, toml_key
from seriatim.gateways.http.settings import LISTEN as HTTP_LISTEN
from seriatim.gateways.http.settings import MARKET_LISTEN, HttpConfig
from seriatim.gateways.http.settings import read_config as read_http_config
from seriatim.gateways.settings import certificate_files, cluster_file_of
from seriatim.marketdata import publishers_of
from seriatim.tools.options.param_types import ClusterFile
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import FILE, client_options, driver_option, is_given, option, tls_ca_option
from seriatim.venue.gateway_settings import SettingsFile
from seriatim.venue.runtime.gateway_reload import serve_reloading
from seriatim.venue.runtime.readiness import notify_ready, notifying_when
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals

if TYPE_CHECKING:
    from seriatim.gateways.http.key_directory import KeyDirectory

log = Log("seriatim.gateway")


node_driver_option = driver_option("Directory of the node's media driver")


def refuse_venue_options(cluster_file: Path | None, key_file: Path | None, user: str, tls_ca_file: Path | None) -> None:
    """Raise UsageError for options that cannot be combined with --config."""
    options = {"cluster": cluster_file, "user": user, "key-file": key_file, "tls-ca-file": tls_ca_file}
    if given := [name for name, value in options.items() if value]:
        raise click.UsageError(f"with --config, set {' and '.join(given)} in the file's [venue] table")


def checked_settings_file(path: Path | None, venue: ClientConfig, aeron_dir: str) -> SettingsFile:
    """Return the settings file that `venue` was read from. Raises ConfigError if it contradicts --aeron-dir."""
    file = SettingsFile(path)
    if is_given("aeron_dir"):
        file.check_driver(venue, aeron_dir)
    return file


def warn(*warnings: str) -> None:
    """Log a warning for each ignored setting."""
    for warning in warnings:
        log.warning("a setting does not apply", why=warning)


@click.group("gateway")
def command() -> None:
    """Run a FIX, HTTP or gRPC gateway in front of a node or a cluster."""


@command.command("fix")
@option("--config", "config_file", type=FILE, help="TOML file with the clients and other settings.")
@option("--listen", multiple=True, metavar="HOST:PORT", help=f"Order entry address. Repeatable. [default: {LISTEN}]")
@option(
    "--market-data",
    multiple=True,
    metavar="HOST:PORT",
    help=f"Market data address. Repeatable. [default: {MARKET_DATA}]",
)
@client_options
@node_driver_option
@service()
def fix(
    *,
    config_file: Path | None,
    listen: tuple[str, ...],
    market_data: tuple[str, ...],
    cluster_file: Path | None,
    key_file: Path | None,
    user: str,
    tls_ca_file: Path | None,
    aeron_dir: str,
    parent_exited: Callable[[], bool],
) -> None:
    """Run the FIX gateway (FIX 4.2, 4.4 and 5.0 SP2).

    It needs a running node and its recorder. Without --config, any client on this machine may log on with any
    SenderCompID; the TargetCompID is SERIATIM.

    \b
    Examples:
      seriatim gateway fix
      seriatim gateway fix --config fix.toml
    """

    def read() -> FixConfig:
        if config_file is not None:
            refuse_venue_options(cluster_file, key_file, user, tls_ca_file)
            return read_config(config_file, aeron_dir)
        venue = venue_config(cluster_file, aeron_dir=aeron_dir, key_file=key_file, user=user, tls_ca_file=tls_ca_file)
        return FixConfig(venue=venue, publishers=publishers_of(cluster_file) if cluster_file else ())

    def with_options(config: FixConfig) -> FixConfig:
        return replace(config, listen=listen or config.listen, market_data=market_data or config.market_data)

    config = with_options(read())
    file = checked_settings_file(config_file, config.venue, aeron_dir)
    warn(*file.overrides("listen", "--listen", listen), *file.overrides("market-data", "--market-data", market_data))
    if config.market_data == () or (config.market_data is None and config.listen != (LISTEN,)):
        warn(*file.unused_market_keys("market-data"))
    run_fix(config, lambda: with_options(read()), config_file, parent_exited)


def run_fix(
    config: FixConfig, read: Callable[[], FixConfig], file: Path | None, parent_exited: Callable[[], bool]
) -> None:
    """Run a FIX gateway and serve operator requests. A reload calls `read` for the new settings."""

    def reload() -> None:
        gateway.reopen_messages()
        gateway.reload(read())
        check_applied(gateway._follower.differences())

    with stop_signals() as stopped, FixGateway(config, _file=file) as gateway:
        reloader = Reloader(
            "fix",
            config.venue.aeron_dir,
            reload,
            files={"fix": file, "cluster": cluster_file_of(config.venue)},
            certificates=lambda: certificate_files(gateway.config.tls),
            commands=gateway.operations.commands,
            entries=gateway._follower.entries,
            differences=gateway._follower.differences,
        )
        with reloader:
            notify_ready()
            ports = {"ports": gateway.ports, "market_ports": gateway.market_ports}
            ended = notifying_when(lambda: gateway.has_started, lambda: stopped.is_set() or parent_exited(), **ports)
            gateway.run(reloader.polling(ended))


@command.command("http")
@option("--config", "config_file", type=FILE, help="TOML file with the API keys and other settings.")
@option("--listen", metavar="HOST:PORT", help=f"HTTP address. [default: {HTTP_LISTEN}]")
@option("--market-data", metavar="HOST:PORT", help=f"Market data WebSocket address. [default: {MARKET_LISTEN}]")
@client_options
@node_driver_option
@service()
def http(
    *,
    config_file: Path | None,
    listen: str | None,
    market_data: str | None,
    cluster_file: Path | None,
    key_file: Path | None,
    user: str,
    tls_ca_file: Path | None,
    aeron_dir: str,
    parent_exited: Callable[[], bool],
) -> None:
    """Run the HTTP gateway for orders and market data.

    It needs a running node and its recorder. Without --config, it generates and prints an API key for this run.

    \b
    Examples:
      seriatim gateway http
      seriatim gateway http --config http.toml
    """
    from seriatim.gateways.http.server import serve  # noqa: PLC0415 - FastAPI takes long to load

    if config_file is not None:
        refuse_venue_options(cluster_file, key_file, user, tls_ca_file)
        config = read_http_config(config_file, aeron_dir)
    else:
        secret = new_secret()
        click.echo(f"API key for this run: {secret}")
        venue = venue_config(cluster_file, aeron_dir=aeron_dir, key_file=key_file, user=user, tls_ca_file=tls_ca_file)
        api_key = ApiKey(name="first", hash=hash_of(secret), scopes=frozenset((Scope.TRADE, Scope.ADMINISTER)))
        config = HttpConfig(
            venue=venue,
            keys=(api_key,),
            publishers=publishers_of(cluster_file) if cluster_file else (),
        )
    file = checked_settings_file(config_file, config.venue, aeron_dir)
    warn(*file.overrides("listen", "--listen", listen), *file.overrides("market-listen", "--market-data", market_data))
    config = replace(
        config,
        listen=config.listen if listen is None else listen,
        market_listen=config.market_listen if market_data is None else market_data,
    )
    if config.market_listen is None and config.listen != HTTP_LISTEN:
        warn(*file.unused_market_keys("market-listen"))

    def reread_config() -> HttpConfig:
        if config_file is None:
            return replace(config, venue=replace(config.venue, key=b"", key_file=key_file))
        new = read_http_config(config_file, aeron_dir)
        return replace(new, listen=listen or new.listen, market_listen=market_data or new.market_listen)

    directories: list[KeyDirectory] = []
    commands: Commands = {"clients": lambda name, after: directories[0].clients(name=name, after=after)}
    followers: list[CredentialFollower] = []
    run = partial(serve, _file=config_file, _on_keys=directories.append, _on_follower=followers.append)
    serve_reloading(
        "http",
        run,
        config,
        reread_config,
        file=config_file,
        parent_exited=parent_exited,
        commands=commands,
        entries=lambda: followers[0].entries(),  # noqa: PLW0108 - the list is filled later
        differences=lambda: followers[0].differences(),  # noqa: PLW0108
    )


@command.command("grpc")
@option("--config", "config_file", type=FILE, help="TOML file with TLS and other settings.")
@option("--listen", metavar="HOST:PORT", help=f"gRPC address. [default: {GRPC_LISTEN}]")
@option(
    "--cluster", "cluster_file", type=ClusterFile(), help="Cluster file: relay to its leader instead of a single node."
)
@tls_ca_option
@node_driver_option
@service()
def grpc(
    *,
    config_file: Path | None,
    listen: str | None,
    cluster_file: Path | None,
    tls_ca_file: Path | None,
    aeron_dir: str,
    parent_exited: Callable[[], bool],
) -> None:
    """Run the gRPC gateway, a fallback for clients whose UDP is blocked.

    It relays their messages to a node or a cluster's leader, and to a recorder. It has no key: each client logs on
    with its own.

    \b
    Examples:
      seriatim gateway grpc
      seriatim gateway grpc --config grpc.toml
    """
    try:
        from seriatim.gateways.grpc.server import serve  # noqa: PLC0415 - grpcio is optional
    except ImportError as error:
        raise ConfigError(f"this command needs grpcio: pip install 'seriatim[grpc]' ({error})") from None
    if config_file is not None:
        refuse_venue_options(cluster_file, None, "", tls_ca_file)
        config = read_grpc_config(config_file, aeron_dir)
    else:
        config = GrpcConfig(venue=venue_config(cluster_file, aeron_dir=aeron_dir, tls_ca_file=tls_ca_file))
    warn(*checked_settings_file(config_file, config.venue, aeron_dir).overrides("listen", "--listen", listen))
    if (config.venue.key or config.venue.user) and not config.venue.members:
        warn(f"user and key-file in {config_file} have no effect: each client logs on with its own key")
    if listen is not None:
        config = replace(config, listen=listen)

    def reread_config() -> GrpcConfig:
        new = config if config_file is None else read_grpc_config(config_file, aeron_dir)
        return replace(new, listen=listen or new.listen)

    serve_reloading("grpc", serve, config, reread_config, file=config_file, parent_exited=parent_exited)


@command.command("key")
@click.argument("name")
@option("--json", "as_json", is_flag=True, help="Print the key and its hash as JSON.")
def key(*, name: str, as_json: bool) -> None:
    """Generate an API key for the HTTP gateway.

    Prints the key, and the [key.NAME] table to add to the gateway's configuration file.

    \b
    Example:
      seriatim gateway key desk
    """
    secret = new_secret()
    if as_json:
        click.echo(json.dumps({"key": secret, "hash": hash_of(secret)}))
        return
    click.echo(f"API key (shown only once): {secret}")
    click.echo(f'\n[key.{toml_key(name)}]\nhash = "{hash_of(secret)}"')


@command.command("status")
@option("--json", "as_json", is_flag=True, help="Print one JSON line per gateway.")
def status(*, as_json: bool) -> None:
    """Show the clients of the local FIX gateways.

    Lists which clients are logged on and, for the others, why not.

    \b
    Example:
      seriatim gateway status
    """
    from rich.text import Text  # noqa: PLC0415 - rich is slow to import

    from seriatim.tools.output.tables import console, plain_table, print_line  # noqa: PLC0415

    gateways = list(running())
    if as_json:
        for gateway in gateways:
            click.echo(json.dumps(gateway))
        return
    if not gateways:
        print_line("no FIX gateway of this user is running on this machine")
    for gateway in gateways:
        ports, market_data = (", ".join(map(str, gateway[name])) for name in ("ports", "market_data"))
        print_line(f"port {ports}, market data {market_data or 'off'}, venue {gateway['venue']}")
        table = plain_table("client", "state", "since, UTC", "from", "reason")
        table.columns[0].overflow = "fold"
        for name, client in gateway["clients"].items():
            cells = name, client["state"], client["since"].removesuffix("+00:00"), client["address"], client["why"]
            table.add_row(*map(Text, cells))  # client names must not be parsed as markup
        console.print(table)
