"""Ends the day and good-till-date orders of a file that has no row for their expiry."""

from heapq import heapify, heappop, heappush

import numpy as np

from seriatim.dataset.importing.rows import ADDS, MARKET_ROW, Action, OrderKey
from seriatim.dataset.times import DAY_NS, SECOND_NS
from seriatim.schemas import TimeInForce

NIGHT_NS = 8 * 3_600 * SECOND_NS
"""A pause of this length ends a trading day. A file does not state its market's hours, which may span midnight."""


class Expiries:
    """The orders that have a deadline."""

    def __init__(self) -> None:
        self._deadlines: dict[OrderKey, int] = {}
        self._heap: list[tuple[int, OrderKey]] = []
        self._day_orders: set[OrderKey] = set()
        self._time_ns = 0

    def insert(self, rows: np.ndarray, expire_times_ns: list[int]) -> np.ndarray:
        """Add an `EXPIRE` row before the first row after each deadline. An expire time of 0 is none."""
        if not (self._deadlines or any(expire_times_ns) or (rows["time_in_force"] == TimeInForce.DAY).any()):
            return rows
        expired: list[tuple[int, int, int, int]] = []
        fields = (rows[name].tolist() for name in ("time_ns", "instrument", "order", "action", "time_in_force"))
        for index, (time_ns, instrument, order, action, duration) in enumerate(zip(*fields, strict=True)):
            if not action:
                continue
            key, deadline_ns = (instrument, order), expire_times_ns[index]
            if action in (Action.DELETE, Action.DELETE_REST):
                self._forget(key)
            expired += ((index, at_ns, *each) for at_ns, each in self._advance(time_ns))
            if action in ADDS:
                self._forget(key)
                if duration == TimeInForce.DAY and not deadline_ns:
                    self._day_orders.add(key)
                    deadline_ns = time_ns + DAY_NS
            if deadline_ns and action in (*ADDS, Action.MODIFY):
                self._deadlines[key] = deadline_ns
                heappush(self._heap, (deadline_ns, key))
        if len(self._heap) > 2 * len(self._deadlines):
            self._heap = [(deadline_ns, key) for key, deadline_ns in self._deadlines.items()]
            heapify(self._heap)
        new = np.zeros(len(expired), MARKET_ROW)
        indices, new["time_ns"], new["instrument"], new["order"] = np.array(expired, np.uint64).reshape(-1, 4).T
        new["action"], new["message"] = Action.EXPIRE, rows["message"][indices]
        return np.insert(rows, indices.astype(int), new)

    def _advance(self, time_ns: int) -> list[tuple[int, OrderKey]]:
        """Remove the orders that ended before `time_ns`, and return them with the time of their end."""
        ended = []
        for key in sorted(self._day_orders) if time_ns - self._time_ns >= NIGHT_NS else ():
            self._deadlines[key] = deadline_ns = self._time_ns + NIGHT_NS - 1
            heappush(self._heap, (deadline_ns, key))
        while self._heap and self._heap[0][0] < time_ns:
            deadline_ns, key = heappop(self._heap)
            if self._deadlines.get(key) == deadline_ns:
                self._forget(key)
                ended.append((max(deadline_ns, self._time_ns), key))
        self._time_ns = max(self._time_ns, time_ns)
        return ended

    def _forget(self, key: OrderKey) -> None:
        self._deadlines.pop(key, None)
        self._day_orders.discard(key)
