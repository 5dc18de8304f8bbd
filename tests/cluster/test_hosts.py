"""Hosts join by token, and `seriatim up` runs each."""

import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from decimal import Decimal
from functools import partial
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim import Client
from seriatim.client import fetch_instruments
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.hosts.setup import Setup
from seriatim.cluster.hosts.tokens import Token
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError, SeriatimError
from seriatim.gateways.fix.client import FixClient
from tests.cluster.hosts import Host, Hosts, request, trade
from tests.command_line import error_of, output_of, run_process
from tests.tools.processes import subcommands
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(400)]

VENUE = """
[user.alice]
key-file = "../alice.key"
roles = ["trade"]
[calendar.day]
timezone = "{zone}"
hours = {{ "00:00" = "continuous" }}
[instrument.ELM]
tick-size = {tick}
lot-size = 1
calendar = "day"
"""


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[Hosts]:
    with Hosts(tmp_path) as hosts:
        yield hosts


def refusal(host: Host, token: str, *options: object) -> str:
    return error_of("cluster", "join", host.folder, token, *host.port_options(), *options)


def test_a_token_admits_one_host_once_and_only_to_its_cluster(hosts: Hosts):
    first, racers = hosts.create(start=False), [hosts.add() for _ in range(3)]

    def join(host: Host, token: str) -> subprocess.CompletedProcess[str]:
        return run_process("cluster", "join", host.folder, "-", *host.port_options(), "--json", input=token)

    with ThreadPoolExecutor() as pool:
        joins = pool.map(join, racers, [hosts.tokens[0], *hosts.tokens])
        first.start()
        results = list(joins)
    assert sorted(json.loads(each.stdout)["id"] for each in results if not each.returncode) == [2, 3], results
    assert ["has been used" in each.stderr for each in results[:2]].count(True) == 1
    assert racers[2].join(hosts.tokens[1]) == json.loads(results[2].stdout)
    hosts.tokens.clear()
    late, short = hosts.add(), json.loads(output_of("cluster", "token", first.folder, "--valid-hours=0.0001", "--json"))
    wait_for(lambda: time.time_ns() > short["expires_ns"])
    assert "has expired" in refusal(late, short["token"])
    laptop = f"127.0.0.1:{first.ports['peer']}", "--key-file", first.folder / "operator.key"
    token = Token.decode(text := output_of("cluster", "token", *laptop).strip())
    held = SettingsStore(first.folder / "journal").read().section("token")
    assert (len(held), token.secret.hex() in str(held)) == (3, False)
    assert "another cluster or authority" in refusal(late, replace(token, pin=bytes(32)).encode())
    assert "has been used" in refusal(late, replace(token, secret=bytes(16)).encode())
    assert "member 1 is running" in refusal(late, text, "--peer-port", first.ports["peer"])
    with patch.object(Setup, "finish", side_effect=ConfigError("interrupted")):
        assert "interrupted" in refusal(late, text)
    assert "repeat those options" in refusal(late, text, "--ingress-port", late.ports["fix"])
    assert late.join(text)["id"] == 4
    late.start()
    assert hosts.await_voters(2)["voters"] == [1, 4]
    with pytest.raises(SeriatimError, match=r"(?i)tls|encrypt"), Client(replace(late.client_config(), tls_ca=None)):
        pass
    desk = partial(FixClient, "127.0.0.1", first.ports["fix"], sender="DESK", target="SERIATIM", timeout_s=TIMEOUT_S)
    with pytest.raises(SeriatimError), desk():
        pass
    late.run("admin", "fix-client", "add", "DESK", password := hosts.folder / "desk.password")
    with desk(password=password.read_text().strip()) as client:
        client.send("D", {11: "1", 55: "OAK", 54: 2, 38: 1, 40: 2, 44: "50.25", 60: "20261224-10:00:00"})
        assert client.receive()[39] == "0"
    late.run("admin", "halt", "OAK")
    late.run("admin", "api-key", "remove", "admin")
    wait_for(lambda: request(first.ports["http"], "/orders", hosts.api_key)[0] == 401)


def test_a_sink_needs_one_address_and_a_key(hosts: Hosts):
    host, tables = hosts.create(), hosts.folder / "tables"
    trade(host.ports["http"], hosts.api_key)
    source = f"--cluster=127.0.0.1:{host.ports['peer']}", "--key-file", host.folder / "operator.key"
    output_of("sink", "parquet", *source, "--to", tables, "--once", "--aeron-dir", host.aeron_dir)
    assert any(tables.rglob("*.parquet"))


