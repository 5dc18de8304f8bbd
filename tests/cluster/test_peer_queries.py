"""What the queries for settings and addresses cost a peer, and their caller."""

import socket
import time
from pathlib import Path

import pytest

from seriatim.cluster import access
from seriatim.cluster.peer_service.calls import Handler, is_node
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.settings import keeper
from seriatim.cluster.settings.table import Settings
from tests.cluster.cluster_help import new_cluster
from tests.command_line import run_main
from tests.waiting import TIMEOUT_S, wait_for


@pytest.mark.system
def test_a_node_calls_an_idle_member_only_for_newer_settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(keeper, "DUTY_INTERVAL_S", 0.01)
    cluster, calls, newest = new_cluster(tmp_path).config, [], Settings(5, {}, "ab" * 32).as_json()
    with PeerService(cluster, 1) as member, PeerService(cluster, 2) as own, keeper.SettingsKeeper(own, 2) as fetcher:
        member.handlers["settings"] = Handler(lambda call: calls.append(call) or newest, is_node)
        member.set_status({"state": "running", "leader": 1, "settings_revision": 5})
        own.set_status({"state": "running"})
        wait_for(lambda: fetcher.current.revision == 5)
        time.sleep(0.5)
    assert len(calls) == 1


def test_the_timeout_of_a_status_also_bounds_the_search_for_addresses(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(access, "LEARN_TIMEOUT_S", TIMEOUT_S)
    cluster, started_at = new_cluster(tmp_path).config, time.monotonic()
    with socket.create_server(cluster.member(1).address):
        assert "timed out" in run_main("cluster", "status", cluster.file, "--timeout=0.1", "--json").stdout
    assert time.monotonic() - started_at < TIMEOUT_S
