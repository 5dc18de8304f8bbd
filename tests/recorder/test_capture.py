"""Snapshots, checkpoints and large queries are encoded in a forked child, while the follower continues."""

import os
import pickle
import resource
import signal
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pytest

from seriatim import Client, ClientConfig, EventLog, RecorderConfig, administer_many
from seriatim._common.limits import SNAPSHOT_EVERY
from seriatim._common.log import Log
from seriatim._core.follower import Capture
from seriatim.client import Link
from seriatim.engine import CustomerAction, NewOrder, SetCustomerStatus, Side
from seriatim.journal import JournalReader
from seriatim.journal.format.layout import scan, snapshot_path
from seriatim.marketdata import MarketReplica, PublisherConfig, Receiver
from seriatim.marketdata.settings import feed_of
from seriatim.recorder.builder import snapshot_schedule
from seriatim.recorder.builder.snapshot_schedule import SnapshotSchedule
from seriatim.recorder.event_log.checkpoints import session_checkpoint
from seriatim.recorder.event_log.segment_file import record_header
from seriatim.recorder.ledger import LedgerReplica
from seriatim.sequencer.replica import Replica
from seriatim.tools.synthetic import limit_orders
from tests.bus.bus_help import instrument, send_all
from tests.recorder.live_venue import live_venue
from tests.recorder.recorder_help import caught_up
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for

ORDERS = 52_000
"""Enough for a read of a session or a book to fork."""


@pytest.fixture(autouse=True)
def _allow_forks() -> None:
    Capture.allow_forks()


def rest(client: Client, count: int) -> None:
    orders = limit_orders(count)
    orders["instrument"], orders["side"], orders["quantity"] = 1, Side.BUY, 5
    orders["price"] = 100 - np.arange(count) % 50
    send_all(client, orders)


def children(pid: int) -> set[int]:
    return {int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()}


def test_large_reads_run_in_a_child_and_equal_those_of_a_replay(tmp_path: Path, aeron_dir: str):
    config = ClientConfig(aeron_dir=aeron_dir, recorder="aeron:ipc", timeout_s=TIMEOUT_S)
    with live_venue(tmp_path, aeron_dir, snapshot_every=0) as venue, Client(config, name="maker") as maker:
        rest(maker, ORDERS)
        venue.client.call(instrument())  # it leaves a record open
        venue.await_shared()
        replica, market, cluster_id = venue.recorder._replica, venue.publisher._market, bytes(16)
        expected = [replica.save(cluster_id), market.save(cluster_id)]
        agent, attachments = venue.recorder._follower.agent, [replica._attachment, market._attachment]
        capture = Capture.snapshots(agent, replica.release(), cluster_id, attachments)
        venue.client.call(NewOrder(1, 1, Side.SELL, quantity=7, price=100))  # the child waits on its full pipe
        with Receiver(aeron_dir=aeron_dir) as receiver:
            venue.await_books(receiver)
        assert capture.take(0, 2) == expected
        with EventLog(tmp_path / "log") as log:
            wait_for(lambda: log.next_seq > venue.end_seq)
            stored = session_checkpoint(log, maker.session, 2 * ORDERS)
        orders = maker.orders()[0]
        assert len(orders) == ORDERS - 1
        assert orders[orders["average_price"] != 0][["filled", "average_price"]].tolist() == [(2, 100.0)]
    for folder in tmp_path / "log", tmp_path / "public":  # a restore can cut them only between two records
        assert record_header(folder, 1, capture.state.seq).next_seq == capture.state.seq + 1
    assert stored.last_event > 20_000, "a checkpoint that is too large for the follower's thread"
    with JournalReader(tmp_path / "journal") as reader, LedgerReplica() as replayed:
        while replayed.last_event(maker.session) < stored.last_event:
            replayed.apply(reader.step().data)
        assert replayed.ledger.checkpoint(maker.session) == stored.data


def forked(read: Callable[[], object]) -> tuple[object, bool]:
    """The result of a read, and whether a child has ended meanwhile."""
    faults = resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt
    return read(), resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt > faults


@pytest.mark.system
def test_each_large_table_is_read_in_a_child_only_beside_a_follower(tmp_path: Path, aeron_dir: str):
    config = ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)
    reads = {
        "orders": lambda it: it.ledger.orders_of(it.release(), maker.session),
        "checkpoint": lambda it: it.ledger.checkpoint_up_to(it.release(), maker.session, 2 * ORDERS),
        "funds": lambda it: it.write_funds(),
        "owners": lambda it: it.owners(),
        "customers": lambda it: it.release().write_customers(None, 2**32 - 1, 0),
        "credentials": lambda it: it.release().write_credentials(),
        "named sessions": lambda it: it.named_sessions("").tolist(),
    }
    with (
        live_venue(tmp_path, aeron_dir, snapshot_every=0) as venue,
        Client(config, name="maker") as maker,
        Link(config) as link,
        LedgerReplica() as replayed,
    ):
        link.sessions(17_000)
        rest(maker, 17_000)  # too few for the publisher to fork
        assert not any(administer_many(maker, [SetCustomerStatus(CustomerAction.OPEN, f"c{n}") for n in range(17_000)]))
        venue.await_shared()
        with JournalReader(tmp_path / "journal") as reader:
            while replayed.state.seq < venue.end_seq:
                replayed.apply(reader.step().data)
        with venue.python_held():
            for name, read in reads.items():
                result, has_forked = forked(partial(read, venue.recorder._replica))
                assert has_forked, name
                assert forked(partial(read, replayed)) == (result, False), name


