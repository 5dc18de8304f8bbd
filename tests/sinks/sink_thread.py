"""Runs a sink in a thread, because a thread starts faster than a process."""

from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event
from typing import Any

import pytest

from seriatim._common.log import Log
from seriatim.metrics import counters
from seriatim.sinks import exporter, runner
from seriatim.sinks.runner import run_sink
from seriatim.sinks.store import Store

INTERVAL_S = 0.05


class SinkThread:
    """The metrics, the log and the result of a running sink."""

    def __init__(self, aeron_dir: str, lines: list[str], result: Future[None]) -> None:
        self._aeron_dir, self._lines, self.result = aeron_dir, lines, result

    def metric(self, name: str) -> int | None:
        """Return the value of one of the sink's counters. If the sink has failed, raise its error."""
        self._check_running()
        return next((count.value for count in counters.counts(self._aeron_dir) if count.name == name), None)

    def logged(self, text: str) -> int:
        """Count the log lines that contain the text. If the sink has failed, raise its error."""
        self._check_running()
        return sum(text in line for line in list(self._lines))

    def _check_running(self) -> None:
        if self.result.done():
            self.result.result()


@contextmanager
def sink_thread(log: Path, open_store: Callable[[str], Store], **options: Any) -> Iterator[SinkThread]:
    """Run a sink with short intervals until the context is left. `options` go to `run_sink`."""
    stopped, lines = Event(), list[str]()
    with pytest.MonkeyPatch.context() as patch, TemporaryDirectory() as folder, ThreadPoolExecutor(1) as pool:
        patch.setattr(exporter, "RETRY_S", INTERVAL_S)
        patch.setattr(exporter, "CHECK_INTERVAL_S", INTERVAL_S)
        patch.setattr(runner, "POLL_S", INTERVAL_S)
        patch.setattr(counters, "WRITE_INTERVAL_S", INTERVAL_S)
        patch.setattr(Log, "handler", staticmethod(lambda *record: lines.append(repr(record))))
        result = pool.submit(run_sink, log, "test", open_store, stopped.is_set, aeron_dir=folder, **options)
        try:
            yield SinkThread(folder, lines, result)
        finally:
            stopped.set()
