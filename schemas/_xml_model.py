"""Builds a schema's model from its XML, so that `seriatim codecs` needs no Java.

The result is the model that `read_model` builds from sbe-tool's IR of the same file.
"""

import codecs
import struct
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Any

from seriatim.schemas._xml_elements import Element, read_elements
from seriatim.schemas.model import (
    BLOCK_LENGTH_MAX,
    BlockSpec,
    ChoicesSpec,
    CompositeSpec,
    FieldSpec,
    Model,
    SimpleSpec,
    VarDataSpec,
    default_null,
    encoded_null,
)
from seriatim.schemas.names import pascal, snake, upper
from seriatim.schemas.wire import PRIMITIVES

_TYPE_TAGS = "type", "enum", "set", "composite"
_MEMBER_TAGS = "field", "group", "data"
_PRESENCES = "required", "optional", "constant"
_UNSIGNED = "uint8", "uint16", "uint32", "uint64"


def read_xml_model(path: Path) -> Model:
    """Read an SBE 1.0 schema. Raises CodecError with the file and line, and OSError."""
    root = read_elements(path)
    if root.tag != "messageSchema":
        raise root.error("is not an SBE schema; name the file that begins with <sbe:messageSchema>")
    return _Builder(root).model


class _Builder:
    def __init__(self, root: Element) -> None:
        messages, declared = [], []
        for child in root.only("types", "message", "messages"):
            if child.tag == "types":
                declared += child.only(*_TYPE_TAGS)
            else:
                messages += [child] if child.tag == "message" else child.only("message")
        if not messages:
            raise root.error("has no <sbe:message>")
        _require_unique(declared, "name", lambda each: each.get("name"))
        _require_unique(messages, "Python name", lambda each: pascal(each.name))
        _require_unique(messages, "id", lambda each: each.count("id"))
        self._declared = {name: Element("type", {"primitiveType": name}, root.location) for name in PRIMITIVES}
        self._declared |= {each.get("name"): each for each in declared}
        self._version = root.count("version", 0)
        is_big = root.one_of("byteOrder", ("littleEndian", "bigEndian"), "littleEndian") == "bigEndian"
        self._order = ">" if is_big else "<"
        self._message_names = {pascal(each.name) for each in messages}
        self._class_names: dict[Element, str] = {}
        self._types: dict[str, Any] = {}
        header_type = self._type_of(root, "headerType", "messageHeader")
        limits = self._limits(header_type, "blockLength", "templateId", "schemaId", "version")
        schema_id, version = root.count("id", most=limits["schemaId"]), root.count("version", 0, most=limits["version"])
        header = self._class(header_type)
        blocks = [self._block(each, limits) for each in messages]
        self.model = Model(schema_id, version, root.get("package", ""), self._order, header, self._types, blocks)

    def _type_of(self, element: Element, attribute: str = "type", default: str | None = None) -> Element:
        if (name := element.get(attribute, default)) not in self._declared:
            raise element.error(f"needs the type {name!r}; define it in <types>")
        return self._declared[name]

    def _resolved(self, member: Element) -> Element:
        return self._type_of(member) if member.tag in ("field", "ref") else member

    def _since(self, *elements: Element) -> int:
        for element in elements:
            if element.count("sinceVersion", 0) > self._version:
                raise element.error(f"has a sinceVersion above the schema's version, {self._version}; raise that")
        return max(element.count("sinceVersion", 0) for element in elements)

    def _limits(self, composite: Element, *names: str) -> dict[str, int]:
        """Return the highest values of the unsigned members that a header or a length prefix must have."""
        members, limits = {each.name: self._resolved(each) for each in composite.children}, {}
        for name in names:
            if name not in members:
                raise composite.error(f"must be a composite with the member {name}")
            members[name].one_of("presence", ("required",), "required")
            members[name].one_of("length", ("1",), "1")
            limits[name] = default_null(members[name].one_of("primitiveType", _UNSIGNED))
        return limits

    def _block(self, element: Element, limits: dict[str, int]) -> BlockSpec:
        members = element.only(*_MEMBER_TAGS)
        for previous, member in pairwise(members):
            if _MEMBER_TAGS.index(member.tag) < _MEMBER_TAGS.index(previous.tag):
                raise member.error(f"must come before each <{previous.tag}>")
        _require_unique(members, "Python name", lambda each: snake(each.name))
        fields, size = self._fields(each for each in members if each.tag == "field")
        return BlockSpec(
            pascal(element.name),
            element.count("id", most=limits.get("templateId", 2**31 - 1)),
            self._since(element),
            element.count("blockLength", size, least=size, most=min(limits["blockLength"], BLOCK_LENGTH_MAX)),
            fields,
            tuple(self._group(each) for each in members if each.tag == "group"),
            tuple(self._var_data(each) for each in members if each.tag == "data"),
            element.description,
            element.get("semanticType", ""),
        )

    def _group(self, element: Element) -> BlockSpec:
        kind = self._type_of(element, "dimensionType", "groupSizeEncoding")
        limits, dimensions = self._limits(kind, "blockLength", "numInGroup"), self._class(kind)
        return replace(self._block(element, limits), name=snake(element.name), dimensions=dimensions)

    def _var_data(self, element: Element) -> VarDataSpec:
        kind = self._type_of(element)
        if [each.name for each in kind.children] != ["length", "varData"]:
            raise element.error("needs a composite type with exactly the members length and varData")
        self._limits(kind, "length")
        length, content = map(self._resolved, kind.children)
        primitive = length.get("primitiveType")
        for member, offset in zip(kind.children, ("0", str(PRIMITIVES[primitive].size)), strict=True):
            member.one_of("offset", (offset,), offset)
        name, since = snake(element.name), self._since(element, kind)
        return VarDataSpec(name, element.count("id"), since, primitive, _encoding(content), element.description)

    def _fields(self, elements: Iterable[Element]) -> tuple[tuple[FieldSpec, ...], int]:
        """Lay out the fields of a block or a composite, and return them with their total size."""
        fields, end = [], 0
        for element in elements:
            fields.append(spec := self._field(element, element.count("offset", end, least=end, most=BLOCK_LENGTH_MAX)))
            end = spec.offset + _size(spec)
        return tuple(fields), end

    def _field(self, element: Element, offset: int) -> FieldSpec:
        kind, null, constant = self._resolved(element), None, None
        spec = _simple(kind) if kind.tag == "type" else self._class(kind)
        sources = (element, kind, self._type_of(kind, "encodingType")) if kind.tag == "enum" else (element, kind)
        presences = {each.one_of("presence", _PRESENCES, "required") for each in sources}
        if "constant" in presences:
            constant = self._constant(element, kind)
        elif "optional" in presences and kind.tag == "enum":
            null = self._class(kind).null
        elif "optional" in presences and kind.tag == "type":
            null = encoded_null(_null(kind.get("primitiveType"), kind), spec, self._order)
        tag = element.count("id") if element.tag == "field" else -1
        description = element.description or (kind.description if kind.tag == "type" else "")
        since = self._since(element, kind)
        return FieldSpec(snake(element.name), tag, offset, since, spec, null, constant, description)

    def _constant(self, element: Element, kind: Element) -> Any:
        text = kind.text.strip() if kind.tag == "type" else ""
        if reference := element.get("valueRef", kind.get("valueRef", "")):
            enum_name, _, name = reference.partition(".")
            enum = self._declared.get(enum_name)
            values = [each for each in enum.children if each.get("name") == name] if enum and enum.tag == "enum" else []
            if not values or not (kind.tag == "type" or kind is enum):
                raise element.error(f"has valueRef {reference!r}; it must name a value of its enum, as in Side.Buy")
            if kind is enum:
                return f"{self._class(kind).name}.{upper(values[0].name)}"
            text = values[0].text.strip()
        if not text:
            raise element.error("is constant, so it needs a valueRef, or a <type> with the value as its text")
        primitive = kind.get("primitiveType")
        return text if primitive == "char" else _number(element, text, primitive)

    def _class(self, kind: Element) -> Any:
        """Return the spec of an enum, a set or a composite, under a name that no other class has."""
        if (name := self._class_names.get(kind)) is None:
            name = pascal(kind.name)
            while name in self._message_names or name in self._class_names.values():
                name += "_"
            self._class_names[kind] = name
            self._types[name] = self._composite(kind, name) if kind.tag == "composite" else self._choices(kind, name)
        if name not in self._types:
            raise kind.error("contains itself")
        return self._types[name]

    def _composite(self, kind: Element, name: str) -> CompositeSpec:
        _require_unique(kind.only(*_TYPE_TAGS, "ref"), "Python name", lambda each: snake(each.name))
        members, size = self._fields(kind.children)
        members = tuple(each if each.since > self._since(kind) else replace(each, since=0) for each in members)
        return CompositeSpec(name, size, members, kind.description)

    def _choices(self, kind: Element, name: str) -> ChoicesSpec:
        is_set, encoding = kind.tag == "set", self._type_of(kind, "encodingType")
        allowed = _UNSIGNED if is_set else ("char", "int8", "int16", "int32", "int64", *_UNSIGNED)
        if (primitive := encoding.get("primitiveType", "")) not in allowed or encoding.count("length", 1) != 1:
            raise kind.error(f"needs one of these as its encodingType: {', '.join(allowed)}")
        elements = kind.only("choice" if is_set else "validValue")
        numbers = {each: _number(each, each.text.strip() or each.text, primitive) for each in elements}
        _require_unique(elements, "Python name", lambda each: upper(each.name))
        _require_unique(elements, "value", numbers.get)
        values = []
        for element, number in numbers.items():
            if is_set and number >= 8 * PRIMITIVES[primitive].size:
                raise element.error(f"is bit {number}, which a {primitive} does not have")
            values.append((upper(element.name), 1 << number if is_set else number, element.description))
        return ChoicesSpec(name, primitive, is_set, tuple(values), _null(primitive, kind, encoding), kind.description)


