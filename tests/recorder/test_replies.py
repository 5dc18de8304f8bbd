"""A recorder looks up the replies that a caller has missed, and omits the messages that a service would drop."""

import struct
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim import schemas
from seriatim._core.bus import LOOKUPS_MAX, PAYLOAD_BYTES_MAX, encode, number_outputs
from seriatim._core.follower import LiveStream
from seriatim.auth.users import User
from seriatim.client._messages import PROBE
from seriatim.engine import CustomerAction, SetCustomerStatus
from seriatim.recorder.event_log import Record
from seriatim.schemas import FollowContent, FollowEnd, Roles
from tests.dataset.written_venue import OPERATOR
from tests.recorder.raw_recorder import Peer, ServedVenue, following, reflecting, selecting, template_of
from tests.recorder.service_records import reserving

pytestmark = pytest.mark.system

CALLER, SERVICE, TRADER = 2, 3, 4
USERS = {"alice": Roles.PUBLISH, "bob": Roles.TRADE, "gate": Roles.GATEWAY | Roles.TRADE, "eve": Roles.OBSERVE}


class Venue(ServedVenue):
    def publish(self, session: int, topic: str, payload: bytes = b"", reply: tuple[int, int] = (0, 0)) -> int:
        self.send_bytes(session, encode(topic, payload, *reply))
        self.end_block()
        return self.seq

    def query(self, requests: bytes, user: str = "") -> Peer:
        peer = self.ask(partial(schemas.RepliesRequest, requests=requests), reflecting(self.seq), user=user)
        self.serve(peer, lambda: peer.end is not None)
        return peer

    def replies(self, *seqs: int) -> list[tuple[schemas.Reply, bytes]]:
        peer = self.query(b"".join(struct.pack("<QI", seq, CALLER) for seq in seqs), "alice")
        assert peer.end is FollowEnd.COMPLETE
        data, found = b"".join(each[8 + schemas.FundsChunk.BLOCK_LENGTH :] for each in peer.received[:-1]), []
        while data:
            end = (header := schemas.decode(data)).encoded_length + header.body_length
            found.append((header, data[header.encoded_length : end]))
            data = data[end + -end % 8 :]
        return found


@pytest.fixture
def venue(tmp_path: Path, aeron_dir: str) -> Iterator[Venue]:
    venue = Venue(tmp_path, aeron_dir)
    users = tuple(User(name, name[0].encode() * 32, roles) for name, roles in USERS.items())
    venue.config = replace(venue.config, key=b"k" * 32, users=users)
    with venue.recorder() as venue.running, venue.epoch(), ExitStack() as venue.stack:
        venue.log_on(CALLER, "alice", roles=Roles.PUBLISH)
        venue.log_on(SERVICE, name="service:echo", roles=Roles.PUBLISH | Roles.ADMINISTER)
        venue.log_on(TRADER, "bob", roles=Roles.TRADE)
        venue.trade(1, venue.running)
        yield venue


def test_the_first_acknowledged_reply_is_found_before_and_after_its_commit(venue: Venue):
    first, unanswered, last = (venue.publish(CALLER, "echo") for _ in range(3))
    venue.publish(TRADER, "echo", b"rejected", (first, CALLER))
    venue.publish(SERVICE, "echo", b"misaddressed", (unanswered, TRADER))
    time_ns, seq = venue.time_ns, venue.publish(SERVICE, "echo", b"odd", (first, CALLER))
    header = partial(schemas.Reply, recipient=CALLER, needs_same_topic=schemas.Boolean.FALSE)
    body = encode("echo", b"odd", first, CALLER)
    expected = [(header(seq=seq, time=time_ns, reply_to=first, session=SERVICE, user="", body_length=len(body)), body)]
    assert venue.replies(unanswered) == []
    assert venue.replies(first, unanswered, last) == expected
    venue.running.catch_up()
    venue.publish(SERVICE, "echo", b"second", (first, CALLER))
    venue.publish(CALLER, "echo", b"own", (last, CALLER))
    for _ in range(2):
        *found, (own, _) = venue.replies(last, unanswered, first, first)
        assert (found, own.seq, own.user) == (expected, venue.seq, "alice")
        venue.running.catch_up()


def test_a_reply_on_another_topic_is_skipped_while_any_topic_is_reserved(venue: Venue):
    def found(*reserved: str) -> list[int]:
        venue.send_bytes(SERVICE, reserving(*reserved))
        venue.end_block()
        return [header.seq for header, _ in venue.replies(1, *requests)]

    requests = [venue.publish(CALLER, topic) for topic in ("echo", "other")]
    first, second = (venue.publish(CALLER, "other", reply=(seq, CALLER)) for seq in requests)
    assert (found(), found("echo")) == ([first, second], [second])
    venue.running.catch_up()
    own = venue.publish(SERVICE, "echo", reply=(requests[0], CALLER))
    assert (found("echo"), found()) == ([own, second], [first, second])


