"""A venue's settings as tables of at most 80 columns, with prices in each instrument's currency."""

from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal, localcontext
from enum import Flag
from itertools import groupby, islice

from rich.console import RenderableType
from rich.table import Table
from rich.text import Text

from seriatim.auth.users import ALL_ROLES, user_label
from seriatim.engine import Instrument, RiskScope
from seriatim.engine.open_orders import LiveOrders
from seriatim.engine.settings import AssignedSettings, InstrumentSettings, OwnerSettings, UserSettings
from seriatim.schemas import AssignedKind, CancelOn
from seriatim.sequencer.settings import SessionSettings, VenueSettings
from seriatim.tools.commands.admin.calendar_text import CALENDAR, HOURS, calendar_rows, hours_rows
from seriatim.tools.commands.admin.owner_names import OwnerNames
from seriatim.tools.commands.admin.result_text import HOUR_NS, owner_text
from seriatim.tools.commands.admin.settings_limits import limit_rows
from seriatim.tools.output.labels import utc
from seriatim.tools.output.tables import plain_table
from seriatim.venue.values import phase_name

DIGITS = 80
"""Decimal precision that holds any product of ticks, lots and their sizes."""
ROWS_MAX = 500
"""Maximum rows per table. Longer tables are slow to render and hard to read."""

Rows = Iterator[tuple[str, ...]]

# Column headers of each table.
INSTRUMENT = "instrument", "symbol", "phase", "tick size", "lot size", "last price"
HALT = "halted", "resumes in"
RULES = "rules of", "band low", "band high", "collar", "reference", "max lots", "max value"
MINIMUMS = "minimums of", "min lots", "min value"
SCHEDULE = "schedule of", "phase", "next time, UTC", "repeats every"
LIMITS = "limits of", "limit", "maximum", "used"
POSITION = "position of", "instrument", "position", "open to buy", "open to sell"
LIVE = "live orders of", "user", "account", "instrument", "orders", "to buy", "to sell"
ASSIGNED = "user", "has exclusive use of", "IDs"
STOPPED = "user or tenant", "status"
SESSION = "session", "name", "user", "roles", "logged on", "orders cancelled on", "copies of"


def settings_tables(
    settings: VenueSettings, terms: Mapping[int, Instrument], names: OwnerNames, *, everything: bool
) -> Iterator[RenderableType]:
    """Yield a table for each kind of setting that is present.

    With `everything`, absent kinds get a line of text, and inactive sessions are only counted. `terms` must cover every
    instrument with a position or an order, and `names` every owner.
    """
    engine, sessions = settings.engine, settings.sessions
    if everything and not (engine.instruments or engine.owners or sessions or any(stopped_rows(engine.users, names))):
        yield Text("nothing is set: there are no instruments, limits or sessions yet")
        return
    if everything:
        active = {owner.id for owner in engine.owners if owner.scope == RiskScope.SESSION}
        active |= {live.session for live in settings.live_orders}
        sessions = tuple(
            session for session in sessions if session.logged_on or session.copies_of or session.id in active
        )
    for table, rows, empty_text in (
        (
            _table(*INSTRUMENT, left=2, unwrapped=(1, 2)),
            instrument_rows(engine.instruments, engine.retired),
            "no instrument is defined",
        ),
        (_table(*HALT, left=2, unwrapped=(0, 1)), halt_rows(engine.instruments), ""),
        (
            _table(*RULES, unwrapped=(0,)),
            rule_rows(engine.instruments),
            "no instrument has rules" if all(each.rules.is_plain for each in engine.instruments) else "",
        ),
        (_table(*MINIMUMS, unwrapped=(0,)), minimum_rows(engine.instruments), ""),
        (
            _table(*SCHEDULE, left=1, unwrapped=(0, 1)),
            schedule_rows(engine.instruments),
            "" if engine.calendars else "no phase is scheduled",
        ),
        (_table(*CALENDAR, left=2), calendar_rows(engine), ""),
        (_table(*HOURS, left=2), hours_rows(engine), ""),
        (_table(*STOPPED, left=1), stopped_rows(engine.users if everything else (), names), ""),
        (_table(*LIMITS, left=1), limits_rows(engine.owners, names), "no limit is set, and no kill switch is engaged"),
        (_table(*POSITION, left=1, unwrapped=(1,)), position_rows(engine.owners, terms, names), ""),
        (
            _table(*LIVE, left=3, unwrapped=(0, 3)),
            live_rows(settings.live_orders, names, terms),
            "there are no live orders",
        ),
        (_table(*ASSIGNED, left=2), assigned_rows(engine.assigned if everything else ()), ""),
        (_table(*SESSION, left=6), session_rows(sessions, engine.owners), ""),
    ):
        for cells in islice(rows, ROWS_MAX):
            table.add_row(*map(Text, cells))  # Text: a symbol may look like rich markup
        if table.row_count:
            yield table
        elif everything and empty_text:
            yield Text(empty_text)
        if omitted_rows := sum(1 for _ in rows):
            yield Text(f"{omitted_rows:,} more rows: filter by instrument, session or account, or use --json\n")
    if inactive_sessions := len(settings.sessions) - len(sessions):
        yield Text(f"inactive sessions without settings: {inactive_sessions:,}; --session shows one of them")


