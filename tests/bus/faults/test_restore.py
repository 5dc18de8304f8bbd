"""Restores with real nodes and clients: no id is issued twice, and a client that is ahead of the backup is refused."""

import json
import os
import pickle
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, ClientConfig, Node
from seriatim.engine import EventKind
from seriatim.errors import ConfigError, LogonRefused, VenueRestored
from seriatim.journal import JournalDamaged, JournalLocked, JournalReader
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from seriatim.journal.storage.claims import Claim
from seriatim.journal.storage.meta import Meta
from seriatim.journal.storage.tail import PAGE_BYTES
from seriatim.recorder.event_log import EventLogWriter
from seriatim.schemas import Side
from seriatim.tools.commands.journal.restore import restore
from tests.bus.bus_help import instrument, order, replayed, run_command, small_config
from tests.command_line import run_main
from tests.golden.reference_replica import ReferenceReplica
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture
def config(aeron_dir: str) -> ClientConfig:
    return ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S, reconnect_s=60)


@pytest.fixture
def copy(journal: Path, config: ClientConfig) -> Path:
    """A backup of `journal`, which has an instrument and a trade."""
    with Node(small_config(journal, config.aeron_dir)), Client(config) as client:
        client.call(instrument())
        trade(client)
    backup(journal, journal.with_name("copy"))
    return journal.with_name("copy")


def trade(client: Client) -> set[tuple[str, int]]:
    """Make a trade, and return the ids that it used."""
    resting = client.call(order(1, Side.SELL))[0]
    events = client.call(order(2, Side.BUY))
    fill = events[events["kind"] == EventKind.FILLED][0]
    orders = {("order", int(event["order_id"])) for event in (resting, fill)}
    return {("session", client.session), ("trade", int(fill["orig_cl_ord_id"])), *orders}


@pytest.mark.smoke
def test_no_id_is_issued_twice_after_any_restore_of_one_backup(journal: Path, copy: Path, config: ClientConfig):
    issued, generations = set(), []
    for restore_method in ("continue", "command", "continue", "cp"):
        if restore_method == "command":
            run_command("journal", "restore", copy, journal)
        elif restore_method == "cp":
            shutil.rmtree(journal)
            shutil.copytree(copy, journal)
        with Node(small_config(journal, config.aeron_dir)), Client(config) as client:
            ids = trade(client)
            generations.append(client.generation)
        assert issued.isdisjoint(ids)
        issued |= ids
    assert 1 == generations[0] < generations[1] == generations[2] < generations[3] == replayed(journal).generation
    reference = ReferenceReplica(set())
    with JournalReader(journal) as reader:
        for frame in (frame for block in reader for frame in block.frames()):
            reference.apply(frame)
    assert reference.engine.outcome_hash == replayed(journal).outcome_hash


def test_a_backup_stays_a_backup_if_a_node_dies_before_appending_to_it(copy: Path, config: ClientConfig):
    with Meta(copy) as meta:
        meta.end_backup(replayed(copy).index)
    with Node(small_config(copy, config.aeron_dir)), Client(config) as client:
        assert client.generation > 1


def test_a_client_that_is_ahead_is_refused_until_it_continues_from_the_backup(journal: Path, config: ClientConfig):
    copy = journal.with_name("copy")
    with Node(small_config(journal, config.aeron_dir)):
        ahead, idle, lost = (Client(config, name=name) for name in ("ahead", "idle", "lost"))
        ahead.connect(), idle.connect()
        ahead.call(instrument()), idle.call(order(1))
        backup(journal, copy)
        kept = ahead.last_event.number
        lost.connect()
        ahead.call(order(1)), lost.call(order(1))
    restore(copy, journal)
    with Node(small_config(journal, config.aeron_dir)), closing(ahead), closing(idle), closing(lost):
        assert idle.call(order(2))["kind"][0] == EventKind.ACCEPTED
        assert idle.generation > 1
        with pytest.raises(VenueRestored, match=r"all .*lost"):
            lost.call(order(2))
        with pytest.raises(VenueRestored, match=f"last_event={kept}") as refused:
            ahead.call(order(2))
        assert pickle.loads(pickle.dumps(refused.value)).last_event == kept
        with pytest.raises(VenueRestored):  # a program that is merely restarted
            Client(config, name="ahead", last_event=ahead.last_event).connect()
        with Client(config, name="ahead", last_event=kept) as resumed:
            assert resumed.call(order(1))["kind"][0] == EventKind.ACCEPTED


