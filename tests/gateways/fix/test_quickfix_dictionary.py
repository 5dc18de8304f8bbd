"""Conversion of QuickFIX's XML dictionaries to the text format of the native core, whose tests read the same files."""

import re
from pathlib import Path

import pytest

from seriatim.errors import ConfigError
from seriatim.gateways.fix.quickfix_dictionary import SUPPORTED_KINDS, dictionary_text

pytestmark = pytest.mark.system

FOLDER = Path(__file__).parents[3] / "gateways/fix"
CUSTOM = FOLDER / "tests/dictionaries/own.xml"
APPLICATION = CUSTOM.with_name("application.xml")
TRANSPORT = CUSTOM.with_name("transport.xml")


def test_custom_fields_are_preserved():
    assert dictionary_text(CUSTOM) == CUSTOM.with_suffix(".txt").read_text()


def test_the_two_files_for_fix_5_0_sp2_become_one_text():
    assert dictionary_text(APPLICATION, TRANSPORT) == APPLICATION.with_suffix(".txt").read_text()


@pytest.mark.parametrize(
    ("path", "transport", "why"),
    [
        (APPLICATION, None, "application.xml is not a usable QuickFIX dictionary: FIX 5.0 SP2 also needs the FIXT"),
        (TRANSPORT, None, "transport.xml is not a usable QuickFIX dictionary: FIX 5.0 SP2 also needs the FIXT"),
        (APPLICATION, APPLICATION, "a transport dictionary must be for FIXT 1.1"),
        (CUSTOM, TRANSPORT, "only a FIX 5.0 SP2 dictionary takes a transport dictionary"),
    ],
)
def test_mismatched_dictionaries_are_reported(path: Path, transport: Path | None, why: str):
    with pytest.raises(ConfigError, match=re.escape(why)):
        dictionary_text(path, transport)


def test_the_supported_message_types_match_the_bundled_dictionaries():
    shipped = "".join(path.read_text() for path in (FOLDER / "dictionaries").glob("*.txt"))
    assert set(re.findall(r"^message (\S+)", shipped, re.MULTILINE)) == SUPPORTED_KINDS


@pytest.mark.parametrize(
    ("original", "replacement", "why"),
    [
        ("</fix>", "", "is not valid XML"),
        ("number='55' name='Symbol'", "number='55' name='Ticker'", "the field Symbol is not defined"),
        ("<component name='Parties'>", "<component name='Party'>", "the component Parties is not defined"),
        ("<field name='Symbol' required='Y'/>", "<component name='Instrument'/>", "or contains itself"),
        ("<field name='CheckSum' required='Y'/>", "", "<trailer> is missing or empty"),
    ],
)
def test_an_invalid_dictionary_is_reported(tmp_path: Path, original: str, replacement: str, why: str):
    text = CUSTOM.read_text()
    assert original in text
    (tmp_path / "own.xml").write_text(text.replace(original, replacement, 1))
    with pytest.raises(ConfigError, match=re.escape(why)):
        dictionary_text(tmp_path / "own.xml")
