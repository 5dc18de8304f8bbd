"""Measures one customer's actions beside many others, against the same actions beside ten.

python -m tests.gateways.customer_crowd --customers 100000

Two venues run side by side. The larger one is filled while a customer trades over HTTP. The actions then alternate
between the venues, and last the larger one is restarted. Measure with `make setup PROFILE=release`.
"""

import argparse
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import numpy as np

from seriatim import Client, administer_many
from seriatim.engine import RevokeKey
from tests.gateways.customer_venue import BID, CustomerVenue


def processes(pid: int | str) -> Iterator[Path]:
    yield Path(f"/proc/{pid}")
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        for child in children.read_text().split():
            yield from processes(child)


def memory_mib(venue: CustomerVenue) -> float:
    """The anonymous memory of all processes, with shared pages counted once."""
    rollups = ((each / "smaps_rollup").read_text() for each in processes(venue.process.pid))
    return sum(int(each.partition("Pss_Anon:")[2].split()[0]) for each in rollups) / 1024


def timed_ms(action: Callable[[], bool]) -> float:
    began = time.perf_counter()
    assert action()
    return (time.perf_counter() - began) * 1e3


def fill(venue: CustomerVenue, operator: Client, customers: int) -> None:
    venue.operate(*venue.sign_up("trader"), venue.deposit("trader", 10, "BTC"))

    def trade() -> bool:
        _, sale = venue.request("trader", "/orders", [BID, BID | {"side": "sell"}]).body
        return sale["order"]["status"] == "filled"

    trade()
    commands = (each for number in range(customers) for each in venue.sign_up(f"c{number}"))
    with ThreadPoolExecutor(1) as thread:
        filling, trades_ms = thread.submit(timed_ms, lambda: not any(administer_many(operator, commands))), []
        while not (filling.done() and trades_ms):
            trades_ms.append(timed_ms(trade))
    p50, p99, worst = np.percentile(trades_ms, [50, 99, 100])
    print(f"{customers:,} customers opened, keyed and funded in {filling.result() / 1e3:.1f} s", flush=True)
    print(f"  {len(trades_ms):,} trades meanwhile: p50 {p50:.1f} ms, p99 {p99:.1f} ms, worst {worst:.0f} ms")


def actions(venue: CustomerVenue, operator: Client, name: str) -> dict[str, Callable[[], bool]]:
    return {
        "sign-up": lambda: not any(administer_many(operator, venue.sign_up(name))),
        "logon": lambda: venue.request(name, "/orders", BID).status == 201,
        "balance read": lambda: venue.request(name).status == 200,
        "revocation": lambda: not any(administer_many(operator, [RevokeKey(name, None)])),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--customers", type=int, default=100_000)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--samples", type=int, default=50)
    options = parser.parse_args()
    with ExitStack() as stack:
        sides, samples = [], defaultdict(lambda: ([], []))
        for customers in 10, options.customers:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            venue = stack.enter_context(CustomerVenue(folder, options.nodes))
            sides.append((venue, stack.enter_context(Client(venue.client_config()))))
            fill(*sides[-1], customers)
        for number in range(options.samples):
            for index, side in enumerate(sides):
                for label, action in actions(*side, f"late{number}").items():
                    time.sleep(0.02)  # longer than the pause between a gateway's queries, which would hide their cost
                    samples[label][index].append(timed_ms(action))
        for label, pair in samples.items():
            for percent, (few, many) in zip((50, 90), np.percentile(pair, [50, 90], axis=1), strict=True):
                print(f"{label}, p{percent}: {few:.1f} ms, {many:.1f} ms, ratio {many / few:.2f}")
        for venue, operator in sides:
            memory = memory_mib(venue)
            operator.close()
            venue.stop()
            restart_ms = timed_ms(lambda venue=venue: venue.start() or venue.request("c0").status == 200)
            print(f"{memory:.0f} MiB; from a start to the first balance: {restart_ms / 1e3:.1f} s")


if __name__ == "__main__":
    main()
