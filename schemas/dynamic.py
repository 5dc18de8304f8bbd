"""Decodes messages from an IR alone, so that a journal can be read with the schemas that it stores."""

from enum import IntEnum, IntFlag
from importlib.resources import files
from struct import error as StructError  # noqa: N812
from typing import Any

from seriatim.schemas.errors import CodecError
from seriatim.schemas.fields import Constant, Field, Member
from seriatim.schemas.flyweight import Composite, GroupEntry
from seriatim.schemas.model import (
    BlockSpec,
    ChoicesSpec,
    CompositeSpec,
    FieldSpec,
    Model,
    SimpleSpec,
    VarDataSpec,
    read_model,
)
from seriatim.schemas.names import pascal
from seriatim.schemas.parts import GroupField, VarBytes, VarText
from seriatim.schemas.schema import Message, Schema
from seriatim.schemas.wire import CHAR, PRIMITIVES, Array, Bytes, Enumeration, Flags, Nested, Optional, Text, WireType


def load(ir: bytes) -> Schema:
    """Build a schema from an IR, with message classes equivalent to the generated ones.

    `load(ir).decode(buffer, offset).as_dict()` decodes any message of the schema, and `load(ir).templates` has the
    classes by template id. Raises `CodecError` if the bytes are not a valid IR.
    """
    try:
        return _Loader(read_model(ir)).schema
    except CodecError:
        raise
    except (StructError, ValueError, TypeError, LookupError, OverflowError, MemoryError) as error:
        # A corrupt IR can put any type anywhere, so almost any exception is possible.
        raise CodecError(f"the IR does not describe a valid schema: {error}", message="IR") from error


class _Loader:
    """Builds at run time the classes that `codegen` generates as source."""

    def __init__(self, model: Model) -> None:
        self.byte_order = model.byte_order
        self.classes: dict[str, Any] = {}
        for type_spec in model.types.values():
            self.classes[type_spec.name] = (
                _choices(type_spec) if isinstance(type_spec, ChoicesSpec) else self._composite(type_spec)
            )
        header = self.classes[model.header.name]
        self.schema = Schema(id=model.id, version=model.version, header=header, byte_order=model.byte_order)
        for message in model.messages:
            keywords = {"schema": self.schema, "template_id": message.id, "block_length": message.block_length}
            self._block(message, Message, message.name, keywords)

    def _composite(self, type_spec: CompositeSpec) -> type[Composite]:
        block = BlockSpec(type_spec.name, -1, 0, type_spec.size, type_spec.members, (), (), type_spec.description, "")
        keywords = {"block_length": max(type_spec.size, 0), "byte_order": self.byte_order}
        return self._block(block, Composite, type_spec.name, keywords)

    def _block(self, block: BlockSpec, base: type, qualname: str, keywords: dict[str, Any]) -> Any:
        members: dict[str, Any] = {"__doc__": block.description, "__qualname__": qualname, "__slots__": ()}
        for spec in block.fields:
            members[spec.name] = self._field(spec)
        for group in block.groups:
            members[group.name] = self._group(group, qualname)
        for data in block.data:
            members[data.name] = _var_data(data)
        return type(base)(qualname.rpartition(".")[2], (base,), members, **keywords)

    def _field(self, spec: FieldSpec) -> Member[Any]:
        if spec.constant is not None:
            value = spec.constant
            if isinstance(spec.type, ChoicesSpec):
                value = self.classes[spec.type.name][value.rpartition(".")[2]]
            return Constant(value, id=spec.id, since=spec.since)
        wire = self._wire_type(spec.type)
        if spec.null is not None:
            wire = Optional(wire, null=spec.null)
        return Field(wire, at=spec.offset, id=spec.id, since=spec.since)

    def _wire_type(self, type_spec: SimpleSpec | ChoicesSpec | CompositeSpec) -> WireType[Any]:
        if isinstance(type_spec, CompositeSpec):
            return Nested(self.classes[type_spec.name])
        primitive = PRIMITIVES[type_spec.primitive]
        if isinstance(type_spec, ChoicesSpec):
            return (Flags if type_spec.is_set else Enumeration)(self.classes[type_spec.name], primitive)
        if type_spec.length == 1 and (primitive is not CHAR or type_spec.encoding == "ascii"):
            return primitive
        if primitive is CHAR:
            return Text(type_spec.length, type_spec.encoding)
        return Bytes(type_spec.length) if type_spec.primitive == "uint8" else Array(primitive, type_spec.length)

    def _group(self, group: BlockSpec, owner: str) -> GroupField[Any]:
        assert group.dimensions is not None
        keywords = {"block_length": group.block_length, "byte_order": self.byte_order}
        entry = self._block(group, GroupEntry, f"{owner}.{pascal(group.name)}", keywords)
        return GroupField(entry, self.classes[group.dimensions.name], id=group.id, since=group.since)


def _choices(type_spec: ChoicesSpec) -> Any:
    members = {name: value for name, value, _ in type_spec.values}
    return IntFlag(type_spec.name, members) if type_spec.is_set else IntEnum(type_spec.name, members)


def _var_data(data: VarDataSpec) -> VarText[Any] | VarBytes[Any]:
    length = PRIMITIVES[data.length]
    if data.encoding:
        return VarText(length, data.encoding, id=data.id, since=data.since)
    return VarBytes(length, id=data.id, since=data.since)


def bundled_ir() -> bytes:
    """Return the IR of this package's schema. Journals store it so that they stay readable."""
    return (files("seriatim.schemas") / "seriatim.sbeir").read_bytes()
