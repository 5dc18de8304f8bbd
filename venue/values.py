"""Prices, rates, symbols and phase names, as an operator writes them in a venue file or on the command line."""

import re
from decimal import Decimal, InvalidOperation
from typing import Any

import click

from seriatim.engine import TradingPhase
from seriatim.engine.amounts import EXACT, from_millionths, rate_text
from seriatim.engine.state.limits import FEE_RATE_MAX

INT64_MAX = 2**63 - 1
"""Upper bound of ticks, lots, values and nanoseconds."""
DIGITS_MAX, EXPONENT_MIN, EXPONENT_MAX = 19, -128, 127
"""Digits and exponent range of the schema's decimals."""
SYMBOL_LENGTH_MAX = 16
RATE_MAX, RATE_STEP = from_millionths(FEE_RATE_MAX), from_millionths(1)
RATE = re.compile(r"([+-]?(?:[0-9]{1,9}(?:\.[0-9]{0,18})?|\.[0-9]{1,18}))\s*(%|bps?|)", re.IGNORECASE)


def phase_name(phase: int) -> str:
    """A phase's name on the command line."""
    return TradingPhase(phase).name.lower().replace("_", "-")


PHASES = {phase_name(phase): phase for phase in TradingPhase}


class Price(click.ParamType):
    """A positive decimal: ticks, or a price if the tick size is given."""

    name = "price"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Decimal:
        try:
            number = Decimal(value)
        except InvalidOperation:
            self.fail(f"{value!r} is not a valid number.", param, ctx)
        if not number.is_finite() or number <= 0:
            self.fail(f"{value!r} is not a number above 0.", param, ctx)
        _, digits, exponent = number.as_tuple()
        assert isinstance(exponent, int)
        if not EXPONENT_MIN <= exponent <= EXPONENT_MAX or len(digits) > DIGITS_MAX:
            self.fail(f"{value!r} is too large, too small or has too many digits.", param, ctx)
        if int("".join(map(str, digits))) > INT64_MAX:
            self.fail(f"{value!r} is too large.", param, ctx)
        return number


class Symbol(click.ParamType):
    """An instrument symbol."""

    name = "symbol"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if not re.fullmatch(f"[!-~]{{1,{SYMBOL_LENGTH_MAX}}}", value):
            self.fail(f"{value!r} is not 1 to {SYMBOL_LENGTH_MAX} printable ASCII characters.", param, ctx)
        return value


class Rate(click.ParamType):
    """A fee rate, as a fraction. It needs its unit, because 0.1 could mean 0.1% or 10%."""

    name = "rate"

    def __init__(self, *, may_rebate: bool = False) -> None:
        self._lowest = -RATE_MAX if may_rebate else Decimal(0)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Decimal:
        match = RATE.fullmatch(value.strip().replace("\N{MINUS SIGN}", "-"))
        if match is None or (Decimal(match[1]) and not match[2]):
            self.fail(f'{value!r} is not a rate with its unit, such as "0.1%" or "10bp".', param, ctx)
        rate = Decimal(match[1]).scaleb(-2 if match[2] == "%" else -4, EXACT)
        if not self._lowest <= rate <= RATE_MAX:
            self.fail(f"{value!r} is not between {rate_text(self._lowest)} and {rate_text(RATE_MAX)}.", param, ctx)
        if EXACT.remainder(rate, RATE_STEP):
            self.fail(f"{value!r} is not a multiple of {rate_text(RATE_STEP)}.", param, ctx)
        return rate.normalize(EXACT) or Decimal(0)
