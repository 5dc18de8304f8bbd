"""A funded market on both engines."""

from collections.abc import Iterator

import pytest

from seriatim.engine import LOGIC_VERSION, Asset
from tests.engine.engines import ENGINES
from tests.engine.funds.funded_harness import MARKET, FundedHarness


@pytest.fixture
def logic_version() -> int:
    """A test overrides it with a parameter."""
    return LOGIC_VERSION


@pytest.fixture(params=ENGINES, ids=lambda kind: kind.__name__)
def empty(request: pytest.FixtureRequest, logic_version: int) -> Iterator[FundedHarness]:
    """An engine without assets. Both engines must load its final state, which checks the sums and recounts holds."""
    harness = FundedHarness(request.param(logic_version=logic_version))
    yield harness
    snapshot = harness.engine.snapshot()
    assert [kind.load(snapshot).snapshot() for kind in ENGINES] == [snapshot] * 2


@pytest.fixture
def market(empty: FundedHarness) -> FundedHarness:
    """`MARKET`, in which ann has 100 USD and bob has 100 OAK."""
    empty.accept(Asset("OAK", 0), Asset("USD", 2), MARKET)
    empty.deposit("ann", "USD", 100)
    empty.deposit("bob", "OAK", 100)
    return empty
