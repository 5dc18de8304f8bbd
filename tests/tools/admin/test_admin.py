"""`seriatim admin` against a real node, by users with and without the administer role."""

import json
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from seriatim import administer
from seriatim.auth.keys import read_key, write_key
from seriatim.client import Client, fetch_instruments
from seriatim.engine import (
    BustTrade,
    EventKind,
    NewOrder,
    OrdType,
    RejectReason,
    SetInstrumentRules,
    SetPhase,
    Side,
    TimeInForce,
    TradingPhase,
)
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.schemas import Decimal, DefineInstrument
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import RecorderProcess
from tests.command_line import error_of, run_main
from tests.refusals import has_reason
from tests.tools.known_users import with_known_users
from tests.waiting import TIMEOUT_S, wait_for

INSTRUMENT_IDS = count(100)


class VenueWithUsers:
    """A node with the users `control` (administer) and `desk` (trade)."""

    def __init__(self, venue: SupervisedNode, keys: Path) -> None:
        self.venue, self.keys = venue, keys

    def client(self, user: str) -> Client:
        return Client(self.venue.client_config(user=user, key=read_key(self.keys / f"{user}.key")))

    def options(self, user: str = "control") -> list[str]:
        """The connection and credential options for `user`."""
        connection = ["--aeron-dir", self.venue.aeron_dir, "--timeout", str(TIMEOUT_S)]
        return [*connection, "--user", user, "--key-file", str(self.keys / f"{user}.key")]


@pytest.fixture(scope="module")
def setup(tmp_path_factory: pytest.TempPathFactory) -> Iterator[VenueWithUsers]:
    keys = tmp_path_factory.mktemp("keys")
    options, one = with_known_users(keys), Decimal(mantissa=1, exponent=0)
    with SupervisedNode(keys / "journal", options=(*options, "--logic-version", "6")) as venue:
        with VenueWithUsers(venue, keys).client("control") as client:  # only older logic allows duplicate symbols
            for number in (21, 22):
                administer(client, DefineInstrument(instrument=number, symbol="TWIN", tick_size=one, lot_size=one))
        venue.stop()
    with SupervisedNode(keys / "journal", durability="relaxed", options=options) as venue:
        yield VenueWithUsers(venue, keys)


@pytest.fixture
def desk(setup: VenueWithUsers) -> Iterator[Client]:
    """A trader's session."""
    with setup.client("desk") as client:
        yield client


Admin = Callable[..., str]


@pytest.fixture
def admin(setup: VenueWithUsers) -> Admin:
    """Runs an admin command and returns its standard output, or its standard error if it is expected to fail."""

    def run(line: str, user: str = "control", code: int = 0) -> str:
        completed = run_main("admin", *line.split(), *setup.options(user))
        assert completed.returncode == code, completed.stderr
        assert code or not completed.stderr
        return completed.stderr if code else completed.stdout

    return run


@pytest.fixture
def oak(admin: Admin) -> int:
    """An instrument that only this test uses."""
    number = next(INSTRUMENT_IDS)
    admin(f"instrument define {number} OAK{number} --tick-size 0.01 --lot-size 1")
    return number


def limit(cl_ord_id: int, instrument: int, side: int, price: int, quantity: int = 10, **terms: Any) -> NewOrder:
    return NewOrder(cl_ord_id, instrument, side, quantity, price, **terms)


def outcome(client: Client, message: object) -> tuple[str, str]:
    """Send a command; return the kind and reject reason of its first event."""
    event = client.call(message)[0]
    rejected = event["kind"] == EventKind.REJECTED
    return EventKind(event["kind"]).name, RejectReason(event["reason"]).name if rejected else ""


def rejected(reason: str) -> tuple[str, str]:
    return "REJECTED", reason


def test_an_instrument_is_defined_once_and_other_terms_are_rejected(admin: Admin):
    define = "instrument define 7 OAK --lot-size 1 --tick-size"
    assert admin(f"{define} 0.01") == "instrument 7 is OAK: tick size 0.01, lot size 1\n"
    assert admin(f"{define} 0.010") == "instrument 7 is OAK: tick size 0.010, lot size 1\n"
    error = " ".join(admin(f"{define} 0.02", code=1).split())
    assert error == f"seriatim: define instrument was rejected: {reject_text(RejectReason.INSTRUMENT_EXISTS)}"


