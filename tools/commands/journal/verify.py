"""`seriatim journal verify`: check a journal for damage, and against a seal."""

import sys
from pathlib import Path
from typing import Any

import click

from seriatim._common.log import Log
from seriatim.journal import JournalDamaged, NotAJournal, Report, verify
from seriatim.journal.format.layout import scan
from seriatim.journal.maintenance.inventory import Gap
from seriatim.tools.commands.journal.options import JOURNAL
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import FILE, option
from seriatim.tools.output import emit, progress


@click.command("verify", short_help="Check the journal for corruption, or against a seal.")
@JOURNAL
@option("--seal", type=FILE, help="Also prove that nothing has changed since `journal seal` wrote this file.")
@option("--public-key", type=FILE, help="With --seal: the signer's Ed25519 public key, in PEM.")
@option("--archive", type=NonEmptyPath(file_okay=False), help="With --seal: the archive of the truncated blocks.")
@option("--json", "as_json", is_flag=True, help="Print the report as JSON.")
def verify_command(
    *, folder: Path, seal: Path | None, public_key: Path | None, archive: Path | None, as_json: bool
) -> None:
    """Check every page, block, frame and snapshot of the journal in directory JOURNAL.

    The report lists each damaged block and file, and then the gaps: the blocks that `journal backup --salvage` cannot
    save. The exit code is 1 if there is a problem. A node may be writing the journal; the newest blocks, which are
    still in the write-ahead log, are then not checked. A truncated journal must have a snapshot.

    With --seal, every sealed block must be present and unchanged. The journal may have grown since, and may be a backup
    or another member's copy.

    \b
    Examples:
      seriatim journal verify my-venue/journal
      seriatim journal verify my-venue/journal --json
    """
    if (seal is None) != (public_key is None) or (archive is not None and seal is None):
        raise click.UsageError("--seal and --public-key require each other, and --archive requires both")
    sealed = {} if seal is None or public_key is None else _check_seal(folder, seal, public_key, archive)
    report = _check_journal(folder)
    result = {
        "whole": report.is_intact,
        "segments": len(report.segments),
        "blocks": report.blocks,
        "last_good_index": report.last_good_index,
        "problems": report.problems,
    }
    emit(result | listed_gaps(report.gaps, as_json) | sealed, as_json, f"{folder}")
    if not report.is_intact or sealed.get("seal_problems"):
        sys.exit(1)


def listed_gaps(gaps: list[Gap], as_json: bool) -> dict[str, list[Any]]:
    """Format the gaps as a result field. In JSON all bounds are inclusive, and null if they are unknown."""

    def fields(gap: Gap) -> dict[str, Any]:
        last_index, last_seq = (None if end is None else end - 1 for end in (gap.end_index, gap.end_seq))
        bounds = {"first_index": gap.first_index, "last_index": last_index}
        return bounds | {"first_seq": gap.first_seq, "last_seq": last_seq, "problem": str(gap)}

    if as_json:
        return {"gaps": list(map(fields, gaps))}
    return {"gap": list(map(str, gaps))} if gaps else {}


def _check_journal(folder: Path) -> Report:
    from seriatim.sequencer.recovery import snapshot_store  # noqa: PLC0415 - loads the engine

    segments = scan(folder).segments if folder.is_dir() else []
    with progress("verifying", max(segments, default=1)) as advance_to:
        report = verify(folder, on_segment=lambda segment: advance_to(segment.first_index))
    try:
        damaged = snapshot_store.damaged_snapshots(folder)
        missing = snapshot_store.missing_snapshot_message(folder, Log("seriatim.journal")) if report.is_intact else None
    except (JournalDamaged, NotAJournal):  # the report already lists the problem with `meta`
        return report
    report.problems.extend(filter(None, [missing, *damaged]))
    return report


def _check_seal(folder: Path, seal: Path, public_key: Path, archive: Path | None) -> dict[str, Any]:
    from seriatim.dataset.seal.check import check_statement  # noqa: PLC0415 - loads the engine
    from seriatim.dataset.seal.keys import read_public_key  # noqa: PLC0415
    from seriatim.dataset.seal.statement import read_seal  # noqa: PLC0415

    statement = read_seal(seal, read_public_key(public_key))
    if isinstance(statement, str):
        return {"seal_holds": False, "seal_problems": [statement]}
    with progress("comparing with the seal", statement.blocks.stop) as advance_to:
        try:
            problems = check_statement(folder, statement, archive, advance_to)
        except JournalDamaged as error:
            problems = [f"the journal cannot be compared with the seal: {error.detail}"]
    return {
        "seal_holds": not problems,
        "sealed_at": statement.sealed_at,
        "first_sealed_seq": statement.seqs.start,
        "last_sealed_seq": statement.seqs.stop - 1,
        "merkle_root": statement.root,
        "seal_problems": problems,
    }
