"""`seriatim node`: run a node."""

from pathlib import Path

import click

from seriatim._common.limits import ORDERS_MAX
from seriatim.auth.keys import read_key
from seriatim.auth.users import read_users
from seriatim.config import DURABILITIES, IPC, NodeConfig
from seriatim.journal import JournalError
from seriatim.journal.storage.bounds import journal_end
from seriatim.sequencer.node import Node
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import driver_option, segment_option, user_options
from seriatim.tools.output import emit, progress
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.runtime.parent import parent_options, parent_watch
from seriatim.tools.runtime.signals import stop_signals
from seriatim.tools.runtime.systemd import notify_ready

POLL_S = 0.25
"""Interval between checks for a stop signal."""


@click.command("node")
@click.argument("journal", type=NonEmptyPath(file_okay=False))
@click.option(
    "--durability",
    type=click.Choice(list(DURABILITIES)),
    default="fsync",
    show_default=True,
    help="fsync: acknowledge a command once it is on disk. relaxed: acknowledge at once; a crash may lose the last "
    "few milliseconds.",
)
@click.option(
    "--ingress",
    multiple=True,
    default=[IPC],
    show_default=True,
    metavar="CHANNEL",
    help="Aeron channel to receive commands on. Repeatable.",
)
@driver_option("Media driver directory; clients must use the same one")
@click.option(
    "--outside-driver",
    is_flag=True,
    help="Use the standalone driver (`seriatim driver`) in --aeron-dir instead of an embedded one.",
)
@user_options("clients")
@click.option(
    "--listen-beyond-loopback",
    is_flag=True,
    help="Allow channels that other machines can reach. Aeron's UDP traffic is not encrypted.",
)
@click.option("--low-latency", is_flag=True, help="Busy-spin when idle: lowest latency, but uses at least one core.")
@click.option(
    "--core",
    type=Integer(0),
    show_default="any",
    help="Pin the sequencer and matching engine to this CPU core. The journal and driver threads avoid it.",
)
@click.option(
    "--room-orders",
    type=Integer(0, ORDERS_MAX),
    default=1 << 16,
    show_default=True,
    metavar="ORDERS",
    help="Preallocate memory for this many live orders. More is allocated on demand.",
)
@segment_option
@click.option(
    "--session-expiry",
    "session_expiry_s",
    type=Integer(min=0),
    default=7 * 24 * 3_600,
    show_default=True,
    metavar="SECONDS",
    help="Expire a session after this long without a logon, unless it has a name, a live order, a position or a kill "
    "switch. 0 disables expiry.",
)
@click.option(
    "--listed-users-only", is_flag=True, help="Refuse gateway logons on behalf of users who are not in --users."
)
@click.option(
    "--logic-version",
    type=Integer(1),
    show_default="the newest",
    help="Version of the matching logic from this start on. It cannot be older than the journal's. Setting it "
    "also stops the node from upgrading the journal's format.",
)
@click.option(
    "--keep",
    "keep_gib",
    type=Number(0),
    show_default="everything",
    metavar="GIB",
    help="Keep this many GiB of journal. Older segments are removed once they are no longer needed.",
)
@click.option(
    "--archive",
    type=NonEmptyPath(file_okay=False),
    metavar="DIR",
    help="With --keep: back segments up here before removing them.",
)
@parent_options
@click.option("--json", "as_json", is_flag=True, help="Print logs and the final state as JSON lines.")
def command(
    journal: Path,
    *,
    durability: str,
    ingress: tuple[str, ...],
    aeron_dir: str,
    outside_driver: bool,
    key_file: Path | None,
    users_file: Path | None,
    listed_users_only: bool,
    listen_beyond_loopback: bool,
    low_latency: bool,
    core: int | None,
    room_orders: int,
    segment_mib: int,
    session_expiry_s: int,
    logic_version: int | None,
    keep_gib: float | None,
    archive: Path | None,
    with_parent: bool,
    parent_pid: int | None,
    as_json: bool,
) -> None:
    """Run a node on the journal in directory JOURNAL, which is created if missing.

    The node replays the journal and then accepts commands until SIGINT or SIGTERM. It finishes the commands that it has
    accepted and prints its final state.

    \b
    Examples:
      seriatim node my-journal
      seriatim node my-journal --durability relaxed --low-latency
      seriatim node my-journal --outside-driver --aeron-dir /dev/shm/venue
      seriatim node my-journal --key-file venue.key --ingress aeron:ipc \\
          --ingress 'aeron:udp?endpoint=127.0.0.1:9301'
    """
    parent_exited = parent_watch(with_parent, parent_pid)
    set_up_logs(as_json)
    config = NodeConfig(
        journal=journal,
        durability=durability,
        ingress=ingress,
        aeron_dir=aeron_dir,
        own_driver=not outside_driver,
        key=read_key(key_file),
        users=read_users(users_file),
        listed_users_only=listed_users_only,
        listen_beyond_loopback=listen_beyond_loopback,
        low_latency=low_latency,
        core=core,
        room_orders=room_orders,
        segment_bytes=segment_mib << 20,
        session_expiry_ns=session_expiry_s * 1_000_000_000,
        logic_version=logic_version,
        keep_bytes=None if keep_gib is None else int(keep_gib * (1 << 30)),
        archive=archive,
    )
    with stop_signals() as stopped:
        with progress("recovering", last_seq(journal)) as advance_to:
            node = Node(config, on_replay=lambda _, seq: advance_to(seq))
            node.start()
        notify_ready()
        while not stopped.is_set() and not node.wait(POLL_S) and not parent_exited():
            pass
        state = node.stop()
    emit(state.as_dict(), as_json, "final state")


def last_seq(journal: Path) -> int | None:
    """The journal's last seq, for the progress bar. None if it is unreadable; the node then reports the error."""
    try:
        return journal_end(journal)
    except (JournalError, OSError):
        return None
