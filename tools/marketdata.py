"""`seriatim marketdata`: publish a journal's public market data feed."""

from contextlib import ExitStack
from pathlib import Path

import click

from seriatim.auth.keys import read_key
from seriatim.config import IPC
from seriatim.journal.storage.bounds import journal_end
from seriatim.marketdata import Publisher, PublisherConfig
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import driver_option
from seriatim.tools.output import emit, progress
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.runtime.parent import parent_options, parent_watch
from seriatim.tools.runtime.signals import stop_signals
from seriatim.tools.runtime.systemd import notify_ready


@click.command("marketdata")
@click.argument("journal", type=NonEmptyPath(file_okay=False))
@click.option(
    "--log",
    type=NonEmptyPath(file_okay=False),
    show_default="JOURNAL-public",
    help="Directory of the public log: the feed's history, kept for retransmissions. Created if missing.",
)
@driver_option("Media driver directory; the driver may start later or restart")
@click.option(
    "--channel",
    "channels",
    multiple=True,
    default=[IPC],
    show_default=True,
    metavar="CHANNEL",
    help="Aeron channel to publish on. Repeatable.",
)
@click.option(
    "--requests",
    multiple=True,
    default=[IPC],
    show_default=True,
    metavar="CHANNEL",
    help="Aeron channel for retransmission requests. Repeatable.",
)
@click.option(
    "--snapshot-interval",
    type=Number(0.01, 86_400),
    default=1.0,
    show_default=True,
    metavar="SECONDS",
    help="Time between the starts of two snapshot cycles.",
)
@click.option(
    "--key-file",
    type=NonEmptyPath(exists=True, dir_okay=False),
    help="Operator's key, to authenticate `journal skip` overrides. Receivers need none.",
)
@click.option(
    "--listen-beyond-loopback",
    is_flag=True,
    help="Allow channels that other machines can reach. The feed and its requests are not authenticated.",
)
@click.option(
    "--requester-mib-per-s",
    type=Integer(1),
    default=16,
    show_default=True,
    help="Retransmission rate limit per requester, in MiB/s.",
)
@click.option(
    "--segment-mib", type=Integer(1, 65_536), default=256, show_default=True, help="Public log segment size, in MiB."
)
@click.option("--low-latency", is_flag=True, help="Busy-spin when idle: lowest latency, but uses a whole core.")
@click.option("--once", is_flag=True, help="Build or repair the public log and exit without publishing.")
@parent_options
@click.option("--json", "as_json", is_flag=True, help="Print logs and the final state as JSON lines.")
def command(
    journal: Path,
    *,
    log: Path | None,
    aeron_dir: str,
    channels: tuple[str, ...],
    requests: tuple[str, ...],
    snapshot_interval: float,
    key_file: Path | None,
    listen_beyond_loopback: bool,
    requester_mib_per_s: int,
    segment_mib: int,
    low_latency: bool,
    once: bool,
    with_parent: bool,
    parent_pid: int | None,
    as_json: bool,
) -> None:
    """Publish the market data feed of the journal in directory JOURNAL.

    A replica of the matching engine follows the journal. The feed carries individual orders (L3), price levels (L2),
    trades and statistics. It never reveals who owns an order.

    Only data that is on the node's disk is published, in either durability mode. Message numbers are stable across
    restarts.

    \b
    Examples:
      seriatim marketdata my-journal
      seriatim marketdata my-journal --listen-beyond-loopback \\
        --channel 'aeron:udp?endpoint=224.20.30.41:9303|interface=127.0.0.1'
      seriatim marketdata my-journal --json \\
        --channel 'aeron:udp?control=127.0.0.1:9303|control-mode=dynamic' \\
        --requests 'aeron:udp?endpoint=127.0.0.1:9304'
    """
    parent_exited = parent_watch(with_parent, parent_pid)
    set_up_logs(as_json)
    journal = journal.resolve()  # "." has no name from which to derive the public log's
    config = PublisherConfig(
        journal=journal,
        log=log or journal.with_name(f"{journal.name}-public"),
        aeron_dir=aeron_dir,
        channels=channels,
        requests=requests,
        snapshot_interval_s=snapshot_interval,
        key=read_key(key_file),
        listen_beyond_loopback=listen_beyond_loopback,
        requester_bytes_per_s=requester_mib_per_s << 20,
        segment_bytes=segment_mib << 20,
        low_latency=low_latency,
    )
    with stop_signals() as stopped:
        end_seq = journal_end(config.journal)

        def should_stop() -> bool:
            return stopped.is_set() or parent_exited()

        with ExitStack() as stack:
            with progress("catching up", end_seq) as advance_to:
                publisher = stack.enter_context(Publisher(config, on_progress=advance_to, stopped=should_stop))
                publisher.catch_up(should_stop)
            if not once:
                notify_ready()
                publisher.run(should_stop)
            result = {**publisher.state.as_dict(), "messages_public": publisher.next_number - 1}
    emit(result, as_json, "publisher state")
