"""An engine's settings: instruments with phases, rules and schedules; limits, kill switches and positions of sessions
and accounts; and the usage of those limits.

    engine.settings().instruments[0].phase

Prices are in ticks, quantities in lots, values in ticks × lots and times in nanoseconds since 1970, as in the commands.
Settings are read from the relevant sections of a snapshot. Orders are read only if there are risk entries, to count
their open orders.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction

from seriatim._common.pickles import loads_older_pickles
from seriatim.engine.calendars import Calendar
from seriatim.engine.commands import Instrument, SetInstrumentRules, SetLimits
from seriatim.engine.instrument_table import InstrumentTable
from seriatim.engine.open_orders import OpenOrders, Owner, open_orders
from seriatim.engine.sections import Sections
from seriatim.engine.state.conversion import ratios
from seriatim.engine.state.credentials import BindingStatus
from seriatim.engine.state.engine_state import Book, EngineState, RiskEntry, UserStatus
from seriatim.engine.state.snapshot import MAGIC, calendars, customers, instruments, read_venue, risks, statuses, users
from seriatim.engine.values import byte_view
from seriatim.schemas import AssignedKind, CancelOn, RiskScope, Side, TradingPhase


@dataclass(frozen=True, slots=True)
class ScheduledPhase:
    """A scheduled phase change."""

    time_ns: int
    """Time of the next occurrence."""
    interval_ns: int
    """Interval between occurrences; 0 for a one-off change."""
    phase: TradingPhase


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class InstrumentSettings:
    """Settings of one instrument."""

    terms: Instrument
    """Id, symbol, tick size and lot size."""
    phase: TradingPhase
    """The effective phase."""
    last_price: int | None
    """The price of the latest trade; None before the first."""
    rules: SetInstrumentRules
    """The current rules, as the command that would set them."""
    schedule: tuple[ScheduledPhase, ...]
    """Pending phase changes, in the order in which they were scheduled."""
    under_halt: TradingPhase | None
    """During a halt (`SetHalt`), the phase that resumes when it is lifted; otherwise None."""
    calendar: str = field(default="", kw_only=True)
    """The name of its trading calendar; empty for none."""
    zone: str = field(default="UTC", kw_only=True)
    """The calendar's time zone. The instrument's day runs from midnight to midnight in this zone."""


@dataclass(frozen=True, slots=True)
class Holding:
    """An owner's position and open orders in one instrument, in lots."""

    instrument: int
    position: int
    """Bought minus sold; negative if short."""
    open_buys: int
    """Remaining lots of the live buy orders."""
    open_sells: int


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class OwnerSettings:
    """Risk entry of a session or of a user's account. The entry is created when first configured.

    An account's settings apply to each user's account with that number. They are listed once per user who has used the
    account, or under the operator if none has.
    """

    scope: RiskScope
    id: int
    limits: SetLimits
    """The current limits, as the command that would set them."""
    killed: bool
    """True if the kill switch is engaged."""
    own_cancel_on: CancelOn
    """Flags set by the session itself (`ConfigureSession`); `limits.cancel_on` has the operator's."""
    open_orders: int
    """Number of live orders, including untriggered stops; limited by `limits.open_orders_max`."""
    messages: int
    """Messages in the current rate window, or 0 if none is open; limited by `limits.messages_max`."""
    window_start_ns: int | None
    """Start of the current rate window; None if none is open."""
    holdings: tuple[Holding, ...]
    """Holdings by ascending instrument, omitting those with neither a position nor an open order."""
    user: str = ""
    """The user or tenant that owns the account; empty for the operator and for a session."""
    own_grace_ns: int | None = None
    """Grace period after a lost connection, as set by the session itself."""
    grace_until_ns: int | None = None
    """End of the running grace period; None if none is running."""
    lot_scales: Mapping[int, tuple[int, Fraction]] = field(default_factory=dict, compare=False, repr=False)
    """For each amended instrument: its original id, and the ratio of its lot size to the original one."""

    @property
    def cancel_on(self) -> CancelOn:
        """The effective flags: the operator's and the session's own combined."""
        return CancelOn(self.limits.cancel_on) | self.own_cancel_on

    @property
    def grace_ns(self) -> int | None:
        """The effective grace period; None if the operator has set cancel-on-disconnect."""
        return None if self.limits.cancel_on & CancelOn.DISCONNECT else self.own_grace_ns

    @property
    def exposure(self) -> int:
        """The largest long or short position in any instrument, in lots, if all open orders of one side were filled;
        limited by `limits.position_max`.
        """
        worst: dict[tuple[int, Side], Fraction] = defaultdict(Fraction)
        for holding in self.holdings:
            first_id, scale = self.lot_scales.get(holding.instrument, (holding.instrument, 1))
            worst[first_id, Side.BUY] += (holding.position + holding.open_buys) * scale
            worst[first_id, Side.SELL] += (holding.open_sells - holding.position) * scale
        return math.ceil(max([0, *worst.values()]))


