"""The failover tutorial works as printed. Its example seeds are replaced by those of the actual output."""

import re
import subprocess
from pathlib import Path

import pytest
from page_reader import Reader, blocks, pages

pytestmark = pytest.mark.system

OPTIONS = re.compile(r"--seriatim-seed \d+ --seriatim-faults [\d,]+")
TIMELINE_LINE = re.compile(r"^ +[\d.]+ ms  .*", re.MULTILINE)


def test_the_tutorials_bug_is_found_reproduced_and_fixed(tmp_path: Path):
    page = list(blocks(pages()["start/failover-tutorial"].read_text()))
    outputs: list[str] = []
    with Reader(tmp_path) as reader:
        environment = reader.environment | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": "-p seriatim"}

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
            command = block.text
            if OPTIONS.search(command):
                command = OPTIONS.sub(OPTIONS.findall(outputs[-1])[0], command)
            outputs.append(run(command, block.prints[-1]))
        reader.run(page[0])  # the first version of the strategy
        assert re.search(r"assert \d+ == 100", run(page[-1].text, "1 failed"))

    _, found, repeated, *_ = outputs
    assert int(re.findall(r"assert (\d+) == 100", found)[0]) > 100
    timeline = TIMELINE_LINE.findall(repeated.split("seriatim shrunk faults")[0])
    assert "\n".join(timeline) in found
    assert any(" fault " in line for line in timeline)
