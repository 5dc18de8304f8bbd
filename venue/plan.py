"""The command line of each process of a venue."""

from dataclasses import replace
from pathlib import Path

from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.cluster.config import ClusterConfig
from seriatim.config import IPC, KEEP_ALL, ClientConfig, RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import MARKET_DATA, FixConfig
from seriatim.gateways.fix.settings import read_config as read_fix_config
from seriatim.gateways.http.settings import MARKET_LISTEN
from seriatim.gateways.http.settings import read_config as read_http_config
from seriatim.journal import JournalError, NotAJournal
from seriatim.journal.storage.meta import Meta
from seriatim.venue.components import Component, warn
from seriatim.venue.file import VENUE_FILE, VenueFile
from seriatim.venue.gateway_settings import SettingsFile
from seriatim.venue.local_cluster import check_gateway_venue
from seriatim.venue.settings_files import SettingsFiles, plain_files, venue_table
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.retention import retention_arguments
from seriatim.venue.supervisor.services import run_publisher_in, runs_publisher
from seriatim.venue.supervisor.venue import SupervisedVenue

Addresses = tuple[str | None, str | None]
"""The options for a gateway's order port and its market data port; None if not given."""
PER_MEMBER = "ingress", "serve", "channel", "requests", "core"
"""Options that cannot be the same for all members on one machine."""
BACK_PRESSURE_SCHEMA_VERSION = 8
"""A journal that began under an older schema version has back pressure only on request."""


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
    venue: SupervisedVenue,
    http: Addresses,
    fix: Addresses,
    cluster: SupervisedCluster | None = None,
    *,
    retention: RetentionPolicy = KEEP_ALL,
    files: SettingsFiles | None = None,
) -> list[Component]:
    """Add the processes of `seriatim up` to a venue, except its sinks, and return them in start order. Raises
    ConfigError for invalid gateway settings.
    """
    files, aeron_dir = files or plain_files(venue.folder), venue.aeron_dir
    key = ("--key-file", str(files.paths["key"])) if "key" in files.paths else ()
    publisher = retention_arguments(retention, "public")
    locations = {"driver": aeron_dir}
    venue.add_driver()
    if cluster:
        venue.add_cluster(cluster)
        recorders = venue.add_recorders(marketdata=())
        journal = cluster.members[0].journal
        if not any(map(runs_publisher, recorders)):  # the cluster file names none
            venue.add_publisher(journal, *key, *publisher)
        for member in cluster.members:
            paths = {"member": member.journal, "recorder": member.event_log, "market data": member.public_log}
            locations |= {f"{kind} {member.id}": str(path) for kind, path in paths.items()}
    else:
        journal = venue.journal
        venue.add_node(*key, *retention_arguments(retention, "journal"))
        venue.add_recorders(*key, *retention_arguments(retention, "log"), marketdata=publisher)
    locations |= {"node": str(journal), "recorder": str(venue.log), "market data": f"{journal}-public"}
    locations |= add_gateways(venue, http, fix, cluster.config if cluster else None, files)
    components = [Component(name, process, locations[name]) for name, process in venue.processes.items()]
    for component in components:
        if runs_publisher(component.supervised):
            component.public_log = locations[component.name.replace("recorder", "market data")]
    return components


def add_gateways(
    venue: SupervisedVenue, http: Addresses, fix: Addresses, cluster: ClusterConfig | None, files: SettingsFiles
) -> dict[str, str]:
    """Add the gateways, and return their locations by name. Raises ConfigError."""
    _check_gateways(venue.folder, files, venue.aeron_dir, cluster)
    http_arguments = http_options(files.paths["http"], http, venue.aeron_dir)
    fix_arguments, fix_location = fix_options(files.paths["fix"], fix, venue.aeron_dir)
    locations = {"http": "", "fix": fix_location}
    venue.add_gateway("http", *http_arguments, host=None)
    venue.add_gateway("fix", *fix_arguments, host=None)
    if "grpc" in files.paths:
        venue.add_gateway("grpc", "--config", str(files.paths["grpc"]), host=None)
        locations["grpc"] = files.configs["grpc"].listen
    return locations


def _check_gateways(directory: Path, files: SettingsFiles, aeron_dir: str, cluster: ClusterConfig | None) -> None:
    """Raise ConfigError unless the gateways' files point to this venue. Creates the FIX file if needed."""
    if not (table := venue_table(directory)):
        return
    if not files.paths["fix"].exists():
        files.paths["fix"].write_text(table)
    for path, read in ((files.paths["http"], read_http_config), (files.paths["fix"], read_fix_config)):
        connection = read(path, aeron_dir).venue
        if cluster:
            check_gateway_venue(cluster, path, connection)
        elif not connection.key:
            raise ConfigError(f"{path} names no key, but the venue has one; it needs these lines:\n{table.strip()}")


def add_options(components: list[Component], venue: VenueFile, files: SettingsFiles, *, is_cluster: bool) -> None:
    """Add the users, and the venue file's options, to the command lines. Raises ConfigError."""
    for table, options in venue.options.items():
        for key in (option[2:].partition("=")[0] for option in options):
            if is_cluster and key in PER_MEMBER:
                raise ConfigError(
                    f"{VENUE_FILE}: the members of a cluster cannot share {key}; remove it from "
                    f"[{table}]. Their channels are in {CLUSTER_FILE}"
                )
    for process in (component.supervised for component in components):
        if runs_publisher(process):
            run_publisher_in(process, venue.options.get("marketdata", ()))
        options = venue.options.get(process.subcommand, ())
        process.command += [option for option in options if option != f"--ingress={IPC}"]  # a node has it already
        if "users" in files.paths and process.subcommand in ("node", "recorder"):
            process.command += ["--users", str(files.paths["users"])]


def add_back_pressure(components: list[Component], journal: Path, setting: bool | None) -> None:
    """Have recorders and publishers ask for back pressure as `setting` says; if it is None, in a new venue."""
    if _is_new_venue(journal) if setting is None else setting:
        for process in (component.supervised for component in components):
            if process.subcommand in ("recorder", "marketdata"):
                process.command.append("--back-pressure")


def _is_new_venue(journal: Path) -> bool:
    """A journal lists its schema versions, and so do its backups and the copies of other members."""
    try:
        with Meta(journal) as meta:
            return min(meta.schemas(), default=BACK_PRESSURE_SCHEMA_VERSION) >= BACK_PRESSURE_SCHEMA_VERSION
    except (JournalError, OSError) as error:
        return isinstance(error, NotAJournal)  # its node reports any other error
