"""A batch of messages through crashes and failovers."""

from collections.abc import Iterator

import pytest

from seriatim.engine import EventKind
from seriatim.simulator import SimulatedVenue
from tests.bus.messages import numbered
from tests.tiers import short_and_long

PAYLOADS = numbered(300)


def with_crashes(venue: SimulatedVenue) -> Iterator[bytes]:
    for index, payload in enumerate(PAYLOADS):
        yield payload
        venue.run(5)
        if index % 100 == 99:
            venue.crash()


@short_and_long("seeds", 4, 12)
@pytest.mark.parametrize("nodes", [1, 3])
def test_each_message_is_published_once_and_no_ack_is_left_for_poll(nodes: int, seeds: int):
    for seed in range(seeds):
        with SimulatedVenue(seed, nodes=nodes) as venue:
            client, key = venue.client(), "key" if seed % 2 else None
            if key:
                client.publish_many("t", PAYLOADS[:150], key=key)
            if seed % 5 == 4:
                venue.stop_recorder()
            last = client.publish_many("t", with_crashes(venue), key=key)
            venue.start_recorder()
            venue.check()
            assert set(client.poll()["kind"].tolist()) <= {EventKind.SESSION_CLOSED}, seed
            with venue.subscribe("t") as subscription:
                messages = [message for batch in iter(lambda: subscription.receive_many(0.01), []) for message in batch]
            assert ([message.payload for message in messages], messages[-1].seq) == (PAYLOADS, last), seed
