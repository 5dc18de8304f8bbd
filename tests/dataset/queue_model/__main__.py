"""Compare the backtest with the model for many seeds: `python -m tests.dataset.queue_model --seeds 100`."""

import argparse
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.dataset.queue_model.comparison import FORMATS, LATENCIES_NS, Outcome, aapl_hour, generated_day, itch_file

FILES = {"aapl": aapl_hour, "itch-file": itch_file}


def compare(name: str, seeds: range, folder: Path) -> Outcome:
    outcome, file = Outcome(), FILES[name](folder) if name in FILES else None
    for seed in seeds:
        with TemporaryDirectory(dir=folder) as scratch:
            source = file or generated_day(Path(scratch), name, seed)
            # Few orders leave the recorded queues nearly as they were, and many orders change them.
            requests = (1_000 if file else 100) * (1 + seed % 3)
            for latency_ns in LATENCIES_NS:
                outcome.compare(source, seed, requests, latency_ns)
    return outcome


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--source", action="append", choices=[*FORMATS, *FILES], help="default: the generated days")
    parser.add_argument("--seeds", type=int, default=20, help="how many")
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--cases", action="store_true", help="also print how often each rule applied")
    options, disagreements = parser.parse_args(), 0
    for name in options.source or FORMATS:
        with TemporaryDirectory() as folder:
            outcome = compare(name, range(options.first_seed, options.first_seed + options.seeds), Path(folder))
        print(f"{name}: {outcome.orders} orders, {outcome.fills} fills, {len(outcome.disagreements)} disagreements")
        for line in outcome.disagreements[:3]:
            print(f"  {line}")
        for case, times in sorted(outcome.cases.items()) if options.cases else ():
            print(f"  {times:8} {case}")
        disagreements += len(outcome.disagreements)
    return 1 if disagreements else 0


if __name__ == "__main__":
    sys.exit(main())