def test_a_user_without_the_role_gets_an_error_that_names_it(admin: Admin):
    for line in ("instrument define 8 ELM --tick-size 1 --lot-size 1", "halt 8", "session kill 1", "trade bust 1"):
        assert "administer for operator commands, publish for messages" in " ".join(
            admin(line, user="desk", code=1).split()
        )


def test_json_has_the_result_or_the_reject_reason(setup: VenueWithUsers):
    def printed(line: str) -> dict[str, Any]:
        return json.loads(run_main("admin", *line.split(), "--json", *setup.options()).stdout)

    result = printed("instrument define 9 ASH --tick-size 0.5 --lot-size 1")
    assert (result["command"], result["done"], result["seq"] > 0, result["time_ns"] > 0) == (
        "DefineInstrument",
        True,
        True,
        True,
    )
    (event,) = result["events"]
    assert event["event"] == "InstrumentDefined"
    assert event["instrument"] == {"id": 9, "symbol": "ASH", "tick_size": "0.5", "lot_size": "1"}
    refused = printed("instrument define 9 OAK --tick-size 0.5 --lot-size 1")
    assert (refused["command"], refused["done"], refused["reason"]) == ("DefineInstrument", False, "INSTRUMENT_EXISTS")
    assert refused["text"].endswith(reject_text(RejectReason.INSTRUMENT_EXISTS))


def test_a_wrong_key_and_a_missing_node_give_clear_errors(setup: VenueWithUsers, tmp_path: Path):
    error = partial(error_of, "admin", "halt", 1)
    driver_options = ("--aeron-dir", setup.venue.aeron_dir)
    write_key(tmp_path / "other.key")
    assert "key is wrong" in error(*driver_options, "--key-file", tmp_path / "other.key")
    assert "check user and key" in error(*driver_options, "--user", "desk", "--key-file", setup.keys / "control.key")
    missing_driver = ("--aeron-dir", tmp_path / "nowhere", "--timeout", "0.2")
    assert "`seriatim driver`" in error(*missing_driver)
    other_ingress = ("--ingress", "aeron:ipc?term-length=65536|alias=x", "--aeron-dir", tmp_path / "nowhere")
    assert "no media driver" in error(*other_ingress, "--timeout", "0.2")


def test_administer_executes_the_command_or_raises_with_the_reason(setup: VenueWithUsers):
    terms = DefineInstrument(
        instrument=10, symbol="FIR", tick_size=Decimal(mantissa=1, exponent=0), lot_size=Decimal(mantissa=1, exponent=0)
    )
    with setup.client("control") as control, setup.client("desk") as desk:
        (event,) = administer(control, terms)
        assert (event["kind"], event["instrument"]) == (EventKind.INSTRUMENT_DEFINED, 10)
        for command in (terms, bytes(terms)):
            with pytest.raises(CommandRejected) as error:
                administer(desk, command)
            assert error.value.reason == RejectReason.NOT_ALLOWED
        with pytest.raises(CommandRejected, match="new order", check=has_reason(RejectReason.INVALID_QUANTITY)):
            administer(desk, limit(1, 10, Side.BUY, 5, quantity=0))
        assert administer(desk, limit(1, 10, Side.BUY, 5))[0]["kind"] == EventKind.ACCEPTED


def test_rules_of_an_instrument_are_enforced_and_can_be_removed(admin: Admin, oak: int, desk: Client):
    output = admin(f"instrument rules {oak} --tick-size 0.01 --band 90.00 110.00 --max-quantity 100")
    assert (
        output.split(": ")[1] == "no price below 9,000 ticks; no price above 11,000 ticks; at most 100 lots per order\n"
    )
    assert outcome(desk, limit(1, oak, Side.BUY, 8_999)) == rejected("OUTSIDE_PRICE_BAND")
    assert outcome(desk, limit(1, oak, Side.BUY, 9_000, quantity=101)) == rejected("QUANTITY_ABOVE_MAXIMUM")
    assert outcome(desk, limit(1, oak, Side.BUY, 9_000, quantity=100))[0] == "ACCEPTED"
    assert admin(f"instrument rules {oak} --none") == f"rules of instrument {oak}: none\n"
    assert outcome(desk, limit(2, oak, Side.BUY, 8_999))[0] == "ACCEPTED"
    assert "out of range" in admin(f"instrument rules {oak} --band 110 90", code=1)
    assert "not defined" in admin("instrument rules 99 --collar 1", code=1)


