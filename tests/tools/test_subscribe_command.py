"""`seriatim subscribe` as a process, with pipes, a terminal and signals."""

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig
from seriatim.tools.output.labels import utc
from tests.command_line import SERIATIM, error_of, run_process
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

BINARY = b"\x1b[2J\xff\x00"


@pytest.fixture
def client(tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Client]:
    monkeypatch.setenv("AERON_DIR", aeron_dir)
    with ThreadedVenue(tmp_path, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir)) as client:
        for topic, payload in ("news", b"first"), ("other", b"x"), ("news", BINARY):
            client.publish(topic, payload)
        yield client


def printed(*arguments: object) -> bytes:
    completed = run_process("subscribe", *arguments, text=False)
    assert completed.returncode == 0, completed.stderr
    return completed.stdout


@contextmanager
def subscriber(*arguments: object, stdout: int = subprocess.PIPE) -> Iterator[subprocess.Popen[bytes]]:
    command = [*SERIATIM, "subscribe", *map(str, arguments)]
    with subprocess.Popen(command, stdout=stdout, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def test_a_position_file_continues_after_a_count_and_after_ctrl_c(client: Client, tmp_path: Path):
    arguments = "news", "--position-file", tmp_path / "position"
    assert printed(*arguments, "--count", 1) == b"first\n"
    with subscriber(*arguments) as process:
        assert process.stdout.readline() == BINARY + b"\n"
        process.send_signal(signal.SIGINT)
        assert (process.wait(TIMEOUT_S), process.stderr.read()) == (0, b"")
    client.publish("news", b"last")
    assert printed(*arguments, "--count", 1, "--log", tmp_path / "log") == b"last\n"


@pytest.mark.usefixtures("client")
def test_json_and_a_terminal_get_no_raw_bytes(tmp_path: Path):
    first, _, last = map(json.loads, printed("--json", "--count", 3, "--journal", tmp_path / "journal").splitlines())
    assert (first["payload"], last["payload"], last["payload_hex"]) == ("first", None, BINARY.hex())
    screen, terminal = os.openpty()
    with subscriber("--from", utc(last["time_ns"]), "--count", 1, stdout=terminal) as process:
        assert process.wait(TIMEOUT_S) == 0
        assert os.read(screen, 100) == rb"\x1b[2J\xff\x00" + b"\r\n"
    os.close(screen)
    os.close(terminal)


def test_it_ends_when_its_pipe_is_closed_and_can_be_stopped_when_that_is_full(client: Client):
    with subscriber("other") as process:
        assert process.stdout.readline() == b"x\n"
        process.stdout.close()
        assert (process.wait(TIMEOUT_S), process.stderr.read()) == (141, b"")
    client.publish_many("large", [bytes(16_000)] * 20)
    with subscriber("large") as process:
        process.stdout.read(1)
        process.send_signal(signal.SIGINT)
        assert process.wait(TIMEOUT_S) in (0, 130)


def test_a_file_with_other_content_is_not_overwritten(tmp_path: Path):
    (notes := tmp_path / "notes").write_text("notes")
    assert "does not hold a position" in error_of("subscribe", "--journal", tmp_path, "--position-file", notes)
    assert notes.read_text() == "notes"
