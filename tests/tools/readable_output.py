"""Checks that a command's tables fit a terminal."""

import re

COLUMNS = 80
RAW_KEY = re.compile(r"^ *[a-z]+[_.][a-z0-9_.]+\b(?!lmdb)")
"""A first cell such as `replay.seq` or `state_hash`."""


def assert_readable(text: str) -> None:
    """Assert that no line is too wide, nothing is truncated, and no raw key appears."""
    lines = text.splitlines()
    assert len(lines) > 2, text
    assert max(map(len, lines)) <= COLUMNS, text
    assert not [line for line in lines if RAW_KEY.search(line)], text
    assert not re.search(r"\w…", text), text
