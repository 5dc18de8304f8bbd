"""A schema as a tree with Python names, built from the flat tokens of its IR."""

import codecs
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from seriatim.schemas.errors import CodecError
from seriatim.schemas.ir import Ir, Presence, Signal, Token, read_ir
from seriatim.schemas.names import pascal, snake, upper
from seriatim.schemas.wire import PRIMITIVES

BLOCK_LENGTH_MAX = 65_535
_NULLS = {"char": 0, "float": float("nan"), "double": float("nan")}


@dataclass(frozen=True, slots=True)
class ChoicesSpec:
    """An enum or a set. Each of `values` is a name, a number (for a set, a mask) and a description."""

    name: str
    primitive: str
    is_set: bool
    values: tuple[tuple[str, int, str], ...]
    null: int
    description: str


@dataclass(frozen=True, slots=True)
class CompositeSpec:
    """A composite."""

    name: str
    size: int
    members: tuple["FieldSpec", ...]
    description: str


@dataclass(frozen=True, slots=True)
class SimpleSpec:
    """A number, a character, or an array of them."""

    primitive: str
    length: int
    encoding: str


@dataclass(frozen=True, slots=True)
class FieldSpec:
    """A field of a block or a member of a composite. `null` and `constant` are None where there is none."""

    name: str
    id: int
    offset: int
    since: int
    type: SimpleSpec | ChoicesSpec | CompositeSpec
    null: Any
    constant: Any
    description: str


@dataclass(frozen=True, slots=True)
class VarDataSpec:
    """Var-data. `length` is the primitive type of its length prefix; `encoding` is empty for bytes."""

    name: str
    id: int
    since: int
    length: str
    encoding: str
    description: str


@dataclass(frozen=True, slots=True)
class BlockSpec:
    """A message, or a repeating group (which has dimensions)."""

    name: str
    id: int
    since: int
    block_length: int
    fields: tuple[FieldSpec, ...]
    groups: tuple["BlockSpec", ...]
    data: tuple[VarDataSpec, ...]
    description: str
    semantic_type: str
    dimensions: CompositeSpec | None = None


@dataclass(slots=True)
class Model:
    """A schema. `types` are the enums, sets and composites by Python name, each after those that it uses."""

    id: int
    version: int
    package: str
    byte_order: str
    header: CompositeSpec
    types: dict[str, ChoicesSpec | CompositeSpec] = field(default_factory=dict)
    messages: list[BlockSpec] = field(default_factory=list)


def read_model(data: bytes) -> Model:
    """Build the tree of an IR. Raises `CodecError` if the IR is invalid or cannot be represented in Python."""
    return _Builder(read_ir(data)).model


class _Builder:
    def __init__(self, ir: Ir) -> None:
        self.types: dict[str, ChoicesSpec | CompositeSpec] = {}
        header = self._composite(ir.header)
        orders = {token.byte_order for tokens in ir.messages for token in tokens}
        self.model = Model(ir.id, ir.schema_version, ir.package, max(orders, default="<"), header, self.types)
        self.model.messages = [self._block(tokens) for tokens in ir.messages]
        _require_unique("the schema", [*self.types, *(message.name for message in self.model.messages)])

    def _register(self, type_spec: ChoicesSpec | CompositeSpec) -> Any:
        registered = self.types.setdefault(type_spec.name, type_spec)
        if registered != type_spec:
            raise CodecError(f"the schema has two types that are named {type_spec.name} in Python")
        return registered

    def _block(self, tokens: list[Token]) -> BlockSpec:
        first, rest = tokens[0], tokens[1:-1]
        dimensions = None
        if first.signal is Signal.BEGIN_GROUP:
            dimensions = self._composite(rest[: rest[0].token_count])
            rest = rest[rest[0].token_count :]
        fields, groups, data = [], [], []
        for part in _children(rest):
            match part[0].signal:
                case Signal.BEGIN_FIELD:
                    fields.append(self._field(part))
                case Signal.BEGIN_GROUP:
                    groups.append(self._block(part))
                case Signal.BEGIN_VAR_DATA:
                    data.append(_var_data(part))
        _require_unique(first.name, [member.name for member in (*fields, *groups, *data)])
        name = pascal(first.name) if dimensions is None else snake(first.name)
        since = max(first.version, 0)
        return BlockSpec(
            name, first.id, since, first.size, tuple(fields), tuple(groups), tuple(data), first.description,
            first.semantic_type, dimensions,
        )  # fmt: skip

    def _field(self, tokens: list[Token]) -> FieldSpec:
        begin, inner = tokens[0], tokens[1:-1]
        spec = self._member(begin.name, inner, begin.presence, begin.const_value, 0)
        description = begin.description or spec.description
        return FieldSpec(
            spec.name, begin.id, begin.offset, begin.version, spec.type, spec.null, spec.constant, description
        )

    def _member(self, name: str, tokens: list[Token], presence: Presence, constant: bytes, since: int) -> FieldSpec:
        """Build a field or composite member of the type that the tokens describe."""
        first = tokens[0]
        null = value = None
        type_spec: SimpleSpec | ChoicesSpec | CompositeSpec
        if first.signal is Signal.BEGIN_COMPOSITE:
            type_spec = self._composite(tokens)
        elif first.signal in (Signal.BEGIN_ENUM, Signal.BEGIN_SET):
            type_spec = self._choices(tokens)
            if presence is Presence.CONSTANT:
                choice = constant.decode().rpartition(".")[2]
                value = f"{type_spec.name}.{upper(choice)}"
            elif presence is Presence.OPTIONAL and not type_spec.is_set:
                null = type_spec.null
        else:
            type_spec = _simple(first)
            if Presence.CONSTANT in (presence, first.presence):
                value = _constant(first)
            elif Presence.OPTIONAL in (presence, first.presence):
                null = _null(first, type_spec)
        description = first.description if isinstance(type_spec, SimpleSpec) else ""
        return FieldSpec(snake(name), first.id, first.offset, since, type_spec, null, value, description)

    def _composite(self, tokens: list[Token]) -> CompositeSpec:
        first = tokens[0]
        members = []
        for part in _children(tokens[1:-1]):
            since = part[0].version if part[0].version > first.version else 0
            members.append(self._member(part[0].name, part, part[0].presence, part[0].const_value, since))
        name = pascal(first.referenced_name or first.name)
        _require_unique(name, [member.name for member in members])
        return self._register(CompositeSpec(name, first.size, tuple(members), first.description))

    def _choices(self, tokens: list[Token]) -> ChoicesSpec:
        first = tokens[0]
        is_set = first.signal is Signal.BEGIN_SET
        values = []
        for token in tokens[1:-1]:
            number = int(_number(token.const_value, "uint8" if token.primitive == "char" else token.primitive))
            values.append((upper(token.name), 1 << number if is_set else number, token.description))
        primitive = "uint8" if first.primitive == "char" else first.primitive
        null = int(_number(first.null_value, primitive)) if first.null_value else int(default_null(first.primitive))
        name = pascal(first.referenced_name or first.name)
        _require_unique(name, [value[0] for value in values])
        return self._register(ChoicesSpec(name, first.primitive, is_set, tuple(values), null, first.description))