@dataclass(frozen=True, slots=True)
class AssignedSettings:
    """A range of accounts or self-trade groups that is reserved for one user."""

    user: str
    kind: AssignedKind
    first: int
    last: int


@dataclass(frozen=True, slots=True)
class UserSettings:
    """The status of a tenant, or of a user that was ever in the node's user list or has been disabled or killed."""

    name: str
    """A tenant's name contains a space."""
    listed: bool
    """True if in the node's user list."""
    removed: bool
    """True if removed from that list, which counts as disabled."""
    disabled: bool
    """True if disabled by a command."""
    killed: bool
    tenant_of: str | None = None
    """The user of a tenant, empty for the operator; None for a user."""
    sessions: tuple[int, ...] = ()
    """Session ids, ascending. A user's sessions exclude those of its tenants."""


@loads_older_pickles
@dataclass(frozen=True, slots=True)
class Settings:
    """All settings of an engine."""

    time_ns: int
    """The engine's time. A rate window that had ended by then is not open."""
    logic_version: int
    orders_max: int
    """Maximum number of live orders."""
    instruments: tuple[InstrumentSettings, ...]
    """All instruments by ascending id."""
    owners: tuple[OwnerSettings, ...]
    """Sessions by ascending id, then accounts, by id and user."""
    assigned: tuple[AssignedSettings, ...] = ()
    """Assignments of accounts and self-trade groups, by user."""
    users: tuple[UserSettings, ...] = ()
    """All tenants, and the users that have a status, by name."""
    calendars: tuple[Calendar, ...] = ()
    """Trading calendars, by name."""
    retired: Mapping[int, int | None] = field(default_factory=dict, hash=False)
    """The retired instrument ids, each with its successor, or None if it was delisted."""

    def instrument_table(self) -> InstrumentTable:
        """Return the instruments by symbol and id."""
        return InstrumentTable((entry.terms for entry in self.instruments), self.retired)

    def instrument(self, number: int) -> InstrumentSettings | None:
        """Return the settings of an instrument, or None if it is not defined."""
        return next((entry for entry in self.instruments if entry.terms.id == number), None)

    def owner(self, scope: RiskScope, number: int, user: str | None = None) -> OwnerSettings | None:
        """Return the entry of a session or an account. `user` selects among an account's per-user entries, and defaults
        to the first. Return None if there is no such entry.
        """
        matches = (entry for entry in self.owners if (entry.scope, entry.id) == (scope, number))
        return next((entry for entry in matches if user in (None, entry.user)), None)


def settings_of(snapshot: bytes | memoryview) -> Settings:
    """Read the settings from a snapshot (`Engine.snapshot`, `ReferenceEngine.snapshot`).

    Raises TypeError if the argument is not bytes-like, and `SnapshotError` if it is not an engine snapshot or a section
    that is read is corrupt. Unlike `Engine.load`, this does not check trades and unfinished tasks.
    """
    sections = Sections(byte_view("snapshot", snapshot), MAGIC)
    state, _outcome_hash = read_venue(sections.open(b"VENU"))
    if b"CRED" in sections:
        state.credentials = customers.parse_credentials(sections.open(b"CRED"))
    user_sections = [(b"USER", users.read)] if state.logic_version >= 5 else []
    if state.logic_version >= 7:
        user_sections += (b"TENA", statuses.read_tenants), (b"STAT", statuses.read_statuses)
    for name, read in (*user_sections, (b"INST", instruments.read), (b"RISK", risks.read)):
        section = sections.open(name)
        read(section, state)
        section.finish()
    if b"CALE" in sections:
        calendars.read(sections.open(b"CALE"), state)
    totals: dict[Owner, OpenOrders] = {}
    if state.risks:
        totals = open_orders(sections.payload(b"QUEU"), sections.payload(b"STOP"), state.risks, state.users)
    return Settings(
        state.now_ns,
        state.logic_version,
        state.orders_max,
        tuple(_with_calendar(_instrument(book), book.calendar, state) for _, book in sorted(state.books.items())),
        tuple(_owner(state, owner, totals.get(owner, OpenOrders())) for owner in _owners(state, totals)),
        tuple(
            AssignedSettings(assignment.user, assignment.kind, assignment.first, assignment.last)
            for assignment in state.assigned
        ),
        tuple(_users(state)),
        tuple(Calendar.of_timetable(name, timetable) for name, timetable in state.calendars.items()),
        state.retired,
    )


