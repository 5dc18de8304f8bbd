"""The processes of the demo: a venue, its traders, and a replica that follows the journal."""

import signal
import subprocess
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import numpy as np

from seriatim.errors import NodeFailed
from seriatim.journal import JournalReader
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.schemas import Side
from seriatim.sequencer.replica import Replica
from seriatim.tools.demo import stats as demo_stats
from seriatim.tools.demo.venues import ClusterVenue, NodeVenue
from seriatim.tools.synthetic import definition
from seriatim.venue.supervisor.helpers import trader_process

SYMBOLS = ("OAK", "ELM", "ASH", "FIR")
BOOK_DEPTH = 8
TRADER_START_S = 60.0
TRADER_STOP_S = 40.0


@dataclass(frozen=True, slots=True)
class TopOfBook:
    """The best levels of one instrument, best first, as LEVEL arrays."""

    symbol: str
    bids: np.ndarray
    asks: np.ndarray


class DemoRun:
    """Runs a venue and its traders, and follows a journal. A context manager."""

    def __init__(self, venue: NodeVenue | ClusterVenue, stats: Path, *, sessions: int, rate: int) -> None:
        self.venue = venue
        self._stats_path = stats
        self._stack = ExitStack()
        self._sessions, self._rate = sessions, rate
        self._traders: list[subprocess.Popen[str]] = []
        self._replica = Replica()

    def __enter__(self) -> Self:
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def _start(self) -> None:
        stack, venue = self._stack, self.venue
        venue.start(stack, [definition(*listed, tick_exponent=-2) for listed in enumerate(SYMBOLS, 1)])
        self._reader = stack.enter_context(JournalReader(venue.journal))
        self.stats = demo_stats.create(self._stats_path, self._sessions)
        for index in range(self._sessions):
            settings = {"stats_file": str(self._stats_path), "index": index, "instruments": len(SYMBOLS)}
            trader = trader_process(
                "seriatim.tools.demo.trader", connection=venue.connection, rate=self._rate, **settings
            )
            self._traders.append(stack.enter_context(trader))
        self._await_traders()

    def _await_traders(self) -> None:
        """Wait until every trader has sent an order, so that process startup does not count as trading time."""
        deadline = time.monotonic() + TRADER_START_S
        while not (self.stats["sent"] > 0).all():
            self.check()
            if time.monotonic() > deadline:
                raise NodeFailed(f"a trader sent nothing in its first {TRADER_START_S:.0f} s")
            time.sleep(0.01)

    def check(self) -> None:
        """Raise NodeFailed if the node or a trader has exited."""
        self.venue.check()
        for trader in self._traders:
            if trader.poll() is not None:
                raise NodeFailed(f"a trader exited with code {trader.returncode}")

    def journal_bytes(self) -> int:
        """Bytes of the journal that are in use. The files are larger because they are preallocated."""
        journal = self.venue.journal
        return sum(used_bytes(segment_path(journal, first)) for first, _ in scan(journal).ranges())

    def follow(self) -> TopOfBook:
        """Apply the journal's new blocks and return the book of the first instrument."""
        for block in self._reader:
            self._replica.apply(block.data)
        levels = self._replica.levels
        return TopOfBook(SYMBOLS[0], levels(1, Side.BUY, BOOK_DEPTH), levels(1, Side.SELL, BOOK_DEPTH))

    def stop_traders(self) -> None:
        """Stop the traders once their commands are acknowledged. Raises NodeFailed if one has failed."""
        for trader in self._traders:
            trader.send_signal(signal.SIGTERM)
        deadline = time.monotonic() + TRADER_STOP_S
        for trader in self._traders:
            if code := trader.wait(max(deadline - time.monotonic(), 0.1)):
                raise NodeFailed(f"a trader exited with code {code}")

    def __exit__(self, *_: object) -> None:
        self._stack.close()
        self._replica.close()
