"""Encrypted UDP to a node, a recorder and a cluster."""

import asyncio
import shutil
import signal
import struct
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import AsyncClient, Client, ClientConfig, Link
from seriatim._transport.grpc_relay import open_channel
from seriatim.auth._tls import read_server_certificate
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.clients import venue_config
from seriatim.config import Fallback, NodeConfig
from seriatim.engine import EventKind
from seriatim.errors import ConfigError, Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.recorder.follow import Follower, follow
from seriatim.tools.commands.keygen import write_tls_files
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.file import read_venue_file
from seriatim.venue.settings_files import create_keys, settings_files
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from tests.bus.bus_help import (
    counters,
    flow,
    has_logged,
    instrument,
    numbers_by_session,
    order,
    popen,
    run_command,
    send_all,
    small_node,
    stamped,
)
from tests.bus.datagram_relay import Alteration, DatagramRelay, udp
from tests.bus.messages import logged, numbered
from tests.gateways import deployment
from tests.gateways.http_venue import HttpClient, write_http_config
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

BIDS_ONLY = 2
"""The id of an instrument that never trades."""
ORDER_IDS = count(0x1122334455660000)


class EncryptedVenue(Venue):
    """A node and its recorder on UDP. Clients use the node's media driver."""

    def __init__(self, folder: Path, *options: str) -> None:
        self.tls, self.port, self.recorder_port = write_tls_files(folder / "tls"), free_port(), free_port()
        node = *self.tls.server_options, *options, "--ingress", udp(self.port)
        recorder = *self.tls.server_options, *options, *SMALL_LOG, "--serve", udp(self.recorder_port)
        super().__init__(folder, node=node, recorder=recorder, listing=[instrument(1), instrument(BIDS_ONLY)])

    def config(self, **settings: Any) -> ClientConfig:
        defaults = {"ingress": udp(self.port), "recorder": udp(self.recorder_port), "tls_ca_file": self.tls.ca}
        return self.client_config(**defaults | settings)

    def follow(self, *arguments: Any, **settings: Any) -> Follower:
        settings = {"channel": udp(self.recorder_port), "tls_ca_file": self.tls.ca} | settings
        return follow(*arguments, aeron_dir=self.node.aeron_dir, key=self.node.key, timeout_s=TIMEOUT_S, **settings)


@pytest.fixture(scope="module")
def lenient(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EncryptedVenue]:
    with EncryptedVenue(tmp_path_factory.mktemp("lenient")) as venue:
        yield venue


@pytest.fixture(scope="module")
def strict(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EncryptedVenue]:
    with EncryptedVenue(tmp_path_factory.mktemp("strict"), "--require-tls") as venue:
        yield venue


def bid(client: Client, **fields: Any) -> Any:
    """Send an order that rests, and return its ack."""
    events = client.call(order(next(ORDER_IDS), instrument=BIDS_ONLY, **fields))
    (ack,) = events[events["kind"] != EventKind.OUTCOME]  # a resend may add an Outcome
    assert ack["kind"] == EventKind.ACCEPTED
    return ack


def rows_until(follower: Follower, seq: int) -> np.ndarray:
    batches: list[np.ndarray] = []

    def has_arrived() -> bool:
        batches.extend(batch.rows for batch in iter(follower.poll, None) if len(batch))
        return bool(batches) and batches[-1]["seq"][-1] >= seq

    wait_for(has_arrived)
    rows = np.concatenate(batches)
    return rows[rows["seq"] <= seq]


def flip_a_bit(payload: bytes) -> bytes:
    middle = len(payload) // 2
    return payload[:middle] + bytes([payload[middle] ^ 1]) + payload[middle + 1 :]


def replay_earlier_payload() -> Alteration:
    """Replace a payload with an earlier one of the same length. Aeron would discard a simple duplicate datagram."""
    by_length: dict[int, bytes] = {}
    return lambda payload: None if (earlier := by_length.setdefault(len(payload), payload)) is payload else earlier


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_a_capture_shows_the_fields_of_an_order_only_without_encryption(lenient: EncryptedVenue, is_encrypted: bool):
    ca = lenient.tls.ca if is_encrypted else None
    with DatagramRelay(lenient.port) as node, DatagramRelay(lenient.recorder_port) as recorder:
        with Client(lenient.config(ingress=node.requests.channel, egress=node.egress, tls_ca_file=ca)) as client:
            ack = bid(client, price=7_654_321, quantity=1_234_567)
        route = {"channel": recorder.requests.channel, "response_channel": recorder.egress}
        with lenient.follow(ack["seq"], "events", tls_ca_file=ca, **route) as follower:
            assert rows_until(follower, ack["seq"])["price"].tolist() == [7_654_321]
    fields = [struct.pack("<q", value) for value in (ack["cl_ord_id"], 7_654_321, 1_234_567)]
    for direction in (node.requests, node.responses, recorder.responses):
        assert (b"SR-TLS" in direction.captured) == is_encrypted
        assert [field in direction.captured for field in fields] == [not is_encrypted] * 3


