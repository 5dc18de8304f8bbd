"""`seriatim up`: run a complete venue on this machine, with one process per component."""

import json
import os
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from decimal import Decimal
from pathlib import Path

import click
from rich.console import Group
from rich.live import Live
from rich.table import Table
from rich.text import Text

from seriatim._transport.drivers import driver_runs
from seriatim.client import Client, administer
from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.config import KEEP_ALL, ClientConfig, RetentionPolicy, driver_folder
from seriatim.engine import Instrument
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import LISTEN as FIX
from seriatim.gateways.fix.settings import MARKET_DATA, FixConfig
from seriatim.gateways.fix.settings import read_config as read_fix_config
from seriatim.gateways.http.keys import hash_of, new_secret
from seriatim.gateways.http.settings import LISTEN as HTTP
from seriatim.gateways.http.settings import MARKET_LISTEN
from seriatim.gateways.http.settings import read_config as read_http_config
from seriatim.metrics._activity import Activity
from seriatim.tools.cluster.local import VENUE_TABLE, LeaderActivity, check_gateway_venue, open_cluster
from seriatim.tools.options.gateway_settings import SettingsFile
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.retention import retention_arguments, retention_options
from seriatim.tools.options.shared import driver_option, nodes_option, option
from seriatim.tools.output.tables import console, plain_table, print_line, stderr_console
from seriatim.tools.runtime.signals import stop_signals
from seriatim.tools.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.tools.supervisor.process import SupervisedProcess
from seriatim.tools.top import rates

FIRST_INSTRUMENT = Instrument(1, "OAK", Decimal("0.01"), Decimal(1))
"""The instrument that a new venue lists."""
KEY_FILE, CONFIG_FILE, FIX_FILE = "http.key", "http.toml", "fix.toml"
STOP_TIMEOUT_S = 30.0
POLL_S = 0.5
RESTART_DELAY_S = 2.0
"""Delay before a component that has exited is restarted."""

Addresses = tuple[str | None, str | None]
"""The options for a gateway's order port and its market data port; None if not given."""


@dataclass
class Component:
    """A supervised process of the venue, with its restart state."""

    name: str
    supervised: SupervisedProcess
    configured: str
    """Its directory or addresses as configured. The HTTP gateway reports its own address."""
    exited_at: float = 0.0
    restarts: int = 0
    exit_reason: str = ""
    """Reason for its last exit."""

    @property
    def state(self) -> str:
        """The state as shown in the table."""
        if not self.supervised.is_ready:
            return "restarting"
        if isinstance(self.supervised, SupervisedMember):
            return "leader" if self.supervised.counters().get("is leader") else "follower"
        return "running"

    @property
    def page(self) -> str:
        """URL of the trading page. Only the HTTP gateway has one, and logs it when it starts."""
        return self.supervised.ready_fields.get("address", "")

    @property
    def location(self) -> str:
        """Its directory or addresses, as text."""
        if not self.page:
            return self.configured
        scheme = "wss" if self.page.startswith("https:") else "ws"
        return f"{self.page}, market data {scheme}://{self.supervised.ready_fields['market_data']}"

    def poll(self) -> bool:
        """Restart the process after a delay if it has exited. Return True if it has exited for a new reason."""
        if self.supervised.is_running:
            return False
        now = time.monotonic()
        if not self.exited_at:
            previous_reason, self.exited_at, self.exit_reason = self.exit_reason, now, self.supervised.exit_reason()
            return self.exit_reason != previous_reason
        if now - self.exited_at > RESTART_DELAY_S:
            self.exited_at, self.restarts = 0.0, self.restarts + 1
            self.supervised.spawn()
        return False


