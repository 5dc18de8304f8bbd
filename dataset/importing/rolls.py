"""Databento's continuous symbols, such as ES.v.0, which stand for one futures contract after another."""

import re
from collections.abc import Sequence

import numpy as np

from seriatim.dataset.importing.rows import MARKET_ROW, Action
from seriatim.dataset.times import format_time
from seriatim.engine import Instrument


def is_continuous(symbol: str) -> bool:
    """True for a root, a roll rule (calendar, open interest or volume) and a rank."""
    return re.fullmatch(r".+\.[cnv]\.\d+", symbol) is not None


class Rolls:
    """The changes of one symbol's contract. The files have no more data for the old one, so it is halted."""

    def __init__(self, symbol: str, contracts: Sequence[Instrument], notes: list[str]) -> None:
        self._symbol, self._notes = symbol, notes
        self._names = {terms.id: terms.symbol for terms in contracts}
        self._current = 0
        self._halted: set[int] = set()

    def insert(self, rows: np.ndarray) -> np.ndarray:
        """Add the rows of each roll before the new contract's first row, and note it."""
        indices = np.flatnonzero(np.isin(rows["instrument"], list(self._names)))
        added: list[tuple[int, int, int]] = []
        for index in indices[np.diff(rows["instrument"][indices], prepend=self._current) != 0].tolist():
            old, self._current = self._current, int(rows["instrument"][index])
            if not old:
                continue
            added.append((index, old, Action.HALT))
            if self._current in self._halted:
                added.append((index, self._current, Action.RESUME))
            self._halted.add(old)
            self._notes.append(
                f"{self._symbol} rolls to another contract at {format_time(int(rows['time_ns'][index]))}: "
                f"{self._names[old]} is halted, and {self._names[self._current]} has its own orders, position and costs"
            )
        new = np.zeros(len(added), MARKET_ROW)
        positions, new["instrument"], new["action"] = np.array(added, np.int64).reshape(-1, 3).T
        new["message"], new["time_ns"] = rows["message"][positions], rows["time_ns"][positions]
        return np.insert(rows, positions, new) if added else rows
