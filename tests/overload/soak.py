"""One client floods a venue, first with orders and then with messages, while bystanders trade, log on and read.

python -m tests.overload.soak --nodes 3 --seconds 120

It prints their latencies beside those of a quiet venue. It fails if an action fails, or if a view differs from the
journal. Measure with `make setup PROFILE=release`.
"""

import argparse
import itertools
import multiprocessing
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from seriatim import Client, ClientConfig, open_journal
from seriatim.engine import MassCancel
from seriatim.tools.bench.percentiles import percentiles_us
from tests.overload.bystanders import Bystanders
from tests.overload.venue import LoadedVenue, crossing_orders
from tests.waiting import wait_for

PAUSE_S = 0.05
"""Time between two actions of one bystander."""
DEPTH, WINDOW = 100, 65_536
PAYLOAD = bytes(256)


def flood(config: ClientConfig, kind: str, seconds: float) -> tuple[int, float]:
    """Send as fast as possible, and then cancel all orders. Return the commands sent, and the time of that cancel."""
    with Client(config) as client:
        deadline, rows = time.monotonic() + seconds, crossing_orders(200_000)
        if kind == "messages":
            payloads = itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.repeat(PAYLOAD))
            client.publish_many("flood", payloads)
        while kind == "orders" and time.monotonic() < deadline:
            client.send(rows[(client.next_number - 1) % len(rows) :])
            if not len(client.poll()):
                client.wait(1)
        began = time.monotonic()
        while kind == "orders" and client.next_number - 1 - client.answered >= WINDOW:  # no command can be sent
            client.wait(1)
            client.poll()
        client.call(MassCancel())
        return client.answered, time.monotonic() - began


def observe(bystanders: Bystanders, is_over: Callable[[], bool]) -> dict[str, list[int]]:
    """Run all bystanders, and return the nanoseconds of each of their actions by name."""
    samples = defaultdict(list)

    def repeat(thread: str) -> None:
        for name, action in itertools.cycle(bystanders.actions[thread]):
            if is_over():
                return
            began_ns = time.monotonic_ns()
            action()
            samples[name].append(time.monotonic_ns() - began_ns)
            time.sleep(PAUSE_S * (10 if thread == "logons" else 1))

    with ThreadPoolExecutor(len(bystanders.actions)) as threads:
        list(threads.map(repeat, bystanders.actions))
    return samples


def report(title: str, samples: dict[str, list[int]]) -> None:
    print(f"{title}\n{'':16}{'count':>8}{'p50 ms':>10}{'p99 ms':>10}{'max ms':>10}")
    for name, times_ns in sorted(samples.items()):
        times_us = percentiles_us(times_ns)
        cells = "".join(f"{times_us[rank] / 1e3:10.1f}" for rank in ("p50", "p99", "max"))
        print(f"{name:16}{len(times_ns):8}{cells}", flush=True)


def check_views(venue: LoadedVenue, bystanders: Bystanders) -> None:
    """Compare each view's book with the journal's. The reads of a bystander's orders check themselves."""
    bystanders.await_new_bid(*bystanders.views)
    journal = next(venue.folder.glob("**/meta.lmdb")).parent

    def recorded() -> list[tuple[int, int]]:
        return [(int(bid.price), int(bid.quantity)) for bid in open_journal(journal).at().book("ELM", DEPTH).bids]

    wait_for(lambda: recorded()[0] == bystanders.views["receiver"](1)[0])  # a follower's journal may lag
    expected = recorded()
    for name, view in bystanders.views.items():
        assert view(DEPTH) == expected, f"the book of {name} differs from the journal's"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=120, help="of both floods together")
    parser.add_argument("--no-back-pressure", action="store_true")
    options = parser.parse_args()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        flags = "--keep=1", *["--no-back-pressure"] * options.no_back_pressure
        venue = stack.enter_context(LoadedVenue(folder, options.nodes, *flags))
        flooder = stack.enter_context(ProcessPoolExecutor(1, multiprocessing.get_context("spawn")))
        bystanders = Bystanders(venue, stack)
        quiet_until = time.monotonic() + options.seconds / 4
        report("quiet", observe(bystanders, lambda: time.monotonic() > quiet_until))
        for kind in "orders", "messages":
            flooding = flooder.submit(flood, venue.client_config(), kind, options.seconds / 2)
            samples = observe(bystanders, flooding.done)
            count, cancel_s = flooding.result()
            report(
                f"{2 * count / options.seconds:,.0f} {kind}/s, then a mass cancel in {cancel_s * 1e3:.0f} ms", samples
            )
        check_views(venue, bystanders)


if __name__ == "__main__":
    main()
