"""Reused names on real processes, through outages of a gateway, moves and restores."""

import json
import os
import shutil
import signal
import threading
from contextlib import closing, suppress
from pathlib import Path

import pytest
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from seriatim import Client
from seriatim.auth._credentials import CREDENTIALS_MAX, KINDS, client_fingerprint
from seriatim.auth._holders import Secret
from seriatim.client._owners import query_credentials, query_owner
from seriatim.engine import (
    CustomerAction,
    SetCustomerStatus,
    Withdraw,
    tenant_owner,
)
from seriatim.engine.state.credentials import Binding, BindingStatus
from seriatim.gateways.credentials.client_changes import ClientOwner
from seriatim.gateways.credentials.follower import CredentialFollower
from seriatim.gateways.credentials.lister import ClientLister
from seriatim.gateways.credentials.node_check import revoked_among
from seriatim.gateways.fix.cluster_clients import tenant_label
from seriatim.gateways.http.keys import hash_of
from seriatim.venue.supervisor.services import GatewayProcess
from tests.cluster.hosts import Hosts
from tests.command_line import output_of
from tests.gateways.customer_crowd import processes
from tests.gateways.customer_venue import BID, CustomerVenue, logs_on
from tests.venue.processes import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(400)]

CHECK = "seriatim.gateways.credentials.lister.revoked_among"


def succeed(venue: CustomerVenue, *words: object) -> None:
    result = venue.admin(*words)
    assert result.returncode == 0, result.stderr


def fix_gateways(venue: CustomerVenue) -> set[int]:
    with suppress(OSError):  # a process has just ended
        return {int(it.name) for it in processes(venue.process.pid) if "gateway\0fix" in (it / "cmdline").read_text()}
    return set()


def totals(venue: CustomerVenue, file: Path) -> list[str] | int:
    """Return an API key's totals, or the status of its refusal."""
    response = venue.request(file.read_text().strip())
    return [each["total"] for each in response.body] if response.status == 200 else response.status


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_removal_that_no_gateway_has_seen_is_no_rotation(tmp_path: Path, nodes: int):
    """The gateway is paused while it restarts, so no command waits for it."""
    with CustomerVenue(tmp_path, nodes, venue_file='[user]\n[fix.client.KEPT]\npassword = "kept"\n') as venue:
        succeed(venue, "fix-client", "add", "ACME", tmp_path / "old")
        venue.operate(venue.deposit("fix:ACME"))
        os.kill(killed := fix_gateways(venue).pop(), signal.SIGKILL)
        os.kill(paused := wait_for(lambda: fix_gateways(venue) - {killed}).pop(), signal.SIGSTOP)
        try:
            for words in ("remove", "ACME"), ("add", "ACME", tmp_path / "new"):
                venue.admin("fix-client", *words)
        finally:
            with suppress(ProcessLookupError):
                os.kill(paused, signal.SIGCONT)
        wait_for(lambda: query_owner(venue.client_config(), "fix:ACME").binding is BindingStatus.LOCKED)


@pytest.mark.parametrize(("gateway", "prefix"), [("fix", "fix:"), ("http", "key:")])
def test_a_gateway_that_has_missed_a_reuse_does_not_list_the_former_secret(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, gateway: str, prefix: str
):
    """The log would take it for a rotation, and lock the name again when that gateway catches up."""

    def binding() -> Binding:
        return query_credentials(venue.client_config())[1].bindings[tenant_owner(tenant)]

    def answer_from_before_the_reuse(*_) -> list[bytes]:
        monkeypatch.setattr(CHECK, revoked_among)
        return []

    def list_with(file: str, reuses: int) -> None:
        text = (tmp_path / file).read_text().strip()
        secret = hash_of(text) if gateway == "http" else client_fingerprint("ACME", text.encode())
        lister.update({"ACME": ClientOwner("", tenant, Secret(secret, follower.view.tag_key, reuses))})
        lister.listed.result(TIMEOUT_S)

    kind, tenant = KINDS[gateway], "http ACME" if gateway == "http" else tenant_label("ACME", "SERIATIM")
    venue_file = 'instrument.OAK = { tick-size = 1, lot-size = 1 }\n[user]\n[fix.client.KEPT]\npassword = "kept"\n'
    with CustomerVenue(tmp_path, 3, venue_file=venue_file) as venue:
        succeed(venue, kind, "add", "ACME", tmp_path / "old")
        if gateway == "fix":
            venue.operate(venue.deposit("fix:ACME"))
        else:  # with funds, the next key would be a new tenant
            key = (tmp_path / "old").read_text().strip()
            wait_for(lambda: venue.request(key, "/orders", BID | {"instrument": "OAK"}).status == 201)
        succeed(venue, kind, "remove", "ACME")
        venue.admin(kind, "add", "ACME", tmp_path / "new")
        wait_for(lambda: binding().status is BindingStatus.LOCKED)
        succeed(venue, "user", "enable", f"{prefix}ACME")
        enabled = binding()
        with (
            CredentialFollower(gateway, venue.client_config(), {}, None) as follower,
            closing(ClientLister(prefix, venue.client_config)) as lister,
        ):
            follower.sync(listen="nowhere")
            wait_for(lambda: follower.view.tag_key)
            lister.identify(follower)
            monkeypatch.setattr(CHECK, answer_from_before_the_reuse)  # as if the gateway had frozen after asking
            list_with("old", 0)
            assert (binding(), lister.is_pending("ACME")) == (enabled, True)
            list_with("new", 1)
            wait_for(lambda: not lister.is_pending("ACME"))
            assert binding().status is BindingStatus.LISTED


