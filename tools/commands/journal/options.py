"""Arguments and options shared by the commands that read a journal."""

import click

from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import key_file_option, option

KEY_FILE = key_file_option("The venue's operator.key. [default: the empty key]")
JOURNAL = click.argument("folder", metavar="JOURNAL", type=NonEmptyPath())
FROM = option(
    "--from",
    "snapshot",
    type=NonEmptyPath(exists=True, dir_okay=False),
    help="Start from this snapshot of the journal instead of its first message.",
)
