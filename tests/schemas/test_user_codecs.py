"""`seriatim codecs`: modules for users' own schemas, across versions, and the errors for invalid schemas."""

import ast
import json
import runpy
from pathlib import Path
from types import ModuleType, SimpleNamespace

import pytest

from seriatim.client._messages import payload_bytes
from seriatim.schemas import WrongSchemaError, generate
from seriatim.schemas._xml_model import read_xml_model
from seriatim.schemas.codegen import render
from seriatim.schemas.model import read_model
from tests.command_line import error_of, output_of

HERE = Path(__file__).parent
SCHEMA = """<sbe:messageSchema xmlns:sbe="http://fixprotocol.io/2016/sbe" id="9" {attributes}>
<types>{types}</types>
<sbe:message name="Quote" id="1" description="a &quot;&quot;&quot; and a \\">{members}</sbe:message>
<xi:include href="common.xml"/>{more}</sbe:messageSchema>"""
COMMON = """<types>
<composite name="messageHeader">
  <type name="blockLength" primitiveType="uint16"/><type name="templateId" primitiveType="uint16"/>
  <type name="schemaId" primitiveType="uint16"/><type name="version" primitiveType="uint16"/>
</composite>
<composite name="groupSizeEncoding"><ref name="blockLength" type="uint16"/><ref name="numInGroup" type="uint8"/>
</composite>
<composite name="text">
  <type name="length" primitiveType="uint16"/><type name="varData" primitiveType="char" length="0"/>
</composite></types>"""
PRICE = '<field name="price" id="1" type="int32"/>'
OF_T = '<field name="a" id="1" type="T"/>'


def write_schema(folder: Path, members: str = PRICE, types: str = "", attributes: str = "", more: str = "") -> Path:
    (folder / "common.xml").write_text(COMMON)
    path = folder / 'my"quotes.xml'
    path.write_text(SCHEMA.format(members=members, types=types, attributes=attributes, more=more))
    return path


def codecs_of(schema: Path) -> SimpleNamespace:
    return SimpleNamespace(**runpy.run_path(json.loads(output_of("codecs", schema, "--json"))["file"]))


@pytest.mark.parametrize("schema", [generate.SCHEMA, HERE / "coverage.xml"], ids=lambda path: path.name)
def test_the_xml_gives_the_same_code_as_the_ir_from_sbe_tool(schema: Path):
    models = read_xml_model(schema), read_model(schema.with_suffix(".sbeir").read_bytes())
    for model in models:
        model.messages.sort(key=lambda message: message.id)
    ours, theirs = (sorted(map(ast.unparse, ast.parse(render(model, "")).body)) for model in models)
    assert ours == theirs


def test_a_module_from_the_first_release_of_the_command_still_works(coverage: ModuleType):
    """Never regenerate that file: users have such modules in their repositories."""
    released = runpy.run_path(str(HERE / "released_codecs.txt"))
    for template, kind in coverage.TEMPLATES.items():
        assert released["TEMPLATES"][template].DTYPE == kind.DTYPE
    header = released["MessageHeader"](block_length=80, template_id=2, schema_id=77, version=2)
    payload = bytes(header) + bytes(8) + b"A\0\n\0\5" + bytes(99)
    assert released["decode"](payload).as_json() == coverage.decode(payload).as_json()


def test_old_and_new_versions_read_each_others_payloads(tmp_path: Path):
    members = PRICE + '{}<group name="legs" id="3">' + PRICE + "{}</group>{}"
    old = codecs_of(write_schema(tmp_path, members.format("", "", "")))
    size = '<field name="size" id="2" type="double" sinceVersion="1"/>'
    note = '<data name="note" id="4" type="text" sinceVersion="1"/>'
    new = codecs_of(write_schema(tmp_path, members.format(size, size, note), attributes='version="1"'))
    before = old.Quote(price=1, legs=[old.Quote.Legs(price=2)] * 2)
    after = new.Quote(price=1, legs=[new.Quote.Legs(price=2, size=0.5)] * 2)
    assert old.decode(payload_bytes(after)) == before
    expected = {"price": 1, "size": None, "legs": [{"price": 2, "size": None}] * 2, "note": None}
    assert new.decode(payload_bytes(before)).as_dict() == expected
    with pytest.raises(WrongSchemaError):
        new.decode(b"some other payload")


def test_a_group_entry_keeps_members_from_later_versions(tmp_path: Path):
    members = '<group name="legs" id="3"><data name="note" id="4" type="text" sinceVersion="1"/></group>'
    codecs = codecs_of(write_schema(tmp_path, members, attributes='version="2"'))
    received = codecs.decode(bytes(codecs.Quote(legs=[codecs.Quote.Legs(note="hi")])))
    assert codecs.Quote(legs=received.legs).as_dict() == {"legs": [{"note": "hi"}]}


def test_big_endian_schemas_and_nullable_enums(tmp_path: Path):
    types = '<type name="Null" primitiveType="uint8" presence="optional" nullValue="7"/>'
    types += '<enum name="T" encodingType="Null"><validValue name="A">1</validValue></enum>'
    codecs = codecs_of(write_schema(tmp_path, PRICE + OF_T, types, 'byteOrder="bigEndian"'))
    assert bytes(codecs.Quote(price=258)) == bytes.fromhex("0005 0001 0009 0000 00000102 07")


