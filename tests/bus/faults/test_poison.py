"""Poison commands: the node stops and reports the seq, an operator skips it, and every replay agrees.

An environment variable injects the fault (sequencer/io/src/replica/fault_injection.rs), so everything that hits it runs
in a subprocess.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.errors import NodeFailed, OutcomeUnknown, OverrideRefused
from seriatim.journal import Meta
from seriatim.schemas import RejectReason
from seriatim.sequencer.recovery.overrides import seal
from seriatim.tools.commands.journal.inspect import journal_info
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, instrument, numbers_by_session, order, popen, stamped, suspended
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

POISON_ID = 4_711
FAULT_ENVIRONMENT = {"SERIATIM_PLANT_PANIC": str(POISON_ID)}
KEY = b"open sesame"


@pytest.fixture
def key_file(tmp_path: Path) -> Path:
    """The operator's key file."""
    path = tmp_path / "key"
    path.write_bytes(KEY)
    return path


@pytest.fixture
def venue(journal: Path, key_file: Path, aeron_dir: str) -> Iterator[SupervisedNode]:
    """A node with the injected fault."""
    options = (*SMALL_SEGMENTS, "--key-file", str(key_file))
    with SupervisedNode(journal, aeron_dir=aeron_dir, options=options, environment=FAULT_ENVIRONMENT) as venue:
        yield venue


def config(venue: SupervisedNode) -> ClientConfig:
    return venue.client_config(key=KEY, timeout_s=TIMEOUT_S)


def crash_on_poison(venue: SupervisedNode, client: Client) -> int:
    """Send the poison command between two valid orders, wait for the node to exit, and return the command's seq."""
    client.call(instrument())
    client.call(order(1))
    with suspended(venue):  # otherwise it may exit before the last order is sent
        poison_number = client.submit(order(POISON_ID))
        client.submit(order(2))
    assert popen(venue).wait(TIMEOUT_S) == 1
    venue.last_log_line()  # waits until the log has been read to its end
    failure = next(line for line in venue.log if "node failed" in line)
    [seq] = (command.seq for command in stamped(venue.journal) if command.number == poison_number)
    assert '"kind": "PoisonMessage"' in failure
    assert f"seq {seq} cannot be executed" in failure
    assert "a planted fault" in failure
    assert f"seriatim journal skip {seq}" in failure
    return seq


def journal_command(*arguments: object) -> subprocess.CompletedProcess[str]:
    """Run `seriatim journal …` with the injected fault."""
    command = [sys.executable, "-m", "seriatim", "journal", *map(str, arguments)]
    environment = {**os.environ, **FAULT_ENVIRONMENT}
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)


def put_skip(journal: Path, seq: int, override: bytes) -> None:
    with Meta(journal) as meta:
        meta.put_skip(seq, override)


def override_of(journal: Path, seq: int) -> bytes:
    with Meta(journal) as meta:
        return meta.skips()[seq]


@pytest.mark.parametrize("durability", [pytest.param("fsync", marks=pytest.mark.smoke), "relaxed"])
def test_a_poison_command_stops_the_node_and_can_be_skipped(
    journal: Path, key_file: Path, aeron_dir: str, durability: str
):
    options = (*SMALL_SEGMENTS, "--key-file", str(key_file))
    venue = SupervisedNode(
        journal, durability=durability, aeron_dir=aeron_dir, options=options, environment=FAULT_ENVIRONMENT
    )
    with venue, Client(config(venue)) as client:
        seq = crash_on_poison(venue, client)
        with pytest.raises(NodeFailed, match=f"seq {seq} cannot be executed"):
            venue.start()
        assert f"seq {seq} cannot be executed" in journal_command("state", journal).stderr
        result = journal_command("skip", seq, journal, "--key-file", key_file)
        assert result.returncode == 0, result.stderr
        venue.start()
        client.wait_all()
        response = client.call(order(POISON_ID + 1))
        assert response["kind"].tolist() == [EventKind.ACCEPTED]
        state = venue.stop()

    assert numbers_by_session(stamped(journal)) == {client.session: [1, 2, 3, 4, 5]}
    assert journal_info(journal).skipped == (seq,)
    assert f"seq {seq}" in journal_command("info", journal).stdout
    replayed_state = journal_state(journal, key=KEY)
    assert (replayed_state["outcome_hash"], replayed_state["state_hash"]) == (
        state["outcome_hash"],
        state["state_hash"],
    )
    assert replayed_state["live_orders"] == 3


