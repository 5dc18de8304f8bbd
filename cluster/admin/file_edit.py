"""Locks, edits and atomically replaces a cluster file."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import time
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from seriatim._common.text_files import read_text
from seriatim.cluster.config import ClusterConfig, load_cluster, read_cluster
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import sync_parent, unfinished_path

LOCK_TIMEOUT_S = 1.0
"""Time for which a command waits for a node that is updating its cluster file."""
STRING = r"""(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*')"""
VALUE = rf"(?:{STRING}|\[(?:{STRING}|#.*\n|[\s,])*\])"


class FolderBusy(ConfigError):
    """Someone else is changing a cluster file."""


def table_text(name: str, settings: Mapping[str, Any]) -> str:
    """Format one TOML table, or without a name the keys at the top level."""
    return (f"[{name}]\n" if name else "") + "".join(
        f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in settings.items()
    )


@contextlib.contextmanager
def editing(file: Path) -> Iterator[ClusterConfig]:
    """Read a cluster file, and keep other commands from changing it until the context ends. Raises ConfigError."""
    load_cluster(file)
    with locked_folder(file.resolve().parent):  # not a lock on the file, which gets replaced
        yield load_cluster(file)


@contextlib.contextmanager
def locked_folder(folder: Path, timeout_s: float = LOCK_TIMEOUT_S) -> Iterator[None]:
    """Lock a cluster file's directory against other commands. Raises FolderBusy if it stays locked."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        deadline = time.monotonic() + timeout_s
        while True:
            with contextlib.suppress(BlockingIOError):
                fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            if time.monotonic() >= deadline:
                raise FolderBusy(f"another command is using the directory {folder}; try again when it finishes")
            time.sleep(0.01)
        yield
    finally:
        os.close(fd)


def without_node(file: Path, text: str, kind: str, node_id: int) -> str:
    """The `text` of `file` without a node's table. The comments after its last key stay. Raises ConfigError."""
    edited = re.sub(_table_pattern(kind, node_id) + r"\n?", "", text)
    expected = {name: table for name, table in tomllib.loads(text).get(kind, {}).items() if int(name) != node_id}
    if tomllib.loads(edited).get(kind, {}) != expected:
        raise ConfigError(f"{file} cannot be edited; write {kind} {node_id} as a table [{kind}.{node_id}]")
    return edited


def with_key(text: str, kind: str, node_id: int, key: str, value: str | list[str] | None) -> str:
    """`text` with a key of a node's table set, or deleted if `value` is empty. The caller must check the result."""
    line = table_text("", {key: value}).rstrip() if value else ""

    def edit(table: re.Match[str]) -> str:
        pattern = rf"(?m)^([ \t]*)[\"']?{key}[\"']?[ \t]*=[ \t]*{VALUE}" + ("" if line else r"\n?")
        edited, count = re.subn(pattern, lambda match: match[1] + line, table[0])
        return edited if count else f"{edited.rstrip()}\n{line}\n"

    return re.sub(_table_pattern(kind, node_id), edit, text)


def _table_pattern(kind: str, node_id: int) -> str:
    header = rf"(?m)^[ \t]*\[[ \t]*{kind}[ \t]*\.[ \t]*[\"']?0*{node_id}[\"']?[ \t]*\].*\n"
    return header + r"(?:(?:[ \t]*(?:#.*)?\n)*[ \t]*[^\[#\s].*(?:\n|\Z))*"


def check_text(file: Path, text: str) -> ClusterConfig:
    """Validate `text` as the new content of `file`, and return its settings. Raises ConfigError."""
    return read_cluster(tomllib.loads(text), file.absolute())


def load_draft(draft: Path) -> ClusterConfig:
    """Read a cluster file that is being written. Raises ConfigError, whose message omits the draft's path."""
    try:
        return load_cluster(draft)
    except ConfigError as error:
        raise ConfigError(str(error).removeprefix(f"{draft}: ")) from None


def is_writable(file: Path) -> bool:
    """False for a file that is marked read-only, even though its directory or root's rights allow replacing it."""
    return os.access(file, os.W_OK) and bool(file.stat().st_mode & 0o222)


def replace_file(file: Path, text: str, old_text: str | None = None) -> ClusterConfig:
    """Replace a cluster file atomically and durably. Raises ConfigError, and changes nothing, if `text` is invalid
    or the file no longer has the given `old_text`.
    """
    file = file.resolve()
    draft = unfinished_path(file)
    try:
        with draft.open("w", encoding="utf-8") as stream:
            shutil.copymode(file, draft)
            with contextlib.suppress(PermissionError):  # under sudo, the member's user must still be able to read it
                os.fchown(stream.fileno(), file.stat().st_uid, file.stat().st_gid)
            stream.write(text)
            stream.flush()
            os.fsync(stream.fileno())
        cluster = load_draft(draft)
        if old_text is not None and read_text(file) != old_text:  # an editor takes no lock
            raise FolderBusy(f"{file} is being edited")
        draft.replace(file)
    finally:
        draft.unlink(missing_ok=True)
    sync_parent(file)
    return cluster
