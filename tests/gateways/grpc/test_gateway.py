"""The messages that the gRPC gateway relays, and those that it refuses."""

import threading
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import grpc
import pytest
from hypothesis import given
from hypothesis import strategies as st

from seriatim._transport.grpc_framing import CARRIED_BYTES_MAX, METHOD, pack, unpack
from seriatim.client import Client, Link
from seriatim.config import ClientConfig, Fallback
from seriatim.engine import Asset
from seriatim.errors import ConfigError, Disconnected, LogonRefused, NoAnswer, NodeFailed
from seriatim.gateways.grpc.connection import implies_logon, is_heartbeat
from seriatim.schemas import Connect, Heartbeat, Leadership, Logoff, RefusalReason, SessionOpened
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from tests.bus.bus_help import order
from tests.bus.messages import logged, numbered
from tests.gateways.deployment import self_signed
from tests.tools.known_users import with_known_users
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

CONNECT = Connect(correlation_id=7, response_stream=1, protocol_version=2, response_channel="aeron:ipc").encode()


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    """A node with a key, and a recorder."""
    with Venue(tmp_path_factory.mktemp("venue"), users={}, recorder=SMALL_LOG) as venue:
        yield venue.node


@pytest.fixture(scope="module")
def gateway(venue: SupervisedNode) -> Iterator[GatewayProcess]:
    """The venue's gRPC gateway."""
    with GatewayProcess(venue.aeron_dir, protocol="grpc") as gateway:
        yield gateway


def grpc_only_config(venue: SupervisedNode, fallback: Fallback | str, **settings: Any) -> ClientConfig:
    """Return the configuration of a client whose UDP does not get through."""
    unreachable_channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    return venue.client_config(ingress=unreachable_channel, fallback=fallback, **settings)


def call_error(gateway: GatewayProcess, *sent: bytes) -> "grpc.RpcError":
    """Send these messages and return the error with which the gateway ends the call."""
    with grpc.insecure_channel(f"127.0.0.1:{gateway.port}") as channel:
        with pytest.raises(grpc.RpcError) as error:
            list(channel.stream_stream(METHOD)(iter(sent), timeout=TIMEOUT_S))
        return error.value


@pytest.mark.system
def test_a_client_trades_by_grpc_and_queries_the_recorder(venue: SupervisedNode, gateway: GatewayProcess):
    with Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}")) as client:
        assert client.call(order(1, price=1)).columns()["kind"].tolist() == ["ACCEPTED"]
        assert client.orders().orders["cl_ord_id"].tolist() == [1]
        assert (client.path, client.commands_by_path) == ("grpc", {"grpc": 1})
        session = client.session
    with Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}"), session=session, last_event=0) as successor:
        assert next(successor.events()).columns()["kind"].tolist() == ["ACCEPTED"]
        successor.call(Asset("USD", 2))
        assert successor.funds().assets == (Asset("USD", 2),)


def test_the_fallback_replaces_a_list_of_recorders(venue: SupervisedNode, gateway: GatewayProcess):
    unreachable = (f"aeron:udp?endpoint=127.0.0.1:{free_port()}",)
    with Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}", recorders=unreachable)) as client:
        assert len(client.orders().orders) == 0


def test_a_wrong_key_is_refused_through_the_gateway(venue: SupervisedNode, gateway: GatewayProcess):
    with pytest.raises(LogonRefused) as refused:
        Client(replace(grpc_only_config(venue, f"127.0.0.1:{gateway.port}"), key=b"wrong")).connect()
    assert refused.value.reason is RefusalReason.LOGON_DENIED
    wait_for(lambda: not any(thread.name == "seriatim-relay" for thread in threading.enumerate()))


def test_a_logon_is_recognized_after_a_heartbeat_in_the_same_message():
    def message(*frames: Any) -> bytes:
        return b"".join(frame.encode() + bytes(-frame.encoded_length % 8) for frame in frames)

    heartbeat, opened = Heartbeat(time=1, seq=2), SessionOpened(session=1, session_epoch=1, next_number=1, window=8)
    assert implies_logon(message(heartbeat, opened))
    assert not implies_logon(message(heartbeat, heartbeat))
    announcement = message(Leadership(member=1, term=1, leader=1, seq=1), heartbeat)
    assert (implies_logon(announcement), is_heartbeat(memoryview(announcement))) == (False, True)


@pytest.mark.parametrize(
    ("sent", "message"),
    [
        ([b"\xff\xff"], "cut short"),
        ([b"\x0a\x7fshort"], "cut short"),
        ([b""], "cannot be decoded"),
        ([pack([b"no message of the schema"])], "cannot be decoded"),
        ([pack([Logoff().encode()])], "must be a Connect"),
        ([pack([CONNECT]), pack([bytes(65_537)])], "too long"),
        ([pack([CONNECT]), b"\x0a"], "cut short"),
    ],
)
def test_malformed_messages_are_refused(sent: list[bytes], message: str, gateway: GatewayProcess):
    error = call_error(gateway, *sent)
    assert error.code() is grpc.StatusCode.INVALID_ARGUMENT
    assert message in error.details()


def test_a_huge_message_is_refused_before_it_is_read(gateway: GatewayProcess):
    assert call_error(gateway, bytes(CARRIED_BYTES_MAX + 1)).code() is grpc.StatusCode.RESOURCE_EXHAUSTED