def _simple(kind: Element) -> SimpleSpec:
    primitive, length = kind.one_of("primitiveType", tuple(PRIMITIVES)), kind.count("length", 1)
    if not length:
        raise kind.error("has a variable length, so it can only be used by <data>, not by <field>")
    return SimpleSpec(primitive, length, _encoding(kind) if primitive == "char" else "")


def _size(spec: FieldSpec) -> int:
    if spec.constant is not None:
        return 0
    if isinstance(spec.type, CompositeSpec):
        return spec.type.size
    return PRIMITIVES[spec.type.primitive].size * (spec.type.length if isinstance(spec.type, SimpleSpec) else 1)


def _encoding(kind: Element) -> str:
    """Return Python's name for the encoding of a text; empty for bytes."""
    name = kind.get("characterEncoding", "ascii" if kind.get("primitiveType") == "char" else "")
    try:
        return name and codecs.lookup(name).name
    except LookupError:
        raise kind.error(f"has the unknown characterEncoding {name!r}; use one such as UTF-8") from None


def _null(primitive: str, *kinds: Element) -> Any:
    stated = (_number(kind, text, primitive) for kind in kinds if (text := kind.attributes.get("nullValue")))
    return next(stated, default_null(primitive))


def _number(element: Element, text: str, primitive: str) -> Any:
    """Return a value as the wire holds it: a character as its code, and a float in its own precision."""
    try:
        if primitive == "char":
            return ord(text.encode("ascii"))
        code = "<" + PRIMITIVES[primitive].code
        return struct.unpack(code, struct.pack(code, int(text) if "int" in primitive else float(text)))[0]
    except (ValueError, TypeError, OverflowError, struct.error):
        raise element.error(f"has the value {text!r}, which is not a valid {primitive}") from None


def _require_unique(elements: Iterable[Element], what: str, key: Callable[[Element], object]) -> None:
    seen: dict[object, Element] = {}
    for element in elements:
        if (first := seen.setdefault(key(element), element)) is not element:
            raise element.error(f"has the same {what}, {key(element)}, as {first.get('name')!r}; change one of them")
