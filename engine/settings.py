"""An engine's settings: instruments with phases, rules and schedules; limits, kill switches and positions of sessions
and accounts; and the usage of those limits.

    engine.settings().instruments[0].phase

Prices are in ticks, quantities in lots, values in ticks × lots and times in nanoseconds since 1970, as in the commands.
"""

import math
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from fractions import Fraction
from typing import Any

from seriatim._common.pickles import loads_older_pickles
from seriatim._core import engine as native
from seriatim.engine.calendar_commands import DraftCalendarPhase
from seriatim.engine.calendars import Calendar
from seriatim.engine.commands import Instrument, SetInstrumentRules, SetLimits
from seriatim.engine.instrument_table import InstrumentTable
from seriatim.engine.state.conversion import ratios
from seriatim.engine.state.timetable import Timetable
from seriatim.engine.state.validation import instrument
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

    Raises TypeError if the argument is not bytes-like, and `SnapshotError` as `Engine.load` does.
    """
    return _settings_from(native.snapshot_settings(byte_view("snapshot", snapshot)))


def _settings_from(fields: dict[str, Any]) -> Settings:
    """Convert the result of the native `Engine::settings`."""
    calendars = {
        name: Calendar.of_timetable(name, Timetable(phases=[DraftCalendarPhase(*each) for each in phases], zone=zone))
        for name, zone, phases in fields["calendars"]
    }
    instruments = tuple(_instrument_from(each, calendars) for each in fields["instruments"])
    retired = dict(fields["retired"])
    lot_scales = _lot_scales({each.terms.id: each.terms for each in instruments}, retired)
    return Settings(
        fields["time_ns"],
        fields["logic_version"],
        fields["orders_max"],
        instruments,
        tuple(_owner_from(each, lot_scales) for each in fields["owners"]),
        tuple(AssignedSettings(user, AssignedKind(kind), *numbers) for user, kind, *numbers in fields["assigned"]),
        tuple(UserSettings(**each) for each in fields["users"]),
        tuple(calendars.values()),
        retired,
    )


def _instrument_from(fields: dict[str, Any], calendars: Mapping[str, Calendar]) -> InstrumentSettings:
    calendar, under_halt = fields["calendar"], fields["under_halt"]
    return InstrumentSettings(
        instrument(*fields["terms"]),
        TradingPhase(fields["phase"]),
        fields["last_price"],
        SetInstrumentRules(**fields["rules"]),
        tuple(ScheduledPhase(at_ns, every_ns, TradingPhase(phase)) for at_ns, every_ns, phase in fields["schedule"]),
        None if under_halt is None else TradingPhase(under_halt),
        calendar=calendar,
        zone=calendars[calendar].zone if calendar else "UTC",
    )


def _lot_scales(terms: Mapping[int, Instrument], retired: Mapping[int, int | None]) -> dict[int, tuple[int, Fraction]]:
    """Return the `OwnerSettings.lot_scales` of all successors. `retired` is ascending, and so are amendments."""
    first_ids: dict[int, int] = {}
    for number, successor in retired.items():
        if successor is not None:
            first_ids[successor] = first_ids.get(number, number)
    return {number: (first, ratios(terms[number], terms[first])[1]) for number, first in first_ids.items()}


def _owner_from(fields: dict[str, Any], lot_scales: Mapping[int, tuple[int, Fraction]]) -> OwnerSettings:
    scope, holdings = RiskScope(fields["scope"]), tuple(Holding(*each) for each in fields["holdings"])
    return OwnerSettings(
        scope,
        fields["id"],
        SetLimits(scope, fields["id"], **fields["limits"], cancel_on=CancelOn(fields["cancel_on"])),
        fields["killed"],
        CancelOn(fields["own_cancel_on"]),
        fields["open_orders"],
        fields["messages"],
        fields["window_start_ns"],
        holdings,
        fields["user"],
        fields["own_grace_ns"],
        fields["grace_until_ns"],
        {each.instrument: lot_scales[each.instrument] for each in holdings if each.instrument in lot_scales},
    )
