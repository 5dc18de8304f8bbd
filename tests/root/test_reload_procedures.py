"""The procedures of docs/operations/reloading.md run as printed on three members, while other clients keep trading."""

import shutil
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import cached_property
from pathlib import Path

import pytest
from operations_manual import RELOADS, SECTIONS, instructions, outputs_of, unfollowed
from order_flow import OrderFlow
from page_reader import check_excerpt
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

import seriatim
from seriatim import Client, ClientConfig
from seriatim.auth.keys import read_key
from seriatim.cluster.certificates import generate
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.errors import Disconnected, FollowRefused, LogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from tests.bus.bus_help import popen
from tests.cluster.cluster_help import followers, logons
from tests.command_line import output_of
from tests.gateways.deployment import order
from tests.gateways.http_venue import KEYS, HttpClient
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


class Machines(Venue):
    """Three members, each with its files in `machine-N`. The first also has a recorder and both gateways."""

    def __init__(self, folder: Path) -> None:
        timeouts = {"election_timeout_ms": 2_000, "stall_timeout_ms": 30_000}
        gateways = {name: ("--config", f"{name}.toml") for name in ("http", "fix")}
        super().__init__(folder, members=3, recorder=(), one_recorder=True, **timeouts, **gateways)
        self.followed: set[tuple[tuple[str, str], str]] = set()
        cluster = self.cluster
        for member in cluster.members:
            Path(f"machine-{member.id}").mkdir()
            Path(f"machine-{member.id}/users.toml").write_text("# Our users.\n")
            shutil.copy(cluster.key_file, f"machine-{member.id}")
            member.command += self._files(member.id)
        self.channel = cluster.config.member(1).recorder
        self.recorder.command += [*self._files(1), "--log-file", "recorder.log"]
        table = f'[venue]\ncluster = "{cluster.file}"\nkey-file = "machine-1/operator.key"\nrecorder = "{self.channel}"'
        head = f"outage-timeout-s = 600\n{table}\n"
        Path("http.toml").write_text(f'{head}[key.alice]\nhash = "{hash_of(KEYS["alice"])}"\n')
        Path("fix.toml").write_text(f"{head}[client.STEADY]\n")

    @cached_property
    def web(self) -> HttpClient:
        return HttpClient(self.http.port, timeout_s=TIMEOUT_S)

    @staticmethod
    def _files(machine: int) -> list[str]:
        return ["--key-file", f"machine-{machine}/operator.key", "--users", f"machine-{machine}/users.toml"]

    def admin(self, line: str) -> str:
        return output_of("admin", *line.split(), "--cluster", self.cluster.file)

    def follow(self, section: str, text: str) -> str:
        """Return the section's instruction that contains `text` as followed, and run it if it is an admin command."""
        section_key = "reloading", section
        (line,) = (line for line in instructions(SECTIONS[section_key]) if text in line)
        self.followed.add((section_key, line))
        if line.startswith("seriatim admin"):
            self.admin(line.removeprefix("seriatim admin"))
        return line

    def config(self, user: str, key_file: Path | str) -> ClientConfig:
        return self.client_config(user, key_file=key_file, recorder=self.channel)

    def can_trade(self, user: str, key_file: Path | str, account: int = 0) -> bool:
        with Client(self.config(user, key_file)) as client:
            return client.call(NewOrder(1, 1, Side.BUY, 1, 1, account=account))[0]["kind"] == EventKind.ACCEPTED

    @contextmanager
    def revoking(self, user: str, key_file: Path | str) -> Iterator[Client]:
        """Connect a client and a follower with this key, and check that both are refused after the block."""
        target = {"aeron_dir": self.aeron_dir, "channel": self.channel, "user": user, "key_file": key_file}
        with Client(self.config(user, key_file)) as client, seriatim.follow(1, "events", **target) as follower:
            wait_for(follower.poll)
            yield client
            for connection, error in ((client, LogonRefused), (follower, FollowRefused)):
                with pytest.raises(error):
                    wait_for(lambda connection=connection: (connection.poll(), False)[1])

    def fix_client(self, sender: str, password_file: str | None = None) -> FixClient:
        password = read_key(password_file).decode() if password_file else ""
        return FixClient(
            "127.0.0.1",
            self.fix.port,
            sender=sender,
            target="SERIATIM",
            password=password,
            timeout_s=TIMEOUT_S,
            heartbeat_s=600,
        )


def wait_logged(text: str) -> None:
    wait_for(lambda: Path("recorder.log").exists() and text in Path("recorder.log").read_text())


