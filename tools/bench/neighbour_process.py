"""A misbehaving client process for `seriatim bench neighbours`.

python -m seriatim.tools.bench.neighbour_process KIND AERON_DIR

It prints `ready` once it is set up, and runs until it is killed or finished. The parent sends any SIGSTOP or SIGKILL.
"""

import sys
import time

import numpy as np

from seriatim._transport.response_stream import PROTOCOL_VERSION
from seriatim.aeron import Aeron, ExclusivePublication
from seriatim.client import Client
from seriatim.config import INGRESS_STREAM, IPC, ClientConfig
from seriatim.schemas import Command, Connect
from seriatim.tools.bench import load
from seriatim.tools.bench.load import LOAD_ORDERS
from seriatim.tools.bench.load import NEIGHBOURS_INSTRUMENT as INSTRUMENT

FOREVER_S = 3_600.0
FLOOD_WINDOW = 65_536
TRADES_PER_S, TRADES_IN_A_BATCH = 10_000, 100
CLAIM_BYTES = 1_024
GARBAGE_FRAMES, GARBAGE_BYTES_MAX = 4_096, 512
RESPONSE_STREAM = 77
CONNECTS = 1_000
SEED = 5301


def ready() -> None:
    """Signal the parent that setup is complete."""
    print("ready", flush=True)


def spinning(_config: ClientConfig) -> None:
    """Occupy a core without contacting the node: the baseline cost of any busy neighbour."""
    ready()
    while True:
        pass


def slow_consumer(config: ClientConfig) -> None:
    """Fill the send window with orders and never read an event."""
    with Client(config) as client:
        rows = load.orders(LOAD_ORDERS, INSTRUMENT)
        sent = 0
        while sent < client.window:
            sent += client.send(rows[sent:])
        ready()
        time.sleep(FOREVER_S)


def trading(config: ClientConfig) -> None:
    """Trade at a moderate rate and read the events."""
    with Client(config) as client:
        rows = load.orders(LOAD_ORDERS, INSTRUMENT)
        ready()
        for first in range(0, len(rows) * 1_000, TRADES_IN_A_BATCH):
            index = first % len(rows)
            batch = rows[index : index + TRADES_IN_A_BATCH].copy()
            batch["cl_ord_id"] += first - index
            client.send(batch)
            client.poll()
            time.sleep(TRADES_IN_A_BATCH / TRADES_PER_S)


def claiming(config: ClientConfig) -> None:
    """Connect, then stall in the middle of a claim on the ingress publication."""
    with Aeron(config.aeron_dir) as aeron:
        publication = connected(aeron)
        publication.offer(connect_message())
        claim = publication.try_claim(CLAIM_BYTES)
        claim.view[: CLAIM_BYTES // 2] = bytes(CLAIM_BYTES // 2)
        ready()
        time.sleep(FOREVER_S)


def flooding(config: ClientConfig) -> None:
    """Send orders as fast as possible, with the largest window."""
    with Client(config) as client:
        ready()
        load.load(client, FLOOD_WINDOW, FOREVER_S, load.trading(INSTRUMENT))


def garbage(config: ClientConfig) -> None:
    """Send malformed frames as fast as possible. Half of them cause a refusal, which is never read."""
    rng = np.random.default_rng(SEED)
    lengths = rng.integers(1, GARBAGE_BYTES_MAX, GARBAGE_FRAMES)
    starts = np.concatenate(([0], np.cumsum(lengths)[:-1]))
    frames = bytearray(rng.bytes(int(lengths.sum())))
    header = Command(
        number=1, acked_through=0, session=1, session_epoch=1, crc=0, body_length=GARBAGE_BYTES_MAX
    ).encode()
    for start, length in zip(starts[::2], lengths[::2], strict=True):
        prefix = header[:length]
        frames[start : start + len(prefix)] = prefix
    with Aeron(config.aeron_dir) as aeron:
        publication = connected(aeron)
        responses = aeron.add_subscription(IPC, RESPONSE_STREAM)  # never polled
        publication.offer(connect_message())
        ready()
        sent = 0
        while not responses.closed:
            sent = (sent + publication.offer_many(frames, lengths[sent:], starts[sent:]).sent) % GARBAGE_FRAMES


def connecting(config: ClientConfig) -> None:
    """Connect, log on and disconnect repeatedly, then print the count."""
    ready()
    for _ in range(CONNECTS):
        with Client(config):
            pass
    print(CONNECTS, flush=True)


def connect_message() -> bytes:
    """A Connect whose response stream is never read."""
    fields = {"correlation_id": 1, "protocol_version": PROTOCOL_VERSION}
    return Connect(**fields, response_stream=RESPONSE_STREAM, response_channel=IPC).encode()


def connected(aeron: Aeron) -> ExclusivePublication:
    """An exclusive publication that is connected to the ingress."""
    publication = aeron.add_exclusive_publication(IPC, INGRESS_STREAM)
    while not publication.is_connected:
        time.sleep(0.001)
    return publication


NEIGHBOURS = {run.__name__: run for run in (spinning, slow_consumer, trading, claiming, flooding, garbage, connecting)}


if __name__ == "__main__":
    NEIGHBOURS[sys.argv[1]](ClientConfig(aeron_dir=sys.argv[2], timeout_s=60.0))
