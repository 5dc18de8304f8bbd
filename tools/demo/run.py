"""The processes of the demo: a node, its traders, and a replica that follows the journal."""

import signal
import subprocess
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

import numpy as np

from seriatim.aeron import CncFile
from seriatim.errors import NodeFailed
from seriatim.journal import JournalReader
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.environment import used_bytes
from seriatim.schemas import Side
from seriatim.sequencer.node import COUNTER_TYPE_ID
from seriatim.sequencer.replica import Replica
from seriatim.tools.demo import stats as demo_stats
from seriatim.tools.supervisor.helpers import trader_process
from seriatim.tools.supervisor.node import SupervisedNode
from seriatim.tools.synthetic import definition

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
    """Runs a node and its traders, and follows the journal. A context manager; `end` stops them gracefully."""

    def __init__(
        self, journal: Path, stats: Path, *, durability: str, sessions: int, rate: int, options: tuple[str, ...] = ()
    ) -> None:
        self.journal = journal
        self._stats_path = stats
        self._stack = ExitStack()
        self._sessions, self._rate = sessions, rate
        self._venue = SupervisedNode(journal, durability=durability, options=options)
        self._traders: list[subprocess.Popen[str]] = []
        self._replica = Replica()

    def __enter__(self) -> Self:
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    @property
    def aeron_dir(self) -> str:
        """Directory of the node's media driver."""
        return self._venue.aeron_dir

    def _start(self) -> None:
        stack = self._stack
        stack.enter_context(self._venue)
        self._venue.administer(*(definition(*listed, tick_exponent=-2) for listed in enumerate(SYMBOLS, 1)))
        self._counters = stack.enter_context(CncFile(self._venue.aeron_dir)).counters
        self._reader = stack.enter_context(JournalReader(self.journal))
        self.stats = demo_stats.create(self._stats_path, self._sessions)
        for index in range(self._sessions):
            settings = {"stats_file": str(self._stats_path), "index": index, "instruments": len(SYMBOLS)}
            trader = trader_process("seriatim.tools.demo.trader", aeron_dir=self.aeron_dir, rate=self._rate, **settings)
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
        process = self._venue.process
        if process is None or process.poll() is not None:
            raise NodeFailed(f"the node has exited: {self._venue.last_log_line()}")
        for trader in self._traders:
            if trader.poll() is not None:
                raise NodeFailed(f"a trader has exited with code {trader.returncode}")

    def counters(self) -> dict[str, int]:
        """The node's Aeron counters, by label."""
        return {counter.label: counter.value for counter in self._counters.find(COUNTER_TYPE_ID)}

    def journal_bytes(self) -> int:
        """Bytes of the journal that are in use. The files are larger because they are preallocated."""
        return sum(used_bytes(segment_path(self.journal, first)) for first, _ in scan(self.journal).ranges())

    def follow(self) -> TopOfBook:
        """Apply the journal's new blocks and return the book of the first instrument."""
        for block in self._reader:
            self._replica.apply(block.data)
        levels = self._replica.levels
        return TopOfBook(SYMBOLS[0], levels(1, Side.BUY, BOOK_DEPTH), levels(1, Side.SELL, BOOK_DEPTH))

    def end(self) -> dict[str, Any]:
        """Stop the traders, then the node, and return the node's final state."""
        for trader in self._traders:
            trader.send_signal(signal.SIGTERM)
        deadline = time.monotonic() + TRADER_STOP_S
        for trader in self._traders:
            trader.wait(max(deadline - time.monotonic(), 0.1))
        self._traders.clear()
        return self._venue.stop()

    def __exit__(self, *_: object) -> None:
        self._stack.close()
        self._replica.close()
