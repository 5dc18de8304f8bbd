"""A short run of `seriatim drill damage`, and tests that its checker detects faults."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import chdir
from pathlib import Path

import pytest

from seriatim.journal.maintenance.scanned_segment import ScannedSegment
from seriatim.journal.maintenance.verification import Report
from seriatim.tools.drill.damage import damage_drill, memory_folder
from seriatim.tools.drill.damage.checker import Result, check_files, check_seed, model_of
from seriatim.tools.drill.damage.faults import Files
from seriatim.tools.drill.damage.originals import LAYOUTS
from seriatim.tools.drill.damage.torn_end import recent_records
from seriatim.tools.output.labels import LABELS
from tests.command_line import run_main
from tests.waiting import TIMEOUT_S

SINGLE_NODES = [name for name, layout in LAYOUTS.items() if not layout.is_member]


@pytest.mark.system
def test_no_damage_is_missed_and_no_intact_block_is_left_out():
    completed = run_main("drill", "damage", "--journals", 25, "--seed", 0, "--json")
    verdict = json.loads(completed.stdout)
    assert (verdict["problems"], verdict["passed"], completed.returncode) == ([], True, 0)
    assert min(verdict["found_by_verify"], verdict["lost_blocks"], verdict["salvaged_blocks"]) > 10


@pytest.mark.system
def test_the_drill_runs_only_the_commands_whose_extras_are_installed(tmp_path: Path):
    program = """if True:
        import sys
        sys.modules["pyarrow"] = None
        from seriatim.tools.drill.damage.checker import READERS, SLOW_READERS, check_files, model_of
        layout = sys.argv[1]
        assert not check_files(layout, dict(model_of(layout).original.files), READERS + SLOW_READERS).failures
    """
    subprocess.run([sys.executable, "-c", program, SINGLE_NODES[0]], cwd=tmp_path, timeout=TIMEOUT_S, check=True)


def test_every_field_of_the_result_has_a_label():
    assert set(damage_drill(range(0))) <= set(LABELS)


def report_seed_or_crash(seed: int) -> Result:
    if seed == 2:
        os._exit(1)
    return Result(failures=[str(seed)])


@pytest.mark.system
def test_the_results_of_several_workers_keep_their_seeds_even_if_one_dies(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.tools.drill.damage.SEEDS_PER_WORKER_MIN", 3)
    monkeypatch.setattr("seriatim.tools.drill.damage.checker.check_seed", report_seed_or_crash)
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)
    texts = [0, 1, "crash: the process was killed", 3, 4, 5, 6]
    assert damage_drill(range(7))["problems"] == [f"seed {seed} (): {text}" for seed, text in enumerate(texts)]
    assert "PYTHONSAFEPATH" not in os.environ


@pytest.fixture(scope="module")
def in_scratch() -> Iterator[None]:
    with memory_folder() as folder, chdir(folder):
        yield


@pytest.mark.system
@pytest.mark.usefixtures("in_scratch")
@pytest.mark.parametrize("seed", [1362, 1365, 2385, 2447, 3292])
def test_regression_seeds_pass(seed: int):
    assert check_seed(seed, SINGLE_NODES).failures == []


@pytest.mark.system
@pytest.mark.usefixtures("in_scratch")
@pytest.mark.parametrize(("seed", "is_like_torn_write"), [(2824, True), (4486, False)])
def test_three_faults_in_a_crashed_journal_pass(seed: int, is_like_torn_write: bool):
    result = check_seed(seed)
    assert (result.failures, result.is_like_torn_write) == ([], is_like_torn_write)


def spoil(files: Files, name: str, start: int, fault: str) -> None:
    content = bytearray(files[name].content)
    if fault == "zeroed":
        content[start : start + 512] = bytes(len(content[start : start + 512]))
    elif fault != "intact":
        content[start + {"header": 7, "body": 150}[fault]] ^= 1
    files[name] = files[name]._replace(content=bytes(content))


@pytest.mark.system
@pytest.mark.usefixtures("in_scratch")
@pytest.mark.parametrize("index_fault", ["intact", "zeroed", "missing"])
@pytest.mark.parametrize(
    ("faults", "may_be_torn"),
    [
        (("intact", "header"), True),
        (("body", "zeroed"), True),
        (("zeroed", "header"), False),
        (("header", "body"), False),
        (("zeroed", "intact"), False),
    ],
)
@pytest.mark.parametrize(("version", "name", "index_name"), [(3, "tail", "tail-end"), (4, "wal", "wal-index")])
def test_a_loss_of_the_last_records_is_accepted_only_if_it_looks_like_a_torn_write(
    *, version: int, name: str, index_name: str, faults: tuple[str, str], may_be_torn: bool, index_fault: str
):
    model = model_of(layout := f"format {version}, crashed")
    files = dict(model.original.files)
    for record, fault in zip(list(recent_records(model).values())[-2:], faults, strict=True):
        spoil(files, name, record.start, fault)
    files.pop(index_name) if index_fault == "missing" else spoil(files, index_name, 0, index_fault)
    is_published = index_fault == "intact" or (index_fault, name) == ("zeroed", "wal")  # the last slots survive
    result, is_accepted = check_files(layout, files), may_be_torn and not is_published
    assert (result.failures, result.is_like_torn_write, result.is_found) == ([], is_accepted, not is_accepted)


@pytest.mark.system
@pytest.mark.usefixtures("in_scratch")
@pytest.mark.parametrize(
    ("kind", "name", "fault", "failure"),
    [
        (ScannedSegment, "_is_committed", lambda *_: True, "returns the wrong blocks"),
        (ScannedSegment, "_is_committed", lambda *_: False, "leaves out the intact blocks"),
        (Report, "whole", property(lambda _: True), "`verify` misses damage"),
    ],
)
def test_the_checker_detects_a_fault(
    kind: type, name: str, fault: object, failure: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(kind, name, fault)
    monkeypatch.setattr("seriatim.tools.drill.damage.checker.COMMANDS_PER_SEED", 0)
    assert any(failure in text for seed in range(100) for text in check_seed(seed).failures)
