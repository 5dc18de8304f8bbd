"""Members' journals that hold parts of one log, and their peer services, without the members' processes."""

import threading
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.catch_up import catch_up, repair
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.status import cluster_status
from seriatim.config import NodeConfig
from seriatim.journal import Block, JournalReader, Meta
from seriatim.journal.format.layout import NEWEST_FORMAT, segment_path, snapshot_path
from seriatim.journal.format.packing import stored_value
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.journal.storage.preallocation import discard
from seriatim.sequencer.node.conductor import open_writer
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.sequencer.replica import Replica
from tests.cluster.cluster_help import wait_queried
from tests.waiting import TIMEOUT_S

KEY = b"operator"
SEGMENT_BYTES = 2 << 20
BLOCKS = 40
"""Length of the log. Each segment that `Members.store` writes holds ten blocks."""


class Members:
    """Three journals that hold parts of one log, and their peer services. Member 1 is the one that copies."""

    def __init__(self, folder: Path, log: list[bytes], stack: ExitStack) -> None:
        self.file = init_cluster(folder, segment_bytes=SEGMENT_BYTES, wal_bytes=MEMBER_WAL_BYTES_MIN)
        self.cluster = load_cluster(self.file)
        self.log = log
        self.own = self.journal(1)
        self.stop = threading.Event()
        self._stack = stack

    def journal(self, member: int) -> Path:
        return self.cluster.member(member).journal

    def config(self, member: int) -> NodeConfig:
        return NodeConfig(journal=self.journal(member), key=KEY, segment_bytes=SEGMENT_BYTES)

    def store(self, member: int, last_index: int, after: int = 0) -> None:
        for start in range(after, last_index, 10):
            with open_writer(self.config(member)) as writer:
                blocks = self.log[start : min(start + 10, last_index)]
                writer.append_stored([bytes(stored_value(Block(block), NEWEST_FORMAT)) for block in blocks])

    def truncate(self, member: int, first_index: int, *snapshots: int) -> None:
        journal = self.journal(member)
        for index in snapshots:
            with Replica() as replica:
                replay(map(memoryview, self.log[:index]), replica)
                snapshot_path(journal, index).write_bytes(replica.save(self.cluster.cluster_id))
        with Meta(journal) as meta:
            meta.set_first_segment(first_index)
        for first in range(1, first_index, 10):
            discard(segment_path(journal, first))

    def serve(self, member: int, role: str = "follower", **status: Any) -> PeerService:
        service = self._stack.enter_context(PeerService(self.cluster, member))
        numbers = {"term": 2, "commit": 9, "seq": 90, "healthy": True, "peers": [], "logic_version": 7}
        numbers |= {"voters": [1, 2, 3], "learners": [], "last_id": 3, "membership_version": [0, 0]}
        service.set_status({"id": member, "role": role, "state": "running", **numbers, **status})
        return service

    def wait_served(self, last: int = 3) -> None:
        """Wait until the members from 2 to `last` respond."""
        wait_queried(
            lambda: all(member["responds"] for member in cluster_status(self.cluster, TIMEOUT_S)["members"][1:last])
        )

    def catch_up(self) -> None:
        catch_up(lambda: self.cluster, 1, self.config(1), BLOCKS, self.stop)

    def repair(self) -> None:
        repair(lambda: self.cluster, 1, self.config(1), self.stop)

    def assert_recovers(self, first_index: int = 1) -> None:
        """Check that member 1's journal opens, holds the log from `first_index` on, and replays to the right state."""
        open_writer(replace(self.config(1), journal=self.own)).close()
        with JournalReader(self.own) as reader, Replica() as expected:
            assert [bytes(block.data) for block in reader] == self.log[first_index - 1 :]
            replay(map(memoryview, self.log), expected)
            with restore_replica(reader, KEY, Log("test")) as replica:
                replay(remaining_blocks(reader), replica)
                assert replica.state == expected.state

    def set_aside(self) -> list[int]:
        return sorted(int(path.name.split(".")[0]) for path in self.own.glob("set-aside/*"))


def corrupt(members: Members, member: int, index: int) -> bytes:
    """Flip a bit of a stored block, and return the damaged file's bytes."""
    path = segment_path(members.journal(member), index - (index - 1) % 10)
    data = bytearray(path.read_bytes())
    data[data.index(members.log[index - 1][:88]) + 100] ^= 1
    with path.open("r+b") as file:
        file.write(data)
    return bytes(data)
