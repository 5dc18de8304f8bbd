"""The first examples are repeatable, and the commands and links that the documents name exist."""

import re
import shlex
import tomllib
from pathlib import Path

import pytest
from click.testing import CliRunner
from page_reader import Reader, blocks, pages, parse

from seriatim._transport.session_claim import Claim
from seriatim.tools.main import cli
from tests.bus.raw_connection import prove

ROOT = Path(__file__).parents[2]
TEXTS = [path.read_text() for path in pages().values()]
COMMAND_MENTION = r"seriatim ((?:node|driver|demo|(?:flow|journal|bench) [a-z][a-z-]*|admin(?: [a-z][a-z-]*){1,2}))"


@pytest.mark.system
@pytest.mark.parametrize("page", ["README", "guides/python-client"])
def test_the_first_example_of_a_page_prints_the_same_output_on_every_run(page: str, tmp_path: Path):
    example = next(block for block in blocks(pages()[page].read_text()) if "Node(" in block.text)
    assert example.prints
    with Reader(tmp_path) as reader:  # runs examples as a reader of the page would
        for _ in range(3):
            reader.run(example)


def test_the_package_description_has_only_valid_commands_and_absolute_links():
    with (ROOT / "pyproject.toml").open("rb") as file:
        description = tomllib.load(file)["project"]["readme"]["text"]
    (block,) = blocks(description)
    for line in block.text.splitlines():
        parse(shlex.split(line, comments=True)[1:])
    assert all(link.startswith("https://") for link in re.findall(r"\]\(([^)]+)\)", description))


def test_every_command_that_a_document_names_exists():
    mentions = (words for text in TEXTS for words in re.findall(COMMAND_MENTION, text))
    mentioned = {tuple(words.split()) for words in mentions}
    assert ("journal", "state") in mentioned
    for words in sorted(mentioned):
        result = CliRunner().invoke(cli, [*words, "--help"])
        assert result.exit_code == 0, f"seriatim {' '.join(words)}: {result.output}"


def test_every_make_target_that_a_document_names_exists():
    targets = set(" ".join(re.findall(r"^([a-z ]+):", (ROOT / "Makefile").read_text(), re.MULTILINE)).split())
    mentioned = {target for text in TEXTS for target in re.findall(r"`make ([a-z]+)", text)}
    assert {"demo", "test"} <= mentioned <= targets


def test_no_document_has_a_broken_link():
    for path in pages().values():
        for link, anchor in re.findall(r"\]\(([^)#:]*)(?:#([^)]*))?\)", path.read_text()):
            target = path.parent / link if link else path
            assert target.exists(), f"{path.name} links to {link}"
            assert not anchor or anchor in anchors(target), f"{path.name} links to {link}#{anchor}"


def test_the_index_lists_every_page():
    listed = set(re.findall(r"\]\(([\w/-]+)\.md\)", pages()["index"].read_text()))
    assert listed == set(pages()) - {"README", "index"}


def anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for a page's headings."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_the_logon_proof_on_the_protocol_page_is_correct():
    proof = prove(b"0123456789abcdef" * 4, bytes(range(32)), Claim(instance=1), user="desk")
    assert f"`{proof.hex()}`" in pages()["reference/protocol"].read_text()
