"""Executes a journal with the reference engine, and independently reimplements the replica's session handling."""

import hashlib
import string
import unicodedata
from collections import Counter
from collections.abc import Iterator

from seriatim.engine import (
    Administered,
    DropCopy,
    Event,
    Filled,
    Rejected,
    RejectReason,
    TradeBusted,
    template_of,
)
from seriatim.engine.reference import ReferenceEngine
from seriatim.journal.format.block import Frame
from seriatim.schemas import (
    AssignToUser,
    Boolean,
    ChangeSetting,
    CloseSession,
    Command,
    Durability,
    GrantTopic,
    ListUser,
    Logoff,
    MessageHeader,
    NewOrder,
    OpenEpoch,
    OpenSession,
    Origin,
    Publish,
    SessionEnd,
    SetNumbers,
    Tick,
)
from seriatim.schemas import DropCopy as DropCopyBody

DROP_COPY = template_of(DropCopy(1))
ORIGIN = Origin.TEMPLATE_ID
SECOND_NS = 10**9


class ReferenceReplica:
    """Turns frames into events. `skipped` has the seqs of the commands that an operator skipped."""

    def __init__(self, skipped: set[int]) -> None:
        self.engine = ReferenceEngine()
        self._skipped = skipped
        self._logic_version = self._epoch = 0
        self._is_cluster = False
        self._logons: dict[int, int] = {}
        """Session epoch of each logged-on session."""
        self._users: dict[int, str] = {}
        """The user of each session that was ever opened."""
        self._keys: dict[tuple[int, bytes], tuple[int, bytes]] = {}
        """By session and key: the key's expiry time and its command."""
        self._key_life_ns = self._second = 0
        self._expired: set[int] = set()
        """The expired sessions that the engine has not released whole."""
        self.last_events: Counter[int] = Counter()
        """Number of each session's last event."""

    @property
    def logged_on(self) -> set[int]:
        """The sessions that are logged on."""
        return set(self._logons)

    def apply(self, frame: Frame) -> list[Event]:
        """Execute the next frame and return its events."""
        if self._logic_version >= 9 and frame.time_ns // SECOND_NS != self._second:
            for session in sorted(self._expired - self.engine.bustable_parties()):
                self._expired.remove(session)
                self.engine.release_owner(session)
        self._second = frame.time_ns // SECOND_NS
        events = self._apply(frame)
        for session in self._expired if self._logic_version >= 9 else ():
            self.engine.release_risk_entry(session)
        if self._logic_version >= 6:
            self.last_events.update(recipients(events, sender_of(bytes(frame.body))))
        return events

    def _apply(self, frame: Frame) -> list[Event]:
        data = bytes(frame.body)
        header = Command.wrap(data)
        body = data[header.encoded_length :]
        template = int.from_bytes(body[2:4], "little")
        self.engine.set_time(frame.time_ns)
        if not header.session:
            return self._sequencer_frame(template, body)
        if not header.number:
            return []  # a QueryOutcome
        if frame.seq in self._skipped:
            return self.engine.skip(header.session, body)
        repeat_events = self._repeat_events(frame.time_ns, header.session, body) if self._logic_version >= 6 else None
        return self._command(header.session, template, body) if repeat_events is None else repeat_events

    def _command(self, session: int, template: int, body: bytes) -> list[Event]:
        """Execute a session's command that is not a repeat."""
        if template == Logoff.TEMPLATE_ID:
            return self._closed(session, SessionEnd.LOGOFF)
        if template == DROP_COPY and self._logic_version >= 3:
            return self.engine.emit(self._drop_copy_response(session, DropCopyBody.wrap(body).session))
        if template == SetNumbers.TEMPLATE_ID and self._logic_version >= 6:
            return self.engine.emit(Administered(template, session, session))
        if template == Publish.TEMPLATE_ID and self._logic_version >= 8:
            return self.engine.emit(self._message_response(session, body))
        return self.engine.execute_bytes(session, body)

    def _message_response(self, session: int, body: bytes) -> Event:
        if not is_valid_message(body, has_records=self._logic_version >= 9):
            return Rejected(0, session, Publish.TEMPLATE_ID, RejectReason.MALFORMED)
        is_probe = not Publish.wrap(split_origin(body)[0]).topic
        if is_probe or (reason := self.engine.admit_message(session)) is None:
            return Administered(Publish.TEMPLATE_ID, session, session)
        if (origin := split_origin(body)[1]) is not None:
            self._keys.pop((session, bytes(origin.key)), None)
        return Rejected(0, session, Publish.TEMPLATE_ID, reason)

    def _repeat_events(self, now_ns: int, session: int, body: bytes) -> list[Event] | None:
        """Return the events of a command whose key the session has used before; None if the key is new or expired."""
        command, origin = split_origin(body)
        if origin is None or not any(origin.key):
            return None
        key = session, bytes(origin.key)
        expiry_ns, original_command = self._keys.get(key, (0, b""))
        if expiry_ns <= now_ns:
            self._keys[key] = now_ns + (origin.key_life or self._key_life_ns), command
            return None
        if command == original_command:
            return []
        template = int.from_bytes(body[2:4], "little")
        cl_ord_id = NewOrder.wrap(body).cl_ord_id if template == NewOrder.TEMPLATE_ID else 0
        return self.engine.emit(Rejected(cl_ord_id, session, template, RejectReason.KEY_REUSED))

    def _drop_copy_response(self, session: int, source: int) -> Event:
        """Return the response to a drop copy request."""
        if source not in self._users or source == session:
            return Rejected(0, session, DROP_COPY, RejectReason.UNKNOWN_SESSION)
        return Administered(DROP_COPY, source, session)

    def _sequencer_frame(self, template: int, body: bytes) -> list[Event]:
        """Execute a frame that the sequencer generated."""
        if template in (Tick.TEMPLATE_ID, ChangeSetting.TEMPLATE_ID, GrantTopic.TEMPLATE_ID):
            return self.engine.tick() if template == Tick.TEMPLATE_ID else []
        if template == OpenSession.TEMPLATE_ID:
            return self._opened(OpenSession.wrap(body))
        if template == CloseSession.TEMPLATE_ID:
            closed = CloseSession.wrap(body)
            applies = self._logons.get(closed.session) == closed.session_epoch or closed.end == SessionEnd.EXPIRED
            return self._closed(closed.session, closed.end) if applies else []
        if template == AssignToUser.TEMPLATE_ID:
            assigned = AssignToUser.wrap(body)
            if assigned.user:
                assert self.engine.assign(assigned.user, assigned.kind, assigned.first, assigned.last)
            else:
                self.engine.clear_assignments()
            return []
        if template == ListUser.TEMPLATE_ID:
            entry = ListUser.wrap(body)
            assert self.engine.set_listed(
                entry.user, listed=entry.listed is Boolean.TRUE, secret=bytes(entry.secret or 16)
            )
            return []
        opened = OpenEpoch.wrap(body)
        # Before logic version 5 the engine did not keep the sessions' users, so they are passed to it again.
        replays_users = self._logic_version < 5
        self._logic_version, self._key_life_ns = opened.logic_version, opened.default_key_life or 86_400 * SECOND_NS
        cancels = self.engine.follow_logic(opened.logic_version)
        if opened.logic_version >= 7 and opened.epoch > self._epoch + 1:
            assert self.engine.skip_ids(opened.epoch << 21)
        was_cluster, self._is_cluster = self._is_cluster, opened.durability is Durability.QUORUM
        is_failover = was_cluster and self._is_cluster and opened.epoch == self._epoch + 1
        self._epoch = opened.epoch
        for session, user in self._users.items() if replays_users else ():
            self.engine.session_opened(session, user)
        ended = [] if is_failover else sorted(self._logons)
        return cancels + [event for session in ended for event in self._closed(session, SessionEnd.DISCONNECTED)]

    def _opened(self, opened: OpenSession) -> list[Event]:
        replaces = opened.session in self._logons
        events = self.engine.session_closed(opened.session, SessionEnd.REPLACED) if replaces else []
        self._logons[opened.session] = opened.session_epoch
        user = self._users.setdefault(opened.session, opened.user or "")
        self.engine.session_opened(opened.session, user)
        if opened.tenant and self._logic_version >= 7:
            tenant = tenant_name(user, opened.tenant)
            assert self.engine.set_tenant(opened.session, tenant, inherits=opened.session_epoch > 1)
        return events

    def _closed(self, session: int, end: SessionEnd) -> list[Event]:
        self._logons.pop(session, None)
        if end == SessionEnd.EXPIRED:
            self._expired.add(session)
            self.last_events.pop(session, None)
        return self.engine.session_closed(session, end)


