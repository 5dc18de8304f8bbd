from collections.abc import Sequence

__all__ = ["generate"]

def generate(cluster_id: bytes, member_ids: Sequence[int]) -> list[tuple[str, str]]:
    """The certificate and key, as PEM, of a new authority and then of each member."""
