"""The `RISK` section: limits, kill switches and positions of sessions and accounts."""

from seriatim.engine.commands import ConfigureSession, SetLimits
from seriatim.engine.reference.nulls import decode_optional, encode_optional
from seriatim.engine.reference.snapshot.packing import SectionReader, pack, with_presence_flag
from seriatim.engine.reference.snapshot.users import NAME, read_name
from seriatim.engine.state.engine_state import EngineState, RiskCounters, RiskEntry
from seriatim.engine.state.limits import RISK_ENTRIES_MAX, TRADED_POSITION_MAX
from seriatim.engine.state.validation import OPERATOR, is_valid_limits, is_valid_session_config
from seriatim.schemas import CancelOn, RiskScope

# `struct` layouts of the parts of an entry.
KEY = "BI"
LIMITS = "qqqqI?IB"
KILLED = "?B"
GRACE = "qq"
WINDOW = "qI"
POSITION = "I16s"


def write(state: EngineState) -> bytes:
    """Serialise the entries of sessions, then of accounts, each by ascending id."""
    return b"".join(pack(KEY, *key) + _entry(state, key) for key in sorted(state.risks))


def _entry(state: EngineState, key: tuple[RiskScope, int]) -> bytes:
    risk = state.risks[key]
    maxima = [encode_optional(limit) for limit in (risk.order_quantity_max, risk.order_value_max, risk.position_max)]
    rate = risk.rate_interval_ns, risk.messages_max or 0
    limits = pack(LIMITS, *maxima, *rate, *with_presence_flag(risk.open_orders_max), risk.cancel_on)
    limits += pack(KILLED, risk.killed, risk.own_cancel_on)
    if stores_grace(state, key[0]):
        limits += pack(GRACE, encode_optional(risk.own_grace_ns), encode_optional(risk.grace_until_ns))
    if not is_counted_per_user(state, key[0]):
        return limits + _window(state, risk, OPERATOR) + _positions(risk.all_positions(OPERATOR))
    # A user whose sessions all belong to its tenants appears only in `tenants`.
    users = {OPERATOR, *state.users.values(), *state.tenants.values()}
    counters = {user: _counters(state, risk, user) for user in sorted(users)}
    operator_counters, empty = counters.pop(OPERATOR), pack(WINDOW + "I", 0, 0, 0)
    others = [pack(NAME, user.encode("latin-1")) + packed for user, packed in counters.items() if packed != empty]
    return limits + operator_counters + _positions(risk.positions) + pack("I", len(others)) + b"".join(others)


def stores_grace(state: EngineState, scope: RiskScope) -> bool:
    """Return True if entries of this scope store a grace period."""
    return scope == RiskScope.SESSION and state.logic_version >= 6


def is_counted_per_user(state: EngineState, scope: RiskScope) -> bool:
    """Return True if entries of this scope are counted separately per user."""
    return scope == RiskScope.ACCOUNT and state.logic_version >= 5


def _counters(state: EngineState, risk: RiskEntry, user: str) -> bytes:
    return _window(state, risk, user) + _positions(risk.counters[user].traded)


def _window(state: EngineState, risk: RiskEntry, user: str) -> bytes:
    """Serialise the rate window, or zeros if none is open."""
    counters = risk.counters[user]
    has_window = counters.window_start_ns is not None
    is_open = has_window and state.now_ns < (counters.window_start_ns or 0) + risk.rate_interval_ns
    return pack(WINDOW, counters.window_start_ns, counters.messages) if is_open else pack(WINDOW, 0, 0)


def _positions(positions: dict[int, int]) -> bytes:
    nonzero = sorted((instrument, position) for instrument, position in positions.items() if position)
    packed = (
        pack(POSITION, instrument, position.to_bytes(16, "little", signed=True)) for instrument, position in nonzero
    )
    return pack("I", len(nonzero)) + b"".join(packed)


def read(reader: SectionReader, state: EngineState) -> None:
    """Read the entries. Totals of live orders are not stored; they are derived from the orders."""
    users = {*state.users.values(), *state.tenants.values()}
    while reader.has_remaining:
        scope, number = reader.take(KEY)
        key = reader.to_enum(RiskScope, scope), number
        reader.check(number != 0 or scope == RiskScope.SESSION, "an entry for account 0")
        state.risks[key] = risk = _read_limits(reader, *key)
        risk.killed, risk.own_cancel_on = reader.take(KILLED)
        # `UNCONFIRMED_LOGON` is valid only with a grace period, so `_read_grace` checks it.
        cancel_on = risk.own_cancel_on & ~(int(CancelOn.UNCONFIRMED_LOGON) if state.logic_version >= 7 else 0)
        reader.check(
            is_valid_session_config(ConfigureSession(CancelOn(cancel_on)), state.logic_version),
            "unknown cancel-on flags",
        )
        reader.check(risk.own_cancel_on == 0 or scope == RiskScope.SESSION, "cancel-on flags on an account")
        if stores_grace(state, key[0]):
            _read_grace(reader, state, risk)
        risk.counters[OPERATOR] = _read_counters(reader, state)
        if is_counted_per_user(state, key[0]):
            risk.positions = _read_positions(reader, state)
            (count,) = reader.take("I")
            for _ in range(count):
                user = read_name(reader)
                reader.check(user in users, "a user without a session")
                risk.counters[user] = _read_counters(reader, state)
    reader.check(len(state.risks) <= RISK_ENTRIES_MAX, "too many risk entries")


def _read_grace(reader: SectionReader, state: EngineState, risk: RiskEntry) -> None:
    grace_ns, until_ns = map(decode_optional, reader.take(GRACE))
    valid = is_valid_session_config(ConfigureSession(CancelOn(risk.own_cancel_on), grace_ns), state.logic_version)
    is_valid_deadline = until_ns is None or (grace_ns is not None and grace_ns <= until_ns <= state.now_ns + grace_ns)
    reader.check(valid and is_valid_deadline, "an invalid grace period")
    risk.own_grace_ns, risk.grace_until_ns = grace_ns, until_ns


def _read_counters(reader: SectionReader, state: EngineState) -> RiskCounters:
    start_ns, messages = reader.take(WINDOW)
    reader.check(not messages or 0 <= start_ns <= state.now_ns, "an invalid rate window")
    return RiskCounters(_read_positions(reader, state), start_ns if messages else None, messages)


def _read_positions(reader: SectionReader, state: EngineState) -> dict[int, int]:
    positions = {}
    (count,) = reader.take("I")
    for _ in range(count):
        instrument, raw = reader.take(POSITION)
        position = int.from_bytes(raw, "little", signed=True)
        reader.check(instrument in state.books, "an undefined instrument")
        reader.check(abs(position) <= TRADED_POSITION_MAX, "a position out of range")
        positions[instrument] = position
    return positions


def _read_limits(reader: SectionReader, scope: RiskScope, number: int) -> RiskEntry:
    quantity, value, position, interval_ns, messages, has_orders_max, orders, cancel_on = reader.take(LIMITS)
    limits = SetLimits(
        scope,
        number,
        order_quantity_max=decode_optional(quantity),
        order_value_max=decode_optional(value),
        position_max=decode_optional(position),
        rate_interval_ns=interval_ns,
        messages_max=messages or None,
        open_orders_max=orders if has_orders_max else None,
        cancel_on=cancel_on,
    )
    reader.check(is_valid_limits(limits), "invalid limits")
    risk = RiskEntry()
    risk.set_limits(limits)
    return risk
