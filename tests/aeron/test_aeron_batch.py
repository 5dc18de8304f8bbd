"""Polling a whole batch into one buffer."""

import numpy as np
import pytest
from aeron_help import offer_all, offer_until_sent

from seriatim.aeron import ConfigurationError, ExclusivePublication, MessageBatch, MessageTooLongError, Subscription
from tests.waiting import wait_for

RECORD = np.dtype([("id", "<i8"), ("price", "<i8"), ("quantity", "<i8")])


def test_records_are_sent_and_received_in_one_call_each_without_a_copy_in_python(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    rows = np.zeros(500, RECORD)
    rows["id"] = np.arange(500)
    batch = MessageBatch()
    assert publication.offer_many(rows).sent == 500
    assert wait_for(lambda: subscription.poll_batch(batch)) == 500
    assert len(batch) == 500
    assert np.array_equal(batch.records(RECORD), rows)
    assert np.shares_memory(batch.records(RECORD), batch.data)
    assert set(batch.session_ids.tolist()) == {publication.session_id}
    assert batch.positions[-1] == publication.position
    assert batch.positions.tolist() == list(range(64, 64 * 501, 64))
    assert subscription.poll_batch(batch) == 0
    assert len(batch) == len(batch.data) == 0


def test_messages_of_any_length_keep_their_bytes_and_order(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    messages = [bytes([index % 256]) * index for index in range(200)]
    batch = MessageBatch(capacity_bytes=4000, max_messages=64)
    received: list[bytes] = []
    offer_all(lambda index: publication.offer_many(b"".join(messages[index:]), [*map(len, messages[index:])]), 200)
    while subscription.poll_batch(batch):
        assert len(batch) <= 64
        assert np.all(batch.offsets % 8 == 0)
        received += [bytes(view) for view in batch]
        assert [bytes(batch[index]) for index in range(len(batch))] == received[-len(batch) :]
        assert bytes(batch[-1]) == received[-1]
    assert received == messages


def test_a_batch_can_be_forwarded_unchanged(publication: ExclusivePublication, subscription: Subscription) -> None:
    messages = [b"a", b"bcd", b"efghijklmnop"]
    batch = MessageBatch()
    publication.offer_many(b"".join(messages), [*map(len, messages)])
    wait_for(lambda: subscription.poll_batch(batch))
    assert publication.offer_many(batch.data, batch.lengths, batch.offsets).sent == 3
    wait_for(lambda: subscription.poll_batch(batch))
    assert [bytes(view) for view in batch] == messages


def test_long_messages_are_assembled_across_polls(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    messages = [np.random.default_rng(seed).bytes(15_000) for seed in range(5)]
    batch = MessageBatch(capacity_bytes=16_000)
    received: list[bytes] = []
    for message in messages:
        offer_until_sent(lambda message=message: publication.offer(message))
    while subscription.poll_batch(batch):
        received += [bytes(view) for view in batch]
    assert received == messages


def test_fragments_can_be_polled_unassembled(publication: ExclusivePublication, subscription: Subscription) -> None:
    batch = MessageBatch()
    offer_until_sent(lambda: publication.offer(bytes(3000)))
    wait_for(lambda: subscription.poll_batch(batch, assemble=False))
    assert batch.lengths.tolist() == [1376, 1376, 248]


def test_a_message_longer_than_the_batch_is_an_error_and_is_not_lost(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    publication.offer(b"small")
    publication.offer(bytes(5000))
    small = MessageBatch(capacity_bytes=1000)
    assert wait_for(lambda: subscription.poll_batch(small)) == 1
    for _ in range(2):
        with pytest.raises(MessageTooLongError, match="5000 bytes"):
            subscription.poll_batch(small)
    big = MessageBatch(capacity_bytes=5000)
    assert subscription.poll_batch(big) == 1
    assert big.lengths.tolist() == [5000]


def test_records_of_another_length_are_refused(publication: ExclusivePublication, subscription: Subscription) -> None:
    batch = MessageBatch()
    offer_until_sent(lambda: publication.offer(bytes(16)))
    wait_for(lambda: subscription.poll_batch(batch))
    with pytest.raises(ConfigurationError, match="24 bytes"):
        batch.records(RECORD)
    with pytest.raises(IndexError):
        batch[1]


@pytest.mark.parametrize(("capacity_bytes", "max_messages"), [(0, 1), (-1, 1), (8, 0), (8, 2**31)])
def test_a_batch_without_capacity_is_refused(capacity_bytes: int, max_messages: int) -> None:
    with pytest.raises(ConfigurationError):
        MessageBatch(capacity_bytes, max_messages)
