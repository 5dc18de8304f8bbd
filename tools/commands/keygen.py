"""`seriatim keygen`: generate a logon key, a key pair for seals, or the certificates for encrypted UDP."""

import tempfile
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import click

from seriatim._core import tls
from seriatim.auth._tls import handshake_error
from seriatim.auth.certificates import read_pem
from seriatim.auth.keys import write_key
from seriatim.errors import ConfigError
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit


class TlsFiles(NamedTuple):
    """The files for encrypted UDP: a certificate and key for the CA, and another pair for nodes and recorders."""

    ca: Path
    ca_key: Path
    certificate: Path
    key: Path

    @property
    def server_options(self) -> tuple[str, ...]:
        """The options that give a node or a recorder this identity."""
        return "--tls-certificate", str(self.certificate), "--tls-key", str(self.key)


def write_tls_files(folder: Path, *, renew: bool = False) -> TlsFiles:
    """Create a CA and a server certificate. With `renew`, keep the existing CA. Raises ConfigError."""
    files = TlsFiles(*(folder / name for name in ("ca.pem", "ca.key", "server.pem", "server.key")))
    try:
        if not renew:
            if existing := [file for file in files if file.exists()]:
                raise ConfigError(f"{existing[0]} already exists; name a new directory, or add --renew")
            folder.mkdir(parents=True, exist_ok=True)
            _write_identity(files.ca, files.ca_key, tls.generate_authority())
        _write_identity(files.certificate, files.key, _issue(files))
    except OSError as error:
        raise ConfigError(f"cannot write into the directory {folder}: {error.strerror}") from error
    return files


def _issue(files: TlsFiles) -> tuple[str, str]:
    """Issue a server certificate and key, and verify them against the CA with a trial handshake."""
    ca, ca_key = read_pem(files.ca), read_pem(files.ca_key)
    with suppress(ValueError):
        certificate, key = tls.issue(ca_key.decode())
        if not handshake_error(ca, tls.ServerCertificate(certificate.encode(), key.encode())):
            return certificate, key
    raise ConfigError(f"{files.ca_key} is not the key of {files.ca}; use the pair that keygen wrote")


def _write_identity(certificate_file: Path, key_file: Path, pems: tuple[str, str]) -> None:
    """Write a certificate and its key. Existing files are replaced only once both new ones are complete."""
    with tempfile.TemporaryDirectory(dir=key_file.parent) as staging:
        for file, pem, mode in zip((certificate_file, key_file), pems, (0o644, 0o600), strict=True):
            Path(staging, file.name).touch(mode)
            Path(staging, file.name).write_text(pem)
        for file in (certificate_file, key_file):
            Path(staging, file.name).replace(file)


@click.command("keygen")
@click.argument("file", type=NonEmptyPath())
@option("--seal", is_flag=True, help="Write an Ed25519 key for `journal seal` instead, and its public key to FILE.pub.")
@option(
    "--tls", "for_tls", is_flag=True, help="Write the certificates for encrypted UDP into the directory FILE instead."
)
@option("--renew", is_flag=True, help="With --tls: replace server.pem and server.key, and keep the authority.")
@json_option
def command(file: Path, *, seal: bool, for_tls: bool, renew: bool, as_json: bool) -> None:
    """Write a new random logon key to FILE, readable only by you.

    Name it as a user's key-file in venue.toml. The user passes it with --key-file, or in Python with
    `ClientConfig(key_file=…)`. Copy it to other machines over a secure channel. A logon does not reveal the key, and
    no journal contains it.

    --tls writes server.pem and server.key for nodes and recorders, ca.pem for clients, and ca.key for --renew.

    \b
    Examples:
      seriatim keygen my-venue/alice.key
      seriatim keygen --seal seal.key
      seriatim keygen --tls tls
    """
    if for_tls and seal:
        raise click.UsageError("--tls and --seal write different files; use one at a time")
    if for_tls:
        files = write_tls_files(file, renew=renew)
        return emit({f"{name}_file": str(path) for name, path in files._asdict().items()}, as_json)
    if renew:
        raise click.UsageError("--renew needs --tls")
    if file.is_dir():
        raise click.UsageError(f"{file} is a directory; name a file")
    if not seal:
        write_key(file)
        return emit({"key_file": str(file)}, as_json)
    from seriatim.dataset.seal.keys import write_key_pair  # noqa: PLC0415 - only seals need the dataset

    public_file, key = write_key_pair(file)
    return emit(
        {"key_file": str(file), "public_key_file": str(public_file), "key_fingerprint": key.fingerprint}, as_json
    )
