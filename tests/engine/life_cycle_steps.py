"""Random steps that also amend, delist and relist instruments."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from decimal import Decimal

from seriatim.engine import AmendInstrument, DelistInstrument, Instrument
from seriatim.engine.state.engine_state import EngineState
from tests.engine.random_steps import Chooser, Step, mostly, step_with_users

EXTREME_SIZES = ["1E-18", "9E+18", "1E-11", "1E+7", "0"]


def life_cycle_steps(c: Chooser, admin_ratio: int, state: Callable[[], EngineState]) -> Iterator[Step]:
    """Yield steps forever. Instrument ids 1 and 2 are mostly remapped to the two newest listed instruments."""
    while True:
        books, listed = state().books, sorted(state().listed(), reverse=True)
        if len(listed) < 2 or c.number(0, 59) == 59:
            tick = mostly(c, ["0.01", "0.01", "0.0101", "0.0099", "0.005"], EXTREME_SIZES)
            lot = mostly(c, ["1", "1", "2", "0.5", "0.75", "3"], EXTREME_SIZES)
            number = max(books) + 1 if c.number(0, 9) else c.among([0, *books])
            terms = Instrument(number, c.among(["OAK", "ELM", "ASH", "FIR", "YEW"]), Decimal(tick), Decimal(lot))
            old = c.among([*listed[:2] * 4, c.among(list(books))])
            changes = [AmendInstrument(old, terms)] * 7 + [DelistInstrument(old)]
            yield Step(terms if len(listed) < 2 else c.among(changes), c.among([1, 7]))
            continue
        drawn = step_with_users(c, admin_ratio)
        if (instrument_id := getattr(drawn.action, "instrument", None)) in (1, 2):
            drawn = replace(
                drawn, action=replace(drawn.action, instrument=mostly(c, [listed[instrument_id - 1]], list(books)))
            )
        yield drawn
