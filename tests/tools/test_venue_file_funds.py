"""The assets and fees of a venue file, applied to an engine."""

import re
from dataclasses import replace
from decimal import Decimal

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from seriatim.cluster.settings.differences import reasons
from seriatim.cluster.settings.listing import listed_in
from seriatim.cluster.settings.planner import Baseline
from seriatim.cluster.settings.table import Settings
from seriatim.engine import (
    AmendInstrument,
    Asset,
    Command,
    DelistInstrument,
    Deposit,
    Engine,
    FundedInstrument,
    Instrument,
    NewOrder,
    Rejected,
    SetFees,
    SetHalt,
    Side,
    TradingPhase,
)
from seriatim.engine.open_orders import live_orders
from seriatim.engine.settings import settings_of
from seriatim.errors import ConfigError
from seriatim.sequencer.settings import VenueSettings
from seriatim.venue.funding import check_sizes
from seriatim.venue.settings.listing_plan import HeldListing, ListingOutcome
from tests.tools.listings import EXAMPLE, NO_USER_RATES, read

UNFUNDED = re.sub(r"(?m)^(base|quote|.*fee).*\n", "", EXAMPLE)
NO_CAP = EXAMPLE.replace('fee-cap = "0.5%"', "")


class ListedEngine:
    """An engine that was started with a file, and has one live order."""

    def __init__(self, text: str = EXAMPLE) -> None:
        self.engine, self.revisions, self.baseline = Engine(), Settings(), Baseline()
        self.load(text, is_start=True)
        self.apply(Deposit("bank", 1, "", "BTC", 1), NewOrder(1, 1, Side.SELL, 1, 100))

    def settings(self) -> VenueSettings:
        snapshot = self.engine.snapshot()
        return VenueSettings(0, 0, (), settings_of(snapshot), live_orders(snapshot), self.engine.funds())

    def apply(self, *commands: Command) -> None:
        for command in commands:
            assert not isinstance(event := self.engine.apply(1, command)[0], Rejected), event

    @property
    def held(self) -> HeldListing:
        return HeldListing(listed_in(self.settings()), self.revisions)

    def outcome(self, text: str, *, is_start: bool = False) -> ListingOutcome:
        return self.held.plan(read(text), self.held.start_baseline(read(text)) if is_start else self.baseline, "a file")

    def plan(self, text: str) -> list[Command]:
        if (outcome := self.outcome(text)).objections:
            raise ConfigError(reasons(outcome.objections))
        return [command for commands in outcome.commands.values() for command in commands]

    def load(self, text: str, *, is_start: bool = False) -> list[str]:
        """Return the states of the edits that are left."""
        outcome = self.outcome(text, is_start=is_start)
        self.apply(*(command for commands in outcome.commands.values() for command in commands))
        self.baseline, self.revisions = outcome.baseline, self.revisions.changed(outcome.changes)
        assert self.outcome(text).commands == {}
        return [each.state for each in outcome.objections.values()]

    def differing(self, text: str) -> list[str]:
        return [each.name for each in self.held.differences(read(text))]

    @property
    def basis_points(self) -> list[Decimal]:
        newest = self.engine.funds().instruments[-1]
        return [10_000 * rate for rate in (newest.maker_fee, newest.taker_fee, newest.fee_cap)]


@pytest.mark.parametrize("rate", ["10bp", "10 BPS", "+.100 %", "0.1\N{NO-BREAK SPACE}%"])
def test_another_spelling_of_a_rate_is_no_edit(rate: str):
    assert read(EXAMPLE.replace("0.1%", rate)) == read(EXAMPLE)


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ('"0.1%"', "0.001", "maker-fee.*unit"),
        ("0.1%", "0,1%", "maker-fee.*0,1%"),
        ("0.2%", "-0.2%", "taker-fee.*0% and 10%"),
        ("0.2%", "0.00001%", "multiple of 0.0001%"),
        ("0.5%", "0.15%", "0.2%.*fee-cap"),
        ('base = "BTC"', "", "lacks base"),
        ('base = "BTC"\nquote = "USD"', "", "maker-fee.*lacks base"),
        ('"USD"', '"usd"', r"\[asset.usd\]"),
        ('"USD"', '"BTC"', "both BTC"),
        ("= 10", "= 2", "10 decimals.*lot size 1 .*tick size 1000000"),
        ("= 8", "= 6", "8 decimals.*0.000001"),
        ("= 8", "= true", "0 to 18"),
        ("= 8", "= 8\nbalance = 1", "'balance'"),
        ("asset.USD", "asset.USD.e", '"USD.e"'),
        ('taker-fee = "5bp"', "", "user.alice.*both"),
    ],
)
def test_a_mistake_is_refused_with_its_cause(old: str, new: str, cause: str):
    with pytest.raises(ConfigError, match=cause):
        read(EXAMPLE.replace(old, new))


