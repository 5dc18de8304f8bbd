"""The client processes of a drill, and their records of events."""

import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import numpy as np

from seriatim.errors import NodeFailed
from seriatim.tools.drill.event_record import RECEIVED_EVENT, TraderRecord, read_record
from seriatim.venue.supervisor.helpers import freeze, trader_process

RESPONSE_TIMEOUT_S = 60.0
FINISH_TIMEOUT_S = 120.0
POLL_S = 0.01


class Traders:
    """Processes of `trader.py` that last as long as `stack`. `venue_log` supplies the log lines for an error."""

    def __init__(self, stack: ExitStack, folder: Path, venue_log: Callable[[], str]) -> None:
        self._stack, self._folder, self._venue_log = stack, folder, venue_log
        self._processes: dict[Path, subprocess.Popen[str]] = {}
        """The processes, keyed by the file in which each records its events."""

    def add(self, **settings: Any) -> None:
        """Start another trader, with the arguments of `trader_process`."""
        record = self._folder / f"events-{len(self._processes)}"
        record.touch()
        process = trader_process("seriatim.tools.drill.trader", record=str(record), **settings)
        self._processes[record] = self._stack.enter_context(process)

    def await_responses(self) -> None:
        """Wait until every trader has received another event. Raises NodeFailed."""
        since_ns, deadline = time.monotonic_ns(), time.monotonic() + RESPONSE_TIMEOUT_S
        waiting = list(self._processes)
        while waiting := [record for record in waiting if _last_event_ns(record) <= since_ns]:
            for record in waiting:
                if (code := self._processes[record].poll()) is not None:
                    raise NodeFailed(f"the client of {record.name} exited with code {code}; {self._venue_log()}")
            if time.monotonic() > deadline:
                raise NodeFailed(f"{waiting[0].name}: no response within {RESPONSE_TIMEOUT_S} s; {self._venue_log()}")
            time.sleep(POLL_S)

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Freeze the traders. Their media driver keeps receiving their responses."""
        with ExitStack() as resume:
            for process in self._processes.values():
                resume.callback(process.send_signal, signal.SIGCONT)
                freeze(process)
            yield

    def finish(self) -> list[TraderRecord]:
        """Stop the traders once all their commands are acknowledged, and return their records. Raises NodeFailed."""
        for process in self._processes.values():
            process.send_signal(signal.SIGTERM)
        for process in self._processes.values():
            if code := process.wait(FINISH_TIMEOUT_S):
                raise NodeFailed(f"a client exited with code {code}: its last commands were not acknowledged")
        return [read_record(record) for record in self._processes]


def _last_event_ns(record: Path) -> int:
    """Time of the last recorded event; 0 if there is none."""
    rows = record.stat().st_size // RECEIVED_EVENT.itemsize
    if not rows:
        return 0
    return int(np.fromfile(record, RECEIVED_EVENT, 1, offset=(rows - 1) * RECEIVED_EVENT.itemsize)["time_ns"][0])
