"""`seriatim journal backup` and `seriatim journal truncate`."""

from dataclasses import asdict
from pathlib import Path

import click

from seriatim._common.log import Log
from seriatim.auth.keys import read_key
from seriatim.errors import ConfigError
from seriatim.journal.maintenance.backup import backup, salvage_copy
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.claims import readers
from seriatim.tools.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.param_types import NonEmptyPath, Number
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress

log = Log("seriatim.journal")


@click.command("backup", short_help="Copy the journal, even while its node runs.")
@JOURNAL
@click.argument("target", metavar="COPY", type=NonEmptyPath(file_okay=False))
@option("--salvage", is_flag=True, help="Build a usable journal in a new directory from a damaged one.")
@json_option
def backup_command(folder: Path, target: Path, salvage: bool, as_json: bool) -> None:
    """Copy the journal in directory JOURNAL, with its snapshots, to directory COPY.

    A node may be writing JOURNAL. COPY is a normal journal. Repeating the command adds the new blocks, and keeps blocks
    that JOURNAL has since truncated. Each block is checked when it is read and again after it is written.

    A journal with missing blocks is refused. With --salvage, COPY receives the newest contiguous range that a node can
    start from: one that begins at the first block or has a loadable snapshot. Orders acknowledged after that range are
    lost.

    \b
    Examples:
      seriatim journal backup my-journal my-copy
      seriatim journal state my-copy
    """
    from seriatim.sequencer.recovery.snapshot_store import loadable_snapshots  # noqa: PLC0415 - loads the engine

    with progress("copying", None if salvage else journal_end(folder)) as advance_to:
        if salvage:
            copied = salvage_copy(folder, target, log, advance_to, snapshots=loadable_snapshots(folder, log))
        else:
            copied = backup(folder, target, advance_to)
    emit(asdict(copied), as_json, f"{target}, {'a salvaged copy' if salvage else 'a copy'} of {folder}")


@click.command("truncate", short_help="Remove old segments that are no longer needed.")
@JOURNAL
@option("--keep", "keep_gib", type=Number(0), default=0, metavar="GIB", help="Keep at least this many GiB.")
@option(
    "--archive", type=NonEmptyPath(file_okay=False), metavar="DIR", help="Back segments up here before removing them."
)
@option(
    "--release",
    "released",
    multiple=True,
    metavar="READER",
    help="Stop retaining segments for this retired reader. Repeatable.",
)
@KEY_FILE
@json_option
def truncate_command(
    folder: Path,
    *,
    keep_gib: float,
    archive: Path | None,
    released: tuple[str, ...],
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Remove the oldest segments of JOURNAL that are no longer needed.

    The node may be running; `seriatim node --keep` does the same automatically. A segment is kept if it comes after the
    oldest snapshot, if a recorder, publisher or sink has not read it yet, or if no event log holds it. The output gives
    the reason why no more could be removed.

    \b
    Examples:
      seriatim journal truncate my-journal --keep 20
      seriatim journal truncate my-journal --archive my-archive
      seriatim journal truncate my-journal --release recorder-1a2b3c4d
    """
    from seriatim.recorder.truncation.truncate import truncate  # noqa: PLC0415 - nothing else here reads event logs

    readers_by_name = {reader.name: reader for reader in readers(folder)}
    for name in released:
        if name not in readers_by_name:
            raise ConfigError(
                f"no reader {name!r} has a claim on {folder}; readers: {', '.join(readers_by_name) or 'none'}"
            )
        readers_by_name[name].path.unlink()
    key = read_key(key_file)
    result = truncate(folder, log, keep_bytes=int(keep_gib * (1 << 30)), key=key, archive=archive)
    emit(asdict(result), as_json, f"{folder}, truncated")
