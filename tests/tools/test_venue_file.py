"""The venue file: its reader, and reloads in a running venue."""

import json
import re
import signal
from datetime import date, time
from decimal import Decimal
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from seriatim import Client, administer
from seriatim._transport.control import local_processes
from seriatim.auth.keys import write_key
from seriatim.client import fetch_instruments
from seriatim.engine import AssignCalendar, Instrument, TradingPhase
from seriatim.engine.calendars import HOLIDAY
from seriatim.errors import CommandRejected, ConfigError, LogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of, new_secret
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.file import VenueFile, read_venue_file
from seriatim.venue.settings_files import SettingsFiles, create_keys, settings_files
from tests.command_line import output_of
from tests.gateways.http_venue import KEYS, HttpClient
from tests.root.page_reader import blocks, pages
from tests.venue import Up
from tests.waiting import wait_for

EXAMPLE = next(blocks(pages()["operations/venue-file"].read_text())).text
HOLIDAYS = "holidays = [2030-12-25, 2030-12-26]"
HALF_DAY = 'half-day-hours = { "9:00" = "continuous", "12:00" = "closed" }\nhalf-days = '
BOUND_S = 120


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    write_key(tmp_path / "alice.key")
    return tmp_path


def read(folder: Path, text: str, encoding: str = "utf-8") -> tuple[VenueFile, SettingsFiles]:
    (folder / "venue.toml").write_text(text, encoding)
    venue = read_venue_file(folder, command_named)
    create_keys(folder, venue, None)
    return venue, settings_files(folder, venue, None, "driver")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_windows_encodings_and_quoted_values_give_the_same_settings(folder: Path, encoding: str):
    quoted = re.sub(r"2030-12-2\d|0\.0+1\b(?!:)", r'"\g<0>"', EXAMPLE)
    assert read(folder, quoted.replace("\n", "\r\n"), encoding) == read(folder, EXAMPLE)


def test_tables_become_options_and_calendars(folder: Path):
    text = EXAMPLE.replace("segment-mib = 16", 'low-latency = true\nlisted-users-only = false\ningress = "aeron:udp"')
    text = text.replace(HOLIDAYS, f'{HOLIDAYS}\n{HALF_DAY}2030-12-24\nother-hours.sun = {{ "22:00" = "pre-open" }}')
    venue, files = read(folder, text + '[sink.parquet]\nto = "tables"\n[grpc]\n')
    assert venue.options == {"node": ("--ingress=aeron:ipc", "--ingress=aeron:udp", "--low-latency")}
    assert venue.sinks == {"parquet": ("parquet", f"--to={folder}/tables")}
    assert files.generated.keys() == {"users", "http", "fix", "grpc"}
    [calendar] = venue.listing.calendars
    half_day = {time(9): TradingPhase.CONTINUOUS, time(12): TradingPhase.CLOSED}
    assert calendar.dates == {date(2030, 12, 24): half_day, date(2030, 12, 25): HOLIDAY, date(2030, 12, 26): HOLIDAY}
    assert sorted(calendar.weekdays) == [1, 2, 3, 4, 5, 7]


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        pytest.param(EXAMPLE, "", "it has no settings", id="empty"),
        ("[node]", "[nod]", "the file has 'nod'"),
        ("keep-days = 30", "nodes = 2", "nodes: '2' is not one of"),
        ("segment-mib = 16", "segment-mib = 0", "[node]: segment-mib: 0 is not in the range"),
        ("segment-mib = 16", 'low-latency = "no"', "low-latency must be true or false"),
        ("segment-mib = 16", 'aeron-dir = "x"', "[node] has 'aeron-dir'"),
        ("[node]", "[sink.db]\n[node]", "[sink.db] needs a kind"),
        ("[node]", "[sink.redis]\n[node]", "[sink.redis] lacks to"),
        ("[user.alice]", "[[user]]", "written as [user.NAME]"),
        ("alice.key", "operator.key", "in [user]: user 'alice' has the same key as the venue"),
        ("listen", "lisen", "in [http]: the table has 'lisen'"),
        ("[node]", '[fix.tls]\ncertificate = "no.pem"\nkey = "no.key"\n[node]', "no.pem cannot be read"),
        ("instrument.OAK", "instrument.BRK.B", '[instrument."BRK.B"]'),
        ("0.01", '"0,01"', "'0,01' is not a valid number"),
        ("lot-size = 1\n", "", "[instrument.OAK] lacks lot-size"),
        ('"equities"', '"bonds"', "no table [calendar.bonds]"),
        ("Europe/London", "London", "such as UTC or Europe/London"),
        ('"16:30"', '"4:30 PM"', "is not a time of day"),
        ('"16:30"', '"8:00"', "twice"),
        ('"continuous"', '"open"', "'open' is not a phase"),
        ("2030-12-25", '"01/02/2030"', "01/02/2030 is not a date"),
        (HOLIDAYS, "half-days = [2030-12-24]", "half-day-hours must have"),
        (HOLIDAYS, f"{HOLIDAYS}\n{HALF_DAY}2030-12-25", "already a holiday"),
        (HOLIDAYS, f"{HALF_DAY}2030-12-28", "is a Saturday"),
    ],
)
def test_a_mistake_is_refused_with_the_file_and_the_cause(folder: Path, old: str, new: str, cause: str):
    with pytest.raises(ConfigError, match=rf"^{folder}/venue.toml: .*{re.escape(cause)}"):
        read(folder, EXAMPLE.replace(old, new))
    assert not list(folder.glob(".venue*"))


