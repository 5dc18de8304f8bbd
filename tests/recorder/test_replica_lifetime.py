"""A replica and its results never expose freed memory."""

from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.errors import SeriatimError
from seriatim.journal import JournalReader
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.replica import Replica
from tests.bus.bus_help import instrument
from tests.recorder.recorder_help import replayed_events, running


def test_a_closed_replica_raises():
    with Replica() as replica:
        assert replica.state.seq == 0
    replica.close()
    with pytest.raises(SeriatimError, match="this replica is closed"):
        _ = replica.state


def test_recorded_events_outlive_later_calls_and_their_replica(tmp_path: Path, aeron_dir: str):
    with running(tmp_path, aeron_dir, is_recorded=False), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        for number in (1, 2, 3):
            client.call(instrument(number, f"TREE{number}"))
    with RecordingReplica() as replica, JournalReader(tmp_path / "journal") as reader:
        views = [replica.record(block.data).events.rows for block in reader]
    del replica
    events = np.concatenate(views)
    assert events["instrument"].tolist() == [1, 2, 3]
    assert events.tolist() == replayed_events(tmp_path / "journal").tolist()
