"""The tables of `seriatim admin show` fit the largest possible values into 80 columns without truncation."""

import re
from dataclasses import replace
from decimal import Decimal
from io import StringIO

import pytest
from rich.console import Console, RenderableType
from rich.table import Table

from seriatim.engine import (
    CancelOn,
    Engine,
    Instrument,
    Rejected,
    RiskScope,
    SchedulePhase,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    TradingPhase,
)
from seriatim.engine.open_orders import LiveOrders
from seriatim.engine.settings import UserSettings
from seriatim.engine.state import limits
from seriatim.schemas import Roles
from seriatim.sequencer.settings import SessionSettings, VenueSettings
from seriatim.tools.commands.admin.owner_names import OwnerNames
from seriatim.tools.commands.admin.settings_tables import ROWS_MAX, price, settings_tables, value

ID, SYMBOL, CENT = 2**32 - 2, "[bold]HIJ[/oak]P", Decimal("0.01")
INSTRUMENT = limits.INSTRUMENTS_MAX - 1
TINY = Decimal(1).scaleb(-limits.EXPONENT_MAX)


def tables(settings: VenueSettings, terms: dict[int, Instrument]) -> list[RenderableType]:
    return list(settings_tables(settings, terms, OwnerNames(settings), everything=True))


def largest_settings() -> VenueSettings:
    """Settings with the longest possible values."""
    quantity_max, value_max = limits.QUANTITY_MAX, limits.VALUE_MAX
    rules = dict.fromkeys(("band_low", "band_high", "collar", "reference_price"), limits.PRICE_MAX)
    engine = Engine()
    for command in (
        Instrument(INSTRUMENT, SYMBOL, TINY, TINY),
        SetInstrumentRules(instrument=INSTRUMENT, **rules, order_quantity_max=quantity_max, order_value_max=value_max),
        SchedulePhase(INSTRUMENT, TradingPhase.OPENING_AUCTION, limits.TIME_MAX, 10**18),
    ):
        assert not isinstance(engine.apply(1, command)[0], Rejected)
    for scope in RiskScope:
        cancel_on = CancelOn.DISCONNECT | CancelOn.LOGOFF if scope == RiskScope.SESSION else CancelOn(0)
        for command in (
            SetLimits(scope, ID, quantity_max, value_max, quantity_max, limits.RATE_INTERVAL_MAX_NS, ID, ID, cancel_on),
            SetPosition(scope, ID, INSTRUMENT, -limits.POSITION_MAX),
            SetKillSwitch(scope, ID),
        ):
            assert not isinstance(engine.apply(1, command)[0], Rejected)
    roles = Roles.TRADE | Roles.ADMINISTER | Roles.OBSERVE
    session = SessionSettings(ID, SYMBOL, roles, logged_on=True, over=False, copies_of=tuple(range(ID - 3, ID)))
    live = LiveOrders(ID, ID, INSTRUMENT, limits.ORDERS_MAX, quantity_max, quantity_max)
    return VenueSettings(2**62, 2**62, (session,), engine.settings(), (live,))


def test_the_largest_values_fit_80_columns_and_none_is_cut():
    settings = largest_settings()
    terms = {item.terms.id: item.terms for item in settings.engine.instruments}
    console = Console(width=80, file=StringIO())
    for table in tables(settings, terms):
        console.print(table)
    assert isinstance(console.file, StringIO)
    text = console.file.getvalue()
    assert max(map(len, text.splitlines())) <= 80
    assert "…" not in text
    assert text.count("[bold]") > 4  # not parsed as markup


