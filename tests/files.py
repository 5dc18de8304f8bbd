"""Helpers for tests that damage files, or check that none has changed or is left open."""

import os
import re
from contextlib import suppress
from pathlib import Path


def open_files(prefix: Path | str = "", pid: int | str = "self") -> dict[int, str]:
    """Map a process's open file descriptors to their targets, keeping only targets that start with `prefix`."""
    targets: dict[int, str] = {}
    for descriptor in os.listdir(f"/proc/{pid}/fd"):
        with suppress(FileNotFoundError):  # closed since the listing
            targets[int(descriptor)] = os.readlink(f"/proc/{pid}/fd/{descriptor}")
    return {descriptor: target for descriptor, target in targets.items() if target.startswith(str(prefix))}


def file_contents(folder: Path, ignored: str = "lock") -> dict[str, bytes]:
    """The content of every file below a directory, except those whose names end with `ignored`."""
    paths = [path for path in folder.rglob("*") if path.is_file() and not path.name.endswith(ignored)]
    return {str(path.relative_to(folder)): path.read_bytes() for path in paths}


def flip(path: Path, offset: int, mask: int = 1) -> None:
    """Flip bits of one byte, in place."""
    with path.open("r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ mask]))


def flip_all(path: Path, needle: bytes) -> None:
    """Flip one bit in every occurrence of `needle`. LMDB's free pages hold stale copies of small values, both before
    and after the live one.
    """
    offsets = [match.start() for match in re.finditer(re.escape(needle), path.read_bytes())]
    assert offsets, f"{path} does not contain the bytes to damage"
    for offset in offsets:
        flip(path, offset)
