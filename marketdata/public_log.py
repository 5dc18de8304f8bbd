"""The public log: the published packets, by message number. Like the event log, it is derived from the journal.

It uses the event log's writer: a record's rows are the 64-bit words of its packets, and an index leads from a
record's first message number to its position.
"""

import numpy as np

from seriatim._aliases import with_member_aliases
from seriatim.marketdata.replica import Packets, find_packets
from seriatim.recorder.event_log.reader import SEQ_MAX, CommittedLog
from seriatim.recorder.event_log.uncommitted import LogWithUncommitted
from seriatim.schemas import MarketPacket

HEADER_BYTES = 8 + MarketPacket.BLOCK_LENGTH
WORD = np.dtype([("packets", "<u8")])
"""Packets start at multiples of 8 bytes."""
INDEX_SESSION = 0
"""The pseudo-session under which message numbers are indexed. The public log has no real sessions."""


@with_member_aliases
class PublicLog(CommittedLog):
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


class ServedPublicLog(LogWithUncommitted, PublicLog):
    """A publisher's own reader, which includes the packets that are not committed yet."""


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
