"""A record: the events of consecutive journal blocks. It consists of an `EventRecord` message (schemas/), EVENT rows
and LISTING rows.

A record is sent to followers in pieces, which have the same format with fewer rows.
"""

import struct
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

import numpy as np

from seriatim._common.pickles import loads_older_pickles
from seriatim._core import engine as native
from seriatim.engine import EVENT, LISTING, TERMS, Event, EventArray, Instrument, events_of, instrument_of
from seriatim.engine.terms import as_listings
from seriatim.journal.errors import EventLogDamaged
from seriatim.journal.format.block import crc32c
from seriatim.schemas import SCHEMA, EventRecord

_HEADER_BYTES = 8 + EventRecord.BLOCK_LENGTH
_HEADER = struct.Struct("<8sQQQqQIIIIII")
_SBE_PREFIX = struct.pack("<HHH", EventRecord.BLOCK_LENGTH, EventRecord.TEMPLATE_ID, SCHEMA.id)
_SBE_PREFIX_BYTES = len(_SBE_PREFIX)
_CRC = struct.Struct("<I")
_CRC_OFFSET = _HEADER_BYTES - _CRC.size


@dataclass(frozen=True, slots=True)
class SequencedEvent:
    """An event with its position in the log."""

    seq: int
    """The seq of the command that caused it."""
    index: int
    """Position among the events of that command, from 0."""
    time_ns: int
    """The command's timestamp."""
    number: int
    """The command's number in its session."""
    event: Event


