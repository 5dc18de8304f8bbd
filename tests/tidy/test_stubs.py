"""The stubs of `seriatim._core` agree with the extension."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from repository import text, tracked

from seriatim import _core

STUBS = [path for path in tracked() if path.startswith("src/seriatim/_core/") and path.endswith(".pyi")]


def test_every_submodule_has_a_stub():
    loaded = {name for name in sys.modules if name.startswith(f"{_core.__name__}.")}
    assert loaded == {f"{_core.__name__}.{Path(path).stem}" for path in STUBS}


@pytest.mark.slow
def test_the_stubs_have_the_names_and_signatures_of_the_extension(tmp_path: Path):
    package = tmp_path / "stubs" / "seriatim" / "_core"
    package.mkdir(parents=True)
    for folder in (package, package.parent):
        (folder / "__init__.pyi").touch()
    for path in STUBS:
        (package / Path(path).name).write_text(text(path))
    (tmp_path / "mypy.ini").write_text("[mypy]\nignore_missing_imports = true\nfollow_imports = skip\n")
    modules = [f"{_core.__name__}.{Path(path).stem}" for path in STUBS]
    command = [sys.executable, "-m", "mypy.stubtest", "--mypy-config-file", "mypy.ini", *modules]
    environment = {**os.environ, "MYPYPATH": str(tmp_path / "stubs")}
    result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
