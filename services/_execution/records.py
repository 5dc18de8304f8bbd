"""Reads and writes service records (docs/reference/protocol.md), including the parts of a snapshot."""

from collections.abc import Iterator
from typing import NamedTuple, TypeAlias

from seriatim._core import bus
from seriatim.auth.users import user_label
from seriatim.recorder.event_log.record import Events
from seriatim.schemas import (
    ManageService,
    ServiceFailure,
    ServiceMark,
    ServiceSettled,
    ServiceStarted,
    ServiceState,
    decode,
)

HEADER_BYTES = 8
PART_BYTES = bus.PAYLOAD_BYTES_MAX - 64
SETTLED = ServiceSettled.TEMPLATE_ID.to_bytes(2, "little")
STATE = ServiceState.TEMPLATE_ID.to_bytes(2, "little")
MANAGE = ManageService.TEMPLATE_ID.to_bytes(2, "little")

Fields: TypeAlias = ServiceStarted | ServiceSettled | ServiceMark | ServiceState | ServiceFailure | ManageService
Probe: TypeAlias = tuple[int, int, int, bytes]


class ServiceRecord(NamedTuple):
    """A record in the log."""

    seq: int
    time_ns: int
    fields: Fields
    trailer: bytes


def encode_record(fields: Fields, trailer: bytes = b"") -> bytes:
    """The command that logs a record."""
    return bus.encode_probe(fields.encode() + trailer)


def records_among(probes: list[Probe], session: int, name: str, user: str) -> list[ServiceRecord]:
    """The records of one service. A `ServiceSettled` is left out if the next record is another."""
    own = [each for each in probes if each[3] and (each[2] == session or each[3][2:4] == MANAGE)]
    records = []
    for index, (seq, time_ns, _, payload) in enumerate(own, 1):
        if payload[2:4] == SETTLED and index < len(own) and own[index][3][2:4] == SETTLED:
            continue
        root_bytes = HEADER_BYTES + int.from_bytes(payload[:2], "little")
        fields = decode(payload[:root_bytes])
        if isinstance(fields, Fields) and (
            not isinstance(fields, ManageService) or (fields.name, fields.user or "") == (name, user)
        ):
            records.append(ServiceRecord(seq, time_ns, fields, payload[root_bytes:]))
    return records


def session_in(batch: Events, name: str, user: str) -> int:
    """A service's session, if the batch has one of its commands; otherwise 0."""
    sessions = bus.service_sessions(batch.attribution) if batch.commands else ()
    return next((session for session, *owner in sessions if owner == [user_label(user), name]), 0)


def state_parts(seq: int, content: bytes) -> Iterator[bytes]:
    """The commands that log the snapshot after `seq`."""
    for offset in range(0, len(content), PART_BYTES):
        part = content[offset : offset + PART_BYTES]
        yield encode_record(
            ServiceState(seq=seq, bytes_before=offset, bytes_left=len(content) - offset - len(part)), part
        )


class StateAssembler:
    """Joins the parts of snapshots. The node has checked their order."""

    def __init__(self) -> None:
        self._parts: list[bytes] | None = None

    def add(self, fields: ServiceState, part: bytes) -> bytes | None:
        """Return the snapshot that this part completes, unless its first part was missed."""
        if not fields.bytes_before:
            self._parts = []
        if self._parts is None:
            return None
        self._parts.append(part)
        if fields.bytes_left:
            return None
        parts, self._parts = self._parts, None
        return b"".join(parts)
