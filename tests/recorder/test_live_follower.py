"""One native thread executes the node's blocks for recorder and publisher, which serve them from memory."""

import errno
import math
from contextlib import ExitStack
from pathlib import Path
from threading import Event

import numpy as np
import pytest

from seriatim import Client, ClientConfig, EventLog, Recorder, RecorderConfig, follow, subscribe
from seriatim._core import tls
from seriatim.engine import NewOrder, Side
from seriatim.journal.storage.bounds import journal_end
from seriatim.marketdata import PublisherConfig, Receiver
from seriatim.marketdata.companion import CompanionPublisher
from seriatim.marketdata.public_log import PublicLog
from seriatim.recorder.builder import committer
from seriatim.recorder.builder.log_builder import LogBuilder
from seriatim.recorder.event_log import EventLogWriter
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.venue_state import venue_state
from seriatim.tools.drill.orders import noise
from seriatim.venue.supervisor.helpers import free_port
from tests.command_line import run_main
from tests.recorder.live_venue import live_venue, logged_packets, replayed_packets
from tests.recorder.recorder_help import caught_up, make_journal, replayed_events, take_until
from tests.recorder.subscriber_help import payloads
from tests.waiting import TIMEOUT_S, wait_for

SMALL_SEGMENT_BYTES = 256 << 10


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_followers_and_receivers_are_served_without_python_or_a_commit(tmp_path: Path, aeron_dir: str, is_encrypted):
    remote, settings = {"channel": "aeron:ipc", "aeron_dir": aeron_dir, "timeout_s": TIMEOUT_S}, {}
    if is_encrypted:
        authority, authority_key = tls.generate_authority()
        for name, text in zip(("ca", "certificate", "key"), (authority, *tls.issue(authority_key)), strict=True):
            (tmp_path / name).touch(0o600)
            (tmp_path / name).write_text(text)
        settings = {"tls_certificate": tmp_path / "certificate", "tls_key": tmp_path / "key"}
        remote["tls_ca_file"] = tmp_path / "ca"
    with (
        live_venue(tmp_path, aeron_dir, **settings) as venue,
        follow(1, "events", **remote) as events,
        follow(1, "order", **remote) as commands,
        Receiver(aeron_dir=aeron_dir) as receiver,
    ):
        first_events, first_commands = venue.await_live_streams(events, commands)
        with venue.python_held():
            venue.trade(1, 300)
            for number in range(2_100):
                venue.client.submit(NewOrder(10**9 + number, 1, Side.SELL, quantity=1, price=10**6))
            venue.client.call(NewOrder(10**10, 1, Side.BUY, quantity=10**6, price=10**6))  # more fills than one piece
            rows = take_until(events, venue.end_seq, earlier=[first_events])
            assert np.array_equal(rows, replayed_events(tmp_path / "journal"))
            seqs = take_until(commands, venue.end_seq, earlier=[first_commands])["seq"]
            assert seqs.tolist() == list(range(1, venue.end_seq + 1))
            venue.await_books(receiver)


def test_a_returning_client_and_a_retransmission_need_no_commit(tmp_path: Path, aeron_dir: str, monkeypatch):
    monkeypatch.setattr(LogBuilder, "commit_interval_s", math.inf)
    config = ClientConfig(aeron_dir=aeron_dir, recorder="aeron:ipc", timeout_s=TIMEOUT_S)
    with live_venue(tmp_path, aeron_dir) as venue:
        with Client(config) as maker:
            maker.call(NewOrder(1, 1, Side.SELL, quantity=5, price=100))
            session, last_event, first_number = maker.session, maker.last_event, venue.publisher.next_number
        venue.client.call(NewOrder(1, 1, Side.BUY, quantity=2, price=100))
        with Client(config, session=session, last_event=last_event) as maker:
            assert wait_for(lambda: maker.poll().tolist())
            assert maker.orders()[0]["filled"].tolist() == [2]
        assert len(venue.publisher.packets(first_number, first_number + 1)) == 1
        with PublicLog(tmp_path / "public") as public_log:
            assert public_log.next_number <= first_number
        assert not segments(tmp_path / "log")
        venue.client.call(NewOrder(2, 1, Side.BUY, quantity=1, price=1))


def test_a_lapped_follower_delays_no_order_and_catches_up_from_the_journal(tmp_path: Path, aeron_dir: str):
    with live_venue(tmp_path, aeron_dir) as venue:
        rng, follower = np.random.default_rng(1), venue.recorder._follower
        with venue.python_held():
            with follower.paused():
                for seed in range(4):
                    venue.trade(seed, 100)
                    for _ in range(200):
                        venue.client.submit(noise(rng))
                venue.trade(5, 100)
            follower._following.result(TIMEOUT_S)
            assert venue.recorder.state.seq < venue.end_seq
        venue.await_shared()
        venue.trade(6, 100)


