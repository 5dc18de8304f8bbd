"""The README's QuickFIX configuration works."""

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import quickfix

from tests.gateways.deployment import TIME, deployed
from tests.gateways.firms import QuickFix
from tests.waiting import wait_for

pytestmark = pytest.mark.system

README = Path(__file__).parents[3] / "README.md"


def test_quickfix_trades_with_the_configuration_that_readme_shows(tmp_path: Path):
    ini_block = re.search(r"^```ini\n(.*?)^```$", README.read_text(), re.DOTALL | re.MULTILINE)
    assert ini_block is not None
    with deployed(tmp_path) as deployment:
        firm = QuickFix(tmp_path, deployment.gateway.port, "DESK")
        configuration = ini_block[1].replace("9878", str(deployment.gateway.port)).replace("=fix-", f"={tmp_path}/fix-")
        firm.configuration.write_text(configuration)
        assert quickfix.SessionSettings(str(firm.configuration)).size() == 1
        with firm:
            wait_for(lambda: firm.is_logged_on)
            firm.send("D", {11: "1", 55: "OAK", 54: 1, 38: 10, 40: 2, 44: "50.25", 59: 0, 60: TIME})
            report = firm.wait(lambda message: message.kind == "8")
        # Backdates QuickFIX's session by a day, so that its next logon starts a new one.
        session_file = next((tmp_path / "fix-store").glob("*.session"))
        session_file.write_text(f"{datetime.now(UTC) - timedelta(days=1):%Y%m%d-%H:%M:%S}")
        with firm:
            firm.send("D", {11: "day two", 55: "OAK", 54: 1, 38: 10, 40: 2, 44: "50.25", 60: TIME})
            firm.wait(lambda message: message.get(11) == "day two")
        assert [message[11] for message in firm.reports()] == ["1", "day two"]
        assert not any("too low" in str(message) for message in firm.inbound)
    example = next(line for line in README.read_text().splitlines() if line.startswith("8=FIX.4.4|"))
    tags = [field.partition("=")[0] for field in example.split("|")]
    assert tags == [field.partition("=")[0] for field in str(report).split("|")]
