"""`seriatim marketdata`: publish a journal's public market data feed."""

import shlex
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import click

from seriatim._core.follower import Capture
from seriatim.auth.keys import read_key
from seriatim.cluster.config import load_cluster
from seriatim.cluster.listening import local_channel
from seriatim.cluster.peer_addresses import current_cluster
from seriatim.config import RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal import Meta
from seriatim.journal.storage.bounds import journal_end
from seriatim.marketdata import Publisher, PublisherConfig
from seriatim.marketdata.settings import NO_PUBLISHER, REQUESTER_MIB_PER_S
from seriatim.recorder.builder.damage_watch import rebuilding
from seriatim.tools.options.param_types import ClusterFile, Integer, NonEmptyPath, Number
from seriatim.tools.options.retention import retention_options
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import (
    back_pressure_option,
    channels_option,
    driver_option,
    is_given,
    key_file_option,
    option,
    snapshot_every_option,
)
from seriatim.tools.output import progress
from seriatim.venue.runtime.readiness import notify_ready, notifying_when
from seriatim.venue.runtime.signals import on_stop, stop_signals

PROCESS_OPTIONS = "key_file", "once", "with_parent", "parent_pid", "log_file", "as_json"


@click.command("marketdata")
@click.argument("journal", type=NonEmptyPath(file_okay=False))
@option(
    "--log",
    type=NonEmptyPath(file_okay=False),
    show_default="JOURNAL-public",
    help="Directory of the public log: the feed's history, kept for retransmissions. Created if missing.",
)
@option(
    "--cluster",
    type=ClusterFile(),
    help="Cluster file, if JOURNAL is a member's: also use the channels that it names for this member, and number "
    "messages as the other members' publishers do.",
)
@driver_option("Media driver directory; the driver may start later or restart")
@channels_option("--channel", "channels", description="Aeron channel to publish on")
@channels_option("--requests", description="Aeron channel for retransmission requests")
@option(
    "--snapshot-interval",
    type=Number(0.01, 86_400),
    default=1.0,
    metavar="SECONDS",
    help="Time between the starts of two snapshot cycles.",
)
@snapshot_every_option(
    1,
    "Commands between snapshots of the publisher's state. "
    "Truncation keeps the journal back to the third newest snapshot.",
)
@key_file_option("Operator's key, to authenticate `journal skip` overrides. Receivers need none.")
@option(
    "--listen-beyond-loopback",
    is_flag=True,
    help="Allow channels that other machines can reach. The feed and its requests are not authenticated.",
)
@option(
    "--requester-mib-per-s",
    type=Integer(1),
    default=REQUESTER_MIB_PER_S,
    help="Retransmission rate limit per requester, in MiB/s.",
)
@option("--segment-mib", type=Integer(1, 65_536), default=256, help="Public log segment size, in MiB.")
@retention_options("public log")
@option("--low-latency", is_flag=True, help="Busy-spin when idle: lowest latency, but uses a whole core.")
@back_pressure_option
@option("--once", is_flag=True, help="Build or repair the public log and exit without publishing.")
@service("publisher state", trims_heap=True)
def command(*, key_file: Path | None, once: bool, parent_exited: Callable[[], bool], **options: Any) -> dict[str, Any]:
    """Publish the market data feed of the journal in directory JOURNAL.

    A replica of the matching engine follows the journal. The feed carries individual orders (L3), price levels (L2),
    trades and statistics. It never reveals who owns an order.

    Only data that is on the node's disk is published, in either durability mode. Message numbers are stable across
    restarts.

    \b
    Examples:
      seriatim marketdata my-journal
      seriatim marketdata member-2/journal --cluster cluster.toml \\
          --key-file operator.key --listen-beyond-loopback
      seriatim marketdata my-journal --listen-beyond-loopback \\
        --channel 'aeron:udp?endpoint=224.20.30.41:9303|interface=127.0.0.1'
      seriatim marketdata my-journal --json \\
        --channel 'aeron:udp?control=127.0.0.1:9303|control-mode=dynamic' \\
        --requests 'aeron:udp?endpoint=127.0.0.1:9304'
    """
    config = publisher_config(key=read_key(key_file), **options)
    Capture.allow_forks()
    with stop_signals() as stopped:
        return rebuilding(lambda: publish(config, lambda: stopped.is_set() or parent_exited(), once=once))


