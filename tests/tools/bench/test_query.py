"""`seriatim bench query`, on a small journal."""

import json
import sys
from pathlib import Path

import pytest

from seriatim.tools.bench import query, query_reader
from seriatim.tools.output.labels import LABELS
from tests.command_line import error_of, output_of

pytestmark = pytest.mark.system


@pytest.mark.soak
def test_it_measures_every_reader_and_leaves_no_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    started, read_in_a_process = set[str](), query.read

    def read(name: str, journal: Path, last_seq: int) -> dict[str, float]:
        """Starting Python takes most of the time, so only each reader's first run has a process of its own."""
        if name in started:
            return {**query_reader.READERS[name](journal, last_seq), "peak_bytes": query_reader.peak_resident_bytes()}
        started.add(name)
        return read_in_a_process(name, journal, last_seq)

    monkeypatch.setattr(query, "read", read)
    result = json.loads(output_of("bench", "query", "--commands", 5_000, "--folder", tmp_path, "--json"))
    assert result["messages"] >= 5_000
    assert 0.4 < result["trades"] / result["messages"] < 0.6
    assert set(result["peak_memory_mb"]) == {"trades", "sql", "moment", "dump", "dump_events"}
    assert all(10 < megabytes < 1000 for megabytes in result["peak_memory_mb"].values())
    assert all(value > 0 for value in result.values() if not isinstance(value, dict))
    assert set(result) - set(LABELS) == {"machine"}
    assert not list(tmp_path.iterdir())


def test_a_missing_extra_is_reported_before_the_journal_is_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setitem(sys.modules, "duckdb", None)
    monkeypatch.setattr(query, "write_journal", lambda *_: pytest.fail("the journal is written"))
    assert "pip install 'seriatim[query]'" in error_of("bench", "query", "--folder", tmp_path)
