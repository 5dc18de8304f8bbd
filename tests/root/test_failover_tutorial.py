"""The failover tutorial works as printed, with the seed, faults and timeline that it shows."""

import re
import subprocess
from pathlib import Path

import pytest
from page_reader import Reader, blocks, check_excerpt, pages

pytestmark = pytest.mark.system

TIMELINE_LINE = re.compile(r"^ +[\d.]+ ms  .*", re.MULTILINE)


def test_the_tutorials_bug_is_found_reproduced_and_fixed(tmp_path: Path):
    page = list(blocks(pages()["start/failover-tutorial"].read_text()))
    outputs: list[str] = []
    with Reader(tmp_path) as reader:
        options = "-p seriatim --seriatim-shrink 600"  # a slow machine must find the same faults
        environment = reader.environment | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": options}

        def run(command: str, summary: str) -> str:
            arguments = command.split()
            done = subprocess.run(arguments, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
            assert re.search(rf"\b{summary}\b", done.stdout.splitlines()[-1]), done.stdout + done.stderr
            assert done.returncode == ("failed" in summary)
            return done.stdout

        for block in page:
            if block.language == "python":
                reader.run(block)
                continue
            assert block.prints is not None
            outputs.append(run(block.text, block.prints[-1]))
            check_excerpt(block.prints, outputs[-1])
        reader.run(page[0])  # the first version of the strategy
        assert re.search(r"assert \d+ == 100", run(page[-1].text, "1 failed"))

    _, found, repeated, *_ = outputs
    assert int(re.findall(r"assert (\d+) == 100", found)[0]) > 100
    timeline = TIMELINE_LINE.findall(repeated.split("seriatim shrunk faults")[0])
    assert "\n".join(timeline) in found
    assert any(" fault " in line for line in timeline)