@pytest.mark.parametrize("halted", [False, True])
def test_an_instrument_stays_on_one_line_however_long_its_symbol(halted: bool):
    symbol, number = "W" * 16, INSTRUMENT - 1
    engine = Engine()
    rules = dict.fromkeys(("band_low", "band_high", "collar", "reference_price"), 1_234_567)
    for command in (
        Instrument(number, symbol, Decimal("0.0001"), Decimal(1)),
        SetPhase(TradingPhase.CLOSING_AUCTION),
        SetInstrumentRules(instrument=number, **rules, order_quantity_max=10_000, order_value_max=10_000_000),
        SchedulePhase(number, TradingPhase.CLOSING_AUCTION, 1, 86_400 * 10**9),
        SetPosition(RiskScope.SESSION, 4_000_000_000, number, -1_000_000),
        *([SetHalt()] if halted else []),
    ):
        assert not isinstance(engine.apply(1, command)[0], Rejected)
    console = Console(width=80, file=StringIO())
    terms = {number: Instrument(number, symbol, Decimal("0.0001"), Decimal(1))}
    for table in tables(VenueSettings(1, 1, (), engine.settings()), terms):
        console.print(table)
    assert isinstance(console.file, StringIO)
    text = console.file.getvalue()
    assert max(map(len, text.splitlines())) <= 80
    assert text.count(f"{number} {symbol}") == 3 + halted  # rules, schedule, position
    assert len(re.findall(f"{number} +{symbol} +closing-auction", text)) == 2  # instrument or halt, schedule


def test_a_tenant_keeps_its_label_when_its_first_session_has_expired():
    expired = SessionSettings(1, "gateway", Roles.TRADE, logged_on=False, over=True, copies_of=())
    sessions = expired, replace(expired, id=2, over=False, tenant="DESK")
    tenant = UserSettings("gateway 1f", False, False, False, False, tenant_of="gateway", sessions=(1, 2))
    settings = VenueSettings(1, 1, sessions, replace(Engine().settings(), users=(tenant,)))
    assert str(OwnerNames(settings).of(tenant.name)) == "DESK (gateway)"


def test_the_limits_table_is_capped():
    engine = Engine()
    for session in range(1, ROWS_MAX):
        engine.apply(1, SetLimits(RiskScope.SESSION, session, 9, open_orders_max=5))
    rendered = tables(VenueSettings(1, 1, (), engine.settings()), {})
    assert [item.row_count for item in rendered if isinstance(item, Table)] == [ROWS_MAX]
    assert any(str(item).startswith(f"{ROWS_MAX - 2:,} more rows") for item in rendered)


def test_the_instrument_table_of_a_large_venue_is_capped():
    engine = Engine()
    for number in range(ROWS_MAX + 7):
        engine.apply(1, Instrument(number, f"OAK{number}", CENT, Decimal(1)))
    rendered = tables(VenueSettings(1, 1, (), engine.settings()), {})
    assert [item.row_count for item in rendered if isinstance(item, Table)] == [ROWS_MAX]
    assert str(rendered[1]).startswith("7 more rows")


def test_prices_and_values_are_exact_whatever_their_size():
    terms = Instrument(1, "OAK", Decimal("0.000000001"), Decimal(10) ** 9 - 1)
    assert price(10**12, terms) == "1,000.000000000"
    assert value(10**18 + 1, terms) == "999,999,999,000,000,000.999999999"
    assert price(None, terms) == value(None, terms) == ""
    assert price(9_950, Instrument(1, "OAK", CENT, Decimal(1))) == "99.50"
    assert price(3, Instrument(1, "OAK", Decimal("1E+2"), Decimal(1))) == "300"


@pytest.mark.parametrize("orders", [0, 1])
def test_a_session_whose_client_is_gone_is_listed_while_its_orders_rest(orders: int):
    engine = Engine()
    engine.apply(7, Instrument(1, "OAK", CENT, CENT))
    session = SessionSettings(7, "desk", Roles.TRADE, logged_on=False, over=False, copies_of=())
    live = (LiveOrders(7, 0, 1, 1, 0, 5),) * orders
    settings = VenueSettings(1, 1, (session,), engine.settings(), live)
    console = Console(file=StringIO(), width=80)
    for table in tables(settings, {1: Instrument(1, "OAK", CENT, CENT)}):
        console.print(table)
    assert isinstance(console.file, StringIO)
    lines = [re.sub(" +", " ", line).strip() for line in console.file.getvalue().splitlines()]
    assert ("7 desk trade no" in lines) is bool(orders)
    assert ("session 7 desk 0 1 OAK 1 0 5" in lines) is bool(orders)
