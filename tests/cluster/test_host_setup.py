"""A host's directory and tokens, without a running cluster."""

import json
import shutil
import socket
import subprocess
import sys
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim._common.ports import free_ports
from seriatim.cluster.hosts.setup import Setup
from seriatim.cluster.hosts.tokens import RESUME_NS, Token, check_token, entry_name, prune, spend
from seriatim.cluster.settings.table import Settings
from seriatim.errors import ConfigError, OperationRefused
from tests.command_line import error_of, output_of, run_process
from tests.doctor_runs import doctor, select
from tests.private_network import in_private_network

SECRET = bytes(range(16))
ORPHAN = """
import os
from seriatim.venue.runtime.parent import reap_orphans
os.system("sleep 0.1 &")
orphan = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT).si_pid
reap_orphans({orphan})
os.kill(orphan, 0)
reap_orphans(())
assert os.system(f"kill -0 {orphan}")
"""


def test_a_token_survives_line_breaks_and_no_truncation():
    token = Token(b"abcd", bytes(32), SECRET, ("[::1]:9401", "localhost:9402"))
    text = token.encode()
    assert Token.decode(f" {text[:50]}\r\n{text[50:]}\n") == token
    for length in range(len(text)):
        with pytest.raises(ConfigError, match="incomplete or mistyped"):
            Token.decode(text[:length])


def test_a_spent_token_serves_only_its_host_until_that_votes():
    issued = Settings(1, {entry_name(SECRET): {"expires_ns": 100}})
    with pytest.raises(OperationRefused, match="has expired"):
        spend(issued, SECRET, "mine", 100, 2)
    spent = issued.changed(spend(issued, SECRET, "mine", 99, 2))
    assert check_token(spent, SECRET, "mine", 200) == 2
    with pytest.raises(OperationRefused, match="has been used"):
        spend(spent, SECRET, "another", 99, 3)
    assert prune(spent, 200, [1]) == {}
    assert prune(spent, 200, [1, 2]) == prune(spent, 99 + RESUME_NS, [1]) == {entry_name(SECRET): None}


@patch("seriatim.cluster.peer_service.listener.SILENCE_S", 0)
def test_create_can_be_repeated_and_overwrites_nothing(tmp_path: Path):
    folder, other, tokens = tmp_path / "venue", tmp_path / "other", tmp_path / "tokens"
    options = "--host=127.0.0.1", "--peer-port", *free_ports(1), "--token-dir", tokens, "--json"
    (folder / "journal/lost+found").mkdir(parents=True)
    with patch.object(Setup, "finish", side_effect=ConfigError("interrupted")):
        assert "interrupted" in error_of("cluster", "create", folder, *options)
    created = output_of("cluster", "create", folder, *options)
    assert output_of("cluster", "create", folder, *options) == created
    assert [(tokens / f"{number}.token").read_text().strip() for number in (1, 2)] == json.loads(created)["tokens"]
    assert not any(file.stat().st_mode & 0o077 for glob in ("*key*", "*.token") for file in tmp_path.rglob(glob))
    assert "tokens of an earlier cluster" in error_of("cluster", "create", other, *options)
    assert "has not finished" in error_of("up", other, "--aeron-dir", tmp_path / "driver", "--http=invalid")
    assert "omit nodes" in error_of("up", folder, "--nodes=3", "--aeron-dir", tmp_path / "driver")
    token = "--token-file", tokens / "1.token", "--timeout=0"
    assert "no member has admitted" in error_of("cluster", "join", other, *token)
    assert "listen has" in error_of("cluster", "join", other, *token, "--listen=1=2")
    assert "To join anew" in error_of("cluster", "join", folder, *token, "--replace=1")
    (folder / "cluster.toml").unlink()
    assert "is not empty" in error_of("cluster", "join", folder, *token)


@pytest.mark.system
@in_private_network
def test_a_container_s_first_process_reaps_only_orphans():
    subprocess.run(["unshare", "--pid", "--fork", sys.executable, "-c", ORPHAN], check=True)


@pytest.mark.parametrize(
    ("command", "cause"),
    [(["join", "srt1.cut"], "mistyped"), (["create", "--host=192.0.2.1"], "not an address of this machine")],
)
def test_up_starts_no_separate_venue_after_a_failed_setup(tmp_path: Path, command: list[str], cause: str):
    assert cause in error_of("cluster", command[0], folder := tmp_path / "venue", command[1])
    assert "has not finished" in error_of("up", folder, "--aeron-dir", tmp_path / "driver", "--http=invalid")


def test_a_host_name_that_is_loopback_here_is_refused(tmp_path: Path):
    debian = socket.getaddrinfo("127.0.1.1", 0, type=socket.SOCK_DGRAM)
    with patch("socket.getaddrinfo", return_value=debian):
        assert "correct /etc/hosts" in error_of("cluster", "create", tmp_path, "--host=first")


@pytest.mark.system
@in_private_network
def test_each_command_names_the_remedy_for_a_lost_journal(tmp_path: Path):
    folder, driver = tmp_path / "venue", ("--aeron-dir", tmp_path / "driver")
    journal, copy = folder / "journal", tmp_path / "copy"
    token = json.loads(output_of("cluster", "create", folder, "--host=localhost", "--json"))["tokens"][0]
    assert "the token was not presented" in output_of("cluster", "join", folder, token)
    (folder / "venue.toml").write_text('metrics = "127.0.0.1:9999"')
    output_of("journal", "backup", journal, copy)
    assert "cluster join" in error_of("journal", "restore", copy, journal)
    shutil.rmtree(journal)
    findings = doctor((), folder)
    assert select(findings, check="journal", result="fault")
    assert "127.0.0.1:9999 (metrics)" in str(findings)
    assert "cluster join" in run_process("up", folder, *driver).stderr
    copy.rename(journal)
    assert "cluster create" in run_process("up", folder, *driver).stderr
