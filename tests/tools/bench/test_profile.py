"""`seriatim bench` says when its figures are not from the tuned build."""

import click
import pytest

from seriatim.tools import bench
from tests.command_line import run_main


@pytest.mark.parametrize(("profile", "has_warning"), [("quick", True), ("release", False)])
def test_only_another_profile_than_the_tuned_one_is_named(
    profile: str, has_warning: bool, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(bench, "PROFILE", profile)
    engine = bench.command.get_command(click.Context(bench.command), "engine")
    monkeypatch.setattr(engine, "callback", lambda **_: print("{}"))
    completed = run_main("bench", "engine", "--json")
    assert (completed.returncode, completed.stdout) == (0, "{}\n")
    assert (f"`{profile}`" in completed.stderr) == has_warning
