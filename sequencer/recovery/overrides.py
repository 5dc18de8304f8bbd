"""Overrides: operator decisions that are recorded outside the log. There is one kind, which skips a poison command.

An override is stored in the journal's `meta` under its seq. It identifies the command by the CRC of its frame, and is
authenticated with the operator's key: HMAC-SHA-256 over the cluster id, the seq and that CRC. After a key change the
overrides must be recreated.
"""

import hashlib
import hmac
import struct
from dataclasses import dataclass

from seriatim.errors import OverrideRefused
from seriatim.journal import JournalReader, Meta
from seriatim.sequencer.replica import Replica, Skip

_HMAC_CONTEXT = b"seriatim skip 1"
_SKIP = struct.Struct("<I32s")


@dataclass(frozen=True, slots=True)
class Override:
    """A stored override, not yet authenticated."""

    seq: int
    crc: int
    proof: bytes


def read_overrides(meta: Meta) -> list[Override]:
    """All of a journal's overrides by seq, unauthenticated. Raises `OverrideRefused` for a malformed one."""
    overrides = []
    for seq, value in meta.skips().items():
        if len(value) != _SKIP.size:
            raise OverrideRefused(f"the override for seq {seq} in {meta.path} has {len(value)} bytes, not {_SKIP.size}")
        overrides.append(Override(seq, *_SKIP.unpack(value)))
    return overrides


def authenticated_skips(meta: Meta, key: bytes) -> list[Skip]:
    """The commands to skip. Raises `OverrideRefused` if an override was made with another key, journal or seq."""
    overrides = read_overrides(meta)
    for override in overrides:
        if not hmac.compare_digest(override.proof, _proof(key, meta.cluster_id, override.seq, override.crc)):
            raise OverrideRefused(
                f"the override for seq {override.seq} in {meta.path} was not made for this journal with this key; "
                "specify the right key file, or find out who wrote it"
            )
    return [Skip(override.seq, override.crc) for override in overrides]


def check_overrides_reached(reader: JournalReader, replica: Replica) -> None:
    """After a replay, raise `OverrideRefused` if an override refers to a seq beyond the end of a single node's
    journal. A cluster member stores a copied override before its block.
    """
    for override in () if reader.meta.is_member else read_overrides(reader.meta):
        if override.seq > replica.state.seq:
            raise OverrideRefused(
                f"the override for seq {override.seq} in {reader.meta.path} is ahead of the journal, which ends with "
                f"seq {replica.state.seq}: the journal has lost its tail, or the override is for another one"
            )


def seal(key: bytes, cluster_id: bytes, seq: int, crc: int) -> bytes:
    """Encode and sign an override for storage."""
    return _SKIP.pack(crc, _proof(key, cluster_id, seq, crc))


def _proof(key: bytes, cluster_id: bytes, seq: int, crc: int) -> bytes:
    return hmac.digest(key, _HMAC_CONTEXT + cluster_id + struct.pack("<QI", seq, crc), hashlib.sha256)
