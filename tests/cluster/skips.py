"""Skips a command in the journals of `Members`, and follows what a recorder makes of it."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from seriatim.config import RecorderConfig
from seriatim.journal import Block, Meta
from seriatim.journal.format.block import crc32c
from seriatim.recorder import Recorder
from seriatim.recorder.builder.log_builder import LogBuilder
from seriatim.sequencer.recovery.overrides import seal
from seriatim.sequencer.recovery.replay import replay
from seriatim.sequencer.replica import Replica, Skip, State
from tests.cluster.member_journals import BLOCKS, KEY, Members
from tests.waiting import wait_for

Step = Callable[[], State]
"""Advances a reader, and returns its state."""


def skip_of(members: Members) -> Skip:
    """The skip of a client's command in the second segment."""
    frame = next(frame for block in members.log[14:20] for frame in Block(block).frames())
    return Skip(frame.seq, crc32c(0, bytes(frame.body)))


def put_skip(members: Members, member: int, key: bytes = KEY) -> None:
    skip = skip_of(members)
    with Meta(members.journal(member)) as meta:
        meta.put_skip(skip.seq, seal(key, meta.cluster_id, skip.seq, skip.crc))


def state_with_skip(members: Members, index: int = BLOCKS) -> State:
    with Replica([skip_of(members)]) as skipping, Replica() as plain:
        for replica in (skipping, plain):
            replay(map(memoryview, members.log[:index]), replica)
        assert skipping.state != plain.state
        return skipping.state


def advance(step: Step, index: int = BLOCKS) -> State:
    return wait_for(lambda: state if (state := step()).index == index else None)


def do_work(builder: LogBuilder) -> State:
    builder.do_work()
    return builder.state


@contextmanager
def running_recorder(members: Members) -> Iterator[Step]:
    folder = members.own.parent
    settings = {"aeron_dir": str(folder / "no-driver"), "key": KEY, "segment_bytes": 1 << 20}
    with Recorder(RecorderConfig(journal=members.own, log=folder / "events", **settings)) as builder:
        yield partial(do_work, builder)
