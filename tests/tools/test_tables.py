"""Text output fits 80 columns, in a pipe and on a terminal, and uses labels instead of raw keys."""

import os
import re
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner
from rich.console import Console

from seriatim.tools.bench import engine_curves, engine_flow
from seriatim.tools.bench.journal import commits_table, read_sizes, reads_table
from seriatim.tools.main import cli
from seriatim.tools.output import emit
from seriatim.tools.output.labels import LABELS, field_rows, human, size
from tests.command_line import run_process
from tests.tools.readable_output import COLUMNS, assert_readable
from tests.tools.written_journal import Written


@pytest.fixture
def quick_engine(monkeypatch: pytest.MonkeyPatch) -> None:
    """The engine's benchmark with a small curve."""
    monkeypatch.setattr(engine_curves, "RESTING", (10, 1_000_000))
    monkeypatch.setattr(engine_curves, "INSTRUMENTS", (1, 10_000))
    monkeypatch.setattr(engine_curves, "CANCEL_HEAVY", (10_000,))
    monkeypatch.setattr(engine_curves, "OPERATIONS", 20_000)
    monkeypatch.setattr(engine_flow, "OPERATIONS", 30_000)
    monkeypatch.setattr(engine_flow, "TRADES", 14_235)
    monkeypatch.setattr(engine_flow, "RESTING", 434)


