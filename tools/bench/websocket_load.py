"""A load generator for the HTTP gateway's order entry WebSocket.

A WebSocket library costs more per message than the gateway does. So this sends prepared frames, and refills its window
with one write after each read.
"""

import json
import socket
import time
from collections import deque
from itertools import cycle, islice
from typing import Any

from websockets.client import ClientProtocol
from websockets.frames import Frame, Opcode
from websockets.uri import parse_uri

from seriatim.errors import Disconnected
from seriatim.tools.bench.percentiles import percentiles_us

ACCEPTED = b'"status":201'
READ_BYTES = 1 << 16
TIMEOUT_S = 30.0
TEXT, PING = 0x81, 0x89
"""The first byte of an unfragmented frame."""


def load_websocket(port: int, secret: str, seconds: float, *, list_size: int, window: int) -> dict[str, Any]:
    """Send orders that trade with each other for `seconds`, with `window` messages in flight. Raises Disconnected."""
    frames = cycle([_frame(0, list_size), _frame(list_size, list_size)])
    sent_ns, latencies_ns, accepted, received = deque[int](), list[int](), 0, bytearray()
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as client:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        _log_on(client, port, secret)
        start_ns = now_ns = time.perf_counter_ns()
        start_cpu_ns = time.thread_time_ns()
        while (is_sending := now_ns - start_ns <= seconds * 1e9) or sent_ns:
            if is_sending and (count := window - len(sent_ns)):
                sent_ns.extend([now_ns] * count)
                client.sendall(b"".join(islice(frames, count)))
            received += _receive(client)
            now_ns, (count, end) = time.perf_counter_ns(), _scan(received, client)
            latencies_ns += [now_ns - sent_ns.popleft() for _ in range(count)]
            accepted += received.count(ACCEPTED, 0, end)
            del received[:end]
    return {
        "orders": accepted,
        "orders_per_second": round(accepted / (now_ns - start_ns) * 1e9),
        "errors": len(latencies_ns) * list_size - accepted,
        "generator_cores": round((time.thread_time_ns() - start_cpu_ns) / (now_ns - start_ns), 2),
        "latency_ms": {name: round(percentiles_us(latencies_ns)[name] / 1000, 3) for name in ("p50", "p99")},
    }


def _log_on(client: socket.socket, port: int, secret: str) -> None:
    request, received = ClientProtocol(parse_uri(f"ws://127.0.0.1:{port}/trade")).connect(), b""
    request.headers["Authorization"] = f"Bearer {secret}"
    client.sendall(request.serialize())
    while not received.endswith(b'{"ready":true}'):
        received += _receive(client)


def _receive(client: socket.socket) -> bytes:
    if data := client.recv(READ_BYTES):
        return data
    raise Disconnected("the gateway has closed the benchmark's WebSocket; see its log")


def _scan(data: bytearray, client: socket.socket) -> tuple[int, int]:
    """Return the number of complete text messages, and the end of the last complete frame. Answers pings."""
    count, offset, size = 0, 0, len(data)
    while offset + 4 <= size:  # each of the gateway's frames is at least this long
        start, length = offset + 2, data[offset + 1]
        if length == 126:
            start, length = start + 2, data[start] << 8 | data[start + 1]
        elif length == 127:
            start, length = start + 8, int.from_bytes(data[start : start + 8])
        if start + length > size:
            break
        if data[offset] == TEXT:
            count += 1
        elif data[offset] == PING:
            client.sendall(Frame(Opcode.PONG, bytes(data[start : start + length])).serialize(mask=True))
        offset = start + length
    return count, offset


def _frame(first_id: int, count: int) -> bytes:
    order = {"instrument": "BENCH1", "quantity": 1, "price": 100}
    ids = range(first_id, first_id + count)
    requests = [{"id": n, "op": "place", "order": {**order, "side": "sell" if n % 2 else "buy"}} for n in ids]
    return Frame(Opcode.TEXT, json.dumps(requests if count > 1 else requests[0]).encode()).serialize(mask=True)
