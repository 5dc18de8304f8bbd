"""`seriatim recorder`: write and serve a journal's event log."""

import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from threading import Event
from typing import Any

import click

from seriatim._core.follower import Capture
from seriatim.auth.users import read_credentials
from seriatim.cluster.config import load_cluster
from seriatim.cluster.listening import local_channel
from seriatim.cluster.peer_addresses import current_cluster
from seriatim.config import RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal import Meta
from seriatim.journal.storage.bounds import journal_end
from seriatim.marketdata.companion import CompanionPublisher
from seriatim.marketdata.settings import PublisherConfig
from seriatim.recorder import Recorder
from seriatim.recorder.builder.damage_watch import rebuilding
from seriatim.tools.commands.marketdata import companion_config
from seriatim.tools.options.cluster_tls import check_shared_certificate, required_tls
from seriatim.tools.options.param_types import ClusterFile, Integer, NonEmptyPath
from seriatim.tools.options.retention import fix_hold_option, retention_options
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import (
    back_pressure_option,
    beyond_loopback_option,
    channels_option,
    driver_option,
    is_given,
    option,
    server_tls_options,
    snapshot_every_option,
    user_options,
)
from seriatim.tools.output import progress
from seriatim.venue.runtime.readiness import notify_ready, notifying_when
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals


@click.command("recorder")
@click.argument("journal", type=NonEmptyPath(file_okay=False))
@click.argument("log", type=NonEmptyPath(file_okay=False))
@option(
    "--cluster",
    "cluster_file",
    type=ClusterFile(),
    help="Cluster file, if JOURNAL is a member's or a standby's. "
    "A member's recorder also serves on the channel that the file names for it.",
)
@driver_option("Directory of the node's media driver, which may start later or restart")
@channels_option("--serve", description="Aeron channel for followers' requests")
@user_options("followers")
@server_tls_options
@beyond_loopback_option
@option("--follower-mib-per-s", type=Integer(1), default=64, help="Rate limit per follower, in MiB/s.")
@option("--segment-mib", type=Integer(1, 65_536), default=256, help="Event log segment size, in MiB.")
@snapshot_every_option(
    0,
    "Commands between snapshots, which go into JOURNAL and speed up node restarts. 0 disables them.",
)
@retention_options("event log")
@fix_hold_option
@option(
    "--marketdata",
    metavar="OPTIONS",
    help="Also publish the market data, from the same replica. OPTIONS are those of `seriatim marketdata`, as one "
    "quoted string, which may be empty.",
)
@back_pressure_option
@option("--once", is_flag=True, help="Exit after catching up with the journal.")
@service("recorder state", trims_heap=True)
def command(
    *,
    cluster_file: Path | None,
    serve: tuple[str, ...],
    key_file: Path | None,
    users_file: Path | None,
    follower_mib_per_s: int,
    segment_mib: int,
    marketdata: str | None,
    once: bool,
    parent_exited: Callable[[], bool],
    **settings: Any,
) -> dict[str, Any]:
    """Write the event log of JOURNAL into directory LOG and serve it to followers.

    A replica of the matching engine follows the journal. LOG is created if missing, and corrupt parts of it are
    rebuilt. While a node runs, its state hash is continuously compared with the replica's; the recorder exits with an
    error if they differ.

    \b
    Examples:
      seriatim recorder my-journal my-log
      seriatim recorder my-journal my-log --once --json
      seriatim recorder my-journal my-log --marketdata ''
      seriatim recorder member-2/journal log --cluster cluster.toml \\
          --key-file operator.key --listen-beyond-loopback
      seriatim recorder my-journal my-log --key-file venue.key \\
          --serve 'aeron:udp?endpoint=127.0.0.1:9302'
    """
    if cluster_file is not None:
        serve, settings["aeron_dir"] = member_endpoints(cluster_file, settings["journal"], serve, settings["aeron_dir"])
        settings |= required_tls(cluster_file, settings["journal"], settings)
    config = RecorderConfig(
        serve=() if once else serve,
        **read_credentials(key_file, users_file),
        follower_bytes_per_s=follower_mib_per_s << 20,
        segment_bytes=segment_mib << 20,
        **settings,
    )
    files = {"key": key_file, "users": users_file, "cluster": cluster_file}
    if once and marketdata is not None:
        raise click.UsageError("--once publishes nothing; run `seriatim marketdata --once` for the public log")
    public = None if marketdata is None else companion_config(marketdata, config)
    Capture.allow_forks()
    with stop_signals() as stopped:
        return rebuilding(
            lambda: record(config, public, files, once=once, stopped=stopped, parent_exited=parent_exited)
        )


