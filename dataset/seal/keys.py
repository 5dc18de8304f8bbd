"""Ed25519 keys in the PEM files that OpenSSL writes: PKCS #8 and SubjectPublicKeyInfo, as in RFC 8410."""

import base64
import binascii
import hashlib
import os
import re
import secrets
from dataclasses import dataclass, field
from pathlib import Path

from seriatim._common.text_files import encoding_of
from seriatim._core import seal as native
from seriatim.errors import ConfigError

KEY_BYTES = 32
FILE_BYTES_MAX = 1 << 20
"""Maximum size of a key or seal file."""
PUBLIC_SUFFIX = ".pub"
_PRIVATE_PREFIX = bytes.fromhex("302e020100300506032b657004220420")
_PUBLIC_PREFIX = bytes.fromhex("302a300506032b6570032100")
"""The DER bytes that precede a key's 32 raw bytes."""
_PEM = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----", re.DOTALL)
_KEYGEN = "`seriatim keygen --seal FILE` creates a pair"
_OTHER_KINDS = {
    "PUBLIC KEY": "is a public key; a seal is signed with the private one",
    "PRIVATE KEY": f"is a private key; specify the public one, which ends in {PUBLIC_SUFFIX}",
    "ENCRYPTED PRIVATE KEY": "is encrypted; pass the output of `openssl pkey -in FILE` instead, through a pipe",
}


@dataclass(frozen=True, slots=True)
class PublicKey:
    """The key with which an auditor checks a seal."""

    raw: bytes

    @property
    def fingerprint(self) -> str:
        """SHA-256 of the key's DER encoding, in hexadecimal."""
        return hashlib.sha256(_PUBLIC_PREFIX + self.raw).hexdigest()

    def has_signed(self, message: bytes, signature: bytes) -> bool:
        return native.is_signed(self.raw, message, signature)


@dataclass(frozen=True, slots=True)
class SigningKey:
    """The key that signs seals."""

    der: bytes = field(repr=False)

    @property
    def public_key(self) -> PublicKey:
        return PublicKey(native.public_key(self.der) or b"")

    def sign(self, message: bytes) -> bytes:
        return native.sign(self.der, message) or b""


def write_key_pair(path: Path) -> tuple[Path, PublicKey]:
    """Write a new private key, readable by its owner only, and its public key beside it. Return the path and value
    of the public key. Raises ConfigError if either file exists.
    """
    key, public_path = SigningKey(_PRIVATE_PREFIX + secrets.token_bytes(KEY_BYTES)), Path(f"{path}{PUBLIC_SUFFIX}")
    write_new(path, _pem("PRIVATE KEY", key.der), 0o600)
    try:
        write_new(public_path, _pem("PUBLIC KEY", _PUBLIC_PREFIX + key.public_key.raw))
    except BaseException:
        path.unlink()
        raise
    return public_path, key.public_key


def read_signing_key(path: Path) -> SigningKey:
    """Read an unencrypted Ed25519 private key. Raises ConfigError for any other content, and OSError."""
    der = _read_pem(path, "PRIVATE KEY")
    if native.public_key(der) is None:
        raise ConfigError(f"{path} is not an Ed25519 key; {_KEYGEN}")
    return SigningKey(der)


def read_public_key(path: Path) -> PublicKey:
    """Read an Ed25519 public key. Raises ConfigError for any other content, and OSError."""
    der = _read_pem(path, "PUBLIC KEY")
    if der[:-KEY_BYTES] != _PUBLIC_PREFIX:
        raise ConfigError(f"{path} is not an Ed25519 key; ask for the public key of the seal's signer")
    return PublicKey(der[-KEY_BYTES:])


def read_small_text(path: Path) -> str:
    """The text of a key or a seal, even if an editor or a mailer has changed its encoding. Raises OSError."""
    with path.open("rb") as file:
        content = file.read(FILE_BYTES_MAX)
    return content.decode(encoding_of(content), errors="replace")


def write_new(path: Path, text: str, mode: int = 0o666) -> None:
    """Create a file durably, or not at all. Raises ConfigError if it exists, and OSError."""
    try:
        fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    except FileExistsError:
        raise ConfigError(f"{path} already exists, and is never overwritten: choose a new file name") from None
    try:
        with open(fd, "wb") as file:
            file.write(text.encode())
            file.flush()
            os.fsync(fd)
    except BaseException:
        path.unlink()
        raise


def _pem(label: str, der: bytes) -> str:
    return f"-----BEGIN {label}-----\n{base64.b64encode(der).decode()}\n-----END {label}-----\n"


def _read_pem(path: Path, label: str) -> bytes:
    sections = dict(_PEM.findall(read_small_text(path)))
    if label not in sections:
        problem = next((_OTHER_KINDS[kind] for kind in sections if kind in _OTHER_KINDS), None)
        raise ConfigError(f"{path} {problem or f'has no line `-----BEGIN {label}-----`; {_KEYGEN}'}")
    try:
        return base64.b64decode("".join(sections[label].split()), validate=True)
    except (binascii.Error, ValueError):
        raise ConfigError(f"{path} is damaged: its key is not valid Base64") from None