def test_an_option_is_a_key_under_its_name_and_under_its_alias(folder: Path):
    text = '[node]\n{} = 5\n[sink.parquet]\nto = "tables"\n{} = true\n'
    venue, _ = read(folder, text.format("preallocate-orders", "rollback"))
    assert venue.options["node"] == ("--preallocate-orders=5",)
    assert "--rollback" in venue.sinks["parquet"]
    assert read(folder, text.format("room-orders", "take-back"))[0] == venue
    with pytest.raises(ConfigError, match=r"preallocate-orders .* room-orders"):
        read(folder, "[node]\npreallocate-orders = 5\nroom-orders = 6\n")
    for supplied in ("external-driver", "outside-driver"):
        with pytest.raises(ConfigError, match=supplied):
            read(folder, f"[node]\n{supplied} = true\n")


def test_settings_that_would_be_ignored_are_refused(folder: Path):
    (folder / "venue.toml.txt").touch()
    with pytest.raises(ConfigError, match="rename it"):
        read_venue_file(folder, command_named)
    (folder / "fix.toml").touch()
    with pytest.raises(ConfigError, match=r"both .*fix\.toml and \[fix\]"):
        read(folder, EXAMPLE)


@pytest.mark.parametrize("first_step", ["rotated", "renamed"])
def test_the_first_key_does_not_return_after_it_is_rotated_and_renamed(folder: Path, first_step: str):
    def keys(tables: str) -> dict[str, str]:
        (files := read(folder, f"keep-days = 30\n{tables}")[1]).write()
        return {key.name: key.hash for key in files.configs["http"].keys}

    old, new = keys("")["first"], hash_of("new")
    for name, key_hash in (("first", new) if first_step == "rotated" else ("bot", old), ("bot", new), ("bot", new)):
        assert keys(f'[http.key.{name}]\nhash = "{key_hash}"') == {name: key_hash}


def test_a_misspelt_user_is_reported(folder: Path):
    with capture_logs() as logs:
        read(folder, EXAMPLE)
        read(folder, EXAMPLE.replace('"alice"', '"Alice"'))
    assert [entry["user"] for entry in logs] == ["Alice"]


@pytest.mark.system
@pytest.mark.timeout(600)
def test_a_running_venue_applies_routine_changes_and_refuses_a_bad_file_as_a_whole(folder: Path):
    pytest.importorskip("pyarrow")
    file = folder / "venue.toml"
    file.write_text(text := EXAMPLE.replace("[http]", '[user.bob]\nkey-file = "bob.key"\nroles = ["trade"]\n[http]'))
    for name in ("bob", "carol"):
        write_key(folder / f"{name}.key")
    KEYS["added"] = new_secret()
    changed = text.replace("bob", "carol").replace("0.01", "0.05").replace('"continuous"', '"closed"')
    changed += f'[http.key.added]\nhash = "{hash_of(KEYS["added"])}"\n[fix.client.NEW]\n[sink.parquet]\nto = "out"\n'

    def order_status(client: FixClient, symbol: str, cl_ord_id: str) -> str:
        client.send("D", {11: cl_ord_id, 55: symbol, 54: 2, 38: 1, 40: 2, 44: "50.5", 60: "20261224-10:00:00"})
        return client.receive(BOUND_S)[39]

    with (
        Up(folder) as venue,
        FixClient(
            "127.0.0.1", venue.ports["fix"], sender="DESK", target="SERIATIM", timeout_s=BOUND_S, heartbeat_s=600
        ) as desk,
        Client(venue.client_config("bob")) as bob,
    ):
        KEYS["first"], web = venue.locations["key"], HttpClient(venue.ports["http"])
        [control] = [each for each in local_processes() if each.pid == venue.process.pid]
        for old, new, cause in (("8080", "8081", "listen needs a restart"), ("= 16", "= 32", r"\[node\] needs a")):
            file.write_text(changed.replace(old, new))
            with pytest.raises(ConfigError, match=cause):
                control.request("reload", BOUND_S)
        assert [web.request("GET", "/orders", who=who).status for who in ("first", "added")] == [200, 401]
        with pytest.raises(CommandRejected, match=r"not allowed|role"):
            administer(bob, AssignCalendar(1))
        bob.close()
        file.write_text(re.sub(r"\[fix.client.*\n(user.*)?", "", changed))
        with pytest.raises(ConfigError, match=r"\[fix\]: without any"):
            control.request("reload", BOUND_S)
        assert web.request("GET", "/orders", who="added").status == 401
        assert fetch_instruments(venue.client_config("bob"))["OAK"].id == 1

        file.write_text(changed)
        (folder / "http.key").unlink()
        venue.process.send_signal(signal.SIGHUP)
        wait_for((folder / "out").exists)  # sinks start last
        assert [web.request("GET", "/orders", who=who).status for who in ("first", "added")] == [401, 200]
        amended = Instrument(3, "OAK", Decimal("0.05"), Decimal(1))
        wait_for(lambda: fetch_instruments(venue.client_config("carol"))["OAK"] == amended)
        with pytest.raises(LogonRefused):
            Client(venue.client_config("bob")).connect()
        with FixClient("127.0.0.1", venue.ports["fix"], sender="NEW", target="SERIATIM", timeout_s=BOUND_S) as added:
            assert order_status(added, "BTC/USD", "1") == order_status(desk, "BTC/USD", "1") == "0"
    shown = json.loads(output_of("admin", "show", folder / "journal", "--json"))
    [calendar] = shown["calendars"]
    assert (calendar["instruments"], calendar["hours"]["mon"]["08:00:00"]) == ([3], "CLOSED")
    assert shown["instruments"][-1]["phase"] == "CLOSED"
