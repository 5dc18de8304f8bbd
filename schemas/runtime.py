"""The names that generated codecs import.

Users keep the output of `seriatim codecs` in their repositories, so every release supports these names in the way that
earlier output uses them, including the method `_build`. They are not meant for hand-written code.
"""

from seriatim.schemas.fields import Constant, Field
from seriatim.schemas.flyweight import Buffer, Composite, GroupEntry
from seriatim.schemas.parts import GroupField, VarBytes, VarText
from seriatim.schemas.schema import Message, Schema
from seriatim.schemas.wire import (
    CHAR,
    DOUBLE,
    FLOAT,
    INT8,
    INT16,
    INT32,
    INT64,
    UINT8,
    UINT16,
    UINT32,
    UINT64,
    Array,
    Bytes,
    Enumeration,
    Flags,
    Nested,
    Optional,
    Text,
)

__all__ = [
    "CHAR",
    "DOUBLE",
    "FLOAT",
    "INT8",
    "INT16",
    "INT32",
    "INT64",
    "UINT8",
    "UINT16",
    "UINT32",
    "UINT64",
    "Array",
    "Buffer",
    "Bytes",
    "Composite",
    "Constant",
    "Enumeration",
    "Field",
    "Flags",
    "GroupEntry",
    "GroupField",
    "Message",
    "Nested",
    "Optional",
    "Schema",
    "Text",
    "VarBytes",
    "VarText",
]
