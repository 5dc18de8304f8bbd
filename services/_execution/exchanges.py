"""Ends an exchange of replies to replies, which two services that reply to everything would never do."""

from collections.abc import Callable
from typing import Any

from seriatim.client._messages import SequencedMessage

TURNS_MAX = 100
"""A service sends this many replies to replies in one exchange, counted over all of its branches."""
EXCHANGE_LIFE_NS = 60 * 10**9
"""An exchange is forgotten after this pause, which bounds the memory."""


class Exchanges:
    """A service's open exchanges, which are part of its state."""

    def __init__(self) -> None:
        self.is_limited = False
        """True from the service's first record on, so that older logs replay unchanged."""
        self.own_replies: Callable[[], dict[int, int]] = dict
        """Maps the seq of each of its replies in the current batch to that reply's `reply_to`."""
        self._turns: dict[int, tuple[int, int]] = {}
        """By exchange, which is the seq of the service's first message in it: its turns, and the time of the last."""
        self._exchanges: dict[int, tuple[int, int]] = {}
        """The exchange and the time of each turn: by the seq of the reply before it, and later also by its own."""

    def take_turn(self, reply: SequencedMessage, now_ns: int) -> bool:
        """Return True if the service may reply to this reply."""
        if not self.is_limited:
            return True
        own_seq = reply.reply_to if reply.reply_to < reply.seq else 0
        known = self._exchanges.get(own_seq) or self._exchanges.get(self.own_replies().get(own_seq, 0))
        exchange = known[0] if known and now_ns - known[1] < EXCHANGE_LIFE_NS else own_seq
        count, time_ns = self._turns.get(exchange, (0, 0))
        count = count + 1 if now_ns - time_ns < EXCHANGE_LIFE_NS else 1
        if count <= TURNS_MAX:
            self._turns[exchange] = count, now_ns
            self._exchanges.setdefault(reply.seq, (exchange, now_ns))
        return count <= TURNS_MAX

    def end_batch(self, now_ns: int) -> None:
        """Note the seqs of the turns that this batch has logged, and forget old exchanges."""
        if exchanges := self._exchanges:
            exchanges.update([(seq, exchanges[to]) for seq, to in self.own_replies().items() if to in exchanges])
            if now_ns - next(iter(exchanges.values()))[1] >= 2 * EXCHANGE_LIFE_NS:
                self._exchanges, self._turns = (
                    {seq: entry for seq, entry in entries.items() if now_ns - entry[1] < EXCHANGE_LIFE_NS}
                    for entries in (exchanges, self._turns)
                )
        self.own_replies = dict

    def save(self) -> dict[str, Any]:
        """The state after the service's first record, for JSON."""
        tables = {"turns": self._turns, "exchanges": self._exchanges}
        return {name: [[seq, *entry] for seq, entry in entries.items()] for name, entries in tables.items()}

    def load(self, saved: dict[str, Any]) -> None:
        """Reverse `save`."""
        self.is_limited = True
        self._turns, self._exchanges = (
            {seq: (value, time_ns) for seq, value, time_ns in saved[name]} for name in ("turns", "exchanges")
        )
