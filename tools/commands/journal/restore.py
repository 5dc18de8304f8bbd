"""`seriatim journal restore`: replaces a journal with a checked copy of its backup, or of its own beginning."""

import os
import tempfile
from collections.abc import Callable
from contextlib import nullcontext, suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path

import click

from seriatim._common.log import Log, only_problems
from seriatim.auth.keys import read_key
from seriatim.config import RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.journal import HistoryTruncated, JournalError, JournalFull, JournalReader
from seriatim.journal.format.layout import LOG_META_NAME, META_NAME, REPLACED_NAME, scan
from seriatim.journal.maintenance.backup import NO_END, backup
from seriatim.journal.maintenance.comparison import compare
from seriatim.journal.maintenance.staging import Staging
from seriatim.journal.storage.bounds import journal_end, journal_start, last_stamp
from seriatim.journal.storage.claims import readers, replace_service_claims
from seriatim.journal.storage.lock import check_unlocked
from seriatim.journal.storage.meta import Meta
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.retention import keep_option
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress

log = Log("seriatim.journal")


@dataclass(frozen=True, slots=True)
class RestoreResult:
    """The end of the restored journal, and the location and end of the one that it replaces."""

    seq: int
    time_ns: int
    live_orders: int
    trading_instruments: int
    """The number of instruments that are not halted."""
    halted_instruments: int
    warnings: list[str]
    replaced: str | None = None
    """The directory to which the previous journal was moved."""
    replaced_seq: int | None = None
    """The last seq of the previous journal, if it can be read."""


@click.command("restore", short_help="Replace a journal with its backup.")
@click.argument("source", metavar="COPY", type=NonEmptyPath(file_okay=False))
@JOURNAL
@keep_option(
    "Restore only this many GiB from the end of the backup, and what its services and last two snapshots need."
)
@option(
    "--before",
    "before_seq",
    type=Integer(2),
    metavar="SEQ",
    help="Discard this seq and all later ones, such as those from a time jump on. COPY may then be JOURNAL itself.",
)
@option(
    "--halt", is_flag=True, help="Open the venue with every instrument halted, before any order or overdue auction."
)
@KEY_FILE
@json_option
def restore_command(
    source: Path,
    folder: Path,
    *,
    keep_bytes: int | None,
    before_seq: int | None,
    halt: bool,
    key_file: Path | None,
    as_json: bool,
) -> None:
    """Restore the backup in directory COPY to directory JOURNAL, and print the last seq and time that it holds.

    Stop the venue first. Everything after the backup's end is lost, so restore only if no node can start on JOURNAL,
    or to undo a time jump that `journal info` shows. An existing JOURNAL is kept as JOURNAL.replaced-1, or on a mount
    point as JOURNAL/replaced-1. COPY is not changed. The venue continues in a new generation: it never reuses an id,
    and clients that are ahead of the backup are notified. Without --halt it trades as soon as it starts.

    \b
    Examples:
      seriatim journal restore my-copy my-venue/journal
      seriatim journal restore my-copy my-venue/journal --halt
      seriatim journal restore my-archive my-venue/journal --keep 20
      seriatim journal restore my-venue/journal my-venue/journal --before 4711
    """
    from seriatim.sequencer.recovery.generation import trading_notice  # noqa: PLC0415 - loads the engine

    with progress("copying", before_seq or journal_end(source)) as advance_to:
        key = read_key(key_file)
        result = restore(source, folder, key, advance_to, keep_bytes=keep_bytes, before_seq=before_seq, halt=halt)
    fields = {name: value for name, value in asdict(result).items() if as_json or name != "warnings"}
    emit(fields, as_json, f"{folder}, restored from {source}")
    if not as_json:
        for warning in result.warnings:
            print(f"Warning: {warning}.")
        advice = " To open it halted, restore with --halt." if result.trading_instruments else ""
        print(f"Once started, {trading_notice(result.trading_instruments, result.halted_instruments)}.{advice}")


