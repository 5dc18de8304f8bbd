"""Generates a Python module of flyweights for a schema, such as `seriatim/schemas/messages.py`.

The output depends only on the model, and is already formatted as `ruff format` would.
"""

import math
from collections.abc import Iterable
from textwrap import wrap

from seriatim.schemas import runtime
from seriatim.schemas.model import BlockSpec, ChoicesSpec, CompositeSpec, FieldSpec, Model, SimpleSpec, VarDataSpec
from seriatim.schemas.names import pascal
from seriatim.schemas.wire import DECIMAL_FIELDS

_WIDTH = 120
_INDENT = "    "


def render(model: Model, source: str, generator: str = "python -m seriatim.schemas.generate") -> str:
    """Return the module's source. Its docstring names the file `source` and the command `generator`."""
    body: list[str] = []
    for type_spec in model.types.values():
        body += ["", "", *(_choices(type_spec) if isinstance(type_spec, ChoicesSpec) else _composite(type_spec, model))]
        if type_spec is model.types[model.header.name]:
            body += ["", "", *_schema(model)]
    for message in model.messages:
        bases = f"Message, schema=SCHEMA, template_id={message.id}, block_length={message.block_length}"
        body += ["", "", *_block(message, message.name, bases, model, 0)]
    body += ["", "", *_footer(model)]
    names = ["SCHEMA", "TEMPLATES", *model.types, *(message.name for message in model.messages), "decode"]
    head = [
        *_doc(
            f"Generated from {source} by `{generator}`; do not edit. Schema {model.id}, version {model.version}", "", 0
        ),
        "",
        *_imports("\n".join(body)),
        "",
        "__all__ = [",
        *(f'{_INDENT}"{name}",' for name in sorted(names, key=_export_order)),
        "]",
    ]
    return "\n".join((*head, *body)) + "\n"


def _export_order(name: str) -> tuple[int, str]:
    """Sort key that matches ruff's order for `__all__`: constants, classes, functions."""
    return (0 if name.isupper() else 1 if name[0].isupper() else 2, name)


def _imports(body: str) -> list[str]:
    """Return the import statements that `body` needs."""
    candidates = {
        "collections.abc": ["Iterable", "Mapping"],
        "enum": ["IntEnum", "IntFlag"],
        runtime.__name__: runtime.__all__,
    }
    lines = ["import decimal"] if "decimal.Decimal" in body else []
    for module, names in candidates.items():
        used = [name for name in names if any(f"{mark}{name}{end}" in body for mark in "(= [" for end in "(,[)")]
        if module == runtime.__name__ and lines:
            lines.append("")
        if used:
            lines += _wrap_call(f"from {module} import ", used, "", 0, parentheses=True)
    return lines


def _schema(model: Model) -> list[str]:
    order = f', byte_order="{model.byte_order}"' if model.byte_order != "<" else ""
    return [f"SCHEMA = Schema(id={model.id}, version={model.version}, header={model.header.name}{order})"]


def _footer(model: Model) -> list[str]:
    templates = [f"{_INDENT}{message.name}.TEMPLATE_ID: {message.name}," for message in model.messages]
    return [
        "TEMPLATES: Mapping[int, type[Message]] = {",
        *templates,
        "}",
        "",
        "",
        "def decode(buffer: Buffer, offset: int = 0) -> Message:",
        f'{_INDENT}"""The message whose header is at `offset`, read in place. Raises `CodecError`."""',
        f"{_INDENT}return SCHEMA.decode(buffer, offset)",
    ]


def _choices(type_spec: ChoicesSpec) -> list[str]:
    base = "IntFlag" if type_spec.is_set else "IntEnum"
    lines = [f"class {type_spec.name}({base}):", *_doc(type_spec.description, type_spec.name, 1), ""]
    for name, value, description in type_spec.values:
        literal = f"1 << {value.bit_length() - 1}" if type_spec.is_set else _enum_literal(value, type_spec)
        lines += _with_description([f"{_INDENT}{name} = {literal}"], description, 1)
    return lines


def _enum_literal(value: int, type_spec: ChoicesSpec) -> str:
    return f"ord({_quoted(chr(value))})" if type_spec.primitive == "char" else str(value)


