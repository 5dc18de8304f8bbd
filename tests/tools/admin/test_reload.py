"""A request to reload is never lost, and `seriatim admin` does not report a rotation that has not happened."""

import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event

import pytest

from seriatim.auth.keys import write_key
from seriatim.venue.runtime.reload import Reloader
from seriatim.venue.runtime.signals import stop_signals
from tests.command_line import error_of, run_main


@contextmanager
def accepting_reloads(kind: str, aeron_dir: Path, **files: Path) -> Iterator[None]:
    stopped = Event()

    def serve() -> None:
        while not stopped.wait(0.01):
            reloader.poll()

    with Reloader(kind, str(aeron_dir), lambda: None, files=files) as reloader, ThreadPoolExecutor() as pool:
        pool.submit(serve)
        try:
            yield
        finally:
            stopped.set()


@pytest.mark.parametrize("line", ["user rotate desk", "operator-key rotate"])
def test_a_rotation_fails_where_only_a_gateway_runs(tmp_path: Path, line: str):
    arguments = "admin", *line.split(), tmp_path / "new.key", "--aeron-dir", tmp_path
    with accepting_reloads("http", tmp_path):
        assert "system account" in error_of(*arguments)
        with accepting_reloads("up", tmp_path, cluster=tmp_path / "cluster.toml"):
            assert "cluster.toml cannot be read" in error_of(*arguments)


def test_a_rotation_to_the_secret_in_use_warns_that_it_stays_valid(tmp_path: Path):
    write_key(tmp_path / "venue.key")
    arguments = "admin", "operator-key", "rotate", tmp_path / "new.key", "--aeron-dir", tmp_path
    with accepting_reloads("node", tmp_path, key=tmp_path / "venue.key"):
        results = [run_main(*arguments) for _ in range(2)]
    assert [(each.returncode, "stays valid" in each.stderr) for each in results] == [(0, False), (0, True)]


def test_a_sighup_during_startup_triggers_a_reload_afterwards(tmp_path: Path):
    for is_sent in (True, False):
        reloaded = Event()
        with stop_signals():
            if is_sent:
                signal.getsignal(signal.SIGHUP)(signal.SIGHUP, None)  # under nohup, this thread blocks the signal
            with Reloader("fix", str(tmp_path), reloaded.set, files={}) as reloader:
                reloader.poll()
        assert reloaded.is_set() == is_sent