@click.command("up")
@click.argument("directory", type=NonEmptyPath(file_okay=False), default="my-venue")
@nodes_option("Number of nodes of a new venue; 3 or 5 form a cluster.", show_default="that of the existing venue, or 1")
@option("--http", metavar="HOST:PORT", help=f"HTTP gateway address. [default: {HTTP}]")
@option("--http-market-data", metavar="HOST:PORT", help=f"Market data WebSocket address. [default: {MARKET_LISTEN}]")
@option("--fix", metavar="HOST:PORT", help=f"FIX order entry address. [default: {FIX}]")
@option("--fix-market-data", metavar="HOST:PORT", help=f"FIX market data address. [default: {MARKET_DATA}]")
@retention_options("each journal, event log and public log")
@driver_option("Directory for the venue's media driver")
@option("--json", "as_json", is_flag=True, help="Print the API key and addresses as JSON once the venue is up.")
def command(
    directory: Path,
    *,
    nodes: int | None,
    http: str | None,
    http_market_data: str | None,
    fix: str | None,
    fix_market_data: str | None,
    keep_bytes: int | None,
    keep_ns: int | None,
    archive: Path | None,
    aeron_dir: str,
    as_json: bool,
) -> None:
    """Run a complete venue until Ctrl-C: node, recorder, market data, FIX and HTTP gateways.

    All data is stored in DIRECTORY (default: my-venue), and the next run continues from it. A new venue lists the
    instrument OAK. The gateways read http.toml and fix.toml in DIRECTORY, if present. An address option overrides the
    file, with a warning.

    A cluster has a recorder and a publisher beside each member. A process that exits is restarted.
    With --archive, each journal and log has its own subdirectory of DIR.

    \b
    Examples:
      seriatim up
      seriatim up my-cluster --nodes 3
      seriatim up my-venue --keep 20 --keep-days 30
      seriatim up my-venue --http 127.0.0.1:9000
    """
    if driver_runs(driver_folder(aeron_dir)):
        raise ConfigError(
            f"a venue or its media driver is already running in {aeron_dir}. A second venue needs its own "
            "DIRECTORY, --aeron-dir, --http, --http-market-data, --fix and --fix-market-data"
        )
    retention = RetentionPolicy(keep_bytes, keep_ns, archive)
    retention.check()
    if archive is not None and archive.resolve() == directory.resolve():
        raise ConfigError(f"the archive is the venue's own directory; name another, such as {directory / 'archive'}")
    directory.mkdir(parents=True, exist_ok=True)
    is_new = not any((directory / name).exists() for name in ("journal", CLUSTER_FILE))
    cluster = open_cluster(directory, nodes, retention)
    secret = api_key(directory, cluster)
    check_key_listed(directory, secret, aeron_dir)
    addresses = (http, http_market_data), (fix, fix_market_data)
    components = list(plan_components(directory, *addresses, aeron_dir, cluster, retention=retention))
    last_node = f"member {cluster.members[-1].id}" if cluster else "node"
    with stop_signals() as stopped, ExitStack() as stack:
        for component in components:
            if stopped.is_set():
                return
            if not as_json:
                print_line(f"starting {component.name} …")
            stack.callback(stop_component, component)
            component.supervised.spawn()
            while not component.supervised.wait_ready(POLL_S):  # a node may have much to replay
                if stopped.is_set():
                    return
            if component.name == last_node and is_new:
                list_first_instrument(cluster, aeron_dir)
        if as_json:
            click.echo(json.dumps({"key": secret, **{component.name: component.location for component in components}}))
        else:
            print_locations(components, directory, secret, cluster)
        activity = LeaderActivity(cluster) if cluster else Activity(aeron_dir)
        supervise(components, activity, stopped.wait, live_view=not as_json and console.is_terminal)


def list_first_instrument(cluster: SupervisedCluster | None, aeron_dir: str) -> None:
    """Define FIRST_INSTRUMENT in the cluster, or else in the node."""
    if cluster:
        cluster.administer(FIRST_INSTRUMENT)
        return
    with Client(ClientConfig(aeron_dir=aeron_dir)) as operator:
        administer(operator, FIRST_INSTRUMENT)


