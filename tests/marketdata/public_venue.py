"""An engine paired with its public books. Each frame becomes a block of a log, from which a `MarketReplica` produces
packets for `Books`. `PublicVenue` has an engine's interface, so the engine tests' random steps can drive it.
"""

from typing import Any

from seriatim.engine import LOGIC_VERSION, Engine, Event, command_body
from seriatim.engine import Command as EngineCommand
from seriatim.journal.format.block import NO_HASH, Block
from seriatim.marketdata import Books, Indication, MarketReplica
from seriatim.schemas import (
    CloseSession,
    Command,
    DropCopy,
    Durability,
    Logoff,
    OpenEpoch,
    OpenSession,
    QueryOutcome,
    Roles,
    SessionEnd,
    Side,
    Tick,
    TradingPhase,
)

SESSIONS = 7, 8, 9
SIDES = Side.BUY, Side.SELL
NO_EXPIRY = 0
INDICATION_PAUSE_MAX_NS = 100_000_000
EVERY_ROLE = Roles.TRADE | Roles.ADMINISTER | Roles.OBSERVE
SEQUENCER_TEMPLATES = {kind.TEMPLATE_ID for kind in (DropCopy, Logoff, QueryOutcome)}


class PublicVenue:
    """An engine, a market data replica and a receiver's books, kept in step."""

    def __init__(self) -> None:
        self.engine, self.market, self.books = Engine(), MarketReplica(7), Books()
        self.phases: set[TradingPhase] = set()
        self._sessions: dict[int, tuple[int, int]] = dict.fromkeys(SESSIONS, (0, 0))
        """By session id: the session's epoch, and the number of its latest command."""
        self._index, self._hash, self._now_ns, self._previous_ns = 1, NO_HASH, 0, 0
        open_epoch = OpenEpoch(
            epoch=1,
            logic_version=LOGIC_VERSION,
            durability=Durability.FSYNC,
            first_session=SESSIONS[0],
            session_expiry=NO_EXPIRY,
        )
        self._sequencer_frame(open_epoch)
        for session in SESSIONS:
            self._open(session)

    def apply(self, session: int, command: EngineCommand, now_ns: int) -> list[Event]:
        """Execute a command, unless it cannot be encoded."""
        try:
            body = command_body(command)
        except ValueError:
            return []
        return self.execute_bytes(session, body, now_ns)

    def execute_bytes(self, session: int, body: bytes, now_ns: int) -> list[Event]:
        """Execute any bytes, except commands that the sequencer handles itself."""
        if int.from_bytes(body[2:4], "little") in SEQUENCER_TEMPLATES:
            return []
        self._previous_ns, self._now_ns = self._now_ns, now_ns
        epoch, number = self._sessions[session]
        self._sessions[session] = epoch, number + 1
        events = self.engine.execute_bytes(session, body, now_ns)
        self._frame(body, session, epoch, number + 1)
        return events

    def tick(self, now_ns: int) -> list[Event]:
        """Advance the time."""
        self._previous_ns, self._now_ns = self._now_ns, now_ns
        events = self.engine.tick(now_ns)
        self._sequencer_frame(Tick())
        return events

    def session_closed(self, session: int, end: SessionEnd) -> list[Event]:
        """End a logon and start the next."""
        end = SessionEnd.DISCONNECTED if end == SessionEnd.EXPIRED else end
        self._previous_ns = self._now_ns
        events = self.engine.session_closed(session, end)
        self._sequencer_frame(CloseSession(session=session, session_epoch=self._sessions[session][0], end=end))
        self._open(session)
        return events

    def check(self, instruments: range) -> None:
        """Assert that the public books match the engine's."""
        assert self.books.feed_state.is_current
        assert self.books.feed_state.counts["wrong"] == 0
        for number in instruments:
            for side in SIDES:
                levels = self.engine.levels(number, side, 1_000)
                assert self.books.levels(number, side, 1_000).tolist() == levels.tolist()
                queues = [(price, self.engine.queue(number, side, price)) for price in levels["price"].tolist()]
                shown = [(row["order_id"], price, row["leaves"]) for price, queue in queues for row in queue]
                assert [tuple(row) for row in self.books.orders(number, side).tolist()] == shown
            self._check_indication(number)

    def _check_indication(self, number: int) -> None:
        due_ns, statistics = self.engine.next_due, self.books.statistics(number)
        if statistics is None:
            return
        self.phases.add(statistics.phase)
        indicative = self.engine.indicative(number)
        if statistics.phase in (TradingPhase.CONTINUOUS, TradingPhase.CLOSED):
            assert statistics.indication is None
        elif (due_ns is None or due_ns > self._now_ns) and self._now_ns - self._previous_ns >= INDICATION_PAUSE_MAX_NS:
            assert statistics.indication == (indicative and Indication(*indicative))

    def _open(self, session: int) -> None:
        epoch, number = self._sessions[session]
        self._sessions[session] = epoch + 1, number
        self.engine.session_opened(session, "")  # ends a grace period
        self._sequencer_frame(OpenSession(session=session, session_epoch=epoch + 1, instance=1, roles=EVERY_ROLE))

    def _sequencer_frame(self, message: Any) -> None:
        self._frame(message.encode(), 0, 0, 0)

    def _frame(self, body: bytes, session: int, epoch: int, number: int) -> None:
        header = Command(
            number=number, acked_through=number, session=session, session_epoch=epoch, crc=0, body_length=len(body)
        )
        command = header.encode() + body
        block = Block.build(self._index, self._index, [command], time_ns=self._now_ns, previous_hash=self._hash)
        self._index, self._hash = self._index + 1, block.hash()
        published = self.market.apply_with_packets(bytes(block.data))
        self.books.take(published.data, published.offsets, published.lengths)
        self.books.updates()
