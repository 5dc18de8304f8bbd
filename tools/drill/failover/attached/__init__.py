"""The readers that `--attach` and `--postgres` add to the drill. Each must receive every execution exactly once."""

import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.errors import ConfigError, NoAnswer, NodeFailed
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log import EventLog
from seriatim.tools.drill.failover.attached import postgres
from seriatim.tools.drill.failover.attached.child import SYMBOL, Child, Line
from seriatim.tools.drill.failover.attached.gateways import add_gateways
from seriatim.tools.drill.failover.executions import IDENTITY, JournalTrades, executions_of, read_trades, tally
from seriatim.tools.drill.failover.settings import FailoverSettings
from seriatim.tools.drill.failover.site import Site
from seriatim.tools.network.namespaces import CLIENTS
from seriatim.tools.synthetic import definition
from seriatim.venue.supervisor.process import SupervisedProcess

INSTRUMENT = 2
ACCOUNTS = {"quickfix": 1, "http": 2}
KNOWN_COLUMNS = {"quickfix": ["order_id", "quantity", "leaves"], "http": IDENTITY}
"""The execution columns that each client can report. FIX has no trade id, so `leaves` distinguishes executions."""
CATCH_UP_S = 60.0
POLL_S = 0.2

Rows = list[tuple[int, ...]]


class Reader(NamedTuple):
    """A reader of executions: `read` returns those received so far, which must eventually match `expected`."""

    read: Callable[[], Rows]
    expected: Rows


def check_attachable(settings: FailoverSettings) -> None:
    """Raise ConfigError if a requested reader cannot run."""
    if settings.attach and find_spec("quickfix") is None:
        raise ConfigError("--attach needs QuickFIX: pip install quickfix-tls")
    if settings.postgres is not None:
        postgres.check_database(settings.postgres)


class AttachedReaders:
    """Starts the readers that `settings` ask for, before anything trades."""

    def __init__(self, stack: ExitStack, folder: Path, settings: FailoverSettings, site: Site) -> None:
        self._site, self._cluster, self._postgres = site, site.cluster, settings.postgres
        self._traders: dict[str, Child] = {}
        self._receiver: Child | None = None
        self._sink: SupervisedProcess | None = None
        launcher = site.launcher(CLIENTS)
        if settings.postgres is not None:
            self._sink = site.venue.add_sink("sink", "postgres", "--to", settings.postgres)
            self._sink.command[:0] = launcher
            self._sink.start()
        if not settings.attach:
            return
        self._cluster.administer(definition(INSTRUMENT, SYMBOL))
        access = add_gateways(site)
        site.repair()
        feed = {"cluster_file": str(self._cluster.file), "aeron_dir": site.venue.aeron_dir}
        self._receiver = Child(stack, "receiver", folder, launcher, **feed)
        self._receiver.wait_for(Line.CONNECTED)
        settings_by_client = {
            "quickfix": {"gateways": access.fix, "store": str(folder)},
            "http": {"gateways": access.http, "ca": str(self._cluster.config.ca)},
        }
        for name, account in ACCOUNTS.items():
            common = {"secret": access.secret, "account": account, "seed": settings.seed + account}
            self._traders[name] = Child(stack, f"{name}_client", folder, launcher, **common, **settings_by_client[name])

    def await_responses(self) -> None:
        """Wait until each gateway's client has the response to an order sent from now on. Raises NodeFailed."""
        for trader, count in [(trader, len(trader.lines(Line.SENT))) for trader in self._traders.values()]:
            trader.wait_for(Line.ACCEPTED, count + 1)
        if self._sink and not self._sink.is_running:
            raise NodeFailed(f"the sink has exited: {self._sink.exit_reason()}\n{self._sink.log_tail()}")

    def finish(self) -> dict[str, dict[str, int]]:
        """Stop the gateways' clients, give all readers time to catch up, and return each one's tally. The native
        clients must have finished.
        """
        for trader in self._traders.values():
            trader.process.terminate()
        for trader in self._traders.values():
            trader.wait_for(Line.STOPPED)
            trader.wait_for(Line.ACCEPTED, len(trader.lines(Line.SENT)))
        trades, tallies = read_trades(self._complete_journal()), {}
        for name, (read, expected) in self._readers(trades).items():
            deadline = time.monotonic() + CATCH_UP_S
            while len(found := read()) < len(expected) and time.monotonic() < deadline:
                time.sleep(POLL_S)
            tallies[name] = tally(found, expected)
        for name, trader in self._traders.items():
            sent, accepted = trader.lines(Line.SENT), trader.lines(Line.ACCEPTED)
            tallies[name] |= tally_orders(sent, accepted, _order_ids(trades, name).tolist())
            tallies[name]["connections"] = len(trader.lines(Line.CONNECTED))
        return tallies

    def _complete_journal(self) -> Path:
        """Wait until the first member's journal holds every command executed so far, and return its path."""
        time.sleep(2 * POLL_S)  # a member's counters lag
        self._cluster.await_caught_up()
        member, deadline = self._cluster.members[0], time.monotonic() + CATCH_UP_S
        seq = member.counters()["executed seq"]
        while journal_end(member.journal) < seq:
            if time.monotonic() > deadline:
                raise NoAnswer(f"member {member.id} did not store seq {seq} within {CATCH_UP_S:g} s")
            time.sleep(POLL_S)
        return member.journal

    def _readers(self, trades: JournalTrades) -> dict[str, Reader]:
        executions = trades.executions
        everything = executions[IDENTITY].tolist()
        readers = {"recorders": Reader(self._recorded, everything * len(self._cluster.members))}
        for name, trader in self._traders.items():
            own = executions[np.isin(executions["order_id"], _order_ids(trades, name))]
            readers[name] = Reader(partial(trader.lines, Line.EXECUTION), own[KNOWN_COLUMNS[name]].tolist())
        if self._receiver:
            takers = executions[: len(executions) // 2][["trade_id", "quantity"]].tolist()
            readers["receiver"] = Reader(partial(self._receiver.lines, Line.EXECUTION), takers)
        if self._postgres is not None:
            readers["postgres"] = Reader(partial(postgres.read_executions, self._postgres), everything)
        return readers

    def _recorded(self) -> Rows:
        rows = []
        for member in self._cluster.members:
            with EventLog(member.event_log) as log:
                for batch in log.range(1, log.next_seq - 1):
                    rows += executions_of(batch.rows)[IDENTITY].tolist()
        return rows


def _order_ids(trades: JournalTrades, client: str) -> np.ndarray:
    return trades.orders["order_id"][trades.orders["account"] == ACCOUNTS[client]]


def tally_orders(sent: Rows, accepted: Rows, order_ids: list[int]) -> dict[str, int]:
    """Compare a client's sent and accepted orders with its order ids in the journal. The sequences must match."""
    differences = tally([(number, order_id) for number, _, order_id in accepted], enumerate(order_ids, 1))
    longest_wait_ns = max(time_ns - sent[number - 1][1] for number, time_ns, _ in accepted)
    return {
        "orders": len(sent),
        "orders_not_once": differences["missing"] + differences["surplus"] + abs(len(order_ids) - len(sent)),
        "longest_wait_ms": round(longest_wait_ns / 1e6),
    }
