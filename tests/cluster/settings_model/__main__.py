"""Runs seeds of the settings model. A failure prints its seed and its steps.

python -m tests.cluster.settings_model --seeds 100000
python -m tests.cluster.settings_model --seeds 20 --real
"""

import gc
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from tests.cluster.hosts import Hosts
from tests.cluster.settings_model.real import RealCluster
from tests.cluster.settings_model.run import run_seed


@click.command()
@click.option("--seeds", default=1_000, help="Number of seeds.")
@click.option("--first", default=0, help="The first seed.")
@click.option("--real", is_flag=True, help="Use three real hosts.")
def main(*, seeds: int, first: int, real: bool) -> None:
    gc.set_threshold(100_000)  # the caches make each collection slow
    started = time.monotonic()
    with TemporaryDirectory() as folder, Hosts(Path(folder)) as hosts:
        begin = RealCluster(hosts).begin if real else None
        for seed in range(first, first + seeds):
            run_seed(seed, begin)
            if real or (seed + 1) % 10_000 == 0:
                click.echo(f"seed {seed} passed after {time.monotonic() - started:.0f} s")
    click.echo(f"{seeds:,} seeds passed in {time.monotonic() - started:.0f} s")


if __name__ == "__main__":
    main()
