"""Differential soak test: runs random steps on both engines, up to a limit or the first difference.

python -m tests.engine.soak --steps 1000000 --seed 1
python -m tests.engine.soak --replay difference.txt
"""

import argparse
import random
import sys
import time
from collections.abc import Sequence
from itertools import islice
from pathlib import Path
from typing import Any

from seriatim import engine as engine_api
from seriatim.schemas import SessionEnd
from tests.engine.differential import DifferentialChecker, first_difference, shrink
from tests.engine.life_cycle_steps import life_cycle_steps
from tests.engine.random_steps import (
    ADMIN_RATIOS,
    Assign,
    Decimal,
    Epoch,
    Listed,
    Opened,
    Step,
    Tenant,
    source,
)

REPORT_EVERY_S = 10.0
COMPARE_EVERY = 25
"""Steps between book comparisons, which are slower than the steps themselves."""
SAVE_EVERY = 100
"""Steps between two snapshots."""


class SeededChooser:
    """A `Chooser` backed by a seeded generator."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng

    def among(self, values: Sequence[Any]) -> Any:
        return values[int(self._rng.random() * len(values))]

    def number(self, minimum: int, maximum: int) -> int:
        return minimum + int(self._rng.random() * (maximum - minimum + 1))


def parse_steps(lines: list[str]) -> list[Step]:
    """Parse saved steps. The lines are evaluated, so they must be trusted."""
    names = {kind.__name__: kind for kind in (Step, SessionEnd, Decimal, Opened, Assign, Tenant, Listed, Epoch)}
    names |= {name: getattr(engine_api, name) for name in engine_api.__all__}
    return [eval(line, names) for line in lines]


def report_difference(steps: list[Step], orders_max: int, target: Path) -> None:
    """Shrink the failing steps, print them and save them to a file.

    A snapshot after every step exposes most differences earlier. If restoring that often hides the difference,
    the original snapshot interval is used.
    """
    options = {"orders_max": orders_max, "save_every": 1}
    if first_difference(steps, **options) is None:
        options["save_every"] = SAVE_EVERY
    shrunk = shrink(steps, **options)
    target.write_text("\n".join(map(source, shrunk)) + "\n")
    difference = first_difference(shrunk, **options)
    print(f"The engines differ (orders_max={orders_max}) after these {len(shrunk)} steps, which are in {target}:")
    print("\n".join(map(source, shrunk)))
    print(difference[1] if difference else "")


def soak(steps_max: int, seed: int, round_steps: int, target: Path) -> int:
    """Run `steps_max` steps in rounds of `round_steps`, each with new engines and the next seed.

    Return the exit status.
    """
    started_at = reported_at = time.monotonic()
    done = 0
    while done < steps_max:
        rng = random.Random(seed)
        orders_max = rng.choice([1 << 22, 1 << 22, 1 << 22, 6])
        checker = DifferentialChecker(compare_every=COMPARE_EVERY, save_every=SAVE_EVERY, orders_max=orders_max)
        chooser, admin_ratio, steps = SeededChooser(rng), rng.choice(ADMIN_RATIOS), []
        for drawn in islice(life_cycle_steps(chooser, admin_ratio, checker.state), min(round_steps, steps_max - done)):
            steps.append(drawn)
            done += 1
            if checker.step(steps[-1]) is not None:
                print(f"Seed {seed}, step {len(steps)}: the engines differ; shrinking ...", flush=True)
                report_difference(steps, orders_max, target)
                return 1
        seed += 1
        if (now := time.monotonic()) - reported_at > REPORT_EVERY_S:
            reported_at = now
            print(f"{done:,} steps, {done / (now - started_at):,.0f} a second, seed {seed}", flush=True)
    print(f"{done:,} steps without a difference, {done / (time.monotonic() - started_at):,.0f} a second")
    return 0


def main() -> int:
    """Run the command and return its exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--steps", type=int, default=100_000, help="total number of steps")
    parser.add_argument("--seed", type=int, default=1, help="seed of the first round")
    parser.add_argument("--session", type=int, default=1_000, help="steps per round; each has new engines")
    parser.add_argument("--file", type=Path, default=Path("difference.txt"), help="file for the failing steps")
    parser.add_argument("--replay", type=Path, help="replay the steps in this file instead")
    parser.add_argument("--orders-max", type=int, default=1 << 22, help="limit of live orders in a replay")
    options = parser.parse_args()
    if options.replay:
        steps = parse_steps(options.replay.read_text().splitlines())
        difference = first_difference(steps, orders_max=options.orders_max, save_every=1)
        print("No difference." if difference is None else f"After step {difference[0] + 1}:\n{difference[1]}")
        return int(difference is not None)
    return soak(options.steps, options.seed, options.session, options.file)


if __name__ == "__main__":
    sys.exit(main())
