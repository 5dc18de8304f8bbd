"""A service's connection to the venue. No method waits for the node."""

from typing import NamedTuple

import numpy as np

from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.bus import number_outputs
from seriatim.client import Client
from seriatim.client._messages import PROBE
from seriatim.engine import EventKind, RejectReason
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.schemas import OutcomeKind, Publish

log = ThrottledLog("seriatim.service")

PROBE_RETRY_NS = 100_000_000
"""Pause after a probe that was over the session's rate limit."""
LIMITS = RejectReason.RATE_EXCEEDED, RejectReason.KILLED
ADVICE: dict[int, str] = {
    RejectReason.KILLED: "release the kill switch of its session or its user",
    RejectReason.NOT_ALLOWED: "give its user the role `publish`",
    RejectReason.UNKNOWN_COMMAND: "upgrade the venue to logic version 8",
}


class ProbeAck(NamedTuple):
    """A probe's position in the log."""

    seq: int
    time_ns: int


class Sender:
    """Logs a new client on, and begins with a probe. Its methods raise the client's errors."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._logon = client._log_on()
        self.next_output = 0
        """The number of the next output to send; 0 until the logon has reported it."""
        self.ack: ProbeAck | None = None
        """The ack of the last probe; None until it arrives."""
        self.probes = 0
        """The number of probes sent."""
        self.probed_ns = 0
        """The time of the poll that sent the last probe."""
        self.rejected_messages = 0
        """The messages that the venue has rejected. The log has them as outputs, but no subscriber gets them."""
        self._probe_number = self._next_probe_ns = 0

    def probe(self) -> None:
        """Send another probe with the next poll."""
        self.ack, self._probe_number = None, 0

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
            acked = self._read(rows[rows["number"] != 0], now_ns) or acked
        if not self._probe_number and now_ns >= self._next_probe_ns and self._is_logged_on():
            number, count = self._client._session.send_encoded([PROBE])
            if count:
                self._probe_number, self.probes, self.probed_ns = number, self.probes + 1, now_ns
        return acked

    def _read(self, rows: np.ndarray, now_ns: int) -> ProbeAck | None:
        is_rejected = (rows["kind"] == EventKind.REJECTED.value) | (rows["outcome"] == OutcomeKind.REJECTED.value)
        for row in rows[is_rejected]:
            self._on_reject(row, now_ns)
        for row in rows[rows["number"] == self._probe_number] if self.ack is None else ():
            self.ack = ProbeAck(int(row["seq"]), int(row["time_ns"]))
            return self.ack
        return None

    def _on_reject(self, row: np.void, now_ns: int) -> None:
        seq, reason, is_probe = int(row["seq"]), int(row["reason"]), row["number"] == self._probe_number
        # The outcome that follows a reconnect names no template.
        is_message = row["template_id"] == Publish.TEMPLATE_ID or (
            row["kind"] == EventKind.OUTCOME.value and not row["cl_ord_id"] and reason in LIMITS
        )
        if is_probe and reason == RejectReason.RATE_EXCEEDED:
            self._probe_number, self._next_probe_ns = 0, now_ns + PROBE_RETRY_NS
        elif is_probe or (is_message and reason == RejectReason.KILLED):
            advice = ADVICE.get(reason) or reject_text(reason)
            lost = "" if is_probe else f". Its messages from seq {seq} on have reached no subscriber"
            raise CommandRejected(f"the venue takes no message from this service: {advice}{lost}", reason)
        elif is_message:
            self.rejected_messages += 1
            log.warning("a message was rejected, and reaches no subscriber", seq=seq, reason=reject_text(reason))
        else:
            log.warning("an output was rejected", seq=seq, reason=reject_text(reason))

    def send(self, outputs: list[bytes]) -> int:
        """Send as many outputs as fit, from `next_output` on, and return their count."""
        if not outputs or not self._is_logged_on():
            return 0
        _, count = self._client._session.send_encoded(number_outputs(outputs, self.next_output))
        self.next_output += count
        return count

    def _is_logged_on(self) -> bool:
        return self._client._session.logged_on().step()

    def close(self) -> None:
        """Disconnect at once. The next logon reports which outputs have entered the log."""
        self._client._link.close()
