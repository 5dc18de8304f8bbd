"""The options of `seriatim node` that choose between a single node and a member of a cluster."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from seriatim.sequencer.node import Node
from seriatim.tools.options.shared import is_given

if TYPE_CHECKING:
    from seriatim.cluster.config import ClusterConfig
    from seriatim.cluster.member import ClusterMember


class Placement(NamedTuple):
    """The journal, channels and driver of a node, and the function that creates it from its `NodeConfig`."""

    journal: Path
    ingress: tuple[str, ...]
    aeron_dir: str
    create: "Callable[..., Node | ClusterMember]"
    certificates: tuple[Path, ...] = ()


def place_node(
    journal: Path | None, ingress: tuple[str, ...], aeron_dir: str, files: dict[str, Path | None], member_id: int | None
) -> Placement:
    """Resolve the options. Raises `click.UsageError` for a combination that cannot be honoured."""
    if (cluster_file := files["cluster"]) is None:
        if journal is None:
            raise click.UsageError("Missing argument 'JOURNAL'.")
        if member_id is not None:
            raise click.UsageError("--member needs --cluster.")
        return Placement(journal, ingress, aeron_dir, Node)
    # Imported here so that a single node starts without the TLS and copy modules.
    from seriatim.cluster.config import load_cluster  # noqa: PLC0415
    from seriatim.cluster.listening import local_channel  # noqa: PLC0415
    from seriatim.cluster.member import ClusterMember  # noqa: PLC0415
    from seriatim.cluster.peer_addresses import current_cluster  # noqa: PLC0415

    if journal is not None or is_given("ingress"):
        raise click.UsageError("The cluster file names each member's journal and channels; omit JOURNAL and --ingress.")
    if is_given("durability"):
        raise click.UsageError("A cluster's durability is always quorum; omit --durability.")
    cluster = load_cluster(cluster_file)
    member_id = _local_member(cluster) if member_id is None else member_id
    cluster = current_cluster(cluster, member_id)
    member = cluster.member(member_id)
    if member.aeron_dir is not None and not is_given("aeron_dir"):
        aeron_dir = member.aeron_dir
    create = partial(ClusterMember, cluster=cluster, member_id=member.id, _files=files)
    ingress = tuple(local_channel(member.listen, channel) for channel in member.ingress)
    return Placement(member.journal, ingress, aeron_dir, create, (member.certificate, cluster.ca))


def _local_member(cluster: "ClusterConfig") -> int:
    local_ids = [member.id for member in cluster.members if member.journal.is_dir() and member.key.exists()]
    if len(local_ids) != 1:
        raise click.UsageError(f"This machine has the journals of {len(local_ids)} members; choose one with --member.")
    return local_ids[0]
