"""Applies a change to the processes of one venue on this machine."""

import fcntl
import os
import stat
from collections.abc import Container, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Literal, NamedTuple

from seriatim._common.atomic_files import SECRET, sync_folder, write_file
from seriatim._common.validation import path_in, read_toml
from seriatim._reload.change import Change, UnknownName, Writes
from seriatim._transport.control import LocalProcess, local_processes
from seriatim.config import driver_folder
from seriatim.errors import ConfigError, NoAnswer

SERVERS, GATEWAYS = ("up", "node", "standby", "recorder"), ("http", "fix", "grpc")
"""Kinds of processes, in the order of a reload: a key must be accepted before a gateway uses it."""
TIMEOUT_S = 20.0
UP_TIMEOUT_S = 3 * TIMEOUT_S
"""`seriatim up` also commits its file, may wait for another host, and reloads all its processes."""


class Outcome(NamedTuple):
    """The result for one process, file or member."""

    subject: str
    result: Literal["reloaded", "changed", "not found", "failed"]
    reason: str = ""


def venue_processes(aeron_dir: str, cluster_file: str | None = None) -> list[LocalProcess]:
    """The processes that use this media driver, plus any that read this cluster file and are not nodes."""
    driver, kinds = os.path.realpath(driver_folder(aeron_dir)), SERVERS + GATEWAYS

    def belongs(process: LocalProcess) -> bool:
        is_attached = cluster_file is not None and process.kind != "node" and process.reads(Path(cluster_file))
        return process.kind in kinds and (is_attached or os.path.realpath(process.aeron_dir) == driver)

    return sorted(filter(belongs, local_processes()), key=lambda process: kinds.index(process.kind))


def member_processes(pid: int) -> list[LocalProcess]:
    """The `venue_processes` of the member with this process id. Raises ConfigError."""
    member = next((each for each in local_processes() if (each.kind, each.pid) == ("node", pid)), None)
    if member is None:
        raise ConfigError("this member does not accept control requests; edit its files and reload it locally")
    return venue_processes(member.aeron_dir, member.files.get("cluster"))


def apply_for_member(fields: dict[str, Any], pid: int) -> list[Outcome]:
    """Apply a change that the peer service of the member with this process id has received."""
    try:
        return apply(Change(**fields), member_processes(pid))
    except (ConfigError, TypeError) as error:
        return [Outcome("node", "failed", str(error))]


def apply(change: Change, processes: Sequence[LocalProcess]) -> list[Outcome]:
    """Change each target file of these processes, and reload its readers."""
    if change.action == "reload":
        kinds = SERVERS if change.target == "servers" else GATEWAYS
        return [reload_process(process) for process in processes if process.kind in kinds]
    outcomes: list[Outcome] = []
    readers: dict[str, list[LocalProcess]] = {}
    for process in processes:
        if change.target in process.files and process.kind in ("node", "recorder", change.target):
            readers.setdefault(os.path.realpath(process.files[change.target]), []).append(process)
        elif process.kind == "node" and change.target in ("users", "key"):
            option = "--users" if change.target == "users" else "--key-file"
            remedy = "add the table [user] to venue.toml, or that option to a separate node, and restart it"
            outcomes.append(Outcome(str(process), "failed", f"it runs without {option}; {remedy}"))
    for group in readers.values():
        file = Path(group[0].files[change.target])
        try:
            if supervisor := next((each for each in processes if each.kind == "up" and each.reads(file)), None):
                outcomes += _change_venue_file(change, supervisor)
                continue
            with locked(file.resolve().parent):
                outcomes += _change_file(change, file, group)
        except (ConfigError, OSError) as error:
            outcomes.append(Outcome(str(file), "failed", str(error)))
    return outcomes


def write_files(file: Path, writes: Writes) -> list[Path]:
    """Write `file` and its companions, but not during another change. Return the changed ones. Raises OSError."""
    with locked(file.resolve().parent):
        changed = [path for path, content in writes.items() if content != _content(path)]
        for path in changed:
            _write(path, writes[path])
    return changed


def reload_processes(
    aeron_dir: str, cluster_file: Path | None, kinds: Container[str] = SERVERS + GATEWAYS
) -> list[Outcome]:
    """Reload the `venue_processes` of these kinds, but not a venue file, which may have edits that are not due yet."""
    processes = venue_processes(aeron_dir, cluster_file and str(cluster_file))
    return [reload_process(it, "follow" if it.kind == "up" else "reload") for it in processes if it.kind in kinds]


def _change_file(change: Change, file: Path, readers: Sequence[LocalProcess]) -> list[Outcome]:
    """Change a file and reload its readers. If the first reader refuses, undo the change, so that a restart works."""
    try:
        planned = change.writes(file)
    except UnknownName as error:  # a member on the same machine may have removed it
        return [Outcome(str(file), "not found", str(error)), *map(reload_process, readers)]
    writes = {path: content for path, content in planned.items() if content != _content(path)}
    undo: Writes = {}
    try:
        for path, content in writes.items():
            previous = _content(path)
            _write(path, content)
            undo[path] = previous
        readers[0].request("reload", TIMEOUT_S)
        first = Outcome(str(readers[0]), "reloaded")
    except NoAnswer as error:
        first = Outcome(str(readers[0]), "failed", str(error))
    except (ConfigError, OSError) as error:
        for path, content in reversed(undo.items()):
            _write(path, content)
        reload_process(readers[0])  # clears its alert for the failed reload
        raise ConfigError(f"not changed: {error}") from None
    return [*(Outcome(str(path), "changed") for path in writes), first, *map(reload_process, readers[1:])]


def _change_venue_file(change: Change, supervisor: LocalProcess) -> list[Outcome]:
    """No command edits a venue file, but a user's key file follows its rotation. Raises ConfigError and OSError."""
    file = Path(supervisor.files["venue"])
    if change.target != "users" or change.action not in ("rotate", "revoke-old"):
        raise ConfigError(f"`seriatim up` generates this file; edit {file}, and run `seriatim admin reload`")
    match read_toml(file, dict).get("user"):
        case {change.name: {"key-file": str(name)}}:
            writes = change.key_writes(path_in(file.parent, "key-file", name))
        case _:
            return [Outcome(str(file), "not found", f"there is no entry {change.name!r}")]
    changed = [Outcome(str(path), "changed") for path in write_files(file, writes)]
    return [*changed, reload_process(supervisor, "reload keys")]


def reload_process(process: LocalProcess, request: str = "reload") -> Outcome:
    """Reload one process. It responds with the edits that it has left."""
    try:
        if left := process.request(request, UP_TIMEOUT_S if process.kind == "up" else TIMEOUT_S):
            return Outcome(str(process), "failed", f"it has applied all but these: {left}")
    except (ConfigError, NoAnswer) as error:
        return Outcome(str(process), "failed", str(error))
    return Outcome(str(process), "reloaded")


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Serialize changes with a lock file, because the `seriatim cluster` commands lock the directory itself."""
    with (folder / ".seriatim-admin.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _content(path: Path) -> bytes | None:
    return path.read_bytes() if path.exists() else None


def _write(path: Path, content: bytes | None) -> None:
    """Replace or remove a file atomically and durably. Only its owner and group keep their permissions."""
    if content is None:
        path.unlink()
        sync_folder(path.parent)
        return
    path = path.resolve()
    if not path.parent.exists():
        path.parent.mkdir(0o700)
        sync_folder(path.parent.parent)
    write_file(path, content, None if path.exists() else SECRET, mask=stat.S_IRWXU | stat.S_IRWXG)
