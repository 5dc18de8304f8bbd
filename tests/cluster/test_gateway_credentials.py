"""Gateways with their own files agree with their cluster on API keys and FIX clients."""

import json
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed

from seriatim.auth._credentials import CREDENTIALS_MAX, credential, key_fingerprint
from seriatim.client import Link
from seriatim.client._named_sessions import named_sessions
from seriatim.cluster.admin.operations import transfer
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import KeyLogon
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import Disconnected, LogonRefused, OperationRefused, SeriatimError
from seriatim.gateways.credentials.node_check import are_valid, log_on, name_credentials, revoked_among
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.key_sessions import tag_of
from seriatim.gateways.http.keys import ApiKey, hash_of
from seriatim.metrics.counters import counts
from seriatim.schemas import Side
from tests.bus.bus_help import order
from tests.cluster.credential_gateways import CredentialVenue, Gateway, client, key, secret
from tests.cluster.hosts import Hosts, request
from tests.command_line import output_of, run_main
from tests.gateways.market_venue import open_socket
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[CredentialVenue]:
    with CredentialVenue(tmp_path_factory.mktemp("credentials")) as venue:
        yield venue


def test_the_leader_ends_and_refuses_the_logons_of_a_revoked_key(venue: CredentialVenue):
    names = [f"n{index}" for index in range(CREDENTIALS_MAX + 1)]
    named = [credential("api-key", name, key_fingerprint(hash_of(name))) for name in names]
    with Link(venue.client_config()) as link:
        kept, resumed, amended = (log_on(link, each) for each in (named[3:], named[:2], named[:1]))
        venue.fail_over()
        for session in (kept, resumed, amended):
            session.call(order(1, Side.BUY, 100, 1))
        name_credentials(amended, named[2:4])
        assert are_valid(link, named[2:4], amended)
        for name, session in (("n1", resumed), ("n2", amended)):
            assert "check the name" in venue.admin(f"api-key remove {name}")
            with pytest.raises(SeriatimError, match="revoked"):
                session.call(order(2, Side.BUY, 100, 1))
        venue.fail_over()
        kept.call(order(2, Side.BUY, 100, 1))
        with pytest.raises(LogonRefused, match="revoked"):
            log_on(link, named[:2])
        assert revoked_among(link, named) == named[1:3]


@pytest.mark.parametrize(("protocol", "kind", "table"), [("http", "api-key", key), ("fix", "fix-client", client)])
def test_a_gateway_counts_the_differences_of_its_file(venue: CredentialVenue, protocol: str, kind: str, table):
    def differing() -> list[int]:
        own = (each for each in counts(venue.aeron_dir) if each.labels.get("state") == "differs")
        return [each.value for each in own]

    with Gateway(venue, protocol, table("counted") + table("uncounted")) as gateway:
        wait_for(lambda: differing() == [0])
        venue.admin(f"{kind} remove counted")
        wait_for(lambda: differing() == [1])
        gateway.write(table("uncounted"))
        venue.reload()
        wait_for(lambda: differing() == [0])


def test_commands_reach_an_http_gateway_and_spare_the_users_other_keys(venue: CredentialVenue):
    venue.admin("api-key add early", "early")
    with Gateway(venue, "http", key("kept", 'user = "desk"')) as gateway:
        venue.admin("api-key add late --user desk", "late")
        assert gateway.orders("early", "kept", "late") == [201] * 3
        with (
            open_socket(gateway.port, "/trade?cancel_on_disconnect=0", secret("kept")) as kept,
            open_socket(gateway.port, "/trade", secret("late")) as late,
        ):
            assert json.loads(kept.recv(TIMEOUT_S)) == json.loads(late.recv(TIMEOUT_S)) == {"ready": True}
            venue.admin("api-key remove late")
            with pytest.raises(ConnectionClosed, match="1008"):
                late.recv(TIMEOUT_S)
            assert gateway.orders("kept", "late") == [201, 401]
            assert kept.ping().wait(TIMEOUT_S)
        venue.admin("api-key rotate early", "rotated")
        assert gateway.orders("early", "rotated") == [401, 201]
    (session,) = (each for each in named_sessions(venue.client_config()) if each.name == "http early")
    assert session.client_tag not in [
        tag_of(ApiKey(name="early", hash=hash_of(secret(it)))) for it in ("early", "rotated")
    ]


