"""The command line of each process of a venue."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from seriatim.cluster.admin.init import CLUSTER_FILE
from seriatim.config import KEEP_ALL, ClientConfig, RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import MARKET_DATA, FixConfig
from seriatim.gateways.fix.settings import read_config as read_fix_config
from seriatim.gateways.http.settings import MARKET_LISTEN
from seriatim.gateways.http.settings import read_config as read_http_config
from seriatim.venue.components import Component, warn
from seriatim.venue.file import VENUE_FILE, VenueFile
from seriatim.venue.gateway_settings import SettingsFile
from seriatim.venue.local_cluster import check_gateway_venue
from seriatim.venue.settings_files import SettingsFiles, plain_files, venue_table
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.retention import retention_arguments

Addresses = tuple[str | None, str | None]
"""The options for a gateway's order port and its market data port; None if not given."""
PER_MEMBER = "ingress", "serve", "channel", "requests", "core"
"""Options that cannot be the same for all members on one machine."""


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
    files: SettingsFiles | None = None,
) -> Iterator[Component]:
    """Yield all components in start order. Unless the cluster file names publishers, a single publisher reads the
    journal `published` (default: the first node's). Raises ConfigError for invalid gateway settings.
    """

    def component(name: str, arguments: tuple[str, ...], location: str) -> Component:
        return Component(name, SupervisedProcess((*arguments, "--aeron-dir", aeron_dir)), location)

    files = files or plain_files(directory)
    _check_gateways(directory, files, aeron_dir, cluster)
    http_arguments = http_options(files.paths["http"], http, aeron_dir)
    fix_arguments, fix_location = fix_options(files.paths["fix"], fix, aeron_dir)
    key = ("--key-file", str(files.paths["key"])) if "key" in files.paths else ()
    journal = str(published or (cluster.members[0].journal if cluster else directory / "journal"))
    log = str(directory / "log")
    yield component("driver", ("driver",), aeron_dir)
    if cluster:
        for member in cluster.members:
            yield Component(f"member {member.id}", member, str(member.journal))
        for member, recorder in zip(cluster.members, cluster.recorders().values(), strict=True):
            yield Component(f"recorder {member.id}", recorder, str(member.event_log))
    else:
        node = ("node", journal, "--external-driver", *key, *retention_arguments(retention, "journal"))
        yield component("node", node, journal)
        recorder = ("recorder", journal, log, *key, *retention_arguments(retention, "log"))
        yield component("recorder", recorder, log)
    publisher = ("marketdata", journal, *key, *retention_arguments(retention, "public"))
    if cluster and (publishers := cluster.publishers()):
        for member in (member for member in cluster.members if member.id in publishers):
            yield Component(f"market data {member.id}", publishers[member.id], str(member.public_log))
    else:
        yield component("market data", publisher, f"{journal}-public")
    yield component("http", ("gateway", "http", *http_arguments), "")
    yield component("fix", ("gateway", "fix", *fix_arguments), fix_location)
    if "grpc" in files.paths:
        grpc = "gateway", "grpc", "--config", str(files.paths["grpc"])
        yield component("grpc", grpc, "gateway started", files.configs["grpc"].listen)


def _check_gateways(directory: Path, files: SettingsFiles, aeron_dir: str, cluster: SupervisedCluster | None) -> None:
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
    for process in (component.supervised for component in components):
        options = venue.options.get(process.subcommand, ())
        for key in (option[2:].partition("=")[0] for option in options):
            if is_cluster and key in PER_MEMBER:
                raise ConfigError(
                    f"{VENUE_FILE}: the members of a cluster cannot share {key}; remove it from "
                    f"[{process.subcommand}]. Their channels are in {CLUSTER_FILE}"
                )
        process.command += options
        if "users" in files.paths and process.subcommand in ("node", "recorder"):
            process.command += ["--users", str(files.paths["users"])]


def sink_component(
    name: str, arguments: tuple[str, ...], directory: Path, aeron_dir: str, cluster: SupervisedCluster | None
) -> Component:
    """A sink of the venue file. It shows its kind instead of its address, which may hold a password."""
    source = [f"--cluster={cluster.file}", f"--key-file={cluster.key_file}"] if cluster else [str(directory / "log")]
    process = SupervisedProcess(("sink", *arguments, *source, "--aeron-dir", aeron_dir))
    return Component(f"sink {name}", process, arguments[0])
