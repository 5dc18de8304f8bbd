"""A subscriber that waits is woken by whatever it must react to, and by nothing else."""

import select
import threading
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
from aeron_help import can_offer

from seriatim._core.waiter import Waiter
from seriatim.aeron import Aeron, MediaDriver, MessageBatch, Publication
from seriatim.aeron._waiter import attach_waiter
from tests.waiting import TIMEOUT_S, wait_for

QUIET_S = 0.02
"""Far longer than the pause of a subscriber that polls."""


class Subscriber:
    """A client that polls its subscription only when its descriptor is readable."""

    def __init__(self, aeron: Aeron, stream_id: int) -> None:
        self.waiter, self._batch = Waiter(), MessageBatch()
        attach_waiter(aeron, self.waiter)
        self.subscription = aeron.add_subscription("aeron:ipc", stream_id)

    def is_woken(self, timeout_s: float = TIMEOUT_S) -> bool:
        return bool(select.select([self.waiter], [], [], timeout_s)[0])

    def poll(self) -> list[bytes]:
        self.waiter.clear()
        self.subscription.poll_batch(self._batch)
        self.waiter.arm(None)
        return [bytes(message) for message in self._batch]

    def receive(self) -> list[bytes]:
        while self.is_woken():
            if messages := self.poll():
                return messages
        return []

    def settle(self) -> None:
        wait_for(lambda: not self.poll() and not self.is_woken(QUIET_S))

    def join(self, publication: Publication) -> None:
        wait_for(lambda: can_offer(publication) and self.subscription.is_connected)
        self.settle()


@pytest.fixture
def subscriber(driver: MediaDriver, stream_id: int) -> Iterator[Subscriber]:
    with Aeron(driver) as aeron:
        yield Subscriber(aeron, stream_id)


def test_every_kind_of_offer_wakes(subscriber: Subscriber, publication: Publication):
    def claim(message: bytes) -> None:
        with publication.try_claim(len(message)) as view:
            view[:] = message

    for offer in (
        publication.offer,
        claim,
        lambda message: publication.offer_parts([message]),
        lambda message: publication.offer_many(message, [len(message)]),
        lambda message: publication.offer_many(np.array([message])),
    ):
        subscriber.join(publication)
        offer(b"message")
        assert subscriber.receive() == [b"message"]


def test_subscribers_that_come_later_are_woken_too(
    driver: MediaDriver, subscriber: Subscriber, publication: Publication
):
    for _ in range(2):
        with Aeron(driver) as aeron:
            later = Subscriber(aeron, publication.stream_id)
            later.join(publication)
            subscriber.join(publication)
            publication.offer(b"to both")
            assert subscriber.receive() == later.receive() == [b"to both"]


def test_an_image_that_comes_or_goes_wakes(aeron: Aeron, subscriber: Subscriber, stream_id: int):
    subscriber.settle()
    with aeron.add_exclusive_publication("aeron:ipc", stream_id) as publication:
        assert subscriber.is_woken()
        subscriber.join(publication)
    assert subscriber.is_woken()


def test_a_message_after_the_padding_of_a_term_is_not_missed(subscriber: Subscriber, publication: Publication):
    subscriber.join(publication)
    message = bytes(30_000)
    while publication.position < 2 * publication.term_buffer_length:
        wait_for(lambda: publication.offer(message) > 0)
        assert subscriber.receive() == [message]


def test_a_subscriber_polls_only_while_a_publisher_may_not_wake_it(
    aeron: Aeron, subscriber: Subscriber, stream_id: int
):
    with aeron.add_publication("aeron:ipc", stream_id):
        wait_for(lambda: subscriber.subscription.is_connected)
        assert all(not subscriber.poll() and subscriber.is_woken() for _ in range(10))
    subscriber.settle()


def test_a_subscriber_without_a_fifo_polls():
    with MediaDriver() as driver, Aeron(driver) as aeron:
        Path(driver.dir, f"wakeup-{aeron.add_counter(1_001, 'the previous counter').id + 1}").mkdir()
        subscriber = Subscriber(aeron, 1)
        assert all(not subscriber.poll() and subscriber.is_woken() for _ in range(10))


def test_a_wait_ends_at_its_timeout_and_at_an_earlier_or_later_wake():
    waiter = Waiter()
    waiter.wait(0.001)
    waiter.wake()
    waiter.wait(None)
    threading.Timer(0.01, waiter.wake).start()
    waiter.wait(None)
    assert not select.select([waiter], [], [], QUIET_S)[0]
