"""`seriatim journal seal`: sign a proof of a journal's contents."""

from datetime import UTC, datetime
from pathlib import Path

import click

from seriatim.auth.keys import read_key
from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress


@click.command("seal", short_help="Sign a proof of the journal's contents.")
@JOURNAL
@click.argument("path", metavar="[FILE]", type=NonEmptyPath(dir_okay=False), required=False)
@option(
    "--signing-key",
    type=NonEmptyPath(exists=True, dir_okay=False),
    required=True,
    help="Ed25519 private key in PEM, from `seriatim keygen --seal` or OpenSSL.",
)
@KEY_FILE
@json_option
def seal_command(folder: Path, path: Path | None, signing_key: Path, key_file: Path | None, as_json: bool) -> None:
    """Write a seal of the journal in directory JOURNAL to the new file FILE.

    The seal signs a Merkle root over every byte of the committed blocks, the stored schemas and the skipped
    commands. With the public key, `seriatim journal verify --seal` proves that none of it has changed since. A node may
    be writing JOURNAL, which is not modified.

    By default, FILE is JOURNAL-SEQ.seal in the current directory, named after the last sealed seq.

    \b
    Examples:
      seriatim keygen --seal seal.key
      seriatim journal seal my-venue/journal monday.seal --signing-key seal.key
      seriatim journal verify my-venue/journal --seal monday.seal \\
          --public-key seal.key.pub
    """
    from seriatim.dataset.seal.keys import read_signing_key, write_new  # noqa: PLC0415 - loads the engine
    from seriatim.dataset.seal.sealing import describe_journal  # noqa: PLC0415

    if path is not None and path.exists():
        raise click.BadParameter(f"{path} already exists, and is never overwritten", param_hint="FILE")
    signer = read_signing_key(signing_key)
    with progress("hashing", journal_end(folder)) as advance_to:
        statement = describe_journal(folder, signer.public_key, datetime.now(UTC), read_key(key_file), advance_to)
    path = path or Path(f"{folder.resolve().name}-{statement.seqs.stop - 1}.seal")
    write_new(path, statement.signed(signer))
    result = {
        "seal": str(path),
        "sealed_blocks": len(statement.blocks),
        "first_sealed_seq": statement.seqs.start,
        "last_sealed_seq": statement.seqs.stop - 1,
        "merkle_root": statement.root,
        "key_fingerprint": statement.key_fingerprint,
    }
    emit(result, as_json, f"{folder}, sealed")
