"""Encrypts settings for the log, which analysts and auditors may read."""

import hashlib
import hmac
import json
import os
from collections.abc import Mapping
from typing import Any, NamedTuple

from seriatim._common.deltas import changes_between
from seriatim._core.settings import decrypt, encrypt
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError

NAME_BYTES, NONCE_BYTES = 64, 12
PADDING_BYTES = 256
"""A value is padded to a multiple of this, so that its length does not reveal a password's."""
KEY_ENTRY = b"key".ljust(NAME_BYTES, b"\0")
"""The one entry that is not encrypted. It holds the id of the key."""
FORMER_KEYS = "sealing/former"
"""The entry that lists the earlier keys, oldest first."""
PUBLIC_KINDS = "user", "removed", "node"
"""The kinds whose names stay readable. Any other name is replaced by a keyed hash."""


class SealedSettings(NamedTuple):
    """The settings as a replica has them."""

    revision: int
    entries: Mapping[bytes, bytes]
    removed_users: list[bytes]
    """The users that the engine knows as removed."""

    @property
    def key_id(self) -> str:
        """The id of the key that decrypts the entries."""
        return self.entries.get(KEY_ENTRY, b"").decode()


def key_id(key: str) -> str:
    """The public name of a key."""
    return hashlib.sha256(b"seriatim settings key" + bytes.fromhex(key)).hexdigest()[:16]


def keys_of(settings: Settings) -> list[str]:
    """All keys that the cluster has had, oldest first."""
    return [*settings.entries.get(FORMER_KEYS, ()), settings.key]


def tag_key(settings: Settings, kind: str) -> str:
    """The salt of the log's digests of one kind of credential; empty without a key. It outlasts a rotation."""
    first_key = keys_of(settings)[0]
    return hmac.digest(bytes.fromhex(first_key), f"{kind} tags".encode(), "sha256").hex() if first_key else ""


class Cipher:
    """Encrypts and decrypts entries with one key. It decrypts only those that have changed since the last call."""

    def __init__(self, key: str) -> None:
        self.key, self.key_id = key, key_id(key)
        self._name_key = hmac.digest(bytes.fromhex(key), b"names", "sha256")
        self._value_key = hmac.digest(bytes.fromhex(key), b"values", "sha256")
        self._opened: tuple[Mapping[bytes, bytes], Settings] = {}, Settings(key=key)

    def seal(self, changes: Changes) -> dict[bytes, bytes]:
        """The changes in the form of the log."""
        return dict(self._seal(name, value) for name, value in changes.items())

    def seal_all(self, entries: Mapping[str, Any], old: SealedSettings) -> dict[bytes, bytes]:
        """The change that replaces all entries of the log, and its key."""
        return dict.fromkeys(old.entries, b"") | self.seal({**entries}) | {KEY_ENTRY: self.key_id.encode()}

    def open(self, sealed: SealedSettings) -> Settings:
        """Decrypt the settings. Raises ConfigError."""
        (old, settings), changes = self._opened, Changes()
        for logged_name, sealed_value in changes_between(old, sealed.entries).items():
            if logged_name != KEY_ENTRY:
                name, value = self._open(logged_name, sealed_value or old[logged_name])
                changes[name] = value if sealed_value else None
        self._opened = sealed.entries, settings.changed(changes, revision=sealed.revision)
        return self._opened[1]

    def _seal(self, name: str, value: Any) -> tuple[bytes, bytes]:
        kind, digest = name.partition("/")[0], hmac.digest(self._name_key, name.encode(), "sha256")[:16]
        logged_name = (name if kind in PUBLIC_KINDS else f"{kind}/{digest.hex()}").encode().ljust(NAME_BYTES, b"\0")
        if value is None:
            return logged_name, b""
        plain, nonce = json.dumps([name, value], separators=(",", ":")).encode(), os.urandom(NONCE_BYTES)
        padded = plain + b" " * (-len(plain) % PADDING_BYTES)
        return logged_name, nonce + encrypt(self._value_key, nonce, logged_name, padded)

    def _open(self, logged_name: bytes, value: bytes) -> tuple[str, Any]:
        plain = decrypt(self._value_key, value[:NONCE_BYTES], logged_name, value[NONCE_BYTES:])
        if plain is None:
            raise ConfigError(f"the log's settings cannot be decrypted with the key {self.key_id}")
        return tuple(json.loads(plain))
