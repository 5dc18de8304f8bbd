"""The FIX gateway's configuration file and logon admission."""

import re
import socket
from pathlib import Path

import pytest

from seriatim.errors import ConfigError
from seriatim.gateways.fix import FixConfig, FixGateway, Logon, NotAdmitted, native_gateway, read_config
from seriatim.gateways.fix.admission import admission
from seriatim.venue.supervisor.helpers import free_port

FULL_CONFIG = """
comp-id = "HOUSE"
listen = "127.0.0.1:0"
market-data = ["127.0.0.1:0"]
messages = "fix.log"
[venue]
ingress = "aeron:ipc"
[hours]
open = "08:00"
[client.DESK]
password = "pass"
user = "alice"
version = "FIX.4.4"
messages-per-second = 10
[client."FIRM 2"]
"""


def read(folder: Path, text: str):
    path = folder / "fix.toml"
    path.write_text(text)
    return read_config(path, "driver")


def test_the_configuration_controls_who_may_log_on(tmp_path: Path):
    config = read(tmp_path, FULL_CONFIG)
    assert (config.comp_id, config.listen, config.messages) == ("HOUSE", ("127.0.0.1:0",), tmp_path / "fix.log")
    assert config.venue.aeron_dir.endswith("-driver")
    admit = admission(config)

    def logon(sender: str, version: str = "FIX.4.4", target: str = "HOUSE", **extra: str) -> Logon:
        fields = {8: version, 49: sender, 56: target, **{int(tag[1:]): value for tag, value in extra.items()}}
        return Logon(fields, "127.0.0.1:5")

    assert admit(logon("DESK", _554="pass")) == "alice"
    assert admit(logon("DESK", _96="pass")) == "alice"
    assert admit(logon("FIRM 2", "FIX.4.2")) == ""
    for refused, reason in [
        (logon("DESK", _554="Pass"), "the password is wrong"),
        (logon("DESK"), "the password is wrong"),
        (logon("DESK", "FIX.4.2", _554="pass"), "expected FIX.4.4"),
        (logon("desk", _554="pass"), "'desk' is not a configured client"),
        (logon("DESK", target="SERIATIM"), "expected 'HOUSE'"),
    ]:
        with pytest.raises(NotAdmitted, match=re.escape(reason)):
            admit(refused)


def test_a_busy_default_market_data_port_does_not_stop_the_gateway(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("AERON_DIR", str(tmp_path / "no-driver"))
    ports = free_port(), free_port()
    order_address, market_address = (f"127.0.0.1:{port}" for port in ports)
    monkeypatch.setattr(native_gateway, "LISTEN", order_address)
    monkeypatch.setattr(native_gateway, "MARKET_DATA", market_address)
    with FixGateway(FixConfig(listen=(order_address,))) as gateway:
        assert gateway.market_ports == [ports[1]]
        with FixGateway(FixConfig(listen=("127.0.0.1:0",))) as second:
            assert second.market_ports == []
        with pytest.raises(ConfigError, match="use another address"):
            FixGateway(FixConfig(listen=("127.0.0.1:0",), market_data=(market_address,))).__enter__()
    with socket.create_server(("127.0.0.1", ports[1])), FixGateway(FixConfig(listen=(order_address,))) as gateway:
        assert gateway.market_ports == []


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("comp-id = ", "is not valid TOML"),
        ("compid = 'X'", "the file has 'compid'"),
        ("comp-id = ''", "'' is not a valid CompID"),
        ("listen = 'localhost'", "'localhost' is not a valid listen"),
        ("listen = 9878", "9878 is not a valid listen"),
        ("listen = '0.0.0.0:9878'", "allow it with listen-beyond-loopback"),
        ("listen = '0.0.0.0:9878'\nlisten-beyond-loopback = true", "with a password"),
        ("market-data = '0.0.0.0:9978'", "allow it with listen-beyond-loopback"),
        ("market-channel = 'aeron:udp?endpoint=localhost:0'", "market-channel"),
        ("outage-timeout-s = 0", "outage-timeout-s"),
        ("[client.A]\nversion = 'FIX.4.3'", "version is 'FIX.4.3'"),
        ("[client.A]\nmessages-per-second = -1", "a whole number from 0"),
        ("[client.A]\ncancel-on-disconnect = 10", "such as 500ms, 10s, 5min or 1h"),
        ("[client.A]\ncancel-on-disconnect = '25h'", "at most a day"),
        ("[client.A]\ntransport-dictionary = 'FIXT11.xml'", "lacks the dictionary for 5.0 SP2"),
        ("[client.A]\nrole = 'x'", "[client.A] has 'role'"),
        ("[venue]\nkey-file = 'no.key'", "no.key"),
        ("[tls]\nkey = 'k'", "[tls] lacks certificate"),
        ("[hours]\nopen = 8", "open is 8"),
    ],
)
def test_errors_name_the_problem_and_the_file(tmp_path: Path, text: str, why: str):
    with pytest.raises(ConfigError, match=re.escape(why)) as error:
        read(tmp_path, text)
    assert "fix.toml" in str(error.value)