def test_the_longest_response_takes_several_chunks(venue: Venue):
    requests = [venue.publish(CALLER, "echo") for _ in range(LOOKUPS_MAX)]
    for seq in requests:
        venue.publish(SERVICE, "echo", bytes([seq]) * PAYLOAD_BYTES_MAX, (seq, CALLER))
    assert [(header.reply_to, body[-1]) for header, body in venue.replies(*requests)] == [(it, it) for it in requests]


def test_a_lookup_needs_a_role_and_the_right_to_log_on_to_every_session(venue: Venue):
    def end(user: str, *sessions: int) -> FollowEnd | None:
        return venue.query(b"".join(struct.pack("<QI", 1, session) for session in sessions), user).end

    for allowed in ("", CALLER, SERVICE), ("alice", CALLER), ("gate", CALLER, TRADER):
        assert end(*allowed) is FollowEnd.COMPLETE
    for refused in ("alice", CALLER, TRADER), ("bob", TRADER), ("eve", CALLER), ("gate", OPERATOR), ("", 99):
        assert end(*refused) is FollowEnd.NOT_ALLOWED
    assert end("", *[CALLER] * (LOOKUPS_MAX + 1)) is venue.query(b"odd").end is FollowEnd.UNSUPPORTED_VERSION


@pytest.mark.parametrize("recipient", [0, SERVICE])
@pytest.mark.parametrize("is_live", [False, True])
def test_a_service_is_sent_no_message_of_another_topic(venue: Venue, recipient: int, is_live: bool):
    def records() -> list[Record]:
        return [Record.decode(each) for each in peer.received if template_of(each) == schemas.EventRecord.TEMPLATE_ID]

    first_seq = venue.seq
    ask = partial(
        venue.ask, following(FollowContent.EVENTS, first_seq), selecting("in", recipient=recipient, events=True)
    )
    if is_live:
        with patch("seriatim.recorder.replay.session.LiveStream", wraps=LiveStream) as live:
            peer = ask()
            venue.serve(peer, lambda: live.called)
    kept = [
        (CALLER, encode("in", b"", 0, 0)),
        (CALLER, PROBE),
        (TRADER, encode("other", b"rejected", 0, 0)),
        (CALLER, encode("other", b"", 1, SERVICE)),
        (SERVICE, *number_outputs([encode("other", b"", 0, 0)], 1)),
    ]
    expected = [first_seq]
    for command in kept:
        venue.send_bytes(*command)
        expected.append(venue.seq)
        venue.send_bytes(CALLER, encode("other", b"", 1, TRADER))
        expected += [] if recipient else [venue.seq]
        for _ in range(20):
            venue.send_bytes(CALLER, encode("other", b"flood", 0, 0))
    venue.end_block()
    venue.execute(venue.running)
    peer = peer if is_live else ask()
    venue.serve(peer, lambda: records() and records()[-1].next_seq > venue.seq)
    assert sorted({seq for record in records() for seq in record.events.rows["seq"]}) == [*expected, venue.seq]
    assert b"flood" not in b"".join(peer.received)


@pytest.mark.parametrize("is_live", [False, True])
@pytest.mark.parametrize("version", [7, schemas.SCHEMA.version])
def test_a_subscriber_gets_only_reasons_that_its_release_knows(venue: Venue, version: int, is_live: bool):
    def rejects() -> list[int]:
        records = [each for each in peer.received if template_of(each) == schemas.EventRecord.TEMPLATE_ID]
        return [reason for each in records for reason in Record.decode(each).events.rows["reason"] if reason]

    ask = partial(venue.ask, following(FollowContent.EVENTS, venue.seq), selecting(events=True), version=version)
    if is_live:
        with patch("seriatim.recorder.replay.session.LiveStream", wraps=LiveStream) as live:
            peer = ask()
            venue.serve(peer, lambda: live.called)
    venue.log_on(TRADER + 1, roles=Roles.ADMINISTER | Roles.TREASURY)
    venue.send(TRADER + 1, SetCustomerStatus(CustomerAction.FREEZE, "nobody"))
    venue.end_block()
    venue.execute(venue.running)
    peer = peer if is_live else ask()
    venue.serve(peer, rejects)
    assert (rejects()[0] <= schemas.RejectReason.TOO_MANY_WITHDRAWALS) == (version == 7)
