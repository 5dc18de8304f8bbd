"""ChaCha20-Poly1305 (RFC 8439) for the values of a cluster's settings. `name` is the associated data."""

__all__ = ["decrypt", "encrypt"]

def encrypt(key: bytes, nonce: bytes, name: bytes, plain: bytes) -> bytes: ...
def decrypt(key: bytes, nonce: bytes, name: bytes, sealed: bytes) -> bytes | None:
    """None unless the value was encrypted with this key, nonce and name."""
