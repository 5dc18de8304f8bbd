"""Reads sbe-tool's intermediate representation (IR): a schema as a flat list of tokens, itself encoded with SBE.

The layout is that of `sbe-ir.xml` in the sbe-tool jar (schema 1, version 0), without message headers: one frame,
then the tokens. The first tokens describe the message header; each message follows, from its BEGIN_MESSAGE to its
END_MESSAGE. `seriatim.schemas.model` builds a tree from them.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import IntEnum
from struct import Struct, error
from typing import NamedTuple

from seriatim.schemas.errors import CodecError, TruncatedError

_FRAME = Struct("<iii")  # irId, irVersion, schemaVersion
_TOKEN = Struct("<iiiiiBBBBi")  # the fixed part of a token
_LENGTH = Struct("<H")
_FIELDS_BEFORE_DESCRIPTION, _FIELDS_AFTER_DESCRIPTION = 9, 2  # a token's fields of variable length


class Signal(IntEnum):
    """Kind of a token."""

    BEGIN_MESSAGE = 1
    END_MESSAGE = 2
    BEGIN_COMPOSITE = 3
    END_COMPOSITE = 4
    BEGIN_FIELD = 5
    END_FIELD = 6
    BEGIN_GROUP = 7
    END_GROUP = 8
    BEGIN_ENUM = 9
    VALID_VALUE = 10
    END_ENUM = 11
    BEGIN_SET = 12
    CHOICE = 13
    END_SET = 14
    BEGIN_VAR_DATA = 15
    END_VAR_DATA = 16
    ENCODING = 17


class Presence(IntEnum):
    """Presence of a value: required, nullable, or a constant that takes no bytes."""

    REQUIRED = 0
    OPTIONAL = 1
    CONSTANT = 2


PRIMITIVES = (
    "none",
    "char",
    "int8",
    "int16",
    "int32",
    "int64",
    "uint8",
    "uint16",
    "uint32",
    "uint64",
    "float",
    "double",
)


@dataclass(frozen=True, slots=True)
class Token:
    """An IR token. The `*_value` fields are little-endian bytes of `primitive`, empty if the schema gives none."""

    offset: int
    size: int
    id: int
    version: int
    token_count: int
    signal: Signal
    primitive: str
    byte_order: str
    presence: Presence
    name: str
    const_value: bytes
    min_value: bytes
    max_value: bytes
    null_value: bytes
    character_encoding: str
    semantic_type: str
    description: str
    referenced_name: str


class Ir(NamedTuple):
    """A schema as sbe-tool wrote it."""

    id: int
    schema_version: int
    package: str
    namespace: str
    semantic_version: str
    header: list[Token]
    messages: list[list[Token]]


def read_ir(data: bytes) -> Ir:
    """Decode the bytes of an `.sbeir` file. Raises `CodecError` if they are malformed."""
    reader = _Reader(data)
    ir_id, ir_version, schema_version = _FRAME.unpack(reader.take(_FRAME.size, "frame"))
    if ir_version != 0:
        raise CodecError(f"IR version {ir_version} is not supported; expected version 0", message="Frame", offset=4)
    package, namespace, semantic_version = (reader.text() for _ in range(3))
    tokens = list(_tokens(reader))
    header_end = _end_of(tokens, 0, Signal.BEGIN_COMPOSITE)
    messages, start = [], header_end
    while start < len(tokens):
        end = _end_of(tokens, start, Signal.BEGIN_MESSAGE)
        messages.append(tokens[start:end])
        start = end
    return Ir(ir_id, schema_version, package, namespace, semantic_version, tokens[:header_end], messages)


def is_same_schema(first: bytes, second: bytes) -> bool:
    """Return True if two IRs are equal apart from their descriptions, which do not affect the encoding."""
    try:
        return first == second or without_descriptions(first) == without_descriptions(second)
    except error:  # one of them is truncated
        return False


def without_descriptions(ir: bytes) -> list[bytes]:
    """Cut the descriptions out of an IR. Unlike `read_ir`, this keeps time units, epochs and deprecations."""

    def skip(position: int, fields: int) -> int:
        for _ in range(fields):
            position += _LENGTH.size + _LENGTH.unpack_from(ir, position)[0]
        return position

    parts, chunk_start, position = [], 0, skip(_FRAME.size, 3)
    while position < len(ir):
        description = skip(position + _TOKEN.size, _FIELDS_BEFORE_DESCRIPTION)
        parts.append(ir[chunk_start:description])
        chunk_start = skip(description, 1)
        position = skip(chunk_start, _FIELDS_AFTER_DESCRIPTION)
    return [*parts, ir[chunk_start:]]


def _end_of(tokens: list[Token], start: int, begin: Signal) -> int:
    if start >= len(tokens) or tokens[start].signal is not begin:
        raise CodecError(f"the IR has no {begin.name} at token {start}", message="Token")
    end = start + tokens[start].token_count
    if not start < end <= len(tokens):
        raise CodecError(f"token {start} of the IR claims to span {end - start} tokens", message="Token")
    return end


def _tokens(reader: "_Reader") -> Iterator[Token]:
    while reader.position < len(reader.data):
        start = reader.position
        fixed = _TOKEN.unpack(reader.take(_TOKEN.size, "token"))
        offset, size, id_, version, count, signal, primitive, order, presence, _deprecated = fixed
        name, const, low, high, null = reader.text(), *(reader.raw() for _ in range(4))
        encoding, _epoch, _unit, semantic, description, referenced, _package = (reader.text() for _ in range(7))
        try:
            kind, presence_value, type_name = Signal(signal), Presence(presence), PRIMITIVES[primitive]
        except (ValueError, IndexError):
            raise CodecError("the IR holds a token of an unknown kind", message="Token", offset=start) from None
        yield Token(
            offset=offset,
            size=size,
            id=id_,
            version=version,
            token_count=count,
            signal=kind,
            primitive=type_name,
            byte_order="<>"[order & 1],
            presence=presence_value,
            name=name,
            const_value=const,
            min_value=low,
            max_value=high,
            null_value=null,
            character_encoding=encoding,
            semantic_type=semantic,
            description=description,
            referenced_name=referenced,
        )


class _Reader:
    """Sequential reader of the IR's bytes."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.position = 0

    def take(self, length: int, what: str) -> bytes:
        end = self.position + length
        if end > len(self.data):
            raise TruncatedError(f"the IR ends within its {what}", message="IR", field=what, offset=self.position)
        chunk = self.data[self.position : end]
        self.position = end
        return chunk

    def raw(self) -> bytes:
        (length,) = _LENGTH.unpack(self.take(_LENGTH.size, "length"))
        return self.take(length, "data")

    def text(self) -> str:
        start = self.position
        try:
            return self.raw().decode()
        except UnicodeDecodeError:
            raise CodecError("the IR holds text that is not UTF-8", message="IR", offset=start) from None