def member_endpoints(file: Path, journal: Path, serve: tuple[str, ...], aeron_dir: str) -> tuple[tuple[str, ...], str]:
    """Return `serve` and `aeron_dir`, completed from the cluster file's entry for the journal's member. Raises
    ConfigError and `NotAJournal`.
    """
    cluster = load_cluster(file)
    with Meta(journal) as meta:
        if meta.cluster_id != cluster.cluster_id or not meta.is_member:
            raise ConfigError(
                f"the journal in {journal} does not belong to a member or standby of the cluster in {file}"
            )
        if meta.is_standby:
            return serve, aeron_dir
        member = current_cluster(cluster, meta.node_id).member(meta.node_id)
    if member.recorder is None:
        raise ConfigError(
            f'{file} names no recorder for member {member.id}; add recorder = "aeron:udp?endpoint=HOST:9501" to it'
        )
    channels = tuple(dict.fromkeys((*serve, local_channel(member.listen, member.recorder))))
    return channels, aeron_dir if is_given("aeron_dir") else member.aeron_dir or aeron_dir


def record(
    config: RecorderConfig,
    public: PublisherConfig | None,
    files: dict[str, Path | None],
    *,
    once: bool,
    stopped: Event,
    parent_exited: Callable[[], bool],
) -> dict[str, Any]:
    """Run a recorder until it is stopped or, with `once`, until it has caught up. Return its statistics."""
    companion = None if public is None else CompanionPublisher(public)

    def should_stop() -> bool:
        if companion is not None:
            companion.check()
        return stopped.is_set() or parent_exited()

    def is_serving() -> bool:
        return recorder.is_serving and (companion is None or companion.publisher.is_serving)

    def reload() -> None:
        check_shared_certificate(files["cluster"], config.journal, config.tls_certificate)
        recorder.reload(replace(config, **read_credentials(files["key"], files["users"])))

    end_seq, certificates = journal_end(config.journal), list(filter(None, [config.tls_certificate]))
    reloader = Reloader("recorder", config.aeron_dir, reload, files=files, certificates=lambda: certificates)
    with ExitStack() as stack:
        poll = should_stop if once else stack.enter_context(reloader).polling(should_stop)
        with progress("catching up", end_seq) as advance_to:
            recorder = Recorder(config, on_progress=advance_to, stopped=should_stop)
            if companion is None:
                stack.enter_context(recorder)
            else:
                stack.enter_context(companion).enter_host(stack, recorder, should_stop)
            poll = notifying_when(is_serving, poll)
            start_s = time.monotonic()
            recorder.catch_up(poll)
            elapsed_s = time.monotonic() - start_s
        catch_up_stats = {
            "commands": recorder.recorded,
            "events": recorder.events,
            "elapsed_s": elapsed_s,
            "commands_per_second": recorder.recorded / elapsed_s,
        }
        if once:
            recorder._finish_examination(poll)
            recorder.truncate_log()
        else:
            notify_ready()
            recorder._stop_descriptor = reloader.fileno()
            recorder.run(poll)
    return {**recorder.state.as_dict(), "hashes_agreed": recorder.watch.agreed, "catching_up": catch_up_stats}
