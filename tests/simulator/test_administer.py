"""`administer` works on a simulated venue as on a real one."""

from decimal import Decimal

import pytest

from seriatim import administer
from seriatim.engine import EventKind, Instrument
from seriatim.errors import CommandRejected
from seriatim.schemas import RejectReason
from tests.refusals import has_reason


@pytest.mark.seriatim(seeds=3, clients=0, faults=("cut", "twice"))
def test_a_command_is_executed_or_raises(simulated_venue):
    operator = simulated_venue.client()
    # After a broken connection, or for a duplicate, the outcome arrives instead of the event.
    event, *_ = administer(operator, Instrument(7, "OAK", Decimal("0.01"), Decimal(1)))
    assert event["kind"] in (EventKind.INSTRUMENT_DEFINED, EventKind.OUTCOME)
    with pytest.raises(CommandRejected, check=has_reason(RejectReason.INSTRUMENT_EXISTS)):
        administer(operator, Instrument(7, "ELM", Decimal("0.01"), Decimal(1)))
