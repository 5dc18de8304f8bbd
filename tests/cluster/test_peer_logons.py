"""The peer service's callers without a certificate: users with logon keys, and strangers with a pin."""

import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from seriatim.cluster.certificates import authority_pin, tls_context
from seriatim.cluster.peer_service import server
from seriatim.cluster.peer_service.calls import Handler
from seriatim.cluster.peer_service.logons import FAILURE_INTERVAL_S, USER_CALL, user_handler
from seriatim.cluster.peer_service.protocol import AuthenticationFailed, PeerError, receive_message, send_message
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import KeyLogon, PinnedAuthority, TlsSocket
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Settings
from seriatim.errors import OperationRefused
from tests.cluster.cluster_help import new_cluster
from tests.waiting import TIMEOUT_S

OPERATOR, ALICE, BOB = KeyLogon(b"o" * 32), KeyLogon(b"a" * 32, "alice"), KeyLogon(b"b" * 32, "bob")
USERS = {logon.user: {"keys": [logon.key.hex()], "roles": 2} for logon in (OPERATOR, ALICE, BOB)}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SettingsKeeper]:
    cluster = new_cluster(tmp_path_factory.mktemp("logons")).config
    with PeerService(cluster, 1) as service, SettingsKeeper(service, 1) as keeper:
        service.handlers[USER_CALL] = user_handler(keeper.await_change, lambda: USERS)
        service.handlers["echo"] = Handler(lambda call: call._asdict(), lambda _: True)
        yield keeper


def connect(node: SettingsKeeper, tls: KeyLogon | PinnedAuthority | None = None) -> Source:
    return Source.at(node.cluster.member(1).peer, tls or PinnedAuthority(authority_pin(node.cluster, 1)), TIMEOUT_S)


@pytest.mark.parametrize(
    ("tls", "caller"),
    [(OPERATOR, ["user", 0, "", 2]), (ALICE, ["user", 0, "alice", 2]), (None, ["stranger", 0, "", 0])],
)
def test_a_caller_gets_only_what_its_key_permits(node: SettingsKeeper, tls: KeyLogon | None, caller: list):
    with connect(node, tls) as source:
        assert (source.cluster_id, source.member_id) == (node.cluster.cluster_id, 1)
        assert source.call("echo")["caller"] == caller
        refused = [{"get": name, "first": 1, "member": 2} for name in ("blocks", "inventory", "snapshot", "watch")]
        refused += [{"claim": 1, "standby": 101}, {"call": 0, "fields": 0, "get": "inventory"}]
        if tls is OPERATOR:
            assert source.status()["state"] == "starting"
            assert source.operate("transfer", 2)["temporary"]
            assert source.call("echo", text=(text := "x" * (6 << 20)))["fields"]["text"] == text
        else:
            refused += [{"get": "status"}, {"do": "remove", "member": 2}, {"do": "change", "change": {}}]
        for request in refused:
            with pytest.raises(PeerError, match="does not permit"):
                source._request(**request)
        for name in ("settings", USER_CALL):
            with pytest.raises(OperationRefused):
                source.call(name, after=0, user="", revision=0)


def test_wrong_keys_are_refused_one_at_a_time(node: SettingsKeeper):
    started_at, wrong = time.monotonic(), [KeyLogon(ALICE.key), KeyLogon(OPERATOR.key, "alice"), KeyLogon(b"", "eve")]
    with ThreadPoolExecutor(3) as pool:
        attempts = [pool.submit(connect, node, logon) for logon in wrong]
    assert all(isinstance(attempt.exception(), AuthenticationFailed) for attempt in attempts)
    assert time.monotonic() - started_at >= 3 * FAILURE_INTERVAL_S


def test_a_revocation_ends_an_open_connection(node: SettingsKeeper):
    with connect(node, BOB) as source:
        node.publish(Settings(1, {f"user/{name}": USERS[name] for name in ("", "alice")}, "00" * 32))
        with pytest.raises(AuthenticationFailed):
            source.call("echo")


def test_a_joiner_checks_the_authority(node: SettingsKeeper):
    with pytest.raises(AuthenticationFailed, match="authority"):
        connect(node, PinnedAuthority(bytes(32)))


def test_a_proof_is_valid_for_one_connection_and_direction(node: SettingsKeeper):
    own = node.cluster.member(2)
    tls = tls_context(own.certificate, own.key, node.cluster.ca, is_server=True)
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        listener.settimeout(TIMEOUT_S)
        client = pool.submit(Source.at, f"127.0.0.1:{listener.getsockname()[1]}", OPERATOR, TIMEOUT_S)
        with TlsSocket(listener.accept()[0], tls.native, None, TIMEOUT_S) as keyless_server:
            keyless_server.handshake()
            request, _ = receive_message(keyless_server.recv_into, 1_000)
            send_message(keyless_server, request)
            assert "cannot prove the key" in str(client.exception())
    with connect(node) as source, pytest.raises(AuthenticationFailed):
        source._request(**request)


def test_strangers_are_limited_and_lock_nobody_out(node: SettingsKeeper):
    with connect(node) as source, pytest.raises(PeerError):
        source.call("echo", text="x" * server.STRANGER_BYTES_MAX)
    with connect(node) as source:
        for _ in range(server.STRANGER_REQUESTS_MAX):
            source.call("echo")
        with pytest.raises(PeerError):
            source.call("echo")
    with ExitStack() as stack:
        (oldest := stack.enter_context(connect(node))).call("echo")
        for _ in range(server.STRANGERS_MAX):
            stack.enter_context(connect(node)).call("echo")
        assert stack.enter_context(connect(node, OPERATOR)).status()
        with pytest.raises(PeerError):
            oldest.call("echo")
