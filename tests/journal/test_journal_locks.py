"""The writer lock and readers' claims, while other processes inspect or release them."""

import fcntl
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pytest

from seriatim._common.closeable import Closeable
from seriatim.journal import JournalLocked
from seriatim.journal.format.layout import scan
from seriatim.journal.storage import claims, lock
from seriatim.journal.storage.claims import Claim, readers
from seriatim.journal.storage.environment import is_in_place, open_environment
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.preallocation import make_segment_file, write_zeros

Acquire = Callable[[Path], Closeable]
each_lock = pytest.mark.parametrize(
    "acquire", [WriterLock, lambda folder: Claim(folder, "sink")], ids=["writer", "claim"]
)


class Clock:
    """A virtual clock that calls `action` once three seconds have passed."""

    def __init__(self, action: Callable[[], None] = lambda: None) -> None:
        self.now_s, self._action = 0.0, action

    def monotonic(self) -> float:
        return self.now_s

    def sleep(self, seconds: float) -> None:
        self.now_s += seconds
        if self.now_s > 3:
            self._action()


@each_lock
def test_a_stalled_lock_probe_is_not_mistaken_for_an_owner(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, acquire: Acquire
):
    acquire(tmp_path).close()
    with next(tmp_path.iterdir()).open() as probe:
        fcntl.flock(probe, fcntl.LOCK_SH)
        monkeypatch.setattr(lock, "time", Clock(probe.close))
        acquire(tmp_path).close()
        assert probe.closed


@each_lock
def test_a_second_owner_is_refused_promptly(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, acquire: Acquire):
    monkeypatch.setattr(lock, "time", clock := Clock())
    with acquire(tmp_path), pytest.raises((JournalLocked, BlockingIOError)):
        acquire(tmp_path)
    assert clock.now_s < 1


def test_a_claim_that_is_released_while_claims_are_listed_is_left_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    with Claim(tmp_path, "kept"), Claim(tmp_path, "released") as released:
        contents = scan(tmp_path)
        released.path.unlink()
        monkeypatch.setattr(claims, "scan", lambda _: contents)
        assert [(reader.name, reader.is_alive) for reader in readers(tmp_path)] == [("kept", True)]


def test_a_reader_does_not_pair_a_replaced_segment_with_the_new_lock_file(tmp_path, monkeypatch):
    path, replace, opening = tmp_path / "segment", os.replace, []
    make_segment_file(path, 1 << 20, write_zeros)

    def open_and_replace(source, target):
        opening.append(pool.submit(open_environment, path))
        wait(opening, 0.1)
        replace(source, target)

    monkeypatch.setattr(lock, "PAIRING_TIMEOUT_S", 60)
    monkeypatch.setattr(os, "replace", open_and_replace)
    with ThreadPoolExecutor() as pool:
        make_segment_file(path, 1 << 20, write_zeros)
    (environment,) = (each.result() for each in opening)
    environment.close()
    assert is_in_place(path, environment.key)