def split_origin(body: bytes) -> tuple[bytes, Origin | None]:
    """Return a command without its Origin, and that Origin."""
    end = MessageHeader.BLOCK_LENGTH + int.from_bytes(body[:2], "little")
    if len(body) < end + MessageHeader.BLOCK_LENGTH or int.from_bytes(body[end + 2 : end + 4], "little") != ORIGIN:
        return body, None
    origin = Origin.wrap(body[end:])
    return body[:end] + body[end + origin.encoded_length :], origin


def is_valid_message(body: bytes, *, has_records: bool = False) -> bool:
    """True for a Publish that docs/reference/protocol.md allows. Service records are taken to be acceptable."""
    message = Publish.wrap(split_origin(body)[0])
    if not message.topic:
        return not ((message.payload and not has_records) or message.reply_to or message.recipient)
    is_text = len(message.topic.encode()) <= 64 and "Cc" not in map(unicodedata.category, message.topic)
    return is_text and len(message.payload) <= 16_000 and bool(message.reply_to) == bool(message.recipient)


def tenant_name(user: str, label: str) -> str:
    """Return a tenant's name in the engine, as docs/internals/snapshot-format.md defines it."""
    alphabet = string.ascii_uppercase + string.ascii_lowercase + string.digits + "-_"
    digest = hashlib.sha256(user.encode().ljust(16, b"\0") + label.encode().ljust(64, b"\0")).digest()
    return "t " + "".join(alphabet[byte % 64] for byte in digest[:14])


def sender_of(frame: bytes) -> int:
    """Return the session to which the frame's events are a response, or 0."""
    header = Command.wrap(frame)
    template = int.from_bytes(frame[header.encoded_length + 2 :][:2], "little")
    return header.session if header.number and template != Logoff.TEMPLATE_ID else 0


def recipients(events: list[Event], sender: int) -> Iterator[int]:
    """Return the recipients of these events. A session appears once for each event that it receives."""
    delivered = [session for event in events for session in parties(event)]
    if events and sender not in delivered:
        delivered.append(sender)
    return filter(None, delivered)


def parties(event: Event) -> tuple[int, ...]:
    """Return the sessions that an event belongs to."""
    if isinstance(event, Filled | TradeBusted):
        return (event.own.session, event.contra.session) if event.contra else ()  # a reported trade has none
    return (event.session,)
