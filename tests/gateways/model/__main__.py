"""Runs the model-based test for longer: `python -m tests.gateways.model --seconds 600`.

Three FIX sessions (4.2, 4.4, 5.0 SP2), a hub with two firms, and two HTTP keys send pipelined chains of requests. They
reuse ids, repeat requests, race connections and reset sequence numbers. An operator changes instruments and
credentials, busts trades, renumbers FIX sessions, and restarts gateways and node.

`fix_model.py` or `http_model.py` must allow every response. Positions, profit and volume must match a recomputation, a
drop copy must end with exactly the FIX sessions' reports, and the journal with the model's book. A failure prints the
affected orders' history and the command that reproduces it.
"""

import sys
import time

import click

from seriatim.tools.drill.options import seed_or_random
from seriatim.venue.runtime.scratch import scratch_folder
from tests.gateways.model.choices import FEATURES
from tests.gateways.model.history import Mismatch
from tests.gateways.model.run import run

STEPS = 5_000


@click.command(epilog="\b\nFeatures:\n" + "\n".join(f"  {name}: {text}" for name, text in FEATURES.items()))
@click.option("--seed", type=click.IntRange(0), help="Determines every request. Random by default.")
@click.option("--steps", type=click.IntRange(1), default=STEPS, show_default=True, help="Trader actions per run.")
@click.option("--seconds", type=click.FloatRange(0), help="Continue with further seeds for this long.")
@click.option("--without", type=click.Choice(FEATURES), multiple=True, metavar="FEATURE", help="Disable a feature.")
def main(seed: int | None, steps: int, seconds: float | None, without: tuple[str, ...]) -> None:
    """Send random requests to both gateways of a real venue, and compare every response with a model.

    Exits with 1 at the first difference.
    """
    seed, deadline = seed_or_random(seed), time.monotonic() + (float("inf") if seconds is None else seconds)
    while True:
        try:
            with scratch_folder("seriatim-model-") as folder:
                checked = run(folder, seed, steps, deadline - time.monotonic(), without)
        except Mismatch as mismatch:
            click.echo("\n".join([str(mismatch), *mismatch.__notes__]))
            sys.exit(1)
        click.echo(f"seed {seed} agrees: " + ", ".join(f"{name} {count:,}" for name, count in sorted(checked.items())))
        if seconds is None or time.monotonic() >= deadline:
            return
        seed += 1


main()
