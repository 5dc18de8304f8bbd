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
    return _digest("api-key", key_hash)[:FINGERPRINT_BYTES].hex()


def client_fingerprint(comp_id: str, password: bytes, gateway_user: str = "") -> str:
    """The fingerprint of a FIX client, which is as secret as its password. Knowing it is the right to revoke it, so a
    client without a password has one for each gateway user.
    """
    return _digest("fix-client", comp_id, password.hex(), "" if password else gateway_user)[:FINGERPRINT_BYTES].hex()


def issued_fingerprint(kind: str, secret: str) -> str:
    """The fingerprint of what a cluster stores of a secret: an API key's hash, or a FIX client's fingerprint."""
    return key_fingerprint(secret) if secret and kind == "api-key" else secret


def name_digest(kind: str, name: str) -> bytes:
    """The first part of a `credential`."""
    return _digest("name", kind, name)[:NAME_BYTES]


def credential(kind: str, name: str, fingerprint: str) -> bytes:
    """The value that a logon names."""
    return name_digest(kind, name) + bytes.fromhex(fingerprint)


def secret_digest(salt: str, owner: str, secret: bytes, reuses: int = 0) -> bytes:
    """The `SecretDigest` that binds an owner in the log. Without the salt, it confirms no guess of the secret."""
    return (
        _digest("salt", salt)[:2] + min(reuses, 0xFFFF).to_bytes(2) + _digest("secret", salt, owner, secret.hex())[:12]
    )


def _digest(*parts: str) -> bytes:
    return hashlib.sha256(json.dumps(parts).encode()).digest()
