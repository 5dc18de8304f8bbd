"""Text that describes the result of an operator command."""

from collections import Counter
from collections.abc import Iterable, Sequence

from seriatim.engine import (
    Administered,
    AmendInstrument,
    Asset,
    BustTrade,
    CancelOn,
    ClearSchedule,
    Command,
    DelistInstrument,
    Event,
    FundedInstrument,
    Instrument,
    PhaseChanged,
    RiskScope,
    SchedulePhase,
    SetFees,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    SetUserStatus,
    TradeBusted,
    TradingPhase,
    Uncrossed,
    UserAction,
)
from seriatim.engine.amounts import rate_text
from seriatim.engine.funds import TENANT_PREFIX
from seriatim.tools.commands.admin.session_status import SessionStatus
from seriatim.tools.commands.admin.wallet_owners import exact_name
from seriatim.tools.output.labels import utc
from seriatim.venue.values import phase_name

INSTRUMENTS_LISTED_MAX = 8
"""Maximum number of instruments listed individually; more are only counted."""
PHASE_BATCH_MAX = 256
"""Number of instruments whose phase one command changes immediately. The engine changes the rest in later ticks."""

HOUR_NS = 3_600 * 10**9

USER_RESULTS: dict[int, str] = {
    UserAction.DISABLE: "disabled: it is logged off and cannot log on again; `user kill` cancels its live orders",
    UserAction.ENABLE: "enabled: it can log on and place orders again",
    UserAction.KILL: "killed: its orders are being cancelled in all sessions, and new ones are rejected",
    UserAction.RELEASE: "released: it can place orders again, unless it is disabled or frozen",
}


def describe_result(command: Command, events: Sequence[Event]) -> Iterable[str]:  # noqa: C901, PLR0912  one arm each
    """Yield the result as lines of text."""
    match command:
        case Instrument(number, symbol, tick_size, lot_size):
            yield f"instrument {number} is {symbol}: tick size {tick_size:f}, lot size {lot_size:f}"
        case AmendInstrument(instrument, successor):
            yield f"instrument {instrument} continues as instrument {successor.id}; its orders are being cancelled"
            yield from describe_result(successor, events)
        case DelistInstrument(instrument):
            yield f"instrument {instrument} is delisted; its orders are being cancelled"
        case SetInstrumentRules():
            yield f"rules of instrument {command.instrument}: {join_or_none(rules(command))}"
        case SetPhase() | SetHalt():
            yield from phases(command, events)
        case SchedulePhase(instrument, phase, time_ns, interval_ns):
            when = f"at {utc(time_ns).partition('.')[0]} UTC"
            repeat = f", then every {interval_ns / HOUR_NS:g} h" if interval_ns else ""
            yield f"instrument {instrument} will enter phase {phase_name(phase)} {when}{repeat}"
        case ClearSchedule(instrument):
            yield f"the schedule of instrument {instrument} is cleared"
        case BustTrade(trade_id):
            yield f"trade {trade_id} is busted{bust_details(events)}"
        case SetLimits():
            yield f"limits of {owner_text(command.scope, command.id)}: {join_or_none(limits(command))}"
        case SetPosition(scope, owner, instrument, position):
            yield f"the position of {owner_text(scope, owner)} in instrument {instrument} is {position:+,} lots"
        case SetKillSwitch(scope, owner, engaged):
            effect = (
                "its orders are being cancelled, and new ones are rejected" if engaged else "it can place orders again"
            )
            yield f"{owner_text(scope, owner)} is {'killed' if engaged else 'released'}: {effect}"
        case SetUserStatus():
            yield from user_status(command, events)
        case Asset() | FundedInstrument() | SetFees():
            yield from funding(command)


def funding(command: Asset | FundedInstrument | SetFees) -> Iterable[str]:
    """Describe an asset, or the assets and rates that a command has set."""
    if isinstance(command, Asset):
        yield f"asset {command.name} has {command.decimals} decimals"
        return
    maker, taker = command.maker_fee, command.taker_fee
    rates = "cleared" if maker is None or taker is None else f"maker {rate_text(maker)}, taker {rate_text(taker)}"
    if isinstance(command, FundedInstrument):
        yield from describe_result(command.terms, ())
        yield f"it trades {command.base} for {command.quote}; fees: {rates}, cap {rate_text(command.fee_cap)}"
        return
    scope = "all instruments" if command.instrument is None else f"instrument {command.instrument}"
    if (owner := command.owner) is not None:
        scope = f"{'that tenant' if owner.startswith(TENANT_PREFIX) else exact_name(owner)} in {scope}"
    yield f"fees of {scope}: {rates}"


