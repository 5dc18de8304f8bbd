"""`seriatim journal backup` and `seriatim journal truncate`."""

from dataclasses import asdict
from pathlib import Path

import click

from seriatim._common.log import Log
from seriatim.auth.keys import read_key
from seriatim.cluster.settings.store import SettingsStore
from seriatim.config import RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.journal import JournalDamaged
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.maintenance.salvage import salvage_copy
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.claims import readers
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.commands.journal.verify import listed_gaps
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.retention import retention_options
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress

log = Log("seriatim.journal")


@click.command("backup", short_help="Copy the journal, even while its node runs.")
@JOURNAL
@click.argument("target", metavar="COPY", type=NonEmptyPath(file_okay=False))
@option("--salvage", is_flag=True, help="Save every intact block of a damaged journal in a new directory.")
@json_option
def backup_command(folder: Path, target: Path, salvage: bool, as_json: bool) -> None:
    """Copy the journal in directory JOURNAL, with its snapshots, to directory COPY.

    A node may be writing JOURNAL. COPY is a normal journal. Repeating the command adds the new blocks, and keeps blocks
    that JOURNAL has since truncated. Each block is checked when it is read and again after it is written.

    A damaged journal is refused. With --salvage, every intact block is saved and the gaps are listed. COPY receives the
    newest contiguous range that a node can start from: one that begins at the first block or has a loadable snapshot.
    All other blocks go to COPY/set-aside, where `journal dump --salvage` reads them. A node on COPY does not have the
    orders that were acknowledged after its range.

    \b
    Examples:
      seriatim journal backup my-venue/journal my-copy
      seriatim journal state my-copy
    """
    from seriatim.sequencer.recovery import snapshot_store  # noqa: PLC0415 - loads the engine

    with progress("copying", None if salvage else journal_end(folder)) as advance_to:
        if salvage:
            snapshots = snapshot_store.loadable_snapshots(folder, log)
            saved = salvage_copy(folder, target, log, advance_to, snapshots=snapshots)
            result = {name: value for name, value in asdict(saved).items() if name != "gaps"}
            result |= {"set_aside": saved.set_aside and str(saved.set_aside)} | listed_gaps(saved.gaps, as_json)
        else:
            result = asdict(backup(folder, target, advance_to))
    if problem := snapshot_store.missing_snapshot_message(target, log):
        raise JournalDamaged(f"{problem}: let the recorder take a snapshot, and back up again")
    if (store := SettingsStore(folder)).folder.exists():
        result["keep_separately"] = str(store.folder)
    emit(result, as_json, f"{target}, {'a salvaged copy' if salvage else 'a copy'} of {folder}")
    if "keep_separately" in result and not as_json:
        print(f"The copy lacks the key to the cluster's credentials. Back up {store.folder} separately, as a secret.")


@click.command("truncate", short_help="Remove old segments that are no longer needed.")
@JOURNAL
@retention_options("journal", default="only what is needed")
@option(
    "--release",
    "released",
    multiple=True,
    metavar="READER",
    help="Stop retaining segments of the journal or its event logs for this retired reader. Repeatable.",
)
@KEY_FILE
@json_option
def truncate_command(
    folder: Path,
    *,
    keep_bytes: int | None,
    keep_ns: int | None,
    archive: Path | None,
    released: tuple[str, ...],
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Remove the oldest segments of JOURNAL that are no longer needed.

    The node may be running; `keep` in venue.toml does the same automatically. A segment is kept if it comes after the
    third newest snapshot, if a recorder, publisher or member has not read it yet, or if no event log holds it. The
    output gives the reason why no more could be removed.

    \b
    Examples:
      seriatim journal truncate my-venue/journal --keep 20
      seriatim journal truncate my-venue/journal --keep-days 30 \\
          --archive my-archive
      seriatim journal truncate my-venue/journal --release recorder-1a2b3c4d
    """
    from seriatim.recorder.truncation.truncate import truncate  # noqa: PLC0415 - nothing else here reads event logs

    policy = RetentionPolicy(0 if keep_bytes is None and keep_ns is None else keep_bytes, keep_ns, archive)
    if archive is not None and not archive.is_dir():
        policy.check(folder)
    if warning := policy.check_journal(folder):
        log.warning(warning)
    release_claims(folder, released)
    emit(asdict(truncate(folder, log, policy, key=read_key(key_file))), as_json, f"{folder}, truncated")


def release_claims(journal: Path, names: tuple[str, ...]) -> None:
    """Remove claims on a journal, or on the logs that its readers write. Raises ConfigError for an unknown name."""
    if not names:
        return
    claims = readers(journal)
    logs = [Path(claim.claimed.log) for claim in claims if claim.claimed.log]
    claims += [claim for folder in logs if folder.is_dir() for claim in readers(folder)]
    known = sorted({claim.name for claim in claims})
    if unknown := [name for name in names if name not in known]:
        raise ConfigError(f"no reader {unknown[0]!r} has a claim on {journal}; readers: {', '.join(known) or 'none'}")
    for claim in claims:
        if claim.name in names:
            claim.path.unlink()