def publish(config: PublisherConfig, should_stop: Callable[[], bool], *, once: bool) -> dict[str, Any]:
    """Run a publisher until it is stopped or, with `once`, until it has caught up. Return its final state."""
    with ExitStack() as stack:
        with progress("catching up", journal_end(config.journal)) as advance_to:
            publisher = stack.enter_context(Publisher(config, on_progress=advance_to, stopped=should_stop))
            poll = notifying_when(lambda: publisher.is_serving, should_stop)
            publisher.catch_up(poll)
        if once:
            publisher._finish_examination(poll)
            publisher.truncate_log()
        else:
            notify_ready()
            stack.enter_context(on_stop(publisher._wake))
            publisher.run(poll)
        return {**publisher.state.as_dict(), "messages_public": publisher.next_number - 1}


def publisher_config(
    journal: Path,
    *,
    log: Path | None,
    snapshot_interval: float,
    requester_mib_per_s: int,
    segment_mib: int,
    **settings: Any,
) -> PublisherConfig:
    """Convert the command's options. Raises ConfigError and `NotAJournal`."""
    journal = journal.resolve()  # the public log is named after the journal, and "." has no name
    if settings["cluster"] is not None:
        settings |= member_settings(journal, settings)
    return PublisherConfig(
        journal=journal,
        log=log or journal.with_name(f"{journal.name}-public"),
        snapshot_interval_s=snapshot_interval,
        requester_bytes_per_s=requester_mib_per_s << 20,
        segment_bytes=segment_mib << 20,
        **settings,
    )


def companion_config(text: str, recorder: RecorderConfig) -> PublisherConfig:
    """Convert the value of `seriatim recorder --marketdata`. Raises `click.UsageError` and as `publisher_config`."""
    try:
        arguments = ["--aeron-dir", recorder.aeron_dir, *shlex.split(text), "--", str(recorder.journal)]
        context = command.make_context("marketdata", arguments)
    except (ValueError, click.UsageError) as error:
        message = error.format_message() if isinstance(error, click.UsageError) else str(error)
        raise click.BadParameter(message, param_hint="--marketdata") from None
    with context:
        for parameter in command.params:
            if parameter.name in PROCESS_OPTIONS and is_given(parameter.name):
                message = f"{parameter.opts[0]} applies to the whole process, not to the publisher alone"
                raise click.BadParameter(message, param_hint="--marketdata")
        options = {name: value for name, value in context.params.items() if name not in PROCESS_OPTIONS}
        options["back_pressure"] |= recorder.back_pressure
        return publisher_config(key=recorder.key, **options)


def member_settings(journal: Path, settings: dict[str, Any]) -> dict[str, Any]:
    """The settings that the cluster file adds for the journal's member. Raises ConfigError and `NotAJournal`."""
    file, cluster = settings["cluster"], load_cluster(settings["cluster"])
    with Meta(journal) as meta:
        if meta.cluster_id != cluster.cluster_id or not meta.is_member:
            raise ConfigError(f"the journal in {journal} does not belong to a member of the cluster in {file}")
        member = current_cluster(cluster, meta.node_id).member(meta.node_id)
    if member.market_channel is None or member.market_requests is None:
        raise ConfigError(f"{file} names no publisher for member {member.id}; {NO_PUBLISHER}")
    channel = local_channel(member.listen, member.market_channel, "control")
    requests = local_channel(member.listen, member.market_requests)
    return {
        "channels": tuple(dict.fromkeys((*settings["channels"], channel))),
        "requests": tuple(dict.fromkeys((*settings["requests"], requests))),
        "aeron_dir": settings["aeron_dir"] if is_given("aeron_dir") else member.aeron_dir or settings["aeron_dir"],
    }
