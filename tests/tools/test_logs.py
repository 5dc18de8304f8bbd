"""Log lines match structlog's format and stay out of the results, and a write failure only drops the line."""

import json
import os
from datetime import UTC, datetime
from pathlib import Path

import pytest
import structlog

from seriatim.journal.format.layout import snapshot_path
from seriatim.tools.output.logs import LogStream, coloured, json_line, plain, text_line
from tests.command_line import run_process
from tests.golden.journals import unpacked


def test_a_commands_warning_goes_to_standard_error(tmp_path: Path):
    journal = unpacked("funds", tmp_path)
    snapshot_path(journal, 2).write_text("damaged")
    completed = run_process("book", journal, "--at", 20, "--json")
    assert completed.returncode == 0, completed.stderr
    assert {json.loads(line)["seq"] for line in completed.stdout.splitlines()} == {20}
    assert "snapshot skipped" in completed.stderr


def test_writing_to_a_closed_file_does_not_raise(tmp_path):
    with open(tmp_path / "log", "w") as file:
        stream = LogStream(file)
        stream.write("kept\n")
    stream.write("lost\n")
    stream.flush()
    assert (tmp_path / "log").read_text() == "kept\n"


def test_writing_to_a_broken_pipe_does_not_raise():
    read_fd, write_fd = os.pipe()
    with open(write_fd, "w") as file:
        stream = LogStream(file)
        os.close(read_fd)
        for _ in range(2):
            stream.write("lost\n")
            stream.flush()


@pytest.mark.parametrize("text", ["\x1b[2J", "\x9b2J", "a\rb", "a\nb", "\x07", "\u202e"])
def test_a_users_text_cannot_control_the_terminal(text: str):
    line = text_line(datetime.now(UTC), "warning", text, {text: text, "list": [text]}, paint=plain)
    assert line.isprintable()
    assert line.count(ascii(text)[1:-1]) == 4


LINES = [
    ("info", "node started", {"journal": "/a/b", "ingress": ["aeron:ipc"], "seq": 7}),
    ("warning", "a logon was denied", {"user": "two words", "key": b"\x00", "ratio": 0.5, "none": None}),
    ("error", "journal full", {"error": 'it\'s "full"\n', "path": Path("/x y"), "empty": "", "umlaut": "Ä=1"}),
    ("info", "nothing else", {}),
]


@pytest.mark.parametrize("form", ["json", "text", "colours"])
@pytest.mark.parametrize(("level", "event", "details"), LINES)
def test_a_line_matches_the_output_of_structlog(form: str, level: str, event: str, details: dict):
    now = datetime(2026, 12, 24, 9, 30, 1, 250_000, UTC)
    fields = {**details, "event": event, "level": level}
    if form == "json":
        expected = structlog.processors.JSONRenderer()(
            None, level, {**fields, "timestamp": "2026-12-24T09:30:01.250000Z"}
        )
        assert json_line(now, level, event, details) == expected
        return
    renderer = structlog.dev.ConsoleRenderer(colors=form == "colours", pad_event_to=0, sort_keys=False)
    expected = renderer(None, level, {**fields, "timestamp": "2026-12-24 09:30:01"})
    assert text_line(now, level, event, details, paint=coloured if form == "colours" else plain) == expected
