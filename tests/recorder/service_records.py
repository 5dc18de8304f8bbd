"""Sends a service's records without running a service."""

from seriatim._core.bus import encode_probe
from seriatim.client import Client
from seriatim.client._admin import administer
from seriatim.schemas import (
    Boolean,
    ManageService,
    ServiceAction,
    ServiceFailure,
    ServiceSettled,
    ServiceStarted,
    ServiceState,
)


def send(client: Client, record: bytes) -> int:
    """Return the seq of the accepted record."""
    return int(administer(client, encode_probe(record))[0]["seq"])


def start(client: Client, from_seq: int = 1, holder: str = "host 7") -> int:
    started = ServiceStarted(logic_version=1, seq=0, outputs=client.next_in - 1, from_seq=from_seq, holder=holder)
    return send(client, started.encode())


def reserving(*topics: str) -> bytes:
    """A probe that starts a service without outputs. It replaces the service's earlier reservations."""
    record = ServiceStarted(logic_version=1, seq=0, outputs=0, from_seq=1, holder="host 1")
    return encode_probe(record.encode() + "".join(f"{topic}\0" for topic in topics).encode())


def settle(client: Client, seq: int) -> int:
    fields = {
        "time": 0,
        "outputs": 0,
        "last_input": 0,
        "next_timer": 0,
        "hands_over": Boolean.FALSE,
        "has_snapshots": Boolean.TRUE,
    }
    return send(client, ServiceSettled(seq=seq, has_sets=Boolean.FALSE, **fields).encode())


def store_state(client: Client) -> int:
    """Store a snapshot of the present, and return its seq."""
    settle(client, seq := send(client, b""))
    send(client, ServiceState(seq=seq, bytes_before=0, bytes_left=0).encode() + b"state")
    return seq


def fail(client: Client, seq: int, error: str) -> None:
    send(client, ServiceFailure(seq=seq, callback=77).encode() + error.encode())


def retire(client: Client, name: str) -> None:
    fields = {"user": "", "new_name": "", "logic_version": 0, "seq": 0, "callback": 0}
    send(client, ManageService(action=ServiceAction.RETIRE, name=name, **fields).encode())
