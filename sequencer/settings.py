"""A venue's settings as of a replica's position: those of its engine and of its sessions.

with Replica.load(…) as replica:
    venue_settings(replica).sessions
"""

import heapq
from collections.abc import Iterator
from dataclasses import dataclass

from seriatim._common.pickles import loads_older_pickles
from seriatim.engine.funds import Funds, funds_of
from seriatim.engine.open_orders import LiveOrders, live_orders
from seriatim.engine.sections import Sections
from seriatim.engine.settings import Settings, settings_of
from seriatim.engine.state.snapshot import MAGIC as ENGINE_MAGIC
from seriatim.engine.state.snapshot import account_names
from seriatim.engine.state.snapshot.packing import SectionReader, size_of
from seriatim.schemas import Roles
from seriatim.sequencer.recovery.snapshot_file import MAGIC
from seriatim.sequencer.replica import CLUSTER_ID_BYTES, Replica

SESSION, NUMBERS, TAG_AND_POSITION, SINCE = "I16sBIQ??Q", "QQQ", "16sQ", "q"
"""`struct` formats of the parts of a session's entry in a snapshot: the fixed fields; the last event number and the
gateway's sequence numbers; the client tag and the digest of positions; the start of its idle time.
"""
OUTCOME_BYTES = size_of("QqQQIIBB")
COPY = "II"
"""`struct` format of a drop copy subscription: recipient and source."""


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
    state = replica.state
    sections = Sections(memoryview(replica.save(bytes(CLUSTER_ID_BYTES))), MAGIC)
    sessions = session_settings(sections, state.logic_version)
    engine = sections.payload(b"ENGN")
    return VenueSettings(
        state.seq,
        state.time_ns,
        sessions,
        settings_of(engine),
        live_orders(engine),
        funds_of(engine),
        _account_names(engine),
    )


def _account_names(engine: memoryview) -> tuple[tuple[str, bytes, int], ...]:
    sections = Sections(engine, ENGINE_MAGIC)
    names = account_names.read(sections.open(b"ACCT")) if b"ACCT" in sections else {}
    return tuple((*key, number) for key, number in names.items())


def session_settings(snapshot: Sections, logic_version: int) -> tuple[SessionSettings, ...]:
    """All sessions in a replica's snapshot, by ascending id."""
    listed = _sessions(snapshot.open(b"SESS"), _copies(snapshot.open(b"COPY")), logic_version)
    expired = _expired_sessions(snapshot.open(b"EXPI")) if b"EXPI" in snapshot else ()
    return tuple(heapq.merge(listed, expired, key=lambda session: session.id))


def _expired_sessions(reader: SectionReader) -> Iterator[SessionSettings]:
    for _ in range(reader.take("I")[0]):
        first, last = reader.take("II")
        yield from (SessionSettings(each, "", Roles(0), False, True, ()) for each in range(first, last + 1))


def _copies(reader: SectionReader) -> dict[int, list[int]]:
    """The source sessions of each drop copy session."""
    copies: dict[int, list[int]] = {}
    while reader.has_remaining:
        recipient, source = reader.take(COPY)
        copies.setdefault(recipient, []).append(source)
    return copies


def _sessions(reader: SectionReader, copies: dict[int, list[int]], logic_version: int) -> Iterator[SessionSettings]:
    has_numbers, has_tenants = logic_version >= 6, logic_version >= 7
    reader.take("I")  # the lowest id for new sessions
    while reader.has_remaining:
        session_id, user, roles, _logon, _instance, logged_on, has_ended, _next = reader.take(SESSION)
        last_event, _next_in, _counts_from = reader.take(NUMBERS) if has_numbers else (0, 1, 1)
        name = _read_name(reader) if has_numbers else ""
        tenant = _read_name(reader) if has_tenants else ""
        reader.take(TAG_AND_POSITION + SINCE if has_tenants else SINCE)
        (outcome_count,) = reader.take("I")
        reader.take(f"{outcome_count * OUTCOME_BYTES}x")
        (closed_count,) = reader.take("I")
        reader.take(f"{closed_count * (size_of('Q') + OUTCOME_BYTES)}x")
        owner = user.rstrip(b"\0").decode("ascii")
        copies_of = tuple(copies.get(session_id, ()))
        yield SessionSettings(
            session_id, owner, Roles(roles), logged_on, has_ended, copies_of, last_event, name, tenant
        )


def _read_name(reader: SectionReader) -> str:
    (length,) = reader.take("B")
    (text,) = reader.take(f"{length}s")
    return text.decode()
