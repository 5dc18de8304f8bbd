"""A request that waits for the recorder costs it no read, lock or wake-up, until it can be served."""

import math
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import FrameType
from typing import Any
from unittest.mock import patch

import pytest

from seriatim import schemas
from seriatim._core.follower import EventOutput
from seriatim._core.ledger import Ledger
from seriatim.auth.users import User
from seriatim.client._named_sessions import checksum_of
from seriatim.engine import NewOrder, Side
from seriatim.journal import Block, JournalReader
from seriatim.recorder import Recorder
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.event_log.position import LogPosition, check_position
from seriatim.recorder.follow.sources import JournalSource, LogSource
from seriatim.recorder.replay.response import Response
from seriatim.recorder.replay.service import ReplayService
from seriatim.recorder.replay.session import ReplaySession
from seriatim.schemas import Boolean, FollowContent, FollowEnd, Roles
from seriatim.sequencer.replica import NativeReplica
from tests.dataset.written_venue import OPERATOR
from tests.recorder.raw_recorder import Peer, ServedVenue, following, reflecting, selecting

pytestmark = pytest.mark.system

QUIET, BLOCKS = 2, 20
"""A session without events, and the number of commands that pass while a request waits."""
ALICE = User("alice", b"a" * 32, Roles.OBSERVE)
READERS = EventLog, JournalReader, Response, JournalSource, LogSource
LOCKED = NativeReplica, Ledger, EventOutput
"""The native objects whose locks the execution of blocks needs."""


class Venue(ServedVenue):
    def pass_blocks(self) -> None:
        self.trade(BLOCKS, self.running)

    def order(self, session: int) -> None:
        self.send(session, NewOrder(self.time_ns, 1, Side.BUY, quantity=1, price=1))
        self.end_block()


@pytest.fixture
def venue(tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Venue]:
    monkeypatch.setattr("seriatim.recorder.replay.service.SWEEP_INTERVAL_S", 0.0)
    venue = Venue(tmp_path, aeron_dir)
    venue.config = replace(venue.config, key=b"k" * 32, users=(ALICE,))
    with venue.recorder() as venue.running, venue.epoch(), ExitStack() as venue.stack:
        venue.log_on(QUIET, name="quiet", roles=Roles.TRADE | Roles.PUBLISH)
        venue.trade(1, venue.running)
        yield venue


