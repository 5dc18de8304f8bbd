"""Random step generators. They use few prices, accounts, instruments and ids, so that orders interact.

Both Hypothesis, which shrinks its failures, and the soak test, which runs millions of steps, draw from them. Enum
fields are drawn as raw wire values, so that invalid values occur too.
"""

import random
import struct
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields, is_dataclass, replace
from decimal import Decimal
from enum import Enum
from typing import Any, Protocol

from seriatim.engine import (
    LOGIC_VERSION,
    NO_PRICE,
    BustTrade,
    CancelOrder,
    ClearSchedule,
    Command,
    ConfigureSession,
    DropCopy,
    Event,
    Instrument,
    MassCancel,
    NewOrder,
    ReduceOrder,
    ReplaceOrder,
    ReportAggressor,
    ReportExecution,
    ReportTrade,
    SchedulePhase,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLastPrice,
    SetLimits,
    SetPhase,
    SetPosition,
    SetUserStatus,
    command_body,
)
from seriatim.engine.reference.decoding import EXTENDED, LAYOUTS_FROM_V3, NEW_ORDER, SCHEMA_ID
from seriatim.schemas import SCHEMA, AssignedKind, SessionEnd

SECOND = 1_000_000_000
MILLISECOND = 1_000_000
EXTREMES = [0, -1, 10**12, 10**12 + 1, 2**63 - 1, -(2**63) + 1]
"""Boundary values and invalid values for a price, a quantity or a time."""


class Chooser(Protocol):
    """A source of random choices."""

    def among(self, values: Sequence[Any]) -> Any:
        """Choose one value; the first is the simplest."""
        ...

    def number(self, minimum: int, maximum: int) -> int:
        """Choose an integer in this inclusive range."""
        ...


class SeededChooser:
    """A `Chooser` backed by a seeded generator."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng

    def among(self, values: Sequence[Any]) -> Any:
        return values[int(self._rng.random() * len(values))]

    def number(self, minimum: int, maximum: int) -> int:
        return minimum + int(self._rng.random() * (maximum - minimum + 1))


@dataclass(frozen=True)
class Opened:
    """The start of a logon, which assigns the session to a user."""

    user: str


@dataclass(frozen=True)
class Assign:
    """Assigns accounts or groups to a user."""

    user: str
    kind: int
    first: int
    last: int


@dataclass(frozen=True)
class Tenant:
    """Assigns the session to a tenant."""

    name: str
    inherits: bool


@dataclass(frozen=True)
class Listed:
    """Adds a user to the user list or removes it."""

    user: str
    listed: bool
    secret: bytes = bytes(16)


@dataclass(frozen=True)
class Epoch:
    """Starts an epoch under the newest logic version, clearing all assignments."""


@dataclass(frozen=True)
class Restore:
    """Skips the ids up to `last`, as after a restore from a backup."""

    last: int


@dataclass(frozen=True)
class Step:
    """The content of one frame: a command (typed or encoded), a session end, a tick (None), or an ownership change."""

    action: Command | bytes | SessionEnd | Opened | Assign | Tenant | Listed | Epoch | Restore | None
    session: int = 7
    after_ns: int = 0
    """Delay after the previous step."""
    due_in_ns: int | None = None
    """Expiry or schedule time, relative to this step; None keeps the command's own."""
    times: int = 1
    """Number of repetitions. Each repeated order or instrument gets its own id."""


def perform(engine: Any, step: Step, now_ns: int) -> list[Event]:
    """Execute a step on an engine."""
    match step.action:
        case None:
            return engine.tick(now_ns)
        case SessionEnd():
            return engine.session_closed(step.session, step.action)
        case Epoch():
            return engine.follow_logic(LOGIC_VERSION)
        case Opened() | Assign() | Tenant() | Listed() | Restore():
            apply_ownership(engine, step)
            return []
        case bytes():
            return engine.execute_bytes(step.session, step.action, now_ns)
    command, events = timed_command(step, now_ns), []
    for repetition in range(step.times):
        events += engine.apply(step.session, numbered(command, repetition), now_ns)
    return events


def timed_command(step: Step, now_ns: int) -> Any:
    """Return the step's command with its expiry or schedule time."""
    if step.due_in_ns is None:
        return step.action
    field = "time_ns" if isinstance(step.action, SchedulePhase) else "expire_time_ns"
    return replace(step.action, **{field: now_ns + step.due_in_ns})


