"""The daily sequence reset with firms whose trading day starts a few seconds before or after the venue's."""

from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

pytest.importorskip("quickfix")


from tests.gateways.deployment import Deployment, order
from tests.gateways.firms import Firm, QuickFixJ, QuickFixThreaded
from tests.waiting import wait_for

pytestmark = pytest.mark.system

OPENS_IN = timedelta(seconds=25)
SKEW = timedelta(seconds=4)
SCHEDULE_MARGIN = timedelta(seconds=2)
"""The engines check their schedule once a second."""


def time_of(moment: datetime) -> str:
    """Format a time of day for a configuration file."""
    return f"{moment:%H:%M:%S}"


@pytest.mark.parametrize("kind", [QuickFixThreaded, QuickFixJ])
def test_both_sides_reset_sequence_numbers_although_their_days_start_at_different_times(
    kind: type[Firm], deployment: Deployment, tmp_path: Path
):
    engine = kind.prepared()
    opening = datetime.now(UTC).replace(microsecond=0) + OPENS_IN
    (tmp_path / "fix.toml").write_text(f"[hours]\nopen = {time_of(opening)}")
    with deployment.another_gateway("--config", str(tmp_path / "fix.toml")) as scheduled, ExitStack() as stack:
        firms: list[Firm] = []
        for name, day_start in ("EARLY", opening - SKEW), ("PUNCTUAL", opening), ("LATE", opening + SKEW):
            hours = {"StartTime": time_of(day_start), "EndTime": time_of(day_start - timedelta(seconds=1))}
            firms.append(engine(tmp_path, scheduled.gateway.port, f"{name}-{kind.__name__}", **hours))
            stack.callback(firms[-1].close)
            firms[-1].start()
        wait_for(lambda: all(firm.is_logged_on for firm in firms))
        for firm in firms:
            for number in range(20):
                firm.send("D", order(f"yesterday's {number}", 1, 1, "1"))
        wait_for(lambda: all(len(firm.reports()) == 20 for firm in firms))
        assert datetime.now(UTC) < opening - SKEW, "the orders did not complete before the first reset"
        wait_for(lambda: datetime.now(UTC) > opening + SKEW + SCHEDULE_MARGIN)
        wait_for(lambda: all(firm.is_logged_on for firm in firms))
        for firm in firms:
            firm.send("D", order("today's", 1, 1, "1"))
        for firm in firms:
            report = firm.wait(lambda message: message.get(11) == "today's")
            # An engine that disconnects at its EndTime has not confirmed its last reports, so they are resent.
            resent = [message for message in firm.reports() if message.get(97) == "Y"]
            assert (report[39], report.number - len(resent) < 20) == ("0", True)
            assert len({message[17] for message in firm.reports()}) == len(firm.reports()) - len(resent) == 21
            assert firm.rejects() == []