def test_commands_reach_a_fix_gateway_which_stays_closed_without_clients(venue: CredentialVenue):
    with Gateway(venue, "fix") as gateway:
        venue.admin("fix-client add ACME", "ACME")
        with gateway.fix("ACME") as trader, gateway.fix("ACME", port=gateway.market_port) as subscriber:
            venue.admin("fix-client rotate ACME", "ACME2")
            for firm in (trader, subscriber):
                with pytest.raises(Disconnected, match="revoked"):
                    firm.receive(TIMEOUT_S)
        assert [gateway.trades("ACME", word) for word in ("ACME", "ACME2")] == [False, True]
        venue.admin("fix-client remove ACME")
        assert [gateway.trades(name, "ACME2") for name in ("ACME", "ANYONE")] == [False, False]
    files = [file for file in venue.folder.glob("*/**/*") if file.is_file()]
    assert [file for file in files if secret("ACME").encode() in file.read_bytes()] == []


def test_an_added_key_is_in_the_file_of_a_members_gateway_and_ends_with_an_edit(venue: CredentialVenue):
    beside = Gateway(venue, "http")
    beside.file.write_text(text := '[venue]\ncluster = "cluster.toml"\nkey-file = "operator.key"\n')
    with beside, Gateway(venue, "http") as remote:
        venue.admin("api-key add filed", "filed")
        venue.admin("api-key rotate filed", "refiled")
        assert hash_of(secret("refiled")) in beside.file.read_text()
        assert beside.orders("filed", "refiled") == remote.orders("filed", "refiled") == [401, 201]
        beside.file.write_text(text)
        venue.reload()
        assert beside.orders("refiled") == remote.orders("refiled") == [401]


def test_a_cut_off_http_gateway_serves_its_file_but_no_revoked_key(venue: CredentialVenue):
    tables = key("one", 'user = "firm"') + key("two", 'user = "firm"') + key("boss", 'scopes = ["administer"]')
    with Gateway(venue, "http", tables, is_cut_off=True) as gateway:
        assert gateway.orders("one", "two") == [201, 201]
        venue.fail_over()
        assert gateway.orders("one", "two") == [201, 201]
        with open_socket(gateway.port, "/trade", secret("two")) as two:
            two.recv(TIMEOUT_S)
            venue.admin("api-key remove two")
            assert gateway.orders("two") != [201]
            with pytest.raises(ConnectionClosed, match="1008"):
                two.recv(TIMEOUT_S)
        venue.admin("api-key remove boss")
        assert gateway.request("boss", "POST", "/admin/halt", {"instrument": "OAK"}) == 401
        wait_for(lambda: gateway.orders("one", "two") == [201, 401])
        wait_for(lambda: gateway.request("two", "GET", "/orders") == 401)
        assert "cannot be fetched" in str(gateway.timed_log())
        venue.admin("api-key add meanwhile", "meanwhile")
        gateway.set_cut_off(False)
        wait_for(lambda: gateway.orders("meanwhile") == [201])
        gateway.set_cut_off(True)
        gateway.restart(tables)
        assert gateway.orders("meanwhile", "two") == [201, 401]
        gateway.write("")
        assert "has not confirmed" in run_main("admin", "reload", "--aeron-dir", venue.aeron_dir).stdout
        assert gateway.orders("one") == [401]


def test_an_edit_of_a_fix_file_reaches_a_cut_off_gateway(venue: CredentialVenue):
    tables = client("STAYS") + '[client.OPEN]\n[client.COPY]\ndrop-copy-of = ["OPEN"]\n' + client("GOES")
    with (
        Gateway(venue, "fix", tables) as edited,
        Gateway(venue, "fix", tables, is_cut_off=True) as stale,
        edited.fix("GOES") as local,
        stale.fix("OPEN") as trader,
        stale.fix("COPY") as copy,
        stale.fix("OPEN", port=stale.market_port) as subscriber,
    ):
        edited.write(client("STAYS"))
        venue.reload()
        assert [stale.trades(name) for name in ("GOES", "STAYS")] == [False, True]
        for firm in (local, trader, copy, subscriber):
            with pytest.raises(Disconnected, match="revoked" if firm is local else None):
                firm.receive(TIMEOUT_S)


