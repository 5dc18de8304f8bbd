"""`seriatim admin settings` and the commands for credentials, on a single node and on a host."""

import json
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim import Client, administer
from seriatim._reload.apply import reload_processes
from seriatim.cluster.settings.store import SettingsStore
from seriatim.engine import SetHalt
from seriatim.errors import Disconnected, FixLogonRefused, LogonRefused, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from seriatim.metrics.counters import counts
from seriatim.venue.settings import halts
from seriatim.venue.settings_files import venue_table
from tests.cluster.hosts import Host, Hosts, request
from tests.command_line import output_of, run_main, run_process
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

OAK = "[instrument.OAK]\ntick-size = 0.01\nlot-size = 1\n"
NAMES = "ann", "bob", "bot", "new", "FIRM", "other"
LATE_COMMIT = """
import os, time
from seriatim.__main__ import main
from seriatim.venue.settings.sync import FileSync

def start_late(self, start=FileSync.start_access):
    for _ in range(1_200):
        time.sleep(0 if os.path.exists("commit") else 0.1)
    start(self)

FileSync.start_access = start_late
main()
"""


def secret(name: str) -> str:
    return f"the-long-secret-of-{name}"


def user(name: str, *roles: str) -> str:
    return f'[user.{name}]\nkey-file = "../{name}.key"\nroles = {json.dumps(["trade", *roles])}\n'


def key(name: str, scope: str = "trade") -> str:
    return f'[http.key.{name}]\nhash = "{hash_of(secret(name))}"\nscopes = ["{scope}"]\n'


def client(name: str) -> str:
    return f'[fix.client.{name}]\npassword = "{secret(name)}"\n'


class Operator:
    """Works on one machine, and never names its cluster."""

    def __init__(self, host: Host) -> None:
        self.host, self.file = host, host.folder / "venue.toml"
        host.folder.mkdir(exist_ok=True)

    def run(self, line: str, code: int = 0) -> str:
        with patch.dict("os.environ", AERON_DIR=self.host.aeron_dir):
            result = run_main(*line.split())
        text = " ".join((result.stdout + result.stderr).split())
        assert result.returncode == code or line.startswith("doctor"), text
        forms = (form for it in map(secret, NAMES) for form in (it, it.encode().hex(), hash_of(it)))
        assert not any(form in text for form in forms)
        return text

    def start(self, text: str) -> None:
        self.file.write_text(text)
        self.host.start()

    def reload(self, text: str, code: int = 0) -> str:
        self.file.write_text(text)
        return self.run("admin reload", code)

    def shown(self) -> dict[str, dict]:
        return {row["name"]: row for row in json.loads(self.run("admin settings show --json"))["entries"]}

    def metric(self) -> dict[str, int]:
        found = (each for each in counts(self.host.aeron_dir) if each.name == "differences" and each.value)
        return {each.labels["state"]: each.value for each in found}

    def logs_on(self, name: str, word: str = "") -> bool:
        try:
            with Client(self.host.client_config(name, key=secret(word or name).encode())):
                return True
        except LogonRefused:
            return False

    def order(self, word: str) -> int:
        body = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": "5"}
        return request(self.host.ports["http"], "/orders", secret(word), body)[0]

    def admits(self, name: str) -> bool:
        options = {"sender": name, "target": "SERIATIM", "password": secret(name), "timeout_s": TIMEOUT_S}
        try:
            with FixClient("127.0.0.1", self.host.ports["fix"], reset=True, **options):
                return True
        except (FixLogonRefused, Disconnected):
            return False


@pytest.fixture
def hosts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Hosts]:
    monkeypatch.chdir(tmp_path)
    for name in NAMES:
        Path(f"{name}.key").touch(0o600)
        Path(f"{name}.key").write_text(secret(name))
    with Hosts(tmp_path) as hosts:
        yield hosts


