"""The list of redirects names its tests, and the build refuses a redirect that matches nothing."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
ADDITIONS = ROOT / "aeron/io/c"
ENTRY = re.compile(r"(?:# \S.*\n)+# Test: (?P<file>\S+\.py)\n#     (?P<test>test_\w+)\n\w+\.c \w+=seriatim_\w+")
CALL = "void aeron_f(void); void work(void) { aeron_f(); }"
MEMSET = "#include <string.h>\nvoid clean(char *start, size_t length) { memset(start, 0, length); }"


def test_every_redirect_has_a_reason_and_a_test_that_exists():
    paragraphs = (ADDITIONS / "redirects.txt").read_text().strip().split("\n\n")
    entries = [paragraph for paragraph in paragraphs if re.search(r"^[^#]", paragraph, re.MULTILINE)]
    assert entries
    for entry in entries:
        assert (found := ENTRY.fullmatch(entry)), entry
        assert f"\ndef {found['test']}(" in (ROOT / found["file"]).read_text(), entry


def check(folder: Path, name: str, sources: dict[str, str], *options: str) -> str:
    """Redirect a function in aeron_driver.c, compile each object from its source, and return the check's errors."""
    (folder / "redirects.txt").write_text(f"# A reason.\n\naeron_driver.c {name}=seriatim_f")  # no final newline
    for object_name, source in sources.items():
        command = ["cc", "-O2", f"-D{name}=seriatim_f", *options, "-xc", "-c", "-", "-o", object_name]
        subprocess.run(command, input=source, text=True, cwd=folder, check=True)
    subprocess.run(["ar", "rc", "library.a", *sources], cwd=folder, check=True)
    command = ["sh", shutil.copy(ADDITIONS / "check_redirects.sh", folder), folder / "library.a"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert bool(result.returncode) == bool(result.stderr)
    return result.stderr


@pytest.mark.parametrize("name", ["aeron_driver.c.o", "0123abcd-aeron_driver.o"], ids=["cmake", "cargo"])
def test_the_build_accepts_a_redirected_call(tmp_path: Path, name: str):
    assert not check(tmp_path, "aeron_f", {name: CALL})


@pytest.mark.parametrize(
    "source",
    ["/* aeron_f() */ int i;", "void aeron_f(void);", f"#if 0\n{CALL}\n#endif", "void aeron_f(void) {}"],
    ids=["comment", "declaration", "excluded", "definition"],
)
def test_the_build_refuses_a_redirect_whose_call_has_moved_to_another_file(tmp_path: Path, source: str):
    errors = check(tmp_path, "aeron_f", {"aeron_driver.c.o": source, "aeron_driver_sender.c.o": CALL})
    assert "aeron_driver.c does not call aeron_f" in errors
    assert str(tmp_path / "redirects.txt") in errors


def test_the_build_refuses_a_fortified_memset(tmp_path: Path):
    fortified = "-Wp,-U_FORTIFY_SOURCE,-D_FORTIFY_SOURCE=2"
    assert "does not call memset" in check(tmp_path, "memset", {"aeron_driver.c.o": MEMSET}, fortified)
    assert not check(tmp_path, "memset", {"aeron_driver.c.o": MEMSET}, fortified, "-Wp,-U_FORTIFY_SOURCE")