def _composite(type_spec: CompositeSpec, model: Model) -> list[str]:
    order = f', byte_order="{model.byte_order}"' if model.byte_order != "<" else ""
    bases = f"Composite, block_length={max(type_spec.size, 0)}{order}"
    block = BlockSpec(type_spec.name, -1, 0, type_spec.size, type_spec.members, (), (), type_spec.description, "")
    return _block(block, type_spec.name, bases, model, 0)


def _block(block: BlockSpec, name: str, bases: str, model: Model, depth: int) -> list[str]:
    """Render a class: nested entry classes, members, constructor."""
    text = f"FIX {block.semantic_type}. {block.description}".rstrip() if block.semantic_type else block.description
    lines = [f"{_INDENT * depth}class {name}({bases}):", *_doc(text, name, depth + 1)]
    lines += ["", f"{_INDENT * (depth + 1)}__slots__ = ()"]
    for group in block.groups:
        order = f', byte_order="{model.byte_order}"' if model.byte_order != "<" else ""
        entry_bases = f"GroupEntry, block_length={group.block_length}{order}"
        lines += ["", *_block(group, _entry_name(group, model), entry_bases, model, depth + 1)]
    members = [line for spec in block.fields for line in _field(spec, depth + 1)]
    members += [line for group in block.groups for line in _group(group, model, depth + 1)]
    members += [line for data in block.data for line in _var_data(data, depth + 1)]
    if members:
        lines += ["", *members]
    return [*lines, "", *_constructor(block, model, depth + 1)]


def _entry_name(group: BlockSpec, model: Model) -> str:
    """Return the name of a group's nested class, which must not hide a type from the fields beside it."""
    name = pascal(group.name)
    while name in model.types:
        name += "_"
    return name


def _constructor(block: BlockSpec, model: Model, depth: int) -> list[str]:
    encoded_fields = [spec for spec in block.fields if spec.constant is None]
    entries = [f"{spec.name}: {_annotation(spec)}" for spec in encoded_fields]
    entries += [f"{group.name}: Iterable[{_entry_name(group, model)}] = ()" for group in block.groups]
    for data in block.data:
        kind, empty = ("str", '""') if data.encoding else ("bytes", 'b""')
        entries.append(f"{data.name}: {kind} = {empty}" if data.since else f"{data.name}: {kind}")
    names = [member.name for member in (*encoded_fields, *block.groups, *block.data)]
    head = ["self", "*", *entries] if entries else ["self"]
    return [
        *_wrap_call("def __init__(", head, ") -> None:", depth),
        *_wrap_call("self._build(", names, ")", depth + 1),
    ]


def _annotation(spec: FieldSpec) -> str:
    match spec.type:
        case CompositeSpec(name=name, members=members) if [
            it.name for it in members if it.constant is None
        ] == DECIMAL_FIELDS:
            text = f"{name} | decimal.Decimal"
        case ChoicesSpec(name=name) | CompositeSpec(name=name):
            text = name
        case SimpleSpec(primitive="char"):
            text = "str"
        case SimpleSpec(primitive="uint8", length=length) if length > 1:
            text = "bytes"
        case SimpleSpec(primitive=primitive, length=length):
            number = "float" if primitive in ("float", "double") else "int"
            text = number if length == 1 else f"tuple[{number}, ...]"
    if spec.null is not None:
        return f"{text} | None = None"
    return f"{text} = {_default(spec.type)}" if spec.since and _default(spec.type) else text


def _default(type_spec: SimpleSpec | ChoicesSpec | CompositeSpec) -> str:
    """Return the default of a field added in a later version, so that older callers can omit it; "" if none."""
    match type_spec:
        case ChoicesSpec(name=name, is_set=True):
            return f"{name}(0)"
        case ChoicesSpec(name=name, values=values):
            return next((f"{name}.{member}" for member, number, _ in values if number == 0), "")
        case SimpleSpec(primitive="char", length=length) if length > 1:
            return '""'
        case SimpleSpec(primitive="uint8", length=length) if length > 1:
            return f"bytes({length})"
        case SimpleSpec(primitive=primitive, length=1) if primitive != "char":
            return "0"
    return ""


def _since(version: int) -> list[str]:
    return [f"since={version}"] if version else []


