"""An error names the invalid setting, and publishing beyond loopback must be enabled explicitly."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from seriatim.errors import ConfigError
from seriatim.marketdata import PublisherConfig, Receiver
from seriatim.marketdata.outbox import is_multicast, publisher_channel
from seriatim.marketdata.settings import ReceiverChannels
from seriatim.tools.main import cli
from tests.waiting import TIMEOUT_S

BEYOND_LOOPBACK = ("aeron:udp?endpoint=224.20.30.41:9303|interface=127.0.0.1", "aeron:udp?endpoint=192.0.2.1:9303")


def config(**settings: Any) -> PublisherConfig:
    """Return a configuration with the required settings filled in."""
    return PublisherConfig(**{"journal": Path("journal"), "log": Path("public"), **settings})


@pytest.mark.parametrize("name", ["channels", "requests"])
@pytest.mark.parametrize("channel", BEYOND_LOOPBACK)
def test_a_channel_beyond_this_machine_is_refused_unless_it_is_allowed(name: str, channel: str):
    with pytest.raises(ConfigError, match="listen-beyond-loopback"):
        config(**{name: (channel,)})
    assert config(**{name: (channel,)}, listen_beyond_loopback=True)


def test_loopback_needs_no_key_because_the_data_are_public():
    assert config(channels=("aeron:udp?endpoint=127.0.0.1:9303",), requests=("aeron:udp?endpoint=127.0.0.1:9304",))


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"channels": ()}, "channels"),
        ({"channels": ("nonsense",)}, "nonsense"),
        ({"channels": ("aeron:ipc", "aeron:ipc")}, "twice"),
        ({"requests": ("aeron-spy:aeron:udp?endpoint=127.0.0.1:1",)}, "requests"),
        ({"log": Path("journal")}, "journal's directory"),
        ({"log": Path("journal/public")}, "journal's directory"),
        ({"snapshot_interval_s": 0}, "snapshot_interval_s"),
        ({"requester_bytes_per_s": 1}, "requester_bytes_per_s"),
        ({"requesters_max": 0}, "requesters_max"),
        ({"key": "text"}, "key"),
    ],
)
def test_an_invalid_setting_is_named(settings: dict[str, Any], message: str):
    with pytest.raises(ConfigError, match=message):
        config(**settings)


@pytest.mark.parametrize("name", ["channels", "requests"])
@pytest.mark.parametrize("address", ["endpoint=127.0.0.1:0", "control=127.0.0.1:0|control-mode=dynamic"])
def test_an_ephemeral_port_is_refused(name: str, address: str):
    with pytest.raises(ConfigError, match=f"{name}.*name a port"):
        config(**{name: (f"aeron:udp?{address}",)})


def test_a_receiver_accepts_an_ephemeral_port_only_for_its_own_endpoint():
    dynamic = "aeron:udp?control=127.0.0.1:9303|control-mode=dynamic|endpoint=127.0.0.1:0"
    assert ReceiverChannels(dynamic, "aeron:udp?endpoint=127.0.0.1:9304", "aeron:udp?endpoint=127.0.0.1:0")
    invalid: list[dict[str, Any]] = [{name: "aeron:udp?endpoint=127.0.0.1:0"} for name in ("channel", "requests")]
    for settings in invalid:
        with pytest.raises(ConfigError, match="name a port"):
            Receiver(**settings)


def test_a_publishers_channels_wait_for_no_subscriber():
    assert "untethered-window-limit-timeout" in str(publisher_channel("aeron:ipc"))
    assert publisher_channel(BEYOND_LOOPBACK[0]).parameters.get("flow_control") == "max"
    assert (
        publisher_channel("aeron:udp?control=127.0.0.1:1|control-mode=dynamic").parameters.get("flow_control") == "max"
    )
    assert "flow_control" not in publisher_channel("aeron:udp?endpoint=127.0.0.1:1").parameters
    assert publisher_channel(f"{BEYOND_LOOPBACK[0]}|fc=min").parameters.get("flow_control") == "min"


def test_multicast_groups_are_distinguished_from_hosts():
    for endpoint in ("224.20.30.41:1", "239.0.0.1:1", "[ff02::1]:1"):
        assert is_multicast(publisher_channel(f"aeron:udp?endpoint={endpoint}"))
    for endpoint in ("127.0.0.1:1", "localhost:1", "[::1]:1"):
        assert not is_multicast(publisher_channel(f"aeron:udp?endpoint={endpoint}"))


def test_a_receiver_reports_invalid_channels(tmp_path: Path):
    invalid: list[dict[str, Any]] = [{"channel": "nonsense"}, {"requests": ""}, {"response_channel": "aeron"}]
    for settings in invalid:
        with pytest.raises(ConfigError):
            Receiver(**settings)
    not_strings: list[dict[str, Any]] = [{name: 5} for name in ("channel", "requests", "response_channel")]
    for settings in [{"channel": None}, *not_strings]:
        with pytest.raises(ConfigError, match=f"^{next(iter(settings))} .*(None|5).* string"):
            Receiver(**settings)
    with pytest.raises(ConfigError, match="no media driver"):
        Receiver(aeron_dir=str(tmp_path / "none"))


def test_the_command_reports_an_invalid_channel(tmp_path: Path):
    result = CliRunner().invoke(cli, ["marketdata", str(tmp_path), "--channel", BEYOND_LOOPBACK[0]])
    assert isinstance(result.exception, ConfigError)
    assert "listen-beyond-loopback" in str(result.exception)


FORK_SCRIPT = """
import os, sys
from seriatim.errors import UsedAfterFork
from seriatim.marketdata import Receiver

with Receiver(aeron_dir=sys.argv[1]) as receiver:
    child = os.fork()
    if child == 0:
        for use in (receiver.poll, receiver.wait_until_current, lambda: receiver.is_silent):
            try:
                use()
            except UsedAfterFork as error:
                assert f"belongs to process {os.getppid()}; create a new one after a fork" in str(error)
                continue
            os._exit(1)
        receiver.close()
        os._exit(0)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0
    receiver.poll()
    assert receiver.is_silent
"""


def test_a_forked_child_cannot_use_its_parents_receiver(aeron_dir: str):
    command = [sys.executable, "-c", FORK_SCRIPT, aeron_dir]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert (result.returncode, result.stdout) == (0, ""), result.stderr
