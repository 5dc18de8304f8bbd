"""Checks a cluster as a whole: whether it survives a failure, and whether its nodes are distinct and still belong."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.peer_service.tls import PeerTls
from seriatim.cluster.removal import REMEDY, find_removal
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.status import Status, cluster_status, summarize
from seriatim.errors import ConfigError

VOTERS_MIN = 3
"""The fewest voters of which a majority survives a failure."""


def check_membership(cluster: ClusterConfig, local_ids: Sequence[int], tls: PeerTls | None = None) -> Iterator[Finding]:
    """Query the nodes, by default with a key of this machine."""
    try:
        check_distinct_sockets(cluster)
    except ConfigError as error:
        detail, _, remedy = str(error).partition("; ")
        yield Finding("membership", "fault", detail, remedy)
    for node_id in local_ids:
        if removal := find_removal(cluster, node_id):
            yield Finding("membership", "fault", removal, REMEDY)
    status = summarize([], [])
    with suppress(ConfigError):  # the check of the certificate reports it
        status = cluster_status(cluster, tls=tls)
    yield check_redundancy(status, len(cluster.members))


def check_redundancy(status: Status, listed: int) -> Finding:
    """Warn unless a majority outlasts one more failure. For a stopped cluster, count the `listed` members."""
    count = working = len(status["voters"]) or listed
    detail = f"members in the cluster file: {listed}"
    if status["voters"]:
        running = [member for member in status["members"] if member.get("state") == "running"]
        leader = next((member for member in running if member["id"] == status["leader"]), None)
        # The leader's view counts if there is one, because this machine may reach other members than it does.
        views = [leader] if leader else running
        seen = *views, *(peer for member in views for peer in member["peers"] if peer["connected"])
        working = len({each["id"] for each in seen if each["healthy"]} & {*status["voters"]})
        detail = f"working voters: {working} of {count}"
    if working - 1 > count // 2:
        return Finding("redundancy", "ok", detail)
    remedy = "start, repair or replace the other voters; `seriatim cluster status` names them"
    if count < VOTERS_MIN:
        remedy = f"add hosts with `seriatim cluster join`, and start them, until {VOTERS_MIN} vote"
    return Finding("redundancy", "warning", f"{detail}, so the cluster survives no failure", remedy)
