"""Checks each FIX session by comparing the messages received, the messages resent, and the event log."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from decimal import ROUND_HALF_UP, Decimal

import numpy as np

from seriatim.engine import EventKind
from seriatim.gateways.fix.client import SEQUENCE_RESET, SESSION_KINDS
from seriatim.gateways.fix.message import SOH, Message

VOLATILE_TAGS = frozenset([8, 9, 10, 34, 43, 49, 52, 56, 122])
"""Header and trailer tags, which may differ when a message is resent."""
TICKS_PER_UNIT = 100
AVERAGE_PLACES = Decimal("1e-8")
"""Precision to which a gateway rounds AvgPx (6): six digits more than the tick."""
NO_EXECUTION = "0"
"""ExecID (17) of a status report."""
EXAMPLES_MAX = 10
ORDER_EVENTS = frozenset(
    [EventKind.ACCEPTED, EventKind.FILLED, EventKind.REDUCED, EventKind.CANCELLED, EventKind.REPLACED]
)


@dataclass(frozen=True, slots=True)
class SessionMessage:
    """The message at one sequence number, or a gap fill over several."""

    number: int
    next: int
    """The next sequence number after it."""
    content: str = ""
    """The fields that must not change on a resend; empty for session-level messages and gap fills."""

    @classmethod
    def of(cls, message: Message) -> "SessionMessage":
        """Reduce a received message to its stable content."""
        if message.kind == SEQUENCE_RESET and message.get(123) == "Y":
            return cls(message.number, message.unsigned(36))
        if message.kind in SESSION_KINDS:
            return cls(message.number, message.number + 1)
        content = SOH.join(f"{tag}={value}" for tag, value in message.fields if tag not in VOLATILE_TAGS)
        return cls(message.number, message.number + 1, content)


@dataclass(frozen=True, slots=True)
class SessionRecord:
    """The three views of one client's session."""

    name: str
    requests: Mapping[str, str]
    """MsgType (35) of each request that the client sent, by ClOrdID (11)."""
    received: Sequence[SessionMessage]
    resent: Sequence[SessionMessage]
    """The messages that a new gateway resent."""
    logged: np.ndarray
    """All of the session's events as EVENT rows. Event number N corresponds to MsgSeqNum (34) N."""


@dataclass(slots=True)
class FixCheckResult:
    """Result of the check. All counters from `unanswered` on must be 0."""

    orders_and_changes: int = 0
    reports: int = 0
    unanswered: int = 0
    """Requests that have no outcome."""
    answered_twice: int = 0
    """Requests that have more than one outcome."""
    missing: int = 0
    """Sequence numbers that the client or the new gateway lacks."""
    reported_twice: int = 0
    """Executions reported under more than one sequence number."""
    changed: int = 0
    """Sequence numbers whose content changed."""
    unlike_log: int = 0
    """Reports that contradict the event log, including its cumulative totals."""
    examples: list[str] = field(default_factory=list)
    """Descriptions of the first few violations."""

    @property
    def passed(self) -> bool:
        """True if there was no violation."""
        return not self.examples

    def add_violation(self, counter: str, example: str) -> None:
        """Count a violation."""
        setattr(self, counter, getattr(self, counter) + 1)
        if len(self.examples) < EXAMPLES_MAX:
            self.examples.append(f"{counter}: {example.replace(SOH, '|')}")


def check_sessions(records: Iterable[SessionRecord]) -> FixCheckResult:
    """Compare the three views of each session."""
    verdict = FixCheckResult()
    for record in records:
        received = _by_number(record.name, "received", record.received, verdict)
        resent = _by_number(record.name, "resent", record.resent, verdict)
        for number, content in received.items():
            if resent.get(number, content) != content:
                verdict.add_violation("changed", f"{record.name} {number}: {content}, then {resent[number]}")
        for number in range(max(resent, default=0) + 1, max(received, default=0) + 1):
            verdict.add_violation("missing", f"{record.name} {number}: received, but not resent")
        verdict.orders_and_changes += len(record.requests)
        verdict.reports += sum(bool(content) for content in received.values())
        _check_outcomes(record, received, verdict)
        _check_against_log(record, resent, verdict)
    return verdict


