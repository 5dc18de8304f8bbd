"""Helpers for tests that stop processes: checks for leftovers."""

from pathlib import Path


def children(pid: int) -> list[int]:
    """PIDs of the process's live children."""
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_alive(pid: int) -> bool:
    """True if the process exists and is not a zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):  # the latter if it is reaped between the open and the read
        return False


def driver_folders(pid: int) -> list[str]:
    """Directories of the media drivers that the process has started."""
    return [path.name for path in Path("/dev/shm").glob(f"seriatim-{pid}-*")]


def subcommands(pid: int) -> dict[str, int]:
    """PIDs of a process's children, by `seriatim` subcommand."""
    command_lines = {child: Path(f"/proc/{child}/cmdline").read_text().split("\0") for child in children(pid)}
    return {line[line.index("seriatim") + 1]: child for child, line in command_lines.items() if "seriatim" in line}