@pytest.mark.system
def test_a_connection_without_a_logon_times_out_and_frees_its_slot(venue: SupervisedNode, tmp_path: Path):
    (tmp_path / "grpc.toml").write_text("connections-max = 2")
    with ExitStack() as stack:
        config = ("--config", str(tmp_path / "grpc.toml"))
        gateway = stack.enter_context(GatewayProcess(venue.aeron_dir, *config, protocol="grpc"))
        channel = stack.enter_context(grpc.insecure_channel(f"127.0.0.1:{gateway.port}"))
        silent, connected = SilentStream(), SilentStream(pack([CONNECT]))
        idle = [channel.stream_stream(METHOD)(sent, timeout=TIMEOUT_S) for sent in (silent, connected)]
        assert next(idle[1]), "the node sends a challenge"
        with pytest.raises(NoAnswer, match="reached its connection limit"):
            Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}")).connect()
        for call in idle:
            with pytest.raises(grpc.RpcError, match="no logon"):
                list(call)
        for sent in (silent, connected):
            sent.end()
        with Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}")) as client:
            assert client.path == "grpc"


@pytest.mark.system
def test_one_user_cannot_take_all_connections(tmp_path: Path):
    (tmp_path / "grpc.toml").write_text("connections-max = 4")
    with ExitStack() as stack:
        venue = stack.enter_context(SupervisedNode(tmp_path / "journal", options=with_known_users(tmp_path)))
        config = ("--config", str(tmp_path / "grpc.toml"))
        gateway = stack.enter_context(GatewayProcess(venue.aeron_dir, *config, protocol="grpc"))

        def client(user: str) -> Client:
            key = tmp_path / f"{user}.key"
            return Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}", user=user, key_file=key))

        first, second = (stack.enter_context(client("desk")) for _ in range(2))
        with pytest.raises(Disconnected, match=r"'desk'.* quota.* 2 of 4"):
            client("desk").connect()
        with client("control") as other:
            assert other.path == "grpc"
        first.close()
        wait_for(lambda: can_connect(client("desk")))
        assert second.path == "grpc"


def can_connect(client: Client) -> bool:
    """Return True if the client can connect. It disconnects again at once."""
    with suppress(Disconnected), client:
        return True
    return False


class SilentStream:
    """A request stream that sends its messages and then stays open and silent until `end`."""

    def __init__(self, *sent: bytes) -> None:
        self._sent, self._ended = list(sent), threading.Event()

    def __iter__(self) -> "SilentStream":
        return self

    def __next__(self) -> bytes:
        if self._sent:
            return self._sent.pop()
        self._ended.wait(TIMEOUT_S)
        raise StopIteration

    def end(self) -> None:
        """Release gRPC's thread."""
        self._ended.set()


@pytest.mark.smoke
def test_tls_authenticates_gateway_and_client(venue: SupervisedNode, tmp_path: Path):
    for name in ("venue", "desk", "stranger"):
        self_signed(tmp_path, name)
    config = tmp_path / "grpc.toml"
    config.write_text("[tls]\ncertificate = 'venue.pem'\nkey = 'venue.key'\nauthorities = 'desk.pem'")

    def tls_client(authority: str, name: str) -> Client:
        files = [tmp_path / file for file in (f"{authority}.pem", f"{name}.pem", f"{name}.key")]
        return Client(grpc_only_config(venue, Fallback(f"127.0.0.1:{gateway.port}", *files)))

    with GatewayProcess(venue.aeron_dir, "--config", str(config), protocol="grpc") as gateway:
        with tls_client("venue", "desk") as client:
            assert client.path == "grpc"
        for untrusted in (tls_client("venue", "stranger"), tls_client("desk", "desk")):
            with pytest.raises(NoAnswer, match="the gRPC fallback failed"):
                untrusted.connect()
        with pytest.raises(NoAnswer, match="the gRPC fallback failed"):
            Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}")).connect()


@pytest.mark.system
def test_two_gateways_do_not_share_a_port(venue: SupervisedNode, gateway: GatewayProcess):
    second = GatewayProcess(venue.aeron_dir, "--listen", f"127.0.0.1:{gateway.port}", protocol="grpc")
    with pytest.raises(NodeFailed, match="cannot listen"):
        second.start()


@pytest.mark.parametrize("address", ["venue", "venue:0", ":9321", 9321])
def test_an_invalid_fallback_address_is_refused(address: Any):
    with pytest.raises(ConfigError, match="HOST:PORT"):
        ClientConfig(fallback=address)


def test_a_link_has_no_fallback():
    with pytest.raises(ConfigError, match=r"link .*fallback"):
        Link(ClientConfig(fallback="127.0.0.1:9321"))


@given(st.lists(st.binary(max_size=300)))
def test_framing_round_trips(messages: list[bytes]):
    assert unpack(pack(messages)) == messages


@given(st.binary(max_size=40))
def test_arbitrary_bytes_unpack_or_raise_value_error(data: bytes):
    with suppress(ValueError):
        assert sum(map(len, unpack(data))) <= len(data)


def test_fields_of_later_releases_are_skipped():
    # As protobuf 7.37 writes fields 2 to 5: a number, a fixed64, text and a fixed32.
    unknown_fields = bytes.fromhex("10ac02 190100000000000000 22026869 2d01000000")
    assert unpack(unknown_fields + pack([b"one"]) + unknown_fields + pack([b"two"])) == [b"one", b"two"]


@pytest.mark.system
def test_the_largest_messages_pass_the_gateway(venue: SupervisedNode, gateway: GatewayProcess):
    payloads = numbered(1_200, 16_000)
    with Client(grpc_only_config(venue, f"127.0.0.1:{gateway.port}")) as client:
        client.publish_many("large", payloads, key="k")
        assert client.commands_by_path == {"grpc": len(payloads)}
    assert list(logged(venue, "large").values()) == payloads