def user_status(command: SetUserStatus, events: Sequence[Event]) -> Iterable[str]:
    """The user's new status, and a warning if the name has never been used."""
    owner = f"user {command.user}" if command.user else f"the owner of session {command.session}"
    yield f"{owner} is {USER_RESULTS[command.action]}"
    if any(isinstance(event, Administered) and event.id == 0 for event in events):  # `id` is its session count
        yield f"{owner} has never opened a session: this applies from its first logon; check the name"


def session_warning(command: Command, session: SessionStatus | None) -> Iterable[str]:
    """Yield a warning if the command names a session that was never opened or has expired."""
    if isinstance(command, SetLimits | SetPosition | SetKillSwitch):
        if session is SessionStatus.UNOPENED:
            yield f"session {command.id} was never opened: this applies from its first logon; check the ID"
        elif session is SessionStatus.OVER:
            yield f"session {command.id} has expired and accepts no more logons; check the ID"


def phases(command: SetPhase | SetHalt, events: Sequence[Event]) -> Iterable[str]:
    """Describe auction results, the new phases, and any deferred effect."""
    for event in events:
        if isinstance(event, Uncrossed):
            volume = f"{event.volume:,} lots traded at {event.price:,} ticks"
            yield f"the auction of instrument {event.instrument} has ended: {volume}"
    changed = [event for event in events if isinstance(event, PhaseChanged)]
    if len(changed) <= INSTRUMENTS_LISTED_MAX:
        yield from (f"instrument {event.instrument} is in phase {phase_name(event.phase)}" for event in changed)
    else:
        for phase, count in sorted(Counter(event.phase for event in changed).items()):
            yield f"{count:,} {'instrument is' if count == 1 else 'instruments are'} in phase {phase_name(phase)}"
    if len(changed) >= PHASE_BATCH_MAX:
        yield "any remaining instruments follow shortly"
    yield from deferred_effects(command, {event.phase for event in changed})


def deferred_effects(command: SetPhase | SetHalt, phases: set[int]) -> Iterable[str]:
    """Describe the part of a command that has not taken effect yet."""
    if isinstance(command, SetPhase) and phases - {command.phase}:
        target = "--all" if command.instrument is None else command.instrument
        resume = f"`seriatim admin halt {target} --resume`"
        yield f"halted instruments enter phase {phase_name(command.phase)} after {resume}"
    elif isinstance(command, SetHalt) and command.on and TradingPhase.CLOSED in phases:
        yield "closed instruments will be halted when they open"
    elif isinstance(command, SetHalt) and not command.on and TradingPhase.HALT in phases:
        yield "instruments still in phase halt were put there by a phase command or schedule; set another phase"


def bust_details(events: Sequence[Event]) -> str:
    """Details of the busted trade, if the response has them."""
    for event in events:
        if isinstance(event, TradeBusted):
            return f": {event.quantity:,} lots of instrument {event.instrument} at {event.price:,} ticks"
    return ""


def rules(command: SetInstrumentRules) -> Iterable[str]:
    """Describe each rule that the command sets."""
    if command.band_low is not None:
        yield f"no price below {command.band_low:,} ticks"
    if command.band_high is not None:
        yield f"no price above {command.band_high:,} ticks"
    if command.collar is not None:
        yield f"no further than {command.collar:,} ticks from the last price"
    if command.reference_price is not None:
        yield f"reference price {command.reference_price:,} ticks"
    if command.order_quantity_min is not None:
        yield f"at least {command.order_quantity_min:,} lots per order"
    if command.order_value_min is not None:
        yield f"order value at least {command.order_value_min:,} ticks × lots"
    yield from order_maxima(command.order_quantity_max, command.order_value_max)


def limits(command: SetLimits) -> Iterable[str]:
    """Describe each limit that the command sets."""
    yield from order_maxima(command.order_quantity_max, command.order_value_max)
    if command.position_max is not None:
        yield f"at most {command.position_max:,} lots long or short"
    if command.open_orders_max is not None:
        yield f"at most {command.open_orders_max:,} open orders"
    if command.messages_max is not None:
        yield f"at most {command.messages_max:,} messages in {command.rate_interval_ns / 10**9:g} s"
    for event in CancelOn:
        if command.cancel_on & event and event.name:
            yield f"its orders are cancelled on {event.name.lower()}"


def order_maxima(quantity: int | None, value: int | None) -> Iterable[str]:
    """Describe the limits on a single order."""
    if quantity is not None:
        yield f"at most {quantity:,} lots per order"
    if value is not None:
        yield f"order value at most {value:,} ticks × lots"


def join_or_none(parts: Iterable[str]) -> str:
    """Join the parts into one line, or "none"."""
    return "; ".join(parts) or "none"


def owner_text(scope: int, owner: int) -> str:
    """A session or an account as text, such as "session 7"."""
    return f"{RiskScope(scope).name.lower()} {owner}"
