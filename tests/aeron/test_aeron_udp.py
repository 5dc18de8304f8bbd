"""Streams over UDP on the loopback interface: unicast, many destinations, multicast, spies."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest
from aeron_help import offer_until_sent, receive, run_program

from seriatim.aeron import Aeron, AeronError, Channel, ImageEvent, MediaDriver
from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import wait_for

ANY_PORT = "127.0.0.1:0"


def test_unicast_goes_to_the_port_that_the_system_chose(aeron: Aeron, stream_id: int) -> None:
    with aeron.add_subscription(Channel.udp(ANY_PORT), stream_id) as subscription:
        channel = wait_for(lambda: subscription.resolved_channel)
        endpoint = wait_for(lambda: subscription.resolved_endpoint)
        assert endpoint in channel
        assert not endpoint.endswith(":0")
        assert subscription.local_addresses == [endpoint]
        assert subscription.channel_status == 1
        with aeron.add_exclusive_publication(channel, stream_id) as publication:
            offer_until_sent(lambda: publication.offer(b"over the wire"))
            assert receive(subscription, 1) == [b"over the wire"]
            assert publication.local_addresses[0].startswith("127.0.0.1:")
            [image] = subscription.images
            assert image.source_identity.startswith("127.0.0.1:")
            wait_for(lambda: image.active_transport_count == 1)


def test_a_channel_can_be_reused_while_the_driver_is_still_closing_it(driver: MediaDriver, aeron: Aeron) -> None:
    channel = Channel.udp(f"127.0.0.1:{free_port()}")
    with Aeron(driver) as other:
        for _ in range(100):  # the driver refuses some of these as temporarily unavailable
            aeron.add_subscription(channel, 1).close()
            other.add_subscription(channel, 1).close()


@pytest.mark.system
def test_messages_flow_while_the_driver_allocates_a_log_buffer() -> None:
    large = f"aeron:ipc?term-length={256 << 20}|sparse=false"
    with MediaDriver() as driver, Aeron(driver) as aeron, Aeron(driver, driver_timeout_ms=120_000) as other:
        subscription = aeron.add_subscription(Channel.udp(ANY_PORT), 1)
        publication = aeron.add_exclusive_publication(wait_for(lambda: subscription.resolved_channel), 1)
        wait_for(lambda: publication.is_connected)

        def send_during_allocation() -> bool:
            """Return True if a message was sent and received while the buffer's file was only partly allocated."""
            folder = Path(driver.dir, "publications")
            before = set(folder.iterdir())
            with ThreadPoolExecutor(1) as pool:
                adding = pool.submit(other.add_exclusive_publication, large, 2)
                (file,) = wait_for(lambda: set(folder.iterdir()) - before)
                offer_until_sent(lambda: publication.offer(b"meanwhile"))
                receive(subscription, 1)
                is_unfinished = file.stat().st_blocks * 512 < 3 * 256 << 20
                adding.result().close()
            return is_unfinished

        assert any(send_during_allocation() for _ in range(3))


CONNECTION_BURST = """
import os, socket, struct, time
from seriatim.aeron import Aeron, MediaDriver

with MediaDriver(os.environ["FOLDER"]) as driver, Aeron(driver, driver_timeout_ms=120_000) as aeron:
    subscription = aeron.add_subscription("aeron:udp?endpoint=127.0.0.1:0|sparse=false", 1)
    while not subscription.resolved_endpoint:
        time.sleep(0.001)
    with socket.socket(type=socket.SOCK_DGRAM) as peer:
        peer.connect(("127.0.0.1", int(subscription.resolved_endpoint.split(":")[1])))
        waiting = set(range(600))
        while waiting:
            for session in sorted(waiting):  # SETUP frames; the others arrive while the first buffer is allocated
                term_bytes = 64 << 10 if session else 32 << 20
                peer.send(struct.pack("<iBBH8i", 40, 0, 0, 5, 0, session, 1, 0, 0, term_bytes, 1408, 0))
            time.sleep(0.01)
            waiting -= {image.session_id for image in subscription.images}
"""


