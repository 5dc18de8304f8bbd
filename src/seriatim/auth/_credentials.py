"""Identifies API keys and FIX clients towards a cluster. See `sequencer/src/ingress/credentials.rs`."""

import hashlib
import json

NAME_BYTES, FINGERPRINT_BYTES = 12, 20
CREDENTIALS_MAX = 256
"""The most credentials that one logon may name."""
CUSTOMER_KEY = b"customer key"
"""The name in the credential of every customer's key. Its fingerprint is the start of the key's hash."""
KINDS = {"http": "api-key", "fix": "fix-client"}
"""The kind of credential of each kind of gateway."""


def key_fingerprint(key_hash: str) -> str:
    """The fingerprint of an API key. It does not depend on the name, because a key can be renamed."""
    return digest_of("api-key", key_hash)[:FINGERPRINT_BYTES].hex()


def client_fingerprint(comp_id: str, password: bytes, gateway_user: str = "") -> str:
    """The fingerprint of a FIX client, which is as secret as its password. Knowing it is the right to revoke it, so a
    client without a password has one for each gateway user.
    """
    return digest_of("fix-client", comp_id, password.hex(), "" if password else gateway_user)[:FINGERPRINT_BYTES].hex()


def issued_fingerprint(kind: str, secret: str) -> str:
    """The fingerprint of what a cluster stores of a secret: an API key's hash, or a FIX client's fingerprint."""
    return key_fingerprint(secret) if secret and kind == "api-key" else secret


def name_digest(kind: str, name: str) -> bytes:
    """The first part of a `credential`."""
    return digest_of("name", kind, name)[:NAME_BYTES]


def credential(kind: str, name: str, fingerprint: str) -> bytes:
    """The value that a logon names."""
    return name_digest(kind, name) + bytes.fromhex(fingerprint)


def digest_of(*parts: str) -> bytes:
    """The SHA-256 of several texts."""
    return hashlib.sha256(json.dumps(parts).encode()).digest()