SIZES = st.builds(Decimal.scaleb, st.sampled_from([1, 2, 25, 30, 333]).map(Decimal), st.integers(-8, 1))


@settings(max_examples=60)
@given(SIZES, SIZES, st.integers(0, 10), st.integers(0, 12))
def test_sizes_are_refused_exactly_if_the_engine_rejects_them(tick: Decimal, lot: Decimal, base: int, quote: int):
    engine, terms, assets = Engine(), Instrument(1, "X", tick, lot), (Asset("B", base), Asset("Q", quote))
    events = [engine.apply(1, command)[0] for command in (*assets, FundedInstrument(terms, "B", "Q"))]
    if isinstance(events[-1], Rejected):
        with pytest.raises(ConfigError):
            check_sizes(terms, *assets)
    else:
        check_sizes(terms, *assets)


def test_rates_change_within_the_cap_and_orders_stay():
    venue = ListedEngine()
    assert (venue.basis_points, venue.engine.funds().fees) == (
        [10, 20, 50],
        (SetFees("-0.0001", "0.0005", None, "alice"),),
    )
    venue.load(NO_CAP.replace("0.2%", "0.4%"))
    assert venue.basis_points == [10, 40, 50]
    venue.load(NO_USER_RATES)
    assert (venue.basis_points, venue.engine.funds().fees, len(venue.settings().live_orders)) == ([10, 20, 50], (), 1)


@pytest.mark.parametrize(
    ("before", "after", "cause"),
    [
        (EXAMPLE, NO_CAP.replace("0.2%", "0.6%"), "live orders.*0.5%.*0.6%"),
        (EXAMPLE, EXAMPLE.replace("= 10", "= 12"), "asset.USD.*10 decimals"),
        (EXAMPLE, EXAMPLE.replace('"USD"', '"EUR"').replace(".USD", ".EUR"), "BTC for USD"),
        (EXAMPLE, UNFUNDED.replace("0.01", "0.001"), "permanent"),
        (UNFUNDED, EXAMPLE, "live orders"),
    ],
    ids=["cap", "decimals", "assets", "unfunding", "funding"],
)
def test_a_change_that_the_venue_would_reject_is_refused_in_advance(before: str, after: str, cause: str):
    with pytest.raises(ConfigError, match=cause):
        ListedEngine(before).plan(after)


def test_an_amendment_keeps_the_rates_that_an_operator_has_set():
    venue = ListedEngine()
    venue.apply(SetFees(0, "0.003", 1))
    venue.load(EXAMPLE.replace("0.01", "0.5"))
    assert (venue.basis_points, venue.engine.funds().retired) == ([0, 30, 50], {1})


@pytest.mark.parametrize("is_halted", [False, True])
def test_a_successor_takes_no_order_before_it_is_funded(is_halted: bool):
    venue = ListedEngine(UNFUNDED.replace("0.01", "0.001"))
    venue.apply(SetHalt(1, on=is_halted))
    for command in venue.plan(EXAMPLE):
        venue.apply(command)
        assert isinstance(venue.engine.apply(1, NewOrder(2, 2, Side.BUY, 1, 1))[0], Rejected)
    assert venue.basis_points == [10, 20, 50]
    assert (venue.settings().engine.instruments[-1].phase == TradingPhase.HALT) == is_halted


def test_a_start_leaves_a_cap_pending_and_keeps_the_rates_that_its_file_does_not_mention():
    venue, text = ListedEngine(), NO_USER_RATES.replace("0.5%", "1%") + "[instrument.ETH]\ntick-size = 1\nlot-size = 1"
    assert venue.load(text, is_start=True) == venue.load(text) == ["pending"]
    assert (venue.differing(text), venue.basis_points) == (["fees/alice", "instrument/BTC/USD"], [10, 20, 50])
    assert (venue.load(UNFUNDED, is_start=True), venue.basis_points) == ([], [10, 20, 50])


