"""How the options of `seriatim up` and `seriatim gateway` interact with the settings files."""

import subprocess
from pathlib import Path

import pytest

from seriatim._common.ports import free_ports
from seriatim.errors import ConfigError
from seriatim.gateways.fix.client import FixClient
from seriatim.tools.commands.up import check_key_listed
from seriatim.venue.plan import fix_options, http_options
from seriatim.venue.settings_files import api_key
from tests.command_line import SERIATIM
from tests.gateways.http_venue import HttpClient
from tests.venue import Up


@pytest.mark.system
def test_up_listens_on_the_addresses_in_the_settings_files(tmp_path: Path):
    http, http_market, fix, fix_market = free_ports(4)
    api_key(tmp_path)
    keys = (tmp_path / "http.toml").read_text()
    (tmp_path / "http.toml").write_text(
        f'listen = "127.0.0.1:{http}"\nmarket-listen = "127.0.0.1:{http_market}"\n{keys}'
    )
    (tmp_path / "fix.toml").write_text(f'listen = "127.0.0.1:{fix}"\nmarket-data = ["127.0.0.1:{fix_market}"]')
    with Up(tmp_path, host=None) as venue:
        assert venue.locations["http"] == f"http://127.0.0.1:{http}, market data ws://127.0.0.1:{http_market}"
        assert venue.locations["fix"] == f"127.0.0.1:{fix}, market data 127.0.0.1:{fix_market}"
        assert HttpClient(http).request("GET", "/ready").status == 200
        for port in (fix, fix_market):
            with FixClient("127.0.0.1", port, sender="DESK", target="SERIATIM"):
                pass


def test_an_option_of_up_overrides_a_file_with_a_warning(tmp_path: Path, capsys: pytest.CaptureFixture[str]):
    path = tmp_path / "gateway.toml"
    path.write_text('listen = "127.0.0.1:1"')
    assert http_options(path, ("127.0.0.1:1", None), "driver")[2:] == [
        *("--listen", "127.0.0.1:1", "--market-data", "127.0.0.1:8081")
    ]
    assert capsys.readouterr().err == ""
    assert fix_options(path, ("127.0.0.1:2", None), "driver")[1] == "127.0.0.1:2, market data 127.0.0.1:9978"
    assert capsys.readouterr().err == f"--fix 127.0.0.1:2 overrides listen = '127.0.0.1:1' in {path}\n"
    path.write_text("market-data = []")
    assert "--market-data" not in fix_options(path, (None, None), "driver")[0]
    path.write_text('[venue]\naeron-dir = "other"')
    with pytest.raises(ConfigError, match="but --aeron-dir is 'driver'"):
        http_options(path, (None, None), "driver")


def test_up_warns_of_a_key_that_the_file_does_not_list(tmp_path: Path, capsys: pytest.CaptureFixture[str]):
    secret = api_key(tmp_path)
    check_key_listed(tmp_path / "http.toml", secret, "driver")
    assert capsys.readouterr().err == ""
    (tmp_path / "http.toml").write_text("silence-s = 5")
    check_key_listed(tmp_path / "http.toml", secret, "driver")
    assert "does not list it" in capsys.readouterr().err


@pytest.mark.system
@pytest.mark.parametrize(
    ("gateway", "text", "message"),
    [
        ("fix", 'listen = "127.0.0.1:1"', "--listen 127.0.0.1:0 overrides listen = '127.0.0.1:1'"),
        ("http", "market-per-second = 5", "no market data port"),
        ("grpc", '[venue]\nuser = "desk"', "its own key"),
        ("fix", '[venue]\naeron-dir = "other"', "but --aeron-dir is"),
    ],
)
def test_a_gateway_reports_a_setting_that_does_not_apply(tmp_path: Path, gateway: str, text: str, message: str):
    (tmp_path / "gateway.toml").write_text(text)
    options = "--config", "gateway.toml", "--listen", "127.0.0.1:0", "--aeron-dir", tmp_path / "no-driver", "--json"
    with subprocess.Popen([*SERIATIM, "gateway", gateway, *options], cwd=tmp_path, stderr=subprocess.PIPE) as process:
        try:
            assert process.stderr is not None
            assert message in process.stderr.readline().decode()
        finally:
            process.kill()
