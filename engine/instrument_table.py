"""Looks up instruments by symbol or id."""

from collections.abc import Iterable, Iterator, Mapping
from difflib import get_close_matches
from operator import index
from typing import Self, SupportsIndex

import numpy as np

from seriatim.engine.commands import Instrument
from seriatim.engine.errors import InstrumentLookupError
from seriatim.engine.terms import instrument_of, retirements


class InstrumentTable:
    """Instruments by symbol and by id: `table["OAK"].id`, `table[event.instrument].symbol`. Iteration yields the
    instruments. `seriatim.client.fetch_instruments` returns a venue's table.

    A retired (delisted or amended) instrument can be looked up only by id, and iteration skips it.
    """

    def __init__(self, instruments: Iterable[Instrument], retired: Mapping[int, int | None] | None = None) -> None:
        self.retired: dict[int, int | None] = dict(retired or {})
        """The retired ids, each with its successor, or None if it was delisted."""
        self._instruments: list[Instrument] = []
        # Several per key, because a venue that ran early logic versions can have instruments that share a symbol.
        self._by_key: dict[str | int, list[Instrument]] = {}
        self._retired_by_symbol: dict[str, list[Instrument]] = {}
        for instrument in dict.fromkeys(instruments):
            self._by_key.setdefault(instrument.id, []).append(instrument)
            if instrument.id not in self.retired:
                self._instruments.append(instrument)
                self._by_key.setdefault(instrument.symbol, []).append(instrument)
            else:
                self._retired_by_symbol.setdefault(instrument.symbol, []).append(instrument)

    @classmethod
    def from_listings(cls, terms: np.ndarray) -> Self:
        """Build a table from a `LINKED_LISTING` array, or from a `LISTING` array in its original order."""
        return cls(map(instrument_of, terms), retirements(terms))

    def with_listings(self, terms: np.ndarray) -> Self:
        """Return a table updated with the definitions and retirements in an array that `from_listings` takes."""
        if not len(terms):
            return self
        known = (*self, *(self[each] for each in self.retired), *map(instrument_of, terms))
        return type(self)({each.id: each for each in known}.values(), self.retired | retirements(terms))

    def current(self, instrument: int) -> Instrument:
        """Return the latest terms of the instrument that has or had this id."""
        while (successor := self.retired.get(instrument)) is not None:
            instrument = successor
        return self[instrument]

    def history(self, symbol: str) -> list[Instrument]:
        """Return the retired definitions with this symbol by ascending id, and then the listed ones."""
        retired = sorted(self._retired_by_symbol.get(symbol, ()), key=lambda each: each.id)
        return retired + self._by_key.get(symbol, [])

    @property
    def next_id(self) -> int:
        """The highest id ever used, plus one."""
        return max((key for key in self._by_key if isinstance(key, int)), default=0) + 1

    def __getitem__(self, key: str | SupportsIndex) -> Instrument:
        """Return the instrument with this symbol or id. Raises `InstrumentLookupError` unless there is exactly one."""
        key = key if isinstance(key, str) else index(key)
        found = self._by_key.get(key, ())
        if len(found) == 1:
            return found[0]
        name = f"the symbol {key!r}" if isinstance(key, str) else f"the id {key}"
        if found:
            listed = ", ".join(f"{instrument.id} ({instrument.symbol})" for instrument in found)
            raise InstrumentLookupError(f"several instruments have {name}: {listed}; use a symbol or id that is unique")
        if isinstance(key, str) and (former := self.history(key)):
            current = self.current(former[-1].id)
            status = "delisted" if current.id in self.retired else f"renamed to {current.symbol!r}"
            raise InstrumentLookupError(f"no instrument has {name}; it was {status}")
        similar = get_close_matches(str(key).upper(), [instrument.symbol for instrument in self], n=1)
        advice = f"did you mean {similar[0]!r}?" if similar else "if it is new, fetch the instruments again"
        raise InstrumentLookupError(f"no instrument has {name}; {advice}")

    def __contains__(self, key: object) -> bool:
        return key in self._by_key

    def __iter__(self) -> Iterator[Instrument]:
        return iter(self._instruments)

    def __len__(self) -> int:
        return len(self._instruments)

    def __repr__(self) -> str:
        return f"InstrumentTable({self._instruments!r})"
