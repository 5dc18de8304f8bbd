"""A media driver and a client, shared by all non-destructive tests."""

from collections.abc import Iterator
from itertools import count

import pytest
from aeron_help import can_offer

from seriatim.aeron import Aeron, MediaDriver, Publication, Subscription
from tests.waiting import wait_for

_streams = count(1001)


@pytest.fixture(scope="session")
def driver() -> Iterator[MediaDriver]:
    """A driver with small terms and short lingering, so that terms rotate and streams end quickly."""
    with MediaDriver(
        ipc_term_length_bytes=1 << 18,
        term_length_bytes=1 << 18,
        publication_linger_timeout_ns=200_000_000,
        image_liveness_timeout_ns=4_000_000_000,
        timer_interval_ns=100_000_000,
        untethered_window_limit_timeout_ns=1_000_000_000,
    ) as driver:
        yield driver


@pytest.fixture(scope="session")
def aeron(driver: MediaDriver) -> Iterator[Aeron]:
    """A client of that driver."""
    with Aeron(driver, name="tests") as aeron:
        yield aeron


@pytest.fixture
def stream_id() -> int:
    """A stream that no other test uses."""
    return next(_streams)


@pytest.fixture
def publication(request: pytest.FixtureRequest, aeron: Aeron, stream_id: int) -> Iterator[Publication]:
    """The sending end of an IPC stream: exclusive, unless an indirect parameter names another method of `Aeron`."""
    with getattr(aeron, getattr(request, "param", "add_exclusive_publication"))("aeron:ipc", stream_id) as publication:
        yield publication


@pytest.fixture
def subscription(aeron: Aeron, stream_id: int, publication: Publication) -> Iterator[Subscription]:
    """The receiving end, connected."""
    with aeron.add_subscription("aeron:ipc", stream_id) as subscription:
        wait_for(lambda: can_offer(publication) and subscription.is_connected)
        yield subscription
