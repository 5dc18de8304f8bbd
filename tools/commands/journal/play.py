"""`seriatim journal play`: a journal's orders, sent to a live venue."""

import math
from pathlib import Path
from typing import Any

import click

from seriatim.auth.keys import read_key
from seriatim.config import IPC
from seriatim.dataset.times import Moment
from seriatim.errors import ConfigError, LogonRefused
from seriatim.schemas import RefusalReason
from seriatim.tools.commands.journal.options import JOURNAL
from seriatim.tools.options.moments import range_options
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import FILE, client_options, driver_option, is_given, json_option, option
from seriatim.tools.output import emit, progress
from seriatim.venue.runtime.signals import Terminated


class Speed(Number):
    """A factor, or `max`."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        if value in ("max", math.inf):
            return math.inf
        return super().convert(value.removesuffix("x") if isinstance(value, str) else value, param, ctx)


@click.command("play", short_help="Send the journal's orders to a live venue.")
@JOURNAL
@option(
    "--speed",
    type=Speed(0.001, 1e9),
    default=1,
    metavar="FACTOR",
    help="Multiple of the original pace, or `max` for no pauses.",
)
@range_options
@option("--symbol", "symbols", multiple=True, metavar="SYMBOL", help="Play only this instrument. Repeatable.")
@option("--session", "name", default="play", metavar="NAME", help="Name of the session that sends the orders.")
@driver_option("Directory of the node's media driver")
@option("--ingress", metavar="CHANNEL", default=IPC, help="The node's Aeron ingress channel.")
@client_options
@option("--journal-key-file", type=FILE, help="Operator's key of JOURNAL, if it has skipped commands.")
@json_option
def play_command(
    folder: Path,
    *,
    speed: float,
    since: Moment | None,
    until: Moment | None,
    symbols: tuple[str, ...],
    name: str,
    cluster_file: Path | None,
    key_file: Path | None,
    journal_key_file: Path | None,
    as_json: bool,
    **connection: str,
) -> None:
    """Send the orders of the journal in directory JOURNAL to a running venue, so that a strategy can trade against
    them. On a cluster's host, the default is that cluster, with the operator's key.

    Instruments are matched by symbol, and defined if the venue lacks them. One session sends all orders, and first
    cancels those that an earlier run has left. With --since, the book of that moment is set up first. At the end the
    last orders stay in the book; Ctrl-C cancels them.

    \b
    Examples:
      seriatim journal play aapl --speed 10
      seriatim journal play aapl --since '10:15 New York' --until 10:20
      seriatim journal play day --symbol MSFT --speed max --json
    """
    from seriatim.client import Client  # noqa: PLC0415 - loads NumPy and the engine
    from seriatim.cluster.clients import venue_config  # noqa: PLC0415
    from seriatim.dataset.playing.playback import Playback  # noqa: PLC0415
    from seriatim.dataset.source import JournalRange  # noqa: PLC0415
    from seriatim.tools.options.cluster_access import local_logon  # noqa: PLC0415

    if cluster_file is not None and connection["ingress"] != IPC:
        raise click.UsageError("--cluster names the members; omit --ingress")
    if cluster_file is None and not is_given("ingress"):
        cluster_file, key_file = local_logon(connection["aeron_dir"], key_file, connection["user"])
    if not name:
        raise click.UsageError("--session must not be empty")
    source = JournalRange(folder, since, until, key=read_key(journal_key_file))
    if source.last_seq < source.first_seq:
        raise ConfigError(f"there is no command in this range of {folder}, so there is nothing to play")
    client = Client(venue_config(cluster_file, key=read_key(key_file), **connection), name=name, yields=True)
    playback = None
    try:
        with progress("playing", 1) as advance_to:
            prepared = Playback(source, client, speed, symbols, advance_to)
            with client:
                playback = prepared
                playback.run()
    except LogonRefused as error:
        if error.reason != RefusalReason.SESSION_IN_USE:
            raise
        raise ConfigError(f"another program is using the session {name!r}: stop it, or add --session NAME") from None
    except (KeyboardInterrupt, Terminated):
        if playback is not None:
            emit(playback.result(), as_json, f"{folder}, interrupted")
        raise
    emit(playback.result(), as_json, f"{folder}, played")
