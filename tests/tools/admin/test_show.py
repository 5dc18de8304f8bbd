"""`seriatim admin show` reads the current settings from the journal of a running node."""

import json
import re
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from seriatim.auth.keys import read_key
from seriatim.client import Client
from seriatim.engine import CancelOn, ConfigureSession, DropCopy, NewOrder, Side
from seriatim.errors import SnapshotRefused
from seriatim.journal import JournalError, NotAJournal
from seriatim.sequencer.settings import venue_settings
from seriatim.tools.commands.admin.show import read_settings
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import replayed_journal
from seriatim.tools.main import cli
from seriatim.venue.supervisor.node import SupervisedNode
from tests.tools.known_users import with_known_users
from tests.tools.written_journal import Written
from tests.waiting import wait_for

COLUMNS = 80
BUSY, IDLE, UNOPENED = 2, 3, 77
"""Session IDs. Session 1 is the one that the admin commands share."""
DAY_NS = 24 * 3_600 * 10**9
NEXT_CLOSE = datetime.now(UTC) + timedelta(hours=12)
"""The time of a daily close, late enough that it does not occur during the tests."""


def run(*arguments: str, code: int = 0) -> str:
    """Run a command; return its output, or its error message if it is expected to fail."""
    result = CliRunner().invoke(cli, [*arguments], env={"COLUMNS": str(COLUMNS)})
    assert result.exit_code == code, (result.output, result.exception)
    return str(result.exception) if code else result.stdout


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The journal of a running node with every kind of setting, each made by a real command."""
    folder = tmp_path_factory.mktemp("show")
    with SupervisedNode(folder / "journal", options=with_known_users(folder)) as venue:

        def client(user: str) -> Client:
            return Client(venue.client_config(user=user, key=read_key(folder / f"{user or 'venue'}.key")))

        connection = ["--aeron-dir", venue.aeron_dir, "--user", "control", "--key-file", str(folder / "control.key")]
        run("admin", "instrument", "define", "1", "OAK", "--tick-size", "0.01", "--lot-size", "1", *connection)
        with client("desk") as busy, client("") as idle:
            assert (busy.session, idle.session) == (BUSY, IDLE)
            for line in ADMIN_COMMANDS:
                run("admin", *line.split(), *connection)
            for sender, command in client_commands(busy, idle):
                sender.call(command)
            yield venue.journal


ADMIN_COMMANDS = (
    "instrument define 2 ELM --tick-size 0.25 --lot-size 10",
    "instrument define 3 ASH --tick-size 1 --lot-size 1",
    "instrument rules 1 --tick-size 0.01 --lot-size 1 --band 90.00 110.00 --collar 2.50 --reference-price 100 "
    "--max-quantity 12345 --max-value 250000",
    "instrument rules 2 --max-value 4000",
    f"instrument schedule 1 --at {NEXT_CLOSE:%H:%M} --phase closed --daily",
    "instrument schedule 1 --at 2200-01-01T09:00 --phase opening-auction",
    "halt 2",
    f"limits set session {BUSY} --max-quantity 1000 --max-value 2500000 --max-position 5000 --max-open-orders 50 "
    "--rate 100/10min --cancel-on disconnect",
    f"limits set session {UNOPENED} --max-quantity 9",
    "limits set account 5 --max-open-orders 10",
    "limits position account 5 --instrument 1 --position -200",
    "account kill 6",
)


def client_commands(busy: Client, idle: Client) -> Iterator[tuple[Client, Any]]:
    """Commands from a trader and an observer."""
    yield busy, ConfigureSession(CancelOn.LOGOFF)
    yield idle, DropCopy(BUSY)
    yield idle, ConfigureSession(CancelOn.DISCONNECT, grace_ns=2_500_000_000)
    yield busy, NewOrder(1, 1, Side.SELL, 30, 9_950, account=5)
    yield busy, NewOrder(2, 1, Side.BUY, 10, 9_950)


Show = Callable[..., str]


@pytest.fixture
def show(journal: Path) -> Show:
    """Runs the command and returns its output with whitespace normalised."""
    return lambda *arguments: "\n".join(
        re.sub(" +", " ", line).strip() for line in run("admin", "show", str(journal), *arguments).splitlines()
    )


def test_instruments_are_shown_with_phase_and_last_price_in_their_currency(show: Show):
    assert "\n1 OAK continuous 0.01 1 99.50\n2 ELM halt 0.25 10\n3 ASH continuous 1 1\n" in show()


def test_a_halted_instrument_is_shown_with_the_phase_that_it_resumes_in(show: Show):
    assert "\n2 ELM continuous\n\n" in show()


def test_rules_are_shown_as_they_were_given(show: Show):
    assert "\n1 OAK 90.00 110.00 2.50 100.00 12,345 250,000.00\n2 ELM 10,000.00\n\n" in show()


def test_the_schedule_is_shown_by_time(show: Show):
    daily = f"1 OAK closed {NEXT_CLOSE:%Y-%m-%d %H:%M}:00 24 h"
    assert f"\n{daily}\n1 OAK opening-auction 2200-01-01 09:00:00 once\n" in show()


def test_each_limit_is_shown_with_its_usage(show: Show):
    limits = [
        f"session {BUSY} order quantity, lots 1,000",
        "order value, ticks × lots 2,500,000",
        "position if all open orders fill, lots 5,000 20",
        "open orders 50 1",
        "messages in 600 s 100 2",
        "orders are cancelled on disconnect yes",
        f"session {UNOPENED} order quantity, lots 9",
        "account 5 of desk open orders 10 1",
        "account 6 kill switch engaged",
    ]
    assert "\n".join(limits) in show()


def test_positions_are_shown_with_open_orders(show: Show):
    assert f"\nsession {BUSY} 1 OAK 0 0 20\naccount 5 of desk 1 OAK -210 0 20\n" in show()


def test_sessions_are_shown_with_users_and_options(show: Show):
    lines = show().splitlines()
    assert f"{BUSY} desk trade yes disconnect, logoff" in lines
    assert f"{IDLE} operator all yes disconnect + 2.5 s {BUSY}" in lines


def test_inactive_sessions_are_counted_and_shown_on_request(show: Show):
    summary = "inactive sessions without settings: 1; --session shows one of them"
    wait_for(lambda: summary in show().splitlines())  # the node detects a disconnect after a delay
    assert "1 control administer no" in show("--session", "1").splitlines()


@pytest.mark.system
def test_no_session_is_logged_on_once_the_node_has_stopped(tmp_path: Path):
    folder = tmp_path / "journal"
    with SupervisedNode(folder, options=("--segment-mib", "2")) as venue, Client(venue.client_config()):
        venue.stop()
    with replayed_journal(folder) as (replica, _):
        assert venue_settings(replica).sessions[0].logged_on  # according to the journal
    assert "1 operator all no" in re.sub(" +", " ", run("admin", "show", str(folder), "--session", "1"))


def test_json_has_all_settings_in_ticks_and_lots(journal: Path):
    settings = json.loads(run("admin", "show", str(journal), "--json"))
    assert list(settings)[:4] == ["seq", "time_ns", "logic_version", "orders_max"]
    assert list(settings)[4:] == ["instruments", "limits", "sessions", "live_orders", "assigned", "users", "calendars"]
    oak, elm, ash = settings["instruments"]
    daily, once = oak.pop("schedule")
    assert oak == {
        "id": 1,
        "symbol": "OAK",
        "tick_size": "0.01",
        "lot_size": "1",
        "phase": "CONTINUOUS",
        "under_halt": None,
        "last_price": 9_950,
        "rules": {
            "band_low": 9_000,
            "band_high": 11_000,
            "collar": 250,
            "reference_price": 10_000,
            "order_quantity_max": 12_345,
            "order_value_max": 25_000_000,
            "order_quantity_min": None,
            "order_value_min": None,
        },
    }
    assert (daily["phase"], daily["interval_ns"], once["interval_ns"]) == ("CLOSED", DAY_NS, 0)
    assert elm["under_halt"] == "CONTINUOUS"
    assert (elm["phase"], elm["rules"]["order_value_max"], elm["schedule"]) == ("HALT", 4_000, [])
    assert set(ash["rules"].values()) == {None}
    busy, _, unopened, account_5, account_6 = settings["limits"]
    window_start_ns = busy.pop("window_start_ns")
    assert 0 < window_start_ns <= settings["time_ns"]
    assert busy == {
        "scope": "SESSION",
        "id": BUSY,
        "order_quantity_max": 1_000,
        "order_value_max": 2_500_000,
        "position_max": 5_000,
        "rate_interval_ns": 600 * 10**9,
        "messages_max": 100,
        "open_orders_max": 50,
        "cancel_on": ["DISCONNECT"],
        "killed": False,
        "own_cancel_on": ["LOGOFF"],
        "own_grace_ns": None,
        "grace_until_ns": None,
        "open_orders": 1,
        "messages": 2,
        "holdings": [{"instrument": 1, "position": 0, "open_buys": 0, "open_sells": 20}],
    }
    assert (unopened["id"], account_6["killed"]) == (UNOPENED, True)
    assert (account_5["scope"], account_5["user"], account_5["holdings"][0]["position"]) == ("ACCOUNT", "desk", -210)
    common_fields = {"logged_on": True, "over": False, "name": "", "tenant": ""}
    assert settings["sessions"][1:] == [
        {"id": BUSY, "user": "desk", "roles": ["TRADE"], "copies_of": [], "last_event": 5, **common_fields},
        {"id": IDLE, "user": "", "roles": ["ALL"], "copies_of": [BUSY], "last_event": 2, **common_fields},
    ]


def test_filters_select_the_named_items(journal: Path):
    def ids(*arguments: str) -> list[list[int]]:
        settings = json.loads(run("admin", "show", str(journal), "--json", *arguments))
        return [[entry["id"] for entry in settings[kind]] for kind in ("instruments", "limits", "sessions")]

    assert ids("--instrument", "1") == ids("--instrument", "OAK") == [[1], [BUSY, 5], []]
    assert ids("--instrument", "2", "--instrument", "3") == [[2, 3], [], []]
    assert ids("--session", str(BUSY)) == [[], [BUSY], [BUSY]]
    assert ids("--account", "6", "--session", str(IDLE)) == [[], [IDLE, 6], [IDLE]]
    for spelling in "5", "0_5", "+5":
        assert ids("--account", spelling, "--instrument", "2") == [[2], [5], []]


def test_a_position_shows_its_symbol_when_only_its_owner_is_selected(show: Show):
    assert "account 5 of desk 1 OAK -210 0 20" in show("--account", "5").splitlines()


@pytest.mark.parametrize("as_json", [(), ("--json",)])
def test_an_unknown_id_is_an_error(journal: Path, as_json: tuple[str, ...]):
    filters = "--instrument", "9", "--instrument", "1", "--account", "99", "--session", "99"
    assert run("admin", "show", str(journal), *filters, *as_json, code=1) == (
        "instrument 9 is not defined; session 99 was never opened and has no settings; "
        "account 99 has no settings and no live orders"
    )


def test_live_orders_are_shown_with_their_owners(show: Show):
    assert f"\nsession {BUSY} desk 5 1 OAK 1 0 20\n" in show()
    assert f"\nsession {BUSY} desk 5 1 OAK 1 0 20" in show("--instrument", "1")
    assert "live orders" not in show("--instrument", "2")


def test_orders_without_an_account_or_a_limit_are_shown_too(written: Written):
    lines = [re.sub(" +", " ", line).strip() for line in run("admin", "show", str(written.folder)).splitlines()]
    assert "session 1 operator 0 1 OAK 50 0 50" in lines


def test_starting_from_a_snapshot_shows_the_same_settings(journal: Path, tmp_path: Path):
    write_snapshot(journal, tmp_path / "snapshot", 10)
    full, from_snapshot = (
        json.loads(run("admin", "show", str(journal), "--json", *arguments))
        for arguments in ((), ("--from", str(tmp_path / "snapshot")))
    )
    for kind in ("instruments", "limits", "sessions"):
        assert from_snapshot[kind] == full[kind]


def test_the_tables_fit_80_columns(journal: Path):
    lines = run("admin", "show", str(journal)).splitlines()[1:]  # without the directory's name
    assert max(map(len, lines)) <= COLUMNS
    assert not [line for line in lines if "…" in line]


@pytest.mark.system
def test_an_empty_venue_is_reported_as_empty(tmp_path: Path):
    with SupervisedNode(tmp_path / "journal", options=("--segment-mib", "2")) as venue:
        output = run("admin", "show", str(venue.journal)).splitlines()
        settings = json.loads(run("admin", "show", str(venue.journal), "--json"))
    assert output[1:] == ["nothing is set: there are no instruments, limits or sessions yet"]
    assert (settings["instruments"], settings["limits"], settings["sessions"]) == ([], [], [])


@pytest.mark.system
def test_an_expired_session_is_shown_on_request(tmp_path: Path):
    options = ("--segment-mib", "2", "--session-expiry", "1")
    with SupervisedNode(tmp_path / "journal", options=options) as venue:
        with Client(venue.client_config()) as client:
            session = client.session
        wait_for(lambda: read_settings(venue.journal, None, b"").sessions[0].over)
        lines = run("admin", "show", str(venue.journal), "--session", str(session)).splitlines()
    assert [line.split()[-1] for line in lines if line.split()[:1] == [str(session)]] == ["expired"]


def test_absent_kinds_of_settings_are_reported(written: Written):
    lines = [line.strip() for line in run("admin", "show", str(written.folder)).splitlines()]
    for sentence in (
        "no instrument has rules",
        "no phase is scheduled",
        "no limit is set, and no kill switch is engaged",
    ):
        assert sentence in lines


def test_bad_paths_raise_seriatim_errors(journal: Path, written: Written, tmp_path: Path):
    for path in (tmp_path / "nothing", tmp_path, Path(__file__)):
        with pytest.raises((NotAJournal, JournalError, OSError), match=re.escape(str(path))):
            read_settings(path, None, b"")
    (tmp_path / "text").write_text("no snapshot")
    with pytest.raises(SnapshotRefused, match="cannot be loaded"):
        read_settings(journal, tmp_path / "text", b"")
    write_snapshot(written.folder, tmp_path / "another")
    with pytest.raises(SnapshotRefused, match="another"):
        read_settings(journal, tmp_path / "another", b"")
    output = run("admin", "show", str(tmp_path / "nothing"), code=1)
    assert "there is no journal" in output
