"""Flyweight views of encoded blocks: messages, group entries and composites.

A flyweight holds a buffer and an offset, and decodes a field on access. Constructing one from values encodes them
immediately, so constructed and received messages behave the same. The concrete classes are generated (`messages.py`) or
built from an IR (`dynamic.py`).
"""

from struct import Struct
from struct import error as StructError  # noqa: N812
from typing import Any, ClassVar, Self

from seriatim.schemas.arrays import ClassDtype, body_dtype
from seriatim.schemas.errors import CodecError, EncodeError
from seriatim.schemas.fields import Constant, Field, Member
from seriatim.schemas.parts import Group, GroupField, Part
from seriatim.schemas.plain import plain, repr_member

Buffer = Any  # any buffer: bytes, bytearray, memoryview, mmap, numpy or cffi
_ENCODE_FAILURES = (StructError, ValueError, TypeError, KeyError, AttributeError, OverflowError)


class Block:
    """A block of fields, followed by the groups and var-data that the schema defines."""

    __slots__ = ("_block_length", "_buffer", "_offset", "_parent", "_tail", "_version")

    BLOCK_LENGTH: ClassVar[int]
    DTYPE = ClassDtype(body_dtype)
    _order: ClassVar[str] = "<"  # byte order
    _version_written: ClassVar[int] = 0
    _members: ClassVar[tuple[Member[Any], ...]] = ()
    _fields: ClassVar[tuple[Field[Any], ...]] = ()
    _parts: ClassVar[tuple[Part[Any], ...]] = ()
    _struct: ClassVar[Struct]
    _header_items: ClassVar[tuple[Any, ...]] = ()
    _header_code: ClassVar[str] = ""
    _header_size: ClassVar[int] = 0
    _conversions: ClassVar[tuple[tuple[int, Any], ...]]
    _min_block_lengths: ClassVar[tuple[tuple[int, int], ...]]
    """The minimum block length by schema version, newest first."""

    def __init_subclass__(cls, *, block_length: int | None = None, byte_order: str | None = None) -> None:
        if byte_order is not None:
            cls._order = byte_order
        if block_length is None:  # Message, GroupEntry and Composite themselves
            return
        members = [member for member in vars(cls).values() if isinstance(member, Member)]
        for member in members:
            member.bind(cls._order)
        cls.BLOCK_LENGTH = block_length
        cls._members = tuple(members)
        cls._fields = tuple(member for member in members if isinstance(member, Field))
        cls._parts = tuple(member for member in members if isinstance(member, Part))
        for index, part in enumerate(cls._parts):
            part.index = index
        cls._version_written = max([cls._version_written, *map(_newest_version, members)])
        cls._min_block_lengths = tuple(
            (since, max(field.end for field in cls._fields if field.since <= since))
            for since in sorted({field.since for field in cls._fields}, reverse=True)
        )
        cls._conversions = tuple(
            (index, field.wire.to_item) for index, field in enumerate(cls._fields) if field.wire.to_item is not None
        )
        cls._struct = Struct(cls._order + cls._header_code + _block_code(cls, block_length))

    def __init__(self, **values: Any) -> None:
        names = [member.name for member in (*self._fields, *self._parts)]
        unknown = [name for name in values if name not in names]
        if unknown:
            raise TypeError(f"{type(self).__qualname__} has no field {unknown[0]!r}")
        self._build(*(values.get(name) for name in names))

    def _build(self, *values: Any) -> None:
        """Encode the values of all fields, then of all parts, in the order of the schema."""
        cls = type(self)
        items = list(values[: len(cls._fields)])
        try:
            for index, to_item in cls._conversions:
                items[index] = to_item(items[index])
            data = cls._struct.pack(*cls._header_items, *items)
        except _ENCODE_FAILURES:
            raise cls._encode_error(values) from None
        if cls._parts:
            parts = zip(cls._parts, values[len(cls._fields) :], strict=True)
            data = b"".join((data, *(part.pack(cls, value, cls._order) for part, value in parts)))
        self._buffer = data
        self._offset = cls._header_size
        self._block_length = cls.BLOCK_LENGTH
        self._version = cls._version_written
        self._parent = None
        self._tail = self._walk() if cls._parts else ()

    @classmethod
    def _encode_error(cls, values: tuple[Any, ...]) -> CodecError:
        """Return the error for the first field that cannot be encoded."""
        for field, value in zip(cls._fields, values, strict=False):
            try:
                item = value if field.wire.to_item is None else field.wire.to_item(value)
                Struct(cls._order + field.wire.code).pack(item)
            except _ENCODE_FAILURES:
                reason = f"{value!r} is not {field.type.what}"
                if value is not None and field.null is not None and value == field.null:
                    reason = f"{value!r} is the null value; pass None instead"
                return EncodeError(reason, message=cls.__qualname__, field=field.name)
        return EncodeError("these values cannot be encoded", message=cls.__qualname__)

    @classmethod
    def _view_at(
        cls, buffer: Buffer, offset: int, block_length: int, version: int, parent: "tuple[Block, str] | None"
    ) -> Self:
        """Return a view of the block at `offset`. The caller has checked that it lies within the buffer."""
        self = cls.__new__(cls)
        self._buffer = buffer
        self._offset = offset
        self._block_length = block_length
        self._version = version
        self._parent = parent
        self._tail = self._walk() if cls._parts else ()
        return self

    def _walk(self) -> tuple[int, ...]:
        """Return the start of each group and var-data and the end of the last, checking them against the buffer."""
        position, tail = self._offset + self._block_length, []
        for part in self._parts:
            tail.append(position)
            if part.since <= self._version:
                position = part.skip(self, position)
        return (*tail, position)

    @classmethod
    def _min_block_length(cls, version: int) -> int:
        """Return the minimum block length of that schema version, in bytes."""
        for since, length in cls._min_block_lengths:
            if since <= version:
                return length
        return 0

    def _error_path(self, name: str) -> tuple[str, str]:
        """Return the message name and the path to a field of this block, for errors."""
        block: Block = self
        while block._parent is not None:
            block, member = block._parent
            name = f"{member}.{name}"
        return type(block).__qualname__, name

    @property
    def _end(self) -> int:
        return self._tail[-1] if self._tail else self._offset + self._block_length

    @property
    def acting_version(self) -> int:
        """The version of the schema that wrote these bytes; newer fields read as None."""
        return self._version

    def as_dict(self) -> dict[str, Any]:
        """Return all values by name, in schema order. Composites become dicts, and groups lists of dicts."""
        return {member.name: _to_tree(member.__get__(self)) for member in self._members}

    def as_json(self) -> dict[str, Any]:
        """Like `as_dict`, with JSON types only: enums and flags by name, bytes in hexadecimal, NaN as None. A set with
        every bit set is `["ALL"]`.
        """
        return plain(self.as_dict())

    def __bytes__(self) -> bytes:
        return bytes(self._buffer[self._offset : self._end])

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Block) or type(other) is not type(self):
            return NotImplemented
        if self._version == other._version and bytes(self) == bytes(other):
            return True
        return self.as_dict() == other.as_dict()

    __hash__ = None  # pyright: ignore[reportAssignmentType]

    def __repr__(self) -> str:
        members = (member for member in self._members if not isinstance(member, Constant))
        values = ", ".join(f"{member.name}={repr_member(self, member)}" for member in members)
        return f"{type(self).__qualname__}({values})"


