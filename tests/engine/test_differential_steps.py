"""Differential tests of all kinds of step: both engines have the same events, hash, levels and due time after each. A
difference is shrunk to the shortest list of steps.
"""

import random
import struct
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from seriatim.engine import LOGIC_VERSION, Event, Triggered
from seriatim.engine.reference import ReferenceEngine
from tests.engine.differential import DifferentialChecker, first_difference, shrink
from tests.engine.drawn_sessions import SESSIONS
from tests.engine.random_steps import ADMIN_RATIOS, Step, perform, source, step
from tests.engine.soak import SeededChooser, parse_steps
from tests.tiers import short_and_long


@short_and_long("examples", 40, 150)
def test_the_engines_agree_on_any_steps(examples: int):
    @settings(
        max_examples=examples, deadline=None, suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large]
    )
    @given(SESSIONS, st.sampled_from([1 << 22, 1 << 22, 6]), st.sampled_from([LOGIC_VERSION, LOGIC_VERSION, 3]))
    def check(steps, orders_max, logic_version):
        assert first_difference(steps, orders_max=orders_max, logic_version=logic_version) is None

    check()


@short_and_long("steps", 300, 1_000)
def test_the_engines_agree_on_long_sessions(steps: int):
    for seed in range(4):
        chooser, checker = (
            SeededChooser(random.Random(seed)),
            DifferentialChecker(logic_version=LOGIC_VERSION - seed % 2),
        )
        for index in range(steps):
            assert checker.step(step(chooser, ADMIN_RATIOS[seed % 3])) is None, (seed, index)


BLOCK_LENGTHS = {
    10: 35,
    11: 8,
    12: 16,
    13: 32,
    14: 9,
    15: 73,
    16: 9,
    17: 5,
    60: 38,
    61: 52,
    62: 5,
    63: 21,
    64: 4,
    65: 8,
}
BLOCK_LENGTHS |= {66: 46, 67: 17, 68: 6, 69: 5, 110: 21, 111: 89, 117: 42, 118: 4}
"""The SBE block length of each command, by template id."""


def message(template: int, block: int, fields: bytes) -> bytes:
    """Prefix an SBE header: block length, template id, schema id and version."""
    return struct.pack("<HHHH", block, template, 5301, 2) + fields


BODIES = st.sampled_from(sorted(BLOCK_LENGTHS)).flatmap(
    lambda template: st.builds(
        message,
        st.just(template),
        st.one_of(st.just(BLOCK_LENGTHS[template]), st.integers(0, 90)),
        st.binary(min_size=BLOCK_LENGTHS[template], max_size=BLOCK_LENGTHS[template] + 8),
    )
)


@pytest.mark.system
@settings(max_examples=500, deadline=None)
@given(st.lists(st.builds(Step, BODIES, st.sampled_from([7, 8])), max_size=20))
def test_the_engines_agree_on_any_bytes(steps):
    assert first_difference(steps) is None


class FaultyEngine(ReferenceEngine):
    """An engine with an injected fault: it omits `Triggered` events."""

    def apply(self, *args: Any, **kwargs: Any) -> list[Event]:
        return [event for event in super().apply(*args, **kwargs) if not isinstance(event, Triggered)]


def test_a_faulty_engine_is_detected_and_the_steps_are_shrunk():
    chooser = SeededChooser(random.Random(5))
    steps = [step(chooser, 8) for _ in range(400)]
    difference = first_difference(steps, subject=FaultyEngine)
    assert difference is not None
    shrunk = shrink(steps, subject=FaultyEngine)
    assert len(shrunk) <= 6
    assert first_difference(shrunk, subject=FaultyEngine) is not None


def test_saved_steps_can_be_replayed():
    chooser = SeededChooser(random.Random(6))
    steps = [step(chooser, 8) for _ in range(300)]
    assert parse_steps([source(drawn) for drawn in steps]) == steps
    engine = ReferenceEngine()
    assert perform(engine, Step(None), 5) == []
