"""Differential soak test: runs random steps on both engines, up to a limit or the first difference.

python -m tests.engine.soak --steps 1000000 --seed 1
python -m tests.engine.soak --steps 10000000 --funded --jobs 2
python -m tests.engine.soak --replay difference.txt
"""

import argparse
import gc
import random
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from seriatim import engine as engine_api
from seriatim.schemas import SessionEnd
from tests.engine.differential import DifferentialChecker, first_difference, shrink
from tests.engine.funded_steps import FundedSteps, coverage_of
from tests.engine.life_cycle_steps import life_cycle_steps
from tests.engine.random_steps import (
    ADMIN_RATIOS,
    Assign,
    Decimal,
    Epoch,
    Listed,
    Opened,
    Restore,
    SeededChooser,
    Step,
    Tenant,
    encoded,
    source,
)

REPORT_EVERY_S = 10.0
COMPARE_EVERY = 25
"""Steps between book comparisons, which are slower than the steps themselves."""
SAVE_EVERY = 100
"""Steps between two snapshots."""
FUNDED_COMPARE_EVERY, FUNDED_SAVE_EVERY = 200, 600
"""The same with funds, which make both cost more."""


def parse_steps(lines: list[str]) -> list[Step]:
    """Parse saved steps. The lines are evaluated, so they must be trusted."""
    names = {
        kind.__name__: kind for kind in (Step, SessionEnd, Decimal, Opened, Assign, Tenant, Listed, Epoch, Restore)
    }
    names |= {name: getattr(engine_api, name) for name in engine_api.__all__}
    return [eval(line, names) for line in lines]


def report_difference(steps: list[Step], orders_max: int, save_every: int, target: Path) -> None:
    """Shrink the failing steps, print them and save them to a file.

    A snapshot after every step exposes most differences earlier. If restoring that often hides the difference,
    the original snapshot interval is used.
    """
    options = {"orders_max": orders_max, "save_every": 1}
    if first_difference(steps, **options) is None:
        options["save_every"] = save_every
    shrunk = shrink(steps, **options)
    target.write_text("\n".join(map(source, shrunk)) + "\n")
    difference = first_difference(shrunk, **options)
    print(f"The engines differ (orders_max={orders_max}) after these {len(shrunk)} steps, which are in {target}:")
    print("\n".join(map(source, shrunk)))
    print(difference[1] if difference else "")


class Round(NamedTuple):
    """The result of one seed."""

    orders_max: int
    save_every: int
    coverage: Counter[str]
    failing_steps: list[Step]
    """The steps so far, if the engines differ."""


def run_round(seed: int, count: int, *, funded: bool, compare_every: int | None = None) -> Round:
    """Run `count` steps on new engines."""
    rng = random.Random(seed)
    orders_max = rng.choice([1 << 22, 1 << 22, 1 << 22, 6])
    compare_every = compare_every or (FUNDED_COMPARE_EVERY if funded else COMPARE_EVERY)
    save_every = FUNDED_SAVE_EVERY if funded else SAVE_EVERY
    checker = DifferentialChecker(compare_every=compare_every, save_every=save_every, orders_max=orders_max)
    profile, steps, executed, coverage = FundedSteps if funded else life_cycle_steps, [], [], Counter[str]()
    for drawn in islice(profile(SeededChooser(rng), rng.choice(ADMIN_RATIOS), checker.state), count):
        steps.append(drawn)
        executed.append(encoded(drawn, checker.now_ns) if funded else drawn)
        try:
            events = checker.run_ahead(executed[-1])
            difference = checker.catch_up() if len(steps) % compare_every == 0 or len(steps) == count else None
        except Exception as error:
            error.add_note(f"Seed {seed}, by step {len(steps)}")
            raise
        if difference is not None:
            print(f"Seed {seed}, by step {len(steps)}: {difference}", flush=True)
            fails_unencoded = first_difference(steps, orders_max=orders_max, save_every=save_every)
            return Round(orders_max, save_every, coverage, steps if fails_unencoded else executed)
        if funded:
            coverage.update(coverage_of(drawn, events, checker.state()))
    return Round(orders_max, save_every, coverage, [])


def soak(options: argparse.Namespace) -> int:
    """Run the steps in rounds, each with the next seed. Return the exit status."""
    started_at = reported_at = time.monotonic()
    counts = [min(options.session, options.steps - first) for first in range(0, options.steps, options.session)]
    seeds, done, coverage = range(options.seed, options.seed + len(counts)), 0, Counter[str]()
    with ProcessPoolExecutor(options.jobs) as pool:
        results = (pool.map if options.jobs > 1 else map)(partial(run_round, funded=options.funded), seeds, counts)
        for seed, count, result in zip(seeds, counts, results, strict=True):
            if result.failing_steps:
                pool.shutdown(cancel_futures=True)
                print(f"The engines differ with seed {seed}; shrinking ...", flush=True)
                report_difference(result.failing_steps, result.orders_max, result.save_every, options.file)
                return 1
            done += count
            coverage += result.coverage
            if (now := time.monotonic()) - reported_at > REPORT_EVERY_S:
                reported_at = now
                print(f"{done:,} steps, {done / (now - started_at):,.0f} a second, seed {seed}", flush=True)
    for name, count in sorted(coverage.items()):
        print(f"{count:>11,}  {name}")
    print(f"{done:,} steps without a difference, {done / (time.monotonic() - started_at):,.0f} a second")
    return 0


def main() -> int:
    """Run the command and return its exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--steps", type=int, default=100_000, help="total number of steps")
    parser.add_argument("--seed", type=int, default=1, help="seed of the first round")
    parser.add_argument("--session", type=int, default=1_000, help="steps per round; each has new engines")
    parser.add_argument("--funded", action="store_true", help="trade with scarce funds, and count what is covered")
    parser.add_argument("--jobs", type=int, default=1, help="number of processes")
    parser.add_argument("--file", type=Path, default=Path("difference.txt"), help="file for the failing steps")
    parser.add_argument("--replay", type=Path, help="replay the steps in this file instead")
    parser.add_argument("--orders-max", type=int, default=1 << 22, help="limit of live orders in a replay")
    options = parser.parse_args()
    if options.replay:
        steps = parse_steps(options.replay.read_text().splitlines())
        difference = first_difference(steps, orders_max=options.orders_max, save_every=1)
        print("No difference." if difference is None else f"After step {difference[0] + 1}:\n{difference[1]}")
        return int(difference is not None)
    gc.set_threshold(50_000)  # the steps allocate much, but few cycles
    return soak(options)


if __name__ == "__main__":
    sys.exit(main())
