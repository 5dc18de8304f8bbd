"""Publishers whose disk is full, or whose log is removed."""

import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim.journal import EventLogDamaged, JournalFull
from seriatim.marketdata import Publisher, PublisherConfig, Receiver
from seriatim.recorder.event_log import EventLogWriter
from tests.marketdata.market_help import SILENCE_S
from tests.recorder.recorder_help import make_journal
from tests.waiting import wait_for


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A journal with a little trading."""
    folder = tmp_path_factory.mktemp("failures") / "journal"
    make_journal(folder, 500)
    return folder


@contextmanager
def publisher_and_receiver(journal: Path, log: Path, aeron_dir: str) -> Iterator[tuple[Publisher, Receiver]]:
    """Run a publisher and an up-to-date receiver in this thread."""
    config = PublisherConfig(
        journal=journal, log=log, aeron_dir=aeron_dir, snapshot_interval_s=0.1, segment_bytes=256 << 10
    )
    with Publisher(config) as publisher, Receiver(aeron_dir=aeron_dir) as receiver:
        publisher.catch_up()
        wait_for(lambda: [publisher.do_work(), receiver.poll(), receiver.is_current][-1])
        yield publisher, receiver


def fail_with_full_disk(_writer: EventLogWriter) -> None:
    """Fail like a commit on a full disk."""
    raise JournalFull("no space")


@pytest.mark.system
def test_books_are_not_current_while_a_full_disk_stops_publication(
    journal: Path, tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    growing = Path(shutil.copytree(journal, tmp_path / "journal"))
    with publisher_and_receiver(growing, tmp_path / "public", aeron_dir) as (publisher, receiver):

        def is_current() -> bool:
            publisher.do_work()
            receiver.poll()
            return receiver.is_current

        with monkeypatch.context() as disk:
            disk.setattr(EventLogWriter, "commit", fail_with_full_disk)
            make_journal(growing, 100)
            silent_at = time.monotonic() + SILENCE_S + 0.5
            wait_for(lambda: is_current() and time.monotonic() > silent_at)  # publication continues from memory
            make_journal(growing, 5_000)  # more than the buffer in memory holds
            silent_at = time.monotonic() + SILENCE_S + 0.5
            wait_for(lambda: not is_current() and time.monotonic() > silent_at)
        wait_for(is_current)


def test_the_error_for_a_removed_log_names_the_publisher(journal: Path, tmp_path: Path, aeron_dir: str):
    with publisher_and_receiver(journal, tmp_path / "public", aeron_dir) as (publisher, _):
        (tmp_path / "public").rename(tmp_path / "away")
        with pytest.raises(EventLogDamaged, match="publisher was writing"):
            wait_for(lambda: publisher.do_work() is None)  # runs until it raises
        (tmp_path / "away").rename(tmp_path / "public")
