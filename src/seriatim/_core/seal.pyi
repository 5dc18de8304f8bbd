from typing import Self, final

from typing_extensions import Buffer

__all__ = ["MerkleTree", "is_signed", "public_key", "sign"]

@final
class MerkleTree:
    """The Merkle tree of RFC 9162, section 2.1.1, with SHA-256. Add either blocks or subtrees."""

    def __new__(cls) -> Self: ...
    def add_blocks(self, blocks: Buffer) -> None:
        """Add each of these concatenated blocks as a leaf."""

    def add_subtree(self, root: bytes) -> None:
        """Add a subtree. All must have the same number of leaves, a power of 2, except that the last may have fewer."""

    def root(self) -> bytes: ...

def public_key(private_key: bytes) -> bytes | None:
    """The 32 bytes of the public key; None unless `private_key` is an Ed25519 key in PKCS #8."""

def sign(private_key: bytes, message: bytes) -> bytes | None:
    """The Ed25519 signature; None unless `private_key` is an Ed25519 key in PKCS #8."""

def is_signed(public_key: bytes, message: bytes, signature: bytes) -> bool: ...