def _children(tokens: list[Token]) -> Iterator[list[Token]]:
    start = 0
    while start < len(tokens):
        end = start + max(tokens[start].token_count, 1)
        yield tokens[start:end]
        start = end


def _var_data(tokens: list[Token]) -> VarDataSpec:
    first, length, content = tokens[0], tokens[2], tokens[3]
    encoding = codecs.lookup(content.character_encoding).name if content.character_encoding else ""
    return VarDataSpec(
        snake(first.name), first.id, max(first.version, 0), length.primitive, encoding, first.description
    )


def _simple(token: Token) -> SimpleSpec:
    if token.presence is Presence.CONSTANT:
        return SimpleSpec(token.primitive, 1, token.character_encoding)
    if not 0 <= token.size <= BLOCK_LENGTH_MAX:
        raise CodecError(f"the IR has a field of {token.size} bytes", message="Token", field=token.name)
    encoding = codecs.lookup(token.character_encoding or "ascii").name if token.primitive == "char" else ""
    return SimpleSpec(token.primitive, token.size // PRIMITIVES[token.primitive].size, encoding)


def _constant(token: Token) -> Any:
    if token.primitive == "char":
        return token.const_value.decode(codecs.lookup(token.character_encoding or "ascii").name)
    size = PRIMITIVES[token.primitive].size
    parts = [token.const_value[start : start + size] for start in range(0, len(token.const_value), size)]
    numbers = tuple(_number(part, token.primitive) for part in parts)
    return numbers[0] if len(numbers) == 1 else numbers


def _null(token: Token, type_spec: SimpleSpec) -> Any:
    number = _number(token.null_value, token.primitive) if token.null_value else default_null(token.primitive)
    return encoded_null(number, type_spec, token.byte_order)


def encoded_null(number: float, type_spec: SimpleSpec, byte_order: str) -> Any:
    """Return the null value of an optional type: a number, or the bytes of a character or an array."""
    if type_spec.length == 1 and type_spec.primitive != "char":
        return number
    code = "B" if type_spec.primitive == "char" else PRIMITIVES[type_spec.primitive].code
    return struct.pack(byte_order + code, number) * type_spec.length


def default_null(primitive: str) -> Any:
    """Return SBE's null value for a primitive type."""
    if primitive in _NULLS:
        return _NULLS[primitive]
    bits = 8 * PRIMITIVES[primitive].size
    return 2**bits - 1 if primitive.startswith("u") else -(2 ** (bits - 1))


def _number(raw: bytes, primitive: str) -> Any:
    """Decode a value stored in the IR, which is always little-endian."""
    if primitive == "char":
        return raw[0]
    return struct.unpack("<" + PRIMITIVES[primitive].code, raw)[0]


def _require_unique(where: str, names: list[str]) -> None:
    duplicates = sorted({name for name in names if names.count(name) > 1})
    if duplicates:
        raise CodecError(f"{where} has two members that are named {duplicates[0]} in Python")