@pytest.mark.parametrize("is_host", [False, True])
def test_a_conflict_is_reported_everywhere_until_apply_decides(hosts: Hosts, is_host: bool):
    venue = Operator(hosts.create(start=False) if is_host else hosts.add())
    venue.start(OAK + user("ann") + user("bob") + key("bot") + client("FIRM"))
    assert "agree" in venue.run(f"admin settings diff {venue.file} --exit-code")
    venue.run("admin user change ann --role observe")
    edited = OAK + user("ann", "administer") + key("bot", "read") + client("FIRM")
    assert "user ann: a command has changed it" in venue.reload(edited, 1)
    assert (venue.logs_on("bob"), venue.order("bot")) == (False, 403)
    ann = venue.shown()["ann"]
    assert (ann["settings"], ann["revision"], ann["author"]) == ({"roles": ["observe"]}, 2, "a command")

    venue.run(f"admin instrument amend OAK --tick-size 0.5 --key-file {venue.host.folder}/operator.key")
    for line in ("doctor", *["cluster status"] * is_host):
        report = wait_for(lambda it=line: "OAK: differs" in (text := venue.run(f"{it} {venue.host.folder}")) and text)
        assert "user ann: conflict" in report
    assert "0.01 in the file, and 0.5 in the log" in venue.run(f"admin settings diff {venue.file} --exit-code", 3)
    wait_for(lambda: venue.metric() == {"conflict": 1, "differs": 1})

    for applied in (["user/ann", "instrument/OAK"], []):
        result = json.loads(venue.run(f"admin settings apply {venue.file} --json"))
        assert result == {"applied": applied, "removed": [], "differences": []}
    wait_for(lambda: venue.metric() == {})
    venue.file.write_text(edited.replace("0.01", "7").replace(client("FIRM"), ""))
    venue.run("admin user rotate ann other.key")
    wait_for(lambda: venue.metric() == {"differs": 2})
    venue.reload(edited.replace("0.01", "0.1").replace("administer", "publish"))
    venue.run(f"admin user disable ann --key-file {venue.host.folder}/operator.key")
    shown = venue.run("admin settings show")
    assert all(text in shown for text in ("tick-size: 0.1 ", "roles: trade,publish disabled: true"))


def test_a_refused_file_changes_nothing_and_a_new_credential_means_the_same_on_every_host(hosts: Hosts):
    first = Operator(hosts.create(start=False))
    first.start(text := OAK + user("ann") + "[asset.USD]\ndecimals = 2\n")
    second, before = Operator(hosts.join()), first.shown()
    more = key("bot") + client("FIRM") + "[node]\nlisted-users-only = true\n[fix.client.other]\n"
    assert "asset USD" in first.reload(text.replace("= 2", "= 3").replace("ann", "bob") + more, 1)
    assert "asset USD" in second.run(f"admin settings apply {first.file}", 1)
    assert second.shown() == before

    first.reload(text + more)
    assert (second.order("bot"), second.admits("FIRM"), second.admits("other")) == (201, True, False)
    shown = second.shown()
    assert (shown["other"]["only_at"], shown["listed-users-only"]["settings"]) == (
        "member 1",
        {"listed-users-only": True},
    )
    first.reload(text + key("bot", "read") + client("FIRM") + "disabled = true")
    assert (second.order("bot"), second.admits("FIRM")) == (403, False)
    second.run("publish news hello")
    assert "hello" in run_process("subscribe", "news", "--count=1", "--aeron-dir", second.host.aeron_dir).stdout
    assert "OAK" in second.run("book")
    for line in ("sink parquet --to tables --once", f"journal play {first.host.folder}/journal --speed max"):
        result = run_process(*line.split(), "--aeron-dir", second.host.aeron_dir)
        assert result.returncode == 0, result.stderr
    assert any(Path("tables").rglob("*.parquet"))


def test_a_start_gives_no_access_that_its_file_has_withdrawn_while_the_commit_is_late(hosts: Hosts):
    (venue := Operator(hosts.create(start=False))).start(OAK + user("ann") + user("bob") + key("bot"))
    venue.host.stop()
    venue.file.write_text(OAK + user("ann") + key("bot", "read"))
    with patch("tests.venue.up.SERIATIM", [sys.executable, "-P", "-c", LATE_COMMIT]):
        venue.host.start(wait=False)
    hosts.await_voters(1)
    assert (venue.logs_on("ann"), venue.logs_on("bob"), "bob" in venue.shown()) == (True, False, True)
    assert venue.order("bot") == 0
    Path("commit").touch()
    assert wait_for(lambda: venue.order("bot")) == 403
    venue.run("admin user add bob other.key")
    assert venue.logs_on("bob", "other")


def test_an_own_file_withdraws_a_scope_after_it_was_applied(hosts: Hosts):
    def write(*scopes: str) -> None:
        table = key("bot").replace("http.", "").replace('["trade"]', json.dumps(scopes))
        own.write_text(venue_table(own.parent) + table)

    own = (venue := Operator(hosts.create(start=False))).host.folder / "http.toml"
    write("trade", "operate")
    venue.start(OAK)
    venue.run(f"admin settings apply {own}")
    write("trade")
    venue.run("admin reload")
    assert venue.shown()["bot"]["settings"] == {"scopes": ["read", "trade"]}
    venue.host.stop()
    write("read")
    venue.host.start()
    wait_for(lambda: venue.shown()["bot"]["settings"] == {"scopes": ["read"]})
    write("trade")
    assert "settings apply" in venue.run("admin reload", 1)
    assert venue.order("bot") == 403