def encoded(step: Step, now_ns: int) -> Step:
    """Return an equivalent step that neither engine has to encode. `now_ns` is the time of the previous step."""
    if step.times > 1 or not isinstance(step.action, Command):
        return step
    command = timed_command(step, now_ns + step.after_ns)
    encode = order_body if isinstance(command, NewOrder) else command_body
    return Step(encode(command), step.session, step.after_ns)


def order_body(o: NewOrder) -> bytes:
    """A faster `command_body` for orders, without validation."""
    enums = o.side, o.ord_type, o.time_in_force
    if o.is_plain:
        template, values = NEW_ORDER, (o.price, o.quantity, o.instrument, o.account, *enums)
    else:
        values = o.price, o.stop_price, o.quantity, o.display_quantity, o.minimum_quantity, o.expire_time_ns
        values += o.instrument, o.account, o.self_trade_group, *enums, o.post_only, o.self_trade_prevention
        template = EXTENDED
    block = struct.pack(LAYOUTS_FROM_V3[template], o.cl_ord_id, *[NO_PRICE if v is None else v for v in values])
    return struct.pack("<HHHH", len(block), template, SCHEMA_ID, SCHEMA.version) + block


def apply_ownership(engine: Any, step: Step) -> None:
    """Apply an ownership change or a restore."""
    match step.action:
        case Opened(user):
            engine.session_opened(step.session, user)
        case Assign(user, kind, first, last):
            engine.assign(user, AssignedKind(kind), first, last)
        case Tenant(tenant, inherits):
            engine.set_tenant(step.session, tenant, inherits=inherits)
        case Listed(user, listed, secret):
            engine.set_listed(user, listed=listed, secret=secret)
        case Restore(last):
            engine.skip_ids(last)


def numbered(command: Any, repetition: int) -> Any:
    """Return the command with the id (and symbol) of its n-th repetition within a step."""
    if repetition and isinstance(command, NewOrder):
        return replace(command, cl_ord_id=(command.cl_ord_id + 100 + repetition) % 2**64)
    if repetition and isinstance(command, Instrument):
        return replace(command, id=command.id + repetition, symbol=f"{command.symbol}{command.id + repetition}")
    return command


def mostly(c: Chooser, usual: Sequence[Any], hostile: Sequence[Any]) -> Any:
    """Choose a usual value, or with probability 1/80 a boundary or invalid value from `hostile`."""
    return c.among(hostile) if c.number(0, 79) == 79 else c.among(usual)


def price(c: Chooser) -> int:
    return mostly(c, [100, 99, 101, 98, 102, 97, 103], EXTREMES)


def quantity(c: Chooser) -> int:
    return mostly(c, [1, 2, 3, 5, 8], [*EXTREMES, 1000, 1001])


def maybe(c: Chooser, draw: Callable[[Chooser], int], odds: int) -> int | None:
    """Draw a value once in `odds` times, and None otherwise."""
    return draw(c) if c.number(0, odds - 1) == odds - 1 else None


def client_id(c: Chooser) -> int:
    return mostly(c, [1, 2, 3, 4, 5, 6, 7, 8, 101, 400], [0, 2**64 - 1])


def instrument(c: Chooser) -> int:
    return mostly(c, [1, 1, 1, 2], [0, 3, 77, 2**32 - 1])


def instrument_or_all(c: Chooser) -> int | None:
    """Choose an instrument, or None for all."""
    return None if c.number(0, 2) == 2 else instrument(c)


def scope(c: Chooser) -> dict[str, int]:
    kind = mostly(c, [1, 2], [0, 3, 255])
    return {"scope": kind, "id": mostly(c, [7, 8, 9] if kind == 1 else [5, 6], [0, 2**32 - 1])}


def plain_order(c: Chooser) -> NewOrder:
    return NewOrder(
        client_id(c),
        instrument(c),
        mostly(c, [1, 2], [0, 3, 255]),
        quantity(c),
        price(c),
        mostly(c, [2], [0, 1, 3, 4, 5]),
        mostly(c, [1, 1, 1, 0, 3, 4], [2, 5, 6, 255]),
        c.among([0, 0, 5, 6]),
    )


