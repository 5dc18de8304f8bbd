from collections.abc import Sequence

__all__ = ["check_member", "expiries", "generate", "issue", "trusts"]

def generate(cluster_id: bytes, member_ids: Sequence[int]) -> list[tuple[str, str]]:
    """The certificate and key, as PEM, of a new authority and then of each member."""

def issue(cluster_id: bytes, member_id: int, ca_pem: bytes, ca_key_pem: bytes) -> tuple[str, str] | None:
    """The certificate and key of an additional member; None unless `ca_key_pem` belongs to this cluster's authority."""

def expiries(pem: bytes) -> list[tuple[int, str]]:
    """The expiry, in Unix seconds, and the common name of each well-formed certificate."""

def trusts(authorities_pem: bytes, chain_pem: bytes) -> bool:
    """True if the gateways' native ports would now accept a client with this chain, leaf first."""

def check_member(cluster_id: bytes, member_id: int, pems: Sequence[bytes]) -> None:
    """Raise ConfigError unless a member can use this authority, certificate and key."""
