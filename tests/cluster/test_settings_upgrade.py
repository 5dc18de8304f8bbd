"""A cluster of release 0.4.0 with differing files is upgraded while it trades, and nobody gains or loses access.

Each secret is derived from a word: the credential's name, with a suffix such as `-2` if that name has several.
"""

import json
import tomllib
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
import tomli_w

from seriatim.client import Client, administer, fetch_instruments
from seriatim.engine import EventKind, SetHalt
from seriatim.errors import CommandRejected, Disconnected, FixLogonRefused, LogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.traders.http import HttpTrader
from seriatim.tools.traders.retrying_http import RetryingHttpClient
from tests.bus.bus_help import order
from tests.cluster.hosts import Host, Hosts, request
from tests.cluster.steady_flow import SteadyFlow
from tests.command_line import output_of
from tests.gateways import deployment
from tests.previous_release import needs_previous, previous_hosts, previous_version
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(900), needs_previous]

Table = dict[str, Any]
Access = set[tuple[str, int, str]]
"""A word, a host and a right."""

ALL, TRADES = (1, 2, 3), "read trade"
USERS = "alice eve leaver gone turner turner-2 joiner parted hired"
KEYS = "solo scoped twin-1 twin-2 own spun spun-2 cut dropped added doomed fresh lapsed late"
CLIENTS = "OPEN FIRM PAIR-1 PAIR-2 SPUN SPUN-2 CUT ADDED GUEST LAPSED"
STRICT_HOST = 2
"""Its file has `listed-users-only`, so it refuses GUEST while it leads."""


def grants(words: str, rights: str, hosts: tuple[int, ...] = ALL) -> Access:
    return {(word, host, right) for word in words.split() for host in hosts for right in rights.split()}


BEFORE = (
    grants("alice eve turner-2 joiner parted FIRM SPUN-2 ADDED GUEST", "trade")
    | grants("alice", "administer")
    | grants("spun-2 added doomed", TRADES)
    | grants("solo scoped twin-1", TRADES, (1,))
    | grants("twin-2 lapsed", TRADES, (2,))
    | grants("own", TRADES, (3,))
    | grants("scoped", "read", (2,))
    | grants("scoped", "operate administer", (3,))
    | grants("OPEN PAIR-1", "trade", (1,))
    | grants("PAIR-2 LAPSED", "trade", (2,))
)


def name_of(word: str) -> str:
    return word.partition("-")[0]


def secret(word: str) -> str:
    return word.ljust(32, "x")


def users(words: str, roles: str = "trade") -> Table:
    return {word: {"key-file": f"{word}.key", "roles": roles.split()} for word in words.split()}


def keys(words: str, scope: str = "trade") -> Table:
    return {name_of(word): {"hash": hash_of(secret(word)), "scopes": [scope]} for word in words.split()}


def clients(words: str, **fields: str) -> Table:
    return {name_of(word): {"password": secret(word), **fields} for word in words.split()}


@contextmanager
def edited(host: Host, name: str = "venue.toml") -> Iterator[Table]:
    (file := host.folder / name).touch(0o600)
    yield (document := tomllib.loads(file.read_text()))
    file.write_text(tomli_w.dumps(document))


def write_secrets(folder: Path, words: str) -> None:
    for word in words.split():
        (file := folder / f"{word}.key").touch(0o600)
        file.write_text(secret(word))


def write_files(host: Host) -> None:
    own_keys, own_clients = {
        1: (keys("solo scoped twin-1"), clients("PAIR-1") | {"OPEN": {}}),
        2: (keys("twin-2 lapsed") | keys("scoped", "read"), clients("PAIR-2 LAPSED")),
        3: (keys("own") | keys("scoped", "administer"), {}),
    }[host.id]
    http = {"key": own_keys | keys("spun cut dropped doomed")}
    write_secrets(host.folder, USERS)
    with edited(host) as file:
        file["node"] = {"listed-users-only": host.id == STRICT_HOST}
        file["user"] = users("alice eve", "trade administer") | users("leaver gone turner parted")
        file["fix"] = {"client": own_clients | clients("FIRM SPUN CUT") | clients("GUEST", user="stranger")}
        file["instrument"] = {symbol: {"tick-size": 0.01, "lot-size": 1} for symbol in ("OAK", "ELM", "ASH")}
        if host.id == 3:
            with edited(host, "http.toml") as own:
                own.update(http, venue={"cluster": "cluster.toml", "key-file": "operator.key"})
        else:
            file["http"] = http


