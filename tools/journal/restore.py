"""`seriatim journal restore`: replaces a journal with a checked copy of its backup."""

import itertools
import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

import click

from seriatim._common.log import Log
from seriatim.auth.keys import read_key
from seriatim.errors import ConfigError
from seriatim.journal import JournalError, JournalReader
from seriatim.journal.format.layout import scan, sync_parent
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.member import check_not_member
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.lock import check_unlocked
from seriatim.journal.storage.meta import Meta
from seriatim.journal.system.permissions import make_folder
from seriatim.tools.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option
from seriatim.tools.output import emit, progress

log = Log("seriatim.journal")


@dataclass(frozen=True, slots=True)
class RestoreResult:
    """The end of the restored journal, and what became of the one that it replaces."""

    seq: int
    time_ns: int
    live_orders: int
    replaced: str | None
    """The directory to which the previous journal was moved."""
    replaced_seq: int | None
    """The last seq of that journal, if it can be read."""


@click.command("restore", short_help="Replace a journal with its backup.")
@click.argument("source", metavar="COPY", type=NonEmptyPath(file_okay=False))
@JOURNAL
@KEY_FILE
@json_option
def restore_command(source: Path, folder: Path, key_file: Path | None, as_json: bool) -> None:
    """Restore the backup in directory COPY to directory JOURNAL, and print the last seq and time that it holds.

    Stop the venue first. Everything after the backup's end is lost, so restore only if no node can start on JOURNAL.
    An existing JOURNAL is kept beside it as JOURNAL.replaced-1, and COPY is not changed. The next node on JOURNAL opens
    a new generation: it issues no id again, and clients that are ahead of the backup are notified.

    \b
    Examples:
      seriatim journal restore my-copy my-journal
    """
    with progress("copying", journal_end(source)) as advance_to:
        result = restore(source, folder, read_key(key_file), advance_to)
    emit(asdict(result), as_json, f"{folder}, restored from {source}")


def restore(
    source: Path, folder: Path, key: bytes = b"", on_progress: Callable[[int], None] = lambda _: None
) -> RestoreResult:
    """Copy the backup beside `folder`, replay the copy as a node would, and only then put it in place.

    Raises `ConfigError`, `JournalError`, and what a node's recovery raises; `folder` is unchanged then.
    """
    from seriatim.sequencer.recovery.replay import remaining_blocks, replay  # noqa: PLC0415 - loads the engine
    from seriatim.sequencer.recovery.snapshot_store import restore_replica  # noqa: PLC0415

    folder = folder.resolve()
    _check_replaceable(source, folder)
    staged = folder.with_name(f"{folder.name}.restoring")
    _make_staging_folder(staged, folder)
    try:
        backup(source, staged, on_progress)
        with JournalReader(staged) as reader, restore_replica(reader, key, log) as replica:
            replay(remaining_blocks(reader), replica)
            state = replica.state
        _give_to_owner(staged, folder)
        _check_replaceable(source, folder)  # a node may have been started meanwhile
    except BaseException:
        shutil.rmtree(staged)
        raise
    replaced = _move_aside(folder)
    staged.replace(folder)
    sync_parent(folder)
    return RestoreResult(state.seq, state.time_ns, state.live_orders, replaced and str(replaced), _last_seq(replaced))


def _check_replaceable(source: Path, folder: Path) -> None:
    if source.resolve().is_relative_to(folder) or folder.is_relative_to(source.resolve()):
        raise ConfigError(f"{source} and {folder} must be separate directories; specify the backup, then the journal")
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
    if contents.foreign and not (contents.has_meta or contents.segments):
        raise ConfigError(f"{folder} holds other files than a journal; specify the journal's directory, or a new one")
    try:
        meta = Meta(folder)
    except JournalError:
        return  # a lost or damaged `meta` is a reason to restore
    with meta:
        check_not_member(meta)
        if meta.cluster_id != journal_id:
            raise ConfigError(f"{source} is a backup of another journal than {folder}; move that one away first")


def _make_staging_folder(staged: Path, folder: Path) -> None:
    """Create it with the journal's mode, which decides who may read the files."""
    if staged.exists():  # left by a restore that was killed
        check_unlocked(staged)
        shutil.rmtree(staged)
    make_folder(staged)
    if folder.exists():
        shutil.copymode(folder, staged)


def _give_to_owner(staged: Path, folder: Path) -> None:
    """Keep the journal's owner and group, also if root restores it."""
    if folder.exists():
        status = folder.stat()
        for path in (staged, *staged.iterdir()):
            os.chown(path, status.st_uid if os.geteuid() == 0 else -1, status.st_gid)


def _move_aside(folder: Path) -> Path | None:
    if not folder.exists() or not any(folder.iterdir()):
        return None
    names = (folder.with_name(f"{folder.name}.replaced-{number}") for number in itertools.count(1))
    return folder.rename(next(path for path in names if not path.exists()))


def _last_seq(folder: Path | None) -> int | None:
    with suppress(JournalError, OSError):
        return None if folder is None else journal_end(folder)
    return None
