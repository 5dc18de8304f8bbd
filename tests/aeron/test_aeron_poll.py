"""Polling fragment by fragment, and what a handler may do."""

import threading
from collections.abc import Callable

import numpy as np
import pytest
from aeron_help import can_offer, offer_until_sent, receive

from seriatim.aeron import (
    Action,
    Aeron,
    BusyError,
    ControlledFragmentAssembler,
    ExclusivePublication,
    FragmentAssembler,
    Header,
    HeaderValues,
    MediaDriver,
    MessageBatch,
    Subscription,
)
from tests.waiting import TIMEOUT_S, wait_for

IPC = "aeron:ipc"


def test_a_header_locates_its_fragment(publication: ExclusivePublication, subscription: Subscription) -> None:
    publication.offer(b"first")
    publication.offer(b"second")
    headers: list[HeaderValues] = []
    wait_for(lambda: subscription.poll(lambda _, header: headers.append(header.values())) and len(headers) == 2)
    first, second = headers
    assert first.session_id == second.session_id == publication.session_id
    assert first.stream_id == publication.stream_id
    assert (first.position, second.position) == (64, 128)
    assert (first.term_offset, second.term_offset) == (0, 64)
    assert (first.frame_length, second.frame_length) == (37, 38)
    assert first.flags == 0xC0  # BEGIN | END: not fragmented
    assert first.term_id == first.initial_term_id == publication.initial_term_id
    assert first.reserved_value == 0


def test_a_poll_respects_its_limit(publication: ExclusivePublication, subscription: Subscription) -> None:
    publication.offer_many(b"abcdefgh", [1] * 8)
    received: list[bytes] = []
    assert [subscription.poll(lambda view, _: received.append(bytes(view)), 3) for _ in range(4)] == [3, 3, 2, 0]
    assert b"".join(received) == b"abcdefgh"
    assert subscription.poll(lambda *_: None, 0) == 0


def test_a_fragment_cannot_be_written(publication: ExclusivePublication, subscription: Subscription) -> None:
    publication.offer(b"read only")

    def overwrite(view: memoryview, _: Header) -> None:
        view[0] = 0

    with pytest.raises(TypeError, match="read-only"):
        subscription.poll(overwrite)


VIEW_MAKERS: list[Callable[[memoryview], object]] = [
    lambda view: view,
    memoryview,
    lambda view: view[1:],
    np.asarray,
    lambda view: np.frombuffer(view, np.uint8),
]


@pytest.mark.parametrize("poll", ["poll", "controlled_poll"])
@pytest.mark.parametrize("keep", VIEW_MAKERS)
def test_a_view_kept_by_a_handler_is_an_error_and_stays_mapped(
    driver: MediaDriver, stream_id: int, keep: Callable[[memoryview], object], poll: str
) -> None:
    kept: list[object] = []
    with Aeron(driver) as aeron:
        publication = aeron.add_exclusive_publication(IPC, stream_id)
        subscription = aeron.add_subscription(IPC, stream_id)
        wait_for(lambda: can_offer(publication) and subscription.is_connected)
        publication.offer(b"kept")
        with pytest.raises(BufferError, match="keep a copy instead"):
            getattr(subscription, poll)(lambda view, _: kept.append(keep(view)))
        publication.offer(b"next")
        assert receive(subscription, 1) == [b"next"]
    if isinstance(kept[0], np.ndarray):
        assert kept[0].tobytes() == b"kept"


