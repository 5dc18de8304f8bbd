"""`seriatim up`: run a complete venue on this machine, or one host of a cluster."""

import json
from contextlib import ExitStack
from pathlib import Path
from threading import Event
from typing import Any

import click

from seriatim._transport.drivers import is_driver_running
from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.cluster.hosts.directory import Host, find_host
from seriatim.cluster.hosts.setup import check_not_reserved
from seriatim.cluster.settings.store import venue_store
from seriatim.config import RetentionPolicy, driver_folder
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import LISTEN as FIX
from seriatim.gateways.fix.settings import MARKET_DATA
from seriatim.gateways.http.keys import hash_of
from seriatim.gateways.http.settings import LISTEN as HTTP
from seriatim.gateways.http.settings import MARKET_LISTEN
from seriatim.gateways.http.settings import read_config as read_http_config
from seriatim.metrics._activity import Activity
from seriatim.tools.commands.up_status import supervise
from seriatim.tools.forking import forked_ahead
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.retention import retention_options
from seriatim.tools.options.shared import FILE, driver_option, is_given, nodes_option, option
from seriatim.tools.options.venue_file import command_named
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.output.tables import console, print_line
from seriatim.venue.components import Component, warn
from seriatim.venue.file import VENUE_FILE, VenueFile, read_venue_file
from seriatim.venue.host.plan import check_venue_file, plan_host
from seriatim.venue.host.running import RunningHost
from seriatim.venue.local_cluster import LeaderActivity, open_cluster
from seriatim.venue.log_relay import never_wait_for_log
from seriatim.venue.plan import Addresses, add_back_pressure, add_options, plan_components
from seriatim.venue.running import RunningVenue
from seriatim.venue.runtime.readiness import notify_ready, notify_serving, notifying
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.settings.single_node import check_no_command_is_lost
from seriatim.venue.settings_files import (
    KEY_FILE,
    create_keys,
    read_secret,
    settings_files,
)
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

METRICS = "127.0.0.1:9464"
USERS_FILE = "users.toml"


@click.command("up")
@click.argument("directory", type=NonEmptyPath(file_okay=False), default="my-venue")
@nodes_option("Number of nodes of a new venue; 3 or 5 form a cluster.", show_default="that of the existing venue, or 1")
@option("--users", "users_file", type=FILE, help="TOML file of users. The venue then gets a key, operator.key.")
@option("--http", metavar="HOST:PORT", help=f"HTTP gateway address. [default: {HTTP}]")
@option("--http-market-data", metavar="HOST:PORT", help=f"Market data WebSocket address. [default: {MARKET_LISTEN}]")
@option("--fix", metavar="HOST:PORT", help=f"FIX order entry address. [default: {FIX}]")
@option("--fix-market-data", metavar="HOST:PORT", help=f"FIX market data address. [default: {MARKET_DATA}]")
@option("--metrics", metavar="HOST:PORT", help=f"Serve metrics and readiness here. [default: on a host, {METRICS}]")
@option(
    "--back-pressure/--no-back-pressure",
    default=None,
    help="Slow the heaviest senders while the recorder and market data fall behind. [default: on, unless the venue was "
    "created before 0.5]",
)
@retention_options("each journal, event log and public log")
@driver_option("Directory for the venue's media driver")
@option("--json", "as_json", is_flag=True, help="Print the API key and addresses as JSON once the venue is up.")
def command(
    directory: Path,
    *,
    users_file: Path | None,
    http: str | None,
    http_market_data: str | None,
    fix: str | None,
    fix_market_data: str | None,
    aeron_dir: str,
    as_json: bool,
    **options: Any,
) -> None:
    """Run a complete venue until Ctrl-C: node, recorder, market data, FIX and HTTP gateways.

    All data is stored in DIRECTORY (default: my-venue), and the next run continues from it. Describe the
    venue in DIRECTORY/venue.toml, and apply your edits with `seriatim admin reload` or SIGHUP. An option overrides
    the file, with a warning. Without that file, a new venue lists the instrument OAK, and the gateways read http.toml
    and fix.toml in DIRECTORY.

    In the directory of a host (`seriatim cluster create` or `join`), it runs that host's member or standby and all that
    belongs beside it, and prints their logs.

    Each node has a recorder, which also publishes market data. A process that exits or is frozen is restarted, and
    its warnings are shown. With --archive, each journal and log has its own subdirectory of DIR.

    \b
    Examples:
      seriatim up
      seriatim up my-cluster --nodes 3
      seriatim up my-venue --keep 20 --keep-days 30
      seriatim up my-venue --http 127.0.0.1:9000
    """
    check_not_reserved(directory)
    if (host := find_host(directory)) and not is_given("aeron_dir"):
        aeron_dir = host.aeron_dir or aeron_dir
    if is_driver_running(driver_folder(aeron_dir)):
        raise ConfigError(
            f"a venue or its media driver is already running in {aeron_dir}. A second venue needs its own "
            "DIRECTORY, --aeron-dir, --http, --http-market-data, --fix and --fix-market-data"
        )
    set_up_logs(as_json)
    is_new = not any((directory / name).exists() for name in ("journal", CLUSTER_FILE))
    running = compose(
        directory, aeron_dir, (http, http_market_data), (fix, fix_market_data), users_file, host=host, **options
    )
    if secret := read_secret(directory):
        check_key_listed(running.files.paths["http"], secret, aeron_dir)
    with forked_ahead(running.supervised):
        run(running, secret, is_new=is_new, as_json=as_json)


