"""Unmodified QuickFIX engines log on over TLS, with the settings in docs/guides/fix.md."""

import re
import shutil
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

pytest.importorskip("quickfix")

from tests.bus.bus_help import has_logged
from tests.gateways.deployment import Deployment, order, self_signed
from tests.gateways.firms import Firm, QuickFixJ
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

PAGE = (Path(__file__).parents[3] / "docs/guides/fix.md").read_text()
CLIENT_CERTIFICATE_SETTINGS = "Client", "SocketKeyStore", "KeyStore"
"""Prefixes of the settings for the client certificate."""


def documented_settings(engine: type[Firm], folder: Path) -> dict[str, object]:
    """Return the guide's settings for an engine, with file names resolved in `folder`."""
    first_setting = "SocketUseSSL" if engine is QuickFixJ else "CertificationAuthoritiesFile"
    block = re.search(rf"^```ini\n({first_setting}=.*?)^```$", PAGE, re.DOTALL | re.MULTILINE)
    assert block is not None
    pairs = (line.split("=") for line in block[1].splitlines())
    return {name: folder / value if re.fullmatch(r"\w+\.(pem|key|p12)", value) else value for name, value in pairs}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with the certificates of a venue and a firm, and the key stores made by the guide's commands."""
    folder = tmp_path_factory.mktemp("certificates")
    for name in ("venue", "desk"):
        self_signed(folder, name)
    if shutil.which("keytool"):
        commands = re.search(r"^```sh\n(keytool .*?)^```$", PAGE, re.DOTALL | re.MULTILINE)
        assert commands is not None
        subprocess.run(["sh", "-e", "-c", commands[1]], cwd=folder, check=True, capture_output=True, timeout=TIMEOUT_S)
    return folder


def test_a_firm_trades_over_tls(engine: type[Firm], folder: Path, tmp_path: Path, deployment: Deployment):
    (folder / "open.toml").write_text("[tls]\ncertificate = 'venue.pem'\nkey = 'venue.key'")
    settings = {
        name: value
        for name, value in documented_settings(engine, folder).items()
        if not name.startswith(CLIENT_CERTIFICATE_SETTINGS)
    }
    with (
        deployment.another_gateway("--config", str(folder / "open.toml")) as secure,
        engine(tmp_path, secure.gateway.port, f"ANY-{engine.__name__}", **settings) as firm,
    ):
        firm.send("D", order("1", 1, 10, "50.25"))
        assert firm.wait(lambda message: message.kind == "8")[39] == "0"


def test_only_a_firm_with_a_trusted_certificate_can_log_on(
    engine: type[Firm], folder: Path, tmp_path: Path, deployment: Deployment
):
    (folder / "closed.toml").write_text("[tls]\ncertificate = 'venue.pem'\nkey = 'venue.key'\nauthorities = 'desk.pem'")
    settings = documented_settings(engine, folder)
    with deployment.another_gateway("--config", str(folder / "closed.toml")) as secure:
        with engine(tmp_path, secure.gateway.port, f"TRUSTED-{engine.__name__}", **settings) as firm:
            firm.send("D", order("1", 1, 10, "50.25"))
            assert firm.wait(lambda message: message.kind == "8")[39] == "0"
        anonymous = {
            name: value for name, value in settings.items() if not name.startswith(CLIENT_CERTIFICATE_SETTINGS)
        }
        with closing(engine(tmp_path, secure.gateway.port, "NAMELESS", **anonymous)) as firm:
            firm.start()
            wait_for(lambda: has_logged(secure.gateway, "peer sent no certificates"))
            assert not firm.is_logged_on