def test_a_missed_rotation_of_the_operators_key_applies_no_staged_edit(hosts: Hosts):
    (venue := Operator(hosts.create(start=False))).start(OAK + user("ann"))
    venue.file.write_text(OAK)
    assert {each.result for each in reload_processes(venue.host.aeron_dir, venue.host.file)} == {"reloaded"}
    assert venue.logs_on("ann")


def test_a_halt_that_an_interrupted_change_has_left_is_named(hosts: Hosts):
    def fail_after_halt(client, command):
        administer(client, command)
        if isinstance(command, SetHalt):
            raise NoAnswer("the leader is gone")

    (venue := Operator(hosts.create(start=False))).start(OAK)
    funded = 'base = "OAK"\nquote = "USD"\n[asset.OAK]\ndecimals = 0\n[asset.USD]\ndecimals = 2\n'
    Path("funded.toml").write_text(OAK.replace("0.01", "0.1") + funded)
    with patch("seriatim.venue.settings.venue_log.administer", fail_after_halt):
        assert "OAK may be left halted" in venue.run("admin settings apply funded.toml", 1)
    venue.host.stop()
    SettingsStore(venue.host.folder / "journal").save(halts.NOTE, ["instrument/OAK"])  # as if a reload had done that
    venue.host.start()
    wait_for(lambda: "pending" in venue.metric())
    assert "OAK: pending" in venue.run(f"admin settings diff {venue.file} --exit-code", 3)
    venue.run("admin halt OAK --resume")
    wait_for(lambda: "pending" not in venue.metric())


def test_a_cluster_file_that_cannot_follow_the_log_is_reported(hosts: Hosts):
    (venue := Operator(hosts.create())).host.file.chmod(0o444)
    hosts.join("--standby", start=False)
    wait_for(lambda: venue.metric() == {"unlisted": 1})
    assert "cluster.toml: node" in venue.run(f"doctor {venue.host.folder}")


def test_a_single_nodes_commands_outlast_a_restart_a_restore_and_its_growth(hosts: Hosts):
    def access() -> list[object]:
        users = venue.logs_on("ann"), venue.logs_on("ann", "other"), venue.logs_on("bob"), venue.logs_on("new")
        return [*users, venue.order("bot"), venue.order("new"), venue.admits("FIRM"), venue.admits("stranger")]

    venue = Operator(host := hosts.add())
    venue.start(text := OAK + user("ann", "administer") + user("bob") + key("bot") + client("FIRM"))
    output_of("journal", "backup", host.folder / "journal", "backup")
    for line in ("rotate ann other.key", "change ann --role trade", "remove bob", "add new new.key"):
        venue.run(f"admin user {line}")
    for line in ("api-key remove bot", "api-key add new new.key", "fix-client remove FIRM"):
        venue.run(f"admin {line}")
    assert "typo" in venue.run("admin api-key remove typo", 1)
    venue.reload(text)
    assert access() == (expected := [False, True, False, True, 401, 201, False, False])
    assert Path("ann.key").read_text().strip() == secret("other")

    host.stop()
    venue.file.unlink()
    assert "venue.toml is missing" in run_process("up", host.folder, "--aeron-dir", host.aeron_dir).stderr
    venue.file.write_text(text)
    stored = b"".join(each.read_bytes() for each in (host.folder / "journal").iterdir() if each.is_file())
    assert not any(form in stored for form in (b"long-secret", b"long-secret".hex().encode()))
    for name in ("journal", "journal-public", "log"):
        shutil.rmtree(host.folder / name)
    output_of("journal", "restore", "backup", host.folder / "journal")
    host.start()
    assert (access(), venue.shown()["ann"]["settings"]) == (expected, {"roles": ["trade"]})

    host.stop()
    output_of("cluster", "create", host.folder, "--host=127.0.0.1", *host.port_options())
    assert not (host.folder / ".venue-settings").exists()
    host.start()
    assert (access(), venue.shown()["ann"]["settings"]) == (expected, {"roles": ["trade"]})


def test_a_single_node_without_a_venue_file_keeps_applied_keys_in_its_gateways_file(hosts: Hosts):
    (venue := Operator(hosts.add())).host.start()
    for scope, status in (("trade", 201), ("read", 403)):
        Path("wanted.toml").write_text(OAK + OAK.replace("OAK", "ELM") + key("bot", scope))
        venue.run("admin settings apply wanted.toml")
        assert venue.order("bot") == status
    assert venue.shown().keys() >= {"first", "bot", "ELM"}
    own = venue.host.folder / "http.toml"
    own.write_text(own.read_text().replace("key.bot", "key.new"))
    assert "api-key new: differs" in venue.run(f"admin settings diff {own}")
    Path("wanted.toml").write_text(user("ann").replace("../", "") + key("other"))
    venue.run("admin settings apply wanted.toml", 1)
    assert venue.order("other") == 401
