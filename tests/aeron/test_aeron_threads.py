"""A subscription that several threads use."""

import pytest
from aeron_help import run_program

pytestmark = pytest.mark.system

PUBLICATIONS_COME_AND_GO = """
import threading, time
import numpy as np
from seriatim.aeron import *
with (
    MediaDriver(ipc_term_length_bytes=16 << 20, publication_linger_timeout_ns=1, timer_interval_ns=1_000_000) as driver,
    Aeron(driver, idle="sleeping:50000") as aeron,
    Aeron(driver, idle="sleeping:50000") as other,
):
    subscription = aeron.add_subscription("aeron:ipc", 1)
    flood = other.add_exclusive_publication("aeron:ipc", 1)
    while not subscription.is_connected:
        time.sleep(0.001)
    end_s = time.monotonic() + 2.5
    results = []
    def fill():
        rows = np.zeros((20_000, 32), np.uint8)
        while time.monotonic() < end_s:
            flood.offer_many(rows)
    def come_and_go():
        while time.monotonic() < end_s:
            other.add_exclusive_publication("aeron:ipc?term-length=64k", 1).close()
    def list_images():
        while time.monotonic() < end_s:
            images = subscription.images
            results.append((subscription.is_connected, subscription.image_count > 0, len(images) > 0))
            for image in images:
                image.close()
    threads = [threading.Thread(target=work) for work in (fill, come_and_go, list_images)]
    for thread in threads:
        thread.start()
    batch, received = MessageBatch(16 << 20, 1 << 20), 0
    while time.monotonic() < end_s or not received:
        received += subscription.poll_batch(batch)
    for thread in threads:
        thread.join()
    assert set(results) <= {(True, True, True)}, set(results)
"""


def test_any_thread_may_list_a_subscriptions_images_while_another_polls() -> None:
    result = run_program(PUBLICATIONS_COME_AND_GO)
    assert result.returncode == 0, result.stderr
