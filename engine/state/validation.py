"""Stateless validation of instrument terms and rules, and of the limits of sessions and accounts."""

import math
import re
from decimal import Decimal
from fractions import Fraction

from seriatim.engine.commands import ConfigureSession, Instrument, SetInstrumentRules, SetLimits
from seriatim.engine.customers import IssueKey
from seriatim.engine.sizes import size_parts
from seriatim.engine.state.limits import (
    AMENDMENTS_MAX,
    EXPONENT_MAX,
    GRACE_MAX_NS,
    INSTRUMENTS_MAX,
    KEY_RATE_MAX,
    PRICE_MAX,
    QUANTITY_MAX,
    RATE_INTERVAL_MAX_NS,
    RATE_INTERVAL_MIN_NS,
    SIZE_MULTIPLE_MAX,
    VALUE_MAX,
)
from seriatim.schemas import CancelOn, RiskScope, TradingPhase

OPERATOR = ""
"""Owner name of everything that belongs to no user."""
CANCEL_ON_KNOWN = int(CancelOn.DISCONNECT | CancelOn.LOGOFF)


def instrument(number: int, symbol: bytes, *sizes: int) -> Instrument:
    """Build an instrument from its message fields. A zero byte inside the symbol is kept, so validation fails."""
    tick, lot = (Decimal(f"{mantissa}E{exponent}") for mantissa, exponent in (sizes[:2], sizes[2:]))
    return Instrument(number, symbol.rstrip(b"\0").decode("latin-1"), tick, lot)


def is_valid_instrument(terms: Instrument) -> bool:
    """Return True if all terms of an instrument are in range."""
    return (
        0 <= terms.id < INSTRUMENTS_MAX
        and 1 <= len(terms.symbol) <= 16
        and all("!" <= letter <= "~" for letter in terms.symbol)
        and all(mantissa > 0 and abs(exponent) <= EXPONENT_MAX for mantissa, exponent in sizes_of(terms))
    )


def is_valid_amendment(*revisions: Instrument) -> bool:
    """Return True if the last of an instrument's revisions is a valid amendment of the earlier ones."""
    ticks = [int(Fraction(terms.tick_size) * 10**EXPONENT_MAX) for terms in revisions]
    lots = [int(Fraction(terms.lot_size) * 10**EXPONENT_MAX) for terms in revisions]
    are_close = all(max(sizes) <= SIZE_MULTIPLE_MAX * math.gcd(*sizes) for sizes in (ticks, lots))
    return are_close and revisions[-2].id < revisions[-1].id and len(revisions) <= AMENDMENTS_MAX + 1


def sizes_of(terms: Instrument) -> list[tuple[int, int]]:
    """Return mantissa and exponent of the tick size and of the lot size."""
    return [size_parts("tick_size", terms.tick_size), size_parts("lot_size", terms.lot_size)]


def is_valid_rules(rules: SetInstrumentRules) -> bool:
    """Return True if all rules are in range and no lower bound is above its upper one."""
    prices = rules.band_low, rules.band_high, rules.collar, rules.reference_price
    inverted = rules.band_low is not None and rules.band_high is not None and rules.band_low > rules.band_high
    return (
        all(in_range(price, PRICE_MAX) for price in prices)
        and in_range(rules.order_quantity_max, QUANTITY_MAX)
        and in_range(rules.order_value_max, VALUE_MAX)
        and in_range(rules.order_quantity_min, rules.order_quantity_max or QUANTITY_MAX)
        and in_range(rules.order_value_min, rules.order_value_max or VALUE_MAX)
        and not inverted
    )


def in_range(value: int | None, maximum: int) -> bool:
    """Return True for None or a value from 1 to `maximum`."""
    return value is None or 1 <= value <= maximum


def is_valid_limits(limits: SetLimits) -> bool:
    """Return True if all limits are in range and consistent with each other."""
    has_rate_limit = limits.messages_max is not None or limits.rate_interval_ns != 0
    return (
        in_range(limits.order_quantity_max, QUANTITY_MAX)
        and in_range(limits.order_value_max, VALUE_MAX)
        and in_range(limits.position_max, QUANTITY_MAX)
        and (not has_rate_limit or RATE_INTERVAL_MIN_NS <= limits.rate_interval_ns <= RATE_INTERVAL_MAX_NS)
        and (not has_rate_limit or (limits.messages_max is not None and limits.messages_max >= 1))
        and limits.cancel_on & ~CANCEL_ON_KNOWN == 0
        and (limits.cancel_on == 0 or limits.scope == RiskScope.SESSION)
    )


def is_valid_session_config(config: ConfigureSession, logic_version: int) -> bool:
    """Return True if the session's configuration is valid. A grace period requires cancel-on-disconnect."""
    has_grace = config.grace_ns is not None
    known = CANCEL_ON_KNOWN | (int(CancelOn.UNCONFIRMED_LOGON) if has_grace and logic_version >= 7 else 0)
    if logic_version >= 7 and config.cancel_on & CANCEL_ON_KNOWN:
        known |= int(CancelOn.KEEP_GOOD_TILL)
    return config.cancel_on & ~known == 0 and (
        not has_grace or (in_range(config.grace_ns, GRACE_MAX_NS) and config.cancel_on & CancelOn.DISCONNECT != 0)
    )


def phase_during_halt(phase: TradingPhase) -> TradingPhase:
    """Return the effective phase during a halt. `CLOSED` takes precedence over the halt, so that the day still ends."""
    return phase if phase == TradingPhase.CLOSED else TradingPhase.HALT


def is_user_name(name: str) -> bool:
    """Return True for a non-empty name of graphic ASCII characters."""
    return name != OPERATOR and all("!" <= letter <= "~" for letter in name)


def is_alias(name: str) -> bool:
    """Return True for the name of a gateway's client, as a command carries it."""
    return bool(re.fullmatch("(key:|fix:|a )[!-~]+", name))


def is_spelling(name: str) -> bool:
    """Return True for a name that stands for another."""
    return is_alias(name) or bool(re.fullmatch("(user|venue|tenant):[!-~]+", name))


def is_customer_name(name: str) -> bool:
    """Return True for a user name that stands for no other."""
    return is_user_name(name) and not is_spelling(name)


def is_valid_key(key: IssueKey) -> bool:
    """Return True if a key has a hash, and rates that are in range."""
    return bool(key.key_hash.strip("0")) and max(key.requests_per_second, key.orders_per_second) <= KEY_RATE_MAX


def is_trader_name(name: str) -> bool:
    """Return True for the name of the operator, a user or a tenant."""
    return name == OPERATOR or is_user_name(name.removeprefix("t "))