@pytest.mark.system
def test_the_instance_id_ties_a_saved_position_to_its_history(
    journal: Path, copy: Path, config: ClientConfig, tmp_path: Path
):
    """The saved session and event number also exist in the other two journals, so only the instance id differs."""

    def trade_on(folder: Path, trades: int, **position: Any) -> dict[str, Any]:
        with Node(small_config(folder, config.aeron_dir)), Client(config, **position) as client:
            client.call(instrument())
            for _ in range(trades):
                trade(client)
            return {"session": client.session, "instance": client.instance, "last_event": client.last_event}

    trade_on(journal, 3, session=1)
    trade_on(tmp_path / "other", 5)
    saved = trade_on(copy, 1, session=1)
    saved = trade_on(copy, 0, **saved)
    with pytest.raises(LogonRefused, match="another client"):
        trade_on(tmp_path / "other", 0, **saved)
    restore(journal, copy)
    with pytest.raises(VenueRestored):
        trade_on(copy, 0, **saved)


def test_restore_reports_both_last_seqs_keeps_the_old_journal_and_preserves_permissions(
    journal: Path, copy: Path, config: ClientConfig
):
    with Node(small_config(journal, config.aeron_dir)), Client(config) as client:
        trade(client)
    journal.chmod(0o750)
    if os.geteuid() == 0:
        os.chown(journal, 1234, 1234)
    end, status, backed_up = replayed(journal), journal.stat(), replayed(copy)
    result = json.loads(run_command("journal", "restore", copy, journal, "--json"))
    assert (result["seq"], result["time_ns"], result["replaced_seq"]) == (backed_up.seq, backed_up.time_ns, end.seq)
    assert (replayed(journal), replayed(Path(result["replaced"]))) == (backed_up, end)
    segment = segment_path(journal, 1).stat()
    assert (journal.stat().st_mode, segment.st_mode & 0o777, segment.st_uid) == (status.st_mode, 0o640, status.st_uid)


def test_restore_warns_of_a_backup_that_an_earlier_restore_has_undone(journal: Path, copy: Path, config: ClientConfig):
    def warns(source: Path) -> bool:
        completed = run_main("journal", "restore", source, journal)
        assert completed.returncode == 0
        return "earlier restore" in completed.stderr

    later = journal.with_name("later")
    with Node(small_config(journal, config.aeron_dir)):
        wait_for(lambda: journal_end(journal) > journal_end(copy))  # a started node may not have written yet
        backup(journal, later)
    assert not warns(copy)
    with Node(small_config(journal, config.aeron_dir)):
        pass
    assert (warns(later), warns(copy)) == (True, False)


def test_a_journal_with_damaged_pages_is_replaced(journal: Path, copy: Path):
    path = segment_path(journal, 1)
    path.write_bytes(path.read_bytes()[: 2 * PAGE_BYTES].ljust(path.stat().st_size, b"\0"))
    result = restore(copy, journal)
    assert (result.seq, result.replaced_seq) == (replayed(journal).seq, None)


def test_a_refused_restore_changes_nothing(journal: Path, copy: Path, config: ClientConfig, tmp_path: Path):
    with Node(small_config(journal, config.aeron_dir)), pytest.raises(JournalLocked):
        restore(copy, journal)
    with Claim(journal, "recorder"), pytest.raises(ConfigError, match="stop its recorder"):
        restore(copy, journal)
    with Node(small_config(tmp_path / "other", config.aeron_dir)):
        pass
    (tmp_path / "documents").mkdir()
    (tmp_path / "documents" / "letter.txt").touch()
    EventLogWriter(tmp_path / "log", cluster_id=bytes(16)).close()
    segment_path(tmp_path / "log", 1).touch()
    shutil.copytree(copy, tmp_path / "new.restoring")
    shutil.copytree(tmp_path / "documents", tmp_path / "letters.restoring")
    before = sorted(tmp_path.iterdir()), replayed(journal)
    for source, target, problem in (
        ("copy", "other", "another journal"),
        ("copy", "copy", "separate"),
        ("copy", "documents", "other files"),
        ("copy", "log", "other files"),
        ("copy", "letters", "rename that directory"),
        ("new.restoring", "new", "rename that directory"),
    ):
        with pytest.raises(ConfigError, match=problem):
            restore(tmp_path / source, tmp_path / target)
    segment_path(copy, scan(copy).segments[-1]).unlink()
    with pytest.raises(JournalDamaged):
        restore(copy, journal)
    assert (sorted(tmp_path.iterdir()), replayed(journal)) == before