def rich_order(c: Chooser) -> NewOrder:
    """Draw an order with extended attributes, which may be inconsistent."""
    order = replace(
        plain_order(c),
        time_in_force=mostly(c, [1, 1, 0, 6, 6, 3, 4], [2, 5, 255]),
        self_trade_group=c.among([0, 0, 0, 3]),
        self_trade_prevention=mostly(c, [0, 1, 2, 3, 4, 4], [5, 255]),
        display_quantity=maybe(c, lambda c: mostly(c, [1, 2], EXTREMES), 4),
        minimum_quantity=maybe(c, lambda c: mostly(c, [1, 3], EXTREMES), 15),
        post_only=c.number(0, 9) == 9,
    )
    if order.display_quantity:
        order = replace(order, quantity=mostly(c, [5, 8, 13], EXTREMES), time_in_force=c.among([1, 0, 6]))
    return order


def market_order(c: Chooser) -> NewOrder:
    return replace(rich_order(c), ord_type=1, price=None, display_quantity=None, post_only=False)


def stop_order(c: Chooser) -> NewOrder:
    order = replace(rich_order(c), stop_price=price(c), minimum_quantity=None, post_only=False)
    if c.number(0, 1):
        return replace(order, ord_type=4)
    return replace(order, ord_type=3, price=None, display_quantity=None)


def rules(c: Chooser) -> SetInstrumentRules:
    """Draw rules that are mostly wide enough for orders to trade."""
    return SetInstrumentRules(
        instrument=instrument(c),
        band_low=maybe(c, lambda c: mostly(c, [97, 98], EXTREMES), 4),
        band_high=maybe(c, lambda c: mostly(c, [103, 102], EXTREMES), 4),
        collar=maybe(c, lambda c: mostly(c, [3, 2, 4, 1], EXTREMES), 3),
        reference_price=maybe(c, price, 2),
        order_quantity_max=maybe(c, lambda c: mostly(c, [13, 7], EXTREMES), 5),
        order_value_max=maybe(c, lambda c: mostly(c, [2_000, 800], EXTREMES), 5),
        order_quantity_min=maybe(c, lambda c: mostly(c, [2, 3, 8], EXTREMES), 5),
        order_value_min=maybe(c, lambda c: mostly(c, [200, 300, 801], EXTREMES), 5),
    )


def limits(c: Chooser) -> SetLimits:
    """Draw limits that are mostly wide enough for orders to trade."""
    has_rate_limit = c.number(0, 4) == 4
    return SetLimits(
        **scope(c),
        order_quantity_max=maybe(c, lambda c: mostly(c, [13, 7], EXTREMES), 5),
        order_value_max=maybe(c, lambda c: mostly(c, [2_000, 800], EXTREMES), 5),
        position_max=maybe(c, lambda c: mostly(c, [40, 20, 10], EXTREMES), 3),
        rate_interval_ns=mostly(c, [MILLISECOND, SECOND], EXTREMES) if has_rate_limit else 0,
        messages_max=mostly(c, [5, 10, 20], [None, 0]) if has_rate_limit else None,
        open_orders_max=maybe(c, lambda c: c.among([8, 4, 0]), 4),
        cancel_on=0 if c.number(0, 2) else mostly(c, [1, 2, 3], [4, 255]),
    )


def session_config(c: Chooser) -> ConfigureSession:
    """Draw a session configuration; half of those with cancel-on-disconnect have a grace period."""
    cancel_on = mostly(c, [0, 1, 2, 3, 1, 5, 7, 9, 11], [4, 8, 255])
    has_grace = c.number(0, 1) if cancel_on & 1 else mostly(c, [0], [1])
    return ConfigureSession(
        cancel_on, mostly(c, [1, 5, MILLISECOND, SECOND, 20 * SECOND], EXTREMES) if has_grace else None
    )


def position(c: Chooser) -> SetPosition:
    return SetPosition(**scope(c), instrument=instrument(c), position=mostly(c, [0, 3, -3], [10**15 + 1, *EXTREMES]))


def definition(c: Chooser) -> Instrument:
    return Instrument(
        c.among([3, 1, 2, 0]), c.among(["OAK", "ELM", "ASH"]), Decimal(c.among(["0.01", "1"])), Decimal(1)
    )


def phase(c: Chooser) -> int:
    return mostly(c, [4, 4, 4, 4, 4, 4, 4, 4, 3, 3, 6, 2, 1, 5], [0, 7, 255])


def replacement(c: Chooser) -> ReplaceOrder:
    """Draw a replace that mostly keeps the client order id."""
    old = client_id(c)
    return ReplaceOrder(
        client_id(c) if c.number(0, 3) == 3 else old, old, price(c), mostly(c, [5, 1, 2, 3, 8, 13], EXTREMES)
    )


