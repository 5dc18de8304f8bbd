"""Claims that are held for too long."""

from collections.abc import Iterator

import pytest
from aeron_help import can_offer, offer_until_sent, receive

from seriatim.aeron import Aeron, ClaimLostError, MediaDriver, Publication, Subscription
from tests.waiting import wait_for

IPC = "aeron:ipc"


@pytest.fixture
def stream() -> Iterator[tuple[Publication, Subscription]]:
    """A stream on a driver that unblocks a claim after 4.1 s. Aeron requires a shorter client liveness timeout."""
    timeouts = {"client_liveness_timeout_ns": 4_000_000_000, "publication_unblock_timeout_ns": 4_100_000_000}
    with (
        MediaDriver(ipc_term_length_bytes=1 << 16, timer_interval_ns=20_000_000, **timeouts) as driver,
        Aeron(driver, keepalive_interval_ms=20) as aeron,
        aeron.add_subscription(IPC, 1) as subscription,
        aeron.add_publication(IPC, 1) as publication,
    ):
        wait_for(lambda: can_offer(publication))
        yield publication, subscription


def test_committing_a_claim_that_the_driver_has_unblocked_raises(
    stream: tuple[Publication, Subscription],
) -> None:
    publication, subscription = stream
    claim = publication.try_claim(5)
    claim.view[:] = b"claim"
    publication.offer(b"after")
    assert receive(subscription, 1) == [b"after"]
    with pytest.raises(ClaimLostError, match="not sent"):
        claim.commit()


def test_aborting_an_unblocked_claim_does_not_damage_the_message_that_reuses_its_space(
    stream: tuple[Publication, Subscription],
) -> None:
    publication, subscription = stream
    message = bytes(96)  # 128 bytes with its header: frames fill the terms exactly
    claim = publication.try_claim(len(message))
    for _ in range(3 * publication.term_buffer_length // 128 - 1):
        offer_until_sent(lambda: publication.offer(message))
        assert receive(subscription, 1) == [message]
    offer_until_sent(lambda: publication.offer(b"in its place"))
    claim.abort()
    assert receive(subscription, 1) == [b"in its place"]
