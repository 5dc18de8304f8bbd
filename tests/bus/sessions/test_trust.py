"""Network access to a node: UDP needs a key, and addresses beyond loopback need an explicit option."""

import json
import stat
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from seriatim.aeron import Aeron, Channel, ConfigurationError
from seriatim.auth.keys import read_key, resolves_to_loopback, write_key
from seriatim.client import Client
from seriatim.config import IPC, ClientConfig, NodeConfig, RecorderConfig
from seriatim.engine import EventKind
from seriatim.errors import ConfigError, LogonRefused
from seriatim.schemas import RefusalReason
from seriatim.sequencer.node import Node
from seriatim.sequencer.service.response_channel import response_channel_for
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import UDP_INGRESS, SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, counters, instrument, small_config, small_node
from tests.bus.raw_connection import RawConnection
from tests.refusals import has_reason
from tests.waiting import wait_for

KEY = b"forty-two"
LOOPBACK = ("127.0.0.1:9301", "127.8.9.10:9301", "localhost:9301", "[::1]:9301")
REMOTE = ("0.0.0.0:9301", "192.0.2.1:9301", "[::]:9301", "[2001:db8::1]:9301", "224.20.30.39:9301")


def node_config(directory: Path, *channels: str, **settings: Any) -> NodeConfig:
    return NodeConfig(journal=directory / "journal", ingress=channels, **settings)


def recorder_config(directory: Path, *channels: str, **settings: Any) -> RecorderConfig:
    return RecorderConfig(journal=directory / "journal", log=directory / "log", serve=channels, **settings)


configs = pytest.mark.parametrize("config", [node_config, recorder_config])


@configs
def test_udp_without_a_key_is_refused_with_a_keygen_hint(tmp_path: Path, config: Callable[..., Any]):
    config(tmp_path, IPC)
    for channels in ((UDP_INGRESS.format(port=9301),), (IPC, UDP_INGRESS.format(port=9301))):
        with pytest.raises(ConfigError, match="seriatim keygen FILE"):
            config(tmp_path, *channels)
        config(tmp_path, *channels, key=KEY)


@configs
@pytest.mark.parametrize("address", REMOTE)
def test_beyond_loopback_is_refused_unless_it_is_allowed(tmp_path: Path, config: Callable[..., Any], address: str):
    channel = f"aeron:udp?endpoint={address}"
    with pytest.raises(ConfigError, match="--listen-beyond-loopback"):
        config(tmp_path, channel, key=KEY)
    config(tmp_path, channel, key=KEY, listen_beyond_loopback=True)
    with pytest.raises(ConfigError, match="needs a key"):
        config(tmp_path, channel, listen_beyond_loopback=True)


def test_loopback_channels_are_recognised():
    assert all(resolves_to_loopback(Channel.udp(endpoint)) for endpoint in LOOPBACK)
    assert not any(resolves_to_loopback(Channel.udp(endpoint)) for endpoint in REMOTE)
    assert not resolves_to_loopback(Channel.udp(LOOPBACK[0], control=REMOTE[1]))
    assert not resolves_to_loopback(Channel.mdc())
    assert not resolves_to_loopback(Channel.udp("no-such-host.invalid:1"))


def test_response_channels_beyond_loopback_are_refused_unless_allowed():
    for endpoint in LOOPBACK:
        assert response_channel_for(f"aeron:udp?endpoint={endpoint}", 1 << 20, beyond_loopback=False)
    for endpoint in (*REMOTE, "host.example.org:9301"):
        with pytest.raises(ConfigurationError, match="leave this machine"):
            response_channel_for(f"aeron:udp?endpoint={endpoint}", 1 << 20, beyond_loopback=False)
        assert response_channel_for(f"aeron:udp?endpoint={endpoint}", 1 << 20, beyond_loopback=True)
    for channel in ("aeron:udp?control=127.0.0.1:9", "aeron:ipc?term-length=1g"):
        with pytest.raises(ConfigurationError, match="response channel must"):
            response_channel_for(channel, 1 << 20, beyond_loopback=True)


def test_a_key_file_is_random_private_and_never_overwritten(tmp_path: Path):
    write_key(tmp_path / "one")
    write_key(tmp_path / "two")
    assert stat.S_IMODE((tmp_path / "one").stat().st_mode) == 0o600
    key = read_key(tmp_path / "one")
    assert len(key) == 64
    assert key != read_key(tmp_path / "two")
    with pytest.raises(ConfigError, match="already exists"):
        write_key(tmp_path / "one")
    assert read_key(tmp_path / "one") == key


@pytest.mark.smoke
def test_a_udp_client_without_the_key_gets_no_session(journal: Path):
    channel = UDP_INGRESS.format(port=free_port())
    with small_node(journal, ingress=channel) as venue:
        for key in (b"", venue.key[:-1]):
            with pytest.raises(LogonRefused, check=has_reason(RefusalReason.LOGON_DENIED)):
                Client(venue.client_config(key=key)).connect()
        assert counters(venue.aeron_dir)["sessions"] == 0
        with Client(venue.client_config()) as client:
            assert client.call(instrument())["kind"].tolist() == [EventKind.INSTRUMENT_DEFINED]


@pytest.mark.system
def test_a_logon_with_a_wrong_key_is_logged(tmp_path: Path, aeron_dir: str):
    (tmp_path / "venue.key").write_bytes(b"the venue's")
    options = (*SMALL_SEGMENTS, "--key-file", str(tmp_path / "venue.key"))
    with SupervisedNode(tmp_path / "journal", aeron_dir=aeron_dir, options=options) as venue:
        for user in ("mallory", "", *["mallory"] * 10):
            config = venue.client_config(key=b"guessed", user=user)
            with pytest.raises(LogonRefused), Client(config):
                pass

        def denied_logons() -> list[dict[str, Any]]:
            return [line for line in map(json.loads, list(venue.log)) if line["event"].startswith("a logon was denied")]

        wait_for(lambda: len(denied_logons()) == 10)
        assert [line["user"] for line in denied_logons()][:3] == ["mallory", "the operator", "mallory"]
        assert {line["source"] for line in denied_logons()} == {"aeron:ipc"}


def test_a_node_refuses_remote_response_channels_from_an_unauthenticated_peer(tmp_path: Path, aeron_dir: str):
    config = small_config(tmp_path / "journal", aeron_dir)
    with Node(config), Aeron(aeron_dir, name="raw connection") as aeron:
        raw = RawConnection(aeron)
        before = counters(aeron_dir)["refused"]
        for endpoint in REMOTE:
            raw.send(raw.connect_message(f"aeron:udp?endpoint={endpoint}"))
        wait_for(lambda: counters(aeron_dir)["refused"] >= before + len(REMOTE))
        raw.connect()
        assert raw.nonce
        with Client(ClientConfig(aeron_dir=aeron_dir, egress="aeron:udp?endpoint=127.0.0.1:0")) as client:
            assert client.session == 1


def test_a_node_responds_beyond_loopback_when_allowed(tmp_path: Path, aeron_dir: str):
    channel = f"aeron:udp?endpoint=224.0.1.1:{free_port() | 1}|interface=127.0.0.1"
    config = small_config(tmp_path / "journal", aeron_dir, listen_beyond_loopback=True)
    with Node(config), Aeron(aeron_dir, name="raw connection") as aeron:
        raw = RawConnection(aeron)
        responses = aeron.add_subscription(channel, raw.stream)
        raw.send(raw.connect_message(channel))
        wait_for(lambda: len(responses.images))
