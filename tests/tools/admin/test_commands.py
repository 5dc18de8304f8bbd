"""Option parsing and result texts of `seriatim admin`, without a node."""

import signal
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, Self
from zoneinfo import ZoneInfo

import click
import pytest
from click.testing import CliRunner

from seriatim.config import ClientConfig
from seriatim.engine import (
    Administered,
    BustedParty,
    BustTrade,
    CancelOn,
    ClearSchedule,
    Command,
    Event,
    Instrument,
    PhaseChanged,
    RiskScope,
    SchedulePhase,
    SetHalt,
    SetInstrumentRules,
    SetKillSwitch,
    SetLimits,
    SetPhase,
    SetPosition,
    Side,
    TradeBusted,
    TradingPhase,
    Uncrossed,
)
from seriatim.errors import NoAnswer, OutcomeUnknown
from seriatim.tools.commands.admin import execution
from seriatim.tools.commands.admin.param_types import next_time_ns
from seriatim.tools.commands.admin.result_text import describe_result
from seriatim.tools.main import cli
from seriatim.venue.runtime.signals import Terminated
from tests.command_line import error_of

SESSION, ACCOUNT = RiskScope.SESSION, RiskScope.ACCOUNT
NOON = datetime(2026, 1, 5, 12, tzinfo=UTC)
"""A Monday."""
SECOND_NS = 10**9
DAY_NS = 24 * 3_600 * SECOND_NS
NINE_NS = round(datetime(2026, 1, 6, 9, tzinfo=UTC).timestamp()) * SECOND_NS
"""09:00 on the day after NOON."""


class FrozenDatetime(datetime):
    """A `datetime` whose `now` is NOON."""

    @classmethod
    def now(cls, tz: Any = None) -> datetime:
        return NOON.astimezone(tz)


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> list[Command]:
    """Commands that would have been sent."""
    commands: list[Command] = []
    monkeypatch.setattr(execution, "execute", lambda _config, command, _as_json: commands.append(command))
    monkeypatch.setattr("seriatim.tools.commands.admin.instrument.datetime", FrozenDatetime)
    return commands


BANDED = SetInstrumentRules(instrument=1, band_low=9_000, band_high=11_000, collar=250)
VALID = {
    "instrument define 1 OAK --tick-size 0.01 --lot-size 1": Instrument(1, "OAK", Decimal("0.01"), Decimal(1)),
    "instrument rules 1 --band 9000 11000 --collar 250": BANDED,
    "instrument rules 1 --tick-size 0.01 --band 90.00 110 --collar 2.50": BANDED,
    "instrument rules 1 --tick-size 0.25 --reference-price 100 --max-quantity 5": SetInstrumentRules(
        instrument=1, reference_price=400, order_quantity_max=5
    ),
    "instrument rules 1 --max-value 1000": SetInstrumentRules(instrument=1, order_value_max=1_000),
    "instrument rules 1 --tick-size 0.25 --lot-size 10 --max-value 1000": SetInstrumentRules(
        instrument=1, order_value_max=400
    ),
    "instrument rules 1 --tick-size 0.3 --lot-size 7 --max-value 100 --max-quantity 5": SetInstrumentRules(
        instrument=1, order_value_max=47, order_quantity_max=5
    ),
    "instrument rules 1 --tick-size 0.3 --lot-size 7 --min-value 100 --min-quantity 5": SetInstrumentRules(
        instrument=1, order_value_min=48, order_quantity_min=5
    ),
    "instrument rules 1 --none": SetInstrumentRules(instrument=1),
    "instrument phase 1 opening-auction": SetPhase(TradingPhase.OPENING_AUCTION, 1),
    "instrument phase --all pre-open": SetPhase(TradingPhase.PRE_OPEN),
    "instrument schedule 1 --at 09:00 --phase closed": SchedulePhase(1, TradingPhase.CLOSED, NINE_NS),
    "instrument schedule 1 --at 09:00 --phase closed --daily": SchedulePhase(1, TradingPhase.CLOSED, NINE_NS, DAY_NS),
    "instrument schedule 1 --at 2026-01-06T10:00 --zone Europe/Paris --phase halt --weekly": SchedulePhase(
        1, TradingPhase.HALT, NINE_NS, 7 * DAY_NS
    ),
    "instrument schedule 1 --clear": ClearSchedule(1),
    "instrument phase 1 halt": SetPhase(TradingPhase.HALT, 1),
    "halt 1": SetHalt(1),
    "halt --all": SetHalt(),
    "halt 1 --resume": SetHalt(1, on=False),
    "halt --all --resume": SetHalt(on=False),
    "limits set session 7 --max-quantity 5 --max-value 6 --max-position 7 --max-open-orders 8 --rate 100/1s": SetLimits(
        SESSION, 7, 5, 6, 7, SECOND_NS, 100, 8
    ),
    "limits set session 7 --cancel-on disconnect,logoff --rate 1/250ms": SetLimits(
        SESSION, 7, rate_interval_ns=250_000_000, messages_max=1, cancel_on=CancelOn.DISCONNECT | CancelOn.LOGOFF
    ),
    "limits set account 7 --max-open-orders 0": SetLimits(ACCOUNT, 7, open_orders_max=0),
    "limits set account 7 --none": SetLimits(ACCOUNT, 7),
    "limits position account 7 --instrument 1 --position -200": SetPosition(ACCOUNT, 7, 1, -200),
    "session kill 7": SetKillSwitch(SESSION, 7, engaged=True),
    "session release 7": SetKillSwitch(SESSION, 7, engaged=False),
    "account kill 7": SetKillSwitch(ACCOUNT, 7, engaged=True),
    "account release 7": SetKillSwitch(ACCOUNT, 7, engaged=False),
    "trade bust 4711": BustTrade(4_711),
}


