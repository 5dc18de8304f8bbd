from collections.abc import Sequence

__all__ = ["generate", "issue"]

def generate(cluster_id: bytes, member_ids: Sequence[int]) -> list[tuple[str, str]]:
    """The certificate and key, as PEM, of a new authority and then of each member."""

def issue(cluster_id: bytes, member_id: int, ca_pem: bytes, ca_key_pem: bytes) -> tuple[str, str] | None:
    """The certificate and key of a further member; None unless the key is that of this cluster's authority."""