def _by_number(name: str, view: str, messages: Sequence[SessionMessage], verdict: FixCheckResult) -> dict[int, str]:
    """Index the messages by sequence number, and check for gaps, changed content and duplicate executions."""
    contents: dict[int, str] = {}
    for message in messages:
        for number in range(message.number, message.next):
            if contents.setdefault(number, message.content) != message.content:
                verdict.add_violation("changed", f"{name} {number}, {view}: {contents[number]}, then {message.content}")
    for number in range(1, max(contents, default=0)):
        if number not in contents:
            verdict.add_violation("missing", f"{name} {number}: not {view}")
    number_by_exec_id: dict[str, int] = {}
    for number, content in contents.items():
        exec_id = fields_of(content).get("17", NO_EXECUTION)
        if exec_id != NO_EXECUTION and number_by_exec_id.setdefault(exec_id, number) != number:
            verdict.add_violation(
                "reported_twice", f"{name} {number}, {view}: {exec_id} was {number_by_exec_id[exec_id]}"
            )
    return contents


def _check_outcomes(record: SessionRecord, received: Mapping[int, str], verdict: FixCheckResult) -> None:
    outcomes = Counter(outcome_of(fields_of(content)) for content in received.values())
    for request, kind in record.requests.items():
        if not outcomes[request]:
            verdict.add_violation("unanswered", f"{record.name}: {kind} {request}")
        elif outcomes[request] > 1:
            verdict.add_violation("answered_twice", f"{record.name}: {kind} {request}, {outcomes[request]} times")


def _check_against_log(record: SessionRecord, resent: Mapping[int, str], verdict: FixCheckResult) -> None:
    last = max(resent, default=0)
    for number, logged in enumerate(reports_of(record.logged[:last]), 1):
        fields = fields_of(resent.get(number, ""))
        if any(fields.get(tag) != value for tag, value in logged.items()):
            verdict.add_violation(
                "unlike_log", f"{record.name} {number}: {resent.get(number, '')}, but the log has {logged}"
            )
    for number in range(len(record.logged) + 1, last + 1):
        verdict.add_violation("unlike_log", f"{record.name} {number}: the log has no such event")


def fields_of(content: str) -> dict[str, str]:
    """The values by tag."""
    return dict(field.split("=", 1) for field in content.split(SOH)) if content else {}


def outcome_of(fields: Mapping[str, str]) -> str:
    """ClOrdID (11) of the request that this message is the outcome of; empty if it is not an outcome."""
    is_outcome = fields.get("35") == "9" or (
        fields.get("35") == "8"
        and fields["17"] != NO_EXECUTION
        and (fields["150"] in ("0", "5", "8") or (fields["150"] == "4" and "41" in fields))
    )
    return fields["11"] if is_outcome else ""


def reports_of(rows: np.ndarray) -> Iterator[dict[str, str]]:
    """Yield the expected report fields of each event, given the earlier fills; empty for non-order events."""
    totals: dict[int, tuple[int, int]] = {}
    names = ["seq", "index", "kind", "order_id", "price", "quantity", "leaves", "side", "orig_cl_ord_id"]
    for seq, index, kind, order, price, quantity, leaves, side, trade in rows[names].tolist():
        if kind not in ORDER_EVENTS:
            yield {}
            continue
        traded, value = totals.get(order, (0, 0))
        report = {"35": "8", "17": f"E{seq}-{index}", "37": str(order)}
        if kind == EventKind.FILLED:
            traded, value = totals[order] = traded + quantity, value + price * quantity
            report |= {"17": f"T{trade}{'B' if side == 1 else 'S'}", "31": price_text(price), "32": str(quantity)}
        leaves_qty = {EventKind.ACCEPTED: quantity, EventKind.CANCELLED: 0}.get(kind, leaves)
        average = Decimal(value) / max(traded, 1)
        yield {**report, "14": str(traded), "151": str(leaves_qty), "6": price_text(average)}


def price_text(ticks: int | Decimal) -> str:
    """Format a FIX price without trailing zeros."""
    price = (Decimal(ticks) / TICKS_PER_UNIT).quantize(AVERAGE_PLACES, ROUND_HALF_UP)
    return format(price, "f").rstrip("0").rstrip(".")


def as_dict(verdict: FixCheckResult) -> dict[str, object]:
    """The result as a dict for `emit`."""
    return {**asdict(verdict), "passed": verdict.passed}
