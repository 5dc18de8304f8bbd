"""The examples and commands of the README and the manual run as shown, in page order."""

import re
from contextlib import suppress
from pathlib import Path

import click
import pytest
from operations_manual import DIAGNOSES
from page_reader import BLOCK, ROOT, Block, Reader, blocks, pages, parse

from tests.dataset.scripted_day import trading_day

pytestmark = pytest.mark.system

PAGES_WITH_CHECKED_COMMANDS = "guides/", "operations/", "start/tutorial"
"""Prefixes of the pages that show the real output of their commands."""

INLINE_COMMAND = re.compile(r"`seriatim ([^`…|]+)`")


@pytest.mark.timeout(600)
@pytest.mark.parametrize("page", [name for name, path in pages().items() if any(blocks(path.read_text()))])
def test_the_examples_of_a_page_run_as_shown(page: str, tmp_path: Path):
    if page == "guides/journal-questions":
        trading_day(1500).write(tmp_path / "monday")
    if page == "reference/codecs":
        schema = next(text for language, text in BLOCK.findall(pages()[page].read_text()) if language == "xml")
        (tmp_path / "quotes.xml").write_text(schema)
    with Reader(tmp_path, checks_commands=page.startswith(PAGES_WITH_CHECKED_COMMANDS)) as reader:
        for block in blocks(pages()[page].read_text()):
            reader.run(block)
        reader.stop_servers()


def test_ten_commands_open_a_funded_market_with_the_balances_shown():
    first = next(blocks(pages()["guides/funds"].read_text()))
    assert len(first.text.replace("\\\n", " ").splitlines()) <= 10
    assert first.prints, "without them, the test of the page's examples compares no balances"


@pytest.mark.parametrize("page", pages())
def test_inline_commands_name_only_existing_options(page: str):
    for words in INLINE_COMMAND.findall(pages()[page].read_text()):
        with suppress(click.BadOptionUsage):  # a sentence may name an option without its value
            parse(words.split())


@pytest.mark.parametrize("file", ["docs/operations/troubleshooting.md", "deploy/prometheus/alerts.yml"])
def test_a_command_for_an_emergency_has_all_its_arguments(file: str):
    steps = re.findall(r"(?:with|Run|run|\.)\s`seriatim ([^`]+)`", (ROOT / file).read_text())
    assert steps
    assert not [step for step in steps if not step.startswith(("up", "cluster join")) and parse(step.split())]


def test_the_diagnoses_run_beside_a_venue(tmp_path: Path):
    (tmp_path / "my-venue").mkdir()
    (tmp_path / "my-venue/venue.toml").write_text("[instrument.OAK]\ntick-size = 0.01\nlot-size = 1\n")
    with Reader(tmp_path, checks_commands=True) as reader:
        reader.run(Block("sh", "\n".join(("seriatim up my-venue", *DIAGNOSES)), None))
        reader.stop_servers()


@pytest.mark.parametrize(
    "broken",
    [
        "```python\nfrom seriatim import Sequencer\n```\n",
        "```python\nprint(1)\n```\n\n```text\n2\n```\n",
        "```python\nprint(1)\n```\n\nprints\n\n```text\n2\n```\n",
        "```python\ndef test_it():\n    assert not 'true'\n```\n",
        "```python\nprint(1, 2)\n```\n\n```text\n1 … 3\n```\n",
        "```sh\necho 1 2\n```\n\n```text\n2\n1\n```\n",
        "```sh\nseriatim up my-venue --http nowhere\n```\n",
        "```sh\nseriatim journal info no-journal\n```\n",
        "```sh\nseriatim journal look my-journal\n```\n",
        "```sh\nseriatim node my-journal --segment-mib 1\n```\n",
    ],
)
def test_a_broken_example_is_detected(broken: str, tmp_path: Path):
    (block,) = blocks(broken)
    with Reader(tmp_path, checks_commands=True) as reader, pytest.raises((AssertionError, click.UsageError)):
        reader.run(block)


def test_an_unknown_option_is_detected():
    with pytest.raises(click.UsageError):
        parse(["bench", "path", "--durable"])
