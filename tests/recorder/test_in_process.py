"""A recorder that runs inside the user's program."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from threading import Event

import pytest

from seriatim import EventLog, Recorder, RecorderConfig
from seriatim._transport.drivers import start_driver
from seriatim.client import _instruments, fetch_instruments
from seriatim.client._instruments import instruments
from seriatim.config import IPC, ClientConfig
from seriatim.engine import AmendInstrument
from seriatim.errors import FollowRefused, RecorderFailed
from seriatim.journal import verify
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log import examine
from tests.dataset.timed_journals import ELM, OAK, scripted, write
from tests.recorder.recorder_help import make_journal
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture
def config(copied: Path) -> RecorderConfig:
    return RecorderConfig(journal=copied / "journal", log=copied / "log", aeron_dir=str(copied / "no-driver"))


@pytest.mark.system
def test_a_second_catch_up_records_what_the_journal_has_gained(config: RecorderConfig):
    with Recorder(config) as recorder:
        recorder.catch_up()
        first_end = recorder.state.seq
        make_journal(config.journal, 100)
        recorder.catch_up()
        with EventLog(config.log) as log:
            assert first_end < log.next_seq - 1 == journal_end(config.journal)


def test_a_key_that_was_reloaded_without_a_driver_applies_once_there_is_one(tmp_path: Path):
    config = RecorderConfig(journal=tmp_path / "journal", log=tmp_path / "log", aeron_dir=str(tmp_path / "driver"))
    make_journal(config.journal, 100)
    old, new, stopped = b"old" * 11, b"new" * 11, Event()
    with ExitStack() as stack:
        recorder = stack.enter_context(Recorder(replace(config, key=old)))
        recorder.reload(replace(config, key=new))
        stack.push(start_driver(config.aeron_dir))
        stack.callback(recorder.close)
        stack.enter_context(ThreadPoolExecutor(1)).submit(recorder.run, stopped.is_set)
        stack.callback(stopped.set)
        wait_for(lambda: recorder.is_serving)
        client = ClientConfig(aeron_dir=config.aeron_dir, recorder=IPC, timeout_s=TIMEOUT_S)
        assert len(instruments(replace(client, key=new))) == 1
        with pytest.raises(FollowRefused):
            instruments(replace(client, key=old))


def test_an_amended_id_is_served_with_its_own_successor(tmp_path: Path, aeron_dir: str, monkeypatch):
    amendments = AmendInstrument(2, replace(ELM, id=3)), AmendInstrument(1, replace(OAK, id=4, symbol="ASH"))
    journal, stopped = write(tmp_path / "journal", scripted(*((1, each) for each in amendments))), Event()
    config = RecorderConfig(journal=journal, log=tmp_path / "log", aeron_dir=aeron_dir, key=b"key" * 11)
    with ExitStack() as stack:
        recorder = stack.enter_context(Recorder(config))
        stack.enter_context(ThreadPoolExecutor(1)).submit(recorder.run, stopped.is_set)
        stack.callback(stopped.set)
        client = ClientConfig(aeron_dir=aeron_dir, key=config.key, recorder=IPC, timeout_s=TIMEOUT_S)
        assert fetch_instruments(client).retired == {1: 4, 2: 3}
        monkeypatch.setattr(
            _instruments, "OPTIONS_SCHEMA_VERSION", 2**16 - 1
        )  # as if either side were of release 0.4.0
        assert fetch_instruments(client).retired == {1: 4, 2: 3}
        monkeypatch.setattr(_instruments, "LINKS_TRAILER", b"")  # as if either side were of release 0.3.0
        assert instruments(client)["id"].tolist() == [1, 4, 2, 3]
        assert fetch_instruments(client).retired == {1: None, 2: None}


def test_a_recorder_that_is_not_open_refuses_to_work(config: RecorderConfig):
    recorder = Recorder(config)
    with pytest.raises(RecorderFailed, match="not open"):
        recorder.catch_up()
    with recorder:
        recorder.catch_up()
    with pytest.raises(RecorderFailed, match="not open"):
        recorder.do_work()


def test_the_checks_of_journal_and_event_log_accept_a_path_as_text(recorded: Path):
    assert verify(str(recorded / "journal")).is_intact
    assert examine(str(recorded / "log")) == examine(recorded / "log") != []
