"""Command output: tables for people, JSON for programs, and progress bars on a terminal."""

import json
import os
import select
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, BinaryIO


def emit(result: Mapping[str, Any], as_json: bool, title: str = "") -> None:
    """Print a result as one line of JSON, or as a table with a row per field."""
    if as_json:
        print(json.dumps(result))
        return
    from seriatim.tools.output.tables import print_result  # noqa: PLC0415 - rich is slow to import

    print_result(result, title)


def is_output_closed() -> bool:
    """True if the standard output is a pipe whose reader has gone."""
    (poller := select.poll()).register(1, 0)
    return any(events & select.POLLERR for _, events in poller.poll(0))


@contextmanager
def replacing(path: Path) -> Iterator[BinaryIO]:
    """Yield a file that replaces `path` once it is complete. A device or a pipe is written directly."""
    if path.exists() and not path.is_file():
        with open(path, "wb") as file:
            yield file
        return
    target = path.resolve()
    temporary = target.with_name(f"{target.name}.{os.getpid()}.new")
    try:
        with open(temporary, "xb") as file:
            if target.exists():
                os.fchmod(file.fileno(), target.stat().st_mode)
            yield file
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(target)
    except OSError as error:
        if error.errno is not None and error.filename in (None, str(temporary)):
            error.filename = str(path)
            del error.filename2  # None would be printed
        raise
    finally:
        temporary.unlink(missing_ok=True)


@contextmanager
def progress(description: str, total: float | None) -> Iterator[Any]:
    """Yield `advance_to(done)`. Shows a progress bar with the remaining time if stderr is a terminal."""
    if not sys.stderr.isatty():
        yield lambda _: None
        return
    from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn  # noqa: PLC0415 - slow to import

    from seriatim.tools.output.tables import stderr_console  # noqa: PLC0415

    columns = (
        TextColumn("{task.description}"),
        BarColumn(),
        TextColumn("{task.percentage:>3.0f} %"),
        TimeRemainingColumn(),
    )
    # rich prints captured stdout above the bar, on stderr, so stdout must not be captured if it is a file or a pipe.
    with Progress(*columns, console=stderr_console, transient=True, redirect_stdout=sys.stdout.isatty()) as bar:
        task = bar.add_task(description, total=total)
        yield lambda done: bar.update(task, completed=done)
