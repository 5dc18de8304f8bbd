"""The work of the active copy: it sends outputs and records, and fires timers."""

import math

from seriatim._core.bus import RESEND_REASONS
from seriatim.engine import RejectReason
from seriatim.errors import Disconnected
from seriatim.services._protocol.activation import can_record
from seriatim.services._protocol.freeze_timer import FreezeTimer
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.record_writer import RecordWriter
from seriatim.services._protocol.sender import POLL_NS, Sender

SEND_BATCH = 1024
"""Outputs per call of the client. It bounds the work that a full window wastes."""


class Holder:
    """A copy while it holds the service's session. It has a `writer` if it has logged its start."""

    def __init__(
        self,
        machine: ServiceMachine,
        sender: Sender,
        writer: RecordWriter | None,
        freeze: FreezeTimer,
        intervals: Intervals,
    ) -> None:
        self._machine, self._sender, self._writer = machine, sender, writer
        self._freeze, self._intervals = freeze, intervals

    @property
    def has_ended(self) -> bool:
        """For a frozen machine: true once it has nothing more to send."""
        return self._writer.is_complete if self._writer else not self._machine.outputs

    @property
    def needs_start(self) -> bool:
        """True if it could not log its start, and now can: the venue was upgraded, or has reached `from_seq`."""
        return self._writer is None and not self._machine.is_frozen and can_record(self._machine, self._sender)

    def is_idle(self, log_now_ns: float) -> bool:
        """True if no output, timer or record is due."""
        machine = self._machine
        return not (machine.outputs or machine.next_timer_ns <= log_now_ns or (self._writer and self._writer.is_busy))

    def on_reject(self, reason: int, now_ns: int) -> None:
        """Send a rejected output again, if the reason asks for that. Raises ServiceFailed if its user may not."""
        machine = self._machine
        if reason == RejectReason.OUTPUT_NOT_ALLOWED and machine.outputs:
            raise machine.denied()
        if reason in RESEND_REASONS:
            self._sender.rewind(machine.outputs.logged + 1, reason, now_ns, self._intervals.settle_ns)

    def turn(self, now_ns: int, log_now_ns: float, *, has_read_probe: bool) -> float:
        """Send what is due, and return the time until the next turn, unless a batch arrives before."""
        machine, sender = self._machine, self._sender
        has_sent_all = (self._writer is None or self._writer.flush()) and self._send_outputs(now_ns)
        wait_ns = self._send_records(self._writer, now_ns, log_now_ns) if self._writer else math.inf
        if not has_sent_all:
            return min(wait_ns, max(sender.paused_until_ns - now_ns, POLL_NS))
        if not has_read_probe:
            return min(wait_ns, POLL_NS if sender.ack is None else self._intervals.takeover_ns)
        if (timer_ns := math.inf if machine.is_frozen else machine.next_timer_ns - log_now_ns) <= 0:
            sender.probe()  # fires the timer
            return 0
        return min(wait_ns, timer_ns, self._intervals.settle_ns if machine.outputs else math.inf)

    def _send_outputs(self, now_ns: int) -> bool:
        """Send the outputs that are new. Return False if some must wait."""
        outputs, sender = self._machine.outputs, self._sender
        if sender.next_output <= outputs.logged or self._machine.is_overtaken:
            raise Disconnected("another copy has taken over")
        while batch := outputs.commands_from(sender.next_output, SEND_BATCH):
            if sender.send(batch, outputs.logged, now_ns) < len(batch):
                return False
        return True

    def _send_records(self, writer: RecordWriter, now_ns: int, log_now_ns: float) -> float:
        self._freeze.accept_request(now_ns)
        was_uploading = writer.is_uploading
        wait_ns = writer.turn(now_ns, log_now_ns)
        self._freeze.extend(writer.uploaded_bytes, is_uploading=was_uploading or writer.is_uploading)
        return wait_ns