def test_a_gateway_lists_more_clients_than_one_logon_can_name(tmp_path: Path):
    names = [f"c{number}" for number in range(2 * CREDENTIALS_MAX + 1)]
    with (
        Venue(tmp_path, members=3, recorder=()) as venue,
        CredentialFollower("http", venue.client_config(), {}, None) as follower,
        closing(ClientLister("key:", venue.client_config)) as lister,
    ):
        follower.sync(listen="nowhere")
        assert follower.is_cluster
        lister.identify(follower)
        lister.update({name: ClientOwner("", f"http {name}", Secret(hash_of(name))) for name in names})
        lister.listed.result(TIMEOUT_S)
        assert not any(map(lister.is_pending, names))
        wait_for(lambda: len(query_credentials(venue.client_config())[1].aliases) == len(names))


def test_a_removal_counts_although_the_folder_moves_in_the_same_restart(tmp_path: Path):
    with CustomerVenue(tmp_path) as venue:
        succeed(venue, "fix-client", "add", "KEPT", tmp_path / "kept")
        without = (venue.folder / "fix.toml").read_text()
        succeed(venue, "fix-client", "add", "ACME", tmp_path / "old")
        venue.operate(venue.deposit("fix:ACME"))
        venue.stop()
        moved = venue.folder.rename(tmp_path / "moved")
        venue.folder.symlink_to(moved)  # for the users file and the key
        venue.folder = moved
        (moved / "fix.toml").write_text(without)
        venue.start()
        venue.admin("fix-client", "add", "ACME", tmp_path / "new")
        assert query_owner(venue.client_config(), "fix:ACME").binding is BindingStatus.LOCKED


@pytest.mark.parametrize(("kind", "prefix"), [("user", ""), ("fix-client", "fix:")])
@pytest.mark.parametrize("options", [(), ("--halt",)])
def test_a_restore_keeps_a_rotated_secret_and_locks_a_reused_name(tmp_path: Path, kind: str, prefix: str, options):
    with CustomerVenue(tmp_path) as venue:
        for name in "ROTATED", "EARLY", "LATE":
            if name == "LATE":
                venue.back_up()
            succeed(venue, kind, "add", name, tmp_path / f"old-{name}")
            venue.operate(venue.deposit(prefix + name))
        succeed(venue, kind, "rotate", "ROTATED", tmp_path / "ROTATED")
        for name in "EARLY", "LATE":
            succeed(venue, kind, "remove", name)
            venue.admin(kind, "add", name, tmp_path / name)
        succeed(venue, "operator-key", "rotate", tmp_path / "operator")
        venue.restore(*options)
        assert [logs_on(venue, kind, it, tmp_path / it) for it in ("ROTATED", "EARLY", "LATE")] == [True, False, False]


@pytest.mark.parametrize("is_restored", [False, True])
def test_every_credential_keeps_its_funds_when_a_node_becomes_a_cluster(tmp_path: Path, is_restored: bool):
    with CustomerVenue(tmp_path, venue_file="[user]\n") as venue:
        for kind, prefix in ("user", ""), ("fix-client", "fix:"), ("api-key", "key:"):
            succeed(venue, kind, "add", "ANN", tmp_path / kind)
            venue.operate(venue.deposit(f"{prefix}ANN"))
        venue.back_up()
        venue.stop()
        if is_restored:
            output_of("journal", "restore", tmp_path / "backup", venue.folder / "journal")
        with Hosts(tmp_path) as hosts:
            output_of("cluster", "create", venue.folder, "--host=127.0.0.1", *hosts.add().port_options())
        venue.start()
        assert totals(venue, tmp_path / "api-key") == ["100"]
        assert all(logs_on(venue, kind, "ANN", tmp_path / kind) for kind in ("user", "fix-client"))


