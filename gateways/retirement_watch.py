"""Detects amended and delisted instruments, so that a gateway's symbols resolve to the current ids.

Correctness does not depend on this watch: the engine rejects an order for a retired id.
"""

import threading
from collections.abc import Callable
from contextlib import closing

import numpy as np

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._instruments import query_instruments
from seriatim.config import ClientConfig
from seriatim.engine.terms import as_listings, retirements
from seriatim.errors import Disconnected, SeriatimError

INTERVAL_S = 1.0
ROWS_PER_S = 20_000
"""Maximum instruments fetched per second, on average. This bounds the load on the recorder of a large venue."""
POLL_INTERVAL_S = 0.02
RETRY_S = 5.0
"""Pause after a failed query. Each new connection allocates log buffers, which a struggling machine cannot spare."""


class RetirementWatch:
    """A thread that queries a recorder, and calls `on_change` with all instruments when the retired ids have changed.
    `config` returns the gateway's current settings.
    """

    def __init__(self, config: Callable[[], ClientConfig], on_change: Callable[[np.ndarray], object]) -> None:
        self._config, self._on_change = config, on_change
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, name="seriatim-instruments", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop the thread, and wait for it."""
        self._stopping.set()
        self._thread.join()

    def _run(self) -> None:
        known: dict[int, int | None] = {}
        pause_s = INTERVAL_S
        with closing(RecorderConnectionPool()) as pool:
            while not self._stopping.wait(pause_s):
                try:
                    terms = query_instruments(self._config(), pool, self._sleep)
                except SeriatimError:
                    terms = None  # the gateway reports a missing recorder when a client needs one
                pause_s = RETRY_S
                if terms is not None:
                    pause_s = max(INTERVAL_S, len(terms) / ROWS_PER_S)
                    if (retired := retirements(terms)) != known:
                        known = retired
                        self._on_change(as_listings(terms))

    def _sleep(self, _: float) -> None:
        if self._stopping.wait(POLL_INTERVAL_S):
            raise Disconnected("the gateway is stopping")