@pytest.mark.parametrize("direction_name", ["requests", "responses"])
@pytest.mark.parametrize("fault", ["changed", "repeated"])
def test_an_altered_datagram_ends_the_connection_and_each_order_is_executed_once(
    strict: EncryptedVenue, direction_name: str, fault: str
):
    failures = counters(strict.node.aeron_dir)["tls failures"]
    with (
        DatagramRelay(strict.port) as relay,
        Link(strict.config(ingress=relay.requests.channel, egress=relay.egress)) as link,
    ):
        direction, client = getattr(relay, direction_name), link.session()
        direction.alter = flip_a_bit if fault == "changed" else replay_earlier_payload()
        ids = [int(bid(client)["cl_ord_id"]) for _ in range(10)]
        assert (direction.alter, link.connections > 1) == (None, True)
        bodies = [command.body for command in stamped(strict.node.journal) if command.session == client.session]
    assert bodies == [order(each, instrument=BIDS_ONLY).encode() for each in ids]
    if direction_name == "requests":
        wait_for(lambda: counters(strict.node.aeron_dir)["tls failures"] > failures)


@pytest.mark.system
def test_a_burst_can_be_sent_replayed_and_followed_despite_a_corrupted_datagram(strict: EncryptedVenue):
    with Client(strict.config()) as client:
        start = client.last_event
        events = send_all(client, flow(1, 20_000))
    first, last = events["seq"][[0, -1]]
    with Client(strict.config(), session=client.session, last_event=start) as resumed:
        missed: list[np.ndarray] = []
        wait_for(lambda: missed.append(resumed.poll()) or sum(map(len, missed)) >= len(events))
    fields = ["seq", "kind", "cl_ord_id", "price", "quantity"]
    assert np.array_equal(np.concatenate(missed)[fields], events[fields])
    with strict.follow(first) as follower:
        assert rows_until(follower, last)["seq"].tolist() == list(range(first, last + 1))
    with DatagramRelay(strict.recorder_port) as relay:
        relay.responses.alter = lambda payload: flip_a_bit(payload) if len(relay.responses.captured) > 1 << 20 else None
        with strict.follow(first, "events", channel=relay.requests.channel, response_channel=relay.egress) as follower:
            rows = rows_until(follower, last)
    assert relay.responses.alter is None
    with follow(first, "events", journal=strict.node.journal) as local:
        assert np.array_equal(rows[fields], rows_until(local, last)[fields])


def test_every_kind_of_client_can_encrypt(strict: EncryptedVenue):
    async def call() -> list[int]:
        async with AsyncClient(strict.config()) as client:
            return (await client.call(order(1, instrument=BIDS_ONLY)))["kind"].tolist()

    assert asyncio.run(call()) == [EventKind.ACCEPTED]
    with Link(strict.config()) as link:
        for session in link.sessions(2):
            assert [bid(session)["cl_ord_id"]] == session.orders().orders["cl_ord_id"].tolist()
            assert session.balances() == ()
    connection = "--ingress", udp(strict.port), "--aeron-dir", strict.node.aeron_dir, "--key-file", strict.node.key_file
    definition = "3", "ELM", "--tick-size", "1", "--lot-size", "1", "--timeout", TIMEOUT_S
    run_command("admin", "instrument", "define", *definition, *connection, "--tls-ca-file", strict.tls.ca)


