"""`seriatim bench aeron`: Aeron from Python, per message and in batches, against native threads."""

import json as jsonlib
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import click
import numpy as np
from rich.table import Table

from seriatim.aeron import Aeron, Channel, ExclusivePublication, MediaDriver, MessageBatch, Subscription, version
from seriatim.aeron._library import ffi, lib
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.percentiles import NAMES, percentiles_us
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output.labels import human
from seriatim.tools.output.tables import console, plain_table, print_line

MESSAGE_BYTES = 96
_BURST = 500
_IPC_TERM_BYTES = 4 << 20
_UDP_TERM_BYTES = 16 << 20
_WARM_UP_MESSAGES = 500_000  # every page of three terms is touched before anything is timed
_ROUND_TRIPS_MAX = 200_000
_ROUND_TRIPS_PER_CALL = 500
SPINS = {"ipc": 2**32 - 1, "udp": 100}  # spins before yielding: only UDP needs a core for the driver
_CONNECTED_WITHIN_S = 10.0


@dataclass
class Stream:
    """A connected publication and subscription."""

    publication: ExclusivePublication
    subscription: Subscription


def open_stream(aeron: Aeron, channel: Channel, stream_id: int) -> Stream:
    subscription = aeron.add_subscription(channel, stream_id)
    publication = aeron.add_exclusive_publication(channel, stream_id)
    deadline_s = time.monotonic() + _CONNECTED_WITHIN_S
    while not (publication.is_connected and subscription.is_connected):
        if time.monotonic() > deadline_s:
            raise TimeoutError(f"{channel} did not connect within {_CONNECTED_WITHIN_S:g} s")
        time.sleep(0.001)
    return Stream(publication, subscription)


def _alternate(send: Callable[[], int], receive: Callable[[], int], seconds: float) -> dict[str, float]:
    """Alternately send and receive a burst in one thread; return the overall rate and the cost of each side.

    Empty polls are not timed, so waiting for the network counts in the rate but not in the receive cost.
    """
    spent_ns = {"send": 0, "receive": 0}
    transferred = 0
    start_ns = time.perf_counter_ns()
    end_ns = start_ns + int(seconds * 1e9)
    while time.perf_counter_ns() < end_ns:
        before_ns = time.perf_counter_ns()
        sent = send()
        spent_ns["send"] += time.perf_counter_ns() - before_ns
        received = 0
        while received < sent:
            before_ns = time.perf_counter_ns()
            count = receive()
            if count:
                spent_ns["receive"] += time.perf_counter_ns() - before_ns
            received += count
        transferred += sent
    elapsed_s = (time.perf_counter_ns() - start_ns) / 1e9
    return {
        "messages_per_second": round(transferred / elapsed_s),
        "send_ns": round(spent_ns["send"] / max(transferred, 1), 1),
        "receive_ns": round(spent_ns["receive"] / max(transferred, 1), 1),
    }


def _warm_up(stream: Stream) -> None:
    """Touch every page of the log buffers."""
    batch = MessageBatch()
    rows = np.zeros((_BURST, MESSAGE_BYTES), np.uint8)
    sent = received = 0
    while received < _WARM_UP_MESSAGES:
        if sent < _WARM_UP_MESSAGES:
            sent += stream.publication.offer_many(rows).sent
        received += stream.subscription.poll_batch(batch)


def python_per_message(stream: Stream, seconds: float) -> dict[str, float]:
    """``offer`` and ``poll`` with a callback, one message at a time."""
    message = bytes(MESSAGE_BYTES)
    offer, poll = stream.publication.offer, stream.subscription.poll

    def send() -> int:
        sent = 0
        for _ in range(_BURST):
            if offer(message) >= 0:
                sent += 1
        return sent

    return _alternate(send, lambda: poll(lambda fragment, header: None, _BURST), seconds)  # noqa: ARG005


def python_batched(stream: Stream, seconds: float) -> dict[str, float]:
    """``offer_many`` and ``poll_batch``, hundreds of messages per call."""
    batch = MessageBatch()
    rows = np.zeros((_BURST, MESSAGE_BYTES), np.uint8)
    offer_many, poll_batch = stream.publication.offer_many, stream.subscription.poll_batch
    return _alternate(lambda: offer_many(rows).sent, lambda: poll_batch(batch), seconds)


def native_throughput(stream: Stream, seconds: float) -> dict[str, float]:
    """Throughput between two native threads."""
    rate = lib.seriatim_bench_throughput(
        stream.publication.gate, stream.subscription.gate, MESSAGE_BYTES, int(seconds * 1e9)
    )
    return {"messages_per_second": round(rate)}


