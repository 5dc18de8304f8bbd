"""A Hypothesis strategy for sessions of `random_steps`."""

from typing import Any

from hypothesis import strategies as st

from tests.engine.random_steps import ADMIN_RATIOS, step


class HypothesisChooser:
    """A `Chooser` backed by Hypothesis."""

    def __init__(self, draw: Any) -> None:
        self._draw = draw

    def among(self, values: Any) -> Any:
        return self._draw(st.sampled_from(values))

    def number(self, minimum: int, maximum: int) -> int:
        return self._draw(st.integers(minimum, maximum))


SESSIONS = st.sampled_from(ADMIN_RATIOS).flatmap(
    lambda admin_ratio: st.lists(st.composite(lambda draw: step(HypothesisChooser(draw), admin_ratio))(), max_size=60)
)
"""Random trading sessions: lists of steps."""