@pytest.mark.system
def test_a_gateway_encrypts_its_connections_to_the_venue(strict: EncryptedVenue):
    pytest.importorskip("grpc")
    file = strict.tls.ca.with_name("grpc.toml")
    channels = f'ingress = "{udp(strict.port)}"\nrecorder = "{udp(strict.recorder_port)}"'
    file.write_text(f'[venue]\n{channels}\ntls-ca-file = "ca.pem"\n')
    with GatewayProcess(strict.node.aeron_dir, "--config", str(file), protocol="grpc") as gateway:
        config = strict.config(ingress=udp(free_port()), tls_ca_file=None, fallback=f"127.0.0.1:{gateway.port}")
        with Client(config) as client:
            assert [bid(client)["cl_ord_id"]] == client.orders().orders["cl_ord_id"].tolist()


@pytest.mark.system
def test_the_grpc_gateway_encrypts_without_a_settings_file(strict: EncryptedVenue, tmp_path: Path):
    pytest.importorskip("grpc")
    file = init_cluster(tmp_path, segment_bytes=2 << 20)
    options = "--cluster", str(file), "--tls-ca-file", str(strict.tls.ca)
    with (
        SupervisedCluster(file, (*strict.tls.server_options, "--require-tls")) as cluster,
        GatewayProcess(strict.node.aeron_dir, *options, protocol="grpc") as gateway,
    ):
        route = {"ingress": udp(free_port()), "fallback": f"127.0.0.1:{gateway.port}"}
        with Client(strict.config(key=cluster.key, tls_ca_file=None, recorder="", **route)) as client:
            client.call(instrument(BIDS_ONLY))
            bid(client)


def test_a_plain_client_is_refused_if_encryption_is_required(strict: EncryptedVenue):
    with pytest.raises(Disconnected, match="requires encryption"):
        Client(strict.config(tls_ca_file=None)).connect()
    with pytest.raises(Disconnected, match="requires encryption"):
        strict.follow(tls_ca_file=None)


@pytest.mark.system
def test_an_encrypting_client_never_falls_back_to_plain(lenient: EncryptedVenue, tmp_path: Path):
    other_ca = write_tls_files(tmp_path).ca
    with pytest.raises(Disconnected, match="invalid peer certificate"):
        Client(lenient.config(tls_ca_file=other_ca)).connect()
    with pytest.raises(Disconnected, match="invalid peer certificate"):
        lenient.follow(tls_ca_file=other_ca)
    with pytest.raises(ConfigError, match="encrypted fallback"):
        lenient.config(fallback=Fallback("127.0.0.1:9321"))
    with (
        small_node(tmp_path / "journal", ingress=udp(free_port())) as node,
        pytest.raises(Disconnected, match="offers no encryption"),
    ):
        Client(node.client_config(tls_ca_file=other_ca, timeout_s=TIMEOUT_S)).connect()


def test_sighup_replaces_the_certificate_for_new_connections_and_refuses_a_bad_one(
    lenient: EncryptedVenue, tmp_path: Path
):
    def reload(outcome: str) -> None:
        for process in (lenient.node, lenient.recorder):
            popen(process).send_signal(signal.SIGHUP)
            wait_for(lambda process=process: has_logged(process, outcome))
        with Client(lenient.config()) as client:
            client.orders()

    old, new = lenient.config(), write_tls_files(tmp_path)
    first_key = new.key.read_text()
    run_command("keygen", "--tls", "--renew", tmp_path)
    assert new.key.read_text() != first_key
    with Client(old) as connected:
        shutil.copy(new.certificate, lenient.tls.certificate)
        reload("the key belongs to another certificate")
        shutil.copytree(tmp_path, lenient.tls.ca.parent, dirs_exist_ok=True)
        reload("settings reloaded")
        bid(connected)  # still the old connection: a reconnect with the old CA would fail
    with pytest.raises(Disconnected, match="invalid peer certificate"):
        Client(old).connect()
    with Client(replace(old, tls_ca=(old.tls_ca or b"") + new.ca.read_bytes())) as client:
        bid(client)


@pytest.mark.system
def test_an_encrypted_client_rides_through_a_transfer_and_a_failover(strict: EncryptedVenue, tmp_path: Path):
    file, tls = init_cluster(tmp_path / "cluster", segment_bytes=2 << 20), write_tls_files(tmp_path / "tls")
    with SupervisedCluster(file, (*tls.server_options, "--require-tls")) as cluster:
        shutil.copytree(strict.tls.ca.parent, tls.ca.parent, dirs_exist_ok=True)  # members reload it too
        for member in cluster.members:
            popen(member).send_signal(signal.SIGHUP)
            wait_for(lambda member=member: has_logged(member, "settings reloaded"))
        connection = cluster.connection(strict.node.aeron_dir)
        with Client(
            venue_config(**connection, tls_ca_file=tls.ca, timeout_s=TIMEOUT_S, reconnect_s=TIMEOUT_S)
        ) as client:
            client.call(instrument())
            for fault in (lambda: run_command("cluster", "transfer", file), lambda: cluster.leader().kill()):
                assert client.send(flow(2, 500, client.next_number)) == 500
                fault()
                send_all(client, flow(3, 500, client.next_number))
        journal = cluster.leader().journal
        cluster.stop()
    assert numbers_by_session(stamped(journal))[client.session] == list(range(1, 2_002))


