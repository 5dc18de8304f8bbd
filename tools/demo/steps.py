"""Shows what the demo is doing while it starts, stops and verifies."""

import time
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from threading import Event, Thread

from rich.console import Console
from rich.progress import Progress, SpinnerColumn, TextColumn, TimeElapsedColumn
from rich.text import Text

REMINDER_S = 3.0
"""Interval at which a long step reports itself in a pipe."""


class Steps:
    """Prints steps and messages to a console."""

    def __init__(self, console: Console) -> None:
        self.console = console

    def print(self, text: str, style: str = "") -> None:
        """Print one line, without wrapping it."""
        self.console.print(Text(text, style), soft_wrap=True)

    def print_always(self, text: str, style: str = "") -> None:
        """Like `print`, but to standard error if the console is quiet, as with `--json`."""
        (Steps(Console(stderr=True)) if self.console.quiet else self).print(text, style)

    @contextmanager
    def step(self, title: str, *, animated: bool = True) -> Iterator[None]:
        """Show `title` while the block runs. On a terminal it has a spinner, and then a mark with its duration.
        Unless it is `animated` it starts no thread, so that the process can still fork.
        """
        started_at = time.monotonic()
        if not self.console.is_terminal:
            self.print(f"{title} …")
            with self._reminding(started_at) if animated else nullcontext():
                yield
            return
        columns = SpinnerColumn(), TextColumn("{task.description}"), TimeElapsedColumn()
        with Progress(
            *columns, console=self.console, transient=True, auto_refresh=animated, refresh_per_second=4
        ) as spinner:
            spinner.add_task(title)
            yield
        self.console.print(Text.assemble(("✓ ", "green"), title, (f"  {time.monotonic() - started_at:.1f} s", "dim")))

    @contextmanager
    def _reminding(self, started_at: float) -> Iterator[None]:
        def remind() -> None:
            while not done.wait(REMINDER_S):
                self.print(f"  {time.monotonic() - started_at:.0f} s so far")

        done, thread = Event(), Thread(target=remind, daemon=True)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
