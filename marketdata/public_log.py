"""The public log: the published packets, by message number. Like the event log, it is derived from the journal.

It uses the event log's writer: one record per block, whose rows are the 64-bit words of its packets, and an index from
a record's first message number to its position.
"""

import bisect

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim.marketdata.replica import Packets, find_packets
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.reader import SEQ_MAX
from seriatim.schemas import MarketPacket

HEADER_BYTES = 8 + MarketPacket.BLOCK_LENGTH
WORD = np.dtype([("packets", "<u8")])
"""Packets start at multiples of 8 bytes."""
INDEX_SESSION = 0
"""The pseudo-session under which message numbers are indexed. The public log has no real sessions."""


def words_of(packets: Packets) -> np.ndarray:
    """Copy packets into the rows of a record."""
    words = np.zeros(-(-len(packets.data) // WORD.itemsize), WORD)
    words.view(np.uint8)[: len(packets.data)] = packets.data
    return words


@with_member_aliases
class PublicLog(EventLog):
    """Reader of a public log that a publisher may be writing. Not thread-safe; all results are copies.

    Raises `EventLogMismatch`; reading raises `EventLogDamaged`.
    """

    row = WORD
    service_name = "publisher"

    @property
    def next_number(self) -> int:
        """The number after that of the last message; 0 if there is none."""
        record = self.record_of_command(INDEX_SESSION, SEQ_MAX)
        return 0 if record is None else next_number_of(find_packets(record.events.rows.view(np.uint8), 0, SEQ_MAX))

    def packets(self, from_number: int, to_number: int) -> Packets:
        """Return one record's packets with messages from `from_number` up to but excluding `to_number`; none if the log
        does not have them. Continue from the result's `next_number`.
        """
        record = self.record_of_command(INDEX_SESSION, from_number)
        data = np.zeros(0, np.uint8) if record is None else record.events.rows.view(np.uint8)
        return _packets_in_range(data, from_number, to_number)

    def close_removed_segments(self) -> None:
        """Close the segments that retention has removed, so that their disk space is freed."""
        self._scan_if_changed()


class UncommittedPackets:
    """Packets that have been published but not yet committed to the log."""

    def __init__(self) -> None:
        self._first_numbers: list[int] = []
        self._words: list[np.ndarray] = []

    def add(self, packets: Packets, words: np.ndarray) -> None:
        """Add the packets of the next block, with the rows of its record."""
        self._first_numbers.append(packets.first_number)
        self._words.append(words)

    def clear(self) -> None:
        """Discard all packets, after a commit."""
        self._first_numbers.clear()
        self._words.clear()

    def packets(self, from_number: int, to_number: int) -> Packets:
        """Return packets like `PublicLog.packets`."""
        index = bisect.bisect_right(self._first_numbers, from_number) - 1
        data = self._words[index].view(np.uint8) if index >= 0 else np.zeros(0, np.uint8)
        return _packets_in_range(data, from_number, to_number)


def _packets_in_range(data: np.ndarray, from_number: int, to_number: int) -> Packets:
    packets = find_packets(data, from_number, to_number)
    if not len(packets):
        return Packets(data, packets.offsets, packets.lengths, from_number, from_number)
    return Packets(data, packets.offsets, packets.lengths, from_number, min(to_number, next_number_of(packets)))


def next_number_of(packets: Packets) -> int:
    """Return the number after the last message of the last packet."""
    start = int(packets.offsets[-1])
    header = MarketPacket.wrap(packets.data[start : start + HEADER_BYTES].tobytes())
    return header.first_number + header.count
