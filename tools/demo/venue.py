"""The demo's venue: which processes it has, and how they are started, inspected and stopped."""

from pathlib import Path
from typing import Any

from seriatim.cluster.admin.init import init_cluster
from seriatim.metrics.counters import node_counts
from seriatim.tools.demo.steps import Steps
from seriatim.tools.demo.table import NodeStatus
from seriatim.tools.demo.traders import SYMBOLS
from seriatim.tools.synthetic import definition
from seriatim.venue.plan import http_options
from seriatim.venue.settings_files import CONFIG_FILE, api_key
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

ANY_PORTS = "127.0.0.1:0", "127.0.0.1:0"
"""Ephemeral ports, because another venue may be running."""


def plan_venue(
    scratch: Path, kept: Path | None, *, nodes: int, durability: str, segment_mib: int, page: bool
) -> SupervisedVenue:
    """A new venue that is not started yet. `kept` holds the node's journal, or the whole cluster."""
    options = "--segment-mib", str(segment_mib)
    if nodes > 1:
        venue = SupervisedVenue(kept or scratch)
        file = init_cluster(
            venue.folder, nodes, segment_bytes=segment_mib << 20, with_recorders=True, with_publishers=page
        )
        venue.add_driver()
        venue.add_cluster(SupervisedCluster(file, options))
    else:
        venue = SupervisedVenue(scratch)
        venue.journal = kept or venue.journal
        venue.add_node(*options, durability=durability)
    if page or nodes > 1:  # a client fetches the events that it misses in a failover from a recorder
        venue.add_recorders(marketdata=() if page else None)
    if page:
        api_key(venue.folder)
        venue.add_gateway("http", *http_options(venue.folder / CONFIG_FILE, ANY_PORTS, venue.aeron_dir), host=None)
    return venue


def start_venue(venue: SupervisedVenue, steps: Steps) -> None:
    """Start the venue's processes and list the instruments. Raises NodeFailed or NoAnswer."""
    cluster, has_page = venue.cluster, "http" in venue.processes
    with steps.step(f"Starting {len(cluster.members)} nodes" if cluster else "Starting a node"):
        venue.start(Stage.NODES)
        venue.spawn(Stage.FOLLOWERS)
    with steps.step(f"{'Electing a leader and listing' if cluster else 'Listing'} {len(SYMBOLS)} instruments"):
        venue.administer(*(definition(*listed, tick_exponent=-2) for listed in enumerate(SYMBOLS, 1)))
    if cluster or has_page:
        recorders = f"{len(cluster.members)} recorders" if cluster else "a recorder"
        with steps.step(f"Starting {recorders}{' with market data' if has_page else ''}"):
            venue.start(Stage.FOLLOWERS)
    if has_page:
        with steps.step("Starting the HTTP gateway"):
            venue.start()


def page_lines(venue: SupervisedVenue) -> list[str]:
    """The trading page's URL and its API key, if the venue has a page."""
    if (gateway := venue.processes.get("http")) is None:
        return []
    return [f"Trading page: {gateway.ready_fields['address']}", f"API key: {api_key(venue.folder)}"]


def connection_of(venue: SupervisedVenue) -> dict[str, Any]:
    """The arguments that a trader passes to `venue_config`."""
    return venue.cluster.connection(venue.aeron_dir) if venue.cluster else {"aeron_dir": venue.aeron_dir}


def followed_journal(venue: SupervisedVenue) -> Path:
    """A journal that keeps growing when the present leader is killed."""
    if venue.cluster is None:
        return venue.journal
    leader = venue.cluster.leader()
    return next(member.journal for member in venue.cluster.members if member is not leader)


def node_statuses(venue: SupervisedVenue) -> list[NodeStatus]:
    """The status of the node, or of each member."""
    if venue.cluster is None:
        return [NodeStatus("node", "leader", node_counts(venue.aeron_dir).get("executed seq", 0))]
    statuses = []
    for member in venue.cluster.members:
        if counters := member.counters():
            role = "leader" if counters.get("is leader") else "follower"
        else:
            role = "starting" if member.is_running else "down"
        statuses.append(NodeStatus(f"member {member.id}", role, counters.get("executed seq", 0)))
    return statuses


def stop_venue(venue: SupervisedVenue, steps: Steps) -> dict[Path, dict[str, Any]]:
    """Let all members catch up, stop the venue, and return each node's final state by its journal."""
    if cluster := venue.cluster:
        with steps.step("Waiting until every member has the whole log"):
            cluster.start()
            cluster.await_caught_up()
    with steps.step("Stopping the venue"):
        venue.stop()
    if cluster:
        return {member.journal: member.stop() for member in cluster.members}
    return {venue.journal: venue.processes["node"].stop()}
