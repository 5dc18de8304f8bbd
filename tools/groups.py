"""Groups of commands: listed by task in `--help`, and imported on demand."""

from collections.abc import Callable, Iterable, Mapping
from importlib import import_module
from typing import Any

import click

from seriatim.venue.runtime.signals import exit_on_interrupt


class TaskGroup(click.Group):
    """Lists its commands under headings. `tasks` has the names of the commands for each heading."""

    def __init__(self, *, tasks: Mapping[str, Iterable[str]], **options: Any) -> None:
        super().__init__(**options)
        self.tasks = tasks

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002
        return [name for names in self.tasks.values() for name in names]

    def summary(self, name: str, width: int) -> str:
        return self.commands[name].get_short_help_str(width)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        longest = max(map(len, self.list_commands(ctx)))
        for heading, names in self.tasks.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(longest), self.summary(name, formatter.width)) for name in names])


class LazyGroup(TaskGroup):
    """Imports a command when it is called, which keeps a node from loading the benchmarks' dependencies.

    Each name in `summaries` is the `command` of the module `module_of(name)`.
    """

    def __init__(self, *, summaries: Mapping[str, str], module_of: Callable[[str], str], **options: Any) -> None:
        super().__init__(**options)
        self._summaries, self._module_of = summaries, module_of

    def summary(self, name: str, width: int) -> str:
        return self._summaries.get(name) or super().summary(name, width)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in self._summaries:
            return super().get_command(ctx, cmd_name)
        with exit_on_interrupt():
            command = import_module(self._module_of(cmd_name)).command
        if ctx.parent is None and (on_loaded := ctx.obj):
            on_loaded()
        return command