def test_the_guides_steps_after_a_restore_give_every_lost_command_its_result(tmp_path: Path):
    def key(*words: object) -> None:
        succeed(venue, "api-key", *words)

    def lost_history(transfers: list) -> None:
        venue.operate(SetCustomerStatus(CustomerAction.OPEN, "c8"), *transfers[:3])
        key("add", "robot", tmp_path / "robot", "--user=c8")
        venue.operate(SetCustomerStatus(CustomerAction.FREEZE, "c8"))
        key("remove", "bob")
        key("add", "bob", tmp_path / "stranger")
        venue.operate(transfers[3])

    with CustomerVenue(tmp_path) as venue:
        key("add", "bob", tmp_path / "bob")
        venue.back_up()
        settings = (venue.folder / "http.toml").read_text()
        transfers = [venue.deposit("c8", 5), venue.deposit("key:bob"), Withdraw("out", 1, "key:bob", "USD", 9)]
        transfers.append(venue.deposit("key:bob", 7))
        lost_history(transfers)
        with Client(venue.client_config()) as operator:
            before = operator.funds().balances, operator.customers()
        (venue.folder / "http.toml").write_text(settings)
        venue.restore()
        lost_history(transfers)
        with Client(venue.client_config()) as operator:
            assert (operator.funds().balances, operator.customers()) == before
        assert [totals(venue, tmp_path / each) for each in ("robot", "stranger", "bob")] == [["5"], ["7"], 401]


def test_a_firm_at_an_open_gateway_is_disabled_by_its_comp_id(tmp_path: Path):
    with CustomerVenue(tmp_path, has_keys=False) as venue:
        (file := tmp_path / "password").write_text("")
        assert logs_on(venue, "fix-client", "DESK", file)
        succeed(venue, "user", "disable", "fix:DESK")
        assert not logs_on(venue, "fix-client", "DESK", file)


def test_a_gateway_that_cannot_list_its_clients_bars_a_funded_successor(tmp_path: Path):
    with CustomerVenue(tmp_path) as venue:
        succeed(venue, "user", "add", "broker", tmp_path / "key")
        venue.operate(venue.deposit(tenant_owner("RICH", "broker")))
        with closing(ClientLister("fix:", lambda: venue.client_config("broker", key_file=tmp_path / "key"))) as lister:
            for secret in "old", "", "new":
                lister.update({name: ClientOwner("", name, Secret(secret)) for name in ("RICH", "POOR") if secret})
                lister.listed.result(TIMEOUT_S)
            assert [lister.is_pending(name) for name in ("RICH", "POOR")] == [True, False]


def test_a_gateway_that_outlives_a_restore_holds_its_clients_until_the_log_has_them(tmp_path: Path):
    with CustomerVenue(tmp_path) as venue, closing(ClientLister("fix:", venue.client_config)) as lister:
        for secret in "old", "", "new":
            lister.update({"ACME": ClientOwner("", "ACME", Secret(secret))} if secret else {})
            lister.listed.result(TIMEOUT_S)
            if secret == "old":
                venue.operate(venue.deposit("fix:ACME"))
                venue.back_up()
        venue.stop()
        lister.compare()
        assert lister.is_pending("ACME")
        venue.restore()
        wait_for(lambda: not lister.is_pending("ACME"))
        assert query_owner(venue.client_config(), "fix:ACME", asks_node=True).binding is BindingStatus.LOCKED


def test_an_http_gateway_that_outlives_a_restore_gives_each_key_its_own_funds(tmp_path: Path):
    def write(**secrets: str) -> None:
        file.write_text("".join(f'[key.{name}]\nhash = "{hash_of(each)}"\n' for name, each in secrets.items()))

    def funds_of(secret: str) -> list[str] | int:
        (tmp_path / "secret").write_text(secret)
        wait_for(lambda: venue.request(secret, "/orders", BID).status != 503)
        return totals(venue, tmp_path / "secret")

    file = tmp_path / "own.toml"
    write(ann="ann", jones="old")
    with (
        CustomerVenue(tmp_path, has_keys=False) as venue,
        GatewayProcess(venue.aeron_dir, "--config", str(file), protocol="http") as gateway,
    ):
        venue.http_port = gateway.port
        venue.operate(venue.deposit("key:ann", 50), venue.deposit("key:jones"))
        venue.back_up()
        for secrets in {}, {"jones": "new"}:
            write(ann="rotated", **secrets)
            succeed(venue, "reload", "--json")
        assert funds_of("new") in ([], 403)
        venue.restore()
        assert funds_of("new") in ([], 403)
        assert [each for each in funds_of("rotated") if each != "0"] == ["50"]


