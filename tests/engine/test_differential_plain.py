"""Differential tests of plain commands: the native and the reference engine produce the same events and hash under
logic versions 1 to 3. `test_differential_steps.py` covers all commands.
"""

from decimal import Decimal

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from seriatim.engine import (
    CancelOrder,
    Engine,
    Instrument,
    MassCancel,
    NewOrder,
    ReduceOrder,
    ReplaceOrder,
)
from seriatim.engine.reference import ReferenceEngine
from tests.engine.orders import book
from tests.engine.plain_flows import engine_pair, random_flow
from tests.tiers import short_and_long

pytestmark = pytest.mark.slow

I64 = st.integers(-(2**63), 2**63 - 1)
U64 = st.integers(0, 2**64 - 1)
U32 = st.integers(0, 2**32 - 1)
U8 = st.integers(0, 255)


def mostly(usual, hostile):
    """Mostly valid values, so that books fill; occasionally arbitrary ones."""
    return st.integers(0, 29).flatmap(lambda draw: hostile if draw == 29 else usual)


IDS = mostly(st.integers(1, 5), U64)
PRICES = mostly(st.integers(98, 102), st.one_of(I64, st.sampled_from([0, 1, 63, 64, 10**12, 10**12 + 1])))
QUANTITIES = mostly(st.integers(1, 5), st.one_of(I64, st.sampled_from([0, 10**12, 10**12 + 1])))
INSTRUMENTS = mostly(st.sampled_from([1, 1, 1, 2]), U32)
SIDES = mostly(st.sampled_from([1, 2]), U8)

NEW_ORDERS = st.builds(
    NewOrder,
    cl_ord_id=IDS,
    instrument=INSTRUMENTS,
    side=SIDES,
    quantity=QUANTITIES,
    price=mostly(PRICES, st.none()),
    ord_type=mostly(st.just(2), st.one_of(st.just(1), U8)),
    time_in_force=mostly(st.sampled_from([1, 1, 1, 3, 4]), U8),
    account=U32,
)
MARKET_ORDERS = st.builds(
    NewOrder, IDS, INSTRUMENTS, SIDES, QUANTITIES, st.none(), st.just(1), st.sampled_from([1, 3, 4])
)
SIZES = st.builds(
    lambda m, e: Decimal(m).scaleb(e), mostly(st.just(1), I64), mostly(st.just(-2), st.integers(-128, 127))
)
DEFINITIONS = st.builds(
    Instrument,
    mostly(st.integers(1, 3), U32),
    st.text(st.characters(min_codepoint=1, max_codepoint=255), max_size=16),
    SIZES,
    SIZES,
)
COMMANDS = st.one_of(
    NEW_ORDERS,
    NEW_ORDERS,
    NEW_ORDERS,
    NEW_ORDERS,
    MARKET_ORDERS,
    st.builds(CancelOrder, IDS),
    st.builds(ReduceOrder, IDS, QUANTITIES),
    st.builds(ReplaceOrder, IDS, IDS, PRICES, QUANTITIES),
    st.builds(MassCancel, st.one_of(st.none(), INSTRUMENTS), st.one_of(st.just(0), SIDES)),
    DEFINITIONS,
)
SESSIONS = mostly(st.integers(1, 2), U32)


VERSIONS = [2, 1, 3]


def swap_snapshots(native: Engine, reference: ReferenceEngine) -> tuple[Engine, ReferenceEngine]:
    """Return both engines, each restored from the other's snapshot."""
    saved = native.snapshot()
    assert reference.snapshot() == saved
    engines = Engine.load(reference.snapshot()), ReferenceEngine.load(saved)
    assert [engine.snapshot() for engine in engines] == [saved, saved]
    return engines


def assert_same_state(native: Engine, reference: ReferenceEngine) -> None:
    assert native.outcome_hash == reference.outcome_hash
    assert (native.live_orders, native.last_order_id) == (reference.live_orders, reference.last_order_id)


class BothEngines(RuleBasedStateMachine):
    """Long random sessions; a difference is shrunk to the shortest list of commands that shows it."""

    @initialize(orders_max=st.sampled_from([1 << 22, 1 << 22, 5]), version=st.sampled_from(VERSIONS))
    def start(self, orders_max, version):
        self.native, self.reference = engine_pair(orders_max, version)
        self.executed = 0

    @rule(session=SESSIONS, command=COMMANDS)
    def execute(self, session, command):
        assert self.native.apply(session, command) == self.reference.apply(session, command)
        assert_same_state(self.native, self.reference)
        self.executed += 1
        if self.executed % 30 == 0:
            self.native, self.reference = swap_snapshots(self.native, self.reference)

    def teardown(self):
        for instrument in (1, 2):
            for side in (1, 2):
                assert book(self.native, side, instrument) == book(self.reference, side, instrument)


BothEngines.TestCase.settings = settings(
    max_examples=150, stateful_step_count=80, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
TestAnyCommandsGiveTheSameEventsAndHash = pytest.mark.system(BothEngines.TestCase)


def message_of(template: int, block: int, fields: bytes, schema: int = 5301) -> bytes:
    return b"".join(part.to_bytes(2, "little") for part in (block, template, schema, 0)) + fields


TEMPLATES = {10: 35, 11: 8, 12: 16, 13: 32, 14: 5, 60: 38}
"""The block length of each template id."""
MALFORMED_MESSAGES = st.sampled_from(sorted(TEMPLATES)).flatmap(
    lambda template: st.builds(
        message_of,
        st.just(template),
        mostly(st.just(TEMPLATES[template]), st.integers(0, 80)),
        st.binary(min_size=TEMPLATES[template], max_size=TEMPLATES[template] + 8),
    )
)


@pytest.mark.system
@settings(max_examples=500, deadline=None)
@given(st.lists(st.tuples(SESSIONS, st.one_of(st.binary(max_size=64), MALFORMED_MESSAGES)), max_size=20))
def test_any_bytes_give_the_same_events_and_hash(messages):
    native, reference = engine_pair()
    for session, message in messages:
        events = native.execute_bytes(session, message)
        assert events == reference.execute_bytes(session, message)
        assert events
    assert_same_state(native, reference)
    swap_snapshots(native, reference)


@short_and_long("count", 3_000, 15_000)
def test_a_long_session_gives_the_same_events_and_hash(count: int):
    native, reference = engine_pair()
    for index, (session, command) in enumerate(random_flow(seed=1, count=count)):
        assert native.apply(session, command) == reference.apply(session, command)
        if index % (count // 5) == 0:
            native, reference = swap_snapshots(native, reference)
    assert_same_state(native, reference)
    swap_snapshots(native, reference)
