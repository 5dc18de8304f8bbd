"""A recorder that runs inside the user's program."""

from pathlib import Path

import pytest

from seriatim import EventLog, Recorder, RecorderConfig
from seriatim.errors import RecorderFailed
from seriatim.journal import verify
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log import examine
from tests.recorder.recorder_help import make_journal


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


def test_a_recorder_that_is_not_open_refuses_to_work(config: RecorderConfig):
    recorder = Recorder(config)
    with pytest.raises(RecorderFailed, match="not open"):
        recorder.catch_up()
    with recorder:
        recorder.catch_up()
    with pytest.raises(RecorderFailed, match="not open"):
        recorder.do_work()


@pytest.mark.system
def test_the_checks_of_journal_and_event_log_accept_a_path_as_text(recorded: Path):
    assert verify(str(recorded / "journal")).is_intact
    assert examine(str(recorded / "log")) == examine(recorded / "log") != []
