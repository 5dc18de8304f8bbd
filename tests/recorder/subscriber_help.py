"""Reads from subscriptions, and replies to requests."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from seriatim import Client, ClientConfig, subscribe
from seriatim._core.bus import encode
from seriatim.recorder.follow import Subscription
from tests.waiting import TIMEOUT_S


def take(subscription: Subscription, count: int) -> list:
    items = []
    while len(items) < count:
        items.append(subscription.receive(TIMEOUT_S))
        assert items[-1] is not None
    return items


def payloads(subscription: Subscription, count: int) -> list[bytes]:
    return [message.payload for message in take(subscription, count)]


@contextmanager
def echoing(config: ClientConfig) -> Iterator[None]:
    """Reply to each message on the topic `echo` with its payload."""
    with Client(config) as client, subscribe("echo", config=config) as requests, ThreadPoolExecutor(1) as pool:
        done = pool.submit(lambda: [client.submit(encode("echo", it.payload, it.seq, it.session)) for it in requests])
        try:
            yield
        finally:
            requests.stop()
            done.result()
