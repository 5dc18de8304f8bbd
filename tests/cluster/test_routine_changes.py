"""Each routine change is made on three members while bus, FIX and HTTP clients trade.

The journal shows that no client logs on again, and that each order is accepted once and stays live.
"""

import json
import signal
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import ClientConnection, connect

from seriatim import Client, ClientConfig
from seriatim.auth.keys import read_key
from seriatim.engine import EventKind
from seriatim.errors import Disconnected, LogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.schemas import Side
from seriatim.tools.traders.base import Trader
from seriatim.tools.traders.fix import FixTrader
from seriatim.tools.traders.python import PythonTrader
from tests.bus.bus_help import order, popen
from tests.cluster.cluster_help import check_journals_agree, journal_events, logons
from tests.cluster.gateway_venue import VENUE
from tests.cluster.steady_flow import SteadyFlow, http_trader
from tests.command_line import output_of, run_main
from tests.gateways.http_venue import KEYS, HttpClient, write_http_config
from tests.venue import Venue
from tests.venue.processes import list_users
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

PAUSE_S = 0.05
TLS = '[tls]\ncertificate = "server.pem"\nkey = "server.key"\nauthorities = "firms.pem"\n'


def create_certificate(name: str) -> None:
    """Create a self-signed certificate and its key."""
    line = f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout {name}.key -out {name}.pem"
    options = f"-subj /CN={name} -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE"
    subprocess.run(["openssl", *line.split(), *options.split()], check=True, capture_output=True)


def trust(*firms: str) -> None:
    Path("firms.pem").write_text("".join(Path(f"{firm}.pem").read_text() for firm in firms))


def tls(firm: str = "firm") -> ssl.SSLContext:
    """A firm's TLS context, which trusts only the server's current certificate."""
    context = ssl.create_default_context(cafile="server.pem")
    context.load_cert_chain(f"{firm}.pem", f"{firm}.key")
    return context


class BusyVenue(Venue):
    """Three members with their own users files, a recorder, and two gateways with mutual TLS."""

    def __init__(self, folder: Path) -> None:
        timeouts = {"election_timeout_ms": 10_000, "stall_timeout_ms": 60_000}  # a new leader would mean new logons
        gateways = {kind: ("--config", f"{kind}.toml") for kind in ("http", "fix")}
        recorder = "--users", "machine-1/users.toml", "--log-file", "recorder.log"
        super().__init__(folder, members=3, recorder=recorder, one_recorder=True, **timeouts, **gateways)
        for member in self.cluster.members:
            (machine := Path(f"machine-{member.id}")).mkdir()
            member.command += ["--users", str(list_users(machine, {}))]
        self.channel = self.cluster.config.member(1).recorder
        for name in ("server", "renewed", "firm", "guest", "guest-2"):
            create_certificate(name)
        trust("firm")
        head = f'outage-timeout-s = 600\n{VENUE}recorder = "{self.channel}"\n{TLS}'
        write_http_config(folder, head)
        Path("fix.toml").write_text(f'messages = "fix.log"\n{head}[client.STEADY]\n[client.GUEST]\n')
        self.tls = tls()
        self.tls.load_verify_locations("renewed.pem")
        self.web = HttpClient(self.http.port, tls=self.tls, timeout_s=TIMEOUT_S)

    def admin(self, line: str, *options: object) -> None:
        output_of("admin", *line.split(), "--cluster", self.cluster.file, *options)

    def operate(self, line: str) -> None:
        """Run an `admin` command that goes through the log."""
        self.admin(line, "--key-file", self.key_file, "--aeron-dir", self.aeron_dir, "--timeout", TIMEOUT_S)

    def config(self, user: str, key_file: str) -> ClientConfig:
        return self.client_config(user, key_file=key_file, recorder=self.channel)

    @contextmanager
    def stream(self, key: str, firm: str = "firm") -> Iterator[ClientConnection]:
        url, headers = f"wss://127.0.0.1:{self.http.port}/stream", {"Authorization": f"Bearer {key}"}
        options = {"proxy": None, "open_timeout": TIMEOUT_S, "ping_interval": None, "max_queue": None}
        with connect(url, ssl=tls(firm), additional_headers=headers, **options) as stream:
            stream.recv(TIMEOUT_S)
            yield stream

    def wait_tradable(self, symbol: str, price: str, quantity: int = 10, *, expected: bool = True) -> None:
        def is_as_expected() -> bool:
            status = self.web.order("sell", quantity, price, who="bob", instrument=symbol).status
            return status == 201 if expected else 400 <= status < 500

        wait_for(is_as_expected)


