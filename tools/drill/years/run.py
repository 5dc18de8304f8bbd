"""Runs the trading days, and checks every client and store after each."""

import random
import shutil
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import islice
from pathlib import Path
from typing import Any

from seriatim.engine import BustTrade, SetPhase, TimeInForce, TradingPhase
from seriatim.engine.state.limits import TRADES_RETAINED
from seriatim.errors import NoAnswer, SeriatimError
from seriatim.journal.storage.bounds import journal_start
from seriatim.metrics.counters import counts
from seriatim.tools.drill.years.accounts import Accounts
from seriatim.tools.drill.years.checker import Holdings, YearsChecker, difference
from seriatim.tools.drill.years.incidents import RESTORES, Incident
from seriatim.tools.drill.years.measurements import Day, disk_mib, growing, growth, memory_mib
from seriatim.tools.drill.years.oracle import History, JournalOracle
from seriatim.tools.drill.years.venue import DrillVenue, run_command
from seriatim.tools.synthetic import MID_TICKS, definition
from seriatim.tools.traders.base import BARRIER, INSTRUMENT, SYMBOL, TIMEOUT_S, Order, Trader, order_near_mid
from seriatim.tools.traders.fix import FixTrader
from seriatim.tools.traders.python import new_order

ONE_DAY_ACCOUNT_BASE = 1_000
"""Each day a new session sends an order, with this account number plus the day."""
ABSENCE_PROBABILITY = 0.4
"""Probability that the second client of a protocol skips a day. The first client trades every day."""
BATCH_ORDERS = 200
GOOD_TILL_CANCEL_ORDERS = 4
"""Good-till-cancel orders per client and half day. The rest are day orders."""
ORDERS_KEPT = 8
"""Each morning a client cancels its orders, except the oldest and this many of the newest."""
BUSTABLE_MAX = 10_000
BACKUPS_KEPT = 2
POLL_S = 0.1
WARM_UP_TIMEOUT_S = 600.0


