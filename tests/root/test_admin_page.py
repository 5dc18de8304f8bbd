"""The commands and the output in docs/operations/administration.md are current."""

import re
from contextlib import chdir
from pathlib import Path

import click
import pytest
from click.testing import CliRunner
from page_reader import Reader, blocks

from seriatim.tools.commands.admin import command
from seriatim.tools.main import cli

PAGE = (Path(__file__).parents[2] / "docs/operations/administration.md").read_text()
COMMAND_LINES = re.findall(r"^\| `seriatim admin (.*?)` \|", PAGE, re.MULTILINE)


@pytest.mark.system
def test_admin_show_prints_the_output_on_the_page(tmp_path: Path):
    """The test of the page's examples would also accept further rows."""
    commands, show = (block for block in blocks(PAGE) if block.language == "sh")
    with Reader(tmp_path) as reader, chdir(tmp_path):
        reader.run(commands)
        printed = CliRunner().invoke(cli, show.text.split()[1:], env={"COLUMNS": "80"}, catch_exceptions=False).stdout
        reader.stop_servers()
    lines = [line for line in table_lines(printed) if "sessions without settings" not in line]  # their number varies
    assert lines == table_lines("\n".join(show.prints))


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