def test_an_auction_collects_orders_and_ends_with_one_price(admin: Admin, oak: int, desk: Client):
    assert admin(f"instrument phase {oak} opening-auction") == f"instrument {oak} is in phase opening-auction\n"
    for cl_ord_id, side, price in ((1, Side.BUY, 102), (2, Side.SELL, 100)):
        assert outcome(desk, limit(cl_ord_id, oak, side, price))[0] == "ACCEPTED"
    immediate = limit(3, oak, Side.BUY, 102, time_in_force=TimeInForce.IMMEDIATE_OR_CANCEL)
    assert outcome(desk, immediate) == rejected("WRONG_PHASE")
    auction, phase = admin(f"instrument phase {oak} continuous").splitlines()
    assert auction.startswith(f"the auction of instrument {oak} has ended: 10 lots traded at ")
    assert phase == f"instrument {oak} is in phase continuous"
    assert outcome(desk, limit(4, oak, Side.BUY, 102))[0] == "ACCEPTED"


def test_a_halt_stops_one_instrument_or_all_until_it_is_resumed(admin: Admin, oak: int, desk: Client):
    admin("instrument define 11 YEW --tick-size 1 --lot-size 1")
    admin("instrument define 12 BOX --tick-size 1 --lot-size 1")
    admin("instrument phase 12 closed")
    assert admin(f"halt {oak}") == f"instrument {oak} is in phase halt\n"
    assert outcome(desk, limit(1, oak, Side.BUY, 10)) == rejected("HALTED")
    assert outcome(desk, limit(1, 11, Side.BUY, 10))[0] == "ACCEPTED"
    assert "in phase halt" in admin("halt --all")
    assert outcome(desk, limit(2, 11, Side.BUY, 10)) == rejected("HALTED")
    halted, deferred = admin(f"instrument phase {oak} opening-auction").splitlines()
    assert halted == f"instrument {oak} is in phase halt"
    assert f"`seriatim admin halt {oak} --resume`" in deferred
    resumed = admin("halt --all --resume")
    # Check only the phases: with more than eight instruments, which earlier tests may have defined, no ids are printed.
    assert "in phase opening-auction" in resumed
    assert "in phase closed" in resumed
    immediate = limit(5, oak, Side.BUY, 10, time_in_force=TimeInForce.IMMEDIATE_OR_CANCEL)
    assert outcome(desk, immediate) == rejected("WRONG_PHASE")
    assert outcome(desk, limit(3, oak, Side.BUY, 10))[0] == "ACCEPTED"
    assert outcome(desk, limit(4, 12, Side.BUY, 10)) == rejected("WRONG_PHASE")
    assert "not defined" in admin("halt 99", code=1)


@pytest.mark.system
def test_an_instrument_can_be_named_by_its_symbol(setup: VenueWithUsers, admin: Admin, tmp_path: Path):
    admin("instrument define 20 TEAK --tick-size 1 --lot-size 1")
    assert admin("halt TEAK") == "instrument 20 is in phase halt\n"
    assert admin("halt TEAK --resume") == "instrument 20 is in phase continuous\n"
    assert "symbol TAEK" in admin("halt TAEK", code=1)
    assert "2 instruments" in admin("halt TWIN", code=1)
    recorder = RecorderProcess(setup.venue.journal, tmp_path / "log", aeron_dir=setup.venue.aeron_dir)
    recorder.command += ["--key-file", str(setup.keys / "venue.key"), "--users", str(setup.keys / "users.toml")]
    with recorder:
        wait_for(lambda: 20 in fetch_instruments(setup.venue.client_config(key_file=setup.keys / "venue.key")))
        assert admin("instrument phase TEAK pre-open") == "instrument 20 is in phase pre-open\n"
        assert admin("instrument rules TEAK --none") == "rules of instrument 20: none\n"
        assert admin("instrument schedule TEAK --clear") == "the schedule of instrument 20 is cleared\n"
        assert "in instrument 20 is +1" in admin("limits position account 5 --instrument TEAK --position 1")
        assert "TAEK; symbols: " in admin("halt TAEK", code=1)
        assert "already has" in admin("instrument define 23 TEAK --tick-size 1 --lot-size 1", code=1)
        assert "instruments 21, 22" in " ".join(admin("halt TWIN", code=1).split())


