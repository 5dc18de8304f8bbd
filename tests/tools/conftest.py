"""Shared fixtures for the command tests."""

import pytest
from written_journal import WrittenJournal, write_journal


@pytest.fixture(scope="session")
def written(tmp_path_factory: pytest.TempPathFactory) -> WrittenJournal:
    """A journal written by a node. Tests must not modify it."""
    return write_journal(tmp_path_factory.mktemp("written") / "journal")
