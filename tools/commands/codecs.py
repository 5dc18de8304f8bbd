"""`seriatim codecs`: generate Python codecs for a user's SBE schema."""

import re
from pathlib import Path

import click

from seriatim.errors import ConfigError
from seriatim.schemas._xml_model import read_xml_model
from seriatim.schemas.codegen import render
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, replacing

GENERATOR = "seriatim codecs"


@click.command("codecs")
@click.argument("schema", type=NonEmptyPath(dir_okay=False))
@option(
    "--output",
    type=NonEmptyPath(dir_okay=False),
    metavar="FILE",
    show_default="NAME_codecs.py, next to NAME.xml",
    help="The module to write.",
)
@json_option
def command(schema: Path, *, output: Path | None, as_json: bool) -> None:
    """Generate a Python module with a typed class for each message of SCHEMA, an SBE schema in XML.

    Pass an instance to `client.publish` as the payload, and read a received payload with the module's `decode`. Run the
    command again after changing the schema. It needs neither Java nor sbe-tool, and overwrites only its own output.

    \b
    Examples:
      seriatim codecs quotes.xml
      seriatim codecs quotes.xml --output quotes.py
    """
    model = read_xml_model(schema)
    output = output or schema.with_name(re.sub(r"\W|^(?=\d)", "_", schema.stem) + "_codecs.py")
    if output.is_file() and (old := output.read_bytes()) and f"`{GENERATOR}`; do not edit".encode() not in old:
        raise ConfigError(
            f"{output} exists and is not from this command; remove it, or name another file with --output"
        )
    with replacing(output) as file:
        file.write(render(model, schema.name, GENERATOR).encode())
    names = [message.name for message in model.messages]
    emit({"file": str(output), "schema_id": model.id, "version": model.version, "messages": names}, as_json)
