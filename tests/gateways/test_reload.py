"""A node and its gateways reload keys and certificates, and all TLS ports accept the same client certificates."""

import asyncio
import json
import signal
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from http.client import HTTPSConnection
from pathlib import Path
from types import SimpleNamespace

import pytest
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import ClientConnection, connect

from seriatim import Client
from seriatim.auth.keys import read_key
from seriatim.config import Fallback
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.errors import LogonRefused
from seriatim.gateways.http.keys import hash_of
from seriatim.gateways.settings import Tls
from seriatim.gateways.tls import LoadedTls
from seriatim.metrics.counters import counts
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import has_logged, popen
from tests.command_line import output_of, run_main
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

grpc_credentials = pytest.importorskip("seriatim.gateways.grpc.credentials")

NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
LEAF = "-addext basicConstraints=critical,CA:FALSE"
AUTHORITIES = "authority", "self_signed", "self_signed_leaf"
GATEWAYS = "grpc", "fix", "http"
ACCEPTED = "self_signed", "self_signed_leaf", "version_1", "marked_as_ca", "chained"
REFUSED = "stranger", "same_issuer_name", "expired", "for_servers", "issued_by_leaf", "wrong_key_usage", ""


def openssl(folder: Path, line: str) -> None:
    subprocess.run(["openssl", *line.split()], cwd=folder, check=True, capture_output=True)


def create_certificate(folder: Path, name: str, options: str = "", issuer: str = "") -> None:
    signer = f"-CA {issuer}.pem -CAkey {issuer}.key" if issuer else ""
    openssl(folder, f"req -x509 {NEW_KEY} -keyout {name}.key -out {name}.pem -subj /CN={name} {signer} {options}")


def renew(folder: Path, days: int) -> None:
    create_certificate(folder, "server", f"{LEAF} -days {days} -addext subjectAltName=IP:127.0.0.1", "authority")


def join(folder: Path, target: str, *names: str) -> None:
    (folder / f"{target}.pem").write_text("".join((folder / f"{name}.pem").read_text() for name in names))


def create_certificates(folder: Path) -> None:
    create_certificate(folder, "authority", "-addext keyUsage=keyCertSign")
    for name in ("self_signed", "stranger"):
        create_certificate(folder, name)
    create_certificate(folder, "self_signed_leaf", LEAF)
    create_certificate(folder, "namesake", "-subj /CN=authority")
    create_certificate(folder, "marked_as_ca", issuer="authority")
    create_certificate(folder, "for_servers", "-addext extendedKeyUsage=serverAuth", "authority")
    create_certificate(folder, "leaf", LEAF, "authority")
    create_certificate(folder, "crl_signer", "-addext keyUsage=cRLSign", "authority")
    for name, issuer in (("chained", "marked_as_ca"), ("issued_by_leaf", "leaf"), ("wrong_key_usage", "crl_signer")):
        create_certificate(folder, name, LEAF, issuer)
        join(folder, name, name, issuer)
    for name, ca, days in (
        ("version_1", "authority", 9),
        ("expired", "authority", 0),
        ("same_issuer_name", "namesake", 9),
    ):
        openssl(folder, f"req {NEW_KEY} -keyout {name}.key -out {name}.csr -subj /CN={name}")
        openssl(folder, f"x509 -req -in {name}.csr -CA {ca}.pem -CAkey {ca}.key -days {days} -out {name}.pem")
    renew(folder, 30)
    join(folder, "firms", *AUTHORITIES)


