"""`python -m tests.java.pipelined_rate` measures the pipelined rates of the Java and the Rust client in one run.

Each enters and cancels orders over IPC in batches, with the same window, and checks every response. Each run has a new
node, and warms up first. The clients take turns at going first, and ratios are taken within pairs, because a machine's
speed drifts. The clients have the profile of the node: run `make setup PROFILE=release` before you measure.
"""

import json
import subprocess
from pathlib import Path
from typing import Any

import click

from seriatim._build import PROFILE
from seriatim.tools.bench.bus.pairs import median_and_range
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument
from tests.java.java_client import cargo_build, class_path

SOURCE = Path(__file__).with_name("Pipeline.java")


def measure(*, pairs: int, seconds: float, window: int, batch: int, durability: str) -> dict[str, Any]:
    """Return both clients' commands per second, and their ratio."""
    programs = {
        "java": ["java", "-cp", class_path(SOURCE, PROFILE), SOURCE.stem],
        "rust": [str(cargo_build(PROFILE, "--example=pipeline") / "examples/pipeline")],
    }
    work = [str(number) for number in (window, batch, round(seconds * 500), round(seconds * 1_000))]
    rates: dict[str, list[float]] = {name: [] for name in programs}
    for pair in range(pairs):
        for name in reversed(programs) if pair % 2 else programs:
            with SupervisedNode(durability=durability) as node:
                node.administer(instrument())
                rates[name].append(float(subprocess.check_output([*programs[name], node.aeron_dir, *work])))
    ratios = [java / rust for java, rust in zip(*rates.values(), strict=True)]
    summaries = {f"{name}_per_second": median_and_range(each) for name, each in rates.items()}
    return {"profile": PROFILE, **summaries, "java_times_rust": median_and_range(ratios, 2)}


@click.command(help=__doc__, context_settings={"show_default": True})
@click.option("--pairs", type=click.IntRange(1), default=6, help="Number of runs of each client.")
@click.option("--seconds", type=click.FloatRange(0.1), default=3, help="Duration of a run, after half as much warm-up.")
@click.option("--window", type=click.IntRange(2), default=8_192, help="Most commands without a response.")
@click.option("--batch", type=click.IntRange(2), default=256, help="Commands in one call of `send`; an even number.")
@click.option("--durability", type=click.Choice(["relaxed", "fsync"]), default="relaxed", help="The node's durability.")
def main(**settings: Any) -> None:
    if settings["batch"] % 2 or settings["batch"] > settings["window"]:
        raise click.UsageError("--batch must be even, and at most --window")
    print(json.dumps(settings | measure(**settings), indent=2))


if __name__ == "__main__":
    main()
