"""Invalid ingress input is refused, or counted and dropped, and the node keeps sequencing."""

import random
import struct
from collections.abc import Callable, Iterator

import pytest

from seriatim._transport.response_stream import PROTOCOL_VERSION
from seriatim.aeron import CncFile
from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.schemas import (
    Accepted,
    Connect,
    Heartbeat,
    Logoff,
    Outcome,
    OutcomeKind,
    RefusalReason,
    Refused,
    Rejected,
    RejectReason,
    SessionClosed,
    SessionOpened,
)
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import counters, order
from tests.bus.raw_connection import RawConnection, frame, raw_connections
from tests.waiting import wait_for

SEED = 5301


@pytest.fixture
def open_raw(venue: SupervisedNode) -> Iterator[Callable[[], RawConnection]]:
    with raw_connections(venue.aeron_dir) as factory:
        yield factory


@pytest.fixture
def raw(open_raw: Callable[[], RawConnection]) -> RawConnection:
    return open_raw()


@pytest.fixture
def opened(raw: RawConnection) -> SessionOpened:
    """A session that is logged on over `raw`."""
    return raw.log_on()


@pytest.fixture(autouse=True)
def _other_clients_are_served(venue: SupervisedNode, client: Client) -> Iterator[None]:
    """Check that a well-behaved client is served before and after each test."""
    assert client.call(order(1, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
    yield
    assert client.call(order(2, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
    assert venue.is_running


def counter_increased(venue: SupervisedNode, label: str, by: int) -> Callable[[], bool]:
    """Return a predicate that is true once the counter has increased by at least `by`."""
    before = counters(venue.aeron_dir)[label]
    return lambda: counters(venue.aeron_dir)[label] >= before + by


def test_random_bytes_are_counted_and_dropped(venue: SupervisedNode, open_raw):
    raw, rng = open_raw(), random.Random(SEED)
    bad_frames_counted = counter_increased(venue, "bad frames", by=500)
    for _ in range(500):
        raw.send(rng.randbytes(rng.randrange(1, 2_000)))
    wait_for(bad_frames_counted)


def test_a_command_frame_truncated_at_any_length_is_a_bad_frame(
    venue: SupervisedNode, raw: RawConnection, opened: SessionOpened
):
    complete = frame(opened, 1, order(1, price=1).encode())
    bad_frames_counted = counter_increased(venue, "bad frames", by=len(complete) - 1)
    for length in range(1, len(complete)):
        raw.send(complete[:length])
    wait_for(bad_frames_counted)
    raw.send(complete)
    assert raw.receive(Accepted).cl_ord_id == 1


def test_bodies_truncated_at_any_length_are_rejected_by_the_engine(raw: RawConnection, opened: SessionOpened):
    body = order(1, price=1).encode()
    for number, length in enumerate(range(len(body)), 1):
        raw.send(frame(opened, number, body[:length]))
        assert raw.receive(Rejected).reason == RejectReason.MALFORMED


def test_an_oversized_message_is_a_bad_frame(venue: SupervisedNode, raw: RawConnection, opened: SessionOpened):
    bad_frames_counted = counter_increased(venue, "bad frames", by=2)
    raw.send(bytes(70_000))
    raw.send(frame(opened, 1, bytes(1_000_000)))
    wait_for(bad_frames_counted)
    raw.send(frame(opened, 1, order(1, price=1).encode()))
    assert raw.receive(Accepted).cl_ord_id == 1


def test_a_body_above_the_limit_is_refused_as_too_long(raw: RawConnection, opened: SessionOpened):
    raw.send(frame(opened, 1, bytes(16 * 1024 + 1)))
    assert raw.refusal().reason == RefusalReason.TOO_LONG
    raw.send(frame(opened, 1, bytes(16 * 1024)))
    assert raw.receive(Rejected).reason == RejectReason.MALFORMED


@pytest.mark.parametrize("length", [1, 2**16, 2**31 - 1, 2**31, 2**32 - 1])
def test_a_wrong_body_length_is_refused(raw: RawConnection, opened: SessionOpened, length: int):
    body = order(1, price=1).encode()
    raw.send(frame(opened, 1, body, body_length=len(body) + length if length == 1 else length))
    assert raw.refusal().reason in (RefusalReason.BAD_FRAME, RefusalReason.TOO_LONG)
    raw.send(frame(opened, 1, body))
    assert raw.receive(Accepted).cl_ord_id == 1


@pytest.mark.parametrize(
    ("offset", "value"),
    [(0, 0), (0, 31), (0, 2**16 - 1), (2, 0), (2, 2), (2, 10), (2, 999), (4, 0), (4, 5300), (4, 2**16 - 1)],
    ids=str,
)
def test_a_wrong_block_length_template_or_schema_is_a_bad_frame(
    venue: SupervisedNode, raw: RawConnection, opened: SessionOpened, offset: int, value: int
):
    body = order(1, price=1).encode()
    corrupt = bytearray(frame(opened, 1, body))
    struct.pack_into("<H", corrupt, offset, value)
    bad_frames_counted = counter_increased(venue, "bad frames", by=1)
    raw.send(bytes(corrupt))
    wait_for(bad_frames_counted)
    raw.send(frame(opened, 1, body))
    assert raw.receive(Accepted).cl_ord_id == 1


def test_a_newer_version_with_a_longer_block_is_read_as_sbe_prescribes(raw: RawConnection, opened: SessionOpened):
    body = order(1, price=1).encode()
    complete = bytearray(frame(opened, 1, body))
    struct.pack_into("<H", complete, 0, 32 + 8)
    struct.pack_into("<H", complete, 6, 7)
    raw.send(bytes(complete[:40]) + b"\xaa" * 8 + bytes(complete[40:]))
    assert raw.receive(Accepted).cl_ord_id == 1


def test_messages_before_connect_and_before_logon_are_refused_and_not_executed(venue: SupervisedNode, open_raw):
    raw, other = open_raw(), open_raw()
    victim = other.log_on()
    body = order(1, price=1).encode()
    refusals_counted = counter_increased(venue, "refused", by=2)
    raw.send(frame(victim, 1, body))
    raw.send(raw.logon_message())
    wait_for(refusals_counted)
    raw.connect()
    raw.send(frame(victim, 1, body))
    assert raw.refusal().reason == RefusalReason.NOT_LOGGED_ON
    other.send(frame(victim, 1, body))
    assert other.receive(Accepted).cl_ord_id == 1


HOSTILE_CHANNELS = [
    b"",
    b"\xff\xfe\x00",
    b"aeron:ipc\x00",
    b"aeron:ipc\xff",
    b"nonsense",
    b"aeron:",
    b"aeron:carrier-pigeon",
    b"aeron:udp",
    b"aeron:udp?endpoint=",
    b"aeron:udp?endpoint=127.0.0.1:99999",
    b"aeron:udp?endpoint=no-such-host.invalid:1",
    b"aeron:udp?control-mode=dynamic",
    b"aeron:ipc?term-length=1g",
    b"aeron:ipc?term-length=3",
    b"aeron:ipc?mtu=1",
    b"aeron:ipc?alias=" + b"x" * 5_000,
    b"aeron:ipc?" + b"a=b|" * 3_000,
    b"%s%n%s%n",
    b"x" * 60_000,
]


@pytest.mark.parametrize("channel", HOSTILE_CHANNELS, ids=lambda channel: repr(channel[:40]))
def test_a_hostile_channel_in_a_connect_is_refused_and_the_next_one_is_served(
    venue: SupervisedNode, raw: RawConnection, channel: bytes
):
    refusals_counted = counter_increased(venue, "refused", by=1)
    fields = raw.connect_message("")[:-2]
    raw.send(fields + struct.pack("<H", len(channel)) + channel)
    wait_for(refusals_counted)
    raw.connect()
    raw.send(raw.logon_message())


def test_a_connect_whose_channel_is_longer_than_the_message_is_a_bad_frame(venue: SupervisedNode, raw: RawConnection):
    bad_frames_counted = counter_increased(venue, "bad frames", by=3)
    raw.send(raw.connect_message("")[:-2] + b"\xff\xffaeron:ipc")
    raw.send(raw.connect_message("")[:-2])
    raw.send(raw.connect_message("")[:-1])
    wait_for(bad_frames_counted)


def test_a_client_of_another_protocol_version_is_refused(venue: SupervisedNode, raw: RawConnection):
    refusals_counted = counter_increased(venue, "refused", by=1)
    raw.send(raw.connect_message(version=PROTOCOL_VERSION + 1))
    wait_for(refusals_counted)
    raw.connect()


def test_back_to_back_connects_get_a_response(raw: RawConnection):
    raw.send(raw.connect_message(version=PROTOCOL_VERSION + 1))
    raw.connect()
    # The last `Connect` wins, even after one that requested a different response stream.
    raw.send(raw.connect_message(stream=raw.stream + 100_000))
    raw.connect()
    raw.send(raw.logon_message())
    raw.receive(SessionOpened)


def test_a_flood_of_connects_leaves_one_response_stream(venue: SupervisedNode, raw: RawConnection):
    for _ in range(300):
        raw.send(raw.connect_message())
    raw.connect()
    raw.send(raw.logon_message())
    wait_for(lambda: counters(venue.aeron_dir)["connections"] > 0)

    def response_stream_count() -> int:
        raw.poll()  # the driver keeps a replaced stream until its subscriber has read the challenge in it
        with CncFile(venue.aeron_dir) as file:
            return sum(f" {raw.stream} " in f"{counter.label} " for counter in file.counters if counter.type_id == 1)

    wait_for(lambda: response_stream_count() == 1)


def test_a_logon_with_garbage_is_refused(venue: SupervisedNode, raw: RawConnection):
    raw.connect()
    for session in (0, 1, 2**32 - 1):
        message = bytearray(raw.logon_message(session))
        message[-1] ^= 1
        raw.send(bytes(message))
        refusal = raw.refusal()
        assert (refusal.reason, refusal.number) == (RefusalReason.LOGON_DENIED, 9)
    bad_frames_counted = counter_increased(venue, "bad frames", by=20)
    for length in range(8, 28):
        raw.send(raw.logon_message()[:length])
    wait_for(bad_frames_counted)


def test_a_proof_is_valid_only_on_its_own_connection(open_raw):
    first, second = open_raw(), open_raw()
    first.connect()
    second.connect()
    second.send(first.logon_message())
    assert second.refusal().reason == RefusalReason.LOGON_DENIED


def test_frames_of_another_session_are_refused_and_do_not_disturb_it(open_raw):
    owner, other = open_raw(), open_raw()
    opened = owner.log_on()
    other.log_on()
    body = order(1, price=1).encode()
    other.send(frame(opened, 0, body))
    assert other.refusal().reason == RefusalReason.NOT_LOGGED_ON
    other.send(frame(opened, 1, body, session_epoch=opened.session_epoch + 1))
    other.send(frame(opened, 0, body, session_epoch=0))
    # The owner receives the refusal for its own gap, whatever other connections sent with its session id.
    owner.send(frame(opened, 5, body))
    refusal = owner.refusal()
    assert (refusal.reason, refusal.number, refusal.expected) == (RefusalReason.GAP, 5, 1)
    owner.send(frame(opened, 1, body))
    assert owner.receive(Accepted).cl_ord_id == 1


def test_a_command_number_gap_is_refused_once_and_consumes_no_number(
    venue: SupervisedNode, raw: RawConnection, opened: SessionOpened
):
    refusals_counted = counter_increased(venue, "refused", by=10)
    for number in range(5, 15):
        raw.send(frame(opened, number, order(number, price=1).encode()))
    refusal = raw.refusal()
    assert (refusal.reason, refusal.number, refusal.expected) == (RefusalReason.GAP, 5, 1)
    wait_for(refusals_counted)
    raw.send(frame(opened, 1, order(1, price=1).encode()))
    raw.receive(Accepted)
    assert not any(isinstance(message, Refused) for message in raw.inbox)


def test_duplicate_command_numbers_get_their_outcome_and_are_executed_once(raw: RawConnection, opened: SessionOpened):
    body = order(1, price=1).encode()
    raw.send(frame(opened, 1, body))
    accepted = raw.receive(Accepted)
    for _ in range(3):
        raw.send(frame(opened, 1, body))
        outcome = raw.receive(Outcome)
        assert (outcome.kind, outcome.order_id, outcome.cl_ord_id) == (OutcomeKind.ACCEPTED, accepted.order_id, 1)
    raw.send(frame(opened, 1, order(2, price=1).encode()))
    assert raw.refusal().reason == RefusalReason.NUMBER_REUSED
    raw.send(frame(opened, 2, body, acked_through=1))
    raw.receive(Rejected)
    raw.send(frame(opened, 1, body, acked_through=1))
    refusal = raw.refusal()
    assert (refusal.reason, refusal.expected) == (RefusalReason.OUTCOME_FORGOTTEN, 3)


def test_a_wrong_checksum_is_refused_and_the_number_stays_free(raw: RawConnection, opened: SessionOpened):
    body = order(1, price=1).encode()
    raw.send(frame(opened, 1, body, crc=0))
    assert raw.refusal().reason == RefusalReason.BAD_CRC
    raw.send(frame(opened, 1, body))
    assert raw.receive(Accepted).cl_ord_id == 1


@pytest.mark.parametrize(("number", "acked"), [(0, 0), (2**64 - 1, 0), (2**63, 2**64 - 1), (2, 2**64 - 1)])
def test_extreme_numbers_are_refused(raw: RawConnection, opened: SessionOpened, number: int, acked: int):
    raw.send(frame(opened, number, order(1).encode(), acked_through=acked))
    assert raw.refusal().expected == 1


@pytest.mark.parametrize("acked", [1, 2**64 - 1])
def test_acknowledging_a_command_before_its_response_is_refused(raw: RawConnection, opened: SessionOpened, acked: int):
    body = order(1, price=1).encode()
    raw.send(frame(opened, 1, body, acked_through=acked))
    assert raw.refusal().reason == RefusalReason.BAD_FRAME
    raw.send(frame(opened, 1, body))
    assert raw.receive(Accepted).cl_ord_id == 1


def test_node_to_client_messages_are_not_accepted_as_commands(
    venue: SupervisedNode, raw: RawConnection, opened: SessionOpened
):
    bad_frames_counted = counter_increased(venue, "bad frames", by=1)
    raw.send(opened.encode())
    wait_for(bad_frames_counted)
    for number, body in enumerate((opened.encode(), Heartbeat(time=0, seq=0).encode(), b"", raw.connect_message()), 1):
        raw.send(frame(opened, number, body))
        assert raw.receive(Rejected).reason in (RejectReason.MALFORMED, RejectReason.UNKNOWN_COMMAND)


def test_a_heartbeat_from_a_client_is_a_bad_frame_and_its_session_continues(
    venue: SupervisedNode, raw: RawConnection, opened: SessionOpened
):
    bad_frames_counted = counter_increased(venue, "bad frames", by=1)
    raw.send(Heartbeat(time=0, seq=0).encode())
    wait_for(bad_frames_counted)
    raw.send(frame(opened, 1, order(1, price=1).encode()))
    assert raw.receive(Accepted).cl_ord_id == 1


def test_commands_after_a_logoff_are_refused(raw: RawConnection, opened: SessionOpened):
    raw.send(frame(opened, 1, Logoff().encode()))
    raw.receive(SessionClosed)
    raw.send(frame(opened, 2, order(1).encode()))
    assert raw.refusal().reason == RefusalReason.NOT_LOGGED_ON


def test_mutated_frames_never_stop_the_node(venue: SupervisedNode, open_raw):
    """Seeded fuzzing: batches of valid messages with random bytes changed, over several connections."""
    rng = random.Random(SEED)
    raws = [open_raw() for _ in range(3)]
    logons = [raw.log_on() for raw in raws]
    before = counters(venue.aeron_dir)
    for _ in range(3_000):
        index = rng.randrange(3)
        raw, opened = raws[index], logons[index]
        number = rng.choice((0, 1, 2, 3, rng.randrange(2**64)))
        parts = [
            frame(opened, number, order(rng.randrange(2**64), price=rng.choice((0, 1, -1, 5))).encode()),
            raw.logon_message(rng.choice((0, opened.session, 2**32 - 1))),
            Connect(
                correlation_id=1,
                response_stream=raw.stream,
                protocol_version=PROTOCOL_VERSION,
                response_channel="aeron:ipc",
            ).encode(),
        ]
        message = bytearray(b"".join(rng.choices(parts, weights=(8, 1, 1), k=rng.randrange(1, 4))))
        for _ in range(rng.randrange(0, 4)):
            message[rng.randrange(len(message))] = rng.randrange(256)
        raw.send(bytes(message))
        raw.poll()
    wait_for(lambda: counters(venue.aeron_dir)["bad frames"] > before["bad frames"] + 100)
    assert counters(venue.aeron_dir)["refused"] > before["refused"]