def test_a_standby_joins_and_a_member_that_lost_its_disk_is_replaced(hosts: Hosts):
    first, second, third = hosts.create(), hosts.join(), hosts.join()
    hosts.await_voters(3)
    trade(third.ports["http"], hosts.api_key)
    standby = hosts.join("--standby")
    wait_for(lambda: hosts.status()["standbys"][0].get("seq"))
    standby.stop()
    token, spare = hosts.token(), hosts.add()
    assert "member 3 is running" in refusal(spare, token, "--replace=3")
    assert "not a member's id" in refusal(spare, token, "--replace", standby.id)
    first.kill()
    shutil.rmtree(first.folder / "journal")
    (first.folder / "journal/lost+found").mkdir(parents=True)
    assert first.join(token)["replaced"] == 1
    first.start()
    assert hosts.await_voters(3)["voters"] == [2, 3, 4]
    third.kill()
    spare.join(hosts.token(), "--replace=3")
    spare.start()
    assert hosts.await_voters(3)["voters"] == [2, 4, 5]
    second.stop()
    trade(spare.ports["http"], hosts.api_key)


def test_a_stale_or_missing_venue_file_undoes_nothing(hosts: Hosts):
    def write(host: Host, zone: str, tick: int, more: str = "") -> None:
        (host.folder / "venue.toml").write_text(VENUE.format(zone=zone, tick=tick) + more)

    def state() -> tuple[str, Decimal]:
        config = first.client_config(user="alice", key_file=hosts.folder / "alice.key")
        with Client(config):
            (calendar,) = json.loads(output_of("admin", "show", first.folder / "journal", "--json"))["calendars"]
        assert calendar["instruments"]
        return calendar["timezone"], fetch_instruments(config)["ELM"].tick_size

    output_of("keygen", hosts.folder / "alice.key")
    write(first := hosts.create(start=False), "UTC", 1)
    first.start()
    for zone, tick in (("Asia/Tokyo", 2), ("Europe/Paris", 3)):
        write(first, zone, tick)
        output_of("admin", "reload", "--aeron-dir", first.aeron_dir)
    write(second := hosts.join(start=False), "Europe/Oslo", 9, '[sink.parquet]\nto = "tables"\n')
    second.start()
    wait_for(lambda: "sink started" in second.log.read_text())
    assert state() == ("Europe/Paris", 3)
    wait_for(lambda: "the venue file differs from the log" in second.log.read_text())
    first.run("admin", "operator-key", "rotate", hosts.folder / "new.key", "--keep-old")
    wait_for(lambda: second.log.read_text().count("sink started") == 2)
    leader = hosts.await_voters(2)["leader"]
    old, successor = (first, second) if leader == first.id else (second, first)
    old.stop()
    assert f'"leader": {successor.id}' in successor.log.read_text(), "one of two voters leads only by a handover"
    successor.stop()
    (first.folder / "venue.toml").unlink()
    write(second, "Asia/Tokyo", 4)
    second.start(wait=False)
    wait_for(lambda: "no leader" in str(request(second.ports["metrics"], "/ready")))
    first.start()
    assert second.locations
    assert state() == ("Europe/Paris", 3)
    second.run("admin", "settings", "apply", second.folder / "venue.toml")
    assert state() == ("Asia/Tokyo", 4)


def test_up_runs_the_machines_of_an_initialised_cluster_and_restarts_a_member(hosts: Hosts):
    timeouts = {"election_timeout_ms": 2_000, "stall_timeout_ms": 20_000}
    source = init_cluster(hosts.folder / "source", with_recorders=True, with_publishers=True, **timeouts).parent
    output_of("keygen", key := hosts.folder / "alice.key")
    for name in ("member-1", "member-2"):
        host = hosts.add()
        shutil.copytree(source, host.folder, ignore=shutil.ignore_patterns("member-*", "ca.key"))
        shutil.move(source / name, host.folder)
        (host.folder / "users.toml").write_text(f'[alice]\nkey-file = "{key}"\nroles = ["trade"]\n')
        host.start(wait=False)
    host = hosts.all[0]
    assert host.locations["recorder"] == str(host.folder / "log")
    assert host.process is not None
    for starts, victim in enumerate(("node", "driver"), 2):
        os.kill(subcommands(host.process.pid)[victim], signal.SIGKILL)
        wait_for(lambda starts=starts: host.log.read_text().count('"node started"') == starts)
    with Client(host.client_config(user="alice", key_file=key)) as alice:
        assert alice.session


def test_hosts_take_certificates_that_are_issued_elsewhere(hosts: Hosts):
    def openssl(line: str) -> None:
        subprocess.run(["openssl", *line.split()], cwd=hosts.folder, check=True)

    openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=Acme -keyout ca.key -out ca.pem")
    sign = "x509 -req -CA ca.pem -CAkey ca.key -copy_extensions copy -in {0}.csr -out {0}.pem"
    options = "--ca", hosts.folder / "ca.pem", "--certificate", hosts.folder / "a.pem"
    assert "a.csr" in error_of("cluster", "create", hosts.folder / "host-1", "--host=127.0.0.1", *options)
    openssl(sign.format("a"))
    hosts.create(*options)
    second, token = hosts.add(), hosts.token()
    assert "join with --certificate" in refusal(second, token)
    assert "b.csr" in refusal(second, token, "--certificate", hosts.folder / "b.pem")
    openssl(sign.format("b"))
    second.join(token, "--certificate", hosts.folder / "b.pem")
    second.start()
    trade(second.ports["http"], hosts.api_key)
