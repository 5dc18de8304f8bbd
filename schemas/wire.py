"""The wire representation of each SBE type: as one `struct` item, and as one field of a numpy dtype."""

from collections.abc import Callable, Sequence
from decimal import Decimal
from enum import IntEnum, IntFlag
from struct import Struct
from typing import TYPE_CHECKING, Any, Generic, NamedTuple, TypeVar

from seriatim._common.deferred import np

if TYPE_CHECKING:
    from seriatim.schemas.flyweight import Composite

T = TypeVar("T")
C = TypeVar("C", bound="Composite")
E = TypeVar("E", bound=IntEnum)
F = TypeVar("F", bound=IntFlag)
Converter = Callable[[Any], Any]


class Wire(NamedTuple):
    """The representation of a type in one byte order. A converter of None means that the `struct` item is the value."""

    code: str
    dtype: "Callable[[], np.dtype[Any]]"
    to_item: Converter | None = None
    from_item: Converter | None = None


class WireType(Generic[T]):
    """A schema type; `T` is its Python type. `what` completes the error message "7 is not …"."""

    size: int
    what: str
    null: Any = None
    composite: "type[Composite] | None" = None  # set for composites, which are read in place

    def wire(self, byte_order: str) -> Wire:
        """Return the representation in byte order `<` or `>`. Its converters raise ValueError, KeyError or
        TypeError.
        """
        raise NotImplementedError


class Primitive(WireType[T]):
    """A number, which `struct` packs and unpacks without conversion."""

    def __init__(self, name: str, code: str, size: int) -> None:
        self.name = name
        self.code = code
        self.size = size
        self.what = f"a value of type {name}"

    def wire(self, byte_order: str) -> Wire:
        return Wire(self.code, lambda: np.dtype(byte_order + self.code))


class Char(Primitive[str]):
    """An ASCII character."""

    def wire(self, byte_order: str) -> Wire:  # noqa: ARG002
        return Wire("c", lambda: np.dtype("S1"), lambda text: text.encode("ascii"), lambda item: item.decode("ascii"))


CHAR = Char("char", "c", 1)
INT8: Primitive[int] = Primitive("int8", "b", 1)
INT16: Primitive[int] = Primitive("int16", "h", 2)
INT32: Primitive[int] = Primitive("int32", "i", 4)
INT64: Primitive[int] = Primitive("int64", "q", 8)
UINT8: Primitive[int] = Primitive("uint8", "B", 1)
UINT16: Primitive[int] = Primitive("uint16", "H", 2)
UINT32: Primitive[int] = Primitive("uint32", "I", 4)
UINT64: Primitive[int] = Primitive("uint64", "Q", 8)
FLOAT: Primitive[float] = Primitive("float", "f", 4)
DOUBLE: Primitive[float] = Primitive("double", "d", 8)

PRIMITIVES: dict[str, Primitive[Any]] = {
    primitive.name: primitive
    for primitive in (CHAR, INT8, INT16, INT32, INT64, UINT8, UINT16, UINT32, UINT64, FLOAT, DOUBLE)
}


class Optional(WireType[T | None]):
    """A nullable type: its null value reads as None. A null value of NaN matches any NaN."""

    def __init__(self, inner: WireType[T], *, null: Any) -> None:
        self.inner = inner
        self.null = null
        self.size = inner.size
        self.what = f"{inner.what} or None"

    def wire(self, byte_order: str) -> Wire:
        inner = self.inner.wire(byte_order)
        null, to_inner, from_inner = self.null, inner.to_item, inner.from_item
        null_is_nan = null != null  # noqa: PLR0124

        def to_item(value: T | None) -> Any:
            if value is None:
                return null
            item = value if to_inner is None else to_inner(value)
            if item == null:
                raise ValueError("this is the null value")
            return item

        def from_item(item: Any) -> T | None:
            if item == null or (null_is_nan and item != item):  # noqa: PLR0124
                return None
            return item if from_inner is None else from_inner(item)

        return Wire(inner.code, inner.dtype, to_item, from_item)


