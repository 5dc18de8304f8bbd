"""`seriatim metrics`: serve Prometheus metrics and a readiness check."""

import itertools
import json
import re
import socket
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from socketserver import ThreadingMixIn
from threading import Thread
from typing import Any
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer, make_server

import click
from prometheus_client import CollectorRegistry, make_wsgi_app
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

from seriatim._common.log import Log
from seriatim._core.http_server import Strangers
from seriatim.errors import ConfigError
from seriatim.gateways.settings import BACKLOG, address_of
from seriatim.metrics.counters import Count, counts, node_counts
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import driver_option, option
from seriatim.tools.output.metric_help import help_text
from seriatim.venue.runtime.readiness import notify_serving
from seriatim.venue.runtime.signals import stop_signals

log = Log("seriatim.metrics")

LISTEN = "127.0.0.1:9464"
POLL_S = 0.5
REQUEST_TIMEOUT_S = 10
"""Time that an HTTP client has to send its request."""
CONNECTIONS_MAX = 64
"""Each has a thread. Above this number, the address with the most loses its oldest."""
STUCK_S = 10.0
"""Silence after which a node counts as stuck. A healthy node stamps at least a tick every second."""
METRICS_PATHS = "", "/metrics"
READINESS_PATHS = "/ready", "/readyz", "/health", "/healthz"
CORE_PROCESSES = ("node", "recorder", "publisher")
"""Processes whose `up` metric is exported even when they are not running."""
MONOTONIC = {
    "tls failures",
    *("commands", "repeats", "refused", "refusals", "rejects", "bad frames", "events", "unheard events"),
    *("connections cut", "blocks", "block bytes", "orders accepted", "orders cancelled", "orders changed", "trades"),
    *("hashes agreed", "packets sent", "packets left out", "snapshot cycles"),
    *("requests", "messages in", "messages out", "subscribers let go"),
    *("peer messages rejected", "peer messages unsent", "leadership transfers"),
    *("blocks scrubbed", "scrub passes", "blocks repaired"),
    *("reloads", "reloads refused", "service restarts", "messages rejected"),
}
"""Counters that only increase while their process runs."""
NOT_EXPORTED = re.compile("hash$|checked")


class CounterCollector(Collector):
    """Reads the Aeron counters from shared memory on each scrape, without disturbing their owners."""

    def __init__(self, aeron_dir: str) -> None:
        self._aeron_dir = aeron_dir

    def collect(self) -> Iterator[Metric]:
        """Yield the current metrics of all running processes."""
        counters = counts(self._aeron_dir)
        for process in sorted({*CORE_PROCESSES, *(counter.who for counter in counters)}):
            is_up = any(counter.who == process for counter in counters)
            yield GaugeMetricFamily(
                f"seriatim_{process}_up", f"1 if a {process} process is running, otherwise 0", float(is_up)
            )
        by_name = defaultdict(list)
        for counter in counters:
            by_name[counter.who, counter.name].append(counter)
        yield from (family(process, name, group) for (process, name), group in by_name.items() if is_exported(name))


def is_exported(name: str) -> bool:
    """False for counters, such as hashes, whose value is not a measurement."""
    return not NOT_EXPORTED.search(name)


def family(process: str, name: str, counters: Iterable[Count]) -> Metric:
    """Convert the counters of one name to a metric family. Times are converted to seconds."""
    in_seconds, is_time = re.subn(r" ns\b", " seconds", name)
    full_name, help_line = f"seriatim_{process}_{re.sub('[^a-z0-9]+', '_', in_seconds)}", help_text(process, name)
    if any("le" in counter.labels for counter in counters):
        return histogram(full_name, help_line, counters)
    labels = sorted({label for counter in counters for label in counter.labels})
    kind = CounterMetricFamily if name in MONOTONIC else GaugeMetricFamily
    metric = kind(full_name, help_line, labels=labels)
    for counter in counters:
        metric.add_metric([counter.labels.get(label, "") for label in labels], counter.value / (1e9 if is_time else 1))
    return metric


def histogram(name: str, help_line: str, counters: Iterable[Count]) -> Metric:
    """Convert latency buckets to a Prometheus histogram, whose buckets are cumulative."""
    by_labels: dict[tuple[tuple[str, str], ...], dict[str, int]] = defaultdict(dict)
    for counter in counters:
        series = tuple((label, value) for label, value in counter.labels.items() if label != "le")
        by_labels[series][counter.labels["le"]] = counter.value
    metric = HistogramMetricFamily(name, help_line, labels=[label for label, _ in next(iter(by_labels))])
    for labels, buckets in by_labels.items():
        sum_ns, total, cumulative = buckets.pop("sum", 0), 0, []
        for upper_bound in sorted(buckets.keys() | {"inf"}, key=float):
            total += buckets.get(upper_bound, 0)
            cumulative.append(("+Inf" if upper_bound == "inf" else str(float(upper_bound) / 1e9), total))
        metric.add_metric([value for _, value in labels], cumulative, sum_ns / 1e9)
    return metric


