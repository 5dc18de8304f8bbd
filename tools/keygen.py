"""`seriatim keygen`: generate a logon key, or a key pair for seals."""

from pathlib import Path

import click

from seriatim.auth.keys import write_key
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit


@click.command("keygen")
@click.argument("file", type=NonEmptyPath(dir_okay=False))
@option("--seal", is_flag=True, help="Write an Ed25519 key for `journal seal` instead, and its public key to FILE.pub.")
@json_option
def command(file: Path, *, seal: bool, as_json: bool) -> None:
    """Write a new random logon key to FILE, readable only by you.

    Pass it to nodes, recorders and other commands with --key-file, or in Python with `ClientConfig(key_file=…)`. Copy
    it to other machines over a secure channel. A logon does not reveal the key, and no journal contains it.

    \b
    Examples:
      seriatim keygen venue.key
      seriatim keygen --seal seal.key
      seriatim node my-journal --key-file venue.key \\
          --ingress 'aeron:udp?endpoint=127.0.0.1:9301'
    """
    if not seal:
        write_key(file)
        return emit({"key_file": str(file)}, as_json)
    from seriatim.dataset.seal.keys import write_key_pair  # noqa: PLC0415 - a logon key needs no native code

    public_file, key = write_key_pair(file)
    return emit(
        {"key_file": str(file), "public_key_file": str(public_file), "key_fingerprint": key.fingerprint}, as_json
    )
