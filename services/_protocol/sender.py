"""A service's connection to the venue. No method waits for the node."""

from collections import deque
from typing import NamedTuple

import numpy as np

from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.bus import RESEND_REASONS, SERVICES_LOGIC_VERSION, number_outputs
from seriatim.client import Client
from seriatim.client._messages import PROBE
from seriatim.engine import EventKind, RejectReason
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected, Disconnected
from seriatim.schemas import OutcomeKind, Publish

log = ThrottledLog("seriatim.service")

POLL_NS = 1_000_000
"""Interval of the turns while a response or send capacity is awaited."""
PAUSE_NS_MIN = 1_000_000
"""The first pause before a limited message is sent again. It doubles while that message is rejected."""
ADVICE: dict[int, str] = {
    RejectReason.NOT_ALLOWED: (
        "give its user the role `publish`, or a right to publish or reply on a topic. To reserve replies, it needs "
        "those topics in its `reply-topics`, or the role `administer`"
    ),
    RejectReason.UNKNOWN_COMMAND: "upgrade the venue to logic version 8",
    RejectReason.TOPIC_RESERVED: "another service has reserved one of its topics; see `seriatim service list`",
}


class RecordRefused(Disconnected):
    """The node has rejected a record, because the log has moved on. The copy finds the cause there."""


class ProbeAck(NamedTuple):
    """A probe's position in the log."""

    seq: int
    time_ns: int


class Sender:
    """Logs a new client on, and begins with a probe. Its methods raise the client's errors."""

    def __init__(self, client: Client, probe: bytes = PROBE) -> None:
        self._client, self._probe = client, probe
        self._record_numbers: deque[int] = deque()
        """The command numbers of the records without a response."""
        self._logon = client._log_on()
        self.next_output = 0
        """The number of the next output to send; 0 until the logon has reported it."""
        self.ack: ProbeAck | None = None
        """The ack of the last probe; None until it arrives."""
        self.has_records = False
        """True once a logon has shown that the venue takes service records."""
        self.probes = 0
        """The number of probes sent."""
        self.probed_ns = 0
        """The time of the poll that sent the last probe."""
        self.paused_until_ns = 0
        """No output is sent before this time."""
        self._probe_number = self._pause_ns = 0
        self._limited_output: int | None = None
        """The number of the last output that a limit has rejected."""

    @property
    def is_waiting(self) -> bool:
        """True while a record has no response."""
        return bool(self._record_numbers)

    def probe(self, probe: bytes = PROBE) -> None:
        """Send another probe, which may carry a record, with the next poll."""
        self.ack, self._probe_number, self._probe = None, 0, probe

    def poll(self, now_ns: int) -> ProbeAck | None:
        """Read the responses, and return the probe's ack if it is among them. Raises CommandRejected if the
        service may not publish.
        """
        if not self.next_output:
            if not self._logon.step():
                return None
            self.next_output = self._client.next_in
        acked = None
        while len(rows := np.asarray(self._client.poll())):
            acked = self._read(rows[rows["number"] != 0]) or acked
        if not self.has_records and self._is_logged_on():
            self.has_records = self._client._session.logon()["logic_version"] >= SERVICES_LOGIC_VERSION
        if not self._probe_number and self._is_logged_on():
            number, count = self._client._session.send_encoded([self._probe])
            if count:
                self._probe_number, self.probes, self.probed_ns = number, self.probes + 1, now_ns
        return acked

    def _read(self, rows: np.ndarray) -> ProbeAck | None:
        is_rejected = (rows["kind"] == EventKind.REJECTED.value) | (rows["outcome"] == OutcomeKind.REJECTED.value)
        for row in rows[is_rejected]:
            self._on_reject(row)
        while self._record_numbers and len(rows) and self._record_numbers[0] <= rows["number"][-1]:
            self._record_numbers.popleft()
        for row in rows[rows["number"] == self._probe_number] if self.ack is None else ():
            self.ack = ProbeAck(int(row["seq"]), int(row["time_ns"]))
            return self.ack
        return None

    def _on_reject(self, row: np.void) -> None:
        reason = int(row["reason"])
        if row["number"] == self._probe_number or row["number"] in self._record_numbers:
            if reason == RejectReason.SERVICE_CONFLICT:
                raise RecordRefused(f"the venue has refused a record of this copy: {reject_text(reason)}")
            advice = ADVICE.get(reason) or reject_text(reason)
            raise CommandRejected(f"the venue takes no message from this service: {advice}", reason)
        # The outcome that follows a reconnect names no template.
        is_message = row["template_id"] == Publish.TEMPLATE_ID or not (row["template_id"] or row["cl_ord_id"])
        if not (is_message and reason in RESEND_REASONS) and reason != RejectReason.OUTPUT_NOT_ALLOWED:
            log.warning("an output was rejected", seq=int(row["seq"]), reason=reject_text(reason))

    def rewind(self, number: int, reason: int, now_ns: int, pause_ns_max: int) -> None:
        """Pause, and continue with the message that a limit has rejected. The venue has executed no later output."""
        self._pause_ns = min(2 * self._pause_ns if number == self._limited_output else PAUSE_NS_MIN, pause_ns_max)
        self.next_output = self._limited_output = number
        self.paused_until_ns = now_ns + self._pause_ns
        log.warning("outputs wait for a limit of the session or user", output=number, reason=reject_text(reason))

    def send(self, outputs: list[bytes], logged: int, now_ns: int) -> int:
        """Send as many outputs as fit, from `next_output` on, and return their count. The log has shown `logged`."""
        if self._limited_output is not None:  # slow start, because all that follows a limited message is sent in vain
            last = logged + 1 + (logged + 1 - self._limited_output)
            outputs = outputs[: last + 1 - self.next_output]
        if not outputs or now_ns < self.paused_until_ns or not self._is_logged_on():
            return 0
        _, count = self._client._session.send_encoded(number_outputs(outputs, self.next_output))
        self.next_output += count
        return count

    def send_records(self, records: list[bytes]) -> int:
        """Send as many records as fit, and return their count."""
        if not records or not self._is_logged_on():
            return 0
        first, count = self._client._session.send_encoded(records)
        self._record_numbers += range(first, first + count)
        return count

    def _is_logged_on(self) -> bool:
        return self._client._session.logged_on().step()

    def close(self) -> None:
        """Disconnect at once. The next logon reports which outputs have entered the log."""
        self._client._link.close()
