"""Looks up instruments by symbol or id."""

from collections.abc import Iterable, Iterator
from difflib import get_close_matches
from operator import index
from typing import SupportsIndex

from seriatim.engine.commands import Instrument
from seriatim.engine.errors import InstrumentLookupError


class InstrumentTable:
    """Instruments by symbol and by id: `table["OAK"].id`, `table[event.instrument].symbol`. Iteration yields the
    instruments. `seriatim.client.fetch_instruments` returns those of a venue.
    """

    def __init__(self, instruments: Iterable[Instrument]) -> None:
        self._instruments = list(dict.fromkeys(instruments))
        # Several per key, because a venue that ran early logic versions can have instruments that share a symbol.
        self._by_key: dict[str | int, list[Instrument]] = {}
        for instrument in self._instruments:
            for key in (instrument.symbol, instrument.id):
                self._by_key.setdefault(key, []).append(instrument)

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
