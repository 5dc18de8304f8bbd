"""Exact conversion between decimal amounts and ticks or lots. The thread's decimal context has no effect on it."""

from contextlib import suppress
from decimal import Context, Decimal, DecimalException, Inexact, InvalidOperation
from numbers import Integral
from typing import SupportsIndex

from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.engine.sizes import VALID_SIZE, size_parts
from seriatim.engine.values import I64, checked_int

_EXACT = Context(prec=40, Emin=-999, Emax=999, traps=[Inexact, InvalidOperation])
"""A context that is precise enough for the product of two 64-bit integers, and raises instead of rounding."""
_COUNTS = -I64[1], I64[1]
"""Valid range of a tick or lot count. It excludes the lowest 64-bit integer, which is `NO_PRICE`."""


def count_of(field: str, amount: Decimal | str | int, size_field: str, size: Decimal) -> int:
    """Return `amount / size`. Raises `FieldOutOfRangeError` unless that is a 64-bit integer."""
    _check_size(size_field, size)
    if isinstance(amount, bool) or not isinstance(amount, Decimal | str | Integral):
        raise FieldOutOfRangeError(field, amount, 'a Decimal, an int, or a str such as "100.25"; a float is not exact')
    with suppress(DecimalException):
        count = _EXACT.divide(Decimal(amount if isinstance(amount, Decimal | str) else int(amount)), size)
        if count.is_finite() and count == (whole := int(count)) and _COUNTS[0] <= whole <= _COUNTS[1]:
            return whole
    raise FieldOutOfRangeError(field, amount, f"a multiple of the {size_field} {size:f}, by a factor that fits 64 bits")


def amount_of(field: str, count: SupportsIndex, size_field: str, size: Decimal) -> Decimal:
    """Return `count * size`. Raises `FieldOutOfRangeError` unless `count` is a 64-bit integer other than `NO_PRICE`."""
    _check_size(size_field, size)
    return _EXACT.multiply(checked_int(field, count, _COUNTS), size)


def _check_size(field: str, size: Decimal) -> None:
    mantissa, _ = size_parts(field, size)
    if mantissa <= 0:
        raise FieldOutOfRangeError(field, size, VALID_SIZE)
