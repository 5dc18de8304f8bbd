"""The examples and commands of the README and the manual run as shown, in page order."""

import re
from contextlib import suppress
from pathlib import Path

import click
import pytest
from page_reader import BLOCK, Reader, blocks, pages, parse

from tests.command_line import output_of
from tests.dataset.scripted_day import trading_day
from tests.golden.test_golden import unpacked

pytestmark = pytest.mark.system

PAGES_NEEDING_A_JOURNAL = {
    "guides/moments",
    "guides/recorder",
    "operations/journal",
    "operations/retention",
    "operations/running",
    "operations/snapshots",
}
"""Pages that assume an existing `my-journal` with trades."""

RUNNING_TALLY = """
```sh
seriatim node my-journal
seriatim recorder my-journal my-log
seriatim service tally.py:Tally
```
```python
from seriatim import Client
with Client() as client:
    client.request("add", b"-2")
```
"""
"""The venue that the page about deployments assumes."""

FUNDS_GUIDE = "guides/funds"
INLINE_COMMAND = re.compile(r"`seriatim ([^`…|]+)`")


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "page", [name for name, path in pages().items() if any(blocks(path.read_text())) and name != FUNDS_GUIDE]
)
def test_the_examples_of_a_page_run_as_shown(page: str, tmp_path: Path):
    if page in PAGES_NEEDING_A_JOURNAL:
        unpacked("numbered", tmp_path).rename(tmp_path / "my-journal")
    if page == "guides/journal-questions":
        for name, commands in (("monday", 1500), ("tuesday", 300)):
            trading_day(commands).write(tmp_path / name)
    if page == "reference/codecs":
        schema = next(text for language, text in BLOCK.findall(pages()[page].read_text()) if language == "xml")
        (tmp_path / "quotes.xml").write_text(schema)
    with Reader(tmp_path) as reader:
        if page == "guides/customers":
            reader.start_venue(next(iter(blocks(pages()[page].read_text()))).text.splitlines()[0])
        if page == "operations/services":
            reader.run(next(block for block in blocks(pages()[page].read_text()) if block.language == "python"))
            for block in blocks(RUNNING_TALLY):
                reader.run(block)
        for block in blocks(pages()[page].read_text()):
            reader.run(block)
        reader.stop_servers()


def test_ten_commands_open_a_funded_market_with_the_balances_shown(tmp_path: Path):
    page = pages()[FUNDS_GUIDE].read_text()
    first, *others = blocks(page)
    up, *commands = first.text.replace("\\\n", " ").splitlines()
    assert len([up, *commands]) <= 10
    with Reader(tmp_path) as reader:
        reader.start_venue(up)
        reader.run(first)
        table = next(text for language, text in BLOCK.findall(page) if language == "text")
        printed = output_of(*commands[-1].split()[1:], "--aeron-dir", reader.aeron_dir)
        assert " ".join(table.split()) in " ".join(printed.split()), printed
        for block in others:
            reader.run(block)
        reader.stop_servers()


@pytest.mark.parametrize("page", pages())
def test_inline_commands_name_only_existing_options(page: str):
    for words in INLINE_COMMAND.findall(pages()[page].read_text()):
        with suppress(click.BadOptionUsage):  # a sentence may name an option without its value
            parse(words.split())


@pytest.mark.parametrize(
    "broken",
    [
        "```python\nfrom seriatim import Sequencer\n```\n",
        "```python\nprint(1)\n```\n\n```text\n2\n```\n",
        "```python\nprint(1)\n```\n\nprints\n\n```text\n2\n```\n",
        "```python\ndef test_it():\n    assert not 'true'\n```\n",
        "```sh\nseriatim journal info no-journal\n```\n",
        "```sh\nseriatim journal look my-journal\n```\n",
        "```sh\nseriatim node my-journal --segment-mib 1\n```\n",
    ],
)
def test_a_broken_example_is_detected(broken: str, tmp_path: Path):
    (block,) = blocks(broken)
    with Reader(tmp_path) as reader, pytest.raises((AssertionError, click.UsageError)):
        reader.run(block)


def test_an_unknown_option_is_detected():
    with pytest.raises(click.UsageError):
        parse(["bench", "path", "--durable"])