def test_a_skipped_command_is_rejected_with_reason_skipped(venue: SupervisedNode, journal: Path, key_file: Path):
    with Client(config(venue)) as client:
        seq = crash_on_poison(venue, client)
        assert journal_command("skip", seq, journal, "--key-file", key_file).returncode == 0
        venue.start()
        events = client.wait_all()
        poison = events[events["number"] == 3]
        assert poison["reason"].tolist() == [RejectReason.SKIPPED]
        assert poison["seq"].tolist() == [seq]
        assert client.answered == 4


def test_only_the_command_that_fails_can_be_skipped(venue: SupervisedNode, journal: Path, key_file: Path):
    with suppress(OutcomeUnknown), Client(replace(config(venue), reconnect_s=0.0)) as client:
        running = journal_command("skip", 1, journal, "--key-file", key_file)
        assert running.stderr.rstrip().endswith("stop it first")
        seq = crash_on_poison(venue, client)
    for wrong_seq in (1, seq - 1, seq + 1, seq + 1_000):
        result = journal_command("skip", wrong_seq, journal, "--key-file", key_file)
        assert result.returncode == 1
        assert re.search(rf"seq {seq} .*not {wrong_seq}\b", result.stderr)
    assert journal_command("skip", seq, journal, "--key-file", key_file).returncode == 0
    second_skip = journal_command("skip", seq, journal, "--key-file", key_file)
    assert "nothing to skip" in second_skip.stderr
    assert journal_info(journal).skipped == (seq,)


def test_a_skip_is_signed_again_after_a_key_change(venue: SupervisedNode, journal: Path, key_file: Path):
    with suppress(OutcomeUnknown), Client(replace(config(venue), reconnect_s=0.0)) as client:
        seq = crash_on_poison(venue, client)
    skip = "skip", seq, journal, "--key-file", key_file
    assert journal_command(*skip).returncode == 0
    old_key_file = key_file.rename(key_file.with_name("old-key"))
    key_file.write_bytes(b"new")
    assert "--old-key-file" in journal_command(*skip).stderr
    assert "with the old key" in journal_command(*skip, "--old-key-file", key_file).stderr
    assert journal_command(*skip, "--old-key-file", old_key_file).returncode == 0
    venue.start()


def test_a_forged_or_misplaced_override_is_refused(venue: SupervisedNode, journal: Path, key_file: Path):
    with suppress(OutcomeUnknown), Client(replace(config(venue), reconnect_s=0.0)) as client:
        seq = crash_on_poison(venue, client)
    assert journal_command("skip", seq, journal, "--key-file", key_file).returncode == 0
    valid_override = override_of(journal, seq)
    assert journal_state(journal, key=KEY)["seq"] >= seq  # the node may have died before it stored the next order

    with pytest.raises(OverrideRefused, match="journal with this key"):
        journal_state(journal, key=b"another key")
    for forged in (
        valid_override[:-1] + bytes([valid_override[-1] ^ 1]),
        bytes([valid_override[0] ^ 1]) + valid_override[1:],
    ):
        put_skip(journal, seq, forged)
        with pytest.raises(OverrideRefused, match=f"seq {seq} .*not made for"):
            journal_state(journal, key=KEY)
        with pytest.raises(NodeFailed, match="not made for"):
            venue.start()
    put_skip(journal, seq, b"skip it")
    with pytest.raises(OverrideRefused, match="7 bytes"):
        journal_state(journal, key=KEY)
    put_skip(journal, seq, valid_override)
    put_skip(journal, seq - 1, valid_override)  # an override for one command, moved to another
    with pytest.raises(OverrideRefused, match=f"seq {seq - 1} "):
        journal_state(journal, key=KEY)


def test_an_override_that_does_not_match_its_command_is_refused(venue: SupervisedNode, journal: Path):
    """The override is authenticated with the right key, but the log has no such command at that seq."""

    def sealed(seq: int, crc: int) -> bytes:
        with Meta(journal) as meta:
            return seal(KEY, meta.cluster_id, seq, crc)

    with Client(config(venue)) as client:
        client.call(instrument())
        order_seq = int(client.call(order(1))["seq"][0])
    last_seq = venue.stop()["seq"]
    put_skip(journal, last_seq + 5, sealed(last_seq + 5, 1))
    with pytest.raises(OverrideRefused, match=f"ahead.* seq {last_seq}"):
        journal_state(journal, key=KEY)
    put_skip(journal, order_seq, sealed(order_seq, 1))
    with pytest.raises(OverrideRefused, match=f"seq {order_seq} .*override"):
        journal_state(journal, key=KEY)