@contextmanager
def counting_service_calls() -> Iterator[Counter[str]]:
    """Count the replay service's duty cycles, and its calls that read a log or lock the replica."""
    calls, do_work = Counter[str](), ReplayService.do_work

    def count(frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call" and isinstance(getattr(function, "__self__", None), LOCKED):
            calls[function.__name__] += 1
        elif event == "call" and isinstance(frame.f_locals.get("self"), READERS):
            calls[frame.f_code.co_name] += 1

    def profiled(service: ReplayService) -> bool:
        calls["cycles"] += 1
        sys.setprofile(count)
        try:
            return do_work(service)
        finally:
            sys.setprofile(None)

    with patch.object(ReplayService, "do_work", profiled):
        yield calls


def assert_waiting_is_free(venue: Venue, *peers: Peer) -> None:
    with counting_service_calls() as calls:
        venue.pass_blocks()
    assert calls.keys() <= {"cycles", "take_wakeups", "state"}, calls
    assert calls["state"] <= calls["cycles"], "all sessions share one read of the position"
    for peer in peers:
        peer.poll()
        assert not peer.received


def events(session: int, first: int, epoch: int = 0, last: int = 1) -> Callable[..., Any]:
    fields = {"from_event": first, "to_event": last, "epoch": epoch, "commands": Boolean.FALSE}
    return partial(schemas.EventsRequest, session=session, **fields)


def test_queries_for_a_session_wait_for_its_event_or_its_logon(venue: Venue):
    peers = [
        venue.ask(request)
        for request in (
            events(QUIET, 1),
            events(QUIET, 2, epoch=2),
            events(QUIET + 1, 1),
            partial(schemas.OrdersRequest, session=QUIET, last_event=1, epoch=2),
        )
    ]
    checkpoint = venue.ask(partial(schemas.CheckpointRequest, session=QUIET + 1, last_event=0))
    assert_waiting_is_free(venue, checkpoint, *peers)
    venue.log_on(QUIET + 1)
    venue.end_block()
    venue.serve(checkpoint, lambda: checkpoint.end is FollowEnd.COMPLETE)
    venue.order(QUIET)
    venue.order(QUIET + 1)
    for peer in peers:
        venue.serve(peer, lambda peer=peer: peer.end is FollowEnd.COMPLETE)


def test_queries_wait_for_the_seq_that_they_must_reflect(venue: Venue):
    owner = {"on_behalf_of": "", "tenant": ""}
    subject = schemas.OwnersSubject.CUSTOMERS
    peers = [
        venue.ask(request, reflecting(venue.seq + BLOCKS + 1))
        for request in (
            schemas.InstrumentsRequest,
            schemas.ServicesRequest,
            partial(schemas.RepliesRequest, requests=b""),
            partial(schemas.OrdersRequest, session=QUIET, last_event=0, epoch=0),
            partial(schemas.FundsRequest, session=0, all_owners=Boolean.FALSE, **owner),
            partial(schemas.StatementRequest, from_seq=0, from_index=0, entries_max=1, **owner),
            partial(schemas.OwnersRequest, subject=subject, owner="", generation=0, revision=0),
        )
    ]
    assert_waiting_is_free(venue, *peers)
    venue.trade(1)
    for peer in peers:
        venue.serve(peer, lambda peer=peer: peer.end is FollowEnd.COMPLETE)


def test_followers_wait_for_a_start_that_lies_in_the_future(venue: Venue):
    start = venue.seq + BLOCKS + 1
    peers = [
        venue.ask(following(FollowContent.EVENTS, start)),
        venue.ask(following(FollowContent.EVENTS, start, epoch=2)),
        venue.ask(following(FollowContent.EVENTS, start), selecting(recipient=QUIET)),
        commands := venue.ask(following(FollowContent.ORDER, start, epoch=2)),
    ]
    assert_waiting_is_free(venue, *peers)
    venue.trade(1, venue.running)
    for peer in peers:
        venue.serve(peer, lambda peer=peer: peer.received)
        assert peer.end is None
    assert [Block(data).first_seq for data in commands.received] == [start]


@pytest.mark.parametrize("content", [FollowContent.EVENTS, FollowContent.ORDER])
def test_a_waiting_follower_learns_that_the_log_contradicts_its_position(venue: Venue, content: FollowContent):
    peer = venue.ask(following(content, 1_000, epoch=2, time_ns=venue.time_ns + BLOCKS * 1_000 - 1))
    assert_waiting_is_free(venue, peer)
    venue.trade(1)
    venue.serve(peer, lambda: peer.end is FollowEnd.REWOUND)


def test_a_follower_of_commands_does_not_wait_for_a_lagging_recorder(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.recorder.replay.service.END_REFRESH_S", 0.0)
    monkeypatch.setattr(venue.running, "_record_blocks", lambda: False)
    venue.running._follower.is_caught_up = False
    peer = venue.ask(following(FollowContent.ORDER, venue.seq + 3))
    venue.trade(2)
    for count in (1, 2):
        venue.trade(1)
        venue.serve(peer, lambda count=count: len(peer.received) == count)
        assert Block(peer.received[-1]).first_seq == venue.seq


def test_a_lagging_recorder_reads_nothing_for_a_caller_that_awaits_a_reply(
    venue: Venue, monkeypatch: pytest.MonkeyPatch
):
    def record_and_lag() -> bool:
        worked, venue.running._follower.is_caught_up = Recorder._record_blocks(venue.running), False
        return worked

    monkeypatch.setattr("seriatim.recorder.replay.service.END_REFRESH_S", math.inf)
    monkeypatch.setattr(venue.running, "_record_blocks", record_and_lag)
    sessions = QUIET, OPERATOR
    request = following(FollowContent.EVENTS, venue.seq)
    peers = [venue.ask(request, selecting(recipient=session)) for session in sessions]
    assert_waiting_is_free(venue)
    for session in reversed(sessions):
        reply = schemas.Publish(reply_to=1, recipient=session, topic="echo", payload=b"reply to %d" % session)
        venue.send_bytes(QUIET, reply.encode())
    venue.end_block()
    for peer, session in zip(peers, sessions, strict=True):
        venue.serve(peer, lambda peer=peer: b"reply to" in b"".join(peer.received))
        assert re.findall(rb"reply to (\d)", b"".join(peer.received)) == [b"%d" % session]


def test_a_watch_is_held_until_the_next_command_or_its_deadline(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    crc = checksum_of(venue.running._recording.gateway_sessions("", b"FIX", is_gateway=False))
    watch = partial(schemas.GatewaySessionsRequest, crc=crc, awaits_change=Boolean.TRUE, prefixes=b"FIX")
    monkeypatch.setattr("seriatim.recorder.replay.table_source.RECORDER_HOLD_S", math.inf)
    held = venue.ask(watch)
    monkeypatch.setattr("seriatim.recorder.replay.table_source.RECORDER_HOLD_S", 0.05)
    expiring = venue.ask(watch)
    venue.serve(expiring, lambda: expiring.end is FollowEnd.COMPLETE)
    held.poll()
    assert not held.received
    venue.trade(1)
    venue.serve(held, lambda: held.end is FollowEnd.COMPLETE)


def test_a_query_waits_until_the_journal_is_in_sync(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(venue.running, "_check_member", lambda: None)
    venue.running._is_stale = True
    peer = venue.ask(schemas.InstrumentsRequest)
    assert_waiting_is_free(venue, peer)
    venue.running._is_stale = False
    venue.serve(peer, lambda: peer.end is FollowEnd.COMPLETE)


def test_a_waiting_follower_is_disconnected_once_its_user_is_disabled(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.recorder.replay.service.USERS_CHECK_INTERVAL_S", 0.05)
    peer = venue.ask(following(FollowContent.EVENTS, 1_000), user=ALICE.name)
    disable = schemas.SetUserStatus(user=ALICE.name, session=0, action=schemas.UserAction.DISABLE)
    venue.send_bytes(OPERATOR, disable.encode())
    venue.end_block()
    venue.serve(peer, lambda: peer.end is FollowEnd.NOT_ALLOWED)


def test_a_wake_up_visits_no_other_session(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    woken, *_ = (venue.ask(events(QUIET, event, last=event)) for event in (1, 2, 3))
    monkeypatch.setattr("seriatim.recorder.replay.service.SWEEP_INTERVAL_S", math.inf)
    venue.running.do_work()
    with patch.object(ReplaySession, "do_work", autospec=True, side_effect=ReplaySession.do_work) as visit:
        venue.pass_blocks()
        assert not visit.called
        venue.order(QUIET)
        venue.serve(woken, lambda: woken.end is FollowEnd.COMPLETE)
    assert len({call.args[0] for call in visit.call_args_list}) == 1


def test_the_check_of_a_future_position_opens_only_the_newest_segment(recorded: Path):
    with EventLog(recorded / "log") as log:
        assert not check_position(log, LogPosition("", log.next_seq + 1, 2, None))
        assert list(log._open_segments) == segments(log.folder)[-1:] != segments(log.folder)