@pytest.mark.system
def test_a_scheduled_phase_takes_effect_and_a_cleared_one_does_not(admin: Admin, oak: int, desk: Client):
    soon = f"{datetime.now(UTC) + timedelta(seconds=8):%Y-%m-%dT%H:%M:%S.%f}"  # still in the future on arrival
    assert f"instrument {oak} will enter phase halt at 20" in admin(
        f"instrument schedule {oak} --at {soon} --phase halt"
    )
    ids = iter(range(1, 100_000))
    wait_for(lambda: outcome(desk, limit(next(ids), oak, Side.BUY, 10)) == rejected("HALTED"))
    assert "every 24 h" in admin(f"instrument schedule {oak} --at 09:00 --phase opening-auction --daily")
    assert "every 168 h" in admin(f"instrument schedule {oak} --at 09:00 --phase opening-auction --weekly")
    assert admin(f"instrument schedule {oak} --clear") == f"the schedule of instrument {oak} is cleared\n"
    for _ in range(64):
        admin(f"instrument schedule {oak} --at 09:00 --phase closed --daily")
    full = admin(f"instrument schedule {oak} --at 09:00 --phase closed", code=1)
    assert "clear its schedule first" in " ".join(full.split())
    past = admin(f"instrument schedule {oak} --at 2001-01-01T00:00 --phase closed", code=1)
    assert "in the past" in " ".join(past.split())


def test_limits_of_a_session_and_of_an_account_are_enforced(admin: Admin, oak: int, desk: Client):
    session = desk.session
    output = admin(f"limits set session {session} --max-quantity 20 --max-open-orders 1 --rate 1000/1h")
    assert (
        output
        == f"limits of session {session}: at most 20 lots per order; at most 1 open orders; at most 1,000 "
        + ("messages in 3600 s\n")
    )
    assert outcome(desk, limit(1, oak, Side.BUY, 10, quantity=21)) == rejected("QUANTITY_ABOVE_MAXIMUM")
    assert outcome(desk, limit(1, oak, Side.BUY, 10, quantity=20, account=5))[0] == "ACCEPTED"
    assert outcome(desk, limit(2, oak, Side.BUY, 10)) == rejected("TOO_MANY_OPEN_ORDERS")
    assert admin(f"limits set session {session} --none") == f"limits of session {session}: none\n"
    admin("limits set account 5 --max-position 100")
    assert admin(f"limits position account 5 --instrument {oak} --position -70").endswith("is -70 lots\n")
    sell = {"side": Side.SELL, "price": 20, "account": 5}
    assert outcome(desk, limit(3, oak, quantity=31, **sell)) == rejected("POSITION_ABOVE_MAXIMUM")
    assert outcome(desk, limit(3, oak, quantity=30, **sell))[0] == "ACCEPTED"
    assert "out of range" in admin("limits set account 5 --cancel-on logoff", code=1)
    admin("limits set account 5 --none")


def test_a_kill_switch_cancels_and_holds_until_it_is_released(admin: Admin, oak: int, desk: Client):
    assert outcome(desk, limit(1, oak, Side.BUY, 10, account=6))[0] == "ACCEPTED"
    assert f"session {desk.session} is killed" in admin(f"session kill {desk.session}")
    cancelled = [event for batch in desk.events(until=any_event, timeout_s=TIMEOUT_S) for event in batch]
    assert [EventKind(event["kind"]) for event in cancelled] == [EventKind.CANCELLED]
    assert outcome(desk, limit(2, oak, Side.BUY, 10)) == rejected("KILLED")
    assert f"session {desk.session} is released" in admin(f"session release {desk.session}")
    assert "account 6 is killed" in admin("account kill 6")
    assert outcome(desk, limit(3, oak, Side.BUY, 10, account=6)) == rejected("KILLED")
    assert outcome(desk, limit(3, oak, Side.BUY, 10, account=7))[0] == "ACCEPTED"
    admin("account release 6")
    assert outcome(desk, limit(4, oak, Side.BUY, 10, account=6))[0] == "ACCEPTED"


