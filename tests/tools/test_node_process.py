"""Misuse of NodeProcess raises a clear error."""

import socket
from pathlib import Path

import pytest

from seriatim.errors import ConfigError, NodeFailed
from seriatim.tools.testing import NodeProcess
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import RecorderProcess

pytestmark = pytest.mark.system


def test_a_node_cannot_be_started_or_stopped_twice(node_process: NodeProcess):
    assert node_process.venue is not None
    first = node_process.venue.process
    with pytest.raises(ConfigError, match="already running"):
        node_process.start()
    with pytest.raises(ConfigError, match="already entered"):
        node_process.__enter__()
    assert node_process.venue.process is first
    assert node_process.stop()["seq"] > 0
    assert first is not None
    assert first.returncode == 0
    with pytest.raises(NodeFailed, match="already stopped"):
        node_process.stop()
    node_process.start()


def test_operations_on_a_dead_node_raise(node_process: NodeProcess):
    node_process.kill()
    node_process.kill()
    for operation in (node_process.fill_disk, node_process.free_disk, node_process.pause, node_process.resume):
        with pytest.raises(NodeFailed, match="is not running"):
            operation()
    with pytest.raises(NodeFailed, match="exited with code -9"):
        node_process.stop()


def test_the_error_names_an_unknown_client_setting(node_process: NodeProcess):
    with pytest.raises(ConfigError, match=r"unknown client setting 'foo'; the settings are aeron_dir, "):
        node_process.client(foo=1)


def test_a_node_cannot_be_used_outside_its_context(tmp_path: Path):
    node = NodeProcess(tmp_path)
    with pytest.raises(NodeFailed, match="not started"):
        node.start()
    with node:
        node.kill()
    for operation in (node.start, node.stop, node.kill, node.client):
        with pytest.raises(NodeFailed, match="not started"):
            operation()


def test_a_process_that_cannot_bind_its_port_is_reported_with_the_cause(node_process: NodeProcess, tmp_path: Path):
    with socket.socket(type=socket.SOCK_DGRAM) as taken:
        taken.bind(("127.0.0.1", port := free_port()))
        assert port < int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
        (key := tmp_path / "key").write_text("ab" * 32)
        key.chmod(0o600)
        serve = "--key-file", str(key), "--serve", f"aeron:udp?endpoint=127.0.0.1:{port}"
        with (
            pytest.raises(NodeFailed, match="Address already in use"),
            RecorderProcess(
                node_process.journal, tmp_path / "log", aeron_dir=node_process.venue.aeron_dir, options=serve
            ),
        ):
            pass