def order_reference(c: Chooser) -> dict[str, Any]:
    """Draw an order id, a client order id or both, sometimes with an expected instrument or side."""
    order_id = mostly(c, range(1, c.among([6, 20, 60])), [2**64 - 1])
    ids = c.among([(order_id, 0), (order_id, 0), (0, client_id(c)), (order_id, client_id(c))])
    side = mostly(c, [0, 0, 1, 2], [3, 255])
    return {"order_id": ids[0], "orig_cl_ord_id": ids[1], "instrument": maybe(c, instrument, 3), "side": side}


def checked_replacement(c: Chooser) -> ReplaceOrder:
    """Draw a replace that omits some values and has a few expected terms."""
    order_ref = order_reference(c)
    return ReplaceOrder(
        **order_ref,
        cl_ord_id=maybe(c, client_id, 3) if order_ref["order_id"] else None,
        price=maybe(c, price, 2),
        quantity=maybe(c, quantity, 2),
        stop_price=maybe(c, lambda c: c.among([0, price(c), price(c)]), 5),
        ord_type=maybe(c, lambda c: mostly(c, [2, 2, 3, 4], [1, 9, 255]), 5),
        time_in_force=maybe(c, lambda c: mostly(c, [1, 0, 6], [3, 9, 255]), 8),
        account=maybe(c, lambda c: mostly(c, [0, 5, 6], EXTREMES), 8),
        display_quantity=maybe(c, lambda c: mostly(c, [0, 1, 2], EXTREMES), 8),
        expire_time_ns=maybe(c, lambda c: mostly(c, [0], EXTREMES), 8),
        self_trade_group=maybe(c, lambda c: mostly(c, [0, 3], EXTREMES), 8),
        post_only=maybe(c, lambda c: c.among([False, True]), 8),
        self_trade_prevention=maybe(c, lambda c: mostly(c, [0, 0, 1, 4], [9, 255]), 8),
    )


def aggressor(c: Chooser) -> ReportAggressor:
    side, prevention = mostly(c, [1, 2], [0, 9]), mostly(c, [0, 0, 1, 2], [9])
    return ReportAggressor(client_id(c), instrument(c), side, mostly(c, [1, 7, 900], EXTREMES), price(c), prevention)


def reported_trade(c: Chooser) -> ReportTrade:
    terms = instrument(c), mostly(c, [99, 100, 101], EXTREMES), mostly(c, [1, 2, 3], EXTREMES)
    kind, aggressor = mostly(c, [1, 2, 3, 4], [0, 5]), mostly(c, [0, 1, 2], [3])
    return ReportTrade(*terms, kind, aggressor, mostly(c, [0, 0, 50, -50, 1], [51, -51, -128]))


ORDERS: list[tuple[int, Callable[[Chooser], Command]]] = [
    (25, plain_order),
    (30, rich_order),
    (8, market_order),
    (16, stop_order),
    (10, lambda c: CancelOrder(client_id(c))),
    (8, lambda c: ReduceOrder(client_id(c), mostly(c, [1, 2, 3], EXTREMES))),
    (24, replacement),
    (5, lambda c: CancelOrder(**order_reference(c))),
    (16, checked_replacement),
    (1, lambda c: MassCancel(instrument_or_all(c), mostly(c, [0, 1, 2], [3]), maybe(c, lambda c: c.among([5, 0]), 3))),
]
ADMIN_COMMANDS: list[tuple[int, Callable[[Chooser], Command]]] = [
    (16, lambda c: SetPhase(phase(c), instrument_or_all(c))),
    (
        4,
        lambda c: SchedulePhase(
            instrument(c), phase(c), c.among(EXTREMES), mostly(c, [0, SECOND, 3 * SECOND], [1, *EXTREMES])
        ),
    ),
    (9, lambda c: SetHalt(instrument_or_all(c), c.among([False, False, True]))),
    (1, lambda c: ClearSchedule(instrument(c))),
    (4, rules),
    (5, limits),
    (3, position),
    (5, lambda c: SetKillSwitch(**scope(c), engaged=c.number(0, 9) == 9)),
    (4, session_config),
    (3, lambda c: BustTrade(mostly(c, list(range(1, 12)), [0, 2**64 - 1]))),
    (4, reported_trade),
    (4, lambda c: SetLastPrice(instrument(c), price(c), mostly(c, [0, 1, 7, 900], EXTREMES))),
    (2, lambda c: SetLastPrice(instrument(c), 0, mostly(c, [0], EXTREMES))),
    (6, aggressor),
    (2, lambda c: ReportExecution(client_id(c), mostly(c, [1, 2, 3], EXTREMES))),
    (1, lambda _: DropCopy(8)),
    (1, definition),
]
ORDER_MAKERS = [make for weight, make in ORDERS for _ in range(weight)]
ADMIN_MAKERS = [make for weight, make in ADMIN_COMMANDS for _ in range(weight)]
ADMIN_RATIOS = [30, 8, 3]
"""Values of `admin_ratio`: one in this many commands is administrative."""