class Text(WireType[str]):
    """Text of at most `size` bytes, padded with zeros. Decoding stops at the first zero."""

    def __init__(self, size: int, encoding: str) -> None:
        self.size = size
        self.encoding = encoding
        self.what = f"{encoding} text of at most {size} bytes without NUL"

    def wire(self, byte_order: str) -> Wire:  # noqa: ARG002
        size, encoding = self.size, self.encoding

        def to_item(text: str) -> bytes:
            item = text.encode(encoding)
            if len(item) > size or 0 in item:
                raise ValueError("too long, or contains NUL")
            return item.ljust(size, b"\0")

        def from_item(item: bytes) -> str:
            return item.split(b"\0", 1)[0].decode(encoding)

        return Wire(f"{size}s", lambda: np.dtype(f"S{size}"), to_item, from_item)


class Bytes(WireType[bytes]):
    """An array of `size` bytes."""

    def __init__(self, size: int) -> None:
        self.size = size
        self.what = f"{size} bytes"

    def wire(self, byte_order: str) -> Wire:  # noqa: ARG002
        def to_item(value: bytes) -> bytes:
            item = bytes(memoryview(value))
            if len(item) != self.size:
                raise ValueError("wrong length")
            return item

        return Wire(f"{self.size}s", lambda: np.dtype((np.uint8, (self.size,))), to_item)


class Array(WireType[tuple[T, ...]]):
    """An array of `length` numbers; a tuple in Python."""

    def __init__(self, element: Primitive[T], length: int) -> None:
        self.element = element
        self.length = length
        self.size = element.size * length
        self.what = f"{length} numbers of type {element.name}"

    def wire(self, byte_order: str) -> Wire:
        numbers = Struct(f"{byte_order}{self.length}{self.element.code}")

        def to_item(values: Sequence[T]) -> bytes:
            return numbers.pack(*values)

        def dtype() -> "np.dtype[Any]":
            return np.dtype((byte_order + self.element.code, (self.length,)))

        return Wire(f"{self.size}s", dtype, to_item, numbers.unpack)


class Enumeration(WireType[E]):
    """A value of an enum. Any other value raises an error, in both encoding and decoding."""

    def __init__(self, enum: type[E], encoding: Primitive[Any]) -> None:
        self.enum = enum
        self.encoding = UINT8 if encoding is CHAR else encoding
        self.size = encoding.size
        self.what = f"a {enum.__name__}"

    def wire(self, byte_order: str) -> Wire:
        members = {int(member): member for member in self.enum}
        code = self.encoding.code
        return Wire(code, lambda: np.dtype(byte_order + code), members.__getitem__, members.__getitem__)


class Flags(WireType[F]):
    """A set of choices, one bit each. Bits that the schema does not name are kept."""

    def __init__(self, flags: type[F], encoding: Primitive[int]) -> None:
        self.flags = flags
        self.encoding = encoding
        self.size = encoding.size
        self.what = f"a set of {flags.__name__}"

    def wire(self, byte_order: str) -> Wire:
        return Wire(self.encoding.code, lambda: np.dtype(byte_order + self.encoding.code), None, self.flags)


DECIMAL_FIELDS = ["mantissa", "exponent"]
"""Fields of a composite that can also be encoded from a `decimal.Decimal`: mantissa × 10^exponent."""


class Nested(WireType[C]):
    """A composite within a block; read in place."""

    def __init__(self, composite: type[C]) -> None:
        self.composite = self._class = composite
        self.size = composite.BLOCK_LENGTH
        self._is_decimal = [field.name for field in composite._fields] == DECIMAL_FIELDS
        self.what = (
            f"a {composite.__name__}" + " of this schema, or a finite decimal.Decimal that fits one" * self._is_decimal
        )

    def wire(self, byte_order: str) -> Wire:  # noqa: ARG002
        composite, is_decimal = self._class, self._is_decimal

        def to_item(value: "Composite | Decimal") -> bytes:
            if is_decimal and isinstance(value, Decimal):
                sign, digits, exponent = value.as_tuple()
                mantissa = int("".join(map(str, digits)))
                value = composite(mantissa=-mantissa if sign else mantissa, exponent=exponent)
            if not isinstance(value, composite):
                raise TypeError("wrong type")
            return bytes(value)

        return Wire(f"{self.size}s", lambda: composite.DTYPE, to_item)
