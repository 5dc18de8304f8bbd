"""`seriatim service` refuses mistakes before it connects."""

import sys
from pathlib import Path

import pytest

from tests.command_line import error_of


@pytest.mark.parametrize(
    ("arguments", "code", "cause"),
    [
        ("mine", 1, "write module:Class"),
        ("absent.py:Mine", 1, "there is no file absent.py"),
        ("absent.inner:Mine", 1, "there is no module absent.inner"),
        ("needy:Mine", 1, "line 1, in <module> import absent"),
        ("queue.py:Other", 1, "it has Mine"),
        ("queue.py:Mine --against .", 1, "Mine() raised TypeError"),
        ("queue.py:Mine --name=", 2, "not a valid service name"),
        ("queue.py:Mine --against . --log log", 2, "omit --log"),
        ("queue.py:Mine --against . --from-snapshot queue.py --snapshots s", 2, "replaces --snapshots"),
    ],
)
def test_a_mistake_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: str, code: int, cause: str):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    Path("needy.py").write_text("import absent\n")
    Path("queue.py").write_text("import seriatim\nclass Mine(seriatim.Service):\n    def __init__(self, limit): ...\n")
    assert cause in error_of("service", *arguments.split(), code=code)
