"""The logic version is part of the log: each epoch opens with one, and it never decreases."""

import json
import socket
from pathlib import Path
from typing import Any

import pytest

from seriatim.client import Client
from seriatim.engine import LOGIC_VERSION, EventKind
from seriatim.errors import NodeFailed, UnknownLogic
from seriatim.journal import Block, JournalReader, JournalWriter, Meta, verify
from seriatim.journal.format.block import HEADER_BYTES, block_bytes
from seriatim.journal.format.layout import scan
from seriatim.journal.storage.segment import Segment
from seriatim.schemas import SCHEMA, Command, Durability, OpenEpoch, RejectReason
from seriatim.schemas.dynamic import bundled_ir
from seriatim.tools.commands.journal.inspect import journal_info
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.drill.coverage import packed_blocks
from seriatim.venue.supervisor.node import UDP_INGRESS
from tests.bus.bus_help import flow, instrument, order, send_all, small_node
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


def probe_logic(journal: Path, aeron_dir: str, *options: str) -> tuple[dict[str, object], list[int]]:
    """Send an order whose result depends on the logic version.

    Return the node's final state, and the response's kind and reason.
    """
    with small_node(journal, aeron_dir, *options) as venue:
        with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            client.call(instrument())
            response = client.call(order(0))
        return venue.stop(), [int(response["kind"][0]), int(response["reason"][0])]


def test_a_newer_logic_version_applies_from_a_restart_and_history_keeps_the_old_one(journal: Path, aeron_dir: str):
    state, response = probe_logic(journal, aeron_dir, "--logic-version", "1")
    assert response == [EventKind.ACCEPTED, 0]
    assert state["logic_version"] == 1
    state, response = probe_logic(journal, aeron_dir)
    assert response == [EventKind.REJECTED, RejectReason.INVALID_CL_ORD_ID]
    assert state["logic_version"] == LOGIC_VERSION
    replayed_state = journal_state(journal)
    assert {name: replayed_state[name] for name in ("outcome_hash", "state_hash", "logic_version")} == {
        name: state[name] for name in ("outcome_hash", "state_hash", "logic_version")
    }


def test_startup_logs_a_logic_version_upgrade_once_with_its_consequences(journal: Path, aeron_dir: str):
    def logged_upgrades(*options: str) -> list[dict[str, Any]]:
        with small_node(journal, aeron_dir, *options) as venue:
            lines = [json.loads(line) for line in venue.log]
            venue.stop()
        return [line for line in lines if line["event"].startswith("logic version raised")]

    assert logged_upgrades("--logic-version", "1") == []
    assert logged_upgrades("--logic-version", "1") == []
    upgrade, *further_upgrades = logged_upgrades()
    assert (upgrade["from_version"], upgrade["to_version"], further_upgrades) == (1, LOGIC_VERSION, [])
    assert "older releases" in upgrade["event"]
    assert logged_upgrades() == []


def test_the_logic_version_never_decreases(journal: Path, aeron_dir: str):
    probe_logic(journal, aeron_dir)
    with pytest.raises(NodeFailed, match=f"{LOGIC_VERSION}.*back to version 1"):
        probe_logic(journal, aeron_dir, "--logic-version", "1")
    with pytest.raises(NodeFailed, match=f"{LOGIC_VERSION + 1} .*unknown.* 1 to {LOGIC_VERSION}"):
        probe_logic(journal, aeron_dir, "--logic-version", str(LOGIC_VERSION + 1))


def test_a_log_with_an_unknown_logic_version_is_refused(journal: Path, aeron_dir: str):
    """Append the epoch that a release with logic version 99 would write."""
    probe_logic(journal, aeron_dir)
    state = journal_state(journal)
    body = OpenEpoch(epoch=2, logic_version=99, durability=Durability.FSYNC, first_session=1, session_expiry=0).encode()
    header = Command(number=0, acked_through=0, session=0, session_epoch=0, crc=0, body_length=len(body))
    schema = {"schema_ir": bundled_ir(), "schema_version": SCHEMA.version}
    with JournalWriter(journal, randomness=bytes, segment_bytes=2 << 20, **schema) as writer:
        end = writer.position
        block = Block.build(
            end.index + 1,
            end.next_seq,
            [header.encode() + body],
            epoch=2,
            time_ns=end.time_ns + 1,
            previous_hash=end.hash,
        )
        writer.append(block.index, block.data)
    with pytest.raises(UnknownLogic, match=f"from seq {state['seq'] + 1} on"):
        journal_state(journal)
    with JournalReader(journal) as reader:
        assert sum(1 for _ in reader) == block.index
    with pytest.raises(NodeFailed, match=r"release .*newer"):
        probe_logic(journal, aeron_dir)


def raised_formats(journal: Path, aeron_dir: str, *options: str) -> list[tuple[int, int]]:
    """Make a node write large blocks, and return the (from, to) format upgrades that it logged."""
    with small_node(journal, aeron_dir, *options) as venue:
        lines = [json.loads(line) for line in venue.log if "journal format raised" in line]
        with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            client.call(instrument())
            send_all(client, flow(1, 2_000))
        venue.stop()
    return [(line["from_version"], line["to_version"]) for line in lines]


def test_startup_upgrades_the_format_and_logs_it_once_unless_the_logic_version_is_pinned(journal: Path, aeron_dir: str):
    pinned = ("--logic-version", str(LOGIC_VERSION))
    assert raised_formats(journal, aeron_dir, *pinned) == []
    assert (journal_info(journal).format_version, packed_blocks(journal)) == (1, 0)
    assert raised_formats(journal, aeron_dir) == [(1, 4)]
    assert packed_blocks(journal) > 0
    assert raised_formats(journal, aeron_dir) == raised_formats(journal, aeron_dir, *pinned) == []
    assert journal_info(journal).format_version == 4


def compression_formats(journal: Path) -> set[int]:
    """Return the format versions of the compressed blocks."""
    formats = set()
    for first_index in scan(journal).segments:
        with Segment(journal, first_index) as segment, segment.environment.reading() as transaction:
            packed = [value for _, value in transaction.cursor() if len(value) < block_bytes(value)]
        formats |= {2 if value[HEADER_BYTES] else 3 for value in packed}
    return formats


def test_a_node_pinned_to_format_2_compresses_in_that_format_and_the_next_node_upgrades(journal: Path, aeron_dir: str):
    pinned = ("--logic-version", str(LOGIC_VERSION))
    probe_logic(journal, aeron_dir, *pinned)
    with Meta(journal) as meta:
        meta.raise_format(2)
    assert (raised_formats(journal, aeron_dir, *pinned), compression_formats(journal)) == ([], {2})
    assert (raised_formats(journal, aeron_dir), compression_formats(journal)) == ([(2, 4)], {2, 3})
    assert verify(journal).is_intact


def test_a_new_journal_has_the_newest_format_and_logs_no_upgrade(journal: Path, aeron_dir: str):
    assert raised_formats(journal, aeron_dir) == []
    assert journal_info(journal).format_version == 4


def test_a_refused_start_leaves_the_format_unchanged(journal: Path, aeron_dir: str):
    probe_logic(journal, aeron_dir, "--logic-version", "1")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as bound_socket:
        bound_socket.bind(("127.0.0.1", 0))
        with pytest.raises(NodeFailed, match="in use"):
            probe_logic(journal, aeron_dir, "--ingress", UDP_INGRESS.format(port=bound_socket.getsockname()[1]))
    assert journal_info(journal).format_version == 1
