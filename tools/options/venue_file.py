"""The commands whose options are the keys of a venue file."""

from importlib import import_module
from typing import Any

import click

from seriatim.tools.main import module_of
from seriatim.tools.options.retention import retention_options
from seriatim.tools.options.shared import nodes_option, option


@click.command()
@nodes_option("", default=None)
@option("--metrics")
@option("--back-pressure/--no-back-pressure", default=None)
@retention_options("")
def _top_level(**_: Any) -> None:
    """Declares the options of `seriatim up` that are also settings."""


def command_named(name: str) -> click.Command:
    """The command for `read_venue_file`. It is imported on demand, because each takes long to load."""
    return _top_level if name == "up" else import_module(module_of(name)).command
