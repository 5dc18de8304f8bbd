"""`publish_many` on one node over IPC, beside pipelined XADD to Redis over a Unix socket."""

import time
from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain
from typing import Any

from seriatim.client import Client
from seriatim.tools.bench.bus.pairs import BusSettings, Run, journal_bytes, measure_pairs
from seriatim.tools.bench.bus.payloads import TOPIC, Payloads
from seriatim.tools.bench.path.contenders import PathSettings, running_nodes
from seriatim.tools.bench.peers.redis_stream import redis_stream

DEPTHS = 100, 300, 1_000, 3_000, 10_000
"""The pipeline depths that are tried."""
BATCH = 1_000
"""Payloads that are created at a time for `publish_many`."""

Publisher = Callable[[Iterator[list[bytes]]], object]


def measure_python(settings: BusSettings) -> dict[str, Any]:
    """Measure each payload size. Raises PeerUnavailableError."""
    result: dict[str, Any] = {}
    for size_bytes in settings.sizes_bytes:
        own = partial(_run_own, size_bytes, settings)
        if settings.with_peer:
            with redis_stream(settings.folder) as stream:
                trial = partial(_rate, stream.add, Payloads(size_bytes), settings.seconds / 4)
                result["peer"], depth = stream.description, max(DEPTHS, key=trial)
            fields = measure_pairs(own, partial(_run_redis, size_bytes, depth, settings), settings)
            fields["peer"]["pipeline_depth"] = depth
        else:
            fields = measure_pairs(own, None, settings)
        result[str(size_bytes)] = fields
    return result


def _rate(publish: Publisher, payloads: Payloads, seconds: float, batch: int) -> float:
    taken, start_s = payloads.taken, time.monotonic()
    publish(payloads.batches(batch, seconds))
    return (payloads.taken - taken) / (time.monotonic() - start_s)


def _warm_rate(publish: Publisher, payloads: Payloads, seconds: float, batch: int) -> float:
    _rate(publish, payloads, seconds / 4, batch)
    return _rate(publish, payloads, seconds, batch)


def _run_own(size_bytes: int, settings: BusSettings) -> Run:
    payloads, layout = Payloads(size_bytes), PathSettings(seconds=settings.seconds, window=settings.window)
    with running_nodes(layout, settings.folder) as (venue, config):
        with Client(config) as client:
            rate = _warm_rate(
                lambda batches: client.publish_many(TOPIC, chain.from_iterable(batches)),
                payloads,
                settings.seconds,
                BATCH,
            )
        venue.stop()
        return Run(rate, journal_bytes(venue.journal) / payloads.taken)


def _run_redis(size_bytes: int, depth: int, settings: BusSettings) -> Run:
    payloads = Payloads(size_bytes)
    with redis_stream(settings.folder) as stream:
        rate = _warm_rate(stream.add, payloads, settings.seconds, depth)
        return Run(rate, stream.disk_bytes() / payloads.taken)
