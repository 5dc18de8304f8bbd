"""A blocking FIX initiator for tests and scripts. It uses one connection and starts no thread."""

import socket
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from types import TracebackType
from typing import NoReturn, Self

from seriatim.errors import ConfigError, Disconnected, FixLogonRefused, NoAnswer
from seriatim.gateways.fix.message import HEADER_TAGS, Fields, Message, encode, format_value, pairs, pop_message

HEARTBEAT, TEST_REQUEST, RESEND_REQUEST, REJECT, SEQUENCE_RESET, LOGOUT, LOGON = "0", "1", "2", "3", "4", "5", "A"
SESSION_KINDS = frozenset([HEARTBEAT, TEST_REQUEST, RESEND_REQUEST, SEQUENCE_RESET, LOGOUT, LOGON])
"""Message types that the client handles itself. A Reject (3) is returned to the caller."""
APPLICATION_VERSIONS = {"FIX.5.0": "7", "FIX.5.0SP1": "8", "FIX.5.0SP2": "9"}
"""Versions that use FIXT.1.1, with their DefaultApplVerID (1137)."""
RESERVED_TAGS = frozenset([8, 9, 10, 34, 35, 49, 52, 56])
"""Header and trailer fields that the client sets itself."""
RECEIVE_BYTES = 65_536
SILENT_INTERVALS = 1.2
"""Heartbeat intervals of silence before a TestRequest is sent. The response is due within the same time."""
LOGOUT_S = 2.0
WAIT_MIN_S = 0.01
"""Minimum socket timeout, so that even a zero timeout reads buffered data."""
NO_REPLY_HINT = (
    "See the acceptor's log: wrong password, CompIDs or version, duplicate logon, closed hours, or TLS mismatch"
)


