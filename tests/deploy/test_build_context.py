"""The files from which the image is built."""

import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_no_member_of_the_cargo_workspace_is_ignored():
    """Cargo reads every member's manifest, even to build another."""
    patterns = (ROOT / "deploy/Dockerfile.dockerignore").read_text().split()
    for member in tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["members"]:
        matches = [pattern for pattern in patterns if Path(member).is_relative_to(pattern.removeprefix("!"))]
        assert not matches or matches[-1].startswith("!"), member
