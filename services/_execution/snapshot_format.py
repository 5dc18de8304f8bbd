"""The bytes of a service's snapshot file (docs/internals/snapshot-format.md)."""

import hashlib
import json
import struct
from collections.abc import Sequence
from itertools import accumulate, pairwise
from typing import Any, NamedTuple

from seriatim.errors import SnapshotRefused
from seriatim.recorder.event_log.position import LogPosition
from seriatim.services._execution.outputs import Outputs
from seriatim.services._execution.timers import Timer

MAGIC, FORMAT = b"SERISRVC", 2
PREFIX = struct.Struct("<8sII")
"""Magic, format, and the length of the header."""
CHECKSUM_BYTES = 32


class ServiceId(NamedTuple):
    """Copies with the same name and user are one service. `user` is empty for the operator."""

    name: str
    user: str


class ServiceSnapshot(NamedTuple):
    """All that a copy needs to continue after `position`. Format 1 lacks the fields that have a default."""

    position: LogPosition
    version: int
    data: bytes
    session: int
    timers: list[Timer]
    logged: int
    pending: Outputs
    logic_version: int = 0
    """0 before the service's first record."""
    repeating: Sequence[tuple[Timer, int]] = ()
    exchanges: dict[str, Any] | None = None
    is_denied: bool = False


def encode_snapshot(service: ServiceId, snapshot: ServiceSnapshot) -> bytes:
    """Return the content of a snapshot file. It has format 1 if possible, so that an upgrade can be rolled back."""
    fields = {
        "name": service.name,
        "user": service.user,
        "version": snapshot.version,
        "position": snapshot.position,
        "session": snapshot.session,
        "timers": snapshot.timers,
        "logged": snapshot.logged,
        "pending_seqs": snapshot.pending.seqs,
        "pending_bytes": [len(command) for command in snapshot.pending.commands],
    }
    added = {name: getattr(snapshot, name) for name in ServiceSnapshot._field_defaults}
    file_format, fields = (FORMAT, fields | added) if any(added.values()) else (1, fields)
    header = json.dumps(fields, separators=(",", ":")).encode()
    body = b"".join((PREFIX.pack(MAGIC, file_format, len(header)), header, *snapshot.pending.commands, snapshot.data))
    return body + hashlib.sha256(body).digest()


def decode_snapshot(content: bytes) -> tuple[ServiceId, ServiceSnapshot]:
    """Reverse `encode_snapshot`. Raises SnapshotRefused."""
    if len(content) < PREFIX.size + CHECKSUM_BYTES or not content.startswith(MAGIC):
        raise SnapshotRefused("it is not a snapshot of a service")
    if hashlib.sha256(memoryview(content)[:-CHECKSUM_BYTES]).digest() != content[-CHECKSUM_BYTES:]:
        raise SnapshotRefused("it is damaged or incomplete")
    _, file_format, header_bytes = PREFIX.unpack_from(content)
    if not 1 <= file_format <= FORMAT:
        raise SnapshotRefused(f"it has format {file_format}, and this release reads formats up to {FORMAT}")
    try:
        fields = json.loads(content[PREFIX.size : PREFIX.size + header_bytes])
        offsets = list(accumulate(fields["pending_bytes"], initial=PREFIX.size + header_bytes))
        return ServiceId(fields["name"], fields["user"]), ServiceSnapshot(
            position=LogPosition(*fields["position"]),
            version=fields["version"],
            data=content[offsets[-1] : -CHECKSUM_BYTES],
            session=fields["session"],
            timers=[Timer(*timer) for timer in fields["timers"]],
            logged=fields["logged"],
            pending=Outputs([content[start:end] for start, end in pairwise(offsets)], fields["pending_seqs"]),
            logic_version=fields.get("logic_version", 0),
            repeating=tuple((Timer(*timer), interval_ns) for timer, interval_ns in fields.get("repeating", ())),
            exchanges=fields.get("exchanges"),
            is_denied=fields.get("is_denied", False),
        )
    except (ValueError, TypeError, KeyError) as error:
        raise SnapshotRefused(f"its header is invalid: {error!r}") from None
