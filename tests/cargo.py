"""Runs Cargo so that it reuses the crates that were compiled for the extension.

`python -m tests.cargo` builds everything that the quick tests run.
"""

import json
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[1]
HEADER_CRATE = "seriatim-c-header"
JAVA_CRATE = "seriatim-java"
"""It has no tests of its own, and would make the Rust client compile the media driver."""
PACKAGE_SETS = {
    "workspace": ("--workspace", "--exclude", HEADER_CRATE, "--exclude", JAVA_CRATE),
    "header": ("--package", HEADER_CRATE),
}
"""Cargo unifies the features of the packages that it is given, so another selection would compile crates again."""


def command(subcommand: str, *arguments: str, packages: str = "workspace") -> list[str]:
    selection = "--manifest-path", str(ROOT / "Cargo.toml"), *PACKAGE_SETS[packages]
    return ["env", "--unset=CC", "cargo", subcommand, "--locked", "--profile", "quick", *selection, *arguments]


def build(*targets: str) -> dict[str, Path]:
    """Build the targets, such as `--example=trade`, and return the files that they need by name."""
    arguments = command("build", "--message-format=json-render-diagnostics", *targets)
    result = subprocess.run(arguments, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    files = [Path(name) for line in result.stdout.splitlines() for name in json.loads(line).get("filenames", ())]
    return {file.name: file for file in files}


if __name__ == "__main__":
    for packages in PACKAGE_SETS:
        if code := subprocess.call(command("build", "--tests", "--examples", packages=packages), cwd=ROOT):
            sys.exit(code)
