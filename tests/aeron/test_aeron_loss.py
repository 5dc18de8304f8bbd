"""Long messages over an unreliable channel that loses datagrams."""

import pytest
from aeron_help import offer_until_sent

from seriatim.aeron import Aeron, Channel, FragmentAssembler, MediaDriver, MessageBatch
from tests.waiting import wait_for

MESSAGES = [bytes([number]) * 5_000 for number in range(250)]


@pytest.mark.parametrize("reader", ["poll_batch", "FragmentAssembler"])
def test_fragments_on_both_sides_of_a_gap_are_never_assembled(monkeypatch: pytest.MonkeyPatch, reader: str):
    monkeypatch.setenv("AERON_UDP_CHANNEL_INCOMING_INTERCEPTORS", "loss")
    monkeypatch.setenv("AERON_UDP_CHANNEL_TRANSPORT_BINDINGS_LOSS_ARGS", "rate=0.1|recv-msg-mask=0x2|seed=7")
    received: list[bytes] = []
    batch = MessageBatch()
    assembler = FragmentAssembler(lambda message, _: received.append(bytes(message)))
    with MediaDriver() as driver, Aeron(driver) as aeron:
        subscription = aeron.add_subscription(Channel.udp("127.0.0.1:0", reliable=False), 1)
        publication = aeron.add_exclusive_publication(wait_for(lambda: subscription.resolved_channel), 1)

        def poll() -> None:
            if reader == "FragmentAssembler":
                subscription.poll(assembler, 50)
            elif subscription.poll_batch(batch):
                received.extend(map(bytes, batch))

        def read_and_offer(message: bytes) -> int:
            poll()
            return publication.offer(message)

        for message in MESSAGES:
            offer_until_sent(lambda message=message: read_and_offer(message))
        [image] = wait_for(lambda: subscription.images)
        wait_for(lambda: poll() or image.position == publication.position)
        image.close()
    assert len(MESSAGES) / 4 < len(received) < len(MESSAGES)
    assert received == [message for message in MESSAGES if message in received]