def _users(state: EngineState) -> Iterator[UserSettings]:
    sessions: dict[str, list[int]] = {}
    for session, owner in sorted(state.users.items()):
        sessions.setdefault(owner, []).append(session)
    for name in sorted({*state.statuses, *state.tenants}):
        status, session_ids = state.statuses.get(name, UserStatus()), tuple(sessions.get(name, ()))
        if state.credentials.status(name) is BindingStatus.LOCKED:
            status = replace(status, disabled=True)
        yield UserSettings(name, **asdict(status), tenant_of=state.tenants.get(name), sessions=session_ids)


def _owners(state: EngineState, totals: dict[Owner, OpenOrders]) -> list[Owner]:
    """List the owners with a risk entry: accounts appear once per user, or under the operator if unused."""
    owners = set(totals)
    for key, risk in state.risks.items():
        counts = risk.counters.items()
        owners |= {(*key, user) for user, counters in counts if counters.messages or any(counters.traded.values())}
    used = {owner[:2] for owner in owners}
    return sorted(owners | {(*key, "") for key in state.risks if key not in used})


def _instrument(book: Book) -> InstrumentSettings:
    schedule = tuple(ScheduledPhase(entry.time_ns, entry.interval_ns, entry.phase) for entry in book.schedule)
    return InstrumentSettings(book.terms, book.phase, book.last, book.rules, schedule, book.under_halt)


def _with_calendar(settings: InstrumentSettings, name: str, state: EngineState) -> InstrumentSettings:
    return replace(settings, calendar=name, zone=state.calendars[name].zone) if name else settings


def _owner(state: EngineState, owner: Owner, totals: OpenOrders) -> OwnerSettings:
    (scope, number, user), risk = owner, state.risks[owner[:2]]
    positions, counters = risk.all_positions(user), risk.counters[user]
    with_position = {instrument for instrument, position in positions.items() if position}
    with_orders = {instrument for instrument, _ in totals.lots}
    holdings = [_holding(positions, totals, instrument_id) for instrument_id in sorted(with_position | with_orders)]
    books = (state.books[holding.instrument] for holding in holdings)
    return OwnerSettings(
        scope,
        number,
        _limits(scope, number, risk),
        risk.killed,
        CancelOn(risk.own_cancel_on),
        totals.orders,
        counters.messages,
        counters.window_start_ns,
        tuple(holdings),
        user,
        risk.own_grace_ns,
        risk.grace_until_ns,
        {book.terms.id: (book.earlier[0].id, ratios(book.terms, book.earlier[0])[1]) for book in books if book.earlier},
    )


def _limits(scope: RiskScope, number: int, risk: RiskEntry) -> SetLimits:
    return SetLimits(
        scope,
        number,
        order_quantity_max=risk.order_quantity_max,
        order_value_max=risk.order_value_max,
        position_max=risk.position_max,
        rate_interval_ns=risk.rate_interval_ns,
        messages_max=risk.messages_max,
        open_orders_max=risk.open_orders_max,
        cancel_on=CancelOn(risk.cancel_on),
    )


def _holding(positions: dict[int, int], totals: OpenOrders, instrument: int) -> Holding:
    buys, sells = (totals.lots.get((instrument, side), 0) for side in (Side.BUY, Side.SELL))
    return Holding(instrument, positions.get(instrument, 0), buys, sells)
