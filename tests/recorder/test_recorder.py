"""The recorder beside a live node: crashes, hashes, lag."""

import random
import time
from pathlib import Path

import numpy as np
import pytest

from seriatim.aeron import Aeron
from seriatim.client import Client
from seriatim.journal import JournalReader
from seriatim.recorder.event_log import EventLog
from seriatim.sequencer.node import COUNTER_TYPE_ID
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, counters, flow, instrument, replayed, send_all
from tests.recorder.recorder_help import WatchedRecorder, logged, recorder_counters, replayed_events
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


@pytest.mark.parametrize("kills", [pytest.param(2, marks=pytest.mark.smoke), 6])
def test_the_log_matches_the_journal_however_often_the_recorder_is_killed(tmp_path: Path, aeron_dir: str, kills: int):
    journal, log = tmp_path / "journal", tmp_path / "log"
    rng = random.Random(8)
    with (
        SupervisedNode(journal, aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as venue,
        Client(venue.client_config()) as client,
    ):
        client.call(instrument())
        with WatchedRecorder(journal, log, aeron_dir) as recorder:
            for iteration in range(kills):
                send_all(client, flow(iteration, 10_000, first_id=1 + 10_000 * iteration))
                recorder.wait_for("recorder started")
                time.sleep(rng.uniform(0, 0.2))  # picks a random moment; it does not wait for a condition
                recorder.kill()
                recorder.start()
            end = venue.stop()
            recorder.wait_for("caught up")  # possibly before the node's last block
            with EventLog(log) as events:
                wait_for(lambda: events.next_seq > end["seq"])
            result = recorder.stop()
    assert result["state_hash"] == end["state_hash"]
    assert np.array_equal(logged(log), replayed_events(journal))


@pytest.mark.parametrize("durability", ["fsync", "relaxed"])
def test_the_hashes_of_node_and_recorder_are_compared_under_load_and_across_restarts(
    tmp_path: Path, aeron_dir: str, durability: str
):
    journal = tmp_path / "journal"
    venue = SupervisedNode(journal, aeron_dir=aeron_dir, durability=durability, options=SMALL_SEGMENTS)
    with venue, WatchedRecorder(journal, tmp_path / "log", aeron_dir) as recorder:
        recorder.await_serving()
        for start in range(3):
            before = recorder_counters(aeron_dir)["recorder hashes agreed"]
            with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
                client.call(instrument())
                for iteration in range(5):
                    send_all(client, flow(iteration, 4_000, first_id=1 + 4_000 * iteration))
                wait_for(lambda before=before: recorder_counters(aeron_dir)["recorder hashes agreed"] >= before + 3)
            if start < 2:
                venue.kill()
                venue.start()
        assert recorder.process.poll() is None
        venue.stop()
        wait_for(
            lambda: recorder.process.poll() is not None or recorder_counters(aeron_dir)["recorder behind seq"] == 0
        )
        assert recorder.stop()["hashes_agreed"] >= 9


def test_a_diverged_live_engine_stops_the_recorder_with_an_error(recorded: Path, tmp_path: Path, aeron_dir: str):
    journal = recorded / "journal"
    with JournalReader(journal) as reader:
        cluster_id = reader.meta.cluster_id
    state = replayed(journal)
    with Aeron(aeron_dir, name="forged") as aeron:
        labels = ("checked seq", "checked hash", "checked sum", "persisted seq")
        seq, state_hash, checksum, persisted = (aeron.add_counter(COUNTER_TYPE_ID, name, cluster_id) for name in labels)
        persisted.value = state.seq
        with WatchedRecorder(journal, tmp_path / "log", aeron_dir) as recorder:
            # A torn read is not a mismatch, and neither is another journal's hash.
            seq.value, state_hash.value, checksum.value = state.seq - 1, 4711, 99
            recorder.wait_for("caught up")
            signed_hash = state.state_hash - 2**64 if state.state_hash >= 2**63 else state.state_hash
            seq.value, state_hash.value, checksum.value = state.seq, signed_hash, state.seq ^ signed_hash
            wait_for(lambda: recorder_counters(aeron_dir).get("recorder hashes agreed") == 1)
            state_hash.value, checksum.value, seq.value = 4711, 4711 ^ (state.seq - 7), state.seq - 7
            assert f"seq {state.seq - 7} the node's state hash is {4711:016x}" in recorder.failure()
    wait_for(lambda: "checked seq" not in counters(aeron_dir))  # the next test's recorder would also believe them


def test_lag_is_published_in_counters(recorded: Path, tmp_path: Path, aeron_dir: str):
    with WatchedRecorder(recorded / "journal", tmp_path / "log", aeron_dir) as recorder:
        recorder.wait_for("caught up")
        seq = replayed(recorded / "journal").seq
        wait_for(lambda: recorder_counters(aeron_dir).get("recorder seq") == seq)
        values = recorder_counters(aeron_dir)
        assert (values["recorder behind seq"], values["recorder behind ns"], values["followers"]) == (0, 0, 0)


def test_a_second_recorder_on_one_log_is_refused(recorded: Path, tmp_path: Path, aeron_dir: str):
    with WatchedRecorder(recorded / "journal", tmp_path / "log", aeron_dir) as first:
        first.wait_for("recorder started")
        with WatchedRecorder(recorded / "journal", tmp_path / "log", aeron_dir) as second:
            assert f"process {first.process.pid}" in second.failure()