class TlsVenue(Venue):
    """All three gateways with mutual TLS, and their `ports`."""

    def __init__(self, folder: Path) -> None:
        self.ports = {"http market": free_port(), "fix market": free_port()}
        gateways = {kind: ["--config", folder / f"{kind}.toml"] for kind in GATEWAYS}
        for kind in ("fix", "http"):
            gateways[kind] += "--market-data", f"127.0.0.1:{self.ports[f'{kind} market']}"
        super().__init__(folder, users={}, recorder=SMALL_LOG, **gateways)
        self.ports |= {kind: self.processes[kind].port for kind in gateways}

    def admin(self, *arguments: object) -> str:
        return output_of("admin", *arguments, "--aeron-dir", self.aeron_dir)

    def refusal(self, *arguments: object) -> str:
        result = run_main("admin", *arguments, "--aeron-dir", self.aeron_dir)
        assert result.returncode == 1
        return result.stdout + result.stderr

    def metric(self, kind: str, name: str) -> list[int]:
        found = (each for each in counts(self.aeron_dir) if each.name == name)
        return [each.value for each in found if each.labels.get("name", "").startswith(kind) or each.who == kind]

    def context(self, firm: str) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.folder / "authority.pem")
        if firm:
            context.load_cert_chain(self.folder / f"{firm}.pem", self.folder / f"{firm}.key")
        return context

    def shown_certificates(self, firm: str) -> dict[str, bytes | None]:
        """Return the server certificate of each port that accepts the firm."""
        context, shown = self.context(firm), {}
        context.maximum_version = ssl.TLSVersion.TLSv1_2  # in TLS 1.3 the refusal comes after the handshake
        context.set_alpn_protocols(["h2", "http/1.1"])
        for name, port in self.ports.items():
            plain = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
            with (
                suppress(ssl.SSLError, ConnectionError),
                context.wrap_socket(plain, server_hostname="127.0.0.1") as tls,
            ):
                shown[name] = tls.getpeercert(binary_form=True)
        return shown

    def websockets(self, stack: ExitStack, firm: str, key: str = "srt_alice") -> list[ClientConnection]:
        options = {"ssl": self.context(firm), "additional_headers": {"Authorization": f"Bearer {key}"}}
        urls = f"wss://127.0.0.1:{self.ports['http']}/stream", f"wss://127.0.0.1:{self.ports['http market']}/"
        orders, market = (stack.enter_context(connect(url, open_timeout=TIMEOUT_S, **options)) for url in urls)
        orders.recv(TIMEOUT_S)
        return [orders, market]

    def client(self, user: str = "", firm: str = "") -> Client:
        """A client over IPC, or over gRPC with the firm's certificate."""
        if not firm:
            return super().client(user)
        files = (self.folder / name for name in ("authority.pem", f"{firm}.pem", f"{firm}.key"))
        fallback = Fallback(f"127.0.0.1:{self.ports['grpc']}", *files)
        return Client(
            self.client_config(user, fallback=fallback, ingress=f"aeron:udp?endpoint=127.0.0.1:{free_port()}")
        )


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TlsVenue]:
    folder = tmp_path_factory.mktemp("venue")
    create_certificates(folder)
    expired_at = time.time() + 1
    tls = '[tls]\ncertificate = "server.pem"\nkey = "server.key"\nauthorities = "firms.pem"\n'
    keyed = f'{tls}[venue]\nkey-file = "operator.key"\n'
    texts = {"grpc": tls, "fix": keyed, "http": f'{keyed}[key.alice]\nhash = "{hash_of("srt_alice")}"\n'}
    for name, text in texts.items():
        (folder / f"{name}.toml").write_text(text)
    with TlsVenue(folder) as venue:
        wait_for(lambda: time.time() > expired_at)
        yield venue


def can_trade(client: Client) -> bool:
    return client.call(NewOrder(client.next_number, 1, Side.BUY, 1, 1))[0]["kind"] == EventKind.ACCEPTED


def assert_closed(websockets: list[ClientConnection], match: str | None = None) -> None:
    for websocket in websockets:
        with pytest.raises(ConnectionClosed, match=match):
            websocket.recv(TIMEOUT_S)


def assert_open(websockets: list[ClientConnection]) -> None:
    assert all(websocket.ping().wait(TIMEOUT_S) for websocket in websockets)


@pytest.mark.system
@pytest.mark.parametrize("firm", ACCEPTED + REFUSED)
def test_a_certificate_is_accepted_on_all_ports_or_on_none(venue: TlsVenue, firm: str):
    assert set(venue.shown_certificates(firm)) == set(venue.ports if firm in ACCEPTED else ())


