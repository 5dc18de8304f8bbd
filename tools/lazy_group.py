"""A group of commands whose modules are imported on demand."""

from importlib import import_module
from typing import Any

import click

from seriatim.venue.runtime.signals import exit_on_interrupt


class LazyGroup(click.Group):
    """Keeps a node from loading the benchmarks' dependencies. Each name in `summaries` is the `command` of the module
    that is called `prefix` plus that name, or plus its entry in `modules`.
    """

    def __init__(
        self, *, prefix: str, summaries: dict[str, str], modules: dict[str, str] | None = None, **options: Any
    ) -> None:
        super().__init__(**options)
        self._prefix, self._summaries, self._modules = prefix, summaries, modules or {}

    def list_commands(self, ctx: click.Context) -> list[str]:
        return [*self._summaries, *super().list_commands(ctx)]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in self._summaries:
            return super().get_command(ctx, cmd_name)
        with exit_on_interrupt():
            command = import_module(self._prefix + self._modules.get(cmd_name, cmd_name)).command
        if ctx.parent is None and (on_loaded := ctx.obj):
            on_loaded()
        return command

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        loaded = {name: each.get_short_help_str(formatter.width) for name, each in sorted(self.commands.items())}
        with formatter.section("Commands"):
            formatter.write_dl(list((self._summaries | loaded).items()))
