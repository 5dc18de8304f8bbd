"""Reads PEM files, and the expiry of the certificates in them."""

from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from seriatim._common.text_files import encoding_of
from seriatim._core import certificates
from seriatim.errors import ConfigError


class Expiry(NamedTuple):
    """The end of a certificate's validity, and the common name of its subject."""

    not_after: datetime
    subject: str


def read_pem(path: Path | str) -> bytes:
    """Read a PEM file in any common encoding, as ASCII that every TLS library parses. Raises ConfigError."""
    try:
        content = Path(path).expanduser().read_bytes()
    except OSError as error:
        raise ConfigError(f"{path} cannot be read: {error.strerror}") from error
    text = content.decode(encoding_of(content), "ignore").encode("ascii", "ignore").replace(b"\0", b"")
    text = text.replace(b"----------BEGIN", b"-----\n-----BEGIN")  # files without a final newline were concatenated
    return b"".join(line.strip() + b"\n" for line in text.splitlines())


def first_expiry(path: Path) -> Expiry | None:
    """The earliest expiry in a PEM file; None if it has no certificate. Raises ConfigError."""
    expiries = certificates.expiries(read_pem(path))
    return min((Expiry(datetime.fromtimestamp(time_s, UTC), subject) for time_s, subject in expiries), default=None)
