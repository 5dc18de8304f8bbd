"""Describes the JSON form of a message to the native writer of `seriatim journal dump`."""

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from seriatim.schemas.fields import Constant, Field
from seriatim.schemas.flyweight import Block
from seriatim.schemas.parts import VarData
from seriatim.schemas.plain import plain
from seriatim.schemas.schema import Message
from seriatim.schemas.wire import UINT16, Bytes, Optional, Primitive, Text


class FieldLayout(NamedTuple):
    """A field; see `dataset/src/dump/layout.rs`."""

    prefix: str
    offset: int
    size: int
    encoding: str
    null: int | None = None
    choices: Sequence[str | None] = ()


class Layout(NamedTuple):
    """The members of `json.dumps(message.as_json())`, for all messages with one header."""

    name: str
    fields: list[FieldLayout]
    suffix: str


def layout_of(message: Message) -> Layout | None:
    """The layout shared by all messages with the same SBE header as `message`.

    Returns None for groups, floats or arrays of numbers, which no command has, and for a transfer's amount, which
    `command_fields` formats.
    """
    fields, text = [], ""
    for piece in _pieces(type(message), message.acting_version, 0):
        if piece is None:
            return None
        if isinstance(piece, str):
            text += piece
        else:
            fields.append(piece._replace(prefix=text))
            text = ""
    return Layout(type(message).__qualname__, fields, text)


def _pieces(block: type[Block], version: int, offset: int) -> Iterator[str | FieldLayout | None]:
    """The constant text and the fields of a block at `offset`, in order, with None for an unsupported member."""
    for position, member in enumerate(block._members):
        yield f'{", " if position else ""}"{member.name}": '
        if isinstance(member, Constant):
            yield json.dumps(plain(member.value) if member.since <= version else None)
        elif not isinstance(member, Field | VarData) or block._order != "<" or member.name == "amount":
            yield None
        elif member.since > version:
            yield "null"
        elif isinstance(member, VarData):
            encoding = {None: "var-bytes", "utf-8": "var-text"}.get(member.encoding)
            yield FieldLayout("", 0, 0, encoding) if encoding and member.length is UINT16 else None
        elif member.type.composite is not None:
            yield from ("{", *_pieces(member.type.composite, version, offset + member.offset), "}")
        else:
            yield _field_layout(member, offset + member.offset)


def _field_layout(field: Field[Any], offset: int) -> FieldLayout | None:
    kind, size, code = field.type, field.type.size, field.wire.code
    if isinstance(kind.inner if isinstance(kind, Optional) else kind, Primitive) and code in "bBhHiIqQ":
        null = None if field.null is None else field.null % (1 << 8 * size)
        return FieldLayout("", offset, size, "signed" if code.islower() else "unsigned", null)
    if code == "B":
        return FieldLayout("", offset, size, "choice", None, [_choice(field, byte) for byte in range(256)])
    if isinstance(kind, Text) and kind.encoding in ("ascii", "utf-8"):
        return FieldLayout("", offset, size, kind.encoding)
    return FieldLayout("", offset, size, "bytes") if isinstance(kind, Bytes) else None


def _choice(field: Field[Any], byte: int) -> str | None:
    """The JSON of an enum or a set with this value; None if it is invalid."""
    assert field.wire.from_item is not None
    with suppress(ValueError, KeyError):
        return json.dumps(plain(field.wire.from_item(byte)))
    return None
