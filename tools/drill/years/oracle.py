"""Replays the journal in a private engine, to learn what clients and stores must hold."""

from collections import Counter
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim.engine import EventKind, Side, TimeInForce, event_values
from seriatim.engine.event_rows import EventValues
from seriatim.journal import JournalReader
from seriatim.journal.storage.claims import Claim
from seriatim.recorder.replica import RecordingReplica
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.tools.drill.years.checker import Holdings, YearsChecker

log = Log("seriatim.drill")


class OpenOrder(NamedTuple):
    """A live order. `signed_price` is negative for an offer."""

    session: int
    signed_price: int
    leaves: int
    is_day: bool


@dataclass(slots=True)
class History:
    """The result of all events so far. Each client has an account number of its own."""

    seq: int = 0
    """The seq of the last trade or order change."""
    trades: Counter[int] = field(default_factory=Counter)
    orders: dict[int, OpenOrder] = field(default_factory=dict)
    positions: Counter[int] = field(default_factory=Counter)
    session_by_account: dict[int, int] = field(default_factory=dict)

    def copy(self) -> "History":
        return History(
            self.seq, self.trades.copy(), self.orders.copy(), self.positions.copy(), self.session_by_account.copy()
        )

    def of_venue(self) -> Holdings:
        """The venue's trades, live orders, positions and price levels, for comparison with a store."""
        levels: Counter[int] = Counter()
        for order in self.orders.values():
            levels[order.signed_price] += order.leaves
        live_orders = {order_id: order.leaves for order_id, order in self.orders.items()}
        return Holdings(dict(self.trades), live_orders, dict(self.positions), dict(levels))

    def of_client(self, account: int) -> Holdings:
        """A client's live orders, and its position under its account number."""
        session = self.session_by_account.get(account, 0)
        live_orders = {order_id: order.leaves for order_id, order in self.orders.items() if order.session == session}
        return Holdings(live_orders=live_orders, positions={account: self.positions[session]})

    def apply(self, event: EventValues) -> None:
        """Apply an event of the engine, which names both parties of a trade."""
        sign = 1 if event.side == Side.BUY else -1
        match event.kind:
            case EventKind.ACCEPTED | EventKind.ACCEPTED_EXTENDED:
                is_day = event.time_in_force == TimeInForce.DAY
                self.orders[event.order_id] = OpenOrder(event.session, sign * event.price, event.quantity, is_day)
                self.session_by_account[event.account] = event.session
            case EventKind.CANCELLED:
                del self.orders[event.order_id]
            case EventKind.FILLED:
                self._set_leaves(event.order_id, event.leaves)
                self._set_leaves(event.contra_order_id, event.contra_leaves)
                self._trade(event, sign, event.quantity)
            case EventKind.TRADE_BUSTED:
                self._trade(event, sign, -event.quantity)
            case _:
                return
        self.seq = event.seq

    def _set_leaves(self, order_id: int, leaves: int) -> None:
        order = self.orders.pop(order_id)
        if leaves:
            self.orders[order_id] = order._replace(leaves=leaves)

    def _trade(self, event: EventValues, sign: int, quantity: int) -> None:
        self.trades[event.orig_cl_ord_id] += quantity
        self.positions[event.session] += sign * quantity
        self.positions[event.contra_session] -= sign * quantity


class JournalOracle(Closeable):
    """Follows a journal from its current end, where the state is `history`. Unread blocks are not truncated."""

    def __init__(self, journal: Path, history: History, checker: YearsChecker, key: bytes = b"") -> None:
        self.history, self._checker = history, checker
        with ExitStack() as stack:
            self._claim = stack.enter_context(Claim(journal, "drill"))
            self._reader = stack.enter_context(JournalReader(journal))
            self._replica = stack.enter_context(restore_replica(self._reader, key, log, RecordingReplica))
            replay(remaining_blocks(self._reader), self._replica)
            self._stack = stack.pop_all()

    def catch_up(self) -> History:
        """Apply the journal's new commands, and check the ids that they issued."""
        check_id = self._checker.check_id
        for blocks in remaining_blocks(self._reader):
            for event in event_values(self._replica.record(blocks).events.rows):
                self.history.apply(event)
                if event.kind in (EventKind.ACCEPTED, EventKind.ACCEPTED_EXTENDED):
                    check_id("session id", event.session, event.account)
                    check_id("order id", event.order_id, (event.time_ns, event.seq))
                elif event.kind == EventKind.FILLED:
                    check_id("trade id", event.orig_cl_ord_id, (event.time_ns, event.seq, event.index))
        self._reader.pause()
        self._claim.advance(self._replica.state.index)
        return self.history

    def close(self) -> None:
        self._stack.close()
