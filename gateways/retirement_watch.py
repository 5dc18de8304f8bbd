"""Detects amended and delisted instruments, so that a gateway's symbols resolve to the current ids. It also
follows their order minimums, which the market data feed lacks.

Correctness does not depend on this watch: the engine rejects an order for a retired id. A gateway without
sessions does not watch, which frees a recorder's connection and its log buffers. It catches up before the next logon.
"""

import math
import threading
import time
from collections.abc import Callable
from contextlib import closing

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._instruments import query_instruments
from seriatim.config import ClientConfig
from seriatim.engine.terms import LISTING_WITH_MINIMUMS, as_listings, retirements
from seriatim.errors import Disconnected, SeriatimError

INTERVAL_S = 1.0
ROWS_PER_S = 20_000
"""Maximum instruments fetched per second, on average. This bounds the load on the recorder of a large venue."""
LINGER_S = 60.0
"""Time for which a gateway keeps watching after its last use."""
RESUME_TIMEOUT_S = 1.0
"""Time that a client waits for the first query of a watch that resumes."""
RETRY_S = 5.0
"""Pause after a failed query. Each new connection allocates log buffers, which a struggling machine cannot spare."""


class RetirementWatch:
    """A thread that queries a recorder, and calls `on_change` with all instruments when the retired ids have changed.
    `config` returns the gateway's current settings. `on_resumed` is called when `has_resumed` has become true.
    `on_minimums` gets the instruments that have minimums after each query, and None when the watch rests.
    """

    def __init__(
        self,
        config: Callable[[], ClientConfig],
        on_change: Callable[[np.ndarray], object],
        on_resumed: Callable[[], None],
        on_minimums: Callable[[np.ndarray | None], None],
    ) -> None:
        self._config, self._on_change, self._on_resumed = config, on_change, on_resumed
        self._on_minimums, self._with_minimums = on_minimums, np.empty(0, LISTING_WITH_MINIMUMS)
        self._retired: dict[int, int | None] = {}
        self._used_at = -math.inf
        self.has_resumed = False
        """False while it rests, and until its first query after that has ended."""
        self._wanted, self._stopping = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run, name="seriatim-instruments", daemon=True)
        self._thread.start()

    def use(self) -> None:
        """Watch for the next `LINGER_S`."""
        self._used_at = time.monotonic()
        self._wanted.set()

    def close(self) -> None:
        """Stop the thread, and wait for it."""
        self._stopping.set()
        self._wanted.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._stopping.is_set():
            self._on_minimums(None)
            self._wanted.wait()
            self._wanted.clear()
            with closing(RecorderConnectionPool()) as pool:
                pause_s = 0.0
                while not self._stopping.wait(pause_s) and time.monotonic() < self._used_at + LINGER_S:
                    pause_s = self._query(pool)
                    self._on_minimums(self._with_minimums)
                    if not self.has_resumed:
                        self.has_resumed = True
                        self._on_resumed()
                self.has_resumed = False

    def _query(self, pool: RecorderConnectionPool) -> float:
        """Query once, and return the pause until the next query."""
        try:
            terms = query_instruments(self._config(), pool, self._check_running, is_current=not self.has_resumed)
        except SeriatimError:
            return RETRY_S  # the gateway reports a missing recorder when a client needs one
        self._with_minimums = terms[(terms["quantity_min"] | terms["value_min"]) != 0]
        if (retired := retirements(terms)) != self._retired:
            self._retired = retired
            self._on_change(as_listings(terms))
        return max(INTERVAL_S, len(terms) / ROWS_PER_S)

    def _check_running(self) -> None:
        if self._stopping.is_set():
            raise Disconnected("the gateway is stopping")
