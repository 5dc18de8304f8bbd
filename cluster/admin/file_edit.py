"""Locks, edits and atomically replaces a cluster file."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path

from seriatim._common.text_files import open_text
from seriatim.cluster.config import ClusterConfig, load_cluster, read_cluster
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import sync_parent, unfinished_path


def table_text(name: str, settings: Mapping[str, str | list[str]]) -> str:
    """Format one TOML table."""
    return f"[{name}]\n" + "".join(
        f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in settings.items()
    )


@contextlib.contextmanager
def editing(file: Path) -> Iterator[ClusterConfig]:
    """Read a cluster file, and keep other commands from changing it until the context ends. Raises ConfigError."""
    load_cluster(file)
    with locked_folder(file.resolve().parent):  # not a lock on the file, which gets replaced
        yield load_cluster(file)


@contextlib.contextmanager
def locked_folder(folder: Path) -> Iterator[None]:
    """Lock a cluster file's directory against other commands. Raises ConfigError if it is already locked."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        try:
            fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise ConfigError(f"another command is using the directory {folder}; try again when it finishes") from None
        yield
    finally:
        os.close(fd)


def read_text(file: Path) -> str:
    """The text of a cluster file, whatever its encoding and line ends. Raises ConfigError, OSError."""
    with open_text(file) as stream:
        return stream.read()


def without_member(file: Path, member_id: int) -> str:
    """The text of a cluster file without a member's table. The comments after its last key stay. Raises ConfigError."""
    text = read_text(file)
    header = rf"^[ \t]*\[[ \t]*member[ \t]*\.[ \t]*[\"']?0*{member_id}[\"']?[ \t]*\].*\n"
    keys = r"(?:(?:[ \t]*(?:#.*)?\n)*[ \t]*[^\[#\s].*(?:\n|\Z))*\n?"
    edited, expected = re.sub(header + keys, "", text, flags=re.MULTILINE), tomllib.loads(text)["member"]
    if tomllib.loads(edited).get("member", {}) != {name: it for name, it in expected.items() if int(name) != member_id}:
        raise ConfigError(f"{file} cannot be edited; write member {member_id} as a table [member.{member_id}]")
    return edited


def check_text(file: Path, text: str) -> ClusterConfig:
    """Validate `text` as the new content of `file`, and return its settings. Raises ConfigError."""
    return read_cluster(tomllib.loads(text), file.absolute())


def load_draft(draft: Path) -> ClusterConfig:
    """Read a cluster file that is being written. Raises ConfigError, whose message omits the draft's path."""
    try:
        return load_cluster(draft)
    except ConfigError as error:
        raise ConfigError(str(error).removeprefix(f"{draft}: ")) from None


def replace_file(file: Path, text: str) -> ClusterConfig:
    """Replace a cluster file atomically and durably. Raises ConfigError, and changes nothing, if `text` is invalid."""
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
        draft.replace(file)
    finally:
        draft.unlink(missing_ok=True)
    sync_parent(file)
    return cluster