def test_a_trade_is_busted_once_and_both_parties_are_notified(
    admin: Admin, oak: int, setup: VenueWithUsers, desk: Client
):
    with setup.client("desk") as other:
        assert outcome(other, limit(1, oak, Side.SELL, 10))[0] == "ACCEPTED"
        fill = desk.call(limit(1, oak, Side.BUY, 10))[1]
        trade_id = int(fill["orig_cl_ord_id"])
        assert admin(f"trade bust {trade_id}").startswith(f"trade {trade_id} is busted")
        for party, side in ((desk, Side.BUY), (other, Side.SELL)):
            busts = [
                event
                for batch in party.events(until=has_bust, timeout_s=TIMEOUT_S)
                for event in batch
                if is_bust(event)
            ]
            assert [(event["orig_cl_ord_id"], event["side"], event["quantity"]) for event in busts] == [
                (trade_id, side, 10)
            ]
    assert "already busted" in " ".join(admin(f"trade bust {trade_id}", code=1).split())


def any_event(batch: Any) -> bool:
    return len(batch) > 0


def is_bust(event: Any) -> bool:
    return event["kind"] == EventKind.TRADE_BUSTED


def has_bust(batch: Any) -> bool:
    return any(map(is_bust, batch))


def test_operator_commands_work_from_python(setup: VenueWithUsers, oak: int):
    with setup.client("control") as control:
        administer(control, SetInstrumentRules(instrument=oak, band_low=1, band_high=10))
        (event,) = administer(control, SetPhase(TradingPhase.HALT, oak))
        assert (event["kind"], event["instrument"]) == (EventKind.PHASE_CHANGED, oak)
        with pytest.raises(CommandRejected, check=has_reason(RejectReason.UNKNOWN_TRADE)):
            administer(control, BustTrade(2**63))
        with pytest.raises(CommandRejected, check=has_reason(RejectReason.NOT_ALLOWED)):
            administer(control, NewOrder(1, oak, Side.BUY, 1, ord_type=OrdType.MARKET))


def test_settings_for_an_unopened_session_are_accepted_with_a_warning(admin: Admin, desk: Client):
    known, unknown = desk.session, desk.session + 1_000
    for line in ("limits set session {} --max-quantity 5", "session kill {}", "session release {}"):
        assert "was never opened" not in admin(line.format(known))
        assert f"session {unknown} was never opened" in admin(line.format(unknown))
    assert "opened" not in admin(f"account kill {unknown}"), "accounts are not opened; orders name them"
    output = {session: json.loads(admin(f"session kill {session} --json")) for session in (known, unknown)}
    assert {session: result["session_state"] for session, result in output.items()} == {
        known: "OPENED",
        unknown: "UNOPENED",
    }
    assert "session_state" not in json.loads(admin(f"account release {unknown} --json"))
    admin(f"session release {known}")
    assert outcome(desk, limit(1, 1, Side.BUY, 100))[1] != "KILLED", (
        "admin's check that the session exists must not end its logon"
    )
    assert desk.epoch == 1


@pytest.mark.system
def test_a_command_for_an_expired_session_warns(tmp_path: Path):
    options = ("--segment-mib", "2", "--session-expiry", "1")
    with SupervisedNode(tmp_path / "journal", options=options) as venue:
        with Client(venue.client_config()) as client:
            session = client.session

        def has_expired() -> bool:
            return "has expired" in printed(f"session release {session}")

        def printed(line: str) -> str:
            return run_main("admin", *line.split(), "--aeron-dir", venue.aeron_dir).stdout

        wait_for(has_expired)
        assert json.loads(printed(f"limits set session {session} --none --json"))["session_state"] == "OVER"