def print_locations(
    components: list[Component], directory: Path, secret: str, cluster: SupervisedCluster | None
) -> None:
    """Print how to reach the running venue."""
    for component in components:
        print_line(f"{component.name}: {component.location}")
    page = next(component.page for component in components if component.page)
    print_line(f"Trading page: {page}, API key {secret}")
    if cluster:
        print_line(f"`seriatim admin` needs the options --cluster {cluster.file} --key-file {cluster.key_file}")
        print_line(f"`seriatim book` and `seriatim trades` need the option --cluster {cluster.file}")
    print_line(f"The key is stored in {directory / KEY_FILE}. Press Ctrl-C to stop the venue.")


def api_key(directory: Path, cluster: SupervisedCluster | None = None) -> str:
    """Return the venue's HTTP API key. A new venue gets a key and an http.toml that lists it, and names `cluster`."""
    config, key_file = directory / CONFIG_FILE, directory / KEY_FILE
    if not key_file.exists():
        secret = new_secret()
        with open(os.open(key_file, os.O_CREAT | os.O_WRONLY | os.O_EXCL, 0o600), "w") as file:
            file.write(f"{secret}\n")
    secret = key_file.read_text().strip()
    if not config.exists():
        key_table = f'[key.first]\nhash = "{hash_of(secret)}"\nscopes = ["trade", "operate"]\n'
        config.write_text(f"{VENUE_TABLE}\n{key_table}" if cluster else key_table)
    return secret


def check_key_listed(directory: Path, secret: str, aeron_dir: str) -> None:
    """Warn if the gateway would refuse the key that this command prints. Raises ConfigError."""
    config = directory / CONFIG_FILE
    if all(key.hash != hash_of(secret) for key in read_http_config(config, aeron_dir).keys):
        warn(
            f"the key in {directory / KEY_FILE} does not work, because {config} does not list it; use one of its "
            f'keys, or add a table [key.NAME] with hash = "{hash_of(secret)}"'
        )


def warn(*lines: str) -> None:
    """Print to standard error."""
    for line in lines:
        stderr_console.print(line, markup=False, highlight=False, soft_wrap=True)


def http_options(path: Path, addresses: Addresses, aeron_dir: str) -> list[str]:
    """The HTTP gateway's options. An address comes from the command line, else the file, else the default."""
    config, file = read_http_config(path, aeron_dir), SettingsFile(path)
    file.check_driver(config.venue, aeron_dir)
    warn(
        *file.overrides("listen", "--http", addresses[0]),
        *file.overrides("market-listen", "--http-market-data", addresses[1]),
    )
    listen = config.listen if addresses[0] is None else addresses[0]
    market = (config.market_listen or MARKET_LISTEN) if addresses[1] is None else addresses[1]
    replace(config, listen=listen, market_listen=market)  # validates them before any process starts
    return ["--config", str(path), "--listen", listen, "--market-data", market]


def fix_options(path: Path, addresses: Addresses, aeron_dir: str) -> tuple[list[str], str]:
    """The FIX gateway's options, chosen as in `http_options`, and its addresses as text."""
    file = SettingsFile(path if path.exists() else None)
    config = (
        FixConfig(venue=ClientConfig(aeron_dir=aeron_dir)) if file.path is None else read_fix_config(path, aeron_dir)
    )
    file.check_driver(config.venue, aeron_dir)
    warn(
        *file.overrides("listen", "--fix", addresses[0]),
        *file.overrides("market-data", "--fix-market-data", addresses[1]),
    )
    listen = config.listen if addresses[0] is None else (addresses[0],)
    market = config.market_data if addresses[1] is None else (addresses[1],)
    market = (MARKET_DATA,) if market is None else market
    replace(config, listen=listen, market_data=market)  # validates them before any process starts
    if not market:
        warn(*file.unused_market_keys("market-data"))
    options = [] if file.path is None else ["--config", str(path)]
    options += [argument for address in listen for argument in ("--listen", address)]
    options += [argument for address in market for argument in ("--market-data", address)]
    return options, f"{' and '.join(listen)}, market data {' and '.join(market) or 'off'}"


