"""Recorders and publishers whose log is ahead of the member's journal, as after a power cut."""

import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from seriatim.config import RecorderConfig
from seriatim.errors import RecorderFailed
from seriatim.journal import JournalWriter
from seriatim.journal.member import read_stored
from seriatim.marketdata import Publisher, PublisherConfig
from seriatim.recorder import Recorder
from seriatim.recorder.follow import follow
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir
from tests.bus.bus_help import flow, instrument, order, send_all
from tests.cluster.cluster_help import cluster_client, followers, new_cluster, wait_executed
from tests.waiting import wait_for

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def journals(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, Path]]:
    """A follower's journal before and after some trading and a change of leader, which adds an empty block."""
    folder = tmp_path_factory.mktemp("recorders")
    with new_cluster(folder) as cluster:
        member = followers(cluster)[0]
        with cluster_client(cluster) as client:
            wait_executed(member, int(client.call(instrument())["seq"][0]))
        member.stop()
        shutil.copytree(member.journal, folder / "earlier")
        member.start()
        with cluster_client(cluster) as client:
            send_all(client, flow(1, 2_000))
        cluster.leader().stop()
        with cluster_client(cluster) as client:
            seq = int(client.call(order(1))["seq"][0])
        cluster.start()
        wait_executed(member, seq)
        cluster.stop()
        yield folder / "earlier", member.journal


@pytest.mark.parametrize("kind", [Recorder, Publisher])
def test_a_log_that_is_ahead_of_the_journal_waits_for_it_and_keeps_its_records(
    journals: tuple[Path, Path], kind: type[Recorder | Publisher], tmp_path: Path
):
    earlier, later = journals
    behind, log = Path(shutil.copytree(earlier, tmp_path / "behind")), tmp_path / "log"

    def service(journal: Path, stopped: Callable[[], bool] | None = None) -> Recorder | Publisher:
        settings = {"journal": journal, "log": log, "aeron_dir": str(tmp_path / "no-driver"), "segment_bytes": 1 << 20}
        config = RecorderConfig(**settings) if kind is Recorder else PublisherConfig(**settings)
        return kind(config, stopped=stopped)

    with service(later) as builder:
        builder.catch_up()
        state = builder.state
    assert state.seq > 2_000

    with pytest.raises(RecorderFailed, match="ahead of"), service(behind, lambda: True):
        pass

    with JournalWriter(behind, randomness=os.urandom, schema_ir=bundled_ir(), schema_version=SCHEMA.version) as writer:

        def copy_a_block() -> bool:
            writer.append_stored(read_stored(later, writer.position.index + 1, 1))
            return False

        with service(behind, copy_a_block) as builder:
            assert (builder.state.seq, builder.state.state_hash) == (state.seq, state.state_hash)
            assert builder.recorded == 0
    assert not list(log.glob("set-aside*"))


def test_a_change_of_leader_is_not_mistaken_for_a_rewind(journals: tuple[Path, Path], tmp_path: Path):
    journal, log = journals[1], tmp_path / "log"
    settings = RecorderConfig(journal=journal, log=log, aeron_dir=str(tmp_path / "no-driver"), segment_bytes=1 << 20)
    with Recorder(settings) as recorder:
        recorder.catch_up()
    with follow(journal=journal) as commands:
        epochs = [epoch for batch in iter(commands.poll, None) for epoch in batch.rows["epoch"].tolist()]
    # Not the last epoch, which has no events if it began while the cluster was stopping.
    next_seq = next(seq for seq, epoch in enumerate(epochs, 1) if epoch > epochs[2_000])
    with follow(next_seq, "events", log=log, epoch=epochs[next_seq - 2]) as events:
        assert wait_for(events.poll).rows["seq"][0] >= next_seq
