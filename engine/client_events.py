"""Client-only events, and `ClientEvent`, the union of all event types that a client can receive."""

from dataclasses import dataclass
from typing import TypeAlias

from seriatim.engine.events import (
    Accepted,
    AcceptedExtended,
    Administered,
    Cancelled,
    Filled,
    MassCancelled,
    PhaseChanged,
    Reduced,
    Refreshed,
    Rejected,
    Replaced,
    TradeBusted,
    Triggered,
    Uncrossed,
)
from seriatim.engine.stamp import Stamped
from seriatim.schemas import MissedReason, OutcomeKind, RejectReason, SessionEnd


@dataclass(frozen=True, slots=True)
class Outcome:
    """The final outcome of a command that was resent, queried, or repeated with the same idempotency key."""

    number: int
    """The number of the command in its session."""
    executed: bool
    """True if the command is in the log. If not, it never will be: the query has consumed its number."""
    seq: int
    """The position in the log of the command or, if it was not executed, of the query."""
    time_ns: int
    """The timestamp at that position, in nanoseconds since the Unix epoch."""
    order_id: int
    """The order that the command named or created; 0 if none."""
    cl_ord_id: int
    events: int
    """The number of events that the command caused."""
    reason: RejectReason | None
    """None unless the command was rejected."""
    kind: OutcomeKind
    """With `FORGOTTEN`, the node has discarded the response, and only `number` is meaningful."""


@dataclass(frozen=True, slots=True)
class SessionClosed(Stamped):
    """The session's logon has ended."""

    session: int
    end: SessionEnd


@dataclass(frozen=True, slots=True)
class EventsMissed(Stamped):
    """`count` events after `seq` cannot be recovered (`count` is 0 if unknown). Reload the session's orders."""

    count: int
    session: int
    reason: MissedReason


ClientEvent: TypeAlias = (
    Accepted
    | AcceptedExtended
    | Rejected
    | Filled
    | Reduced
    | Cancelled
    | Replaced
    | MassCancelled
    | Triggered
    | Refreshed
    | PhaseChanged
    | Uncrossed
    | Administered
    | TradeBusted
    | Outcome
    | SessionClosed
    | EventsMissed
)
"""Any event that a client receives; each has `seq`, `time_ns` and `number`. An instrument definition is
acknowledged as `Administered`, with the instrument as its `id`, because an event row cannot hold the terms.
"""