@loads_older_pickles
@dataclass(frozen=True, slots=True, repr=False)
class Events:
    """Events as an EVENT array, sorted by (seq, index); a fill names both parties."""

    rows: np.ndarray
    terms: np.ndarray
    """TERMS of the instruments that are defined in `rows`. The constructor also takes a LISTING array."""
    attribution: bytes = b""
    """The encoded users, session names and client order ids of these events' records, if they were requested."""
    listings: np.ndarray = field(init=False, compare=False)
    """`terms` as a LISTING array, which also marks retired ids. `dataclasses.replace` drops these marks."""
    commands: bytes = b""
    """The encoded messages and service outputs of these events' records. Only subscribers and services request them."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "listings", as_listings(self.terms))
        object.__setattr__(self, "terms", self.listings.view(TERMS))

    def __len__(self) -> int:
        return len(self.rows)

    def where(self, mask: np.ndarray | slice) -> "Events":
        """The events whose rows `mask` selects."""
        return Events(self.rows[mask].view(EventArray), self.listings, self.attribution, self.commands)

    def with_attribution(self, attribution: bytes) -> "Events":
        """The same events with another `attribution`."""
        return Events(self.rows, self.listings, attribution, self.commands)

    def __repr__(self) -> str:
        return repr(self.rows)

    def objects(self) -> list[SequencedEvent]:
        """The events as objects, one per row."""
        seqs, indices, times, numbers = (self.rows[name].tolist() for name in ("seq", "index", "time_ns", "number"))
        events = events_of(self.rows, self._instrument)
        return list(map(SequencedEvent, seqs, indices, times, numbers, events))

    def _instrument(self, number: int) -> Instrument:
        return instrument_of(self.terms[self.terms["id"] == number][0])


NO_EVENTS = Events(np.zeros(0, EVENT).view(EventArray), np.zeros(0, LISTING))


@dataclass(frozen=True, slots=True)
class Record:
    """A record or a piece of one. `index`, `time_ns`, `state_hash` and `epoch` are those of its last block."""

    index: int
    first_seq: int
    next_seq: int
    """The first seq of the next record."""
    time_ns: int
    state_hash: int
    epoch: int
    rows_left: int
    """Rows of the same record that follow in later pieces; 0 in the log."""
    events: Events

    @classmethod
    def decode(cls, *records: Any, row: np.dtype = EVENT, with_gaps: bool = False) -> "Record":
        """Decode consecutive records of one epoch as a single record, because at low load each holds one command. Stops
        at the first corrupt record, and at the first gap unless `with_gaps` is set. The result is a copy.

        Raises `EventLogDamaged` if the first record's length or checksum is wrong.
        """
        rows, terms = [], []
        first = last = check_record(records[0], row.itemsize)
        for data in records:
            header = first
            if rows:
                try:
                    header = check_record(data, row.itemsize)
                except EventLogDamaged:
                    break
                if header.epoch != last.epoch or not (with_gaps or header.first_seq == last.next_seq):
                    break
            rows_end = _HEADER_BYTES + header.rows * row.itemsize
            rows.append(data[_HEADER_BYTES:rows_end])
            terms.append(data[rows_end:])
            last = header
        events = Events(np.frombuffer(bytearray().join(rows), row), np.frombuffer(bytearray().join(terms), LISTING))
        position = last.block, first.first_seq, last.next_seq, last.time_ns, last.state_hash, last.epoch
        return cls(*position, last.rows_left, events)

    def with_events(self, events: Events) -> "Record":
        """A copy of this record with different events."""
        return replace(self, events=events)

    def pieces(self, rows_max: int, schema_version: int = SCHEMA.version) -> list[bytes]:
        """The record as messages of at most `rows_max` rows each, the last of which has `rows_left` 0."""
        rows, messages = rows_for_peer(self.events.rows, schema_version), []
        for start in range(0, max(len(rows), 1), rows_max):
            part = rows[start : start + rows_max]
            rows_left = len(rows) - start - len(part)
            messages.append(encode_record(self, part, self.events.listings, rows_left=rows_left))
        return messages


def rows_for_peer(rows: np.ndarray, schema_version: int) -> np.ndarray:
    """Return EVENT rows with only the reasons and fields that a peer of this schema version knows."""
    if schema_version < SCHEMA.version:
        rows = rows.copy()
        native.downgrade_events(rows, schema_version)
    return rows


def encode_record(place: Any, rows: np.ndarray, terms: np.ndarray, *, rows_left: int = 0) -> bytes:
    """Encode a record of EVENT and LISTING rows. `place` supplies `index`, `first_seq`, `next_seq`, `time_ns`,
    `state_hash` and `epoch`.
    """
    header = EventRecord(
        index=place.index,
        first_seq=place.first_seq,
        next_seq=place.next_seq,
        time=place.time_ns,
        state_hash=place.state_hash,
        epoch=place.epoch,
        rows=len(rows),
        rows_left=rows_left,
        row_bytes=rows.itemsize,
        terms=len(terms),
        crc=0,
    ).encode()
    data = bytearray().join((header, _bytes(rows), _bytes(terms)))
    _CRC.pack_into(data, _CRC_OFFSET, _checksum(memoryview(data)))
    return bytes(data)


class RecordHeader(NamedTuple):
    """A record's header: the SBE header and the fields of `EventRecord`."""

    sbe: bytes
    block: int
    """Index of the record's last block."""
    first_seq: int
    next_seq: int
    time_ns: int
    state_hash: int
    epoch: int
    rows: int
    rows_left: int
    row_bytes: int
    terms: int
    crc: int


def check_record(data: Any, row_bytes: int = EVENT.itemsize) -> RecordHeader:
    """Decode a record's header. Raises `EventLogDamaged` if its length or checksum is wrong."""
    if len(data) < _HEADER_BYTES or data[:_SBE_PREFIX_BYTES] != _SBE_PREFIX:
        raise EventLogDamaged(f"{len(data)} bytes are not a record of the event log")
    header = RecordHeader._make(_HEADER.unpack_from(data))
    length = _HEADER_BYTES + header.rows * row_bytes + header.terms * LISTING.itemsize
    if header.row_bytes != row_bytes or len(data) != length:
        raise EventLogDamaged(
            f"a record has {len(data)} bytes, its header says {length}, in rows of {header.row_bytes}"
        )
    if _checksum(data) != header.crc:
        raise EventLogDamaged(f"the record of block {header.block}: the checksum does not match")
    return header


def _checksum(view: memoryview) -> int:
    return crc32c(crc32c(0, view[:_CRC_OFFSET]), view[_HEADER_BYTES:])


def _bytes(rows: np.ndarray) -> Any:
    return np.ascontiguousarray(rows).view(np.uint8).data
