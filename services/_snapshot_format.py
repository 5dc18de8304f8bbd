"""The bytes of a service's snapshot file (docs/internals/snapshot-format.md)."""

import hashlib
import json
import struct
from itertools import accumulate, pairwise
from typing import NamedTuple

from seriatim.errors import SnapshotRefused
from seriatim.recorder.event_log.position import LogPosition
from seriatim.services._machine import ServiceSnapshot
from seriatim.services._outputs import Outputs
from seriatim.services._timers import Timer

MAGIC, FORMAT = b"SERISRVC", 1
PREFIX = struct.Struct("<8sII")
"""Magic, format, and the length of the header."""
CHECKSUM_BYTES = 32


class ServiceId(NamedTuple):
    """Copies with the same name and user are one service. `user` is empty for the operator."""

    name: str
    user: str


def encode_snapshot(service: ServiceId, snapshot: ServiceSnapshot) -> bytes:
    """Return the content of a snapshot file."""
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
    header = json.dumps(fields, separators=(",", ":")).encode()
    body = b"".join((PREFIX.pack(MAGIC, FORMAT, len(header)), header, *snapshot.pending.commands, snapshot.data))
    return body + hashlib.sha256(body).digest()


def decode_snapshot(content: bytes) -> tuple[ServiceId, ServiceSnapshot]:
    """Reverse `encode_snapshot`. Raises SnapshotRefused."""
    if len(content) < PREFIX.size + CHECKSUM_BYTES or not content.startswith(MAGIC):
        raise SnapshotRefused("it is not a snapshot of a service")
    if hashlib.sha256(memoryview(content)[:-CHECKSUM_BYTES]).digest() != content[-CHECKSUM_BYTES:]:
        raise SnapshotRefused("it is damaged or incomplete")
    _, file_format, header_bytes = PREFIX.unpack_from(content)
    if file_format != FORMAT:
        raise SnapshotRefused(f"it has format {file_format}, and this release reads format {FORMAT}")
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
        )
    except (ValueError, TypeError, KeyError) as error:
        raise SnapshotRefused(f"its header is invalid: {error!r}") from None
