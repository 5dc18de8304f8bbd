"""`seriatim bench bus`: users' messages, from publishers to subscribers and services."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import click

from seriatim._core.bus import PAYLOAD_BYTES_MAX
from seriatim.tools.bench.bus.from_python import measure_python
from seriatim.tools.bench.bus.native import measure_native
from seriatim.tools.bench.bus.pairs import BusSettings
from seriatim.tools.bench.bus.readers import measure_services, measure_subscribers
from seriatim.tools.bench.bus.table import show
from seriatim.tools.bench.machine import machine
from seriatim.tools.bench.options import PREFIX, WINDOW_MAX, folder_option
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.options.param_types import Integer, Number
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import progress
from seriatim.venue.runtime.scratch import scratch_folder

PARTS: dict[str, Callable[[BusSettings], dict[str, Any]]] = {
    "ipc": partial(measure_native, 1, "ipc"),
    "udp": partial(measure_native, 1, "udp"),
    "cluster": partial(measure_native, 3, "udp"),
    "python": measure_python,
    "subscribers": measure_subscribers,
    "services": measure_services,
}
SIZES_BYTES = 32, 288, 1_344
WINDOW = 8_192


def measure_part(part: str, settings: BusSettings) -> dict[str, Any]:
    """Measure a part; without its peer if that cannot run."""
    try:
        return PARTS[part](settings)
    except PeerUnavailableError as error:
        return {"peer_not_measured": str(error), **PARTS[part](replace(settings, with_peer=False))}


@click.command("bus", short_help="Measure publishers, subscribers and services.")
@option(
    "--part",
    "parts",
    type=click.Choice(list(PARTS)),
    metavar="PART",
    multiple=True,
    show_default="all",
    help="Part to measure. Repeatable.",
)
@option(
    "--payload-bytes",
    "sizes_bytes",
    type=Integer(16, PAYLOAD_BYTES_MAX),
    multiple=True,
    default=SIZES_BYTES,
    help="Payload size. Repeatable; subscribers and services get the first.",
)
@option("--seconds", type=Number(0.1), default=1, help="Duration of each run's load, in seconds.")
@option("--pairs", type=Integer(1, 100), default=3, help="Runs of each system, which alternate.")
@option(
    "--window",
    type=Integer(1, WINDOW_MAX),
    show_default=str(WINDOW),
    help="A native publisher's maximum messages in flight.",
)
@option(
    "--peer",
    "with_peer",
    is_flag=True,
    help="Also measure Aeron Cluster and Redis Streams. Needs a JDK, Maven, redis-server and redis-py.",
)
@folder_option
@json_option
def command(
    *,
    parts: tuple[str, ...],
    sizes_bytes: tuple[int, ...],
    seconds: float,
    pairs: int,
    window: int | None,
    with_peer: bool,
    folder: Path,
    as_json: bool,
) -> None:
    """Measure durable messages with distinct, incompressible payloads.

    \b
    The parts are:
      ipc, udp     a native publisher and one node, beside Aeron Cluster
      cluster      the same with three members, over UDP
      python       publish_many and one node, beside Redis Streams
      subscribers  the time from an ack to a subscriber
      services     a Python service that counts, and one that also publishes

    Every system flushes a message to disk before its ack. A period of load ends early after 2 GiB; allow 8 GiB of
    disk space. With --peer all parts take about five minutes.

    \b
    Examples:
      seriatim bench bus --peer --json
      seriatim bench bus --part cluster --payload-bytes 288 --pairs 5 --peer
      seriatim bench bus --part subscribers --part services
    """
    parts = tuple(dict.fromkeys(parts or PARTS))
    if with_peer and set(parts) <= {"subscribers", "services"}:
        raise click.UsageError("these parts have no peer; omit --peer")
    if window and set(parts) <= {"python", "subscribers"}:
        raise click.UsageError("these parts have no native publisher; omit --window")
    header: dict[str, Any] = {"seconds": seconds, "pairs": pairs, "window": window or WINDOW}
    results = {}
    with scratch_folder(PREFIX, folder.resolve()) as scratch, progress("measuring", len(parts)) as advance_to:
        settings = BusSettings(folder=scratch, sizes_bytes=sizes_bytes, with_peer=with_peer, **header)
        for part in parts:
            results[part] = measure_part(part, settings)
            advance_to(len(results))
    show({**header, "parts": results, "machine": machine()}, as_json)