@pytest.mark.system
def test_a_driver_accepts_more_connections_at_once_than_its_conductor_can_queue(tmp_path: Path) -> None:
    result = run_program(CONNECTION_BURST, FOLDER=str(tmp_path / "driver"))  # a deadlocked driver cannot be closed
    assert result.returncode == 0, result.stderr


def test_a_publication_sends_to_destinations_added_manually(aeron: Aeron, stream_id: int) -> None:
    subscriptions = [aeron.add_subscription(Channel.udp(ANY_PORT), stream_id) for _ in range(2)]
    with aeron.add_publication(Channel.mdc(), stream_id) as publication:
        for subscription in subscriptions:
            publication.add_destination(wait_for(lambda subscription=subscription: subscription.resolved_channel))
        wait_for(lambda: all(subscription.is_connected for subscription in subscriptions))
        offer_until_sent(lambda: publication.offer(b"to all"))
        assert [receive(subscription, 1) for subscription in subscriptions] == [[b"to all"]] * 2
        publication.remove_destination(subscriptions[1].resolved_channel or "")
        offer_until_sent(lambda: publication.offer(b"to one"))
        assert receive(subscriptions[0], 1) == [b"to one"]
        assert subscriptions[1].poll(lambda *_: None) == 0
    for subscription in subscriptions:
        subscription.close()


def test_receivers_join_a_publication_by_its_control_address(aeron: Aeron, stream_id: int) -> None:
    control = f"127.0.0.1:{free_port()}"
    with aeron.add_exclusive_publication(Channel.mdc(control), stream_id) as publication:
        subscriptions = [aeron.add_subscription(Channel.mdc(control, ANY_PORT), stream_id) for _ in range(2)]
        wait_for(lambda: all(subscription.is_connected for subscription in subscriptions))
        offer_until_sent(lambda: publication.offer(b"joined"))
        assert [receive(subscription, 1) for subscription in subscriptions] == [[b"joined"]] * 2


def test_a_subscription_receives_from_destinations_added_manually(aeron: Aeron, stream_id: int) -> None:
    endpoints = [f"127.0.0.1:{free_port()}" for _ in range(2)]
    with aeron.add_subscription(Channel.mdc(), stream_id) as subscription:
        for endpoint in endpoints:
            subscription.add_destination(Channel.udp(endpoint))
        publications = [aeron.add_exclusive_publication(Channel.udp(endpoint), stream_id) for endpoint in endpoints]
        for publication in publications:
            offer_until_sent(lambda publication=publication: publication.offer(b"merged"))
        assert receive(subscription, 2) == [b"merged"] * 2
        subscription.remove_destination(Channel.udp(endpoints[0]))


def test_a_destination_on_a_plain_channel_is_refused(aeron: Aeron, stream_id: int) -> None:
    with (
        aeron.add_publication(Channel.udp(f"127.0.0.1:{free_port()}"), stream_id) as publication,
        pytest.raises(AeronError, match="destination"),
    ):
        publication.add_destination(Channel.udp("127.0.0.1:4000"))


def test_multicast_reaches_every_member(aeron: Aeron, stream_id: int) -> None:
    channel = Channel.multicast(f"224.20.30.39:{free_port()}", interface="127.0.0.1", ttl=0)
    try:
        subscriptions = [aeron.add_subscription(channel, stream_id) for _ in range(2)]
    except AeronError as error:
        pytest.skip(f"no multicast on this machine's loopback: {error}")
    with aeron.add_publication(channel, stream_id) as publication:
        offer_until_sent(lambda: publication.offer(b"to the group"))
        assert [receive(subscription, 1) for subscription in subscriptions] == [[b"to the group"]] * 2


def test_a_spy_reads_a_publication_of_its_own_driver(aeron: Aeron, stream_id: int) -> None:
    channel = Channel.udp(f"127.0.0.1:{free_port()}", spies_simulate_connection=True)
    with (
        aeron.add_publication(channel, stream_id) as publication,
        aeron.add_subscription(channel.spy(), stream_id) as spy,
    ):
        offer_until_sent(lambda: publication.offer(b"seen"))
        assert receive(spy, 1) == [b"seen"]


