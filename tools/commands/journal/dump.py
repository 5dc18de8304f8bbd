"""`seriatim journal dump`: print a journal's messages."""

import os
import stat
import sys
from contextlib import nullcontext
from pathlib import Path

import click

from seriatim.auth.keys import read_key
from seriatim.dataset.times import Moment
from seriatim.errors import ConfigError
from seriatim.journal import JournalDamaged, JournalReader
from seriatim.tools.commands.journal.dump_lines import LINE_HEADER, JsonLines, text_lines
from seriatim.tools.commands.journal.dump_source import DumpRange, intact, salvaged, seq_after_damage
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import range_options
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress

DUMPED_BY_DEFAULT = 50
"""Number of messages that a text dump shows without --count."""


@click.command("dump", short_help="Print the messages, one per line.")
@JOURNAL
@option("--from-seq", type=Integer(1), show_default="the oldest", help="First seq to print.")
@range_options
@option("--count", type=Integer(0), help=f"Maximum number of messages. [default: {DUMPED_BY_DEFAULT}; all with --json]")
@option("--raw", is_flag=True, help="Show the bytes of each message in hexadecimal instead of its fields.")
@option(
    "--events",
    is_flag=True,
    help="Print each command's events below it. This replays the journal, from its oldest snapshot if it is truncated.",
)
@option("--ticks", is_flag=True, help="Include Tick messages, which only record the passing of time.")
@option("--salvage", is_flag=True, help="If blocks are missing, print the remaining ones and report the gaps.")
@KEY_FILE
@option("--json", "as_json", is_flag=True, help="Print JSON lines, including Tick messages.")
def dump_command(
    *,
    folder: Path,
    from_seq: int | None,
    since: Moment | None,
    until: Moment | None,
    count: int | None,
    raw: bool,
    events: bool,
    ticks: bool,
    salvage: bool,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Print the messages of the journal in directory JOURNAL, one per line, up to where it ends now.

    Tick messages, which advance the time, are omitted, except the first message and, with --events, those that caused
    an event such as a scheduled phase change. --ticks and --json include all of them.

    Fields are decoded with the schema stored in the journal, so any version can be read. An order from a gateway also
    has its client_order_id as text. The payload of a Publish is in hexadecimal, or without --json in quotes if it is
    printable text. Rejected and repeated ones are included; `seriatim subscribe` prints only those that were delivered.
    A Publish without a topic may carry a service's record, which is decoded. Of a snapshot, only the size is shown.

    At a damaged or missing block, the dump ends with exit code 1 and names the --from-seq that continues after it.
    Without --salvage, it also exits with 1 if a journal file outside the requested range is missing or cut short.

    \b
    Examples:
      seriatim journal dump my-venue/journal
      seriatim journal dump my-venue/journal --from-seq 1000 --count 5
      seriatim journal dump my-venue/journal --since 10:15 --until 10:16 --events
      seriatim journal dump my-venue/journal --json | grep NewOrder
    """
    if salvage and events:
        raise click.UsageError("--events needs a complete journal: make one with `seriatim journal backup --salvage`")
    if from_seq is not None and since is not None:
        raise click.UsageError("--from-seq and --since both name the start; give only one")
    since, key = from_seq or since, read_key(key_file)
    limit = DUMPED_BY_DEFAULT if count is None and not as_json else count
    with salvaged(folder, since, until) if salvage else intact(folder, since, until, key, events=events) as selected:
        seqs = selected.seqs
        lines = JsonLines(folder, seqs, limit, ticks=ticks or as_json, raw=raw)
        try:
            print_lines(lines, selected, as_json=as_json)
        except JournalDamaged:
            report_restart(folder, lines.last_seq, seqs.start, events=events)
            raise
    if not salvage:
        with JournalReader(folder) as reader:
            reader.check_complete()  # even if the gap is outside the range
    if not lines.last_seq and selected.end_seq is not None:
        check_seq_exists(folder, from_seq or 1, selected.end_seq)
    elif count is None and lines.is_full and lines.last_seq + 1 < seqs.stop:
        position = f"seq {lines.last_seq}" + ("" if selected.end_seq is None else f" of {selected.end_seq}")
        hint = f"continue with --from-seq {lines.last_seq + 1}, or raise --count"
        click.echo(f"stopped after {DUMPED_BY_DEFAULT} messages, at {position}: {hint}", err=True)


def print_lines(lines: JsonLines, selected: DumpRange, *, as_json: bool) -> None:
    """Print the messages. The progress bar is shown only when dumping to a file: in a pipe, it would overwrite the
    next program's output.
    """
    seqs, header = selected.seqs, f"{LINE_HEADER}\n"
    has_bar = selected.end_seq is not None and is_output_a_file()
    with progress("dumping", seqs.stop - seqs.start) if has_bar else nullcontext(lambda _: None) as advance_to:
        try:
            for text in filter(None, lines.of(selected.runs, selected.replica)):
                sys.stdout.write(text if as_json else header + text_lines(text))
                header = ""
                advance_to(lines.last_seq - seqs.start)
        finally:
            sys.stdout.flush()


def is_output_a_file() -> bool:
    """True if standard output is redirected to a regular file."""
    try:
        return stat.S_ISREG(os.fstat(sys.stdout.fileno()).st_mode)
    except OSError:
        return False


def report_restart(folder: Path, printed_seq: int, first_seq: int, *, events: bool) -> None:
    """Report on standard error how to continue after the damage that has ended a dump."""
    position = f"stopped at damage after seq {printed_seq}" if printed_seq else "stopped at damage"
    if (seq := seq_after_damage(folder, printed_seq or first_seq)) is None:
        click.echo(f"{position}: no later message is readable", err=True)
    else:
        click.echo(f"{position}: continue with --from-seq {seq}{', without --events' * events}", err=True)


def check_seq_exists(folder: Path, seq: int, last_seq: int) -> None:
    """Raise ConfigError if the journal has no message `seq`. An empty journal is reported but is not an error."""
    if seq > max(last_seq, 1):
        raise ConfigError(f"there is no seq {seq} in {folder}: its log ends with seq {last_seq}")
    if not last_seq:
        click.echo(f"there are no messages in {folder} yet", err=True)
