"""Generated files are up to date and formatted like the rest of the code."""

import shutil
import struct
import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.schemas import TEMPLATES, CodecError, generate
from seriatim.schemas.dynamic import bundled_ir, load
from seriatim.schemas.ir import is_same_schema
from seriatim.schemas.model import read_model
from seriatim.schemas.names import pascal, snake
from seriatim.schemas.sbe_tool import generate as run_sbe_tool

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent


def test_generated_python_matches_the_committed_ir() -> None:
    expected = generate.python_from_ir(generate.IR.read_bytes())
    assert generate.stale(expected) == [], "run python -m seriatim.schemas.generate --python"
    assert generate.main(["--check", "--python"]) == 0


def test_a_stale_file_is_named_and_fails_the_check(tmp_path: Path) -> None:
    fresh, stale, extra = tmp_path / "fresh", tmp_path / "stale", tmp_path / "extra"
    for path in (fresh, stale, extra):
        path.write_bytes(b"old")
    assert generate.stale({fresh: b"old", stale: b"new"}, tmp_path) == [extra, stale]


@pytest.mark.system
def test_ir_and_rust_match_the_schema(sbe_jar: Path) -> None:
    if shutil.which("rustfmt") is None:
        pytest.skip("the Rust codecs are laid out by rustfmt, which is not installed here")
    assert generate.stale(generate.all_from_schema(sbe_jar), generate.RUST) == [], (
        "run python -m seriatim.schemas.generate"
    )


@pytest.mark.system
def test_the_ir_of_the_test_schema_is_fresh(sbe_jar: Path, coverage_ir: bytes, tmp_path: Path) -> None:
    assert run_sbe_tool(sbe_jar, HERE / "coverage.xml", "Java", tmp_path).read_bytes() == coverage_ir


def test_generated_python_needs_no_formatter(coverage_ir: bytes, tmp_path: Path) -> None:
    other = tmp_path / "other.py"
    other.write_text(generate.render(read_model(coverage_ir), "coverage.sbeir"))
    command = [sys.executable, "-m", "ruff", "format", "--check", "--line-length", "120"]
    result = subprocess.run([*command, str(generate.MESSAGES), str(other)], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_the_bundled_ir_describes_the_classes_of_this_package() -> None:
    schema = load(bundled_ir())
    assert sorted(schema.templates) == sorted(TEMPLATES)
    for template, message in TEMPLATES.items():
        dynamic = schema.templates[template]
        assert (dynamic.__name__, dynamic.BLOCK_LENGTH) == (message.__name__, message.BLOCK_LENGTH)
        assert dynamic.FRAME_DTYPE == message.FRAME_DTYPE


def test_irs_that_differ_only_in_descriptions_are_the_same_schema() -> None:
    ir = bundled_ir()
    reworded = ir.replace(b"Voids a trade.", b"Busts a trade.")
    assert reworded != ir
    assert is_same_schema(ir, reworded)
    assert not is_same_schema(ir, ir.replace(b"CancelOrder", b"RevokeOrder"))
    assert not is_same_schema(ir, ir[:-1])


@pytest.mark.parametrize("field", range(12))
def test_schemas_differ_if_any_token_string_other_than_the_description_differs(field: int) -> None:
    def with_token(texts: list[bytes]) -> bytes:
        return bundled_ir() + struct.pack("<5i4Bi", 0, 0, 0, 0, 1, 1, 0, 0, 0, 0) + b"".join(texts)

    texts = [b"\0\0"] * 12  # 6 is the epoch, 7 the time unit, 9 the description
    changed = [*texts[:field], b"\1\0x", *texts[field + 1 :]]
    assert is_same_schema(with_token(texts), with_token(changed)) == (field == 9)


def test_python_names_match_the_generated_rust_names() -> None:
    rust = (generate.RUST / "replaced_codec.rs").read_text()
    for member in TEMPLATES[45]._members:
        assert f"pub fn {member.name}(&self)" in rust
    assert [snake(name) for name in ("clOrdId", "anInt16", "URLPath", "from", "wrap")] == [
        "cl_ord_id",
        "an_int_16",
        "url_path",
        "from_",
        "wrap_",
    ]
    assert [pascal(name) for name in ("fuelFigures", "fuel_figures", "None", "Field")] == [
        "FuelFigures",
        "FuelFigures",
        "None_",
        "Field_",
    ]


@pytest.mark.parametrize("data", [b"", b"no IR", bytes(1000), bundled_ir()[:-1], bundled_ir() + b"\0"])
def test_an_invalid_ir_is_refused(data: bytes) -> None:
    with pytest.raises(CodecError):
        load(data)
