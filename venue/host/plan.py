"""The command line of each process of a host."""

from dataclasses import replace

from seriatim.cluster.config import MemberConfig
from seriatim.cluster.hosts.directory import Host
from seriatim.config import RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.venue.components import Component, warn
from seriatim.venue.file import VENUE_FILE, VenueFile
from seriatim.venue.listing import Listing
from seriatim.venue.local_cluster import check_recorders
from seriatim.venue.plan import Addresses, add_gateways
from seriatim.venue.settings_files import SettingsFiles
from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.retention import retention_arguments
from seriatim.venue.supervisor.services import runs_publisher
from seriatim.venue.supervisor.venue import SupervisedVenue

BEYOND_LOOPBACK = "--listen-beyond-loopback"


def plan_host(
    venue: SupervisedVenue,
    host: Host,
    http: Addresses,
    fix: Addresses,
    *,
    retention: RetentionPolicy,
    files: SettingsFiles,
) -> list[Component]:
    """Like `plan_components`. All processes share one media driver."""
    check_recorders(host.cluster)
    if "key" not in files.paths:
        raise ConfigError(f"{host.key_file} is missing; copy it from another host")
    node, cluster, key = host.node, f"--cluster={host.file}", f"--key-file={host.key_file}"
    venue.journal, venue.log = node.journal, host.event_log
    venue.add_driver()
    options, publisher = (key, *retention_arguments(retention, f"journal-{node.id}")), None
    if isinstance(node, MemberConfig):
        member = replace(node, aeron_dir=venue.aeron_dir)
        venue.add(host.name, SupervisedMember(host.file, member, (*options, "--external-driver", BEYOND_LOOPBACK)))
        venue.sink_source = cluster, key
        publisher = (cluster, BEYOND_LOOPBACK) if node.market_channel else ()
        publisher += retention_arguments(retention, f"public-{node.id}")
    else:
        arguments = "cluster", "standby", "run", str(host.file), f"--standby={node.id}", *options
        venue.add(host.name, SupervisedProcess((*arguments, "--aeron-dir", venue.aeron_dir)))
    options = cluster, key, BEYOND_LOOPBACK, *retention_arguments(retention, f"log-{node.id}")
    venue.add_recorders(*options, marketdata=publisher)
    locations = {"driver": venue.aeron_dir, host.name: str(node.journal), "recorder": str(venue.log)}
    locations |= add_gateways(venue, http, fix, host.cluster, files)
    return [
        Component(name, process, locations[name], public_log=f"{node.journal}-public" * runs_publisher(process))
        for name, process in venue.processes.items()
    ]


def check_venue_file(host: Host, venue: VenueFile) -> None:
    """Refuse or warn of the tables that this host cannot honour. Raises ConfigError."""
    if any(option.startswith("--ingress=") for option in venue.options.get("node", ())):
        raise ConfigError(f"{VENUE_FILE}: a member's channels are in {host.file}; remove ingress from [node]")
    is_for_member = venue.listing != Listing() or {"node", "marketdata", "user"} & {*venue.options, *venue.embedded}
    if is_for_member and not isinstance(host.node, MemberConfig):
        warn(f"{VENUE_FILE}: a standby applies no [node], [marketdata], user, asset, instrument or calendar")
