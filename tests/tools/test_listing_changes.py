"""A change of the listing takes several commands, between which a host can crash or an operator can act."""

from contextlib import suppress
from decimal import Decimal
from itertools import count

import pytest

from seriatim.cluster.settings.listing import LISTING_KINDS
from seriatim.engine import SetFees, SetHalt
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.sync import FileSync
from tests.cluster.settings_model.memory import Crash, MemoryLog, MemoryStore
from tests.tools.listings import EXAMPLE, read

NAME = "instrument/BTC/USD"


def start(log: MemoryLog, store: MemoryStore, text: str) -> FileSync:
    sync = FileSync(log, store, "a host", Declared(LISTING_KINDS, listing=read(text)))
    sync.apply_listing(is_start=True)
    return sync


@pytest.mark.parametrize("sent", range(1, 6))
def test_a_halt_that_a_crash_has_left_is_reported_until_an_operator_ends_it(sent: int):
    def crash(_: bool) -> None:
        if log.sent == sent:
            raise Crash

    start(log := MemoryLog(has_listing=True), store := MemoryStore(log), EXAMPLE)
    log.sent, log.point, edited = 0, crash, EXAMPLE.replace("0.01", "0.1").replace("0.5%", "1%")
    with suppress(Crash):
        start(log, store, edited)
    log.point = lambda _: None
    sync = start(log, store, edited)
    assert log.listed().values[NAME] == read(edited)[NAME]
    assert [each.name for each in sync.halts.differences(log.listed)] == [NAME] * (sent < 4)
    log.send({"": [SetHalt(log.listed().ids[NAME], on=False)]})
    assert sync.halts.differences(log.listed) == []
    log.send({"": [SetHalt(log.listed().ids[NAME], on=True)]})
    assert start(log, store, edited).halts.differences(log.listed) == []


def test_a_command_that_comes_while_a_file_is_planned_wins():
    def plan(held):
        if next(plans) == 2:  # the first one under the lease
            log.send({"": [SetFees(Decimal("0.001"), Decimal("0.004"), instrument=1)]})
        return held.plan(read(EXAMPLE.replace("0.2%", "0.3%")), baseline, "a host")

    log, plans = MemoryLog(has_listing=True), count(1)
    baseline = log.change_listing(lambda held: held.plan(read(EXAMPLE), None, "a host")).baseline
    assert log.change_listing(plan).objections[NAME].state == "conflict"
    assert log.listed().values[NAME]["taker-fee"] == "0.4%"
