"""Journals of one venue whose histories diverge at restores, and their event logs.

early ─┬─ later ─┬─ lost                     `early`, `later` and `short` are backups
       │         └─ second
       ├─ quiet ── after_quiet               `quiet` adds only a node start; `after_quiet` keeps only its last segment
       ├─ by_hand                            without the backup's mark, so epochs and ids repeat
       └─ restored ── short ─┬─ short_lost   `short` is truncated, so these two logs begin at a snapshot
                             └─ short_restored
"""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

import numpy as np

from seriatim import Client, ClientConfig, Node
from seriatim.client import administer
from seriatim.engine import BustTrade, CancelOrder, EventKind, ReplaceOrder, ReportExecution, ReportTrade
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.meta import Meta
from seriatim.schemas import Side
from tests.bus.bus_help import flow, instrument, order, replayed, run_command, send_all, small_config
from tests.recorder.recorder_help import remove_segments
from tests.waiting import TIMEOUT_S

ORDERS = 60


class Histories:
    """Creates the journals in `folder`."""

    def __init__(self, folder: Path, aeron_dir: str) -> None:
        self.folder, self._aeron_dir, self._seeds = folder, aeron_dir, count(1)
        self._make_lost()
        self._branch("later", "second")
        with self._node(self._copy("early", "quiet")):
            pass
        run_command("journal", "snapshot", folder / self._copy("quiet", "after_quiet"))
        self._day("after_quiet", "ASH")
        remove_segments(folder / "after_quiet", 1)
        with Meta(folder / self._copy("early", "unmarked")) as meta:
            meta.end_backup(replayed(folder / "unmarked").index)
        self._branch("unmarked", "by_hand", days=2)
        self._branch("early", "restored", days=2)
        self._make_short()

    def log(self, name: str) -> Path:
        """Return the event log of a journal, which is recorded on first use."""
        if not (log := self.folder / f"{name}_log").exists():
            run_command("recorder", self.folder / name, log, "--once", "--aeron-dir", self._aeron_dir)
        return log

    def _make_lost(self) -> None:
        """Build `lost`. After the backup `early`, it cancels and replaces earlier orders and busts earlier trades."""
        with self._node("lost"), self._client() as first, self._client() as second:
            first.call(instrument(1, "OAK"))
            trades = self._trade(first, second)
            first.call(order(9_001, Side.BUY, 20_000, 1_000_000, account=7))  # takes all asks, and rests
            first.call(order(9_002, Side.SELL, 30_000))
            (partial_fill,) = _trade_ids(second.call(order(9_003, Side.SELL, 20_000, 3, account=8)))
            administer(first, ReplaceOrder(9_004, 9_001, price=9_000, quantity=900_000))
            administer(first, BustTrade(trades.pop()))
            for quantity in (4, 5, 6):
                administer(first, ReportTrade(1, 20_000, quantity))
            administer(first, ReportExecution(9_004, 4))
            administer(first, BustTrade(partial_fill + 1))
            backup(self.folder / "lost", self.folder / "early")
            for trade in (trades[0], partial_fill, partial_fill + 2):
                administer(first, BustTrade(trade))
            administer(first, CancelOrder(9_002))
            administer(first, ReplaceOrder(9_005, 9_004, price=8_000, quantity=800_000))
            first.call(instrument(2, "ELM"))
            administer(first, BustTrade(self._trade(first, second, instruments=2)[0]))
            backup(self.folder / "lost", self.folder / "later")
            self._trade(first, second)
        self._day("lost")

    def _make_short(self) -> None:
        journal = self.folder / self._copy("restored", "long")
        for _ in range(2):
            self._day("long")
            run_command("journal", "snapshot", journal)
        self._day("long")
        self.log("long")  # only blocks that an event log covers can be truncated
        run_command("journal", "truncate", journal)
        backup(journal, self.folder / "short")
        with self._node(self._copy("short", "short_lost")), self._client() as first, self._client() as second:
            administer(first, BustTrade(self._trade(first, second)[0]))
        self._branch("short", "short_restored")

    def _branch(self, source: str, name: str, days: int = 1) -> None:
        self._copy(source, name)
        for _ in range(days):
            self._day(name, "ELM" if source == "later" else "ASH")

    def _day(self, name: str, symbol: str = "") -> None:
        with self._node(name), self._client() as first, self._client() as second:
            if symbol:
                first.call(instrument(2, symbol))
            self._trade(first, second, instruments=2)

    def _trade(self, *clients: Client, instruments: int = 1) -> list[int]:
        """Send random orders, and return the ids of the trades."""
        trades: set[int] = set()
        for client in clients:
            seed = next(self._seeds)
            commands = flow(seed, ORDERS, first_id=seed * ORDERS, instruments=instruments)
            commands["account"] = client.session * 4 % 2**32 + commands["cl_ord_id"] % 2
            trades.update(_trade_ids(send_all(client, commands)))
        return sorted(trades)

    def _copy(self, source: str, name: str) -> str:
        shutil.copytree(self.folder / source, self.folder / name, ignore=shutil.ignore_patterns("*.claim"))
        return name

    @contextmanager
    def _node(self, name: str) -> Iterator[None]:
        with Node(small_config(self.folder / name, self._aeron_dir)):
            yield

    def _client(self) -> Client:
        return Client(ClientConfig(aeron_dir=self._aeron_dir, timeout_s=TIMEOUT_S))


def _trade_ids(events: np.ndarray) -> list[int]:
    """Return the trade ids of the fills. A fill's row has its trade id in `orig_cl_ord_id`."""
    return events["orig_cl_ord_id"][events["kind"] == EventKind.FILLED].tolist()
