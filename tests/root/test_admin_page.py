"""The commands and the output in docs/operations/administration.md are current."""

import re
from contextlib import suppress
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from seriatim.tools.commands.admin import command
from seriatim.tools.main import cli
from seriatim.venue.supervisor.node import SupervisedNode
from tests.waiting import wait_for

PAGE = (Path(__file__).parents[2] / "docs/operations/administration.md").read_text()
COMMAND_LINES = re.findall(r"^\| `seriatim admin (.*?)` \|", PAGE, re.MULTILINE)


@pytest.mark.system
def test_admin_show_prints_the_output_on_the_page(tmp_path: Path):
    (commands,) = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
    output = re.findall(r"```text\n(.*?)```", PAGE[PAGE.index("## Current settings") :], re.DOTALL)[0]
    with SupervisedNode(tmp_path / "my-journal", options=("--segment-mib", "2")) as venue:
        for line in commands.splitlines()[1:]:  # the first starts the node
            run_command(line, venue)

        def current_table() -> list[str]:
            return table_lines(run_command(f"seriatim admin show {venue.journal}", venue))

        # Wait until the node has noticed that the commands' client has disconnected.
        with suppress(AssertionError):  # the comparison below shows the difference
            wait_for(lambda: current_table() == table_lines(output))
        assert current_table() == table_lines(output)


def run_command(line: str, venue: SupervisedNode) -> str:
    """Run a command line of the page and return its output."""
    environment = {"COLUMNS": "80", "AERON_DIR": venue.aeron_dir}
    result = CliRunner().invoke(cli, line.split()[1:], env=environment, catch_exceptions=False)
    assert result.exit_code == 0
    return result.stdout


def table_lines(text: str) -> list[str]:
    """Return the non-blank lines, without the first, which has the log position."""
    return [line.rstrip() for line in text.splitlines()[1:] if line.strip()]


@pytest.mark.parametrize("line", COMMAND_LINES)
def test_every_command_line_on_the_page_parses(line: str):
    subcommand: click.Command = command
    words = line.split()
    while isinstance(subcommand, click.Group):
        subcommand = subcommand.commands[words.pop(0)]
    subcommand.make_context("seriatim admin", words)


def test_every_group_is_on_the_page():
    assert {line.split()[0] for line in COMMAND_LINES} == set(command.commands)
