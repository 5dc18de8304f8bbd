"""A recorder without a key serves anyone who reaches the driver, unless the venue has users."""

import os
from pathlib import Path

import pytest

import seriatim
from seriatim.config import IPC
from seriatim.engine import LOGIC_VERSION
from seriatim.errors import FollowRefused
from seriatim.journal import Block, JournalWriter
from seriatim.journal.format.block import crc32c
from seriatim.schemas import SCHEMA, Command, Durability, Message, OpenEpoch, OpenSession, Roles
from seriatim.schemas.dynamic import bundled_ir
from tests.recorder.recorder_help import WatchedRecorder, take_until
from tests.waiting import wait_for

pytestmark = pytest.mark.system


def append(writer: JournalWriter, message: Message) -> None:
    """Append a block with one command as issued by the node itself."""
    end, body = writer.position, message.encode()
    fields = {"number": 0, "acked_through": 0, "session": 0, "session_epoch": 0}
    command = Command(**fields, crc=crc32c(0, body), body_length=len(body)).encode() + body
    writer.append(end.index + 1, Block.build(end.index + 1, end.next_seq, [command], previous_hash=end.hash).data)


def test_without_a_key_a_venue_with_users_is_not_served(tmp_path: Path, aeron_dir: str):
    settings = {"randomness": os.urandom, "schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    opening = {"logic_version": LOGIC_VERSION, "durability": Durability.FSYNC, "first_session": 1, "session_expiry": 0}
    with JournalWriter(tmp_path / "journal", segment_bytes=1 << 20, spares=0, **settings) as writer:
        append(writer, OpenEpoch(epoch=1, **opening))
        append(writer, OpenSession(session=1, session_epoch=1, instance=1, roles=Roles.TRADE))  # the operator's
        with WatchedRecorder(tmp_path / "journal", tmp_path / "log", aeron_dir) as recorder:
            recorder.await_serving()
            with seriatim.follow(channel=IPC, aeron_dir=aeron_dir) as follow:
                assert take_until(follow, 2)["seq"].tolist() == [1, 2]
                append(writer, OpenSession(session=2, session_epoch=1, instance=1, user="desk", roles=Roles.TRADE))
                with pytest.raises(FollowRefused, match="without a key"):
                    wait_for(follow.poll)
            with pytest.raises(FollowRefused):
                seriatim.follow(channel=IPC, aeron_dir=aeron_dir)
            recorder.wait_for("followers are not served")
            assert recorder.stop()["seq"] == 3  # it keeps recording