def plan_components(
    directory: Path,
    http: Addresses,
    fix: Addresses,
    aeron_dir: str,
    cluster: SupervisedCluster | None = None,
    *,
    published: Path | None = None,
    retention: RetentionPolicy = KEEP_ALL,
) -> Iterator[Component]:
    """Yield all components in start order. Unless a cluster file names publishers, there is one, which reads the
    journal `published`, by default the first. Raises ConfigError for invalid gateway settings.
    """

    def component(name: str, arguments: tuple[str, ...], ready: str, location: str) -> Component:
        return Component(name, SupervisedProcess((*arguments, "--aeron-dir", aeron_dir), ready), location)

    http_file, fix_file = directory / CONFIG_FILE, directory / FIX_FILE
    if cluster:
        if not fix_file.exists():
            fix_file.write_text(VENUE_TABLE)
        check_gateway_venue(cluster, http_file, read_http_config(http_file, aeron_dir).venue)
        check_gateway_venue(cluster, fix_file, read_fix_config(fix_file, aeron_dir).venue)
    http_arguments = http_options(http_file, http, aeron_dir)
    fix_arguments, fix_location = fix_options(fix_file, fix, aeron_dir)
    journal = str(published or (cluster.members[0].journal if cluster else directory / "journal"))
    log = str(directory / "log")
    yield component("driver", ("driver",), "driver started", aeron_dir)
    if cluster:
        for member in cluster.members:
            yield Component(f"member {member.id}", member, str(member.journal))
        for member, recorder in zip(cluster.members, cluster.recorders().values(), strict=True):
            yield Component(f"recorder {member.id}", recorder, str(member.event_log))
    else:
        node = ("node", journal, "--outside-driver", *retention_arguments(retention, "journal"))
        yield component("node", node, "node started", journal)
        recorder = ("recorder", journal, log, *retention_arguments(retention, "log"))
        yield component("recorder", recorder, "recorder found the media driver", log)
    key = ("--key-file", str(cluster.key_file)) if cluster else ()
    publisher = ("marketdata", journal, *key, *retention_arguments(retention, "public"))
    if cluster and (publishers := cluster.publishers()):
        for member in (member for member in cluster.members if member.id in publishers):
            yield Component(f"market data {member.id}", publishers[member.id], str(member.public_log))
    else:
        yield component("market data", publisher, "publisher found the media driver", f"{journal}-public")
    yield component("http", ("gateway", "http", *http_arguments), "gateway started", "")
    yield component("fix", ("gateway", "fix", *fix_arguments), "gateway started", fix_location)


def supervise(
    components: list[Component],
    activity: Activity | LeaderActivity,
    stopped: Callable[[float], bool],
    *,
    live_view: bool,
) -> None:
    """Keep the components running until `stopped`."""
    with ExitStack() as stack:
        live = stack.enter_context(Live(console=console, auto_refresh=False)) if live_view else None
        while not stopped(POLL_S):
            exited = [component for component in components if component.poll()]
            if live is not None:
                live.update(
                    Group(status_table(components), *exit_reasons(components), rates(activity.sample())), refresh=True
                )
                continue
            for component in exited:
                warn(f"{component.name}: {component.exit_reason}")


def exit_reasons(components: list[Component]) -> Iterator[Text]:
    """Yield the exit reason of each component that is not ready."""
    for component in components:
        if not component.supervised.is_ready:
            yield Text(f"{component.name}: {component.exit_reason}", style="red", no_wrap=True, overflow="ellipsis")


def status_table(components: list[Component]) -> Table:
    table = plain_table("component", "state", "restarts", "location")
    for component in components:
        table.add_row(component.name, component.state, str(component.restarts), component.location)
    return table


def stop_component(component: Component) -> None:
    """Stop a component gracefully; kill it after the timeout."""
    component.supervised.terminate(STOP_TIMEOUT_S)
    component.supervised.close()
