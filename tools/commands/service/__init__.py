"""`seriatim service`: either the command that runs a copy, or one of the operator's subcommands."""

import copy
from importlib import import_module
from typing import Any

import click

from seriatim.tools.commands.service.run import command as run_command

SUBCOMMANDS = {
    "list": "List the services with version, holder and lag.",
    "skip": "Skip the input at which a service has failed.",
    "retire": "Stop a service for good, and release its history.",
    "admit": "Let a retired or refused service run.",
    "rename": "Let copies with a new name continue a service.",
}
"""Names and summaries. A copy does not import the commands themselves."""


class _ServiceGroup(click.Group):
    """Has the parameters of the command `run`, to which it passes every command line without a subcommand."""

    def __init__(self, run: click.Command) -> None:
        super().__init__(run.name, params=run.params, help=run.help)
        self._run = copy.copy(run)
        lines = (f"  {name:8}{summary}" for name, summary in SUBCOMMANDS.items())
        self._run.epilog = "\n".join(("\b", "Commands, in place of MODULE:CLASS:", *lines))

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002
        return list(SUBCOMMANDS)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        return _operators().get_command(ctx, cmd_name)

    def collect_usage_pieces(self, ctx: click.Context) -> list[str]:
        return self._run.collect_usage_pieces(ctx)

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        chosen = _operators() if args and args[0] in SUBCOMMANDS else self._run
        return chosen.make_context(info_name, args, parent, **extra)


def _operators() -> click.Group:
    return import_module("seriatim.tools.commands.service.admin").command


command = _ServiceGroup(run_command)