class FixClient:
    """A FIX session. As a context manager it logs on when entered and logs out on exit.

    `receive` handles heartbeats, test requests and resend requests while it waits, so call it at least every
    `heartbeat_s`. After a lost connection, `log_on` continues with the previous sequence numbers. Sent messages are
    stored until the next logon.

    - `version`: FIX.4.0 to FIX.4.4, FIX.5.0SP2 and so on, or any other BeginString (8).
    - `tls`: True for a server whose certificate this machine trusts, or an SSL context.
    - `reset`: reset both sequence numbers at the first logon. Otherwise the session continues at `next_out` and
      `next_in`, the next outbound and inbound sequence numbers.
    - `resend`: also resend messages from before the last logon, as possible duplicates. Otherwise those are gap-filled,
      because an order that is minutes old may no longer be wanted.
    - `password`: Password (554), or RawData (96) before FIX 4.3.
    - `header`: fields for every message, such as SenderSubID (50).
    - `logon`: additional fields for the Logon.
    - `watch`: called with every message sent or received, including those that `receive` does not return.
    """

    def __init__(
        self,
        host: str,
        port: int,
        *,
        sender: str,
        target: str,
        version: str = "FIX.4.4",
        heartbeat_s: int = 30,
        timeout_s: float = 10.0,
        tls: bool | ssl.SSLContext = False,
        username: str = "",
        password: str = "",
        reset: bool = True,
        resend: bool = False,
        next_out: int = 1,
        next_in: int = 1,
        header: Fields = (),
        logon: Fields = (),
        watch: Callable[[Message], object] | None = None,
    ) -> None:
        self.next_out, self.next_in = next_out, next_in
        self._address, self._comp_ids = (host, port), [(49, sender), (56, target)]
        self._begin_string = "FIXT.1.1" if version in APPLICATION_VERSIONS else version
        self._heartbeat_s, self._timeout_s, self._tls = heartbeat_s, timeout_s, tls
        self._reset_on_logon, self._resend_after_logon, self._watch = reset, resend, watch
        self._header = pairs(header)
        password_fields = (
            [(95, str(len(password.encode()))), (96, password)] if version < "FIX.4.3" else [(554, password)]
        )
        optional_fields = [
            (553, username),
            *(password_fields if password else []),
            (1137, APPLICATION_VERSIONS.get(version, "")),
        ]
        self._logon = [*((tag, value) for tag, value in optional_fields if value), *pairs(logon)]
        self._sent: dict[int, tuple[str, str, list[tuple[int, str]]]] = {}
        """Messages stored for resends, by MsgSeqNum: SendingTime, MsgType and fields."""
        self._socket: socket.socket | None = None
        self._stream = bytearray()
        self._sent_at = self._received_at = self._test_request_sent_at = 0.0
        self._gap_end = 0
        """The MsgSeqNum that revealed the latest gap. A resend is outstanding while `next_in` is below it."""

    def __enter__(self) -> Self:
        self.log_on()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> None:
        self.log_out()

    def __str__(self) -> str:
        (host, port), ((_, sender), (_, target)) = self._address, self._comp_ids
        return f"{sender} at {target}, {host}:{port}"

    def log_on(self) -> None:
        """Connect and log on. Raises Disconnected if the connection fails, and FixLogonRefused on a refusal."""
        self._close()
        self._stream.clear()
        if self._reset_on_logon or not self._resend_after_logon:
            self._sent.clear()
        self._connect()
        fields = [(98, "0"), (108, str(self._heartbeat_s)), *self._logon]  # EncryptMethod, HeartBtInt
        if self._reset_on_logon:
            self.next_out = self.next_in = 1
            fields.insert(2, (141, "Y"))  # ResetSeqNumFlag
        self._gap_end, self._test_request_sent_at = 0, 0.0
        self._send(LOGON, fields)
        response = self._await_logon_response()
        if response.get(141) == "Y" and not self._reset_on_logon:  # the acceptor has reset the sequence numbers
            self.next_out, self.next_in = 2, 1
            self._sent.clear()
        self._reset_on_logon = False
        self._process(response)

    def log_out(self, timeout_s: float = LOGOUT_S) -> list[Message]:
        """Log out and disconnect, even without a response. Return the messages received before the response."""
        unread: list[Message] = []
        if self._socket is None:
            return unread
        deadline = self._monotonic() + timeout_s
        try:
            self._send(LOGOUT, [])
            while message := self._next_message(deadline):
                if message.kind == LOGOUT:
                    self.next_in += message.number == self.next_in
                    break
                if self._process(message):
                    unread.append(message)
        except Disconnected:
            pass  # the connection is being closed anyway
        self._close()
        return unread

    def send(self, kind: str, fields: Fields = ()) -> int:
        """Send a message of type `kind` and return its sequence number. `fields` may include header fields anywhere.

        Numbers, times and booleans are converted to FIX format. Raises Disconnected.
        """
        field_pairs = pairs(fields)
        if reserved := RESERVED_TAGS.intersection(tag for tag, _ in field_pairs):
            raise ConfigError(f"tag {min(reserved)} is set by the client; leave it out")
        return self._send(kind, field_pairs)

    def receive(self, timeout_s: float = 10.0) -> Message:
        """Return the next application message or Reject. Messages are returned in sequence, each once.

        Raises NoAnswer on a timeout, and Disconnected if the counterparty logs out or the connection is lost.
        """
        deadline = self._monotonic() + max(timeout_s, WAIT_MIN_S)
        while message := self._next_message(deadline):
            if self._process(message):
                return message
        has_gap = self.next_in < self._gap_end
        missing = f", although a resend from {self.next_in} was requested" if has_gap else ""
        raise NoAnswer(f"{self}: no message arrived within {timeout_s:g} s{missing}")

    def _monotonic(self) -> float:
        """The simulator overrides this method and the next two."""
        return time.monotonic()

    def _now(self) -> str:
        return now()

    def _open_socket(self) -> socket.socket:
        return socket.create_connection(self._address, self._timeout_s)

    def _connect(self) -> None:
        context = ssl.create_default_context() if self._tls is True else self._tls
        try:
            plain = self._open_socket()
            self._socket = plain
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if context:
                self._socket = context.wrap_socket(plain, server_hostname=self._address[0])
        except OSError as error:
            self._close()
            raise Disconnected(f"{self}: cannot connect ({error}). Check that the gateway is running there") from error
        self._received_at = self._monotonic()

    def _await_logon_response(self) -> Message:
        text, deadline = "", self._monotonic() + self._timeout_s
        try:
            while message := self._next_message(deadline):
                if message.kind == LOGON:
                    return message
                text = message.get(58) or text
                if message.kind == LOGOUT:
                    break
            else:
                self._close()
                raise NoAnswer(f"{self}: no response to the logon within {self._timeout_s:g} s. Is this a FIX port?")
        except Disconnected:
            pass
        self._close()
        hint = "" if self._reset_on_logon else ". If the sequence numbers are lost, reset the session"
        reason = (
            f"the logon was refused: {text}{hint}"
            if text
            else f"the connection was closed without a reply. {NO_REPLY_HINT}"
        )
        raise FixLogonRefused(f"{self}: {reason}", text)

    def _process(self, message: Message) -> bool:
        """Apply the session layer to a message. Return True if it is for the caller and is not a duplicate."""
        kind, number = message.kind, message.number
        if kind == LOGOUT:
            self.next_in += number == self.next_in
            with suppress(Disconnected):
                self._send(LOGOUT, [])
            self._fail(f"the counterparty has logged out: {message.get(58) or 'no reason given'}")
        if kind == SEQUENCE_RESET and message.get(123) != "Y":  # GapFillFlag
            self.next_in = max(message.unsigned(36), 1)  # NewSeqNo
            return False
        if kind == RESEND_REQUEST and number >= self.next_in:  # even after a gap, or both sides could deadlock
            self._resend(message.unsigned(7), message.unsigned(16))  # BeginSeqNo, EndSeqNo
        if number > self.next_in:
            self._request_resend(number)
            return False
        if number < self.next_in:
            if not message.is_poss_dup:
                self._fail(f"MsgSeqNum too low, expecting {self.next_in} but received {number}. Reset the session")
            return False
        self.next_in += 1
        if kind == SEQUENCE_RESET:
            self.next_in = max(message.unsigned(36), self.next_in)
        if kind == TEST_REQUEST:
            self._send(HEARTBEAT, [(112, message.get(112))])
        return kind not in SESSION_KINDS

    def _request_resend(self, number: int) -> None:
        """Request a resend from the first missing message on, once per gap. Messages after the gap are dropped, because
        the resend includes them.
        """
        if self.next_in >= self._gap_end:
            self._gap_end = number
            self._send(RESEND_REQUEST, [(7, str(self.next_in)), (16, "0")])

    def _resend(self, first: int, last: int) -> None:
        end = min(last or self.next_out, self.next_out - 1) + 1
        for number in sorted(number for number in self._sent if first <= number < end):
            self._gap_fill(first, number)
            time_sent, kind, fields = self._sent[number]
            self._write(kind, number, [(43, "Y"), (122, time_sent), *fields])
            first = number + 1
        self._gap_fill(first, end)

    def _gap_fill(self, first: int, end: int) -> None:
        if first < end:
            self._write(SEQUENCE_RESET, first, [(43, "Y"), (122, self._now()), (123, "Y"), (36, str(end))])

    def _send(self, kind: str, fields: list[tuple[int, str]]) -> int:
        if self._socket is None:
            raise Disconnected(f"{self}: not logged on; log on first")
        number, self.next_out = self.next_out, self.next_out + 1
        if kind not in SESSION_KINDS:
            self._sent[number] = self._now(), kind, fields
        self._write(kind, number, fields)
        return number

    def _write(self, kind: str, number: int, fields: list[tuple[int, str]]) -> None:
        fields = [*self._header, *fields]
        header = [(35, kind), *self._comp_ids, (34, str(number)), (52, self._now())]
        header += [field for field in fields if field[0] in HEADER_TAGS]
        message = encode(self._begin_string, [*header, *(field for field in fields if field[0] not in HEADER_TAGS)])
        if self._watch and (parsed := pop_message(bytearray(message))):
            self._watch(parsed)
        assert self._socket is not None
        try:
            self._socket.settimeout(self._timeout_s)
            self._socket.sendall(message)
        except OSError as error:
            self._fail(f"the connection was lost ({error})")
        self._sent_at = self._monotonic()

    def _next_message(self, deadline: float) -> Message | None:
        """Return the next message in arrival order, or None at the deadline."""
        while True:
            current_time = self._monotonic()
            if self._heartbeat_s and current_time - self._sent_at >= self._heartbeat_s:
                self._send(HEARTBEAT, [])
            if message := pop_message(self._stream):
                if self._watch:
                    self._watch(message)
                return message
            if current_time >= deadline:
                return None
            self._read(min(deadline - current_time, self._heartbeat_s / 5 or deadline - current_time))

    def _read(self, timeout_s: float) -> None:
        """Wait for bytes, and probe a silent counterparty with a TestRequest."""
        if self._socket is None:
            raise Disconnected(f"{self}: not logged on; log on first")
        try:
            self._socket.settimeout(max(timeout_s, WAIT_MIN_S))
            received = self._socket.recv(RECEIVE_BYTES)
        except TimeoutError:
            since = self._test_request_sent_at or self._received_at
            if not self._heartbeat_s or self._monotonic() - since < SILENT_INTERVALS * self._heartbeat_s:
                return
            if self._test_request_sent_at:
                self._fail("heartbeat timeout: no response to a TestRequest")
            self._test_request_sent_at = self._monotonic()
            self._send(TEST_REQUEST, [(112, "are you there?")])
            return
        except OSError as error:
            self._fail(f"the connection was lost ({error})")
        if not received:
            self._fail("the counterparty has closed the connection")
        self._received_at, self._test_request_sent_at = self._monotonic(), 0.0
        self._stream += received

    def _fail(self, reason: str) -> NoReturn:
        self._close()
        raise Disconnected(f"{self}: {reason}. Log on again to continue the session")

    def _close(self) -> None:
        if self._socket is not None:
            self._socket.close()
            self._socket = None


def now() -> str:
    """Return the current time as a UTCTimestamp."""
    return format_value(datetime.now(UTC))