def readiness(aeron_dir: str) -> tuple[bool, str]:
    """Return True if the venue accepts orders, and a message with the reason."""
    node = node_counts(aeron_dir)
    if not node.keys() >= {"intake stopped", "time ns", "wall clock ahead ns"}:  # counters appear and vanish one by one
        is_standby = any(count.who == "standby" for count in counts(aeron_dir))
        absent = "this is a standby, which sequences no orders" if is_standby else "no node is running"
        copying = "this member is copying or repairing blocks; see `seriatim cluster status`"
        return False, copying if "needed index" in node else absent
    if node.get("leader id") == 0:
        return False, "this member knows no leader; see `seriatim cluster status`"
    if node.get("member healthy") == 0:
        return False, "this member cannot lead; its log and `seriatim cluster status` name the cause"
    if node["intake stopped"]:
        return False, "the node is not accepting commands: its disk is full or its journal was moved; see its log"
    silent_s = time.time() - (node["time ns"] + node["wall clock ahead ns"]) / 1e9
    if silent_s > STUCK_S:
        return False, f"the node has written nothing for {silent_s:.0f} s"
    return True, "the venue is accepting orders"


def recorder_state(aeron_dir: str) -> dict[str, Any]:
    """Whether a recorder runs, and its lag behind the node."""
    recorder = {count.name: count.value for count in counts(aeron_dir) if count.who == "recorder"}
    if not recorder.keys() >= {"behind seq", "behind ns"}:
        return {"running": False}
    return {"running": True, "behind_seq": recorder["behind seq"], "behind_seconds": recorder["behind ns"] / 1e9}


@click.command("metrics")
@option("--listen", metavar="HOST:PORT", default=LISTEN, help="HTTP address to listen on.")
@driver_option("Media driver directory; the driver may start later or restart")
@service()
def command(*, listen: str, aeron_dir: str, parent_exited: Callable[[], bool]) -> None:
    """Serve Prometheus metrics for all processes of the local venue.

    The metrics are at `/metrics`. `/ready` returns 200 while the venue accepts orders, otherwise 503 with the reason.
    A member of a cluster is ready while it is healthy, knows a leader and is not far behind. The body also reports the
    recorder, which does not affect the status. `/readyz`, `/health` and `/healthz` are the same check.

    \b
    Example:
      seriatim metrics
    """
    serve(listen, aeron_dir, parent_exited)


def serve(listen: str, aeron_dir: str, should_stop: Callable[[], bool]) -> None:
    """Serve until `should_stop()` or a stop signal. Raises ConfigError if the address cannot be bound."""
    host, port = address_of(listen)
    _Server.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        server = make_server(host, port, application(aeron_dir), _Server, _Handler)
    except OSError as error:
        raise ConfigError(f"cannot listen on {listen}: {error.strerror}; choose another address") from error
    thread = Thread(target=server.serve_forever, name="seriatim-metrics", daemon=True)
    thread.start()
    with stop_signals() as stopped:
        address = f"http://{host}:{server.server_port}/metrics"
        log.info("metrics started", address=address)
        notify_serving(address=address)
        while not (stopped.wait(POLL_S) or should_stop()):
            pass
    server.shutdown()
    server.server_close()
    thread.join()


def application(aeron_dir: str) -> Callable[..., Any]:
    """The WSGI application: the metrics and the readiness check. A probe of any other path must not pass."""
    registry = CollectorRegistry()
    registry.register(CounterCollector(aeron_dir))
    metrics = make_wsgi_app(registry)

    def respond(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        path = environ["PATH_INFO"].rstrip("/")
        if path in METRICS_PATHS:
            return metrics(environ, start_response)
        if path in READINESS_PATHS:
            is_ready, reason = readiness(aeron_dir)
            status = "200 OK" if is_ready else "503 Service Unavailable"
            body = {"ready": is_ready, "message": reason, "recorder": recorder_state(aeron_dir)}
        else:
            status, body = "404 Not Found", {"message": "no such path; use /metrics or /ready"}
        start_response(status, [("Content-Type", "application/json")])
        return [json.dumps(body).encode()]

    return respond


class _Server(ThreadingMixIn, WSGIServer):
    request_queue_size = BACKLOG

    def server_activate(self) -> None:
        self._strangers, self._numbers = Strangers(CONNECTIONS_MAX), itertools.count()
        self._sockets: dict[int, socket.socket] = {}
        super().server_activate()

    def process_request(self, request: Any, client_address: Any) -> None:
        self._sockets[number := next(self._numbers)] = request
        if (evicted := self._strangers.add(number, client_address[0])) is not None:
            with suppress(KeyError, OSError):  # its thread may just have ended
                self._sockets[evicted].shutdown(socket.SHUT_RDWR)
        Thread(target=self._serve, args=(number, client_address), daemon=True).start()

    def _serve(self, number: int, client_address: Any) -> None:
        try:
            self.process_request_thread(self._sockets[number], client_address)
        finally:
            self._strangers.remove(number)
            del self._sockets[number]

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Print a traceback, unless the client has only left or timed out."""
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)


class _Handler(WSGIRequestHandler):
    timeout = REQUEST_TIMEOUT_S

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002
        """Do not log requests."""
