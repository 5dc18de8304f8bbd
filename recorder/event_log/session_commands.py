"""Commands that carry gateway fields. The log stores them verbatim, prefixed with a checksum, next to the record of
their events. `sequencer/src/event_log/session_commands.rs` defines their format.
"""

from typing import Any

import numpy as np

from seriatim._core import recording
from seriatim.journal.errors import EventLogDamaged
from seriatim.journal.format.block import crc32c

_CRC_BYTES = 4


def seal(data: bytes) -> bytes:
    """Prefix a record's commands, or a checkpoint, with a checksum."""
    return crc32c(0, data).to_bytes(_CRC_BYTES, "little") + data


def unseal(value: Any, what: str = "the commands stored with a record") -> bytes:
    """A copy of a sealed value without its checksum. Raises `EventLogDamaged` on a checksum mismatch."""
    crc, data = value[:_CRC_BYTES], bytes(value[_CRC_BYTES:])
    if int.from_bytes(crc, "little") != crc32c(0, data):
        raise EventLogDamaged(f"{what}: the checksum does not match")
    return data


def answered_commands(commands: bytes, rows: np.ndarray, bytes_max: int | None = None) -> tuple[int, bytes]:
    """Select the commands that one session's EVENT rows respond to, up to `bytes_max`. Return the number of rows
    covered, and the commands.
    """
    if not commands or not len(rows):
        return len(rows), b""
    return recording.answered_commands(commands, np.ascontiguousarray(rows), bytes_max or len(commands))
