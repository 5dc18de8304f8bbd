"""The record with which a session whose name begins with `service:` reserves topics."""

from seriatim._core.bus import encode_probe
from seriatim.schemas import ServiceStarted


def reserving(*topics: str) -> bytes:
    """A probe that starts a service without outputs. It replaces the service's earlier reservations."""
    record = ServiceStarted(logic_version=1, seq=0, outputs=0, from_seq=1, holder="host 1")
    return encode_probe(record.encode() + "".join(f"{topic}\0" for topic in topics).encode())