@pytest.mark.system
def test_a_reconnecting_link_stops_trusting_a_replaced_ca(strict: EncryptedVenue, tmp_path: Path):
    old, new, ingress = write_tls_files(tmp_path / "old"), write_tls_files(tmp_path / "new"), udp(free_port())
    with small_node(tmp_path / "journal", None, *old.server_options, ingress=ingress) as node:
        config = node.client_config(aeron_dir=strict.node.aeron_dir, tls_ca_file=old.ca, timeout_s=TIMEOUT_S)
        with Link(config) as link:
            node.stop()
            wait_for(lambda: not link.is_connected)
            with pytest.raises(Disconnected):
                link.wait_connected(1)
            link.set_tls_ca(new.ca.read_bytes())
            node.start()
            with pytest.raises(Disconnected):
                link.wait_connected(4)
            link.set_tls_ca(old.ca.read_bytes())
            link.wait_connected(TIMEOUT_S)


@pytest.mark.system
def test_gateways_adopt_a_new_authority_without_a_restart(tmp_path: Path):
    pytest.importorskip("grpc")
    with EncryptedVenue(tmp_path, "--require-tls") as venue, ExitStack() as stack:
        new = write_tls_files(tmp_path / "new")
        channels = f'ingress = "{udp(venue.port)}"\nrecorder = "{udp(venue.recorder_port)}"'
        plain = f"[venue]\n{channels}\n"
        encrypted, key = plain + 'tls-ca-file = "tls/ca.pem"\n', f'key-file = "{venue.node.key_file}"\n'
        write_http_config(tmp_path, encrypted + key)
        (tmp_path / "fix.toml").write_text(encrypted + key)
        (tmp_path / "grpc.toml").write_text(encrypted)
        fix, http, grpc = gateways = [
            venue.add_gateway(name, "--config", str(tmp_path / f"{name}.toml")) for name in ("fix", "http", "grpc")
        ]
        venue.start()
        shutil.copytree(new.ca.parent, venue.tls.ca.parent, dirs_exist_ok=True)
        for gateway in gateways:
            popen(gateway).send_signal(signal.SIGHUP)
            wait_for(lambda gateway=gateway: has_logged(gateway, "settings reloaded"))
        for server in (venue.node, venue.recorder):  # ends the connections verified with the old CA
            server.stop()
            server.start()

        web, symbol = HttpClient(http.port), instrument(BIDS_ONLY).symbol
        wait_for(lambda: web.order("buy", 1, "100", instrument=symbol).status == 201)
        firm = FixClient("127.0.0.1", fix.port, sender="FIRM", target="SERIATIM", timeout_s=TIMEOUT_S)
        stack.push(firm)
        deployment.log_on(firm)
        assert deployment.request(firm, "D", deployment.order("a", deployment.BUY, 1, "100", symbol))[150] == "0"
        relayed = venue.config(ingress=udp(free_port()), tls_ca_file=None, fallback=f"127.0.0.1:{grpc.port}")
        with Client(relayed) as client:
            bid(client)

        (tmp_path / "grpc.toml").write_text(plain)
        popen(grpc).send_signal(signal.SIGHUP)
        wait_for(lambda: has_logged(grpc, "removing tls-ca-file needs a restart"))


def test_a_fallback_reads_its_certificates_like_any_other_pem_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    grpc, pem, passed = pytest.importorskip("grpc"), write_tls_files(tmp_path).ca.read_text(), []
    (tmp_path / "windows.pem").write_text(pem, encoding="utf-16")
    monkeypatch.setattr(grpc, "ssl_channel_credentials", lambda *pems: passed.extend(pems))
    monkeypatch.setattr(grpc, "secure_channel", lambda *_: None)
    open_channel(Fallback("127.0.0.1:9321", authorities=tmp_path / "windows.pem"))
    assert passed == [pem.encode(), None, None]