def test_a_follower_over_its_quota_leaves_the_live_stream_and_misses_nothing(tmp_path: Path, aeron_dir: str):
    with (
        live_venue(tmp_path, aeron_dir, SMALL_SEGMENT_BYTES, follower_bytes_per_s=1 << 20) as venue,
        follow(1, "events", channel="aeron:ipc", aeron_dir=aeron_dir, timeout_s=TIMEOUT_S) as follower,
    ):
        first = venue.await_live_streams(follower)
        venue.trade(1, 8_000)
        rows = np.concatenate(first + venue.await_live_streams(follower))
        assert np.array_equal(rows, replayed_events(tmp_path / "journal"))
    with EventLog(tmp_path / "log") as log:  # each segment's checkpoint was taken while blocks were arriving
        assert len(segments(log.folder)) > 2
        assert len(venue_state(log, log.next_seq).orders) == venue.recorder.state.live_orders


@pytest.mark.parametrize("full", ["log", "public"])
def test_a_full_disk_under_one_log_does_not_stop_the_other(tmp_path: Path, aeron_dir: str, monkeypatch, full: str):
    write, is_full = EventLogWriter._write, Event()

    def write_unless_full(writer: EventLogWriter) -> None:
        if is_full.is_set() and writer.folder.name == full:
            raise OSError(errno.ENOSPC, "No space left on device")
        write(writer)

    monkeypatch.setattr(EventLogWriter, "_write", write_unless_full)
    monkeypatch.setattr(committer, "FULL_RETRY_S", 0.01)
    with live_venue(tmp_path, aeron_dir, SMALL_SEGMENT_BYTES) as venue:
        stuck, healthy = (venue.recorder, venue.publisher) if full == "log" else (venue.publisher, venue.recorder)
        is_full.set()
        try:
            venue.trade(1, 5_000)
            wait_for(lambda: not venue.publisher._sharing.is_joined and healthy.state.seq == venue.end_seq)
            assert stuck.state.seq < venue.end_seq
        finally:
            is_full.clear()
        venue.await_shared()
        venue.trade(2, 200)


def test_a_publisher_that_fails_is_restarted_while_the_recorder_continues(tmp_path: Path, aeron_dir: str, monkeypatch):
    monkeypatch.setattr("seriatim.marketdata.companion.RESTART_DELAY_S", 0.0)
    with live_venue(tmp_path, aeron_dir) as venue:
        first = venue.publisher
        (tmp_path / "public").rename(tmp_path / "moved")
        venue.trade(1, 100)
        wait_for(lambda: venue.publisher is not first)
        venue.trade(2, 100)


def test_the_publisher_keeps_its_own_replica_until_the_recorder_runs(tmp_path: Path, aeron_dir: str):
    make_journal(journal := tmp_path / "journal", 100)
    common = {"journal": journal, "aeron_dir": aeron_dir}
    with CompanionPublisher(PublisherConfig(log=tmp_path / "public", **common)) as companion, ExitStack() as stack:
        companion.enter_host(stack, recorder := Recorder(RecorderConfig(log=tmp_path / "log", **common)), bool)
        recorder.catch_up()
        with Receiver(aeron_dir=aeron_dir) as receiver:
            receiver.wait_until_current(TIMEOUT_S)
        make_journal(journal, 100)
        wait_for(lambda: companion.publisher.state.seq == journal_end(journal))


@pytest.mark.system
def test_the_recorder_command_also_publishes(tmp_path: Path, aeron_dir: str):
    make_journal(journal := tmp_path / "journal", 300)
    with caught_up(journal, tmp_path / "log", aeron_dir, f"--marketdata=--log '{tmp_path}/the feed'") as recorder:
        recorder.wait_for("shares the recorder's replica")
        with Receiver(aeron_dir=aeron_dir) as receiver:
            receiver.wait_until_current(TIMEOUT_S)
        assert recorder.stop()["seq"] == journal_end(journal)
    assert logged_packets(tmp_path / "the feed") == replayed_packets(journal)


@pytest.mark.parametrize(
    ("options", "problem"),
    [("--once", "whole process"), ("--chanel x", "--chanel"), ("--log 'x", "quotation"), ("--segment-mib 0", "range")],
)
def test_options_that_the_publisher_cannot_honour_are_rejected(tmp_path: Path, options: str, problem: str):
    completed = run_main("recorder", tmp_path / "journal", tmp_path / "log", f"--marketdata={options}")
    assert completed.returncode == 2
    assert "--marketdata" in completed.stderr
    assert problem in completed.stderr


def test_an_encrypted_subscriber_is_served_without_python(tmp_path: Path, aeron_dir: str):
    authority, authority_key = tls.generate_authority()
    files = {name: tmp_path / name for name in ("tls_certificate", "tls_key")}
    for path, text in zip(files.values(), tls.issue(authority_key), strict=True):
        path.touch(0o600)
        path.write_text(text)
    channel, key = f"aeron:udp?endpoint=127.0.0.1:{free_port()}", b"k" * 32
    config = ClientConfig(aeron_dir=aeron_dir, recorder=channel, key=key, tls_ca=authority.encode())
    with (
        live_venue(tmp_path, aeron_dir, serve=(channel,), key=key, require_tls=True, **files) as venue,
        subscribe("news", config=config) as news,
    ):
        venue.client.publish("news", b"stored")
        assert payloads(news, 1) == [b"stored"]
        wait_for(lambda: any(each.is_live for each in venue.recorder._link.service._replay._followers.values()))
        with venue.python_held():
            venue.client.publish("other", b"skipped")
            venue.client.publish("news", bytes(16_000))
            assert payloads(news, 1) == [bytes(16_000)]
