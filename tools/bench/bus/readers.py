"""The time from a message's ack to its subscriber, and the rates of Python services, on one node with a recorder."""

import json
import os
import select
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np

from seriatim.auth.keys import write_key
from seriatim.client import Client
from seriatim.config import IPC, ClientConfig
from seriatim.errors import NoAnswer, NodeFailed
from seriatim.tools.bench.bus import services
from seriatim.tools.bench.bus.pairs import BusSettings, median_and_range
from seriatim.tools.bench.bus.payloads import TOPIC, Payloads
from seriatim.tools.bench.load import wait_prepared
from seriatim.tools.bench.path.contenders import TIMEOUT_S
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.bench.venue.systems import check_space
from seriatim.venue.runtime.scratch import scratch_folder
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.helpers import free_port, python_process
from seriatim.venue.supervisor.node import UDP_INGRESS
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.venue import SupervisedVenue

PAUSE_S = 0.001
"""Pause between an ack and the next message to a subscriber."""
INPUTS_PER_SECOND = 400_000
"""A service's burst of inputs, per second of `--seconds`."""
SERVICES = {"counting": services.Counter, "forwarding": services.Forwarder}


@contextmanager
def _new_venue(settings: BusSettings) -> Iterator[SupervisedVenue]:
    check_space(settings.folder)
    with scratch_folder("venue-", settings.folder) as folder, SupervisedVenue(folder) as venue:
        yield venue


def measure_subscribers(settings: BusSettings) -> dict[str, Any]:
    """Measure one subscriber at a time, for each source and with the first payload size."""
    payloads, channel = Payloads(settings.sizes_bytes[0]), UDP_INGRESS.format(port=free_port())
    with _new_venue(settings) as venue:
        write_key(key_file := venue.folder / "key")
        venue.add_node("--key-file", str(key_file))
        venue.add_recorders("--key-file", str(key_file), "--serve", IPC, "--serve", channel)
        remote_dir = venue.add("subscriber's driver", SupervisedDriver()).aeron_dir
        venue.start()
        wait_prepared(venue.journal)
        local: dict[str, Any] = {"aeron_dir": venue.aeron_dir, "key_file": str(key_file), "timeout_s": TIMEOUT_S}
        sources = {
            "journal": {"journal": str(venue.journal), "client": local},
            "local": {"journal": None, "client": local},
            "remote": {"journal": None, "client": local | {"aeron_dir": remote_dir, "recorder": channel}},
        }
        with Client(ClientConfig(**local)) as client:
            seconds = settings.seconds * settings.pairs
            fields = {name: _time_subscriber(client, payloads, source, seconds) for name, source in sources.items()}
    return {str(payloads.size_bytes): fields}


def _time_subscriber(client: Client, payloads: Payloads, source: dict[str, Any], seconds: float) -> dict[str, Any]:
    argument = json.dumps({**source, "start": client.publish(TOPIC, b""), "parent_pid": os.getpid()})
    module, sent_ns, acked_ns = "seriatim.tools.bench.bus.subscriber_process", [], []
    with python_process("-m", module, argument, stdout=subprocess.PIPE, start_new_session=True) as subscriber:
        _read_line(subscriber)
        for [payload] in payloads.batches(1, seconds):
            sent_ns.append(time.monotonic_ns())
            client.publish(TOPIC, payload)
            acked_ns.append(time.monotonic_ns())
            time.sleep(PAUSE_S)
        client.publish(TOPIC, b"")
        arrivals_ns = np.array(json.loads(_read_line(subscriber)))
    if len(arrivals_ns) != len(sent_ns):
        raise NodeFailed(f"the subscriber has received {len(arrivals_ns)} of {len(sent_ns)} messages")
    return {
        "after_ack_us": percentiles_us(arrivals_ns - acked_ns),
        "after_send_us": percentiles_us(arrivals_ns - sent_ns),
    }


def _read_line(subscriber: "subprocess.Popen[str]") -> str:
    assert subscriber.stdout is not None
    if select.select([subscriber.stdout], [], [], TIMEOUT_S)[0] and (line := subscriber.stdout.readline()):
        return line
    raise NoAnswer("the benchmark's subscriber has failed or does not respond; repeat it on a quiet machine")


def measure_services(settings: BusSettings) -> dict[str, Any]:
    """Measure each service on a new venue, with the first payload size."""
    payloads = Payloads(settings.sizes_bytes[0])
    rates = {name: _service_rates(service, payloads, settings) for name, service in SERVICES.items()}
    return {str(payloads.size_bytes): {name: {"messages_per_second": median_and_range(rates[name])} for name in rates}}


def _service_rates(service: type, payloads: Payloads, settings: BusSettings) -> list[float]:
    """Time bursts, from the first input to the reply that follows the last one's output in the log."""
    copies = 4  # inputs and outputs, in the journal and in the event log
    burst = min(round(INPUTS_PER_SECOND * settings.seconds), payloads.count_max // copies // settings.pairs)
    with _new_venue(settings) as venue:
        node, rates, sent = venue.add_node(), [], 0
        venue.add_recorders()
        arguments = "service", f"{service.__module__}:{service.__name__}", "--aeron-dir", venue.aeron_dir
        folders = "--log", str(venue.log), "--snapshots", str(venue.folder / "snapshots")
        venue.add("service", SupervisedProcess((*arguments, *folders)))
        venue.start()
        wait_prepared(venue.journal)
        with Client(node.client_config(timeout_s=TIMEOUT_S)) as client:
            client.request(services.COUNT_TOPIC, b"")
            for _ in range(settings.pairs):
                start_s = time.monotonic()
                count = payloads.load(client, settings.window, TIMEOUT_S, burst).commands
                reply = client.request(services.COUNT_TOPIC, b"", timeout_s=TIMEOUT_S * (1 + settings.seconds))
                rates.append(count / (time.monotonic() - start_s))
                sent += count
                if int(reply.payload) != sent:
                    raise NodeFailed(f"the service has counted {int(reply.payload)} of {sent} messages")
    return rates
