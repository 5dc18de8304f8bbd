from collections.abc import Sequence
from typing import final

__all__ = [
    "Certificate",
    "cross_sign",
    "generate",
    "parse",
    "public_key",
    "refusal",
    "request",
    "sign",
    "trusts",
]

@final
class Certificate:
    """The unverified fields of a certificate; see `aeron/x509/src/fields.rs`."""

    @property
    def der(self) -> bytes: ...
    @property
    def not_after_s(self) -> int: ...
    @property
    def common_name(self) -> str: ...
    @property
    def names(self) -> list[str]: ...
    @property
    def subject(self) -> bytes: ...
    @property
    def issuer(self) -> bytes: ...
    @property
    def public_key(self) -> bytes: ...
    @property
    def renewal(self) -> tuple[int, int] | None: ...
    @property
    def is_root(self) -> bool: ...

def generate(cluster_id: bytes, member_ids: Sequence[int]) -> list[tuple[str, str]]:
    """The certificate and key, as PEM, of a new authority and then of each member."""

def parse(pem: bytes) -> list[Certificate]:
    """The well-formed certificates."""

def trusts(authorities_pem: bytes, chain_pem: bytes) -> bool | None:
    """True if a client's chain, leaf first, is valid now; None if it uses a feature that the verifier lacks."""

def refusal(ca_pem: bytes, chain_pem: bytes, name: str, expiry_cutoff_s: int | None) -> str | None:
    """The reason for which a peer would now refuse this chain. Expiries from the cutoff on are ignored."""

def public_key(key_pem: bytes) -> bytes:
    """The `Certificate.public_key` of a private key. Raises ValueError, as do the following."""

def request(common_name: str, names: Sequence[str]) -> tuple[str, str]:
    """A certificate signing request and its new key, as PEM."""

def sign(
    issuer: tuple[str, str],
    request_pem: str,
    common_name: str,
    names: Sequence[str],
    renewal: tuple[int, tuple[int, int]] | None,
) -> bytes:
    """A certificate as DER. `issuer` is a chain and its key, and `renewal` the expiry and `Certificate.renewal`."""

def cross_sign(issuer: tuple[str, str], authority_pem: str) -> bytes:
    """Another authority's certificate under this issuer, as DER."""