def command(c: Chooser, admin_ratio: int) -> Command:
    return c.among(ADMIN_MAKERS if c.number(1, admin_ratio) == admin_ratio else ORDER_MAKERS)(c)


def step(c: Chooser, admin_ratio: int) -> Step:
    """Draw any kind of step."""
    session, after_ns = c.among([7, 8, 7, 8, 9]), c.among([0, 0, 0, 0, 1, 2, 5, MILLISECOND, SECOND, 10 * SECOND])
    kind = c.number(0, 99)
    if kind >= 94:
        return Step(None, after_ns=after_ns)
    if kind == 93:
        return Step(SessionEnd(c.among(list(map(int, SessionEnd)))), session)
    if kind == 92:
        return Step(corrupted(c, admin_ratio), session, after_ns)
    if kind == 91:
        return ownership(c)
    drawn = command(c, admin_ratio)
    due_in_ns = None
    if isinstance(drawn, SchedulePhase) or (isinstance(drawn, NewOrder) and drawn.time_in_force == 6):
        due_in_ns = mostly(c, [1, 2, 5, 10, MILLISECOND, SECOND], [0, -1])
    return Step(drawn, session, after_ns, due_in_ns, times(c, drawn))


def ownership(c: Chooser) -> Step:
    """Draw an ownership change among few users, so that some have two sessions."""
    kind, user = c.number(0, 9), c.among(["desk", "other", ""])
    if kind == 9:
        return Step(Epoch())
    if kind >= 6:
        return Step(Assign(user, c.among([1, 2]), c.among([5, 3, 6, 0]), c.among([5, 3, 6])))
    return Step(Opened(user), c.among([7, 8, 9]))


def step_with_users(c: Chooser, admin_ratio: int) -> Step:
    """Like `step`, plus tenants and status changes, most of which let trading continue."""
    kind, session, user = c.number(0, 39), c.among([7, 8, 9]), c.among(["desk", "other", "other", ""])
    if kind < 34:
        return step(c, admin_ratio)
    if kind == 34:
        return Step(Opened(user), session)
    if kind == 35:
        return Step(Tenant(c.among(["t one", "t two"]), c.among([False, True])), session)
    if kind == 36:
        return Step(Listed(user, c.among([True, True, False])))
    action = mostly(c, [2, 2, 2, 2, 4, 3, 3, 1], [0, 5, 255])
    target = c.among([(user, 0), (user, 0), ("", session), ("", session), (user, session)])
    return Step(SetUserStatus(action, *target), c.among([1, 1, 7]))


def times(c: Chooser, drawn: Command) -> int:
    """Draw a repetition count: usually 1, but occasionally so large that a task spans several frames."""
    counts = [20, 255, 256, 257, 300, 520]
    if isinstance(drawn, NewOrder) and c.number(0, 299) == 299:
        return c.among(counts)
    return c.among(counts) if isinstance(drawn, Instrument) and c.number(0, 29) == 29 else 1


def corrupted(c: Chooser, admin_ratio: int) -> bytes:
    """Draw an encoded command with one byte changed, possibly truncated."""
    try:
        body = bytearray(command_body(command(c, admin_ratio)))
    except ValueError:
        return b""
    body[c.number(0, len(body) - 1)] = c.number(0, 255)
    return bytes(body[: len(body) - c.among([0, 0, 0, 1, 4, 8])])


def source(value: Any) -> str:
    """Return Python source from which `eval` rebuilds the step."""
    if isinstance(value, Enum):
        is_session_end = isinstance(value, SessionEnd)
        return f"SessionEnd({int(value.value)})" if is_session_end else str(int(value.value))
    if is_dataclass(value):
        arguments = ", ".join(f"{field.name}={source(getattr(value, field.name))}" for field in fields(value))
        return f"{type(value).__name__}({arguments})"
    return repr(value)
