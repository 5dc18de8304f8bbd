"""Builds `failing_disk.c`, which makes a process's disk fail or hang."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.venue.supervisor.cluster import SupervisedMember
from tests.waiting import TIMEOUT_S


def failing_disk(directory: Path, trigger: Path) -> dict[str, str]:
    """The environment of a process whose writes under `directory` fail or hang while `trigger` exists."""
    library, source = trigger.with_name("failing_disk.so"), Path(__file__).with_suffix(".c")
    if not library.exists():
        command = ["cc", "-O1", "-Wall", "-Werror", "-fPIC", "-shared", "-o", str(library), str(source), "-ldl"]
        subprocess.run(command, check=True, timeout=TIMEOUT_S)
    return {"LD_PRELOAD": str(library), "FAIL_WHEN": str(trigger), "FAIL_UNDER": str(directory)}


@contextmanager
def hanging(*members: SupervisedMember) -> Iterator[None]:
    """Make the disks of these members hang. Their trigger is the file `hang` beside the journal."""
    triggers = [member.journal.with_name("hang") for member in members]
    for trigger in triggers:
        trigger.touch()
    try:
        yield
    finally:
        for trigger in triggers:
            trigger.unlink()


def allow_hanging(*members: SupervisedMember) -> None:
    """Prepare members for `hanging`, before they start."""
    for member in members:
        environment = failing_disk(member.journal, member.journal.with_name("hang"))
        member.command[:0] = ["env", *map("=".join, environment.items())]
