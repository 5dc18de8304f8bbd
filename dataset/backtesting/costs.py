"""The fees and contract multipliers of a backtest, and its totals after costs."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from decimal import Decimal, localcontext
from difflib import get_close_matches
from typing import NamedTuple

from seriatim.dataset.identity import current_ids, instruments_at
from seriatim.dataset.journal import Journal
from seriatim.engine import Instrument, InstrumentLookupError, InstrumentTable, Side
from seriatim.engine.position import WIDE, Position
from seriatim.errors import ConfigError

Amount = Decimal | float | str
BySymbol = Amount | Mapping[str, Amount] | Mapping[str | None, Amount] | None
"""One amount for all symbols, or an amount by symbol, where the key None stands for all others."""

AMOUNT_MAX = 10**12
"""Bounds a fee per lot and a multiplier, like a price in ticks, so that every fee fits an Arrow decimal."""
ROLES = "maker", "taker"


class Costs(NamedTuple):
    """The costs of one instrument."""

    maker_fee_rate: Decimal = Decimal(0)
    taker_fee_rate: Decimal = Decimal(0)
    maker_fee_per_lot: Decimal = Decimal(0)
    taker_fee_per_lot: Decimal = Decimal(0)
    multiplier: Decimal = Decimal(1)

    def fee(self, liquidity: str, price: Decimal, quantity: Decimal, lot_size: Decimal) -> Decimal:
        """The fee of a fill. In an auction both parties pay the taker's fees, as at a venue with funds."""
        is_maker = liquidity == "added"
        rate = self.maker_fee_rate if is_maker else self.taker_fee_rate
        per_lot = self.maker_fee_per_lot if is_maker else self.taker_fee_per_lot
        with localcontext(WIDE):
            return abs(price * quantity * self.multiplier) * rate + quantity / lot_size * per_lot


class Holding(NamedTuple):
    """The totals of the fills so far in one instrument."""

    costs: Costs
    positions: Mapping[int, Position] = {}
    """The position under each id that the instrument has had."""
    bought: Decimal = Decimal(0)
    fees: Decimal = Decimal(0)

    @property
    def position(self) -> Decimal:
        """The quantity held; negative if short."""
        with localcontext(WIDE):
            return sum((each.quantity for each in self.positions.values()), Decimal(0))

    @property
    def sold(self) -> Decimal:
        """The quantity sold."""
        return WIDE.subtract(self.bought, self.position)

    def after(self, terms: Instrument, side: Side, price: Decimal, quantity: Decimal, fee: Decimal) -> "Holding":
        """The totals with one more fill."""
        before = self.positions.get(terms.id) or Position(terms.tick_size, terms.lot_size)
        positions = {**self.positions, terms.id: before.after(side, terms.to_lots(quantity), terms.to_ticks(price))}
        bought = WIDE.add(self.bought, quantity) if side == Side.BUY else self.bought
        return Holding(self.costs, positions, bought, WIDE.add(self.fees, fee))

    def profit(self, mark: Decimal | None) -> Decimal | None:
        """The profit after fees, with the position valued at `mark`. None for a position without a mark."""
        if mark is None and self.position:
            return None
        with localcontext(WIDE):
            gross = sum((each.profit(mark or Decimal(0)) for each in self.positions.values()), Decimal(0))
            return gross * self.costs.multiplier - self.fees


class CostSchedule:
    """The costs of all instruments, from the arguments of `backtest` with the same names. Raises ConfigError."""

    def __init__(self, **arguments: BySymbol) -> None:
        self._fields: dict[str | None, dict[str, Decimal]] = {None: {}}
        """The fields of `Costs` that are given for each symbol, and under None those for all symbols."""
        for name, argument in arguments.items():
            if argument is not None:
                for symbol, amount in argument.items() if isinstance(argument, Mapping) else [(None, argument)]:
                    self._add(name, symbol, amount)

    def _add(self, name: str, symbol: object, amount: Amount) -> None:
        if not isinstance(symbol, str | None):
            raise ConfigError(f"{name} has the key {symbol!r}; its keys must be symbols, or None for all others")
        fields, scope = self._fields.setdefault(symbol, {}), "" if symbol is None else f" of {symbol}"
        number = parse_amount(name, name.replace("_", " ") + scope, amount)
        for field in [name] if name in Costs._fields else [f"{role}_{name}" for role in ROLES]:
            if field in fields:
                role, _, kind = field.replace("_", " ").partition(" ")
                raise ConfigError(
                    f"the {kind}{scope} applies to makers and takers, and contradicts the {role} {kind}{scope}: "
                    f"give either the {kind}, or the maker's and the taker's"
                )
            fields[field] = number

    def check_symbols(self, *recordings: Journal) -> None:
        """Raise InstrumentLookupError for a symbol that no recording has, and ConfigError as `by_instrument` does."""
        if not (symbols := [symbol for symbol in self._fields if symbol is not None]):
            return
        tables = []
        for recorded in recordings:
            unwatched = recorded.source.between()
            unwatched.on_progress = None
            tables.append(instruments_at(unwatched, recorded.last_seq))
            self.by_instrument(tables[-1])
        for symbol in symbols:
            if not any(table.history(symbol) for table in tables):
                similar = get_close_matches(symbol.upper(), [terms.symbol for table in tables for terms in table], 1)
                advice = f"did you mean {similar[0]!r}?" if similar else "correct or remove them"
                raise InstrumentLookupError(f"there are costs for {symbol!r}, which the recording lacks; {advice}")

    def by_instrument(self, table: InstrumentTable) -> dict[int, Costs]:
        """The costs by instrument id. A symbol stands for every instrument that has had it, across amendments.

        Raises ConfigError if two symbols of one instrument have different costs.
        """
        latest = current_ids(table)
        own = {each: dict[str, Decimal]() for each in latest.values()}
        for symbol, fields in self._fields.items():
            for terms in () if symbol is None else table.history(symbol):
                given = own[latest[terms.id]]
                if any(given.setdefault(field, number) != number for field, number in fields.items()):
                    raise ConfigError(f"the instrument {symbol} has other costs under another of its symbols: give one")
        return {each: Costs(**self._fields[None] | own[latest[each]]) for each in latest}


_RANGES: dict[str, tuple[Callable[[Decimal], bool], str]] = {
    "fee_rate": (
        lambda rate: -1 < rate < 1,
        "a fraction of the traded value between -1 and 1, such as 0.0001 for one basis point",
    ),
    "fee_per_lot": (lambda fee: -AMOUNT_MAX <= fee <= AMOUNT_MAX, "an amount of currency up to 10^12, such as 0.85"),
    "multiplier": (lambda factor: 0 < factor <= AMOUNT_MAX, "a number above 0 and up to 10^12, such as 50"),
}


def parse_amount(name: str, label: str, amount: Amount) -> Decimal:
    """An argument's amount as it was written, so that 0.0001 is exact. Raises ConfigError, which calls it `label`."""
    is_valid, expected = next(each for kind, each in _RANGES.items() if name.endswith(kind))
    with suppress(ArithmeticError):
        if (number := Decimal(str(amount))).is_finite() and is_valid(number):
            return number
    raise ConfigError(f"the {label} is {amount!r}; it must be {expected}")
