"""`seriatim publish`, and the role that it needs."""

import json
import signal
import subprocess
from collections.abc import Iterator
from io import BytesIO, TextIOWrapper
from pathlib import Path

import pytest

from seriatim.auth.keys import write_key
from seriatim.errors import ConfigError
from seriatim.gateways.http.keys import hash_of
from seriatim.gateways.http.settings import read_config
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.messages import logged
from tests.cluster.cluster_help import new_cluster
from tests.command_line import SERIATIM, error_of, output_of, run_main
from tests.tools.known_users import USERS, with_known_users
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    """A node without instruments, on which the user `feed` may publish."""
    options = with_known_users(folder := tmp_path_factory.mktemp("bus"))
    write_key(folder / "feed.key")
    (folder / "users.toml").write_text(USERS + '[feed]\nkey-file = "feed.key"\nroles = ["publish"]\n')
    with SupervisedNode(folder / "journal", options=options) as node:
        node.key_file = folder / "venue.key"
        yield node


def publish(node: SupervisedNode, user: str = "feed") -> tuple[str, ...]:
    return "publish", "--aeron-dir", node.aeron_dir, "--user", user, "--key-file", f"{node.journal.parent}/{user}.key"


def test_an_argument_or_a_file_is_one_message(node: SupervisedNode, tmp_path: Path):
    (file := tmp_path / "payload").write_bytes(b"\xff\n" * 8_000)
    printed = [output_of(*publish(node), "one", *source) for source in (["é"], [""], ["--file", file])]
    messages = logged(node, "one")
    assert list(messages.values()) == ["é".encode(), b"", file.read_bytes()]
    assert printed == [f"Published at seq {seq}.\n" for seq in messages]
    assert "lacks the role `publish`" in error_of(*publish(node, "desk"), "one", "x")


def test_keyed_lines_are_published_once_however_they_are_read(node: SupervisedNode, monkeypatch: pytest.MonkeyPatch):
    arguments = *publish(node), "lines", "--key", "k", "--json"
    monkeypatch.setattr("sys.stdin", TextIOWrapper(BytesIO(b"first\n\n" + bytes(16_001))))
    assert "16000 bytes: split it, or publish a reference. Messages published: 2," in error_of(*arguments)
    monkeypatch.setattr("sys.stdin", TextIOWrapper(BytesIO(b"first\n\n\xff\nlast")))
    monkeypatch.setattr("seriatim.tools.commands.publish.READ_BYTES", 3)
    result, messages = json.loads(output_of(*arguments)), logged(node, "lines")
    assert list(messages.values()) == [b"first", b"", b"\xff", b"last"]
    assert result == {"topic": "lines", "published": 4, "last_seq": max(messages)}


def test_invalid_arguments_are_usage_errors(node: SupervisedNode, tmp_path: Path):
    (file := tmp_path / "long").write_bytes(bytes(16_001))
    for text, arguments in {
        "1 to 64 bytes": ("", "x"),
        "limit is 16000": ("t", "x" * 16_001),
        "limit of 16000": ("t", "--file", file),
        "not both": ("t", "x", "--file", file),
        "not a valid key": ("t", "x", "--key", ""),
        "needs --key": ("t", "x", "--key-life", 1),
    }.items():
        assert text in error_of(*publish(node), *arguments, code=2)


def test_publish_is_not_a_scope_of_an_api_key(tmp_path: Path):
    (file := tmp_path / "http.toml").write_text(f'[key.feed]\nhash = "{hash_of("secret")}"\nscopes = ["publish"]\n')
    with pytest.raises(ConfigError, match=r"scopes.*publish"):
        read_config(file, str(tmp_path))


@pytest.mark.system
def test_lines_are_published_as_they_arrive_until_a_signal(node: SupervisedNode):
    arguments = *publish(node), "live", "--key", "k"
    with subprocess.Popen([*SERIATIM, *arguments], stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as process:
        process.stdin.write(b"a\nb\nunfinished")
        wait_for(lambda: list(logged(node, "live").values()) == [b"a", b"b"])
        assert "retry when it has ended" in error_of(*arguments, "x", "--timeout", 2)
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT_S) == 143
        assert b"interrupted. Messages published: 2," in process.stderr.read()


@pytest.mark.system
def test_a_cluster_grants_the_role_and_keeps_a_key_through_a_failover(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("AERON_DIR", str(tmp_path / "no-driver"))
    with new_cluster(tmp_path) as cluster:
        access, key = ("--cluster", cluster.file, "--timeout", TIMEOUT_S), tmp_path / "feed.key"
        cluster.leader()
        assert "Published at seq" in output_of("publish", "t", "x", *access)
        wait_for(
            lambda: run_main("admin", "user", "add", "feed", key, "--role", "publish", *access[:2]).returncode == 0
        )
        arguments = "publish", "t", "x", "--key", "k", "--user", "feed", "--key-file", key, *access
        first = output_of(*arguments)
        cluster.leader().kill()
        assert output_of(*arguments) == first