def restore(
    source: Path,
    folder: Path,
    key: bytes = b"",
    on_progress: Callable[[int], None] = lambda _: None,
    *,
    keep_bytes: int | None = None,
    before_seq: int | None = None,
    halt: bool = False,
) -> RestoreResult:
    """Copy the backup to the disk of `folder`, replay the copy as a node would, and only then put it in place.

    Raises `ConfigError`, `JournalError`, or any error of a node's recovery, and then leaves `folder` unchanged.
    """
    folder = folder.resolve()
    staging = Staging(folder, f"{folder.name}.restoring")
    _check_separate(source.resolve(), staging, may_be_same=before_seq is not None)
    staging.undo_interrupted()
    _check_replaceable(source, staging)
    end_index = NO_END if before_seq is None else _first_discarded_block(source, before_seq)
    with staging.open() as staged:
        _copy(source, staged, _first_kept_block(source, key, keep_bytes, end_index), end_index, on_progress)
        result = _replay(staging, key, cut_from=None if before_seq is None else source)
        comparison = compare(staged, folder)
        if halt:
            _halt(staged, key)
            halted = result.trading_instruments + result.halted_instruments
            result = replace(result, trading_instruments=0, halted_instruments=halted)
        _copy_ownership(staging)
        _check_replaceable(source, staging)  # a node may have been started meanwhile
        replaced = staging.install()
    if comparison.has_diverged:
        log.warning(
            "the backup holds commands that an earlier restore has undone. Clients that have continued since may not "
            "notice: have each reload its orders and positions"
        )
    return replace(result, replaced=str(replaced), replaced_seq=comparison.last_seq) if replaced else result


def _replay(staging: Staging, key: bytes, cut_from: Path | None) -> RestoreResult:
    """Describe the staged journal, and claim what its services need. If it is `cut_from` a longer one, it skips that
    one's generations.
    """
    from seriatim.cluster.settings import inherited  # noqa: PLC0415 - loads the engine
    from seriatim.engine.funds import read_funds  # noqa: PLC0415
    from seriatim.recorder.service_table import ServiceTable  # noqa: PLC0415
    from seriatim.recorder.truncation.service_claims import journal_claims, needed_seqs  # noqa: PLC0415
    from seriatim.sequencer.recovery.generation import skip_discarded_generations, trading_counts  # noqa: PLC0415
    from seriatim.sequencer.recovery.replay import remaining_blocks, replay  # noqa: PLC0415
    from seriatim.sequencer.recovery.snapshot_store import restore_replica  # noqa: PLC0415

    with JournalReader(staging.path) as reader, restore_replica(reader, key, log) as replica:
        replay(remaining_blocks(reader), replica)
        state, counts = replica.state, trading_counts(replica.linked_listings())
        missing_key = inherited.missing_key_warning(staging.folder, inherited.sealed_settings(replica))
        has_funds = bool(read_funds(replica.write_funds(owner="")).assets)
        needs = needed_seqs(ServiceTable.of(*replica.release().services()))
        if cut_from is not None and (last := last_stamp(cut_from)) is not None:
            skip_discarded_generations(reader.meta, replica, last.epoch, last.time_ns)
    replace_service_claims(staging.path, journal_claims(staging.path, needs))
    warnings = [inherited.lost_revocations_warning(state.seq), *filter(None, [missing_key])]
    if has_funds:
        warnings.append(
            f"deposits, withdrawals and transfers after seq {state.seq} are lost: before any new one or any trade, "
            'follow "After a restore" in the guide "A funded market"'
        )
    return RestoreResult(state.seq, state.time_ns, state.live_orders, *counts, warnings)


def _halt(staged: Path, key: bytes) -> None:
    from seriatim.cluster.admin.generation import open_generation  # noqa: PLC0415 - loads the engine

    with tempfile.TemporaryDirectory(prefix="seriatim-restore-") as scratch, only_problems():
        open_generation(staged, key, Path(scratch, "aeron"), halt=True)


