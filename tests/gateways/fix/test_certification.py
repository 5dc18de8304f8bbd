"""A firm's certification script, run by three FIX engines with their stock dictionaries, in each version."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

pytest.importorskip("quickfix")

from seriatim.client import administer
from seriatim.engine import BustTrade, Command, SetKillSwitch, SetPhase, TradingPhase
from seriatim.gateways.fix.message import Message
from seriatim.schemas import RiskScope
from tests.bus.bus_help import run_command
from tests.gateways.deployment import BUY, TIME, log_on, order, request
from tests.gateways.firms import SPECS, Firm, QuickFix, QuickFixGo, QuickFixJ
from tests.gateways.fix.market_data import MarketDataVenue, market
from tests.gateways.quickfix_help import VERSIONS
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

ENGINES = QuickFix, QuickFixJ, QuickFixGo
PARTIES = [(453, {448: "FIRM", 447: "D", 452: 1}), (453, {448: "T 7", 447: "D", 452: 11})]
NESTED_PARTIES = [(453, 2), (448, "A"), (447, "D"), (452, 3), (802, 1), (523, "B"), (803, 2), (448, "C"), (452, 1)]
BY_ID = {55: "[N/A]", 48: "OAK", 22: 8}
TRADE_ID_TAGS = {"FIX.4.2": [], "FIX.4.4": [527], "FIXT.1.1": [880]}
Firms = dict[str, Firm]


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketDataVenue]:
    folder = tmp_path_factory.mktemp("venue")
    clients = "".join(
        f"[client.{name}]\nmicroseconds = true\ntrading-session-status = true\n"
        f'[client.{name}-COPY]\ndrop-copy-of = ["DESK"]\n[client.{name}-DATA]\n'
        for name in (engine.__name__ for engine in ENGINES)
    )
    (folder / "fix.toml").write_text(f"{clients}[client.DESK]\n[client.MOVER]\nmicroseconds = true\n")
    with market(folder, "--config", str(folder / "fix.toml")) as started:
        yield started


@pytest.fixture(params=ENGINES)
def engine(request: pytest.FixtureRequest) -> type[Firm]:
    if request.param is QuickFix and not SPECS:
        pytest.skip("SERIATIM_FIX_SPECS is not set")
    return request.param.prepared()


@contextmanager
def logged_on(engine: type[Firm], folder: Path, port: int, suffix: str = "") -> Iterator[Firms]:
    """Log on one firm per FIX version. Neither side may reject a message."""
    firms = {version: engine(folder, port, engine.__name__ + suffix, version) for version in VERSIONS}
    for firm in firms.values():
        firm.start()
    try:
        wait_for(lambda: all(firm.is_logged_on for firm in firms.values()))
        yield firms
    finally:
        with ThreadPoolExecutor() as pool:
            list(pool.map(engine.close, firms.values()))
        assert [reject for firm in firms.values() for reject in firm.rejects()] == []


def expect(firm: Firm, fields: dict[int, object]) -> Message:
    return firm.wait(lambda message: all(message.get(tag) == str(value) for tag, value in fields.items()))


def operate(venue: MarketDataVenue, command: Command) -> None:
    with venue.deployment.operator() as operator:
        administer(operator, command)


def enter_phase(venue: MarketDataVenue, firms: Firms, phase: TradingPhase, status: str) -> None:
    """Set the phase, and wait until each firm has been sent this TradSesStatus (340)."""

    def latest(firm: Firm) -> list[str]:
        return [message[340] for message in list(firm.inbound) if message.get(325) == "Y"][-1:]

    operate(venue, SetPhase(phase))
    wait_for(lambda: all(latest(firm) == [status] for firm in firms.values()))


def trade_a_short_sale(venue: MarketDataVenue, firm: Firm, version: str) -> None:
    is_42 = version == "FIX.4.2"
    capacity = {47: "A", 76: "FIRM", 109: "CLIENT"} if is_42 else {526: "second", 528: "A", 529: "1 5", 582: 1}
    echo, parties = {1: "FUND A", 54: 5, 48: "OAK", 22: 8, **capacity}, [] if is_42 else PARTIES
    for name, price in (("off tick", "50.001"), ("zero", "0"), ("short", "50")):
        firm.send("D", {**order(name, 5, 5, price), 21: 1, **echo, **BY_ID}, groups=parties)
    firm.send("D", {**order("buy", BUY, 2, "50"), 21: 1})
    fills = [expect(firm, {11: name, 32: 2}) for name in ("short", "buy")]
    trade_id = fills[0][17][1:-1]
    operate(venue, BustTrade(int(trade_id)))
    for report in (*fills, expect(firm, {19: fills[0][17]})):
        assert [tag for tag in (527, 880) if report.get(tag) == trade_id] == TRADE_ID_TAGS[version]
    firm.send("G", {**order("more", 5, 6, "51"), 21: 1, 41: "short"})
    firm.send("H", {11: "more", 54: 5, 55: "OAK"})
    secondary = {} if is_42 else {526: "second"}
    for name in ("cancel", "late"):
        firm.send("F", {11: name, 41: "more", 54: 5, 60: TIME, **BY_ID, **secondary})
    expect(firm, {35: 9, 11: "late", **secondary})
    reports = [report for report in firm.reports() if report[11] not in ("open", "buy")]
    assert len(reports) == 8
    for report in reports:
        assert {tag: report.get(tag) for tag in echo} == {tag: str(value) for tag, value in echo.items()}
        assert report.all(448) == [party[448] for _, party in parties]
        assert report[60][:-3] == report[52]
    if not is_42:
        firm.send("q", {11: "all", 530: 7, 60: TIME, **secondary})
        firm.send("x", {320: "list", 559: 4})
        firm.send("g", {335: "night", 263: 0, 336: 5})
        for fields in ({35: "r", **secondary}, {35: "y", 48: "OAK", 22: 8}, {335: "night", 340: 6, 567: 1}):
            expect(firm, fields)


def test_a_trading_day(venue: MarketDataVenue, engine: type[Firm], tmp_path: Path):
    with logged_on(engine, tmp_path, venue.deployment.gateway.port) as firms:
        enter_phase(venue, firms, TradingPhase.OPENING_AUCTION, "4")
        for firm in firms.values():
            firm.send("D", {**order("open", BUY, 1, "40"), 21: 1, 59: 2})
            expect(firm, {11: "open", 39: 0, 59: 2})
        enter_phase(venue, firms, TradingPhase.CONTINUOUS, "2")
        for version, firm in firms.items():
            expect(firm, {11: "open", 39: 4})
            trade_a_short_sale(venue, firm, version)
            firm.send("g", {335: "day", 263: 1})
            expect(firm, {335: "day", 325: "N", 340: 2})
        enter_phase(venue, firms, TradingPhase.CLOSING_AUCTION, "5")
        for version, firm in firms.items():
            on_close = {40: "B"} if version == "FIX.4.2" else {59: 7}
            firm.send("D", {**order("close", BUY, 2, "50"), 21: 1, **on_close})
            expect(firm, {11: "close", 39: 0, **on_close})
        firms["FIX.4.4"].send("D", {**order("exempt", 6, 5, "50"), 59: 7})
        expect(firms["FIX.4.4"], {11: "exempt", 54: 6})
        enter_phase(venue, firms, TradingPhase.CLOSED, "3")
        final_reports = [expect(firm, {11: "close", 151: 0}) for firm in firms.values()]
        assert [(report[39], report[14]) for report in final_reports] == [("2", "2"), ("2", "2"), ("4", "1")]


def test_the_market_data_port_serves_session_status_and_accepts_a_security_id(
    venue: MarketDataVenue, engine: type[Firm], tmp_path: Path
):
    operate(venue, SetPhase(TradingPhase.CLOSED))
    with venue.client("DESK") as probe:
        wait_for(lambda: request(probe, "g", {335: "ready", 263: 0}).get(340) == "3")
    with logged_on(engine, tmp_path, venue.port, "-DATA") as firms:
        for firm in firms.values():
            firm.send("g", {335: "day", 263: 1})
            expect(firm, {335: "day", 340: 3})
        enter_phase(venue, firms, TradingPhase.HALT, "1")
        firms["FIX.4.4"].send("V", {262: "book", 263: 0, 264: 1}, groups=[(267, {269: 0}), (146, BY_ID)])
        expect(firms["FIX.4.4"], {35: "W", 55: "OAK"})


def test_a_drop_copy_gets_the_fields_of_its_own_version(venue: MarketDataVenue, engine: type[Firm], tmp_path: Path):
    operate(venue, SetPhase(TradingPhase.CLOSING_AUCTION))
    with (
        logged_on(engine, tmp_path, venue.deployment.gateway.port, "-COPY") as firms,
        venue.deployment.client(version="FIX.5.0SP2") as desk,
    ):
        name = engine.__name__
        desk.send("D", [*order(name, 5, 1, "99").items(), (1, "FUND"), (59, 7), (529, "F"), *NESTED_PARTIES])
        copies = [expect(firm, {11: name, 1: "FUND", 54: 5}) for firm in firms.values()]
    assert [(copy[40], copy.get(523), copy.get(529)) for copy in copies] == [
        ("B", "", ""),
        ("2", "B", ""),
        ("2", "B", "F"),
    ]


def test_another_gateway_resends_the_same_report_and_knows_the_account(venue: MarketDataVenue):
    operate(venue, SetPhase(TradingPhase.CONTINUOUS))
    with venue.deployment.client("MOVER") as first:
        first.send("D", [*order("moves", 5, 1, "99").items(), (1, "FUND-É"), (526, "b"), *NESTED_PARTIES])
        original = first.receive(TIMEOUT_S)
    with venue.deployment.another_gateway() as other:
        second = other.client("MOVER", reset=False, next_out=first.next_out, next_in=original.number)
        log_on(second)
        resent = second.receive(TIMEOUT_S)
        operate(venue, SetKillSwitch(RiskScope.ACCOUNT, int(run_command("fix", "account", "FUND-É")), True))
        killed = second.receive(TIMEOUT_S)
        second.log_out(TIMEOUT_S)
    assert resent.is_poss_dup
    assert str(resent).partition("|1=")[2][:-7] == str(original).partition("|1=")[2][:-7]
    assert [killed[tag] for tag in (39, 1, 54, 526, 523)] == ["4", "FUND-É", "5", "b", "B"]
    assert (len(resent[60]), len(killed[60])) == (24, 21)