@pytest.mark.parametrize("arguments", VALID)
def test_a_command_line_builds_one_command(arguments: str, sent: list[Command]):
    result = CliRunner().invoke(cli, ["admin", *arguments.split()], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    assert sent == [VALID[arguments]]


INVALID = {
    "user kill alice --of-session 7": "--of-session",
    "user kill": "--of-session",
    "instrument rules 1": "give at least one setting, or --none",
    "instrument rules 1 --none --collar 2": "give at least one setting, or --none",
    "instrument rules 1 --band 9000 110.50": "--band 110.50 is a price, not ticks: give --tick-size",
    "instrument rules 1 --band 90.00 110.00": "--band 90.00 is a price, not ticks: give --tick-size",
    "instrument rules 1 --collar 2.0": "--collar 2.0 is a price, not ticks: give --tick-size",
    "instrument rules 1 --max-value 1000.00": "1000.00 is not a whole number of ticks × lots; give --tick-size",
    "instrument rules 1 --tick-size 0.01 --collar 0.005": "--collar 0.005 is not a whole number of ticks of 0.01",
    "instrument rules 1 --collar nan": "not a number above 0",
    "instrument rules 1 --collar x": "not a valid number",
    "instrument rules 1 --collar 9223372036854775808": "'--collar': '9223372036854775808' is too large",
    "instrument rules 1 --collar 1e19": "--collar 1E+19 is too large",
    "instrument rules 1 --tick-size 0.01 --collar 1e999999999999999": "'--collar': '1e999999999999999' is too large",
    "instrument rules 1 --tick-size 1e-200 --collar 1": "'--tick-size': '1e-200' is too large, too small",
    "instrument rules 1 --tick-size 3e-9 --collar 9223372036854775807": "9223372036854775807 is not a whole number",
    "instrument rules 1 --tick-size 0.01 --max-value 1000": "--max-value with --tick-size needs --lot-size too",
    "instrument rules 1 --lot-size 10 --max-value 1000": "--lot-size requires --tick-size",
    "instrument rules 1 --max-value 10.5": (
        "10.5 is not a whole number of ticks × lots; give --tick-size and --lot-size"
    ),
    "instrument rules 1 --max-value 1e19": "--max-value 1E+19 is too large",
    "instrument rules 1 --tick-size 0.25 --lot-size 10 --max-value 2": "--max-value 2 is less than one tick of one lot",
    "instrument rules 1 --max-quantity 9223372036854775808": "'--max-quantity': 9223372036854775808 is not in the",
    "instrument define 1 ABCDEFGHIJKLMNOPQ --tick-size 1 --lot-size 1": "'SYMBOL': 'ABCDEFGHIJKLMNOPQ' is not 1",
    "instrument define 1 OAK --tick-size 9223372036854775808 --lot-size 1": "'--tick-size': '9223372036854775808' is",
    "instrument define 1 OAK --tick-size 1 --lot-size 1e128": "'--lot-size': '1e128' is too large",
    "instrument define 1 OAK --tick-size 0 --lot-size 1": "not a number above 0",
    "instrument phase 1": "is not one of 'closed'",
    "instrument phase continuous": "give either an INSTRUMENT or --all",
    "instrument phase 1 2 continuous": "one INSTRUMENT and one PHASE",
    "instrument phase 4294967295 continuous": "not in the range",
    "instrument schedule 1": "give both --at and --phase",
    "instrument schedule 1 --clear --daily": "--clear cannot be combined",
    "instrument schedule 1 --at 09:00 --phase halt --daily --weekly": "not both",
    **{
        f"instrument schedule 1 --at {text} --phase halt": f"--at '{text}' is not a time such as 09:00"
        for text in (
            *("noon", "09.30", "9.30", "20270105", "120105", "0900-1730", "09:00-17:30", "08:00-10:00", "9:00pm"),
            *("2026-01-05T09.30", "2026-01-05T09:00-17:30", "05/01/2026", "2026-01-05", "24:30", "-09:00"),
        )
    },
    "instrument schedule 1 --at 2263-01-01T00:00 --phase halt": "is not between the years 1970 and 2262",
    "instrument schedule 1 --at 1969-12-31T00:00 --phase halt": "is not between the years 1970 and 2262",
    "instrument schedule 1 --at 09:00 --phase halt --zone Mars/North": "unknown time zone",
    "halt": "give either an INSTRUMENT or --all",
    "halt 1 --all": "give either an INSTRUMENT or --all",
    "limits set session 7": "give at least one setting, or --none",
    "limits set session 7 --rate 100": "write it as 100/1s",
    "limits set session 7 --rate 1/2562048h": "'--rate': '1/2562048h' has too long an interval",
    "limits set session 7 --max-value 9223372036854775808": "'--max-value': 9223372036854775808 is not in the range",
    "limits set session 7 --cancel-on sunset": "'sunset' is not one of disconnect, logoff",
    "limits set room 7 --none": "is not one of 'session', 'account'",
}


@pytest.mark.parametrize("arguments", INVALID)
def test_invalid_options_are_reported_and_nothing_is_sent(arguments: str, sent: list[Command]):
    result = CliRunner().invoke(cli, ["admin", *arguments.split()])
    assert result.exit_code == 2
    assert INVALID[arguments] in " ".join(result.output.split())
    assert not sent


def test_a_time_of_day_means_its_next_occurrence():
    def parsed(text: str, zone: Any = UTC) -> datetime:
        return datetime.fromtimestamp(next_time_ns(text, zone, NOON) / 10**9, UTC)

    assert parsed("12:00:01") == NOON.replace(second=1)
    assert parsed("12:00") == NOON.replace(day=6)
    assert parsed("09:00+02:00") == NOON.replace(day=6, hour=7)
    assert parsed("01:00+14:00") == NOON.replace(day=6, hour=11)
    assert parsed("01:00+14:00", ZoneInfo("Asia/Tokyo")) == NOON.replace(day=6, hour=11)
    assert {parsed(text) for text in ("09:00", "9:00", "0900", "09", "T09:00")} == {NOON.replace(day=6, hour=9)}
    assert parsed("12:30-12:00") == NOON.replace(day=6, hour=0, minute=30)
    assert parsed("19:30", ZoneInfo("Asia/Tokyo")) == NOON.replace(day=6, hour=10, minute=30)
    assert parsed("23:30", ZoneInfo("Asia/Tokyo")) == NOON.replace(hour=14, minute=30)
    assert parsed("2026-01-05 09:00") == NOON.replace(hour=9)
    assert parsed("2026-01-05T09:00:00.5-01:00") == NOON.replace(hour=10, microsecond=500_000)


class UnresponsiveClient:
    """A client whose node does not respond after the logon."""

    error: BaseException = OutcomeUnknown("commands 1 to 1 of session 3 may or may not have been executed", 3, 1, 1)

    def __init__(self, config: ClientConfig) -> None:
        assert (config.timeout_s, config.reconnect_s) == (2, 2)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None: ...

    def call(self, _message: object) -> None:
        raise self.error


@pytest.mark.parametrize(("error", "code"), [(KeyboardInterrupt(), 130), (Terminated(signal.SIGTERM), 143)])
def test_an_interrupt_warns_that_the_command_may_have_been_executed(
    error: BaseException, code: int, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(UnresponsiveClient, "error", error)
    monkeypatch.setattr(execution, "operator_client", UnresponsiveClient)
    stderr = error_of("admin", "halt", 1, "--timeout", 2, code=code)
    assert stderr.startswith("seriatim: interrupted: the command may or may not")


def test_a_timeout_reports_that_the_outcome_is_unknown(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(execution, "operator_client", UnresponsiveClient)
    result = CliRunner().invoke(cli, ["admin", "halt", "1", "--timeout", "2"])
    assert isinstance(result.exception, NoAnswer)
    assert "may or may not" in str(result.exception)


AUCTION = [Uncrossed(1, 10_050, 1_200, 3), PhaseChanged(1, TradingPhase.CONTINUOUS, 3)]
AUCTION_TEXT = "the auction of instrument 1 has ended: 1,200 lots traded at 10,050 ticks"
BUSTED = TradeBusted(9, BustedParty(1, 1, 3), None, 10_050, 30, 1, Side.BUY)
CLOSED = [PhaseChanged(1, TradingPhase.CLOSED, 3)]
HALTED = [PhaseChanged(number, TradingPhase.HALT, 3) for number in range(1, 257)]


@pytest.mark.parametrize(
    ("command", "events", "sentences"),
    [
        (VALID["instrument rules 1 --none"], [], ["rules of instrument 1: none"]),
        (
            SetInstrumentRules(
                instrument=1, band_low=9_000, band_high=11_000, collar=250, reference_price=1, order_value_max=1_000
            ),
            [Administered(61, 1, 3)],
            [
                "rules of instrument 1: no price below 9,000 ticks; no price above 11,000 ticks; no further than 250 "
                "ticks from the last price; reference price 1 ticks; order value at most 1,000 ticks × lots"
            ],
        ),
        (
            SetPhase(TradingPhase.CONTINUOUS, 1),
            AUCTION,
            [AUCTION_TEXT, "instrument 1 is in phase continuous"],
        ),
        (SetHalt(), HALTED[:1], ["instrument 1 is in phase halt"]),
        (SetHalt(), HALTED[:9], ["9 instruments are in phase halt"]),
        (SetHalt(), HALTED, ["256 instruments are in phase halt", "any remaining instruments follow shortly"]),
        (
            SetHalt(1),
            CLOSED,
            ["instrument 1 is in phase closed", "closed instruments will be halted when they open"],
        ),
        (SetHalt(on=False), AUCTION, [AUCTION_TEXT, "instrument 1 is in phase continuous"]),
        (SetHalt(on=False), CLOSED, ["instrument 1 is in phase closed"]),
        (
            SetHalt(on=False),
            HALTED[:1],
            [
                "instrument 1 is in phase halt",
                "instruments still in phase halt were put there by a phase command or schedule; set another phase",
            ],
        ),
        (
            SetPhase(TradingPhase.OPENING_AUCTION, 1),
            HALTED[:1],
            [
                "instrument 1 is in phase halt",
                "halted instruments enter phase opening-auction after `seriatim admin halt 1 --resume`",
            ],
        ),
        (
            SetPhase(TradingPhase.CONTINUOUS),
            [*HALTED[:9], *(PhaseChanged(number, TradingPhase.CONTINUOUS, 3) for number in range(10, 15))],
            [
                "5 instruments are in phase continuous",
                "9 instruments are in phase halt",
                "halted instruments enter phase continuous after `seriatim admin halt --all --resume`",
            ],
        ),
        (
            SchedulePhase(1, TradingPhase.CLOSED, NINE_NS, DAY_NS),
            [],
            ["instrument 1 will enter phase closed at 2026-01-06 09:00:00 UTC, then every 24 h"],
        ),
        (ClearSchedule(1), [], ["the schedule of instrument 1 is cleared"]),
        (BustTrade(9), [BUSTED], ["trade 9 is busted: 30 lots of instrument 1 at 10,050 ticks"]),
        (BustTrade(9), [], ["trade 9 is busted"]),
        (
            SetLimits(SESSION, 7, 5, None, 7, SECOND_NS // 2, 100, 8, CancelOn.LOGOFF),
            [],
            [
                "limits of session 7: at most 5 lots per order; at most 7 lots long or short; at most 8 open orders; "
                "at most 100 messages in 0.5 s; its orders are cancelled on logoff"
            ],
        ),
        (SetPosition(ACCOUNT, 7, 1, -2_000), [], ["the position of account 7 in instrument 1 is -2,000 lots"]),
        (
            SetKillSwitch(ACCOUNT, 7),
            [],
            ["account 7 is killed: its orders are being cancelled, and new ones are rejected"],
        ),
        (SetKillSwitch(SESSION, 7, engaged=False), [], ["session 7 is released: it can place orders again"]),
    ],
)
def test_results_are_described_in_text(command: Command, events: list[Event], sentences: list[str]):
    assert list(describe_result(command, events)) == sentences


def command_paths(command: click.Command, path: tuple[str, ...] = ()) -> list[tuple[str, ...]]:
    """The path of every command and group."""
    if isinstance(command, click.Group):
        context = click.Context(command)
        children = {name: command.get_command(context, name) for name in command.list_commands(context)}
        descendants = [
            arguments for name, child in children.items() if child for arguments in command_paths(child, (*path, name))
        ]
        return [path, *descendants]
    return [path]


@pytest.mark.parametrize("arguments", command_paths(cli), ids=" ".join)
def test_help_fits_80_columns(arguments: tuple[str, ...], monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("COLUMNS", "80")
    result = CliRunner().invoke(cli, [*arguments, "--help"], terminal_width=80)
    assert result.exit_code == 0
    assert max(map(len, result.output.splitlines())) <= 80, result.output
