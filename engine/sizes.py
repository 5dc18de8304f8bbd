"""Converts tick and lot sizes to the schema's mantissa and exponent."""

from decimal import Decimal

from seriatim.engine.errors import FieldOutOfRangeError

VALID_SIZE = 'a decimal.Decimal above 0 of at most 18 digits, with an exponent from -18 to 18, such as Decimal("0.01")'
"""Description of a valid size, for error messages."""


def size_parts(field: str, size: Decimal) -> tuple[int, int]:
    """Return mantissa and exponent of a size. Raises `FieldOutOfRangeError` if they do not fit 64 and 8 bits. The sign
    and the narrower exponent range in `VALID_SIZE` are checked by the engine.
    """
    if not isinstance(size, Decimal):
        raise FieldOutOfRangeError(field, size, VALID_SIZE)
    sign, digits, exponent = size.as_tuple()
    if not isinstance(exponent, int) or not -128 <= exponent <= 127 or len(digits) > 19:
        raise FieldOutOfRangeError(field, size, VALID_SIZE)
    mantissa = int("".join(map(str, digits))) * (-1 if sign else 1)
    if not -(2**63) <= mantissa < 2**63:
        raise FieldOutOfRangeError(field, size, VALID_SIZE)
    return mantissa, exponent
