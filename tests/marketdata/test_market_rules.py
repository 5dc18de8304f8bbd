"""The public books match the engine's under random commands that exercise every matching rule."""

import random
from decimal import Decimal

from seriatim.engine import Instrument
from seriatim.schemas import TradingPhase
from tests.engine.random_steps import ADMIN_RATIOS, Assign, Epoch, Opened, perform, step
from tests.engine.soak import SeededChooser
from tests.marketdata.public_venue import PublicVenue
from tests.tiers import short_and_long

STEPS = 600


@short_and_long("seeds", 3, 6)
def test_the_public_books_match_the_engines_after_every_frame(seeds: int):
    phases: set[TradingPhase] = set()
    for seed in range(seeds):
        venue = run_random_steps(seed, ADMIN_RATIOS[seed % len(ADMIN_RATIOS)])
        assert venue.market.state.outcome_hash == venue.engine.outcome_hash
        phases |= venue.phases
    assert len(phases) == len(TradingPhase)


def run_random_steps(seed: int, admin_ratio: int) -> PublicVenue:
    """Return a venue after random steps, checked after each."""
    chooser, venue, now_ns = SeededChooser(random.Random(seed)), PublicVenue(), 0
    for number, symbol in ((1, "OAK"), (2, "ELM")):
        venue.apply(7, Instrument(number, symbol, Decimal("0.01"), Decimal(1)), now_ns)
    for _ in range(STEPS):
        drawn = step(chooser, admin_ratio)
        if isinstance(drawn.action, Opened | Assign | Epoch):
            continue  # this venue's log has no frames for these
        now_ns += drawn.after_ns
        perform(venue, drawn, now_ns)
        venue.check(range(4))
    return venue
