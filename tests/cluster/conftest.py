"""Fixtures for clusters of real processes."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim._common.log import Log
from seriatim.client import Client
from seriatim.cluster.admin.addresses import publisher_settings
from seriatim.cluster.catch_up import sources
from seriatim.config import ClientConfig, NodeConfig
from seriatim.journal import JournalReader
from seriatim.sequencer.node import Node
from seriatim.venue.supervisor.cluster import SupervisedCluster
from tests.bus.bus_help import NO_IDLE_TICKS_NS, flow, instrument, send_all
from tests.cluster.cluster_help import STABLE_TIMEOUT_MS, new_cluster
from tests.cluster.member_journals import BLOCKS, SEGMENT_BYTES, Members
from tests.waiting import TIMEOUT_S


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[SupervisedCluster]:
    """Three running members, one of which is the leader."""
    with new_cluster(tmp_path) as running:
        yield running


@pytest.fixture
def stable_cluster(tmp_path: Path) -> Iterator[SupervisedCluster]:
    """Like `cluster`, with a long election timeout so that the leader does not change."""
    with new_cluster(tmp_path, election_timeout_ms=STABLE_TIMEOUT_MS) as running:
        yield running


@pytest.fixture(scope="module")
def log(tmp_path_factory: pytest.TempPathFactory) -> list[bytes]:
    """The first blocks of a real node's journal, without ticks, which a test could mistake for clients' commands."""
    folder = tmp_path_factory.mktemp("log")
    config = NodeConfig(
        journal=folder / "journal",
        aeron_dir=str(folder / "aeron"),
        segment_bytes=SEGMENT_BYTES,
        tick_interval_ns=NO_IDLE_TICKS_NS,
    )
    with Node(config), Client(ClientConfig(aeron_dir=config.aeron_dir)) as client:
        client.call(instrument())
        for batch in range(BLOCKS):
            send_all(client, flow(batch, 200, first_id=1 + 200 * batch))
    with JournalReader(config.journal) as reader:
        return [bytes(block.data) for block in reader][:BLOCKS]


@pytest.fixture
def members(tmp_path: Path, log: list[bytes], monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    monkeypatch.setattr(sources, "SNAPSHOT_DELAY_S", 0.0)  # most tests leave a member down
    monkeypatch.setattr(sources, "STALL_S", TIMEOUT_S)  # do not switch sources on a slow machine
    monkeypatch.setattr(sources, "REJOIN_S", TIMEOUT_S)
    with ExitStack() as stack:
        yield Members(tmp_path, log, stack)


@pytest.fixture
def events(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The lines that this process logs."""
    lines: list[str] = []
    monkeypatch.setattr(Log, "handler", staticmethod(lambda *record: lines.append(f"{record[2]} {record[3]}")))
    return lines


@pytest.fixture
def name_publishers(members: Members) -> None:
    """Add publisher channels to the cluster file. The tests never open them."""
    text = members.file.read_text()
    for member in (1, 2, 3):
        keys = "".join(f'{key} = "{value}"\n' for key, value in publisher_settings("127.0.0.1", 2 * member).items())
        text = text.replace(f"[member.{member}]\n", f"[member.{member}]\n{keys}")
    members.file.write_text(text)
