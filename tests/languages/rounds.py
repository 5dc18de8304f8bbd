"""The scenario of test_scenario.py in Python."""

import sys
import time
from collections import Counter
from pathlib import Path

import structlog

from seriatim import Client, ClientConfig, subscribe
from seriatim.auth.keys import read_key
from seriatim.client import fetch_instruments
from seriatim.engine import EventKind, NewOrder, Side
from seriatim.marketdata import Receiver, UpdateKind
from tests.waiting import TIMEOUT_S

instrument, (cluster, aeron_dir, key_file, member) = int(sys.argv[1]), sys.argv[2:]
config = ClientConfig(aeron_dir=aeron_dir, key=read_key(Path(key_file)), members=(member,), timeout_s=TIMEOUT_S)
counts = Counter[str]()
structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))


def say(kind, *words):
    counts[kind] += 1
    print(kind, *words, flush=True)


def say_fills(events):
    for fill in events[events["kind"] == EventKind.FILLED]:
        say("fill", fill["cl_ord_id"], fill["price"])


def receive():
    say_fills(client.poll())
    for message in news.receive_many(0):
        say("message", message.seq, message.payload.decode())
    for update in receiver.poll():
        if update["kind"] == UpdateKind.TRADED and update["instrument"] == instrument:
            say("trade", update["price"])


with (
    Client(config) as client,
    subscribe("news", config=config) as news,
    Receiver(cluster=cluster, aeron_dir=aeron_dir) as receiver,
):
    receiver.wait_until_current(TIMEOUT_S)
    for n, _ in enumerate(sys.stdin, 1):
        for cl_ord_id, side, quantity in (2 * n - 1, Side.SELL, 2), (2 * n, Side.BUY, 1):
            say_fills(client.call(NewOrder(cl_ord_id, instrument, side, quantity, 1_000 - n, account=instrument)))
            receive()
        say("published", client.publish("news", f"{instrument} {n}".encode()))
        say("reply", client.request("echo", f"{instrument} {n}".encode()).payload.decode())
        [held] = [it.held for it in client.balances() if (it.account, it.asset) == (instrument, "LOT")]
        instruments = list(fetch_instruments(config))
        say("queried", f"{len(client.orders().orders)} orders, {held} held, {len(instruments)} instruments")
    while (counts["fill"], counts["message"], counts["trade"]) != (2 * n, 4 * n, n):
        time.sleep(0.001)
        receive()
    receiver.wait_until_current(TIMEOUT_S)
    for level in receiver.levels(instrument, Side.SELL, 1_000):
        say("ask", level["price"], level["quantity"])
