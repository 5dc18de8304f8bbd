"""The Makefile repeats the editable install exactly when it is stale, and refuses other systems than Linux."""

import os
import subprocess
from pathlib import Path

MAKEFILE = Path(__file__).parents[2] / "Makefile"


def test_moving_a_module_makes_the_install_stale_but_editing_one_does_not(tmp_path: Path):
    def make(mode):
        command = ["make", "--file", MAKEFILE, mode, "SOURCES=", ".venv/installed"]
        environment = {"PATH": os.environ["PATH"]}  # without the flags of an outer make
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, check=False).returncode

    for folder in (".venv/bin", "tools"):
        (tmp_path / folder).mkdir(parents=True)
    module = tmp_path / "tools/old.py"
    module.touch()
    assert make("--touch") == 0
    module.write_text("edited = True\n")
    assert make("--question") == 0
    module.rename(module.with_name("new.py"))
    assert make("--question") == 1


def test_make_stops_at_once_on_another_system(tmp_path: Path):
    (uname := tmp_path / "uname").write_text("#!/bin/sh\necho Darwin\n")
    uname.chmod(0o755)
    command, environment = ["make", "--file", MAKEFILE, "setup"], {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stdout, list(tmp_path.iterdir())) == (2, "", [uname])
    assert "only on Linux" in result.stderr
