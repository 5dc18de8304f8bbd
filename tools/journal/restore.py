"""`seriatim journal restore`: replaces a journal with a checked copy of its backup, or of its own beginning."""

import itertools
import os
import shutil
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path

import click

from seriatim._common.log import Log
from seriatim.auth.keys import read_key
from seriatim.config import RetentionPolicy
from seriatim.errors import ConfigError
from seriatim.journal import HistoryTruncated, JournalError, JournalFull, JournalReader
from seriatim.journal.format.layout import LOG_META_NAME, scan, sync_parent
from seriatim.journal.maintenance.backup import NO_END, backup
from seriatim.journal.maintenance.comparison import Comparison, compare
from seriatim.journal.member import check_not_member
from seriatim.journal.storage.bounds import journal_end, journal_start, last_stamp
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.lock import check_unlocked
from seriatim.journal.storage.meta import Meta
from seriatim.journal.system.permissions import make_folder
from seriatim.tools.journal.options import JOURNAL, KEY_FILE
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
    replaced: str | None
    """The directory to which the previous journal was moved."""
    replaced_seq: int | None
    """The last seq of the previous journal, if it can be read."""


@click.command("restore", short_help="Replace a journal with its backup.")
@click.argument("source", metavar="COPY", type=NonEmptyPath(file_okay=False))
@JOURNAL
@keep_option("Restore only this many GiB from the end of the backup, and what the last two snapshots need.")
@option(
    "--before",
    "before_seq",
    type=Integer(2),
    metavar="SEQ",
    help="Discard this seq and all later ones, such as those from a time jump on. COPY may then be JOURNAL itself.",
)
@KEY_FILE
@json_option
def restore_command(
    source: Path, folder: Path, *, keep_bytes: int | None, before_seq: int | None, key_file: Path | None, as_json: bool
) -> None:
    """Restore the backup in directory COPY to directory JOURNAL, and print the last seq and time that it holds.

    Stop the venue first. Everything after the backup's end is lost, so restore only if no node can start on JOURNAL,
    or to undo a time jump that `journal info` shows. An existing JOURNAL is kept beside it as JOURNAL.replaced-1, and
    COPY is not changed. The next node on JOURNAL opens a new generation: it never reuses an id, and clients that are
    ahead of the backup are notified.

    \b
    Examples:
      seriatim journal restore my-copy my-journal
      seriatim journal restore my-archive my-journal --keep 20
      seriatim journal restore my-journal my-journal --before 4711
    """
    with progress("copying", before_seq or journal_end(source)) as advance_to:
        result = restore(source, folder, read_key(key_file), advance_to, keep_bytes=keep_bytes, before_seq=before_seq)
    emit(asdict(result), as_json, f"{folder}, restored from {source}")


def restore(
    source: Path,
    folder: Path,
    key: bytes = b"",
    on_progress: Callable[[int], None] = lambda _: None,
    *,
    keep_bytes: int | None = None,
    before_seq: int | None = None,
) -> RestoreResult:
    """Copy the backup beside `folder`, replay the copy as a node would, and only then put it in place.

    Raises `ConfigError`, `JournalError`, or any error of a node's recovery, and then leaves `folder` unchanged.
    """
    from seriatim.sequencer.recovery.generation import skip_discarded_generations  # noqa: PLC0415
    from seriatim.sequencer.recovery.replay import remaining_blocks, replay  # noqa: PLC0415 - loads the engine
    from seriatim.sequencer.recovery.snapshot_store import restore_replica  # noqa: PLC0415

    folder = folder.resolve()
    is_in_place = before_seq is not None and source.resolve() == folder
    if not is_in_place and (source.resolve().is_relative_to(folder) or folder.is_relative_to(source.resolve())):
        raise ConfigError(f"{source} and {folder} must be separate directories; specify the backup, then the journal")
    _check_replaceable(source, folder)
    end_index = NO_END if before_seq is None else _first_discarded_block(source, before_seq)
    staged = folder.with_name(f"{folder.name}.restoring")
    _make_staging_folder(source, staged, folder)
    try:
        _copy(source, staged, keep_bytes, end_index, on_progress)
        with JournalReader(staged) as reader, restore_replica(reader, key, log) as replica:
            replay(remaining_blocks(reader), replica)
            state = replica.state
            if before_seq is not None and (last := last_stamp(source)) is not None:
                skip_discarded_generations(reader.meta, replica, last.epoch, last.time_ns)
        _copy_ownership(staged, folder)
        _check_replaceable(source, folder)  # a node may have been started meanwhile
    except BaseException:
        shutil.rmtree(staged)
        raise
    replaced = _move_aside(folder)
    staged.replace(folder)
    sync_parent(folder)
    comparison = Comparison() if replaced is None else compare(folder, replaced)
    if comparison.has_diverged:
        log.warning(
            "the backup holds commands that an earlier restore has undone. Clients that have continued since may not "
            "notice: have each reload its orders and positions"
        )
    return RestoreResult(state.seq, state.time_ns, state.live_orders, replaced and str(replaced), comparison.last_seq)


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