def test_an_exception_in_a_handler_propagates_and_the_next_poll_continues(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    publication.offer_many(b"abc", [1, 1, 1])

    def fail_at_b(view: memoryview, _: Header) -> None:
        if view == b"b":
            raise LookupError("b")

    with pytest.raises(LookupError, match="b"):
        subscription.poll(fail_at_b)
    assert receive(subscription, 1) == [b"c"]


def test_a_controlled_handler_can_abort_break_and_commit(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    publication.offer_many(b"abcd", [1, 1, 1, 1])
    image = subscription.images[0]
    seen: list[tuple[bytes, int]] = []

    def handler(actions: dict[bytes, Action]):
        def handle(view: memoryview, _: Header) -> Action | None:
            seen.append((bytes(view), image.position))
            return actions.get(bytes(view))

        return handle

    assert subscription.controlled_poll(handler({b"a": Action.COMMIT, b"b": Action.ABORT})) == 1
    assert subscription.controlled_poll(handler({b"b": Action.CONTINUE, b"c": Action.BREAK})) == 2
    assert subscription.controlled_poll(handler({})) == 1
    assert seen == [(b"a", 0), (b"b", 64), (b"b", 64), (b"c", 64), (b"d", 192)]
    assert image.position == 256


def test_an_exception_in_a_controlled_handler_consumes_its_fragment(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    publication.offer_many(b"ab", [1, 1])

    def fail(_view: memoryview, _header: Header) -> Action:
        raise LookupError

    with pytest.raises(LookupError):
        subscription.controlled_poll(fail)
    assert receive(subscription, 1) == [b"b"]


def test_an_aborted_long_message_is_delivered_again_in_full(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    message = bytes(range(256)) * 20
    actions = [Action.ABORT, Action.ABORT, Action.CONTINUE]
    received: list[bytes] = []

    def handle(view: memoryview, _: Header) -> Action:
        received.append(bytes(view))
        return actions[len(received) - 1]

    assembler = ControlledFragmentAssembler(handle)
    publication.offer(b"short")
    publication.offer(message)
    actions.insert(0, Action.CONTINUE)
    wait_for(lambda: subscription.controlled_poll(assembler) >= 0 and len(received) == 4)
    assert received == [b"short", message, message, message]
    assert subscription.controlled_poll(assembler) == 0


def test_a_reader_that_joins_mid_message_drops_the_remainder(publication: ExclusivePublication) -> None:
    received: list[bytes] = []
    assembler = FragmentAssembler(lambda view, _: received.append(bytes(view)))
    end_fragment = fake_header(flags=0x40)
    assembler(memoryview(b"end of something"), end_fragment)
    assert received == []
    assert publication.position == 0


def fake_header(flags: int) -> Header:
    """Return a header that has only flags, for use outside a poll."""

    class Block:
        spans = (32, 64, flags)
        session_id = 1

    return Header(Block())


def test_polling_inside_a_handler_is_refused(publication: ExclusivePublication, subscription: Subscription) -> None:
    publication.offer(b"x")
    with pytest.raises(BusyError, match="one poll"):
        subscription.poll(lambda *_: subscription.poll(lambda *_: None))
    assert subscription.poll(lambda *_: None) == 0


def test_a_refused_poll_leaves_its_batch_unchanged(
    publication: ExclusivePublication, subscription: Subscription
) -> None:
    batch = MessageBatch()
    publication.offer(b"first")
    assert subscription.poll_batch(batch) == 1
    publication.offer(b"second")
    with pytest.raises(BusyError):
        subscription.poll(lambda *_: subscription.poll_batch(batch))
    assert [bytes(message) for message in batch] == [b"first"]


def test_two_threads_cannot_poll_at_once(publication: ExclusivePublication, subscription: Subscription) -> None:
    publication.offer(b"x")
    entered, released = threading.Event(), threading.Event()

    def hold(_view: memoryview, _header: Header) -> None:
        entered.set()
        assert released.wait(TIMEOUT_S)

    thread = threading.Thread(target=lambda: subscription.poll(hold))
    thread.start()
    assert entered.wait(TIMEOUT_S)
    with pytest.raises(BusyError):
        subscription.poll(lambda *_: None)
    released.set()
    thread.join(TIMEOUT_S)
    assert not thread.is_alive()


def test_publishers_are_polled_fairly(aeron: Aeron, stream_id: int) -> None:
    with aeron.add_subscription(IPC, stream_id) as subscription:
        publishers = [aeron.add_exclusive_publication(IPC, stream_id) for _ in range(3)]
        wait_for(lambda: subscription.image_count == 3 and all(map(can_offer, publishers)))
        for publisher in publishers:
            assert publisher.offer_many(bytes(100), [1] * 100).sent == 100
        sessions: list[int] = []
        while subscription.poll(lambda _, header: sessions.append(header.session_id), 10):
            pass
        assert len(sessions) == 300
        assert len(set(sessions[:30])) == 3
        for publisher in publishers:
            publisher.close()


def test_fragments_survive_term_rotation(publication: ExclusivePublication, subscription: Subscription) -> None:
    messages = [bytes([index % 251]) * (index % 1300) for index in range(2000)]
    received: list[bytes] = []
    for message in messages:
        offer_until_sent(lambda message=message: publication.offer(message))
        subscription.poll(lambda view, _: received.append(bytes(view)), 7)
    received += receive(subscription, len(messages) - len(received))
    assert publication.position > 4 * publication.term_buffer_length
    assert received == messages
