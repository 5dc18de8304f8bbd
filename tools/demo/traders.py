"""The demo's trader processes, as their parent sees them."""

import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Self

from seriatim._common.spares import import_shared
from seriatim.errors import NodeFailed
from seriatim.tools.demo import stats as demo_stats
from seriatim.venue.supervisor.helpers import spare_trader, trader_process

MODULE = "seriatim.tools.demo.trader"
SYMBOLS = ("OAK", "ELM", "ASH", "FIR")
LOGON_TIMEOUT_S = 60.0
STOP_TIMEOUT_S = 40.0
POLL_S = 0.02


class Traders:
    """Trader processes with a STATS row each. A context manager that forks them on entry, and kills them on exit."""

    def __init__(self, stats_file: Path, *, sessions: int, rate: int) -> None:
        self.stats = demo_stats.create(stats_file, sessions)
        self.rate = rate
        """Orders per second per trader."""
        self._settings = {"stats_file": str(stats_file), "instruments": len(SYMBOLS), "rate": rate}
        self._stack = ExitStack()
        self._processes: list[subprocess.Popen[str]] = []

    def log_on(self, connection: dict[str, Any]) -> None:
        """Start the traders together, and wait until each is logged on. `connection` holds the arguments of
        `venue_config`. Raises NodeFailed.
        """
        for index in range(len(self.stats)):
            trader = trader_process(MODULE, connection=connection, index=index, **self._settings)
            self._processes.append(self._stack.enter_context(trader))
        deadline = time.monotonic() + LOGON_TIMEOUT_S
        while not self.stats["session"].all():
            self.check()
            if time.monotonic() > deadline:
                raise NodeFailed(f"a trader did not log on within {LOGON_TIMEOUT_S:.0f} s")
            time.sleep(POLL_S)

    @contextmanager
    def trading(self) -> Iterator[None]:
        """Let all traders send orders while the block runs."""
        self.stats["may_trade"] = True
        try:
            yield
        finally:
            self.stats["may_trade"] = False

    def check(self) -> None:
        """Raise NodeFailed if a trader has exited."""
        for process in self._processes:
            if process.poll() is not None:
                raise NodeFailed(f"a trader exited with code {process.returncode}")

    def stop(self) -> None:
        """Stop the traders once their commands are acknowledged. Raises NodeFailed if one has failed."""
        for process in self._processes:
            process.send_signal(signal.SIGTERM)
        deadline = time.monotonic() + STOP_TIMEOUT_S
        for process in self._processes:
            try:
                code = process.wait(max(deadline - time.monotonic(), 0.1))
            except subprocess.TimeoutExpired:
                raise NodeFailed(f"a trader did not exit within {STOP_TIMEOUT_S:.0f} s") from None
            if code:
                raise NodeFailed(f"a trader exited with code {code}")

    def __enter__(self) -> Self:
        import_shared(MODULE, "numpy.random")
        for _ in self.stats:
            self._stack.enter_context(spare_trader(MODULE))
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()