def _copy(
    source: Path, staged: Path, keep_bytes: int | None, end_index: int, on_progress: Callable[[int], None]
) -> None:
    from seriatim.recorder.truncation.truncate import first_index_kept  # noqa: PLC0415 - loads the engine

    first_index = 1 if keep_bytes is None else first_index_kept(source, RetentionPolicy(keep_bytes), end_index)
    try:
        backup(source, staged, on_progress, first_index=first_index, end_index=end_index)
    except JournalFull as error:
        raise JournalFull(
            f"no space in {staged.parent} for a copy of {source}: free some, or restore less of it with --keep"
        ) from error


def _check_replaceable(source: Path, folder: Path) -> None:
    with Meta(source) as meta:
        journal_id = meta.cluster_id
    check_unlocked(source)
    if not folder.exists():
        return
    if not folder.is_dir() or folder.is_mount():
        raise ConfigError(f"{folder} is not a directory that can be renamed; restore to a subdirectory, or elsewhere")
    check_unlocked(folder)
    if running := [reader.claimed.who for reader in readers(folder) if reader.is_alive]:
        raise ConfigError(f"{folder} is in use; first stop its {' and '.join(running)}")
    contents = scan(folder)
    if (folder / LOG_META_NAME).exists() or (contents.foreign and not (contents.has_meta or contents.segments)):
        raise ConfigError(f"{folder} holds other files, not a journal; specify the journal's directory, or a new one")
    try:
        meta = Meta(folder)
    except JournalError:
        return  # a lost or damaged `meta` is a reason to restore
    with meta:
        check_not_member(meta)
        if meta.cluster_id != journal_id:
            raise ConfigError(f"{source} is a backup of another journal, not of {folder}; move {folder} away first")


def _make_staging_folder(source: Path, staged: Path, folder: Path) -> None:
    """Create the directory with the journal's mode, which decides who may read the files."""
    if staged.exists():  # left by a restore that was killed
        if source.resolve().is_relative_to(staged) or scan(staged).foreign:
            raise ConfigError(f"a restore needs the name {staged} for its copy; rename that directory")
        check_unlocked(staged)
        shutil.rmtree(staged)
    make_folder(staged)
    if folder.exists():
        shutil.copymode(folder, staged)


def _copy_ownership(staged: Path, folder: Path) -> None:
    """Keep the journal's owner and group, even if root restores it."""
    if folder.exists():
        status = folder.stat()
        for path in (staged, *staged.iterdir()):
            os.chown(path, status.st_uid if os.geteuid() == 0 else -1, status.st_gid)


def _move_aside(folder: Path) -> Path | None:
    if not folder.exists() or not any(folder.iterdir()):
        return None
    names = (folder.with_name(f"{folder.name}.replaced-{number}") for number in itertools.count(1))
    return folder.rename(next(path for path in names if not path.exists()))