def test_unusable_files_and_settings_are_refused_with_the_cause(tmp_path: Path):
    tls, other = write_tls_files(tmp_path / "tls"), write_tls_files(tmp_path / "other")
    assert [file.stat().st_mode & 0o77 for file in (tls.ca_key, tls.key)] == [0, 0]
    shutil.copy(tls.ca_key, other.ca_key)
    for cause, attempt in {
        "already exists": lambda: write_tls_files(tls.ca.parent),
        "is not the key of": lambda: write_tls_files(other.ca.parent, renew=True),
        "tls_ca cannot be used": lambda: ClientConfig(tls_ca=b""),
        "must be a path": lambda: ClientConfig(tls_ca_file=""),
        "no PEM certificate": lambda: ClientConfig(tls_ca_file=tls.key),
        "needs both": lambda: NodeConfig(journal=tmp_path, require_tls=True),
        "not issued for": lambda: read_server_certificate(tls.ca, tls.ca_key),
    }.items():
        with pytest.raises(ConfigError, match=cause):
            attempt()


@pytest.mark.skipif(shutil.which("openssl") is None, reason="needs openssl")
def test_a_server_refuses_a_certificate_that_every_client_would_refuse(tmp_path: Path):
    def load(extension: str, first_year: int = 2020) -> object:
        (tmp_path / "index").write_text("")
        for command in (
            "req -newkey ed25519 -nodes -keyout own.key -out own.csr -subj /CN=own "
            f"-addext subjectAltName=DNS:venue.seriatim.invalid -addext {extension}",
            "ca -config ca.cnf -name ca -batch -create_serial -md sha256 -outdir . -cert ca.pem -keyfile ca.key "
            f"-in own.csr -out own.pem -startdate {first_year}0101000000Z -enddate 22000101000000Z",
        ):
            subprocess.run(["openssl", *command.split()], cwd=tmp_path, check=True, timeout=TIMEOUT_S)
        return read_server_certificate(tmp_path / "own.pem", tmp_path / "own.key")

    write_tls_files(tmp_path)
    settings = "[ca] database=index serial=serial copy_extensions=copy policy=policy [policy] commonName=supplied"
    (tmp_path / "ca.cnf").write_text(settings.replace(" ", "\n"))
    assert load("extendedKeyUsage=serverAuth")
    with pytest.raises(ConfigError, match="CA:FALSE"):
        load("basicConstraints=CA:TRUE")
    with pytest.raises(ConfigError, match="server certificate"):
        load("extendedKeyUsage=clientAuth")
    with pytest.raises(ConfigError, match="not valid yet"):
        load("extendedKeyUsage=serverAuth", 2199)


def test_a_venue_file_is_refused_if_its_cluster_would_refuse_its_own_gateways_and_sinks(tmp_path: Path):
    def read(setting: str) -> None:
        tables = "[http.venue]", "[fix.venue]", '[sink.parquet]\nto = "tables"'
        text = '[recorder]\ntls-certificate = "tls/server.pem"\ntls-key = "tls/server.key"\nrequire-tls = true\n'
        (tmp_path / "venue.toml").write_text(text + "".join(f"{table}\n{setting}\n" for table in tables))
        venue = read_venue_file(tmp_path, command_named)
        create_keys(tmp_path, venue, None)
        settings_files(tmp_path, venue, None, "driver")

    write_tls_files(tmp_path / "tls")
    read("")  # with a single node, gateways and sinks use IPC
    init_cluster(tmp_path, with_recorders=True, segment_bytes=2 << 20)
    with pytest.raises(ConfigError, match=r"tls-ca-file.*\[fix.venue], \[http.venue], \[sink.parquet]"):
        read("")
    read('tls-ca-file = "tls/ca.pem"')


@pytest.mark.system
@pytest.mark.parametrize("settings", [{}, {"tls_ca_file": None}], ids=["encrypted", "plain"])
def test_the_largest_messages_are_published_over_udp(lenient: EncryptedVenue, settings: dict[str, Any]):
    payloads = numbered(1_200, 16_000)
    with Client(lenient.config(**settings)) as client:
        client.publish_many(topic := f"large {client.session}", payloads, key="k")
    assert list(logged(lenient.node, topic).values()) == payloads
