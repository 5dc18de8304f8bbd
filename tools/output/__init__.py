"""Command output: tables for people, JSON for programs, and progress bars on a terminal."""

import json
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

LINES_PER_WRITE = 500


def emit(result: Mapping[str, Any], as_json: bool, title: str = "") -> None:
    """Print a result as one line of JSON, or as a table with a row per field."""
    if as_json:
        print(json.dumps(result))
        return
    from seriatim.tools.output.tables import print_result  # noqa: PLC0415 - rich is slow to import

    print_result(result, title)


@contextmanager
def batched_lines() -> Iterator[Callable[[str], None]]:
    """Yield `put(line)`, which prints lines in batches. The remainder is flushed on exit, also after an error."""
    lines: list[str] = []

    def put(line: str) -> None:
        lines.append(line)
        if len(lines) == LINES_PER_WRITE:
            flush()

    def flush() -> None:
        text = "\n".join(lines)
        lines.clear()
        print(text)

    try:
        yield put
    finally:
        if lines:
            flush()


@contextmanager
def progress(description: str, total: float | None) -> Iterator[Any]:
    """Yield `advance_to(done)`. Shows a progress bar with the remaining time if stderr is a terminal."""
    if not sys.stderr.isatty():
        yield lambda _: None
        return
    from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn  # noqa: PLC0415 - as above

    from seriatim.tools.output.tables import stderr_console  # noqa: PLC0415

    columns = (
        TextColumn("{task.description}"),
        BarColumn(),
        TextColumn("{task.percentage:>3.0f} %"),
        TimeRemainingColumn(),
    )
    with Progress(*columns, console=stderr_console, transient=True) as bar:
        task = bar.add_task(description, total=total)
        yield lambda done: bar.update(task, completed=done)
