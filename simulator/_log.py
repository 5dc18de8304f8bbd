"""The events and messages of a simulated venue's committed log, for services and subscribers."""

from bisect import bisect_right

import numpy as np

from seriatim._core import simulator as core
from seriatim.engine import EVENT, LISTING, EventArray
from seriatim.journal import Block
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.replica import Recorded, RecordingReplica
from seriatim.recorder.service_table import ServiceEntry, ServiceTable


class SimulatedLog:
    """Records the committed blocks with the production recorder's replica. It omits commands without events."""

    def __init__(self, host: core.Host) -> None:
        self.host = host
        self._replica: RecordingReplica | None = None
        self.blocks = 0
        """The number of recorded blocks."""
        self.positions: list[LogPosition] = []
        """The position of each command."""
        self._rows = bytearray()
        self._row_offsets = [0]
        self._records: list[Recorded] = []
        self._record_indices: list[int] = []
        self._services, self._services_seq = ServiceTable(), 0

    def __len__(self) -> int:
        return len(self.positions)

    @property
    def last_seq(self) -> int:
        """The end of the committed log."""
        return self.seq_after(count - 1) - 1 if (count := self.host.block_count()) else 0

    def seq_after(self, block: int) -> int:
        """The first seq after a block, counted from 0."""
        return Block(self.host.blocks(block, 1)[0]).next_seq

    def refresh(self) -> None:
        """Record the blocks that were committed since the last call."""
        for block in self.host.blocks(self.blocks):
            if self._replica is None:
                self._replica = RecordingReplica()
            record = self._replica.record(block)
            self.blocks += 1
            if len(record.events):
                self._append(record, self._replica.state.epoch)

    def _append(self, record: Recorded, epoch: int) -> None:
        rows = record.events.rows
        for seq, time_ns in zip(rows["seq"].tolist(), rows["time_ns"].tolist(), strict=True):
            if not self.positions or self.positions[-1].seq != seq:
                self.positions.append(LogPosition("", seq, epoch, time_ns))
                self._record_indices.append(len(self._records))
                self._row_offsets.append(self._row_offsets[-1])
            self._row_offsets[-1] += EVENT.itemsize
        self._rows += rows.tobytes()
        self._records.append(record)

    def index_after(self, seq: int) -> int:
        """The index of the first command after this seq."""
        return bisect_right(self.positions, seq, key=lambda position: position.seq)

    def read(self, start: int, end: int) -> tuple[Events, LogPosition]:
        """The commands of a range of indices, which must not be empty, and the position of the last."""
        records = self._records[self._record_indices[start] : self._record_indices[end - 1] + 1]
        batch = Events(
            np.frombuffer(self._rows[self._row_offsets[start] : self._row_offsets[end]], EVENT).view(EventArray),
            np.frombuffer(b"".join([record.events.listings.tobytes() for record in records]), LISTING),
            b"".join([record.attribution for record in records]),
            b"".join([record.gateway_commands for record in records]),
        )
        return batch, self.positions[end - 1]

    def service(self, name: str) -> ServiceEntry:
        """The operator's service of this name, after the recorded blocks."""
        if self._replica is not None and (seq := self._replica.release().services_seq()) > self._services_seq:
            self._services, self._services_seq = ServiceTable.of(*self._replica.release().services()), seq
        return self._services.find(name, "") or ServiceEntry(name, "")

    def close(self) -> None:
        """Free the replica. The recorded commands remain readable."""
        if self._replica is not None:
            self._replica.close()
            self._replica = None