def test_a_single_character_has_its_declared_encoding(tmp_path: Path):
    types = '<type name="T" primitiveType="char" characterEncoding="ISO-8859-1" presence="optional"/>'
    codecs = codecs_of(write_schema(tmp_path, OF_T, types))
    for text, byte in ("é", b"\xe9"), (None, b"\0"):
        payload = bytes(codecs.Quote(a=text))
        assert (payload[8:], codecs.decode(payload).a) == (byte, text)


def test_names_and_texts_cannot_break_the_module(tmp_path: Path):
    kinds = "SCHEMA", "TEMPLATES", "Field", "None", "Quote", "Legs", "IntEnum"
    names = "class", "decimal", "_buffer", "encode", "self", "int", "decode"
    value = '<validValue name="_mark_" description="a&#10;b">"</validValue>'
    types = "".join(f'<enum name="{kind}" encodingType="char">{value}</enum>' for kind in kinds)
    types += '<type name="T" primitiveType="char" presence="constant">"\n\\</type>'
    members = "".join(f'<field name="{name}" id="1" type="{kind}"/>' for name, kind in zip(names, kinds, strict=True))
    codecs = codecs_of(write_schema(tmp_path, f'{members}{OF_T}<group name="legs" id="2"/>', types))
    fields = "class_", "decimal_", "buffer", "encode_", "self_", "int_", "decode"
    quote = codecs.Quote(**dict.fromkeys(fields, codecs.Quote_.MARK), legs=[codecs.Quote.Legs_()])
    assert codecs.decode(quote.encode()).as_json() == dict.fromkeys(fields, "MARK") | {"a": '"\n\\', "legs": [{}]}
    tree = ast.parse((tmp_path / "my_quotes_codecs.py").read_text())
    imported = {node.module for node in tree.body if isinstance(node, ast.ImportFrom)}
    assert imported == {"collections.abc", "enum", "seriatim.schemas.runtime"}


@pytest.mark.parametrize(
    ("parts", "error"),
    [
        ({"members": "<field>"}, "is not valid XML: mismatched tag: line 3"),
        ({"members": OF_T}, "line 3: field 'a' needs the type 'T'"),
        ({"members": PRICE + PRICE.replace("price", "Price")}, "same Python name, price, as 'price'"),
        ({"members": PRICE.replace("price", "bid-price")}, "needs another name"),
        ({"members": PRICE.replace("field", "feld")}, "may contain field, group, data"),
        ({"members": PRICE.replace("int32", "text")}, "only be used by <data>"),
        ({"members": PRICE.replace("field", "data")}, "members length and varData"),
        ({"members": PRICE.replace("/", ' sinceversion="1"/')}, "did you mean sinceVersion?"),
        ({"members": PRICE.replace("/", ' sinceVersion="1"/')}, "above the schema's version"),
        ({"members": PRICE.replace("/", ' presence="constant"/')}, "needs a valueRef"),
        ({"members": PRICE + '<field name="b" id="2" type="int8" offset="3"/>'}, "from 4 to"),
        ({"members": '<group name="b" id="2"/>' + PRICE}, "must come before each <group>"),
        ({"members": OF_T, "types": '<composite name="T"><ref name="t" type="T"/></composite>'}, "contains itself"),
        ({"members": OF_T, "types": '<set name="T" encodingType="uint8"><choice name="a">8</choice></set>'}, "bit 8"),
        ({"members": OF_T, "types": '<type name="T" primitiveType="int8" presence="constant">200</type>'}, "int8"),
        ({"more": '<message name="Other" id="1"/>'}, "same id, 1, as 'Quote'"),
        ({"more": '<message name="Other" id="65536"/>'}, "from 0 to 65535"),
        ({"more": '<xi:include href="gone.xml"/>'}, "not a file"),
        ({"more": '<xi:include href="my&quot;quotes.xml"/>'}, "include itself"),
        ({"attributes": 'headerType="text"'}, "with the member blockLength"),
    ],
)
def test_an_invalid_schema_is_explained_and_nothing_is_written(parts: dict[str, str], error: str, tmp_path: Path):
    assert error in error_of("codecs", write_schema(tmp_path, **parts))
    assert not list(tmp_path.glob("*.py*"))


def test_a_file_that_was_not_generated_is_not_overwritten(tmp_path: Path):
    schema = write_schema(tmp_path)
    assert "not from this command" in error_of("codecs", schema, "--output", schema)
    assert codecs_of(schema).Quote(price=5).price == 5


def test_the_example_in_the_manual_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    page = (HERE.parents[1] / "docs/reference/codecs.md").read_text()
    schema, command, program = (block.partition("\n")[2] for block in page.split("```")[1::2])
    monkeypatch.chdir(tmp_path)
    Path("quotes.xml").write_text(schema)
    output_of(*command.split()[1:])
    monkeypatch.syspath_prepend(tmp_path)
    exec(program, {})
