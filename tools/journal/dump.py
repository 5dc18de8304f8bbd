"""`seriatim journal dump`: print a journal's messages."""

from pathlib import Path

import click

from seriatim.auth.keys import read_key
from seriatim.errors import ConfigError
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.storage.bounds import journal_start
from seriatim.tools.journal.decode import command_decoder, command_writer, hexadecimal_json, is_tick
from seriatim.tools.journal.inspect import LINE_HEADER, dump_messages, journal_info, message_json, message_line
from seriatim.tools.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import batched_lines

DUMPED_BY_DEFAULT = 50
"""Number of messages that a text dump shows without --count."""


@click.command("dump", short_help="Print the messages, one per line.")
@JOURNAL
@option("--from-seq", type=Integer(1), show_default="the oldest", help="First seq to print.")
@option("--count", type=Integer(0), help=f"Maximum number of messages. [default: {DUMPED_BY_DEFAULT}; all with --json]")
@option("--raw", is_flag=True, help="Show the bytes of each message in hexadecimal instead of its fields.")
@option(
    "--events",
    is_flag=True,
    help="Print each command's events below it. This replays the journal, a truncated one from its oldest snapshot.",
)
@option("--ticks", is_flag=True, help="Include Tick messages, which only record the passing of time.")
@option("--salvage", is_flag=True, help="If blocks are missing, print the remaining ones and report the gaps.")
@KEY_FILE
@option("--json", "as_json", is_flag=True, help="Print JSON lines, including Tick messages.")
def dump_command(
    *,
    folder: Path,
    from_seq: int | None,
    count: int | None,
    raw: bool,
    events: bool,
    ticks: bool,
    salvage: bool,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Print the messages of the journal in directory JOURNAL, one per line.

    Tick messages, which advance the time, are omitted, except one at --from-seq and, with --events, those that caused
    an event such as a scheduled phase change. --ticks and --json include all of them.

    Fields are decoded with the schema stored in the journal, so any version can be read. The exit code is 1 if
    --from-seq does not exist, or if blocks are missing and --salvage is not given.

    \b
    Examples:
      seriatim journal dump my-journal
      seriatim journal dump my-journal --from-seq 1000 --count 5
      seriatim journal dump my-journal --json | grep NewOrder
      seriatim journal dump my-journal --events
    """
    from seriatim.tools.journal.events import EventLookup, event_json, event_line  # noqa: PLC0415 - loads the engine

    context = click.get_current_context()
    if salvage and events:
        raise click.UsageError("--events needs a complete journal: make one with `seriatim journal backup --salvage`")
    lookup = context.with_resource(EventLookup(folder, from_seq, read_key(key_file))) if events else None
    from_seq = lookup.from_seq if lookup is not None else from_seq or (1 if salvage else journal_start(folder))
    if as_json:
        decode, format_message, format_event = (
            hexadecimal_json if raw else command_writer(folder),
            message_json,
            event_json,
        )
    else:
        decode, format_message, format_event = None if raw else command_decoder(folder), message_line, event_line

    def is_wanted(seq: int, frame: memoryview) -> bool:
        includes_ticks = as_json or ticks or seq == from_seq
        return includes_ticks or not is_tick(frame) or (lookup is not None and lookup.has_events(seq))

    limit = DUMPED_BY_DEFAULT if count is None and not as_json else count
    messages = dump_messages(
        folder, from_seq=from_seq, count=limit, decode=decode, is_wanted=is_wanted, salvage=salvage
    )
    message, shown = None, 0
    with batched_lines() as put:
        for message in messages:
            shown += 1
            if not as_json and shown == 1:
                put(LINE_HEADER)
            put(format_message(message))
            for event in lookup.events_of(message.seq) if lookup is not None else ():
                put(format_event(message.seq, event))
    if not salvage:
        check_complete(folder)  # even if the gap is outside the requested range
    if message is None:
        check_seq_exists(folder, from_seq)
    elif count is None and shown == limit:
        report_truncated_output(folder, message.seq, salvage=salvage)


def check_seq_exists(folder: Path, seq: int) -> None:
    """Raise ConfigError if the journal has no message `seq`. An empty journal is reported but is not an error."""
    last_seq = journal_info(folder).last_seq
    if seq > max(last_seq, 1):
        raise ConfigError(f"there is no seq {seq} in {folder}: its log ends with seq {last_seq}")
    if not last_seq:
        click.echo(f"there is no message in {folder} yet", err=True)


def report_truncated_output(folder: Path, seq: int, *, salvage: bool) -> None:
    """Report on standard error that more messages follow, and how to see them."""
    last_seq = None if salvage else journal_info(folder).last_seq  # unknown for a damaged journal
    if last_seq is None or seq < last_seq:
        hint = f"continue with --from-seq {seq + 1}, or raise --count"
        position = f"seq {seq}" if last_seq is None else f"seq {seq} of {last_seq}"
        click.echo(f"stopped after {DUMPED_BY_DEFAULT} messages, at {position}: {hint}", err=True)
