"""`seriatim keygen`: generate a logon key."""

from pathlib import Path

import click

from seriatim.auth.keys import write_key
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option
from seriatim.tools.output import emit


@click.command("keygen")
@click.argument("file", type=NonEmptyPath(dir_okay=False))
@json_option
def command(file: Path, *, as_json: bool) -> None:
    """Write a new random logon key to FILE, readable only by you.

    Pass it to nodes, recorders and other commands with --key-file, or in Python with `ClientConfig(key_file=…)`. Copy
    it to other machines over a secure channel. A logon does not reveal the key, and no journal contains it.

    \b
    Examples:
      seriatim keygen venue.key
      seriatim node my-journal --key-file venue.key \\
          --ingress 'aeron:udp?endpoint=127.0.0.1:9301'
    """
    write_key(file)
    emit({"key_file": str(file)}, as_json)