class YearsDrill:
    """Drives a started, empty venue with two clients per protocol, which send up to `orders` orders a day in all."""

    def __init__(self, venue: DrillVenue, *, orders: int, seed: int) -> None:
        venue.administer(definition(INSTRUMENT, SYMBOL, tick_exponent=-2))
        self.venue, self.checker = venue, YearsChecker()
        self.days: list[Day] = []
        self.oracle = JournalOracle(venue.journal, History(), self.checker, venue.node.key)
        self.accounts = Accounts(venue, self.checker)
        self.traders = self.accounts.traders
        self._orders, self._random = orders, random.Random(seed)
        self._backups: list[tuple[Path, History]] = []
        self._logon_ms: dict[str, float] = {}

    def warm_up(self) -> None:
        """Trade for an unmeasured day, until the venue retains its maximum number of bustable trades. Snapshots and
        memory grow until then.
        """
        self._log_on(self.traders)
        while len(self.oracle.catch_up().trades) < TRADES_RETAINED:
            for trader in self.traders:
                orders = (self._random_order(is_good_till_cancel=False) for _ in range(BATCH_ORDERS))
                trader.trade([order._replace(price=MID_TICKS) for order in orders])
        self._close_day(self.traders)
        self.check_stores(WARM_UP_TIMEOUT_S)

    def trade_day(self, incident: Incident) -> None:
        """Trade for a day with an incident at noon, close, and check."""
        with self.day(incident):
            self._inject(incident)

    @contextmanager
    def day(self, incident: str, *, all_present: bool = False) -> Iterator[None]:
        """Like `trade_day`, with the `with` block as the incident. With `all_present` no client is absent."""
        self.checker.day += 1
        self._logon_ms = {}
        present = [
            each
            for each in self.traders
            if each.account % 2 or self._random.random() > ABSENCE_PROBABILITY or all_present
        ]
        for trader in self.traders:
            if trader not in present and trader.protocol != FixTrader.protocol:  # only FIX reports are held
                self.accounts.expected_notices[trader].add("gap")
        self.venue.administer(new_order(1, BARRIER, ONE_DAY_ACCOUNT_BASE + self.checker.day))
        self._log_on(present)
        for trader in present:
            for order_id in sorted(trader.live_orders())[1:-ORDERS_KEPT]:
                trader.cancel(order_id)
        self._trade_half_day(present)
        self.oracle.catch_up()
        yield
        if incident not in (Incident.NONE, Incident.BACKUP):
            kind = ", restored" if incident in RESTORES else ", cold"
            self._log_on(present, "" if incident == Incident.NODE_RESTART else kind)
        self._trade_half_day(present)
        self._bust_a_trade()
        self._close_day(present)
        self.check_stores()
        self._measure(incident)

    def result(self) -> dict[str, Any]:
        """The counts and the verdict, as a dict for `emit`."""
        notices = Counter(f"{each.protocol}_{kind}" for each in self.traders for kind in each.notices.elements())
        verdict, grown = self.checker.as_dict(), growing(self.days)
        return {
            "days": len(self.days),
            "incidents": dict(Counter(day.incident for day in self.days if day.incident != Incident.NONE)),
            "truncated_seqs": journal_start(self.venue.journal) - 1,
            "notices": dict(sorted(notices.items())),
            **growth(self.days),
            "growing": grown,
            **verdict,
            "passed": verdict["passed"] and not grown,
        }

    def close(self) -> None:
        """End the clients' connections and stop reading the journal."""
        for trader in self.traders:
            with suppress(SeriatimError):
                trader.log_off()
        self.oracle.close()

    def _log_on(self, traders: list[Trader], suffix: str = "") -> None:
        for trader in traders:
            start = time.monotonic()
            trader.catch_up()
            elapsed_ms = round((time.monotonic() - start) * 1e3, 1)
            name = trader.protocol + suffix
            self._logon_ms[name] = max(self._logon_ms.get(name, 0), elapsed_ms)

    def expect_notice(self, kind: str) -> None:
        """Allow each client to be notified of a `gap` or a `restore` until its next check."""
        for kinds in self.accounts.expected_notices.values():
            kinds.add(kind)

    def _trade_half_day(self, traders: list[Trader]) -> None:
        count = max(self._orders // (2 * len(self.traders)), 1)
        for first in range(0, count, BATCH_ORDERS):
            for trader in traders:
                numbers = range(first, min(first + BATCH_ORDERS, count))
                trader.trade(
                    [self._random_order(is_good_till_cancel=number < GOOD_TILL_CANCEL_ORDERS) for number in numbers]
                )

    def _random_order(self, *, is_good_till_cancel: bool) -> Order:
        time_in_force = TimeInForce.GOOD_TILL_CANCEL if is_good_till_cancel else TimeInForce.DAY
        return order_near_mid(self._random, 5, time_in_force)

    def _bust_a_trade(self) -> None:
        """Bust one of the latest trades, which may be from before the incident or from an earlier day."""
        trades = reversed(self.oracle.catch_up().trades.items())
        if latest := [trade for trade, lots in islice(trades, min(self._orders, BUSTABLE_MAX)) if lots]:
            self.venue.administer(BustTrade(self._random.choice(latest)))

    def _inject(self, incident: Incident) -> None:
        venue = self.venue
        if incident == Incident.BACKUP:
            self._back_up()
        elif incident == Incident.NODE_RESTART:
            venue.node.stop()
        elif incident != Incident.NONE:
            venue.kill()
        if incident in (Incident.LOST_LOGS, Incident.LOST_DISK):
            shutil.rmtree(venue.log)
            shutil.rmtree(venue.public_log)
            self.expect_notice("gap")
        if incident in RESTORES:
            self._restore(is_disk_lost=incident == Incident.LOST_DISK)
        venue.start(take_back=incident in RESTORES)

    def _back_up(self) -> None:
        """Back up into a new directory, so that the backup begins where the truncated journal does."""
        copy = self.venue.journal.with_name(f"backup-{self.checker.day}")
        run_command("journal", "backup", self.venue.journal, copy)
        self._backups.append((copy, self.oracle.catch_up().copy()))
        if len(self._backups) > BACKUPS_KEPT:
            shutil.rmtree(self._backups.pop(0)[0])

    def _restore(self, *, is_disk_lost: bool) -> None:
        """Restore a random backup. Later ones belong to the lost history, and are deleted."""
        for _ in range(self._random.randrange(len(self._backups))):
            shutil.rmtree(self._backups.pop()[0])
        copy, history = self._backups[-1]
        self.expect_notice("restore")
        self.expect_notice("gap")  # reports that are unconfirmed in the backup may since have been deleted
        with self.replacing_journal(history):
            if is_disk_lost:
                shutil.rmtree(self.venue.journal)
            run_command("journal", "restore", copy, self.venue.journal)

    @contextmanager
    def replacing_journal(self, history: History) -> Iterator[None]:
        """Stop reading the journal while the `with` block replaces it by one that ends with `history`."""
        self.oracle.close()
        yield
        self.oracle = JournalOracle(self.venue.journal, history.copy(), self.checker, self.venue.node.key)

    def _close_day(self, traders: list[Trader]) -> None:
        """Close the market until the day's orders are cancelled, and check the clients."""
        self.venue.administer(SetPhase(TradingPhase.CLOSED))
        if not self._await(lambda: not any(order.is_day for order in self.oracle.catch_up().orders.values())):
            raise NoAnswer(f"the day's orders were not cancelled within {TIMEOUT_S:g} s of the close")
        self.venue.administer(SetPhase(TradingPhase.CONTINUOUS))
        for trader in traders:
            trader.trade([BARRIER])
            self.accounts.check(trader, self.oracle.catch_up().of_client(trader.account))
            trader.log_off()

    def check_stores(self, timeout_s: float = TIMEOUT_S) -> None:
        """Compare each store with the journal. A store that differs gets `timeout_s` to catch up."""
        history = self.oracle.catch_up()
        self._await(lambda: self._sinks_have_reached(history.seq), timeout_s)
        readers = {kind: store.read for kind, store in self.venue.stores.items()}
        for name, read in (readers | {"market data": self.accounts.read_book}).items():
            self._check_store(name, read, history.of_venue(), timeout_s)

    def _sinks_have_reached(self, seq: int) -> bool:
        seqs = [count.value for count in counts(self.venue.aeron_dir) if (count.who, count.name) == ("sink", "seq")]
        return sum(sink_seq >= seq for sink_seq in seqs) >= len(self.venue.sinks)

    def _check_store(self, name: str, read: Callable[[], Holdings], expected: Holdings, timeout_s: float) -> None:
        deadline = time.monotonic() + timeout_s
        while difference(found := read(), expected) and time.monotonic() < deadline:
            self.venue.check_running()
            time.sleep(POLL_S)
        self.checker.check_holdings("stores", name, found, expected)

    def _await(self, condition: Callable[[], bool], timeout_s: float = TIMEOUT_S) -> bool:
        """Wait for `condition`; return False on timeout. Raises NodeFailed if a process exits."""
        deadline = time.monotonic() + timeout_s
        while not (is_met := condition()) and time.monotonic() < deadline:
            self.venue.check_running()
            time.sleep(POLL_S)
        return is_met

    def _measure(self, incident: str) -> None:
        """Record the day's measurements. Then delete what a restore has set aside, as an operator would."""
        venue = self.venue
        venue.check_running()
        logs = {"journal": venue.journal, "event log": venue.log, "public log": venue.public_log}
        memory = {name: memory_mib(each.process.pid) for name, each in venue.processes.items() if each.process}
        self.days.append(Day(incident, {name: disk_mib(path) for name, path in logs.items()}, memory, self._logon_ms))
        for pattern in ("*.replaced-*", "*/set-aside-*"):
            for path in venue.journal.parent.glob(pattern):
                shutil.rmtree(path)