def wait_written(file: str, text: str) -> None:
    wait_for(lambda: Path(file).exists() and text in Path(file).read_text())


@contextmanager
def expect_logon_revoked(venue: BusyVenue, user: str, key_file: str) -> Iterator[None]:
    with Client(venue.config(user, key_file)) as client:
        yield
        with pytest.raises(LogonRefused):
            wait_for(lambda: client.poll() is None)  # polls until it raises


@contextmanager
def expect_stream_revoked(venue: BusyVenue, key: str, firm: str = "firm") -> Iterator[None]:
    with venue.stream(key, firm) as stream:
        yield
        with pytest.raises(ConnectionClosed):
            stream.recv(TIMEOUT_S)


@contextmanager
def expect_fix_revoked(venue: BusyVenue, sender: str, password: str = "", firm: str = "firm") -> Iterator[None]:
    options = {"password": password, "tls": tls(firm), "timeout_s": TIMEOUT_S, "heartbeat_s": 600}
    with FixClient("127.0.0.1", venue.fix.port, sender=sender, target="SERIATIM", **options) as client:
        yield
        with pytest.raises(Disconnected):
            client.receive(TIMEOUT_S)
        with pytest.raises(Disconnected):
            client.log_on()


def change_user(venue: BusyVenue) -> None:
    venue.admin("user add desk desk.key")
    for file, change in (("desk.key", "rotate desk desk-2.key"), ("desk-2.key", "remove desk")):
        with expect_logon_revoked(venue, "desk", file):
            venue.admin(f"user {change}")


def change_operator_key(venue: BusyVenue) -> None:
    venue.admin("operator-key rotate venue-2.key --keep-old")
    with expect_logon_revoked(venue, "", f"{venue.cluster.key_file}.retiring"):
        venue.admin("operator-key revoke-old")
    venue.cluster.key = read_key("venue-2.key")


def change_api_key(venue: BusyVenue) -> None:
    venue.admin("api-key add bot bot.key")
    for file, change in (("bot.key", "rotate bot bot-2.key"), ("bot-2.key", "remove bot")):
        with expect_stream_revoked(venue, key := read_key(file).decode()):
            venue.admin(f"api-key {change}")
        assert venue.web.request("GET", "/orders", headers={"Authorization": f"Bearer {key}"}).status == 401


def change_fix_client(venue: BusyVenue) -> None:
    venue.admin("fix-client add ACME acme.key")
    for file, change in (("acme.key", "rotate ACME acme-2.key"), ("acme-2.key", "remove ACME")):
        with expect_fix_revoked(venue, "ACME", read_key(file).decode()):
            venue.admin(f"fix-client {change}")


def change_certificates(venue: BusyVenue) -> None:
    for suffix in ("pem", "key"):
        Path(f"renewed.{suffix}").replace(f"server.{suffix}")
    trust("firm", "guest")
    venue.admin("reload")
    for firm, successors in (("guest", ["guest-2"]), ("guest-2", [])):
        with expect_fix_revoked(venue, "GUEST", firm=firm), expect_stream_revoked(venue, KEYS["bob"], firm):
            trust("firm", *successors)
            venue.admin("reload")


def refuse_bad_files(venue: BusyVenue) -> None:
    texts = {file: file.read_text() for pattern in ("*.toml", "machine-*/*.toml") for file in Path().glob(pattern)}
    for file in texts:
        file.write_text("[unfinished")
    result = run_main("admin", "reload", "--cluster", venue.cluster.file, "--json")
    refusing = {each["subject"] for each in json.loads(result.stdout)["outcomes"] if "not valid TOML" in each["reason"]}
    assert (result.returncode, len(refusing)) == (1, 6)  # all processes
    with Client(venue.config("steady", "steady.key")), venue.stream(KEYS["bob"]):
        for file, text in texts.items():
            file.write_text(text)


