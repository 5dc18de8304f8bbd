"""Reads PEM files, and the expiry of the certificates in them."""

import base64
import re
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

from seriatim._common.text_files import encoding_of
from seriatim._core import certificates
from seriatim.errors import ConfigError

EXPIRY_WARNING = timedelta(days=14)
"""Warning period before a certificate expires. ACME clients renew 30 days ahead, so they cause no warning."""
RENEWED = threading.Event()
"""Set when this process has replaced its own certificate files, so that it reports their new expiry."""
PRIVATE_KEY = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?PRIVATE KEY-----\n?", re.DOTALL)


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


def read_certificates(path: Path) -> str:
    """Like `read_pem`, but without any private key that shares the file, so that the result can be passed on."""
    return PRIVATE_KEY.sub(b"", read_pem(path)).decode()


def as_pem(*ders: bytes) -> str:
    """Certificates as PEM."""
    bodies = ("\n".join(re.findall(".{1,64}", base64.b64encode(der).decode())) for der in ders)
    return "".join(f"-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n" for body in bodies)


def matching_key(chain: bytes, keys: bytes) -> bytes:
    """The key of the first certificate. A renewal leaves two in the key file, because it cannot replace both files at
    once. Raises ValueError.
    """
    if not (parsed := certificates.parse(chain)):
        raise ValueError("it contains no PEM certificate, or a damaged one")
    for key in PRIVATE_KEY.findall(keys) or [keys]:
        if certificates.public_key(key) == parsed[0].public_key:
            return key
    raise ValueError("the key belongs to another certificate")


def first_expiry(path: Path) -> Expiry | None:
    """The earliest expiry in a PEM file; None if it has no certificate. Raises ConfigError."""
    expiries = ((each.not_after_s, each.common_name) for each in certificates.parse(read_pem(path)))
    return min((Expiry(datetime.fromtimestamp(time_s, UTC), subject) for time_s, subject in expiries), default=None)
