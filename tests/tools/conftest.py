"""Shared fixtures for the command tests."""

import pytest

from tests.tools.written_journal import Written, write_journal


@pytest.fixture(scope="session")
def written(tmp_path_factory: pytest.TempPathFactory) -> Written:
    """A journal written by a node. Tests must not modify it."""
    return write_journal(tmp_path_factory.mktemp("written") / "journal")
