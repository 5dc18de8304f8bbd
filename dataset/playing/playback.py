"""Sends a journal's orders to a live venue at a multiple of their original pace."""

import math
import time
from bisect import bisect_right
from collections import Counter, deque
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from seriatim._common.log import Log
from seriatim._core.importing import Player
from seriatim.client import Client, administer
from seriatim.dataset.identity import instruments_at
from seriatim.dataset.playing.targets import find_targets
from seriatim.dataset.source import JournalRange
from seriatim.dataset.times import SECOND_NS
from seriatim.engine import COMMAND, EventKind, InstrumentTable, MassCancel, SetLastPrice
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected, ConfigError, NoAnswer, SeriatimError
from seriatim.schemas import CancelReason, MassCancelResponse, Publish, RejectReason, ReportTrade, SetPhase

log = Log("seriatim.play")

IN_FLIGHT_MAX = 4_096
"""Limit on commands without a response. More would delay other traders' orders, and the response to Ctrl-C."""
WAIT_MAX_S = 0.1
LAG_WARNING_S = 1.0
TEMPLATE_ID = slice(2, 4)
"""The bytes of the template id in an SBE header."""
OPTIONAL = {ReportTrade.TEMPLATE_ID: "reported trades", Publish.TEMPLATE_ID: "messages"}
"""The commands that are left out if the user may not send them."""
ALREADY_FILLED = RejectReason.UNKNOWN_ORDER, RejectReason.QUANTITY_NOT_ABOVE_FILLED
"""Reject reasons expected for a cancel or amend after another trader has filled the order."""