def test_a_restart_passes_edits_on_and_an_old_copy_revives_nothing(venue: CredentialVenue):
    tables = key("a") + key("b")
    with Gateway(venue, "http", tables) as edited, Gateway(venue, "http", tables) as other:
        edited.restart(key("b") + key("c"))
        assert (edited.orders(*"abc"), other.orders(*"abc")) == ([401, 201, 201], [401, 201, 401])
        edited.restart(tables)
        assert (edited.orders("a"), other.orders(*"ab")) == ([401], [401, 201])
        venue.admin("api-key remove b")
        edited.write("")
        venue.reload()
        edited.write(tables)
        assert "old copy" in run_main("admin", "reload", "--aeron-dir", venue.aeron_dir).stdout
        assert edited.orders("b") == other.orders("b") == [401]


def test_a_gateway_user_follows_another_member_and_misses_nothing_while_paused(venue: CredentialVenue):
    for user, role in (("relay", "gateway"), ("plain", "observe")):
        venue.admin(f"user add {user} --role trade --role {role}", user * 4)
    with Source.at(
        venue.cluster.config.member(1).peer, KeyLogon(secret("plain" * 4).encode(), "plain"), TIMEOUT_S
    ) as plain:
        for call in ("gateway view", "gateway edit"):
            with pytest.raises(OperationRefused):
                plain.call(call)
    gateway = Gateway(venue, "http", 'user = "relay"\n' + key("paused"))
    gateway.file.write_text(gateway.file.read_text().replace("operator.key", "../" + "relay" * 4))
    with gateway:
        assert gateway.orders("paused") == [201]
        transfer(venue.cluster.config, 2, timeout_s=TIMEOUT_S)
        gateway.process.send_signal(signal.SIGSTOP)
        try:
            venue.cluster.members[0].kill()
            venue.admin("api-key rotate paused", "resumed")
        finally:
            gateway.process.send_signal(signal.SIGCONT)
        assert gateway.orders("paused") != [201]
        wait_for(lambda: gateway.orders("paused", "resumed") == [401, 201])
    venue.cluster.members[0].start()
    venue.cluster.await_caught_up()


def test_commands_reach_the_gateways_whose_files_are_generated(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        host, file = hosts.create(), tmp_path / "secret"
        for kind in ("api-key", "fix-client"):
            host.run("admin", kind, "add", "NEW", file)
        password = file.read_text().strip()
        assert request(host.ports["http"], "/orders", password) == (200, [])
        with FixClient("127.0.0.1", host.ports["fix"], sender="NEW", target="SERIATIM", password=password) as firm:
            for kind in ("api-key", "fix-client"):
                host.run("admin", kind, "remove", "NEW")
            with pytest.raises(Disconnected, match="revoked"):
                firm.receive(TIMEOUT_S)
        assert request(host.ports["http"], "/orders", password)[0] == 401


def test_running_gateways_keep_their_keys_and_clients_through_the_upgrade(tmp_path: Path):
    with (
        CredentialVenue(tmp_path, "--logic-version", "7") as venue,
        Gateway(venue, "http", key("a") + key("b")) as http,
        Gateway(venue, "fix", client("OLD")) as fix,
    ):
        assert (http.orders(*"ab"), fix.trades("OLD")) == ([201, 201], True)
        for member in venue.cluster.members:
            member.stop()
            index = member.command.index("--logic-version")
            del member.command[index : index + 2]
            member.start()
            venue.cluster.await_caught_up()
        output_of("cluster", "upgrade", venue.cluster.file)
        store = SettingsStore(venue.cluster.leader().journal)
        wait_for(lambda: {"api-key/a", "fix-client/OLD"} <= store.read().entries.keys())
        assert venue.admin("api-key remove a") == ""
        assert (http.orders(*"ab"), fix.trades("OLD")) == ([401, 201], True)