@pytest.mark.soak
@pytest.mark.usefixtures("quick_engine")
@pytest.mark.parametrize(
    "command_line",
    [
        "flow synthetic --operations 1000",
        "bench engine --operations 20000 --seconds 2",
        "bench path --seconds 0.5 --durability relaxed --folder {folder}",
        "bench path --seconds 0.5 --resting 2000 --folder {folder}",
        "bench path --seconds 0.5 --pause 1ms --folder {folder}",
        "bench link --sessions 50 --seconds 0.5 --durability relaxed --folder {folder}",
        "bench fix --seconds 0.5 --window 100 --folder {folder}",
        "bench aeron --seconds 0.8",
        "bench journal sustained {folder} --seconds 0.1 --segment-mib 16 --spares 0,1,2,1",
        "bench journal read {folder} --mib 1",
    ],
)
def test_benchmark_output_fits_80_columns(command_line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("COLUMNS", str(COLUMNS))
    arguments = [word.format(folder=tmp_path) for word in command_line.split()]
    result = CliRunner().invoke(cli, arguments, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    assert_readable(result.stdout)


@pytest.mark.system
@pytest.mark.parametrize("name", ["info", "state", "verify"])
def test_journal_command_output_fits_80_columns(name: str, written: Written):
    assert_readable("\n".join(run_in_a_pipe("journal", name, written.folder.name, folder=written.folder.parent)))


@pytest.mark.soak
def test_the_read_benchmark_announces_its_journals_and_keeps_existing_files(tmp_path: Path):
    existing = tmp_path / "bench-read"  # must survive even if the benchmark uses the same name
    existing.mkdir()
    lines = run_in_a_pipe("bench", "journal", "read", str(tmp_path), "--mib", "1", folder=tmp_path)
    assert lines[0] == "Writing and reading journals of 1, 1, 1, 1 MiB, one by one:"
    assert list(tmp_path.iterdir()) == [existing]


@pytest.mark.soak
def test_the_read_benchmark_stays_within_the_requested_size():
    assert {size_bytes for _, size_bytes in read_sizes(1)} == {1 << 20}
    assert [size_bytes >> 20 for _, size_bytes in read_sizes(1_024)] == [2, 256, 1_024, 1_024]


def test_a_size_is_formatted_in_a_suitable_unit():
    assert [size(bytes_) for bytes_ in (0, 1_968, 5 << 20, 3 << 40)] == ["0 B", "1.9 KiB", "5.0 MiB", "3.0 TiB"]


def test_a_number_that_rounds_to_a_thousand_has_no_exponent():
    assert [human(value) for value in (999.4, 999.6, -999.6)] == ["999", "1,000", "-1,000"]


def test_the_header_hash_is_not_wrapped(written: Written):
    lines = run_in_a_pipe("journal", "state", written.folder.name, folder=written.folder.parent)
    assert f"header hash: {written.state['header_hash']}" in lines


def test_a_wrapped_problem_is_left_aligned(written: Written, tmp_path: Path):
    damaged = tmp_path / "damaged"
    shutil.copytree(written.folder, damaged)
    for segment in damaged.glob("0*.lmdb"):
        segment.unlink()
    result = CliRunner().invoke(cli, ["journal", "verify", str(damaged)])
    assert result.exit_code == 1
    lines = result.stdout[result.stdout.index("problems: ") :].splitlines()
    assert len(lines) > 2
    assert not [line for line in lines if line.startswith(" ")]
    assert max(map(len, lines)) <= COLUMNS


@pytest.mark.system
def test_the_demo_in_a_pipe_prints_its_status_at_once_and_fits_80_columns(tmp_path: Path):
    lines = run_in_a_pipe("demo", "--seconds", "2", "--rate", "1000", "--sessions", "2", folder=tmp_path)
    header = next(index for index, line in enumerate(lines) if line.split()[:2] == ["s", "left"])
    assert "2,000 orders/s" in lines[header - 1]
    assert re.fullmatch(r"( +([\d,]+|-)){7}", lines[header + 1])
    assert any(line.split()[:2] == ["journal", "size"] for line in lines)
    assert_readable("\n".join(line.replace(" …", "") for line in lines))


def run_in_a_pipe(*arguments: str, folder: Path) -> list[str]:
    """The lines that a command prints to a pipe, with no terminal width set."""
    environment = {name: value for name, value in os.environ.items() if name != "COLUMNS"}
    completed = run_process(*arguments, env=environment, cwd=folder)
    assert completed.returncode == 0, completed.stderr
    return completed.stdout.splitlines()


def test_the_journals_tables_fit_80_columns_on_a_slow_disk_and_on_a_fast_one(capsys: pytest.CaptureFixture[str]):
    slow_us = dict.fromkeys(("p50", "p99", "p999", "max"), 9_876_543.2)
    commit = {"messages": 8_192, "journal_us": slow_us, "plain_lmdb_us": slow_us, "ratio_p50": 1.234}
    mb_per_second = dict.fromkeys(("mb_per_second", "with_frame_table_mb_per_second", "crc_only_mb_per_second"), 98_765)
    read = {"messages_per_block": 8_192, "blocks": 98_765, "blocks_per_second": 987_654, **mb_per_second}
    Console(width=COLUMNS).print(commits_table([commit]), reads_table([{**read, "messages_per_second": 98_765_432}]))
    text = capsys.readouterr().out
    assert_readable(text)
    assert text.count("9,876,543") == 8
    assert "98,765,432" in text


def test_no_label_is_a_raw_key():
    assert not [label.text for label in LABELS.values() if re.search(r"[_.][a-z]", label.text)]


def test_a_field_without_a_label_is_shown_under_its_key():
    assert list(field_rows({"new": {"count": 1_234}})) == [("new.count", "1,234", "")]


def test_a_nested_field_has_a_label_and_a_unit():
    rows = list(field_rows({"replay": {"seq": 1_234}, "latency_us": {"p999": 5.5}, "journal_bytes": 3 << 19}))
    assert rows == [
        ("replay: last seq", "1,234", ""),
        ("order to last event, p99.9", "5.5", "µs"),
        ("journal size (without preallocation)", "1.5 MiB", ""),
    ]


def test_brackets_in_a_value_are_not_parsed_as_markup(capsys: pytest.CaptureFixture[str]):
    emit({"file": "day[old].png"}, as_json=False)
    assert "day[old].png" in capsys.readouterr().out