@pytest.mark.parametrize("channel", ["aeron:ipc", "aeron:udp?endpoint=127.0.0.1:{port}"])
def test_image_handlers_run_in_the_polling_thread(aeron: Aeron, stream_id: int, channel: str) -> None:
    channel = channel.format(port=free_port())
    events: list[tuple[str, ImageEvent]] = []
    subscription = aeron.add_subscription(
        channel,
        stream_id,
        on_available_image=lambda event: events.append(("available", event)),
        on_unavailable_image=lambda event: events.append(("unavailable", event)),
    )
    publication = aeron.add_exclusive_publication(channel, stream_id)
    offer_until_sent(lambda: publication.offer(b"x"))
    assert receive(subscription, 1) == [b"x"]
    image = subscription.image(publication.session_id)
    assert image is not None
    assert (image.position, image.is_closed, image.join_position) == (publication.position, False, 0)
    assert image.term_length_bytes == publication.term_buffer_length
    publication.close()
    wait_for(lambda: subscription.poll(lambda *_: None) == 0 and len(events) == 2)
    assert [kind for kind, _ in events] == ["available", "unavailable"]
    assert {event.session_id for _, event in events} == {publication.session_id}
    assert image.is_closed
    assert image.is_end_of_stream
    assert image.position == events[1][1].position == 64
    assert subscription.image(publication.session_id) is None
    image.close()
    subscription.close()


def test_an_exception_in_an_image_handler_propagates_from_the_poll(aeron: Aeron, stream_id: int) -> None:
    def fail(_event: ImageEvent) -> None:
        raise LookupError("image")

    with aeron.add_subscription("aeron:ipc", stream_id, on_available_image=fail) as subscription:
        publication = aeron.add_publication("aeron:ipc", stream_id)
        offer_until_sent(lambda: publication.offer(b"x"))
        # Aeron's conductor adds an image before it reports it. Its next response shows that it has done both.
        wait_for(lambda: subscription.is_connected)
        aeron.add_publication("aeron:ipc", stream_id).close()
        with pytest.raises(LookupError):
            subscription.poll(lambda *_: None)
        assert receive(subscription, 1) == [b"x"]
        publication.close()


def test_a_rejected_image_disconnects_its_publication(aeron: Aeron, stream_id: int) -> None:
    with aeron.add_subscription(Channel.udp(ANY_PORT), stream_id) as subscription:
        publication = aeron.add_publication(wait_for(lambda: subscription.resolved_channel), stream_id)
        offer_until_sent(lambda: publication.offer(b"x"))
        [image] = wait_for(lambda: subscription.images)
        image.reject("not wanted")
        wait_for(lambda: not publication.is_connected)
        publication.close()


def test_a_malformed_destination_does_not_crash_the_driver(aeron):
    with aeron.add_publication("aeron:udp?control-mode=manual|term-length=64k", 1) as publication:
        with suppress(AeronError):  # Aeron keeps a destination that it cannot resolve
            publication.add_destination("aeron:udp?endpoint=%lo[::1]:9000")
        aeron.add_subscription("aeron:ipc", 1).close()


def test_a_destination_whose_control_address_is_unreachable_does_not_crash_the_driver():
    with MediaDriver(counters_buffer_bytes=1 << 20) as driver, Aeron(driver) as aeron:
        subscription = aeron.add_subscription("aeron:udp?control-mode=manual", 1)
        subscription.add_destination(f"aeron:udp?endpoint={ANY_PORT}|control=[::1]:9")  # of another address family
        wait_for(driver.errors)
        reachable = Channel.udp(f"127.0.0.1:{free_port()}")
        subscription.add_destination(reachable)
        publication = aeron.add_publication(f"{reachable}|term-length=64k", 1)
        offer_until_sent(lambda: publication.offer(b"x"))
        assert receive(subscription, 1) == [b"x"]
