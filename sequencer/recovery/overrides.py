"""Overrides: operator decisions that are recorded outside the log. There is one kind, which skips a poison command.

An override is stored in the journal's `meta` under its seq. It identifies the command by the CRC of its frame, and is
authenticated with the operator's key: HMAC-SHA-256 over the cluster id, the seq and that CRC. After a key change the
overrides must be signed again.
"""

import hashlib
import hmac
import struct
from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import TypeVar

from seriatim.errors import OverrideRefused
from seriatim.journal import JournalReader, Meta
from seriatim.sequencer.replica import Replica, Skip

_HMAC_CONTEXT = b"seriatim skip 1"
_SKIP = struct.Struct("<I32s")

R = TypeVar("R", bound=Replica)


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


def authenticated_skips(meta: Meta, key: bytes, trusted: Container[Skip] = ()) -> list[Skip]:
    """The commands to skip. Raises `OverrideRefused` if an override was made with another key, journal or seq. Those in
    `trusted` were authenticated before, and may have been signed with a new key since.
    """
    overrides = read_overrides(meta)
    for override in overrides:
        if Skip(override.seq, override.crc) in trusted:
            continue
        if not hmac.compare_digest(override.proof, _proof(key, meta.cluster_id, override.seq, override.crc)):
            raise OverrideRefused(
                f"the override for seq {override.seq} in {meta.path} was not made for this journal with this key; "
                "specify the right key file, or find out who wrote it. After a key change, run `seriatim journal skip` "
                "with --old-key-file"
            )
    return [Skip(override.seq, override.crc) for override in overrides]


def reseal_override(meta: Meta, seq: int, old_key: bytes, key: bytes) -> None:
    """Sign the override for `seq` with a new key. Raises `OverrideRefused` unless `old_key` authenticates it."""
    override = next((override for override in read_overrides(meta) if override.seq == seq), None)
    if override is None or not hmac.compare_digest(override.proof, _proof(old_key, meta.cluster_id, seq, override.crc)):
        raise OverrideRefused(f"{meta.path} has no override for seq {seq} that was made with the old key")
    meta.put_skip(seq, seal(key, meta.cluster_id, seq, override.crc))


class OverrideWatcher:
    """Keeps one replica's skip overrides up to date with the journal, for as long as `reader()` is open.

    It checks between the reading and the execution of blocks, so it never misses a skip that was stored before its
    block. The constructor, and later the attached replica, raise the errors of `authenticated_skips`.
    """

    def __init__(self, reader: Callable[[], JournalReader], key: bytes) -> None:
        self._reader, self._key = reader, key
        meta = reader().meta
        self._revision = meta, meta.revision  # before the skips, or a change between the two reads would be lost
        self._skips = set(authenticated_skips(meta, key))
        self._start_seq = 0

    def attach(self, replica: R) -> R:
        """Begin to update a replica that has just been created or loaded, and return it."""
        self._start_seq = replica.state.seq
        replica.add_skips(self._skips)
        replica.set_skip_updater(self._update)
        return replica

    def _update(self, replica: Replica) -> None:
        reader = self._reader()
        if reader.is_closed or (revision := (reader.meta, reader.meta.revision)) == self._revision:
            return
        skips = set(authenticated_skips(reader.meta, self._key, self._skips))
        for skip in skips - self._skips:
            if self._start_seq < skip.seq <= replica.state.seq:
                raise OverrideRefused(
                    f"seq {skip.seq} was skipped in {reader.folder} after this process had executed it, so its results "
                    "are wrong from there on; start it again, without any snapshot that it has taken since"
                )
            replica.add_skips([skip])
        self._revision, self._skips = revision, skips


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
