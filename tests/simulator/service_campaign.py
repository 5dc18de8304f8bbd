"""Two services that talk to each other, under all faults of a seed.

    python -m tests.simulator.service_campaign FIRST_SEED END_SEED

It prints each failing seed and the totals, and exits with 1 if a seed has failed.
"""

import json
import pickle
import sys
import time
from collections import Counter
from contextlib import suppress
from decimal import Decimal
from importlib import import_module
from random import Random

from seriatim import Service
from seriatim._common.log import Log
from seriatim._core.bus import encode
from seriatim.engine import Filled, Instrument, NewOrder, Side
from seriatim.errors import Disconnected, LogLost, LogonRefused, SeriatimError
from seriatim.simulator import SimulatedVenue

MS = 1_000_000
REQUESTS = 5
VENUES = {"nodes": 1}, {"nodes": 3}, {"nodes": 1, "durability": "relaxed"}, {"nodes": 3}


class Pickled(Service):
    def snapshot(self):
        return pickle.dumps(vars(self))

    def restore(self, data):
        vars(self).update(pickle.loads(data))


class Broker(Pickled):
    """Asks for a quote for each request, and buys unless it is late. A last timer then replies to the request."""

    topics = ("request",)

    def __init__(self):
        self.requests, self.unquoted, self.closed = {}, [], 0

    def on_message(self, message):
        if not message.reply_to:
            name = str(message.seq)
            self.requests[name] = message
            self.unquoted.append(name)
            self.publish("rfq", name.encode())
            self.set_timer(name, self.now_ns + 60 * MS)
        elif (name := message.payload.decode()) in self.unquoted:
            self.unquoted.remove(name)
            self.submit(NewOrder(int(name), 1, Side.BUY, 1, 100))
            self.set_timer(name, self.now_ns + 5 * MS)

    def on_timer(self, name):
        self.closed += 1
        self.reply(self.requests.pop(name), f"{self.closed} at {self.now_ns}, before {self.unquoted}".encode())
        if name in self.unquoted:
            self.unquoted.remove(name)


class Dealer(Pickled):
    """Places an order for each quote, and reports its position once the fills pause."""

    topics = ("rfq",)

    def __init__(self):
        self.quotes = self.sold = 0

    def on_message(self, message):
        if not self.quotes:
            self.submit(Instrument(1, "OAK", Decimal(1), Decimal(1)))
        self.quotes += 1
        self.submit(NewOrder(self.quotes, 1, Side.SELL, 1, 100))
        self.reply(message, message.payload)

    def on_event(self, item):
        if isinstance(item.event, Filled):
            self.sold += item.event.quantity
            self.set_timer("report", self.now_ns + 3 * MS)

    def on_timer(self, name):
        self.publish(name, b"%d" % self.sold)


def run_seed(seed: int, module: str = "service_campaign") -> Counter[str]:
    with SimulatedVenue(seed, **VENUES[seed % len(VENUES)]) as venue:
        try:
            return import_module(f"tests.simulator.{module}").exercise(venue)
        except Exception as error:
            error.add_note(f"repeat it with: python -m tests.simulator.{module} {seed} {seed + 1}")
            raise


def exercise(venue: SimulatedVenue) -> Counter[str]:
    random = Random(venue.seed)
    broker = venue.service(Broker, replicas=random.choice((2, 2, 3)))
    dealer = venue.service(Dealer, replicas=random.choice((1, 2)))
    losses = (LogLost, LogonRefused, Disconnected) if venue.simulation.durability == "relaxed" else ()
    client = None
    for _ in range(REQUESTS):
        with suppress(*losses):
            sender, client = client or venue.client(), None
            sender.submit(encode("request", b"", 0, 0))
            client = sender
        venue.run(random.randrange(1_400))
    venue.heal()
    random.choice((broker.kill, broker.pause))()
    with suppress(*losses):
        (client or venue.client()).publish("request", b"")
    close_requests(venue, broker)
    venue.check()
    assert dealer.state.quotes == broker.state.closed + len(broker.state.requests)
    assert losses or dealer.state.quotes == REQUESTS + 1
    exercised = venue.outcome.exercised
    counts = Counter(seeds=1, faults=len(venue.injected_faults), fills=dealer.state.sold)
    counts.update(failovers=exercised.get("promotions", 1) - 1, node_crashes=exercised["crashes"])
    return counts + Counter(broker.counts) + Counter(dealer.counts)


def close_requests(venue: SimulatedVenue, broker) -> None:
    """A standby must take over, and fire the last timers although the log is idle."""
    for _ in range(200):
        if not broker.state.requests:
            return
        venue.run(300, faults=False)
    raise AssertionError("a request got no reply")


def main(first: int, end: int, module: str = "service_campaign") -> int:
    Log.handler = lambda *_: None
    totals, started_s = Counter(failed=0), time.process_time()
    for seed in range(first, end):
        try:
            totals.update(run_seed(seed, module))
        except (SeriatimError, AssertionError) as error:
            totals["failed"] += 1
            print(f"seed {seed}: {error!r}", flush=True)
    print(json.dumps({**totals, "processor_s": round(time.process_time() - started_s, 1)}))
    return int(totals["failed"] > 0)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