def test_a_reused_name_waits_for_the_log_although_no_generation_has_begun(tmp_path: Path, monkeypatch):
    def slow_query(*arguments, **options):
        may_respond.wait(TIMEOUT_S)
        return query_credentials(*arguments, **options)

    def list_with(**secrets: str) -> None:
        lister.update({it: ClientOwner("", it, Secret(each)) for it, each in {"KEPT": "kept", **secrets}.items()})
        lister.listed.result(TIMEOUT_S)

    may_respond = threading.Event()
    with CustomerVenue(tmp_path) as venue, closing(ClientLister("fix:", venue.client_config)) as lister:
        list_with(ACME="old")
        venue.operate(venue.deposit("fix:ACME"))
        venue.stop()
        shutil.copytree(venue.folder, tmp_path / "copy")
        venue.start()
        list_with()
        list_with(ACME="new")
        venue.stop()
        shutil.rmtree(venue.folder)
        (tmp_path / "copy").rename(venue.folder)
        venue.start()
        monkeypatch.setattr("seriatim.gateways.credentials.lister.query_credentials", slow_query)
        lister.compare()
        wait_for(lambda: not lister.is_pending("KEPT"))
        is_held = lister.is_pending("ACME")
        may_respond.set()
        assert is_held
        lister.listed.result(TIMEOUT_S)
        assert query_owner(venue.client_config(), "fix:ACME", asks_node=True).binding is BindingStatus.LOCKED


def test_one_command_enables_the_owners_that_a_restore_without_records_has_locked(tmp_path: Path):
    with CustomerVenue(tmp_path) as venue:
        for name in "ABC":
            succeed(venue, "fix-client", "add", name, tmp_path / name)
        venue.back_up()
        succeed(venue, "operator-key", "rotate", tmp_path / "operator")
        (venue.folder / "fix.toml-holders.json").unlink()
        venue.restore()
        locked = [each["owner"] for each in json.loads(venue.admin("funds", "show", "--json").stdout)["locked"]]
        assert locked == ["fix:A", "fix:B", "fix:C"]
        result = venue.admin("user", "enable", "fix:A", "key:nobody", "fix:C", "--json")
        assert [json.loads(line)["done"] for line in result.stdout.splitlines()] == [True, False, True]
        assert (result.returncode, "key:nobody" in result.stderr) == (1, True)
        assert [logs_on(venue, "fix-client", name, tmp_path / name) for name in "ABC"] == [True, False, True]


def test_a_customer_whose_name_a_user_takes_is_shown_as_locked(tmp_path: Path):
    with CustomerVenue(tmp_path) as venue:
        venue.operate(*venue.sign_up("c1"))
        venue.admin("user", "add", "c1", tmp_path / "key")
        assert "c1 is locked" in venue.admin("customer", "show", "c1").stderr
        assert not logs_on(venue, "user", "c1", tmp_path / "key")


def test_access_to_funds_that_no_recorder_can_report_gets_a_warning(tmp_path: Path):
    with CustomerVenue(tmp_path) as venue:
        venue.operate(*venue.sign_up("c1"))
        (recorder,) = venue.recorder_pids()
        os.kill(recorder, signal.SIGSTOP)
        try:
            added = venue.admin("fix-client", "add", "ACME", tmp_path / "password", "--user=c1")
        finally:
            with suppress(ProcessLookupError):
                os.kill(recorder, signal.SIGCONT)
        assert (added.returncode, "funds show fix:ACME" in added.stderr) == (0, True)
        wait_for(lambda: "c1" in venue.admin("funds", "show", "fix:ACME").stdout)


def test_a_logic_version_that_locks_no_names_gets_no_warning(tmp_path: Path):
    with CustomerVenue(tmp_path, venue_file="[node]\nlogic-version = 8\n[user]\n") as venue:
        for kind in ("user", "api-key", "fix-client"):
            added = venue.admin(kind, "add", "ann", tmp_path / kind)
            assert (added.returncode, "not checked" in added.stderr) == (0, False)


def test_a_restore_gives_nobody_the_funds_of_an_earlier_key_of_that_name(tmp_path: Path):
    with CustomerVenue(tmp_path, has_keys=False) as venue:
        assert venue.admin("api-key", "add", "jones", tmp_path / "old").returncode == 0
        venue.operate(venue.deposit("key:jones"), *venue.sign_up("kept"))

        def has_prices() -> bool:
            with (
                suppress(InvalidStatus),
                connect(
                    f"ws://127.0.0.1:{venue.ports['http-market-data']}/",
                    additional_headers={"Authorization": "Bearer kept"},
                ),
            ):
                return True
            return False

        wait_for(has_prices)
        assert venue.request("kept", "/orders", BID).status == 201
        venue.back_up()
        assert venue.admin("api-key", "remove", "jones").returncode == 0
        assert venue.admin("api-key", "add", "jones", tmp_path / "new").returncode == 0
        venue.operate(venue.deposit("key:jones", 7), *venue.sign_up("lost"))
        stranger = (tmp_path / "new").read_text().strip()
        assert [each["total"] for each in venue.request(stranger).body] == ["7"]
        venue.restore()
        assert [venue.request(key).status for key in (stranger, "kept", "lost")] == [403, 200, 401]
