"""The kernel's counts of a process's reads and writes. Unlike times, they do not depend on the machine's load."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def counting_io(task: int | str = "thread-self") -> Iterator[dict[str, int]]:
    """Afterwards the result has `rchar` and `wchar` in bytes, and `syscr` and `syscw` in calls."""

    def read() -> dict[str, int]:
        lines = Path(f"/proc/{task}/io").read_text().splitlines()
        return {name: int(value) for name, value in (line.split(": ") for line in lines)}

    before, counts = read(), {}
    yield counts
    counts |= {name: value - before[name] for name, value in read().items()}