@pytest.mark.system
def test_http_and_grpc_accept_a_signature_that_webpki_lacks_until_its_authority_is_removed(venue: TlsVenue):
    create_certificate(venue.folder, "sha512", f"{LEAF} -sha512", "authority")
    with closing(HTTPSConnection("127.0.0.1", venue.ports["http"], context=venue.context("sha512"))) as connection:
        connection.request("GET", "/orders")
        assert connection.getresponse().status == 401
    certificate, key, chain = (venue.folder / name for name in ("server.pem", "server.key", "sha512.pem"))
    before = LoadedTls(Tls(certificate=certificate, key=key, authorities=venue.folder / "firms.pem"))
    after = LoadedTls(Tls(certificate=certificate, key=key, authorities=venue.folder / "self_signed.pem"), before)
    assert [tls.refuses(chain.read_bytes()) for tls in (before, after)] == [False, True]


@pytest.mark.system
def test_an_intermediate_can_be_the_only_authority_on_all_ports(venue: TlsVenue):
    with ExitStack() as stack:
        stack.callback(venue.admin, "reload")
        stack.callback(join, venue.folder, "firms", *AUTHORITIES)
        join(venue.folder, "firms", "marked_as_ca")
        venue.admin("reload")
        assert set(venue.shown_certificates("chained")) == set(venue.ports)
        assert not venue.shown_certificates("leaf")
        venue.client(firm="chained").close()


def test_a_native_port_sends_close_notify_and_no_session_ticket(venue: TlsVenue):
    """A ticket can make a client with a reader thread lose its first request."""
    plain = socket.create_connection(("127.0.0.1", venue.ports["http market"]), TIMEOUT_S)
    context = venue.context("version_1")
    with context.wrap_socket(plain, server_hostname="127.0.0.1", suppress_ragged_eofs=False) as tls:
        tls.sendall(b"GET / HTTP/1.1\r\nHost: venue\r\n\r\n")
        assert b"".join(iter(tls.recv, b"")).startswith(b"HTTP/1.1 426")
        assert (tls.version(), tls.session.has_ticket) == ("TLSv1.3", False)


def test_the_http_port_sends_no_session_ticket_to_clients_without_certificates(venue: TlsVenue):
    tls = Tls(certificate=venue.folder / "server.pem", key=venue.folder / "server.key")
    assert LoadedTls(tls).context.num_tickets == 0


def test_a_renewal_applies_to_all_ports_once_it_is_complete_and_its_expiry_is_reported(venue: TlsVenue):
    with ExitStack() as stack:
        websockets, old = venue.websockets(stack, "chained"), venue.shown_certificates("chained")
        (venue.folder / "server.key").write_text((venue.folder / "stranger.key").read_text())
        assert venue.refusal("reload").count("cannot be used for TLS") == len(GATEWAYS)
        assert venue.shown_certificates("chained") == old
        renew(venue.folder, 3)
        venue.admin("reload")
        new = ssl.PEM_cert_to_DER_cert((venue.folder / "server.pem").read_text())
        assert venue.shown_certificates("chained") == dict.fromkeys(venue.ports, new)
        assert_open(websockets)
        end_ns = (
            ssl.cert_time_to_seconds(venue.websockets(stack, "chained")[0].socket.getpeercert()["notAfter"]) * 10**9
        )
    wait_for(lambda: all(end_ns in venue.metric(kind, "certificate expiry ns") for kind in GATEWAYS))
    wait_for(lambda: all(has_logged(venue.processes[kind], "expires soon", '"subject": "server"') for kind in GATEWAYS))
    assert not has_logged(venue.processes["http"], "expires soon", "firms.pem")


def test_a_grpc_connection_from_before_a_reload_cannot_start_a_call_with_a_revoked_certificate(venue: TlsVenue):
    async def call(firm: str) -> None:
        peer = {"x509_pem_cert": [(venue.folder / f"{firm}.pem").read_bytes()]}
        async with credentials.while_trusted(SimpleNamespace(auth_context=lambda: peer)):
            pass

    server = {"certificate": venue.folder / "server.pem", "key": venue.folder / "server.key"}
    credentials = grpc_credentials.ServerCredentials(Tls(**server, authorities=venue.folder / "firms.pem"))
    asyncio.run(call("self_signed"))
    credentials.reload(Tls(**server, authorities=venue.folder / "authority.pem"))
    asyncio.run(call("version_1"))
    with pytest.raises(grpc_credentials.CertificateRevoked):
        asyncio.run(call("self_signed"))