def native_ping_pong(ping: Stream, pong: Stream, seconds: float, spins_before_yield: int) -> dict[str, float]:
    """Round trips in microseconds between two native threads that spin, one message in flight."""
    round_trips_ns = np.zeros(_ROUND_TRIPS_MAX, np.uint64)
    endpoints = (ping.publication, ping.subscription, pong.publication, pong.subscription)

    def exchange(first: int, count: int) -> int:
        samples_pointer = ffi.cast("uint64_t *", round_trips_ns[first:].ctypes.data)
        done: int = lib.seriatim_bench_ping_pong(
            *(endpoint.gate for endpoint in endpoints), MESSAGE_BYTES, spins_before_yield, count, samples_pointer
        )
        if done < count:
            raise TimeoutError(f"only {done} of {count} round trips completed")
        return done

    exchange(0, _ROUND_TRIPS_PER_CALL)
    measured = exchange(0, _ROUND_TRIPS_PER_CALL)
    deadline_s = time.monotonic() + seconds
    while time.monotonic() < deadline_s and measured + _ROUND_TRIPS_PER_CALL <= _ROUND_TRIPS_MAX:
        measured += exchange(measured, _ROUND_TRIPS_PER_CALL)
    return {**percentiles_us(round_trips_ns[:measured]), "count": measured}


def measure(seconds: float = 10.0) -> dict[str, Any]:
    """Run all measurements in about `seconds`, with 96-byte messages. The driver and all threads share the machine."""
    duration_s = seconds / 8
    result: dict[str, Any] = {
        "machine": machine(),
        "aeron": version(),
        "message_bytes": MESSAGE_BYTES,
        "idle_mode": "driver backoff, native threads spinning",
    }
    channels = {
        "ipc": Channel.ipc(term_length_bytes=_IPC_TERM_BYTES),
        "udp": Channel.udp("127.0.0.1:24325", term_length_bytes=_UDP_TERM_BYTES, mtu_bytes=8192),
    }
    # The native loops call Aeron directly and wake nobody, so the driver uses Aeron's own idle strategy.
    driver = MediaDriver(idle="backoff:10,20,1000,1000000", receiver_window_bytes=1 << 21, socket_rcvbuf_bytes=1 << 21)
    with driver, Aeron(driver) as aeron:
        for media, channel in channels.items():
            stream = open_stream(aeron, channel, 1001)
            _warm_up(stream)
            result[media] = {
                "python_per_message": python_per_message(stream, duration_s),
                "python_batched": python_batched(stream, duration_s),
                "native": native_throughput(stream, duration_s),
            }
            stream.publication.close()
            stream.subscription.close()
            ping, pong = open_stream(aeron, channel, 1002), open_stream(aeron, channel, 1003)
            result[media]["native_rtt_us"] = native_ping_pong(ping, pong, duration_s, SPINS[media])
            for leg in (ping, pong):
                leg.publication.close()
                leg.subscription.close()
    return result


def rates(result: dict[str, Any]) -> Table:
    """Table of throughput and cost per message."""
    table = plain_table("", "messages/s", "of native", "send, ns", "receive, ns")
    names = {"python_per_message": "offer / poll", "python_batched": "offer_many / poll_batch", "native": "native"}
    for media in ("ipc", "udp"):
        native_rate = result[media]["native"]["messages_per_second"]
        for key, name in names.items():
            results = result[media][key]
            rate = results["messages_per_second"]
            costs = [f"{results[side]:,.0f}" if side in results else "" for side in ("send_ns", "receive_ns")]
            table.add_row(f"{media} {name}", f"{rate:,}", f"{rate / max(native_rate, 1):.2f}", *costs)
    return table


def round_trips(result: dict[str, Any]) -> Table:
    """Table of round-trip latencies."""
    table = plain_table("native round trip", "p50, µs", "p99, µs", "p99.9, µs", "max, µs")
    for media in ("ipc", "udp"):
        trip = result[media]["native_rtt_us"]
        table.add_row(media, *(human(trip[name]) for name in NAMES))
    return table


def main(seconds: float = 10.0, json: bool = False) -> None:
    """Measure, and print two tables or JSON."""
    result = measure(seconds)
    if json:
        jsonlib.dump(result, sys.stdout)
        print()
    else:
        print_line(
            f"Aeron {result['aeron']}, {result['message_bytes']} bytes per message, {result['machine']['cores']} cores"
        )
        console.print(rates(result), round_trips(result), sep="")


@click.command("aeron", short_help="Measure Aeron from Python and from native threads.")
@option("--seconds", type=Number(0.5), default=10, help="Total duration, in seconds.")
@json_option
def command(seconds: float, as_json: bool) -> None:
    """Measure Aeron from Python, per message and in batches, against native threads.

    \b
    Examples:
      seriatim bench aeron
      seriatim bench aeron --seconds 30 --json
    """
    main(seconds, as_json)
