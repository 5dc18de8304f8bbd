"""A fast equivalent of `json.dumps(message.as_json())`.

Each template and version has a format string that is filled directly with the unpacked items of the block.
"""

import json
from collections.abc import Callable
from functools import cache, lru_cache
from struct import Struct
from typing import Any

from seriatim.schemas.fields import Constant, Field, Member
from seriatim.schemas.flyweight import Block
from seriatim.schemas.plain import plain
from seriatim.schemas.schema import Message
from seriatim.schemas.wire import Optional, Primitive

_INTEGER_CODES = "bBhHiIqQ"


def json_text(message: Message) -> str:
    """Return the message's fields as a JSON object. Raises `CodecError` if a field holds an invalid value."""
    write = json_writer(type(message), message.acting_version)
    try:
        return write(message._buffer, message._offset) if write is not None else json.dumps(message.as_json())
    except (ValueError, KeyError):
        return json.dumps(message.as_json())  # raises the error that names the field


@cache
def json_writer(block: type[Block], version: int) -> Callable[[Any, int], str] | None:
    """Return a function that formats such a block, which must lie within its buffer, or None if the block has
    composites, groups or var-data. The function raises ValueError or KeyError for an invalid value.
    """
    fields = [field for field in block._fields if field.since <= version]
    if block._parts or any(field.type.composite is not None for field in fields):
        return None
    template = "{" + ", ".join(f'"{member.name}": {_placeholder(member, version)}' for member in block._members) + "}"
    conversions = [(index, convert) for index, field in enumerate(fields) if (convert := _converter(field)) is not None]
    unpack_from = Struct(block._order + _struct_format(fields)).unpack_from

    def write(buffer: Any, offset: int) -> str:
        items = list(unpack_from(buffer, offset))
        for index, convert in conversions:
            items[index] = convert(items[index])
        return template % tuple(items)

    return write


def _placeholder(member: Member[Any], version: int) -> str:
    """Return a member's placeholder in the format string, or the final text for constants and absent fields."""
    if member.since > version:
        return "null"
    return json.dumps(plain(member.value)).replace("%", "%%") if isinstance(member, Constant) else "%s"


def _struct_format(fields: list[Field[Any]]) -> str:
    code, position = "", 0
    for field in fields:
        code += f"{field.offset - position}x{field.wire.code}"
        position = field.end
    return code


def _converter(field: Field[Any]) -> Callable[[Any], Any] | None:
    """Return the function that converts an item to JSON, or None for an integer that needs no conversion."""
    kind, null, from_item = field.type, field.null, field.wire.from_item
    value_type = kind.inner if isinstance(kind, Optional) else kind
    if isinstance(value_type, Primitive) and field.wire.code in _INTEGER_CODES:
        return None if null is None else lambda item: "null" if item == null else item

    def to_json(item: Any) -> str:
        return json.dumps(plain(item if from_item is None else from_item(item)))

    return to_json if field.wire.code in "fd" else lru_cache(to_json)  # -0.0 and 0.0 are equal but print differently