def instrument_rows(instruments: Iterable[InstrumentSettings], retired: Mapping[int, int | None]) -> Rows:
    for instrument in instruments:
        terms, last = instrument.terms, price(instrument.last_price, instrument.terms)
        retirement = f"amended to {successor}" if (successor := retired.get(terms.id)) else "delisted"
        yield (
            str(terms.id),
            terms.symbol,
            retirement if terms.id in retired else phase_name(instrument.phase),
            f"{terms.tick_size:f}",
            f"{terms.lot_size:f}",
            last,
        )


def halt_rows(instruments: Iterable[InstrumentSettings]) -> Rows:
    """Rows of halted instruments, with the phase that they resume in."""
    for instrument in instruments:
        if instrument.under_halt is not None:
            yield instrument_text(instrument.terms), phase_name(instrument.under_halt)


def rule_rows(instruments: Iterable[InstrumentSettings]) -> Rows:
    """Rows of instruments that have rules."""
    for instrument in instruments:
        rules, terms = instrument.rules, instrument.terms
        prices = rules.band_low, rules.band_high, rules.collar, rules.reference_price
        maxima = number(rules.order_quantity_max), value(rules.order_value_max, terms)
        cells = *(price(ticks, terms) for ticks in prices), *maxima
        if any(cells):
            yield instrument_text(terms), *cells


def minimum_rows(instruments: Iterable[InstrumentSettings]) -> Rows:
    """Rows of instruments that have a minimum order."""
    for instrument in instruments:
        rules, terms = instrument.rules, instrument.terms
        if not rules.is_plain:
            yield instrument_text(terms), number(rules.order_quantity_min), value(rules.order_value_min, terms)


def schedule_rows(instruments: Iterable[InstrumentSettings]) -> Rows:
    """Rows of scheduled phase changes, by instrument and time."""
    for instrument in instruments:
        for entry in sorted(instrument.schedule, key=lambda entry: entry.time_ns):
            when = utc(entry.time_ns).removesuffix(".000000000")
            repeat = f"{entry.interval_ns / HOUR_NS:g} h" if entry.interval_ns else "once"
            yield instrument_text(instrument.terms), phase_name(entry.phase), when, repeat


def stopped_rows(users: Iterable[UserSettings], names: OwnerNames) -> Rows:
    """Rows of users and tenants that may not trade, with the reason."""
    for user in users:
        reasons = {"disabled": user.disabled, "disabled: removed from the list": user.removed, "killed": user.killed}
        if any(reasons.values()):
            yield str(names.of(user.name)), ", ".join(reason for reason, applies in reasons.items() if applies)


def limits_rows(owners: Iterable[OwnerSettings], names: OwnerNames) -> Rows:
    """Rows of limits. Only an owner's first row has its name."""
    for owner in owners:
        name = _owner_name(owner, names)
        for row in limit_rows(owner):
            yield name, *row
            name = ""


