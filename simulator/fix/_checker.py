"""Checks what FIX firms have sent and received against a replay of the committed log, which uses no gateway code."""

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import NamedTuple

import numpy as np

from seriatim.engine import EventKind
from seriatim.gateways.fix.client import SESSION_KINDS
from seriatim.gateways.fix.message import Message
from seriatim.simulator.fix._firm import NEW_ORDER, Firm

CANCEL_REJECT = "9"
EXEC_TYPES = {"0": "new", "4": "cancelled", "F": "fill", "1": "fill", "2": "fill"}
"""By `ExecType` (150). FIX 4.2 has two values for fills."""
RESEND_TAGS = frozenset([9, 10, 43, 52, 122])
"""The fields in which a resent message may differ from the original."""


class Report(NamedTuple):
    """The part of an execution report that follows from one event. The tick size and the lot size are 1."""

    kind: str
    order_id: int
    leaves: int
    last_quantity: int = 0
    last_price: int = 0


def check_firm(firm: Firm, session: int, rows: np.ndarray) -> Iterator[str]:
    """Yield the violations of a trading firm. `rows` are all events of the log."""
    sent = [fields[38] for kind, fields in firm.requests if kind == NEW_ORDER]
    accepted = rows[(rows["kind"] == EventKind.ACCEPTED) & (rows["session"] == session)]["quantity"].tolist()
    yield from _compare(f"{firm.name}: executed order", accepted, sent)
    yield from _check_reports(f"{firm.name}: report", firm.reports, session, rows)
    responses = [message.unsigned(11) for message in firm.reports if EXEC_TYPES.get(message.get(150)) != "fill"]
    yield from _compare(f"{firm.name}: ClOrdID (11) of response", responses, [it[11] for _, it in firm.requests])


def check_drop_copy(firm: Firm, source: str, session: int, rows: np.ndarray) -> Iterator[str]:
    """Yield the violations in the copies of one source."""
    copies = [message for message in firm.reports if message.get(115) == source]  # OnBehalfOfCompID
    return _check_reports(f"{firm.name}: copy of {source}'s report", copies, session, rows)


def check_resends(firm: Firm) -> Iterator[str]:
    """Yield the violations that the firm's session layer hides: a resent report that differs, or is gap-filled."""
    originals = {message.number: _content(message) for message in firm.reports}
    for message in firm.traffic:
        if message[49] == firm.name:
            continue
        if message.kind not in SESSION_KINDS and _content(message) != originals.get(message.number):
            yield f"{firm.name}: {message} differs from the delivered message with its number"
        elif message.get(123) == "Y" and (skipped := originals.keys() & range(message.number, message.unsigned(36))):
            yield f"{firm.name}: {message} fills the gap of report {min(skipped)}"


def _content(message: Message) -> list[tuple[int, str]]:
    return [field for field in message.fields if field[0] not in RESEND_TAGS]


def _check_reports(what: str, messages: list[Message], session: int, rows: np.ndarray) -> Iterator[str]:
    received = [
        Report(EXEC_TYPES.get(message.get(150)) or str(message), *map(message.unsigned, (37, 151, 32, 31)))
        for message in messages
        if message.kind != CANCEL_REJECT
    ]
    return _compare(what, received, list(_logged_reports(session, rows)))


def _logged_reports(session: int, rows: np.ndarray) -> Iterator[Report]:
    own = rows[(rows["session"] == session) | (rows["contra_session"] == session)]
    columns = ["kind", "quantity", "price", "session", "order_id", "leaves"]
    columns += ["contra_session", "contra_order_id", "contra_leaves"]
    for kind, quantity, price, *parties in own[columns].tolist():
        if kind == EventKind.ACCEPTED:
            yield Report("new", parties[1], quantity)
        elif kind == EventKind.CANCELLED:
            yield Report("cancelled", parties[1], 0)
        elif kind == EventKind.FILLED:
            for owner, order_id, leaves in (parties[3:], parties[:3]):  # the maker first
                if owner == session:
                    yield Report("fill", order_id, leaves, quantity, price)


def _compare(what: str, actual: Sequence[object], expected: Sequence[object]) -> Iterator[str]:
    for number, (found, wanted) in enumerate(zip_longest(actual, expected), 1):
        if found != wanted:
            yield f"{what} {number} is {'missing' if found is None else found}; expected {wanted or 'none'}"
