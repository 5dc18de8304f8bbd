"""Measures the longest delay of market data while a recorder saves and lists a large book.

python -m tests.recorder.market_pause --orders 1000000

One client rests the orders, and then asks for them every few seconds. Others send the flow of `seriatim bench venue`
meanwhile, and each of their orders is timed from its ack to its market data. Measure with `make setup PROFILE=release`.
"""

import argparse
import tempfile
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import numpy as np

from seriatim.client import Client
from seriatim.cluster.clients import venue_config
from seriatim.engine import Side
from seriatim.journal.format.layout import scan
from seriatim.tools.bench.venue import filled_books
from seriatim.tools.bench.venue.flow import INSTRUMENTS, SESSIONS
from seriatim.tools.bench.venue.systems import whole_venue
from seriatim.tools.synthetic import limit_orders
from tests.bus.bus_help import send_all
from tests.waiting import TIMEOUT_S

RATE, QUERY_INTERVAL_S = 1_000, 5.0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--orders", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=float, default=120)
    options = parser.parse_args()
    orders = limit_orders(options.orders)
    orders["instrument"], orders["side"], orders["quantity"] = 1 + np.arange(len(orders)) % INSTRUMENTS, Side.BUY, 1
    orders["price"] = 1 + np.arange(len(orders)) // INSTRUMENTS % 100
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "venue.toml").write_text(
            "[recorder]\nsnapshot-every = 1000\n[marketdata]\nsnapshot-every = 1000\n"
        )
        with whole_venue(Path(folder), 1) as system, filled_books(system, RATE, SESSIONS) as (trials, flow):
            config = venue_config(**system.connection, recorder="aeron:ipc", timeout_s=TIMEOUT_S)
            with Client(config) as maker, ThreadPoolExecutor(1) as thread:
                send_all(maker, orders)
                maker.orders()
                trials._await_readers(len(orders))
                trials.run(flow, RATE, 1)
                earlier, saved, queries = set(scan(system.venue.journal).snapshots), set(), 0
                running = thread.submit(trials.run, flow, RATE, options.seconds, is_timed=True)
                while not wait([running], QUERY_INTERVAL_S).done:
                    assert len(maker.orders()[0]) == len(orders)
                    saved, queries = saved.union(scan(system.venue.journal).snapshots), queries + 1
    trial = running.result()
    p50, p99, longest = np.percentile(trial.latencies_ns["receiver"], [50, 99, 100]) / 1e6
    print(f"{trial.commands:,} orders beside {len(saved - earlier)} snapshots and {queries} queries")
    print(f"from an ack to its market data: p50 {p50:.2f} ms, p99 {p99:.1f} ms, longest {longest:.0f} ms")


if __name__ == "__main__":
    main()