def compose(
    directory: Path,
    aeron_dir: str,
    http: Addresses,
    fix: Addresses,
    users_file: Path | None = None,
    *,
    host: Host | None = None,
    **options: Any,
) -> RunningVenue:
    """Create a venue's files and plan its processes. `options` are `nodes`, `metrics`, `back_pressure` and the
    fields of `RetentionPolicy`. Raises ConfigError.
    """
    options = dict.fromkeys(("nodes", "metrics", "back_pressure", "keep_bytes", "keep_ns", "archive")) | options
    venue = read_venue_file(directory, command_named)
    nodes, retention = top_level_settings(directory, venue, options)
    supervised = SupervisedVenue(directory, aeron_dir)
    if host is not None:
        if nodes is not None:
            raise ConfigError(f"{directory} is one host of a cluster; omit nodes, and use `seriatim cluster join`")
        check_venue_file(host, venue)
        if users_file is None and (directory / USERS_FILE).exists():
            users_file = directory / USERS_FILE
        files = settings_files(directory, venue, users_file, aeron_dir, is_host=True)
        files.write()
        components = plan_host(supervised, host, http, fix, retention=retention, files=files)
        components.append(metrics_component(supervised, options["metrics"] or METRICS))
        add_options(components, venue, files, is_cluster=False)
        add_back_pressure(components, supervised.journal, options["back_pressure"])
        return RunningHost(supervised, venue, files, components, users_file, command_named, host=host)
    directory.mkdir(parents=True, exist_ok=True)
    cluster = open_cluster(directory, nodes, retention)
    if not (cluster or venue.exists):
        check_no_command_is_lost(venue_store(directory))
    create_keys(directory, venue, users_file)
    files = settings_files(directory, venue, users_file, aeron_dir)
    files.write()
    components = plan_components(supervised, http, fix, cluster, retention=retention, files=files)
    if options["metrics"]:
        if cluster:
            raise ConfigError("each member has its own media driver; omit metrics, and run `seriatim metrics` for each")
        components.append(metrics_component(supervised, options["metrics"]))
    add_options(components, venue, files, is_cluster=cluster is not None)
    add_back_pressure(
        components, cluster.members[0].journal if cluster else supervised.journal, options["back_pressure"]
    )
    return RunningVenue(supervised, venue, files, components, users_file, command_named)


def metrics_component(supervised: SupervisedVenue, listen: str) -> Component:
    """Add the metrics server."""
    return Component("metrics", supervised.add_metrics(listen), f"http://{listen}/metrics")


def top_level_settings(
    directory: Path, venue: VenueFile, options: dict[str, Any]
) -> tuple[int | None, RetentionPolicy]:
    """The number of nodes and the retention policy, from the options or else the venue file. Raises ConfigError."""
    flags = {parameter.name: parameter.opts[0] for parameter in command.params}
    for name, value in venue.top_level.items():
        if options[name] is None:
            options[name] = value
        elif value not in (None, options[name]):
            warn(f"{flags[name]} overrides {flags[name][2:]} in {directory / VENUE_FILE}")
    retention = RetentionPolicy(options["keep_bytes"], options["keep_ns"], options["archive"])
    retention.check()
    if retention.archive is not None and retention.archive.resolve() == directory.resolve():
        raise ConfigError(f"the archive is the venue's own directory; name another, such as {directory / 'archive'}")
    return options["nodes"], retention


