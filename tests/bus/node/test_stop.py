"""Stopping an in-process node never uses or exposes freed memory."""

import threading
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from seriatim.errors import NodeFailed
from seriatim.journal import JournalFailed, JournalWriter
from seriatim.sequencer.node import Node
from tests.bus.bus_help import small_config
from tests.waiting import TIMEOUT_S

THREADS = 4


def test_exactly_one_of_several_concurrent_stops_succeeds(journal: Path, aeron_dir: str):
    node, start = Node(small_config(journal, aeron_dir)), threading.Barrier(THREADS)
    node.start()

    def stop(_: int) -> str:
        start.wait(TIMEOUT_S)
        try:
            node.stop()
        except NodeFailed as error:
            return str(error)
        return "stopped"

    with ThreadPoolExecutor(THREADS) as pool:
        results = sorted(pool.map(stop, range(THREADS)))
    assert results == ["stopped"] + ["this node is not running; start it first"] * (THREADS - 1)


def test_the_failure_of_a_stopped_node_holds_no_view_of_its_blocks(
    journal: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    """Debuggers and error reporters read a traceback's local variables, which must not refer to freed blocks."""

    def fail(*_: object) -> None:
        raise JournalFailed("the disk has failed")

    monkeypatch.setattr(JournalWriter, "_create_wal", lambda _: None)  # so that Python stores the blocks
    monkeypatch.setattr(JournalWriter, "_store", fail)
    with pytest.raises(JournalFailed) as raised, Node(small_config(journal, aeron_dir)) as node:
        assert node.wait(TIMEOUT_S)
    frames = [frame for frame, _ in traceback.walk_tb(raised.tb)]
    assert "_commit_blocks" in [frame.f_code.co_name for frame in frames]
    assert not [name for frame in frames for name, value in frame.f_locals.items() if isinstance(value, memoryview)]
