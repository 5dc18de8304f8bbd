"""The Makefile repeats the editable install exactly when it is stale."""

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