def run(running: RunningVenue, secret: str | None, *, is_new: bool, as_json: bool) -> None:
    """Start the venue, and supervise it until a stop signal."""
    components, files, supervised = running.components, running.files, running.supervised
    sources = {f"generated {purpose}": files.paths[purpose] for purpose in files.generated}
    sources["venue"] = supervised.folder / VENUE_FILE
    if supervised.cluster or files.is_host:
        sources["cluster"] = supervised.folder / CLUSTER_FILE
    with notifying(), stop_signals() as stopped, ExitStack() as stack:
        stack.callback(running.stop)
        reloader = stack.enter_context(
            Reloader(
                "up",
                supervised.aeron_dir,
                running.reload,
                files=sources,
                commands={
                    "differences": running.report_differences,
                    "follow": running.follow,
                    "reload keys": running.reload_keys,
                },
                differences=lambda: running.watch.differences,
            )
        )
        start(running, stopped, is_new=is_new, as_json=as_json)
        if stopped.is_set():
            return
        if files.is_host:
            notify_ready()
        else:
            announce(running, secret, as_json=as_json)
        is_announced = False

        def poll_and_wait(seconds: float) -> bool:
            nonlocal is_announced
            if isinstance(running, RunningHost) and not is_announced and running.is_up:
                is_announced = True
                announce(running, secret, as_json=as_json)
            reloader.poll(seconds)
            running.poll()
            return stopped.is_set()

        activity = LeaderActivity(supervised.cluster) if supervised.cluster else Activity(supervised.aeron_dir)
        live_view = console.is_terminal and not (as_json or files.is_host)
        never_wait_for_log()
        supervise(components, activity, poll_and_wait, live_view=live_view, as_json=as_json)


def start(running: RunningVenue, stopped: Event, *, is_new: bool, as_json: bool) -> None:
    """Start the components, unless `stopped` is set meanwhile. Instruments are listed before a gateway opens."""

    def start_through(stage: Stage) -> bool:
        running.supervised.start(stage, on_spawn=show, stopped=stopped.is_set)
        return not stopped.is_set()

    def show(name: str) -> None:
        if not as_json:
            print_line(f"starting {name} …")

    if isinstance(running, RunningHost):
        running.start(stopped, show)
        return
    if start_through(Stage.NODES) and is_new and not running.venue.exists:
        running.supervised.spawn(Stage.FOLLOWERS, on_spawn=show)  # they start during the election
        running.list_first_instrument()
    if start_through(Stage.FOLLOWERS):
        running.apply_file()
    if start_through(Stage.GATEWAYS):
        running.update_consumers()


def announce(running: RunningVenue, secret: str | None, *, as_json: bool) -> None:
    """Report that the venue is up. A host's text omits its key, because it goes to the system's log."""
    host = running.host if isinstance(running, RunningHost) else None
    if as_json:
        click.echo(json.dumps({"key": secret or (host and host.api_key), **running.locations}))
    else:
        print_locations(running, None if host else secret)
    notify_serving()


def print_locations(running: RunningVenue, secret: str | None) -> None:
    """Print how to reach the running venue."""
    for name, location in running.locations.items():
        print_line(f"{name}: {location}")
    page = next(component.page for component in running.components if component.page)
    print_line(f"Trading page: {page}" + (f", API key {secret}" if secret else ""))
    if not (running.supervised.cluster or running.files.is_host) and (key_file := running.files.paths.get("key")):
        print_line(f"`seriatim admin` needs the option --key-file {key_file}")
    stored = f"The key is stored in {running.supervised.folder / KEY_FILE}. " if secret else ""
    print_line(f"{stored}Press Ctrl-C to stop the venue.")


def check_key_listed(config: Path, secret: str, aeron_dir: str) -> None:
    """Warn if the gateway would refuse the key that this command prints. Raises ConfigError."""
    directory = config.parent
    if all(key.hash != hash_of(secret) for key in read_http_config(config, aeron_dir).keys):
        warn(
            f"the key in {directory / KEY_FILE} does not work, because {config} does not list it; use one of its "
            f'keys, or add a table [key.NAME] with hash = "{hash_of(secret)}"'
        )