class Composite(Block):
    """A fixed-size group of fields, used as a value within a block."""

    __slots__ = ()


class GroupEntry(Block):
    """An entry of a repeating group."""

    __slots__ = ()

    def _in_current_version(self) -> bytes:
        """Return the entry encoded in the current schema version."""
        if self._block_length == self.BLOCK_LENGTH and self._version == self._version_written:
            return bytes(self)
        values = (member.__get__(self) for member in (*self._fields, *self._parts))
        reencoded = type(self).__new__(type(self))
        reencoded._build(*values)
        return bytes(reencoded)


def _newest_version(member: Member[Any]) -> int:
    """Return the schema version that added the member or the last of its own members."""
    if isinstance(member, GroupField):
        return max(member.since, member.entry._version_written)
    if isinstance(member, Field) and member.type.composite is not None:
        return max(member.since, member.type.composite._version_written)
    return member.since


def _to_tree(value: Any) -> Any:
    """Convert blocks to dicts and groups to lists, recursively."""
    if isinstance(value, Block):
        return value.as_dict()
    if isinstance(value, Group):
        return [entry.as_dict() for entry in value]
    return value


def _block_code(block: type[Block], block_length: int) -> str:
    """Return the `struct` format of the fields, with padding for gaps."""
    code, position = "", 0
    for field in block._fields:
        gap = field.offset - position
        if gap < 0 or field.end > block_length:
            raise CodecError(
                "the field overlaps another or exceeds the block", message=block.__qualname__, field=field.name
            )
        code += (f"{gap}x" if gap else "") + field.wire.code
        position = field.end
    return code + (f"{block_length - position}x" if block_length > position else "")
