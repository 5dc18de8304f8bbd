"""`seriatim node`: run a node."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from seriatim._common.limits import (
    IDEMPOTENCY_KEYS_DEFAULT,
    IDEMPOTENCY_KEYS_MAX,
    IDEMPOTENCY_KEYS_MIN,
    KEY_LIFE_S,
    ORDERS_MAX,
)
from seriatim._common.spares import spare
from seriatim.auth.users import read_credentials
from seriatim.cluster.settings.differences import Difference, check_applied
from seriatim.cluster.settings.held import node_values
from seriatim.config import TICK_INTERVAL_NS_MIN, NodeConfig
from seriatim.journal import JournalError
from seriatim.journal.storage.bounds import journal_end
from seriatim.sequencer.node import Node
from seriatim.sequencer.node.retention import WORKER_MODULE, WORKER_OPTIONS
from seriatim.tools.options.cluster_tls import required_tls
from seriatim.tools.options.param_types import ClusterFile, Integer, NonEmptyPath, Number
from seriatim.tools.options.placement import Placement, place_node
from seriatim.tools.options.retention import retention_options
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import (
    beyond_loopback_option,
    channels_option,
    driver_option,
    durability_option,
    option,
    segment_option,
    server_tls_options,
    user_options,
)
from seriatim.tools.output import progress
from seriatim.venue.runtime.readiness import notify_serving
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals

POLL_S = 0.25
"""Interval between checks for a stop signal or a reload."""


@click.command("node")
@click.argument("journal", type=NonEmptyPath(file_okay=False), required=False)
@option(
    "--cluster",
    "cluster_file",
    type=ClusterFile(exists=False),
    metavar="FILE",
    help="Run a member of the cluster in this file (`seriatim cluster init`), which names its journal and channels.",
)
@option(
    "--member",
    "member_id",
    type=Integer(1),
    show_default="the one whose journal is on this machine",
    metavar="ID",
    help="With --cluster: the member to run.",
)
@durability_option(
    "fsync: acknowledge a command once it is on disk. relaxed: acknowledge at once; a crash may lose the last "
    "few milliseconds."
)
@channels_option("--ingress", description="Aeron channel to receive commands on")
@driver_option("Media driver directory; clients must use the same one")
@option(
    "--external-driver",
    "--outside-driver",
    is_flag=True,
    help="Use the standalone driver (`seriatim driver`) in --aeron-dir instead of an embedded one.",
)
@user_options("clients")
@server_tls_options
@beyond_loopback_option
@option("--low-latency", is_flag=True, help="Busy-spin when idle: lowest latency, but uses at least one core.")
@option(
    "--core",
    type=Integer(0),
    show_default="any",
    help="Pin the sequencer and matching engine to this CPU core. The journal and driver threads avoid it.",
)
@option(
    "--preallocate-orders",
    "--room-orders",
    "room_orders",
    type=Integer(0, ORDERS_MAX),
    default=1 << 16,
    metavar="ORDERS",
    help="Preallocate memory for this many live orders. More is allocated on demand.",
)
@segment_option
@option(
    "--session-expiry",
    "session_expiry_s",
    type=Integer(min=0),
    default=7 * 24 * 3_600,
    metavar="SECONDS",
    help="Expire a session after this long without a logon, unless it has a name, a live order, a position or a kill "
    "switch. 0 disables expiry.",
)
@option(
    "--idempotency-keys",
    type=Integer(IDEMPOTENCY_KEYS_MIN, IDEMPOTENCY_KEYS_MAX),
    default=IDEMPOTENCY_KEYS_DEFAULT,
    metavar="KEYS",
    help="Capacity for idempotency keys, of which one user can take half. Each takes about 64 bytes while it lives.",
)
@option(
    "--idempotency-key-life",
    "key_life_s",
    type=Integer(1, 10**9),
    default=KEY_LIFE_S,
    metavar="SECONDS",
    help="Lifetime of an idempotency key whose sender states none, as over HTTP. Stored keys keep theirs.",
)
@option(
    "--tick-interval",
    "tick_interval_s",
    type=Number(TICK_INTERVAL_NS_MIN / 1e9, 86_400),
    default=1.0,
    metavar="SECONDS",
    help="Append a Tick to the log after this long without a command, and look for expired sessions as often. "
    "Order expiries and scheduled phases do not wait for it.",
)
@option(
    "--max-time-jump",
    "time_jump_max_s",
    type=Integer(1),
    show_default="no limit",
    metavar="SECONDS",
    help="Refuse to start if this machine's clock is further than this ahead of the log's last timestamp. A wrong "
    "clock would expire orders, and move the log's time for good.",
)
@option("--listed-users-only", is_flag=True, help="Refuse gateway logons on behalf of users who are not in --users.")
@option(
    "--logic-version",
    type=Integer(1),
    show_default="the newest",
    help="Version of the matching logic from this start on. It cannot be older than the journal's. Setting it "
    "also stops the node from upgrading the journal's format. For a cluster member, the highest version that it "
    "agrees to in `seriatim cluster upgrade`.",
)
@retention_options("journal")
@service("final state")
def command(
    journal: Path | None,
    *,
    cluster_file: Path | None,
    member_id: int | None,
    ingress: tuple[str, ...],
    aeron_dir: str,
    external_driver: bool,
    key_file: Path | None,
    users_file: Path | None,
    segment_mib: int,
    session_expiry_s: int,
    key_life_s: int,
    tick_interval_s: float,
    time_jump_max_s: int | None,
    parent_exited: Callable[[], bool],
    **settings: Any,
) -> dict[str, Any]:
    """Run a node on the journal in directory JOURNAL, which is created if missing. With --cluster, run a member.

    The node replays the journal and then accepts commands until SIGINT or SIGTERM. It finishes the commands that it has
    accepted and prints its final state. SIGHUP reloads its keys, users and certificates.

    \b
    Examples:
      seriatim node my-journal
      seriatim node --cluster cluster.toml --member 2 --key-file operator.key
      seriatim node my-journal --durability relaxed --low-latency
      seriatim node my-journal --external-driver --aeron-dir /dev/shm/venue
      seriatim node my-journal --key-file venue.key --ingress aeron:ipc \\
          --ingress 'aeron:udp?endpoint=127.0.0.1:9301'
    """
    files = {"key": key_file, "users": users_file, "cluster": cluster_file}
    placement = place_node(journal, ingress, aeron_dir, files, member_id)
    settings |= required_tls(cluster_file, placement.journal, settings)
    config = NodeConfig(
        journal=placement.journal,
        ingress=placement.ingress,
        aeron_dir=placement.aeron_dir,
        own_driver=not external_driver,
        **read_credentials(key_file, users_file),
        segment_bytes=segment_mib << 20,
        session_expiry_ns=session_expiry_s * 1_000_000_000,
        idempotency_key_life_ns=key_life_s * 1_000_000_000,
        tick_interval_ns=round(tick_interval_s * 1e9),
        time_jump_max_ns=time_jump_max_s and time_jump_max_s * 1_000_000_000,
        **settings,
    )
    return run(placement, config, files, parent_exited)


def run(
    placement: Placement, config: NodeConfig, files: dict[str, Path | None], parent_exited: Callable[[], bool]
) -> dict[str, Any]:
    """Run the node or member until a stop signal, and return its final state."""

    def differences() -> list[Difference]:
        return [] if isinstance(node, Node) else node._differences()

    def reload() -> None:
        node.reload(replace(config, **read_credentials(files["key"], files["users"])))
        check_applied(differences())

    certificates = list(filter(None, [*placement.certificates, config.tls_certificate]))
    reloader = Reloader(
        "node",
        config.aeron_dir,
        reload,
        files=files | {"journal": config.journal},
        certificates=lambda: certificates,
        entries=lambda: node_values(node.config),
        differences=differences,
    )
    with spare_children(config, is_member=files["cluster"] is not None), stop_signals() as stopped, reloader:
        with progress("recovering", last_seq(config.journal)) as advance_to:
            node = placement.create(config, on_replay=lambda _, seq: advance_to(seq))
            node.start()
        notify_serving()
        while not stopped.is_set() and not node.wait(POLL_S) and not parent_exited():
            reloader.poll()
        return node.stop().as_dict()


@contextmanager
def spare_children(config: NodeConfig, *, is_member: bool) -> Iterator[None]:
    """Fork the node's child processes, before it opens anything."""
    with ExitStack() as stack:
        if is_member:
            from seriatim.cluster.peer_service import service as peers  # noqa: PLC0415 - a single node needs no TLS

            stack.enter_context(spare(peers.SERVER_MODULE, **peers.SERVER_OPTIONS))
        if not config.retention.keeps_all:
            stack.enter_context(spare(WORKER_MODULE, **WORKER_OPTIONS))
        yield


def last_seq(journal: Path) -> int | None:
    """The journal's last seq, for the progress bar. None if it is unreadable; the node then reports the error."""
    try:
        return journal_end(journal)
    except (JournalError, OSError):
        return None
