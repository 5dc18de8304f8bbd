"""Exact amounts of assets, and fee rates. The thread's decimal context, which rounds at 28 digits, has no effect."""

from contextlib import suppress
from decimal import ROUND_HALF_EVEN, Context, Decimal, DecimalException, Inexact, InvalidOperation
from numbers import Integral

from seriatim.engine.errors import FieldOutOfRangeError

EXACT = Context(prec=80, rounding=ROUND_HALF_EVEN, Emin=-999, Emax=999, traps=[Inexact, InvalidOperation])
"""A context that is precise enough for the product of two 128-bit integers, and raises instead of rounding."""
RATE_DECIMALS = 6
"""Fee rates are whole millionths."""

DecimalLike = Decimal | str | int


def decimals_of(number: Decimal) -> int:
    """The decimals that are needed to write a number."""
    return max(0, -int(EXACT.normalize(number).as_tuple().exponent))


def exact_decimal(field: str, value: DecimalLike) -> Decimal:
    """Convert to a finite `Decimal`. Raises `FieldOutOfRangeError`, also for a float."""
    if isinstance(value, bool) or not isinstance(value, Decimal | str | Integral):
        raise FieldOutOfRangeError(field, value, 'a Decimal, an int, or a str such as "100.25"; a float is not exact')
    with suppress(DecimalException):
        number = EXACT.create_decimal(Decimal(value if isinstance(value, Decimal | str) else int(value)))
        if number.is_finite():
            return number
    raise FieldOutOfRangeError(field, value, 'a decimal number such as "100.25"')


def from_units(units: int, decimals: int) -> Decimal:
    """Convert a count of an asset's smallest unit to whole assets."""
    return EXACT.scaleb(units, -decimals)


def amount_parts(field: str, amount: Decimal) -> tuple[int, int]:
    """Return the shortest mantissa and its exponent. Raises `FieldOutOfRangeError` unless they fit 128 and 8 bits."""
    exponent = int(EXACT.normalize(amount).as_tuple().exponent)
    mantissa = int(EXACT.scaleb(amount, -exponent))
    if not (-(2**127) <= mantissa < 2**127 and -128 <= exponent <= 127):
        raise FieldOutOfRangeError(field, amount, "an amount of at most 38 digits, with an exponent from -128 to 127")
    return mantissa, exponent


def to_millionths(field: str, rate: Decimal) -> int:
    """Convert a fee rate. Raises `FieldOutOfRangeError` unless it is a whole number of millionths that fits 32 bits."""
    numerator, denominator = rate.as_integer_ratio()
    millionths, remainder = divmod(numerator * 10**RATE_DECIMALS, denominator)
    if remainder or abs(millionths) >= 2**31:
        raise FieldOutOfRangeError(field, rate, 'a fraction with at most 6 decimals, such as "0.001" for 0.1%')
    return millionths


def from_millionths(millionths: int) -> Decimal:
    """Return a fee rate as a fraction without trailing zeros."""
    return EXACT.divide(millionths, 10**RATE_DECIMALS)


def rate_text(rate: Decimal) -> str:
    """A fee rate in percent, as an operator writes it."""
    return f"{rate.scaleb(2, EXACT).normalize(EXACT):f}%"
