"""The state of a service according to its records in the log."""

from typing import NamedTuple

from seriatim.recorder.service_table import Callback
from seriatim.schemas import Boolean, ServiceSettled, ServiceState
from seriatim.services._execution.records import ServiceRecord

NOTHING_SETTLED = ServiceSettled(
    seq=0,
    time=0,
    outputs=0,
    last_input=0,
    next_timer=0,
    hands_over=Boolean.FALSE,
    has_snapshots=Boolean.FALSE,
    has_sets=Boolean.FALSE,
)


class StoredState(NamedTuple):
    """A snapshot in the log."""

    seq: int
    time_ns: int
    """The time of its last part."""
    size_bytes: int


class RecordedState:
    """The progress, hand-over, snapshots and failure that holders have logged, as far as a machine has read."""

    def __init__(self) -> None:
        self.settled, self.settled_at_ns = NOTHING_SETTLED, 0
        self.hand_over_request: ServiceRecord | None = None
        """The pending request of a higher version."""
        self.needs_mark = False
        """True if the last start is the first of its version, or follows a snapshot that no mark has caused."""
        self.mark_seq = self.marked_at_ns = 0
        self.stored = StoredState(0, 0, 0)
        self.failure: Callback | None = None
        """The callback that has failed since the last start."""
        self.is_retired = False

    @property
    def handed_over_at_ns(self) -> int:
        """The log time at which the frozen holder last logged anything; 0 unless the holder is frozen."""
        return self.settled_at_ns if self.settled.hands_over is Boolean.TRUE else 0

    @property
    def has_snapshots(self) -> bool:
        """True if the holder has a state, so that a new version must start from its snapshot."""
        return self.settled.has_snapshots is Boolean.TRUE

    def on_started(self, *, is_new_version: bool) -> None:
        """Note a new holder."""
        self.needs_mark = is_new_version or self.settled.hands_over is Boolean.TRUE
        if self.hand_over_request is not None and self.hand_over_request.time_ns <= self.handed_over_at_ns:
            self.hand_over_request = None
        self.settled_at_ns, self.failure = 0, None

    def on_settled(self, record: ServiceRecord, settled: ServiceSettled) -> None:
        """Note the holder's progress."""
        self.settled, self.settled_at_ns = settled, record.time_ns
        if self.hand_over_request and self.hand_over_request.seq <= settled.seq and not self.handed_over_at_ns:
            self.hand_over_request = None  # the holder has found it too old

    def on_mark(self, record: ServiceRecord) -> None:
        """Note a mark."""
        self.mark_seq, self.marked_at_ns = record.seq, record.time_ns

    def on_state(self, record: ServiceRecord, state: ServiceState) -> None:
        """Note a part of a snapshot."""
        if self.settled_at_ns:
            self.settled_at_ns = record.time_ns
        if not state.bytes_left:
            self.stored = StoredState(state.seq, record.time_ns, state.bytes_before + len(record.trailer))

    def rewind(self) -> None:
        """Forget the progress and the request, because the records after a freeze are read again."""
        self.hand_over_request, self.settled = None, NOTHING_SETTLED