def user_rights(host: Host, word: str) -> Iterator[str]:
    config = host.client_config(user=name_of(word), key=secret(word).encode())
    with suppress(LogonRefused), Client(config) as client:
        if EventKind.ACCEPTED in client.call(order(client.next_number))["kind"]:
            yield "trade"
        with suppress(CommandRejected):
            administer(client, SetHalt(1, on=False))
            yield "administer"


def key_rights(host: Host, word: str) -> Iterator[str]:
    gateway = "127.0.0.1", host.ports["http"]
    client = RetryingHttpClient([gateway], secret(word), timeout_s=TIMEOUT_S, retry_for_s=TIMEOUT_S)
    yield from {*client.request("GET", "/key").body.get("scopes", ())} - {"trade"}
    body = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": "50"}
    if client.request("POST", "/orders", body, uuid.uuid4().hex).status in (200, 201):
        yield "trade"


def client_rights(host: Host, word: str) -> Iterator[str]:
    logon = {"sender": name_of(word), "target": "SERIATIM", "password": "" if word == "OPEN" else secret(word)}
    firm = FixClient("127.0.0.1", host.ports["fix"], reset=True, timeout_s=TIMEOUT_S, **logon)
    with suppress(FixLogonRefused, Disconnected), firm:
        if deployment.request(firm, "D", deployment.order(uuid.uuid4().hex, 1, 1, "50"))[150] == "0":
            yield "trade"


class Upgrade:
    """The hosts, and the access and tick sizes that the operator has asked for."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts, self.access, self.strict_leaders = hosts, set(BEFORE), {STRICT_HOST}
        self.ticks = {"OAK": Decimal("0.01"), "ELM": Decimal("0.05"), "ASH": Decimal("0.01")}
        with previous_hosts():
            for add in hosts.create, hosts.join, hosts.join:
                write_files(host := add(start=False))
                host.start()
            hosts.await_voters(3)
            self.first, self.second, self.third = hosts.all
            self._let_files_drift()

    def _let_files_drift(self) -> None:
        with edited(self.first) as file:
            del file["user"]["gone"], file["http"]["key"]["dropped"]
            file["instrument"]["ELM"]["tick-size"] = 0.05
        for line in (
            "reload",
            "user add joiner joiner.key --role trade",
            "user rotate turner turner-2.key",
            "user change eve --role trade",
            "user remove leaver",
            "api-key add added added.key --scope trade",
            "api-key rotate spun spun-2.key",
            "api-key remove cut",
            "fix-client add ADDED ADDED.key",
            "fix-client rotate SPUN SPUN-2.key",
            "fix-client remove CUT",
        ):
            self.first.run("admin", *line.split())

    def check(self, leader: int) -> None:
        """Try every credential at every host, under this leader."""
        if self.hosts.await_voters(3)["leader"] != leader:
            output_of("cluster", "transfer", self.first.file, "--to", leader, "--timeout", TIMEOUT_S)
        found = Access()
        for host in self.hosts.all:
            wait_for(lambda host=host: request(host.ports["http"], "/ready")[0] == 200)
            wait_for(lambda host=host: list(client_rights(host, "FIRM")))
            for words, probe in (USERS, user_rights), (KEYS, key_rights), (CLIENTS, client_rights):
                found |= {(word, host.id, right) for word in words.split() for right in probe(host, word)}
        expected = self.access - grants("GUEST" if leader in self.strict_leaders else "", "trade")
        assert found == expected, f"gained {sorted(found - expected)}, lost {sorted(expected - found)}"
        assert {each.symbol: each.tick_size for each in fetch_instruments(self.first.client_config())} == self.ticks

    def restart(self, host: Host, *, rolls_back: bool = False) -> None:
        if host.is_running:
            host.stop()
        with previous_hosts() if rolls_back else nullcontext():
            host.start()

    def revoke(self, words: str) -> None:
        self.access = {each for each in self.access if each[0] not in words.split()}

    def change_by_command(self) -> None:
        """Each release sends one."""
        self.first.run("admin", "api-key", "remove", "doomed")
        with previous_hosts():
            self.second.run("admin", "api-key", "add", "fresh", "fresh.key", "--scope", "trade")
        self.revoke("doomed")
        self.access |= grants("fresh", TRADES)

    def edit_and_upgrade_second(self) -> None:
        self.second.stop()
        with edited(self.second) as file:
            del file["user"]["parted"], file["http"]["key"]["lapsed"], file["fix"]["client"]["LAPSED"]
            file["user"] |= users("hired")
            file["http"]["key"] |= keys("late")
            file["instrument"]["ASH"]["tick-size"] = 0.1
        self.restart(self.second)
        self.revoke("parted lapsed LAPSED")
        self.access |= grants("hired", "trade") | grants("late", TRADES, (2,))
        self.ticks["ASH"] = Decimal("0.1")

    def edit_second_again(self) -> None:
        """These fields have revisions from before the rollback."""
        with edited(self.second) as file:
            file["user"] |= users("hired", "trade administer")
            file["instrument"]["ASH"]["tick-size"] = 0.5
        self.second.run("admin", "reload")
        self.access |= grants("hired", "administer")
        self.ticks["ASH"] = Decimal("0.5")

    def check_differences(self) -> None:
        def diff(host: Host, file: str = "venue.toml") -> dict[str, str]:
            result = json.loads(host.run("admin", "settings", "diff", host.folder / file, "--json"))
            return {each["name"]: each["state"] for each in result["differences"]}

        first, second = diff(self.first), diff(self.second)
        assert {first[name] for name in ("api-key/solo", "api-key/twin", "fix-client/PAIR")} == {"local"}
        assert {first[name] for name in ("user/joiner", "api-key/added", "fix-client/ADDED")} == {"unlisted"}
        stale = "user/eve", "user/leaver", "user/gone", "api-key/dropped", "fix-client/CUT", "instrument/ELM"
        assert {second[name] for name in stale} == {"differs"}
        assert second["option/listed-users-only"] == diff(self.third, "http.toml")["api-key/own"] == "local"
        status = " ".join(output_of("cluster", "status", self.first.file).split())
        assert status.count("user eve: differs") == 3
        assert "api-key solo: local" in status
        assert not any(f": {state}:" in status for state in ("invalid", "conflict", "pending"))

    def widen(self) -> None:
        """Apply the first host's file, without its stale tables."""
        with edited(self.first) as file:
            del file["user"]["leaver"], file["user"]["parted"], file["instrument"]["ASH"]
            file["user"] |= users("eve") | {"turner": users("turner-2")["turner-2"]}
            file["http"]["key"] = keys("solo scoped twin-1 spun-2")
            file["fix"]["client"] |= clients("SPUN-2")
            del file["fix"]["client"]["CUT"]
        self.first.run("admin", "settings", "apply", self.first.folder / "venue.toml")
        self.revoke("scoped twin-2 PAIR-2")
        self.access |= grants("solo scoped twin-1", TRADES) | grants("PAIR-1", "trade")
        self.strict_leaders.clear()