class Playback:
    """Plays a range of a journal in a client's session, after cancelling the orders that the session has. `speed` may
    be infinite, and an empty `symbols` selects all instruments. `on_progress` receives the fraction of the recorded
    time that has passed.
    """

    def __init__(
        self,
        source: JournalRange,
        client: Client,
        speed: float = 1,
        symbols: Sequence[str] = (),
        on_progress: Callable[[float], None] = lambda _: None,
    ) -> None:
        self._source, self._client, self._speed, self._on_progress = source, client, speed, on_progress
        table = _playable(source, instruments_at(source, source.last_seq), symbols)
        self._instruments = [table[symbol] for symbol in dict.fromkeys(symbols)] or list(table)
        if not self._instruments:
            raise ConfigError(f"{source.folder} has no instrument, so there is nothing to play")
        self._end_ns = source.time_of(source.last_seq)
        self._start: tuple[int, float] | None = None
        """The recorded time of the first paced command, and the monotonic time at which it was sent."""
        self._live: set[int] = set()
        self._precautions: set[int] = set()
        """Numbers of the pending commands that matter only if another trader has interfered, and may be rejected."""
        self._answered_at = 0.0
        self._last_trade = self._unseen_lots = 0
        self._last_removal = 0, 0
        """The number of the last command that removed lots of an order, and those lots."""
        self._counts: Counter[str] = Counter()
        self._rejects: Counter[int] = Counter()
        self._lag_max_s = 0.0
        self._reached_ns: int | None = None
        self._is_allowed: dict[int, bool] = {}
        """By template id: whether the venue has accepted the first such administrative command."""
        self._sets_last_prices: bool | None = None

    def run(self) -> None:
        """Play to the end, which leaves the last orders in the book. An error or an interrupt cancels them.

        Raises ConfigError, and the errors of the source and the client.
        """
        targets = find_targets(self._client, self._instruments)
        player = Player(dict(targets), self._source.first_seq)
        self._cancel_all()
        try:
            with self._source.replay() as (replica, runs):
                for run in runs:
                    player.apply(replica.release(), run.data)
                    self._counts["off_grid"] = player.off_grid
                    player.play(self)
            player.finish(None)
            player.play(self)
            self._drain()
        except BaseException:
            try:
                self._cancel_all()
            except SeriatimError as error:
                log.warning("the orders may still be in the book; the next run cancels them", error=str(error))
            raise

    def send(self, times_ns: bytearray, rows: bytearray, bodies: list[bytes], precautions: list[int]) -> None:
        """Send each of the player's commands at its time."""
        self._send(np.frombuffer(times_ns, np.int64), np.frombuffer(rows, COMMAND), deque(bodies), deque(precautions))

    def unseen_lots(self) -> int:
        """Wait for all responses. Return the lots that `Player.UNSEEN_ID` has traded since the last call."""
        self._drain()
        lots, self._unseen_lots = self._unseen_lots, 0
        return lots

    def removed_lots(self) -> int:
        """Wait for all responses. Return the lots that the last command has reduced or cancelled."""
        self._drain()
        number, lots = self._last_removal
        return lots if number == self._client.next_number - 1 else 0

    def sets_last_prices(self) -> bool:
        """True if the venue accepts `SetLastPrice` from this session. It is asked once, with an invalid price."""
        if self._sets_last_prices is None:
            self._drain()
            try:
                administer(self._client, SetLastPrice(0, 0))
            except CommandRejected as error:
                self._sets_last_prices = error.reason not in (RejectReason.NOT_ALLOWED, RejectReason.UNKNOWN_COMMAND)
                if not self._sets_last_prices:
                    log.warning("reported trades trigger no stops, and auctions fill no one", reason=str(error))
        return bool(self._sets_last_prices)

    def _send(self, times_ns: np.ndarray, rows: np.ndarray, bodies: deque[bytes], precautions: deque[int]) -> None:
        client, position = self._client, 0
        # A row of kind 0 stands for one of `bodies`, which is sent alone.
        boundaries = [*np.flatnonzero(rows["kind"] == 0).tolist(), len(rows)]
        while position < len(rows):
            due, wait_s = self._due(times_ns, position)
            end = min(due, position + IN_FLIGHT_MAX - self._in_flight(), boundaries[bisect_right(boundaries, position)])
            if end > position:
                self._note_lag(-wait_s)
                if rows["kind"][position] == 0:
                    sent = int(self._submit(bodies.popleft()))
                    position += 1
                elif sent := client.send(rows[position:end]):
                    position += sent
                else:  # throttled
                    client.wait(WAIT_MAX_S)
                    self._poll()
                    continue
                while precautions and precautions[0] < position:
                    self._precautions.add(client.next_number - position + precautions.popleft())
                    sent -= 1
                self._counts["commands"] += sent
                self._reached_ns = int(times_ns[position - 1]) or self._reached_ns
            else:
                client.wait(min(wait_s, WAIT_MAX_S) if wait_s > 0 else WAIT_MAX_S)
            self._poll()

    def _submit(self, body: bytes) -> bool:
        """Send an encoded command; False if it is left out. Raises ConfigError if the user may not set a phase."""
        template = int.from_bytes(body[TEMPLATE_ID], "little")
        if template in self._is_allowed or template not in (SetPhase.TEMPLATE_ID, *OPTIONAL):
            if is_allowed := self._is_allowed.get(template, True):
                self._client.submit(body)
            return is_allowed
        try:
            self._drain()
            self._count(np.asarray(administer(self._client, body)))
        except CommandRejected as error:
            if name := OPTIONAL.get(template):
                log.warning(f"{name} are left out; the book is unaffected", reason=reject_text(error.reason))
                self._is_allowed[template] = False
                return False
            # In the wrong phase, the orders that an auction collects would trade with each other.
            raise ConfigError(
                f"the venue refused a trading phase change from the journal: {reject_text(error.reason)}; "
                "play as a user with the role administer"
            ) from None
        self._is_allowed[template] = True
        return True

    def _due(self, times_ns: np.ndarray, position: int) -> tuple[int, float]:
        """The index after the last due row, and the seconds until row `position` is due; negative if it is late."""
        next_ns = int(times_ns[position])
        if next_ns == 0:
            return int(times_ns.searchsorted(0, "right")), 0
        if self._start is None:
            self._drain()  # the books are set up before the clock starts
            self._start = next_ns, time.monotonic()
        start_ns, start_s = self._start
        self._on_progress((next_ns - start_ns) / max(self._end_ns - start_ns, 1))
        if math.isinf(self._speed):
            return len(times_ns), 0
        now_ns = start_ns + int((time.monotonic() - start_s) * self._speed * SECOND_NS)
        wait_s = (next_ns - now_ns) / self._speed / SECOND_NS
        return int(times_ns.searchsorted(min(now_ns, self._end_ns), "right")), wait_s

    def _note_lag(self, lag_s: float) -> None:
        if lag_s > LAG_WARNING_S >= self._lag_max_s:
            log.warning("behind the recorded pace; nothing is skipped", lag_s=round(lag_s, 1))
        self._lag_max_s = max(self._lag_max_s, lag_s)

    def _in_flight(self) -> int:
        return self._client.next_number - 1 - self._client.answered

    def _poll(self) -> np.ndarray:
        """Process and return the events that have arrived. Raises NoAnswer if commands get no response in time."""
        client, now = self._client, time.monotonic()
        events = np.asarray(client.poll())
        if len(events) or not self._in_flight():
            self._answered_at = now
        elif now - self._answered_at > (timeout_s := client.config.timeout_s + client.config.reconnect_s):
            raise NoAnswer(f"the venue has not responded for {timeout_s:g} s: check its node's log")
        if len(events):
            self._count(events)
        return events

    def _count(self, events: np.ndarray) -> None:
        kind, ids = events["kind"], events["cl_ord_id"]
        is_fill = kind == EventKind.FILLED
        self._unseen_lots += int(events["quantity"][is_fill & (ids == Player.UNSEEN_ID)].sum())
        for removal in events[(kind == EventKind.REDUCED) | (kind == EventKind.CANCELLED)][-1:]:
            self._last_removal = int(removal["number"]), int(removal["quantity"])
        self._live.update(ids[(kind == EventKind.ACCEPTED) | (kind == EventKind.ACCEPTED_EXTENDED)].tolist())
        self._live.difference_update(ids[(kind == EventKind.CANCELLED) | (is_fill & (events["leaves"] == 0))].tolist())
        is_reject = kind == EventKind.REJECTED
        if answered := self._precautions.intersection(events["number"].tolist()):
            self._precautions -= answered
            is_precaution = np.isin(events["number"], list(answered))
            is_cancel = (kind == EventKind.CANCELLED) & (events["reason"] == CancelReason.REQUESTED)
            self._counts["displaced"] += int((is_precaution & is_cancel).sum())
            is_reject &= ~is_precaution
        for reason in events["reason"][is_reject].tolist():
            if reason not in self._rejects and reason not in ALREADY_FILLED:
                log.warning("the venue rejects commands, so its book will differ", reason=reject_text(reason))
            self._rejects[reason] += 1
        for trade in events["orig_cl_ord_id"][is_fill].tolist():  # the session gets both sides of its own trades
            self._counts["self_trades" if trade == self._last_trade else "trades"] += 1
            self._last_trade = trade

    def _drain(self) -> None:
        self._poll()
        while self._in_flight():
            self._client.wait(WAIT_MAX_S)
            self._poll()

    def _cancel_all(self) -> None:
        self._answered_at = time.monotonic()
        events = administer(self._client, MassCancel())
        deadline = time.monotonic() + self._client.config.timeout_s
        while not (
            (events["kind"] == EventKind.MASS_CANCELLED) & (events["reason"] == MassCancelResponse.COMPLETED)
        ).any():
            if self._client.wait(WAIT_MAX_S):
                deadline = time.monotonic() + self._client.config.timeout_s
            elif time.monotonic() > deadline:
                raise NoAnswer("the venue has not confirmed the cancel of the session's orders: try again")
            events = self._poll()
        self._drain()
        self._live.clear()

    def result(self) -> dict[str, Any]:
        """The totals so far."""
        counts, rejects = self._counts, self._rejects.copy()
        return {
            "session": self._client.session,
            "commands": counts["commands"],
            "trades": counts["trades"],
            "trades_with_others": counts["trades"] - counts["self_trades"],
            "already_filled": sum(rejects.pop(reason, 0) for reason in ALREADY_FILLED),
            "displaced": counts["displaced"],
            "off_grid": counts["off_grid"],
            "rejected": {RejectReason(reason).name.lower(): count for reason, count in rejects.items()},
            "live_orders": len(self._live),
            "reached_ns": self._reached_ns,
            "lag_max_s": round(self._lag_max_s, 4),
            "seconds": round(time.monotonic() - self._start[1], 3) if self._start else 0,
        }


def _playable(source: JournalRange, table: InstrumentTable, symbols: Sequence[str]) -> InstrumentTable:
    """The instruments that are listed at any time in the range. Raises ConfigError if a selected one changes its id."""
    if not table.retired:
        return table
    earlier = instruments_at(source, source.first_seq - 1).retired
    retired = [table[each] for each in table.retired if each not in earlier]
    ids_per_symbol = Counter(terms.symbol for terms in (*table, *retired))
    for terms in retired:
        current = table.current(terms.id)
        is_wanted = not symbols or terms.symbol in symbols or current.symbol in symbols
        if is_wanted and (current != terms or ids_per_symbol[terms.symbol] > 1):
            change = "listed again" if current == terms else "amended"
            raise ConfigError(f"{terms.symbol} is {change} in this range: play each part, with --until and --since")
    return InstrumentTable([*table, *retired])
