"""A load generator for the HTTP gateway's order entry WebSocket."""

import json
import time
from collections import deque
from itertools import cycle
from typing import Any

import uvloop
from websockets.asyncio.client import connect

from seriatim.tools.bench.percentiles import percentiles_us

ACCEPTED = b'"status":201'


def load_websocket(port: int, secret: str, seconds: float, *, list_size: int, window: int) -> dict[str, Any]:
    """Send lists of orders that trade with each other for `seconds`, with `window` lists in flight."""
    return uvloop.run(_load(port, secret, seconds, list_size, window))


async def _load(port: int, secret: str, seconds: float, list_size: int, window: int) -> dict[str, Any]:
    messages = cycle([_message(0, list_size), _message(list_size, list_size)])
    sent_ns: deque[int] = deque()
    latencies_ns: list[int] = []
    accepted, headers = 0, {"Authorization": f"Bearer {secret}"}
    async with connect(f"ws://127.0.0.1:{port}/trade", additional_headers=headers, proxy=None) as socket:
        await socket.recv()  # the greeting
        start_ns = time.perf_counter_ns()
        while sent_ns or not latencies_ns or time.perf_counter_ns() - start_ns < seconds * 1e9:
            now_ns = time.perf_counter_ns()
            if not sent_ns or (len(sent_ns) < window and now_ns - start_ns < seconds * 1e9):
                sent_ns.append(now_ns)
                await socket.send(next(messages))
            else:
                accepted += (await socket.recv(decode=False)).count(ACCEPTED)
                latencies_ns.append(time.perf_counter_ns() - sent_ns.popleft())
        elapsed_ns = time.perf_counter_ns() - start_ns
    return {
        "orders": accepted,
        "orders_per_second": round(accepted / elapsed_ns * 1e9),
        "errors": len(latencies_ns) * list_size - accepted,
        "latency_ms": {name: round(percentiles_us(latencies_ns)[name] / 1000, 3) for name in ("p50", "p99")},
    }


def _message(first_id: int, count: int) -> str:
    order = {"instrument": "BENCH1", "quantity": 1, "price": 100}
    ids = range(first_id, first_id + count)
    return json.dumps([{"id": n, "op": "place", "order": {**order, "side": "sell" if n % 2 else "buy"}} for n in ids])
