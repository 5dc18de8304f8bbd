"""Readers that are already running when a skip reaches their journal.

The skipped command is harmless, so a reader that misses the skip executes it and diverges instead of crashing.
"""

import shutil
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing, contextmanager
from functools import partial

import pytest

from seriatim._common.log import Log
from seriatim.cluster.peer_service.source import Source
from seriatim.dataset.source import JournalRange
from seriatim.errors import OverrideRefused
from seriatim.journal import JournalReader, Meta
from seriatim.journal.format.layout import segment_path
from seriatim.marketdata import Publisher
from seriatim.marketdata.journal_books import JournalBooks
from seriatim.marketdata.state_transfer import StateTransfer
from seriatim.recorder.follow.sources import ReplicaSource
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from tests.cluster.member_journals import BLOCKS, KEY, Members
from tests.cluster.member_publishers import config, publish, store_truncated
from tests.cluster.skips import Step, advance, do_work, put_skip, running_recorder, skip_of, state_with_skip

pytestmark = pytest.mark.usefixtures("name_publishers")

Reader = Callable[[Members], AbstractContextManager[Step]]


@contextmanager
def running_publisher(members: Members) -> Iterator[Step]:
    with Publisher(config(members, 1)) as builder:
        yield partial(do_work, builder)


@contextmanager
def follower(members: Members) -> Iterator[Step]:
    with closing(ReplicaSource(members.own, 1, key=KEY)) as source:
        yield lambda: (source.poll(), source._replica.state)[1]


@contextmanager
def books(members: Members) -> Iterator[Step]:
    with JournalBooks(members.own, key=KEY) as source:
        yield lambda: (source.poll(), source._market.state)[1]


@contextmanager
def plain_replay(members: Members) -> Iterator[Step]:
    """A reader that replays the way `journal state`, `journal snapshot` and archive snapshots do."""
    with JournalReader(members.own) as reader, restore_replica(reader, KEY, Log("test")) as replica:
        yield lambda: (replay(remaining_blocks(reader), replica), replica.state)[1]


READERS = running_publisher, running_recorder, follower, books, plain_replay


@pytest.mark.system
@pytest.mark.parametrize("reader", READERS)
def test_a_reader_of_an_empty_journal_applies_the_skip_that_a_catch_up_copies(members: Members, reader: Reader):
    members.store(2, BLOCKS)
    put_skip(members, 2)
    members.serve(2)
    members.wait_served(2)
    with reader(members) as step:
        assert step().index == 0
        members.catch_up()
        assert advance(step) == state_with_skip(members)


@pytest.mark.system
@pytest.mark.parametrize("reader", READERS)
def test_a_lagging_reader_applies_a_skip_that_is_stored_after_its_block(members: Members, reader: Reader):
    members.store(1, 10)
    members.truncate(1, 1, 10)  # only takes a snapshot
    publish(config(members, 1))
    with reader(members) as step:
        advance(step, 10)
        members.store(1, BLOCKS, 10)
        put_skip(members, 1)
        assert advance(step) == state_with_skip(members)


@pytest.mark.system
@pytest.mark.parametrize("reader", READERS)
def test_a_reader_that_has_executed_a_command_stops_at_its_skip_and_applies_it_after_a_restart(
    members: Members, reader: Reader
):
    members.store(1, 20)
    with reader(members) as step:
        advance(step, 20)
        put_skip(members, 1)
        members.store(1, BLOCKS, 20)
        with pytest.raises(OverrideRefused, match="had executed"):
            advance(step)
    with reader(members) as step:
        assert advance(step) == state_with_skip(members)


@pytest.mark.system
@pytest.mark.parametrize("reader", READERS)
def test_a_running_reader_refuses_a_skip_with_another_key(members: Members, reader: Reader):
    with reader(members) as step:
        put_skip(members, 1, b"another")
        members.store(1, BLOCKS)
        with pytest.raises(OverrideRefused, match="with this key"):
            advance(step)


@pytest.mark.system
@pytest.mark.parametrize("reader", READERS)
def test_a_running_reader_continues_when_its_skip_is_signed_again_with_a_new_key(members: Members, reader: Reader):
    members.store(1, 20)
    put_skip(members, 1)
    with reader(members) as step:
        advance(step, 20)
        put_skip(members, 1, b"new")
        members.store(1, BLOCKS, 20)
        assert advance(step) == state_with_skip(members)


@pytest.mark.system
@pytest.mark.parametrize("reader", [follower, books])
def test_a_reader_applies_the_skips_of_a_journal_that_replaces_its_own(members: Members, reader: Reader):
    members.store(1, 10)
    members.store(2, BLOCKS)
    put_skip(members, 2)
    with reader(members) as step:
        advance(step, 10)
        shutil.rmtree(members.own)
        members.journal(2).rename(members.own)
        assert advance(step) == state_with_skip(members)


def test_a_skip_from_before_a_readers_snapshot_does_not_stop_it(members: Members):
    store_truncated(members, 1)
    with plain_replay(members) as step:
        put_skip(members, 1)
        advance(step)


def test_a_dataset_applies_a_skip_that_is_stored_after_it_was_opened(members: Members):
    members.store(1, BLOCKS)
    source = JournalRange(members.own, key=KEY)
    put_skip(members, 1)
    with source.replica_at(source.last_seq) as replica:
        assert replica.state.state_hash == state_with_skip(members).state_hash


def test_a_publisher_applies_a_skip_that_is_stored_while_it_waits_for_another_member(members: Members):
    store_truncated(members, 1)
    members.store(2, BLOCKS)
    members.serve(2)
    with JournalReader(members.own) as reader:
        transfer = StateTransfer(members.file, reader, KEY, lambda: False)
        put_skip(members, 1)
        market = transfer.run()
        assert market is not None
        with market:
            assert market.state == state_with_skip(members, 20)


@pytest.mark.system
@pytest.mark.parametrize(("snapshot_index", "step"), [(0, "install.adopt"), (25, "segment_repair.start_journal_at")])
def test_a_repair_stores_a_skip_before_its_block_or_a_later_snapshot_is_in_use(
    members: Members, monkeypatch: pytest.MonkeyPatch, snapshot_index: int, step: str
):
    read_blocks = Source.blocks

    def blocks_that_have_just_arrived(source: Source, first_index: int, **options: bool) -> list[bytes]:
        put_skip(members, 2)
        return read_blocks(source, first_index, **options)

    def crash(*_: object) -> None:
        raise KeyboardInterrupt

    for member in (1, 2):
        members.store(member, BLOCKS)
    segment_path(members.own, 11).unlink()
    if snapshot_index:
        members.truncate(2, 21, snapshot_index)
    members.serve(2)
    monkeypatch.setattr(Source, "blocks", blocks_that_have_just_arrived)
    monkeypatch.setattr(f"seriatim.cluster.catch_up.{step}", crash)
    with pytest.raises(KeyboardInterrupt):
        members.repair()
    with Meta(members.own) as meta:
        assert list(meta.skips()) == [skip_of(members).seq]