def take_a_snapshot(folder: str, aeron_dir: str) -> None:
    with live_venue(Path(folder), aeron_dir) as venue:
        venue.await_shared()
        assert not forked(lambda: [venue.trade(1, 1_900), wait_for(lambda: venue.recorder.snapshots.taken)])[1]


@pytest.mark.system
def test_a_users_program_does_not_fork(tmp_path: Path, aeron_dir: str):
    """A fork would deadlock in OpenBLAS while another thread uses it."""
    code = f"import sys; from {__name__} import take_a_snapshot; take_a_snapshot(*sys.argv[1:])"
    command = sys.executable, "-c", code, tmp_path, aeron_dir
    subprocess.run(command, cwd=Path(__file__).parents[2], check=True, timeout=TIMEOUT_S)


def test_recorder_and_publisher_save_one_capture(tmp_path: Path, aeron_dir: str):
    with live_venue(tmp_path, aeron_dir) as venue:
        wait_for(lambda: venue.publisher.snapshots._host)
        venue.trade(1, 1_900)
        wait_for(lambda: venue.recorder.snapshots.taken and venue.publisher.snapshots.taken)
    (index,) = scan(tmp_path / "journal").snapshots
    with JournalReader(tmp_path / "journal") as reader, MarketReplica(feed_of(reader.meta.cluster_id)) as market:
        while market.state.index < index:
            market.apply_with_packets(reader.step().data)
        assert snapshot_path(tmp_path / "public", index).read_bytes() == market.save(reader.meta.cluster_id)


@pytest.mark.system
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_child_holds_no_file_and_its_failure_costs_one_snapshot(tmp_path: Path, aeron_dir: str, fault: int):
    journal, options = tmp_path / "journal", ("--snapshot-every", "1", "--segment-mib", "256")
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        client.call(instrument())
        rest(client, ORDERS)
        with caught_up(journal, tmp_path / "log", aeron_dir, *options) as recorder:

            def kill_a_child() -> list:
                client.call(instrument())
                for child in children(recorder.process.pid):
                    with suppress(FileNotFoundError, ProcessLookupError):
                        if os.listdir(f"/proc/{child}/fd") == ["0"]:
                            os.kill(child, fault)
                return recorder.logged("snapshot failed")

            assert "has died" in wait_for(kill_a_child)[0]["error"]
            recorder.wait_for("a fork has failed")
            assert not children(recorder.process.pid)
            if fault == signal.SIGKILL:  # after a hang, `PAUSE_FACTOR` delays the next one by minutes
                newest = max(scan(journal).snapshots)
                wait_for(lambda: [client.call(instrument()), max(scan(journal).snapshots) > newest][-1])


@pytest.mark.parametrize("kind", [RecorderConfig, PublisherConfig])
@pytest.mark.parametrize(
    ("given", "snapshot_bytes", "due_commands", "due_bytes"),
    [
        ({}, 1_000, 250_000, 32_000_000),
        ({}, 16_000_000, 2_000_000, 256_000_000),
        ({"snapshot_every": 250_000}, 16_000_000, 250_000, None),
    ],
)
def test_only_the_default_interval_follows_the_sizes(
    *, tmp_path: Path, monkeypatch, kind, given, snapshot_bytes, due_commands, due_bytes
):
    monkeypatch.setattr(snapshot_schedule, "PAUSE_FACTOR", 0)
    config = replace(pickle.loads(pickle.dumps(kind(journal=tmp_path / "j", log=tmp_path / "log", **given))))
    with Replica() as replica, SnapshotSchedule(tmp_path, config.snapshot_every, bytes(16), 0, Log("test")) as schedule:
        schedule.take(replica)
    schedule._snapshot_bytes, schedule.block_bytes = snapshot_bytes, (due_bytes or 10**12) - 1
    assert [schedule.is_due(due_commands - 1), schedule.is_due(due_commands)] == [False, True]
    schedule.block_bytes += 1
    assert schedule.is_due(1) == (due_bytes is not None)


def test_the_default_interval_follows_the_newest_snapshot_after_a_restart(tmp_path: Path):
    for index, size_bytes in (1, 1_000), (2, 4_000_000):
        snapshot_path(tmp_path, index).write_bytes(bytes(size_bytes))
    with SnapshotSchedule(tmp_path, SNAPSHOT_EVERY, bytes(16), 0, Log("test")) as schedule:
        assert [schedule.is_due(499_999), schedule.is_due(500_000)] == [False, True]
