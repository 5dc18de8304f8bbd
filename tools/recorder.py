"""`seriatim recorder`: write and serve a journal's event log."""

import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import click

from seriatim.auth.keys import read_key
from seriatim.auth.users import read_users
from seriatim.config import IPC, RecorderConfig
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder import Recorder
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import driver_option, user_options
from seriatim.tools.output import emit, progress
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.runtime.parent import parent_options, parent_watch
from seriatim.tools.runtime.signals import stop_signals
from seriatim.tools.runtime.systemd import notify_ready


@click.command("recorder")
@click.argument("journal", type=NonEmptyPath(file_okay=False))
@click.argument("log", type=NonEmptyPath(file_okay=False))
@driver_option("Directory of the node's media driver, which may start later or restart")
@click.option(
    "--serve",
    multiple=True,
    default=[IPC],
    show_default=True,
    metavar="CHANNEL",
    help="Aeron channel for followers' requests. Repeatable.",
)
@user_options("followers")
@click.option(
    "--listen-beyond-loopback",
    is_flag=True,
    help="Allow channels that other machines can reach. Aeron's UDP traffic is not encrypted.",
)
@click.option(
    "--follower-mib-per-s",
    type=Integer(1),
    default=64,
    show_default=True,
    help="Rate limit per follower, in MiB/s.",
)
@click.option(
    "--segment-mib", type=Integer(1, 65_536), default=256, show_default=True, help="Event log segment size, in MiB."
)
@click.option(
    "--snapshot-every",
    type=Integer(0),
    default=250_000,
    show_default=True,
    metavar="COMMANDS",
    help="Commands between snapshots, which go into JOURNAL and speed up node restarts. 0 disables them.",
)
@click.option("--once", is_flag=True, help="Exit after catching up with the journal.")
@parent_options
@click.option("--json", "as_json", is_flag=True, help="Print logs and the final state as JSON lines.")
def command(
    journal: Path,
    log: Path,
    *,
    aeron_dir: str,
    serve: tuple[str, ...],
    key_file: Path | None,
    users_file: Path | None,
    listen_beyond_loopback: bool,
    follower_mib_per_s: int,
    segment_mib: int,
    snapshot_every: int,
    once: bool,
    with_parent: bool,
    parent_pid: int | None,
    as_json: bool,
) -> None:
    """Write the event log of JOURNAL into directory LOG and serve it to followers.

    A replica of the matching engine follows the journal. LOG is created if missing, and corrupt parts of it are
    rebuilt. While a node runs, its state hash is continuously compared with the replica's; the recorder exits with an
    error if they differ.

    \b
    Examples:
      seriatim recorder my-journal my-log
      seriatim recorder my-journal my-log --once --json
      seriatim recorder my-journal my-log --key-file venue.key \\
          --serve 'aeron:udp?endpoint=127.0.0.1:9302'
    """
    parent_exited = parent_watch(with_parent, parent_pid)
    set_up_logs(as_json)
    config = RecorderConfig(
        journal=journal,
        log=log,
        aeron_dir=aeron_dir,
        serve=() if once else serve,
        key=read_key(key_file),
        users=read_users(users_file),
        listen_beyond_loopback=listen_beyond_loopback,
        follower_bytes_per_s=follower_mib_per_s << 20,
        segment_bytes=segment_mib << 20,
        snapshot_every=snapshot_every,
    )
    with stop_signals() as stopped:
        result = record(config, once, lambda: stopped.is_set() or parent_exited())
    emit(result, as_json, "recorder state")


def record(config: RecorderConfig, once: bool, should_stop: Callable[[], bool]) -> dict[str, Any]:
    """Run a recorder until `should_stop()` or, with `once`, until it has caught up. Return its statistics."""
    end_seq = journal_end(config.journal)
    with ExitStack() as stack:
        with progress("catching up", end_seq) as advance_to:
            recorder = stack.enter_context(Recorder(config, on_progress=advance_to, stopped=should_stop))
            start_s = time.monotonic()
            recorder.catch_up(should_stop)
            elapsed_s = time.monotonic() - start_s
        catch_up_stats = {
            "commands": recorder.recorded,
            "events": recorder.events,
            "elapsed_s": elapsed_s,
            "commands_per_second": recorder.recorded / elapsed_s,
        }
        if not once:
            notify_ready()
            recorder.run(should_stop)
    return {**recorder.state.as_dict(), "hashes_agreed": recorder.watch.agreed, "catching_up": catch_up_stats}
