"""Every setting is honoured or rejected, in files and in configuration classes."""

import re
from dataclasses import fields, replace
from datetime import time
from pathlib import Path
from typing import Any, get_type_hints

import pytest

from seriatim.auth.users import User, read_users
from seriatim.config import ClientConfig, Fallback, NodeConfig, RecorderConfig
from seriatim.errors import ConfigError
from seriatim.gateways.fix import settings as fix
from seriatim.gateways.fix.hours import Hours
from seriatim.gateways.grpc import settings as grpc
from seriatim.gateways.http import settings as http
from seriatim.gateways.http.keys import ApiKey
from seriatim.gateways.settings import Tls
from seriatim.marketdata.settings import PublisherConfig
from seriatim.schemas import Roles
from seriatim.tools.commands import recorder

KEY = f'[key.desk]\nhash = "{"0" * 64}"\n'
CONFIGS = [
    NodeConfig(journal=Path("journal")),
    RecorderConfig(journal=Path("journal"), log=Path("log")),
    PublisherConfig(journal=Path("journal"), log=Path("log")),
    ClientConfig(),
    Fallback("127.0.0.1:1", "authorities.pem", "client.pem", "client.key"),
    User("desk", b"key", Roles.TRADE),
    fix.FixConfig(),
    fix.Counterparty(comp_id="DESK", dictionary=Path("desk.xml")),
    Hours(open=time(8)),
    http.HttpConfig(),
    ApiKey(name="desk", hash="0" * 64),
    grpc.GrpcConfig(),
    Tls(certificate=Path("venue.pem"), key=Path("venue.key")),
]


def read(directory: Path, kind: str, text: str) -> Any:
    path = directory / f"{kind}.toml"
    path.write_text(text)
    if kind == "users":
        return read_users(path)
    return {"fix": fix, "http": http, "grpc": grpc}[kind].read_config(path, "driver")


@pytest.mark.parametrize("config", CONFIGS, ids=lambda config: type(config).__name__)
def test_every_field_of_every_configuration_rejects_other_types(config: Any):
    for field in fields(config):
        invalid_values: list[Any] = [object(), {"a": 1}, [object()], 1.5j]
        invalid_values += ["false", "no", 2, None] if field.type is bool else [True]
        invalid_values += (
            ["7", 70_000_000.5, 2**64] if get_type_hints(type(config))[field.name] in (int, int | None) else []
        )
        for value in invalid_values:
            with pytest.raises(ConfigError):
                replace(config, **{field.name: value})


def test_unambiguous_values_are_converted():
    settings: Any = {"journal": "journal", "ingress": "aeron:ipc", "keep_bytes": 1e9, "low_latency": 1, "users": []}
    config = NodeConfig(**settings)
    assert config == NodeConfig(journal=Path("journal"), keep_bytes=10**9, low_latency=True)
    assert type(config.keep_bytes) is int


@pytest.mark.parametrize("origin", ["https://desk.example", "http://[::1]:3000", "capacitor://localhost", "*"])
def test_one_origin_needs_no_list(tmp_path: Path, origin: str):
    assert read(tmp_path, "http", f'origins = "{origin}"').origins == (origin,)
    assert read(tmp_path, "http", f'origins = ["{origin}"]').origins == (origin,)


def test_unambiguous_legacy_files_stay_valid(tmp_path: Path):
    config = read(
        tmp_path, "fix", 'listen-beyond-loopback = "true"\n[hours]\nopen = "08:00Z"\nclose = 17:30:00\nreset = 0'
    )
    assert (config.listen_beyond_loopback, config.hours.reset) == (True, False)
    assert (config.hours.open, config.hours.close) == (time(8), time(17, 30))


@pytest.mark.parametrize(
    ("kind", "text", "message"),
    [
        ("fix", 'listen-beyond-loopback = "false"', "listen-beyond-loopback is 'false'"),
        ("fix", '[hours]\nopen = "08:00"\nreset = "false"', "[hours]: reset is 'false'"),
        ("fix", '[hours]\nopen = "08.30"', "open is '08.30'"),
        ("fix", '[hours]\nopen = "08:00+01:00"', "open has a time zone"),
        ("fix", '[hours]\nopen = "08:00Z"\ntimezone = "Europe/London"', "open has a time zone"),
        ("fix", '[hours]\nopen = "08:00"\nweekdays = [["mon"]]', "weekdays is"),
        ("fix", 'hours = "08:00"', "[hours] must be a table"),
        ("fix", "venue = 1", "[venue] must be a table"),
        ("fix", "[client.A]\nmessages-per-second = true", "[client.A]: messages-per-second is True"),
        ("fix", "[client.A]\npassword = 123456", "[client.A]: password is of type int"),
        ("fix", '[client]\npassword = "x"', "[client.NAME]"),
        ("fix", '[client.A]\ncomp-id = "B"', "[client.A] has 'comp-id'"),
        ("fix", 'messages = ""', "messages is ''"),
        ("fix", 'market-data = "127.0.0.1:9878"', "127.0.0.1:9878 is named twice"),
        ("fix", 'listen = "127.0.0.1:1, 127.0.0.1:2"', "valid listen address"),
        ("fix", "[venue]\negress = false", "[venue]: egress is False"),
        ("http", "silence-s = true", "silence-s is True"),
        ("http", 'listen = ["127.0.0.1:1"]', "listen is ['127.0.0.1:1']"),
        ("http", 'listen = "http://127.0.0.1:1"', "valid listen address"),
        ("http", 'origins = ["https://desk.example/"]', "which no browser sends"),
        ("http", 'origins = ["https://desk.example:443"]', "which no browser sends"),
        ("http", 'origins = ["https://*.example"]', "which no browser sends"),
        ("http", 'origins = "https://a.example, https://b.example"', "which no browser sends"),
        ("http", KEY + KEY.replace("desk", "copy"), "[key.desk] and [key.copy]"),
        ("http", KEY + 'scopes = ["write"]', "read, trade, operate"),
        ("http", KEY + "scopes = []", "scopes is empty"),
        ("http", KEY + 'listen = "127.0.0.1:1"', "[key.desk] has 'listen'"),
        ("http", "[key.desk]", "[key.desk] lacks hash"),
        ("http", "[tls]\ncertificate = 1\nkey = 'k'", "[tls]: certificate is 1"),
        ("grpc", "connections-max =\u00a01", "replace the no-break space there"),
        ("grpc", '[venue]\ningress = ""', "[venue]: ingress is ''"),
        ("grpc", "connections-max = true", "connections-max is True"),
        ("grpc", "connections_max = 1", "the file has 'connections_max'"),
        ("users", '[desk]\nkey-file = "k"\nroles = ["trade"]\naccount = [1]', "remove 'account'"),
    ],
)
def test_an_invalid_setting_is_rejected_with_its_file_and_name(tmp_path: Path, kind: str, text: str, message: str):
    with pytest.raises(ConfigError, match=re.escape(message)) as error:
        read(tmp_path, kind, text)
    assert f"{kind}.toml" in str(error.value)


def test_a_recorder_that_sets_no_rate_limit_keeps_that_of_earlier_releases():
    (mib_per_s,) = (each.default for each in recorder.command.params if each.name == "follower_mib_per_s")
    assert RecorderConfig(journal=Path("journal"), log=Path("log")).follower_bytes_per_s == mib_per_s << 20 == 64 << 20