def _field(spec: FieldSpec, depth: int) -> list[str]:
    tag = [f"id={spec.id}"] if spec.id >= 0 else []
    if spec.constant is not None:
        value = spec.constant if isinstance(spec.type, ChoicesSpec) else _literal(spec.constant)
        lines = _wrap_call(f"{spec.name} = Constant(", [value, *tag, *_since(spec.since)], ")", depth)
        return _with_description(lines, spec.description, depth)
    text = _wire_type(spec.type)
    if spec.null is not None:
        text = f"Optional({text}, null={_literal(spec.null)})"
    items = [text, f"at={spec.offset}", *tag, *_since(spec.since)]
    return _with_description(_wrap_call(f"{spec.name} = Field(", items, ")", depth), spec.description, depth)


def _with_description(lines: list[str], description: str, depth: int) -> list[str]:
    """Add the description as a trailing comment, or above the lines if it does not fit."""
    note = " ".join(description.split())
    if not note:
        return lines
    if len(lines) == 1 and len(lines[0]) + len(note) + 4 <= _WIDTH:
        return [f"{lines[0]}  # {note}"]
    return [*(f"{_INDENT * depth}{line}" for line in wrap(f"# {note}", _WIDTH - 8, subsequent_indent="# ")), *lines]


def _wire_type(type_spec: SimpleSpec | ChoicesSpec | CompositeSpec) -> str:
    match type_spec:
        case CompositeSpec(name=name):
            return f"Nested({name})"
        case ChoicesSpec(name=name, primitive=primitive, is_set=is_set):
            return f"{'Flags' if is_set else 'Enumeration'}({name}, {primitive.upper()})"
        case SimpleSpec(primitive="char", length=length, encoding=encoding) if length > 1 or encoding != "ascii":
            return f'Text({length}, "{encoding}")'
        case SimpleSpec(primitive="uint8", length=length) if length > 1:
            return f"Bytes({length})"
        case SimpleSpec(primitive=primitive, length=length) if length > 1:
            return f"Array({primitive.upper()}, {length})"
    return type_spec.primitive.upper()


def _literal(value: object) -> str:
    if isinstance(value, float) and not math.isfinite(value):
        return f'float("{value}")'
    if isinstance(value, bytes):
        return f"bytes.fromhex({_quoted(value.hex())})"
    if isinstance(value, str):
        return _quoted(value)
    return repr(value)


def _quoted(text: str) -> str:
    return '"' + text.encode("unicode_escape").decode().replace('"', '\\"') + '"'


def _group(group: BlockSpec, model: Model, depth: int) -> list[str]:
    assert group.dimensions is not None
    items = [_entry_name(group, model), group.dimensions.name, f"id={group.id}", *_since(group.since)]
    return _with_description(_wrap_call(f"{group.name} = GroupField(", items, ")", depth), group.description, depth)


def _var_data(data: VarDataSpec, depth: int) -> list[str]:
    kind, encoding = ("VarText", [_quoted(data.encoding)]) if data.encoding else ("VarBytes", [])
    items = [data.length.upper(), *encoding, f"id={data.id}", *_since(data.since)]
    return _with_description(_wrap_call(f"{data.name} = {kind}(", items, ")", depth), data.description, depth)


def _doc(text: str, name: str, depth: int) -> list[str]:
    text = " ".join(text.split()).replace("\\", "\\\\").replace('"', "'") or f"{name}."
    text = text[0].upper() + text[1:]
    return [f'{_INDENT * depth}"""{text if text.endswith(".") else text + "."}"""']


def _wrap_call(head: str, items: Iterable[str], tail: str, depth: int, *, parentheses: bool = False) -> list[str]:
    """Use the first layout that fits: one line, the items together on their own line, or one item per line."""
    items = list(items)
    pad = _INDENT * depth
    line = f"{pad}{head}{', '.join(items)}{tail}"
    if len(line) <= _WIDTH:
        return [line]
    if parentheses:
        head, tail = f"{head}(", f"){tail}"
    inner = f"{pad}{_INDENT}{', '.join(items)}"
    if len(inner) <= _WIDTH and not parentheses:
        return [pad + head, inner, pad + tail]
    return [pad + head, *(f"{pad}{_INDENT}{item}," for item in items), pad + tail]