def rotate_logs(venue: BusyVenue) -> None:
    for file in ("recorder.log", "fix.log"):
        Path(file).rename(f"{file}.1")
    for process in (*venue.cluster.members, venue.recorder, venue.http, venue.fix):
        popen(process).send_signal(signal.SIGHUP)
    wait_written("recorder.log", "settings reloaded")
    wait_written("fix.log", "STEADY")


def change_instruments(venue: BusyVenue) -> None:
    Path("listing.csv").write_text("Symbol;Tick size;Lot size\r\nFIR;0,01;1\r\nELM;0,5;1\r\n", "utf-8-sig")
    venue.operate("instrument import listing.csv")
    venue.wait_tradable("FIR", "1.01", 1)
    venue.operate("instrument amend FIR --tick-size 0.005 --lot-size 10")
    venue.wait_tradable("FIR", "1.005")
    venue.wait_tradable("FIR", "1.005", 1, expected=False)
    venue.operate("instrument rename FIR FIRS")
    venue.wait_tradable("FIRS", "1.005")
    venue.operate("instrument delist FIRS --yes")
    venue.wait_tradable("FIRS", "1.005", expected=False)


def change_calendar(venue: BusyVenue) -> None:
    today = datetime.now(UTC).date()
    table = f'timezone = "UTC"\nhours = {{ "00:00" = "continuous" }}\nholidays = [{today}, {today + timedelta(1)}]\n'
    Path("calendars.toml").write_text(f"[calendar.trees]\n{table}")
    venue.operate("calendar set calendars.toml")
    venue.wait_tradable("ELM", "1.5")
    venue.operate("calendar assign trees ELM")
    venue.wait_tradable("ELM", "1.5", expected=False)


CHANGES = (
    *(change_user, change_operator_key, change_api_key, change_fix_client, change_certificates),
    *(refuse_bad_files, rotate_logs, change_instruments, change_calendar),
)


def trade_during_changes(venue: BusyVenue, traders: list[Trader]) -> list[int]:
    """Return the quantities of the orders sent."""
    with ExitStack() as stack:
        flows = [stack.enter_context(SteadyFlow(trader, PAUSE_S)) for trader in traders]
        for change in CHANGES:
            for orders in flows:
                orders.await_new_order()
            change(venue)
    return [quantity for orders in flows for quantity in orders.sent]


@pytest.mark.timeout(900)
def test_no_change_disconnects_another_client_or_loses_an_order(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    with BusyVenue(tmp_path) as venue:
        wait_for(lambda: venue.web.request("GET", "/ready").status == 200)
        venue.admin("user add steady steady.key")
        config, fix = venue.config("steady", "steady.key"), FixTrader(venue.fix.port, sender="STEADY", tls=venue.tls)
        traders = [PythonTrader(lambda: config), fix, http_trader(venue.http.port, venue.tls)]
        with venue.stream(KEYS["alice"]) as stream:
            sent = trade_during_changes(venue, traders)
            assert stream.ping().wait(TIMEOUT_S)
        with Client(config) as client:
            last_seq = int(client.call(order(1, Side.SELL, 10**6))["seq"][0])
        events = journal_events(venue.cluster, 1, last_seq)
        check_journals_agree(venue.cluster, last_seq)
    accepted = events[(events["kind"] == EventKind.ACCEPTED) & (events["side"] == Side.BUY)]
    assert sorted(accepted["quantity"].tolist()) == sorted(sent)
    assert not np.isin(events[events["kind"] == EventKind.CANCELLED]["order_id"], accepted["order_id"]).any()
    sessions = set(accepted["session"].tolist())
    assert len(logons(venue.cluster.members[0].journal, sessions)) == len(sessions) == len(traders)
