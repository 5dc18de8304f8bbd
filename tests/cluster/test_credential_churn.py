"""Credentials are added, rotated and revoked at random while hosts stop, return, are replaced and are promoted.

A model knows which ones are valid. Each attempt to trade has its own quantity, so the journal shows whose it was.
"""

import itertools
import json
import os
import random
import shutil
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import pytest

from seriatim import Client
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.errors import SeriatimError
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of
from tests.cluster.hosts import Host, Hosts, request
from tests.command_line import output_of, run_main
from tests.gateways.deployment import order
from tests.recorder.recorder_help import replayed_events
from tests.tools.processes import children
from tests.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(1_200)]

PREFIXES = {"user": "", "api-key": "key:", "fix-client": "fix:"}
KINDS = tuple(PREFIXES)
NAMES = "FILED", "ANN", "BOB"
FILED_SECRET = "a-secret-from-the-first-day"
FIRST_FILES = {
    "filed.key": FILED_SECRET,
    "venue.toml": f"""
instrument.OAK = {{ tick-size = 0.01, lot-size = 1 }}
user.FILED = {{ key-file = "filed.key", roles = ["trade"] }}
http.key.FILED.hash = "{hash_of(FILED_SECRET)}"
fix.client.FILED.password = "{FILED_SECRET}"
""",
}
"""Every host gets these, however late it joins, and nobody updates them."""
ATTEMPT_S = 10.0


class Credential(NamedTuple):
    kind: str
    name: str
    secret: str


@contextmanager
def logged_on(host: Host, credential: Credential) -> Iterator[Callable[[int], bool]]:
    """Yield a function that sends an order of a quantity, and returns whether it was accepted."""
    kind, name, secret = credential
    if kind == "user":
        with Client(host.client_config(user=name, key=secret.encode(), timeout_s=ATTEMPT_S)) as client:
            yield lambda lots: client.call(NewOrder(lots, 1, Side.BUY, lots, 1))[0]["kind"] == EventKind.ACCEPTED
    elif kind == "fix-client":
        settings = {"sender": name, "target": "SERIATIM", "password": secret, "timeout_s": ATTEMPT_S}
        with FixClient("127.0.0.1", host.ports["fix"], **settings) as fix:
            yield lambda lots: (fix.send("D", order(str(lots), 1, lots, "1")), fix.receive(ATTEMPT_S))[1].get(39) == "0"
    else:
        body = {"instrument": "OAK", "side": "buy", "price": "1"}
        yield lambda lots: request(host.ports["http"], "/orders", secret, body | {"quantity": lots})[0] == 201


class Churn:
    def __init__(self, hosts: Hosts, seed: int) -> None:
        self.hosts, self.random = hosts, random.Random(seed)
        self.valid, self.revoked = [Credential(kind, "FILED", FILED_SECRET) for kind in KINDS], list[Credential]()
        self.quantities, self.accepted, self.forbidden = itertools.count(1), set[int](), dict[int, Credential]()
        self.members = [self.started(hosts.create(start=False))]
        self.complete()

    def started(self, host: Host) -> Host:
        for name, text in FIRST_FILES.items():
            (host.folder / name).write_text(text)
        host.start()
        return host

    def complete(self) -> None:
        self.members += [self.started(self.hosts.join(start=False)) for _ in range(2)]
        self.standby = self.started(self.hosts.join("--standby", start=False))
        self.hosts.await_voters(3)

    def attempt(self, credential: Credential, send: Callable[[int], bool]) -> bool:
        quantity = next(self.quantities)
        if credential in self.revoked:
            self.forbidden[quantity] = credential
        if is_accepted := send(quantity):
            assert credential in self.valid
            self.accepted.add(quantity)
        return is_accepted

    def trades(self, host: Host, credential: Credential) -> bool:
        try:
            with logged_on(host, credential) as send:
                return self.attempt(credential, send)
        except (SeriatimError, OSError) as error:
            print(host.id, credential, error)
            return False

    def await_trade(self, host: Host, credential: Credential) -> None:
        wait_for(lambda: self.trades(host, credential) or time.sleep(0.5))

    def check(self, host: Host) -> None:
        """Revoked ones come first, before the host has had time to learn of them, and again once it serves."""
        for credential in self.revoked[-3:]:
            self.trades(host, credential)
        for credential in self.valid:
            self.await_trade(host, credential)
        for credential in self.revoked:
            self.trades(host, credential)

    def admin(self, host: Host, *arguments: object, secret: str = "") -> dict:
        print("on host", host.id, *arguments, secret)
        (file := self.hosts.folder / "secret").write_text(secret)
        return json.loads(host.run("admin", *arguments, *([file] if secret else []), "--json"))

    def add_again(self, admin: Host, entry: Host, new: Credential) -> dict:
        """The former holder has live orders, so the name is locked until it is enabled."""
        owner = PREFIXES[new.kind] + new.name
        (file := self.hosts.folder / "secret").write_text(new.secret)
        added = run_main("admin", new.kind, "add", new.name, file, "--json", "--cluster", admin.file)
        assert not self.trades(entry, new)
        wait_for(lambda: "locked" in self.admin(admin, "funds", "show"))
        self.admin(admin, "user", "enable", owner)
        return json.loads(added.stdout)

    def change(self, kind: str, hosts: list[Host]) -> None:
        """A credential that is revoked has an open logon, which sends an order right after the acknowledgement."""
        admin, entry = self.random.choices(hosts, k=2)
        new = Credential(kind, self.random.choice(NAMES), self.random.randbytes(12).hex())
        old = next((each for each in self.valid if each[:2] == new[:2]), None)
        action = self.random.choice(("rotate", "remove")) if old else "add"
        with ExitStack() as stack:
            if old:
                self.await_trade(entry, old)
                send = stack.enter_context(logged_on(entry, old))
            if action == "add" and any(each[:2] == new[:2] for each in self.revoked):
                result = self.add_again(admin, entry, new)
            else:
                result = self.admin(admin, kind, action, new.name, secret="" if action == "remove" else new.secret)
            assert self.standby.is_running or result["standbys_lacking"] == [self.standby.id]
            self.valid += [] if action == "remove" else [new]
            if old:
                self.valid.remove(old)
                self.revoked.append(old)
                with suppress(SeriatimError, OSError), stack.pop_all():
                    self.attempt(old, send)

    def change_without(self, absent: Host | None) -> None:
        hosts = [host for host in self.members if host is not absent]
        for kind in self.random.sample(KINDS * 2, 4):
            self.change(kind, hosts)
        if self.random.random() < 0.4:
            admin = self.random.choice(hosts)
            old = Credential("user", "", (admin.folder / "operator.key").read_text().strip())
            self.admin(admin, "operator-key", "rotate", secret=self.random.randbytes(12).hex())
            self.revoked.append(old)

    def lead(self, host: Host) -> None:
        self.hosts.await_voters(3)
        output_of("cluster", "transfer", host.file, "--to", host.id, "--timeout", 60)