def test_a_hosts_edit_of_one_key_keeps_the_clusters_values_of_the_others():
    def edit(text: str) -> str:
        return text.replace("0.1%", "0.05%").replace("-1bp", "-2bp").replace("0.00000001", "0.001")

    stale = (venue := ListedEngine()).baseline
    venue.load(newer := EXAMPLE.replace("0.2%", "0.3%").replace("5bp", "7bp").replace("0.01", "0.5"))
    venue.baseline = stale
    with pytest.raises(ConfigError, match=r"BTC/USD.*0.3%.*0.25%"):
        venue.plan(EXAMPLE.replace("0.5%", "0.25%"))
    assert venue.load(edit(EXAMPLE)) == venue.differing(edit(newer)) == []


def test_a_late_edit_does_not_repeat_what_a_command_has_reverted():
    stale, edited = (venue := ListedEngine()).baseline, EXAMPLE.replace("0.2%", "0.3%")
    venue.load(edited)
    venue.apply(SetFees("0.001", "0.002", 1))
    venue.baseline = stale
    assert (venue.load(edited), venue.basis_points) == (["conflict"], [10, 20, 50])
    assert (venue.load(edited, is_start=True), venue.basis_points) == ([], [10, 30, 50])


def test_a_commands_rate_keeps_its_revision_once_any_host_has_seen_it():
    stale, edited = (venue := ListedEngine()).baseline, EXAMPLE.replace("0.2%", "0.3%")
    venue.apply(SetFees("0.001", "0.003", 1))
    venue.load(edited)
    venue.apply(SetFees("0.001", "0.002", 1))
    venue.baseline = stale
    assert venue.load(edited) == ["conflict"]


def test_a_new_cap_overwrites_none_that_a_command_has_set():
    (venue := ListedEngine(NO_CAP)).load(NO_CAP.replace("0.01", "0.5"))
    venue.apply(replace(venue.engine.funds().instruments[-1], fee_cap=Decimal("0.02")))
    assert (venue.load(EXAMPLE.replace("0.01", "0.5")), venue.basis_points) == (["conflict"], [10, 20, 200])


def test_only_a_reload_returns_a_hosts_instrument_to_former_sizes():
    (venue := ListedEngine()).load(EXAMPLE.replace("0.01", "0.5"))
    start = venue.held.plan(read(EXAMPLE), venue.baseline, "a host", is_start=True)
    assert (start.commands, [each.state for each in start.objections.values()]) == ({}, ["pending"])
    venue.baseline = start.baseline
    assert venue.load(EXAMPLE) == venue.differing(EXAMPLE) == []


def test_a_cap_can_be_added_after_it_has_followed_the_rates():
    venue = ListedEngine(NO_CAP)
    venue.load(raised := NO_CAP.replace("0.2%", "0.4%").replace("0.01", "0.5"))
    assert (venue.basis_points, venue.differing(raised)) == ([10, 40, 40], [])
    for cap in (50, 60):
        assert venue.load(raised.replace("[user", f'fee-cap = "{cap}bp"\n[user')) == []
        assert venue.basis_points == [10, 40, cap]


@pytest.mark.parametrize("is_start", [False, True])
def test_a_stale_table_reverts_neither_an_amendment_nor_a_delisting(is_start: bool):
    venue = ListedEngine(UNFUNDED)
    for command in (AmendInstrument(1, Instrument(2, "BTC/USD", Decimal(5), Decimal(1))), DelistInstrument(2)):
        venue.apply(command)
        assert (venue.outcome(UNFUNDED, is_start=is_start).commands, venue.differing(UNFUNDED)) == (
            {},
            ["instrument/BTC/USD"],
        )
    venue.load("")
    assert venue.load(UNFUNDED) == venue.differing(UNFUNDED) == []


def test_a_calendar_is_read_back_from_the_engine_as_its_file_has_it():
    text = UNFUNDED.replace("[user", 'calendar = "day"\n[user') + (
        '[calendar.day]\ntimezone = "Asia/Tokyo"\nhours = { "0:00" = "continuous", "23:59:30" = "closed" }\n'
        "holidays = [2001-01-01, 2030-12-25]"
    )
    venue = ListedEngine(UNFUNDED)
    for each in (text, text.replace("2030", "2031").replace("0.01", "0.5")):
        assert venue.load(each) == venue.differing(each) == []