def position_rows(owners: Iterable[OwnerSettings], terms: Mapping[int, Instrument], names: OwnerNames) -> Rows:
    """Rows of positions in lots, for the sessions and accounts whose positions are tracked."""
    for owner in owners:
        for holding in owner.holdings:
            counts = (
                f"{holding.position:+,}" if holding.position else "0",
                number(holding.open_buys),
                number(holding.open_sells),
            )
            yield _owner_name(owner, names), instrument_text(terms[holding.instrument]), *counts


def _owner_name(owner: OwnerSettings, names: OwnerNames) -> str:
    """The name of a session or an account, with its user if account IDs are per user."""
    return (
        f"{owner_text(owner.scope, owner.id)} of {names.of(owner.user)}"
        if owner.user
        else owner_text(owner.scope, owner.id)
    )


def assigned_rows(assigned: Iterable[AssignedSettings]) -> Rows:
    """Rows of the IDs reserved for one user, by kind."""
    for (user, kind), spans in groupby(assigned, key=lambda span: (span.user, span.kind)):
        numbers = (str(span.first) if span.first == span.last else f"{span.first}-{span.last}" for span in spans)
        yield user, "accounts" if kind == AssignedKind.ACCOUNT else "self-trade groups", ", ".join(numbers)


def live_rows(live_orders: Iterable[LiveOrders], names: OwnerNames, terms: Mapping[int, Instrument]) -> Rows:
    """Rows of live order counts and open quantities."""
    for live in live_orders:
        owner = owner_text(RiskScope.SESSION, live.session), str(names.of_session(live.session)), str(live.account)
        counts = number(live.orders), number(live.open_buys), number(live.open_sells)
        yield *owner, instrument_text(terms[live.instrument]), *counts


def session_rows(sessions: Iterable[SessionSettings], owners: Iterable[OwnerSettings]) -> Rows:
    """Rows of sessions, with their users and options. Their limits are in another table."""
    triggers = {owner.id: _cancel_triggers(owner) for owner in owners if owner.scope == RiskScope.SESSION}
    for session in sessions:
        roles = "all" if session.roles == ALL_ROLES else flag_names(session.roles)
        logged_on = "expired" if session.over else "yes" if session.logged_on else "no"
        copies = ", ".join(map(str, session.copies_of))
        cancel_triggers = triggers.get(session.id, "")
        yield str(session.id), session.name, user_label(session.user), roles, logged_on, cancel_triggers, copies


def _cancel_triggers(owner: OwnerSettings) -> str:
    """The events on which a session's orders are cancelled, whoever set them, with the grace period."""
    grace = f"disconnect + {owner.grace_ns / 10**9:g} s" if owner.grace_ns else "disconnect"
    return flag_names(owner.cancel_on & ~CancelOn.UNCONFIRMED_LOGON).replace("disconnect", grace)


def _table(*headers: str, left: int = 0, unwrapped: Iterable[int] = ()) -> Table:
    """Create a table. The first `1 + left` columns are left-aligned, and the `unwrapped` columns never wrap."""
    table = plain_table(*headers)
    table.columns[0].overflow = "fold"
    for column in table.columns[1 : 1 + left]:
        column.justify = "left"
    for index in unwrapped:
        table.columns[index].no_wrap = True
    return table


def instrument_text(terms: Instrument) -> str:
    """An instrument's ID and symbol."""
    return f"{terms.id} {terms.symbol}"


def number(count: int | None) -> str:
    """Format a count; empty for None."""
    return "" if count is None else f"{count:,}"


def price(ticks: int | None, terms: Instrument) -> str:
    """Format a price in the instrument's currency; empty for None."""
    return "" if ticks is None else _exact(ticks, terms.tick_size)


def value(ticks_times_lots: int | None, terms: Instrument) -> str:
    """Format an order value in the instrument's currency; empty for None."""
    return "" if ticks_times_lots is None else _exact(ticks_times_lots, terms.tick_size, terms.lot_size)


def _exact(*factors: int | Decimal) -> str:
    with localcontext(prec=DIGITS):
        product = Decimal(1)
        for factor in factors:
            product *= factor
        return f"{product:,f}"


def flag_names(flags: Flag) -> str:
    """The names of the flags that are set."""
    return ", ".join(choice.name.lower() for choice in type(flags) if choice in flags and choice.name)