@pytest.mark.system
def test_a_removed_authority_closes_only_its_connections(venue: TlsVenue):
    with ExitStack() as stack:
        stack.callback(venue.admin, "reload")
        stack.callback(join, venue.folder, "firms", *AUTHORITIES)
        revoked, kept = (venue.websockets(stack, firm) for firm in ("self_signed", "chained"))
        _, relayed = (stack.enter_context(venue.client(firm=firm)) for firm in ("self_signed", "chained"))
        wait_for(lambda: venue.metric("grpc", "connections") == [2])
        join(venue.folder, "firms", "authority")
        venue.admin("reload")
        assert_closed(revoked)
        wait_for(lambda: venue.metric("grpc", "connections") == [1])
        assert venue.shown_certificates("self_signed") == {}
        assert_open(kept)
        assert can_trade(relayed)


def test_revoking_an_api_key_closes_its_websockets_and_fails_its_request_in_flight(venue: TlsVenue):
    venue.admin("user", "add", "firm", venue.folder / "firm.key")
    for name in ("old", "new"):
        venue.admin("api-key", "add", name, venue.folder / name, "--user", "firm")
    old, new = (read_key(venue.folder / name).decode() for name in ("old", "new"))
    body = json.dumps({"instrument": "OAK", "side": "buy", "quantity": 1, "price": "0.01"}).encode()
    connection = HTTPSConnection("127.0.0.1", venue.ports["http"], context=venue.context("chained"), timeout=TIMEOUT_S)
    with ExitStack() as stack, closing(connection):
        revoked, kept = (venue.websockets(stack, "chained", key) for key in (old, new))
        headers = {"Authorization": f"Bearer {old}", "Content-Length": str(len(body)), "Expect": "100-continue"}
        connection.request("POST", "/orders", headers=headers)
        assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
        venue.admin("api-key", "remove", "old")
        connection.send(body)
        assert connection.getresponse().status == 401
        assert_closed(revoked, "1008")
        assert_open(kept)


def test_a_rotation_ends_a_logon_over_grpc(venue: TlsVenue):
    venue.admin("user", "add", "remote", venue.folder / "remote.key")
    with venue.client("remote", "chained") as client:
        venue.admin("user", "rotate", "remote", venue.folder / "remote-2.key")
        with pytest.raises(LogonRefused, match="key"):
            wait_for(lambda: client.poll() is None)  # polls until it raises


def test_sighup_refuses_a_bad_file_and_then_revokes_a_role_of_a_logged_on_user(venue: TlsVenue):
    venue.admin("user", "add", "desk", venue.folder / "desk.key", "--role", "observe", "--role", "trade")
    text = (file := venue.folder / "users.toml").read_text().replace('"observe", "trade"', '"observe"')
    with venue.client("desk") as client:
        for content, is_refused in ((text + "[unfinished", True), (text, False)):
            file.write_text(content)
            popen(venue.node).send_signal(signal.SIGHUP)
            wait_for(lambda flag=is_refused: venue.metric("node", "last reload refused") == [flag])
            assert can_trade(client) == is_refused
    wait_for(lambda: has_logged(venue.node, "reload refused", "users.toml is not valid TOML"))


def test_a_setting_that_needs_a_restart_is_refused_by_name(venue: TlsVenue):
    text = (file := venue.folder / "http.toml").read_text()
    file.write_text(f"silence-s = 5\n{text}")
    refusal = venue.refusal("reload")
    file.write_text(text)
    assert "silence-s needs a restart" in refusal


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("user add twin operator.key", "same key"),
        ("user add ranged spare --account 9-1", "numbers and ranges"),
        ("user add a-name-that-is-too-long spare", "valid user name"),
        ("user add pem server.pem", "must hold one word"),
        ("user remove nobody", "lists 'nobody'"),
        ("api-key add alice spare", "exists with other settings"),
    ],
)
def test_a_refused_command_changes_no_file(venue: TlsVenue, line: str, message: str, monkeypatch: pytest.MonkeyPatch):
    def files() -> dict[Path, bytes]:
        return {path: path.read_bytes() for pattern in ("*.toml", "keys/*") for path in venue.folder.glob(pattern)}

    monkeypatch.chdir(venue.folder)
    before = files()
    assert message in venue.refusal(*line.split())
    assert files() == before