def member_returns_and_leads(churn: Churn, host: Host) -> Host:
    churn.random.choice((host.stop, host.kill))()
    churn.change_without(host)
    host.start()
    churn.lead(host)
    return host


def member_is_replaced(churn: Churn, host: Host) -> Host:
    host.kill()
    shutil.rmtree(host.folder)
    churn.change_without(host)
    host.join(churn.hosts.token(), "--replace", host.id)
    churn.lead(churn.started(host))
    return host


def gateways_miss_the_changes(churn: Churn, host: Host) -> Host:
    gateways = [pid for pid in children(host.process.pid) if "gateway" in Path(f"/proc/{pid}/cmdline").read_text()]
    assert len(gateways) == 2
    for pid in gateways:
        os.kill(pid, signal.SIGSTOP)
    churn.change_without(host)
    for pid in gateways:
        with suppress(ProcessLookupError):  # on a slow machine, `seriatim up` has restarted it by now
            os.kill(pid, churn.random.choice((signal.SIGCONT, signal.SIGKILL)))
    return host


def all_hosts_restart(churn: Churn, host: Host) -> Host:
    host.kill()
    churn.change_without(host)
    for member in churn.members:
        member.kill()
    for member in churn.members:
        member.start(wait=False)
    assert all(member.locations for member in churn.members)
    churn.lead(host)
    return host


def standby_catches_up_and_is_promoted(churn: Churn, _: Host) -> Host:
    (standby := churn.standby).kill()
    churn.change_without(None)
    standby.start()
    seq = max(member["seq"] for member in churn.hosts.status()["members"])
    wait_for(lambda: churn.hosts.status()["standbys"][0].get("seq", 0) >= seq or time.sleep(0.2))
    for member in churn.members:
        member.kill()
    standby.stop()
    result = json.loads(output_of("cluster", "recover", standby.folder, "--json"))
    standby.id, churn.hosts.tokens, churn.members = result["id"], result["tokens"], [standby]
    standby.start()
    standby.run("admin", "halt", "--all", "--resume")
    churn.complete()
    return standby


INCIDENTS = (
    member_returns_and_leads,
    member_is_replaced,
    gateways_miss_the_changes,
    all_hosts_restart,
    standby_catches_up_and_is_promoted,
)


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(2, 9))])
def test_no_revoked_credential_trades_and_no_valid_one_stays_locked_out(tmp_path: Path, seed: int):
    with Hosts(tmp_path) as hosts:
        churn = Churn(hosts, seed)
        churn.check(churn.members[0])
        for incident in churn.random.sample(INCIDENTS, len(INCIDENTS)):
            print(incident.__name__)
            churn.check(incident(churn, churn.random.choice(churn.members)))
        for host in churn.members:
            churn.check(host)
        churn.lead(host)
        host.stop()
    events = replayed_events(host.folder / "journal")
    traded = set(events[events["kind"] == EventKind.ACCEPTED]["quantity"].tolist())
    print(f"{len(churn.revoked)} revoked, {len(churn.forbidden)} of their orders sent, {len(traded)} valid orders")
    assert churn.forbidden
    assert [churn.forbidden[quantity] for quantity in traded & churn.forbidden.keys()] == []
    assert churn.accepted <= traded
