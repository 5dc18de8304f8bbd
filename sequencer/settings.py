"""A venue's settings as of a replica's position: those of its engine and of its sessions.

with Replica.load(…) as replica:
    venue_settings(replica).sessions
"""

import heapq
from collections import defaultdict
from dataclasses import dataclass
from typing import Any

from seriatim._common.pickles import loads_older_pickles
from seriatim._core import engine as native
from seriatim.engine.funds import Funds, read_funds
from seriatim.engine.open_orders import LiveOrders
from seriatim.engine.settings import Settings, _settings_from
from seriatim.schemas import Roles
from seriatim.sequencer.replica import Replica


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class SessionSettings:
    """The settings of one session, open or ended. Its limits are in the engine's settings."""

    id: int
    user: str
    """The user who opened it; empty for the operator."""
    roles: Roles
    """Its roles as of its last logon."""
    logged_on: bool
    over: bool
    """True if the session has ended and can no longer be logged on to."""
    copies_of: tuple[int, ...]
    """The sessions whose events it receives as drop copies (`DropCopy`), ascending."""
    last_event: int = 0
    """The number of its last event; 0 before logic version 6, which introduced event numbers."""
    name: str = ""
    """The name under which its user can resume the session; empty if unnamed."""
    tenant: str = ""
    """The label of the tenant (a gateway's client) that owns it; empty if it has none."""


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class VenueSettings:
    """A venue's settings at one position of the log."""

    seq: int
    """Seq of the last command applied."""
    time_ns: int
    """That command's timestamp, in nanoseconds since the Unix epoch."""
    sessions: tuple[SessionSettings, ...]
    """All sessions ever opened, by ascending id."""
    engine: Settings
    live_orders: tuple[LiveOrders, ...] = ()
    """The live orders in the books, by owner."""
    funds: Funds = Funds()  # noqa: RUF009 - it is frozen
    account_names: tuple[tuple[str, bytes, int], ...] = ()
    """The owner, the SHA-256 of the name, and the number of each named account."""


def venue_settings(replica: Replica) -> VenueSettings:
    """The settings after the last block that the replica has applied."""
    fields = native.replica_settings(replica.release())
    return VenueSettings(
        fields["seq"],
        fields["time_ns"],
        _sessions_from(fields["sessions"]),
        _settings_from(fields["engine"]),
        tuple(LiveOrders(*each) for each in fields["live_orders"]),
        read_funds(fields["funds"]),
        tuple(fields["account_names"]),
    )


def session_settings(snapshot: bytes | memoryview, logic_version: int) -> tuple[SessionSettings, ...]:  # noqa: ARG001
    """All sessions in a replica's snapshot, by ascending id. `logic_version` is ignored, because the snapshot states
    its own. Raises SnapshotError.
    """
    return _sessions_from(native.snapshot_sessions(snapshot))


def _sessions_from(table: dict[str, Any]) -> tuple[SessionSettings, ...]:
    sources = defaultdict[int, list[int]](list)
    for subscriber, source in table["copies"]:
        sources[subscriber].append(source)
    listed = (
        SessionSettings(**each | {"roles": Roles(each["roles"]), "copies_of": tuple(sources.get(each["id"], ()))})
        for each in table["listed"]
    )
    expired_ids = (each for first, last in table["expired"] for each in range(first, last + 1))
    expired = (SessionSettings(each, "", Roles(0), False, True, ()) for each in expired_ids)
    return tuple(heapq.merge(listed, expired, key=lambda session: session.id))