def test_an_upgrade_with_differing_files_changes_nobodys_access(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    if previous_version() != (0, 4):
        pytest.skip("the previous release is not 0.4.0")
    monkeypatch.chdir(tmp_path)
    write_secrets(tmp_path, f"{USERS} {KEYS} {CLIENTS}")
    with Hosts(tmp_path) as hosts:
        upgrade = Upgrade(hosts)
        steps = (
            ("release 0.4.0, with a lenient leader", lambda: None, 1),
            ("and with a strict one", lambda: None, 2),
            ("one new follower", lambda: upgrade.restart(upgrade.first), 2),
            ("a revocation and a new key", upgrade.change_by_command, 1),
            ("an edit while a host is down", upgrade.edit_and_upgrade_second, 2),
            ("a rollback", lambda: upgrade.restart(upgrade.second, rolls_back=True), 3),
            ("a roll-forward", lambda: upgrade.restart(upgrade.second), 3),
            ("the host with an http.toml", lambda: upgrade.restart(upgrade.third), 3),
            ("an edit and a reload of all", upgrade.edit_second_again, 2),
            ("the reports", upgrade.check_differences, 1),
            ("apply", upgrade.widen, 2),
        )
        gateways = [("127.0.0.1", host.ports["http"]) for host in hosts.all]
        trader = HttpTrader(RetryingHttpClient(gateways, hosts.api_key, timeout_s=TIMEOUT_S, retry_for_s=TIMEOUT_S))
        with SteadyFlow(trader, pause_s=0.2) as flow:
            for name, step, leader in steps:
                print(name)
                step()
                upgrade.check(leader)
                flow.await_new_order()
        assert sorted(trader.live_orders().values()) == flow.sent