def _first_discarded_block(source: Path, seq: int) -> int:
    """The index of the block that begins with `seq`. Raises `ConfigError` and `JournalError`."""
    with JournalReader(source) as reader:
        first_index = reader.first_index
        truncated = HistoryTruncated(
            f"{source} is truncated too far to replay it up to seq {seq}; restore its archive or a backup", first_index
        )
        if seq <= journal_start(source):
            raise truncated
        reader.seek_seq(seq - 1)
        last_kept = next((block for block in reader if block.next_seq >= seq), None)
        if last_kept is None:
            raise ConfigError(f"{source} ends with seq {journal_end(source)}; restore a copy that reaches {seq - 1}")
        if last_kept.next_seq != seq:
            raise ConfigError(
                f"seq {seq} is inside a block, which cannot be split; use --before {last_kept.first_seq} or "
                f"--before {last_kept.next_seq}"
            )
        if first_index > 1 and not any(index <= last_kept.index for index in scan(source).snapshots):
            raise truncated
        return last_kept.index + 1


def _first_kept_block(source: Path, key: bytes, keep_bytes: int | None, end_index: int) -> int:
    from seriatim.recorder.service_lookup import journal_table  # noqa: PLC0415 - loads the engine
    from seriatim.recorder.truncation.service_claims import journal_claims, needed_seqs  # noqa: PLC0415
    from seriatim.recorder.truncation.truncate import first_index_kept  # noqa: PLC0415

    if keep_bytes is None:
        return 1
    claims = journal_claims(source, needed_seqs(journal_table(source, key, end_index - 1)))
    return first_index_kept(source, RetentionPolicy(keep_bytes), end_index, claims.values())


def _copy(source: Path, staged: Path, first_index: int, end_index: int, on_progress: Callable[[int], None]) -> None:
    try:
        backup(source, staged, on_progress, first_index=first_index, end_index=end_index)
    except JournalFull as error:
        raise JournalFull(
            f"no space in {staged.parent} for a copy of {source}: free some, or restore less of it with --keep"
        ) from error


def _check_separate(source: Path, staging: Staging, *, may_be_same: bool) -> None:
    folder, staged = staging.folder, staging.path
    would_move = source.is_relative_to(folder) and not staging.is_inside
    if (would_move or folder.is_relative_to(source)) and not (may_be_same and source == folder):
        raise ConfigError(f"{source} and {folder} must be separate directories; specify the backup, then the journal")
    if staged.exists():  # left by a restore that was killed
        if source.is_relative_to(staged) or scan(staged).foreign:
            raise ConfigError(f"a restore needs the name {staged} for its copy; rename that directory")
        check_unlocked(staged)


def _check_replaceable(source: Path, staging: Staging) -> None:
    folder = staging.folder
    with Meta(source) as meta:
        journal_id = meta.cluster_id
    check_unlocked(source)
    if not folder.exists():
        return
    if not folder.is_dir():
        raise ConfigError(f"{folder} is not a directory; specify the journal's directory, or a new one")
    check_unlocked(folder)
    if running := [reader.claimed.who for reader in readers(folder) if reader.is_alive]:
        raise ConfigError(f"{folder} is in use; first stop its {' and '.join(running)}")
    contents = scan(folder)
    foreign = [path for path in contents.foreign if path != staging.path and not path.match(f"{REPLACED_NAME}-*")]
    if (folder / LOG_META_NAME).exists() or (foreign and not (contents.has_meta or contents.segments)):
        raise ConfigError(f"{folder} holds other files, not a journal; specify the journal's directory, or a new one")
    try:
        meta = Meta(folder)
    except JournalError:
        return  # a lost or damaged `meta` is a reason to restore
    with meta:
        if meta.is_member or meta.is_standby:
            raise ConfigError(
                f"{folder} is the journal of a cluster member or standby, which no backup can replace. Use `seriatim "
                "cluster join`, or `recover` without a majority; only if both fail, move its files away, and repeat"
            )
        if meta.cluster_id != journal_id:
            raise ConfigError(f"{source} is a backup of another journal, not of {folder}; move {folder} away first")


def _copy_ownership(staging: Staging) -> None:
    """Keep the journal's owner and group, even if root restores it. The root of a volume may have others."""
    meta = staging.folder / META_NAME
    model = meta if staging.is_inside and meta.exists() else staging.folder
    if model.exists():
        status = model.stat()
        with suppress(PermissionError) if staging.is_inside else nullcontext():
            for path in (staging.path, *staging.path.iterdir()):
                os.chown(path, status.st_uid if os.geteuid() == 0 else -1, status.st_gid)