def bearer(key_file: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {read_key(key_file).decode()}"}


def revoke_a_key(venue: Machines) -> None:
    curl = venue.follow("Revoke a key", "curl").replace("8080", str(venue.web.port))
    venue.follow("Revoke a key", "add")
    assert "error" not in subprocess.check_output(["bash", "-c", curl], text=True, timeout=TIMEOUT_S)
    venue.follow("Revoke a key", "remove")
    printed = subprocess.check_output(["bash", "-c", curl], text=True, timeout=TIMEOUT_S)
    check_excerpt(outputs_of("reloading", "Revoke a key")[-1], printed)


def change_users(venue: Machines) -> None:
    venue.follow("Users", "add")
    assert venue.can_trade("desk", "desk.key", 100)
    assert not venue.can_trade("steady", "steady.key", 100)
    with venue.revoking("desk", "desk.key"):
        venue.follow("Users", "desk-2.key")
    with venue.revoking("desk", "desk-2.key"):
        venue.follow("Users", "--keep-old")
        assert all(venue.can_trade("desk", file) for file in ("desk-2.key", "desk-3.key"))
        venue.follow("Users", "revoke-old")
    with venue.revoking("desk", "desk-3.key"):
        venue.follow("Users", "remove")
    assert venue.can_trade("steady", "steady.key", 100)


def change_operator_key(venue: Machines) -> None:
    with venue.revoking("", venue.cluster.key_file):
        venue.follow("The operator's key", "rotate")
        assert all(venue.can_trade("", file) for file in (venue.cluster.key_file, "operator-2.key"))
        venue.follow("The operator's key", "revoke-old")


def change_api_keys(venue: Machines) -> None:
    venue.follow("API keys", "add")
    path = f"/orders/{venue.web.order('buy', 1, '0.01', headers=bearer('bot.key')).body['id']}"
    for key_file, change in (("bot.key", "rotate"), ("bot-2.key", "remove")):
        assert venue.web.request("GET", path, headers=bearer(key_file)).status == 200
        with connect(f"ws://127.0.0.1:{venue.web.port}/stream", additional_headers=bearer(key_file)) as stream:
            stream.recv(TIMEOUT_S)
            venue.follow("API keys", change)
            with pytest.raises(ConnectionClosed, match="1008"):
                stream.recv(TIMEOUT_S)
        assert venue.web.request("GET", path, headers=bearer(key_file)).status == 401


def change_fix_clients(venue: Machines) -> None:
    venue.follow("FIX clients", "add")
    for password_file, change in (("acme.password", "rotate"), ("acme-2.password", "remove")):
        with venue.fix_client("ACME", password_file) as client:
            venue.follow("FIX clients", change)
            with pytest.raises(Disconnected):
                client.receive(TIMEOUT_S)
        with pytest.raises(Disconnected):
            venue.fix_client("ACME", password_file).log_on()


def change_authority(venue: Machines) -> None:
    config = venue.cluster.config
    authority, identities = generate(config.cluster_id, [member.id for member in config.members])
    config.ca.write_text(config.ca.read_text() + authority.certificate)
    venue.follow("Reload", "admin reload")
    for member, identity in zip(config.members, identities, strict=True):
        member.certificate.write_text(identity.certificate)
        member.key.write_text(identity.key)
    venue.admin("reload")
    config.ca.write_text(authority.certificate)
    venue.admin("reload")


def rotate_log(venue: Machines) -> None:
    Path("recorder.log").rename("recorder.log.1")
    popen(venue.recorder).send_signal(signal.SIGHUP)
    wait_logged("settings reloaded")
    for section, text in (("Logs", "mv"), ("Logs", "kill")):
        venue.follow(section, text)


def add_user_while_a_member_is_down(venue: Machines) -> None:
    absent = followers(venue.cluster)[-1]
    absent.stop()
    venue.admin("user add late late.key")
    absent.start()
    venue.cluster.await_caught_up()
    output_of("cluster", "transfer", venue.cluster.file, "--to", absent.id)
    assert venue.can_trade("late", "late.key")


@pytest.mark.timeout(600)
def test_each_change_is_made_on_three_members_and_disturbs_nobody_else(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    with ExitStack() as stack:
        venue, flow = stack.enter_context(Machines(tmp_path)), OrderFlow()
        venue.admin("user add steady steady.key")
        stack.callback(flow.abandon)
        flow.start(venue.config("steady", "steady.key"))
        fix = stack.enter_context(venue.fix_client("STEADY"))
        assert venue.web.order("buy", 1, "0.01").status == 201
        changes = change_users, change_operator_key, change_api_keys, change_fix_clients, change_authority, rotate_log
        for change in (revoke_a_key, *changes):
            change(venue)
            fix.send("D", order(change.__name__, 1, 1, "0.01"))
            assert fix.receive(TIMEOUT_S)[39] == "0"
            assert venue.web.order("buy", 1, "0.01").status == 201
        flow.finish()
        flow.check(venue.cluster.members[0].journal)
        bystanders = range(flow.acks[0].session, flow.acks[0].session + 3)  # the flow, FIX and HTTP
        assert logons(venue.cluster.members[0].journal, bystanders) == list(bystanders)
        add_user_while_a_member_is_down(venue)
    assert unfollowed(venue.followed, RELOADS) == []
