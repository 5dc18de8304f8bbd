"""Sends the flow of `seriatim bench venue` at one rate, and fails if a reader falls behind or loses market data.

python -m tests.recorder.steady_load --rate 100000 --seconds 600

Measure with `make setup PROFILE=release`.
"""

import argparse
import sys
import tempfile
from pathlib import Path

from seriatim.tools.bench.venue import filled_books, per_order_us
from seriatim.tools.bench.venue.flow import RESTING, SESSIONS
from seriatim.tools.bench.venue.systems import whole_venue


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rate", type=int, default=100_000)
    parser.add_argument("--seconds", type=float, default=600)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        with whole_venue(Path(folder), 1) as system, filled_books(system, RESTING, SESSIONS) as (trials, flow):
            trial = trials.run(flow, options.rate, options.seconds)
        disk_bytes = sum(path.lstat().st_blocks * 512 for path in Path(folder).rglob("*"))
    print(f"{trial.commands:,} orders left {disk_bytes / 2**30:.1f} GiB on the disk")
    print(f"µs per order: {per_order_us(trial.venue_cpu_s | trial.client_cpu_s, trial)}")
    if trial.behind:
        sys.exit(f"{trial.behind} fell behind")


if __name__ == "__main__":
    main()
