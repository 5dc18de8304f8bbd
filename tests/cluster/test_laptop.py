"""Administration from a machine that has only the operator's key."""

import json
import shutil
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest

from seriatim.auth.keys import write_key
from seriatim.cluster.admin.operations import LeaderClient, transfer
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.status import summarize
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.helpers import free_port
from tests.cluster.cluster_help import new_cluster, wait_queried, wait_shown
from tests.cluster.hosts import Hosts
from tests.cluster.users_files import admitted, give_own_files, list_users
from tests.command_line import error_of, output_of, run_main
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture(autouse=True)
def on_a_laptop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / "laptop").mkdir()
    monkeypatch.chdir(tmp_path / "laptop")
    monkeypatch.setenv("AERON_DIR", fresh_aeron_dir())


def status(target: object, key_file: str = "first.key") -> dict[str, Any]:
    done = run_main("cluster", "status", target, "--key-file", key_file, "--json", "--timeout", TIMEOUT_S)
    result = json.loads(done.stdout)
    assert done.returncode == (0 if result["outcome"] == "leader" else 3)
    return result


@pytest.mark.system
def test_one_address_and_the_operators_key_administer_a_cluster(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        first, second = hosts.create(), hosts.join()
        hosts.await_voters(2)
        shutil.copy(first.folder / "operator.key", "first.key")
        peer, key = status(first.folder)["members"][1]["peer"], ("--key-file", "first.key")
        assert "Member 2 leads" in output_of("cluster", "transfer", peer, *key, "--to", 2)
        assert "already has" in output_of("cluster", "upgrade", peer, *key)
        for line in ("user add desk desk.key", "api-key add bot bot.key", "reload", "halt --all"):
            output_of("admin", *line.split(), "--cluster", peer, *key)

        def is_complete() -> bool:
            found, idle = status(peer), {"running": True, "lag_commands": 0}
            reports = [member["host"] for member in found["members"]]
            has_all = all(it["recorder"] == it["publisher"] == idle and len(it["gateways"]) == 2 for it in reports)
            return has_all and [it["revision"] for it in found["gateways"]] == [found["settings_revision"]] * 4

        wait_queried(is_complete)
        shown, expiry = (
            output_of("cluster", "status", peer, *key),
            status(peer)["members"][0]["host"]["certificate_expires"],
        )
        assert all(text in shown for text in (version("seriatim"), "fix http", "logic version 9", expiry[:10]))

        output_of("cluster", "client-files", peer, "client", "--user", "desk", "--key-file", "desk.key")
        assert Path("client/ca.pem").read_text() == (first.folder / "ca.pem").read_text()
        assert "belongs to a member" in error_of("cluster", "client-files", peer, first.folder, *key)
        output_of("admin", "halt", "--all", "--resume", "--cluster", "client", *key)

        for _ in range(2):  # the repetition begins with a revoked key
            assert "member 1" in output_of("admin", "operator-key", "rotate", "second.key", "--cluster", peer, *key)
        assert [status(target)["outcome"] for target in (peer, "client")] == ["key refused"] * 2
        assert "refused the key" in error_of("cluster", "transfer", "client", *key)
        options = "--cluster", "client", "--key-file", "second.key"
        output_of("admin", "operator-key", "rotate", "third.key", "--keep-old", *options)
        assert "key in use" in error_of("admin", "operator-key", "revoke-old", *options)

        first.kill()
        wait_queried(lambda: status(peer, "third.key")["outcome"] == "no leader")
        first.start()
        output_of("cluster", "remove", peer, 1, "--key-file", "third.key")
        assert [member["id"] for member in status("client", "third.key")["members"]] == [2]
        first.kill(), second.kill()
        wait_queried(lambda: status("client", "third.key")["outcome"] == "cannot connect")


def test_a_closed_port_is_not_reported_as_a_cluster_without_a_leader():
    write_key(Path("first.key"))
    peer = f"127.0.0.1:{free_port()}"
    assert status(peer)["outcome"] == "cannot connect"
    assert "Cannot connect" in run_main("cluster", "status", peer, "--key-file", "first.key").stdout
    assert "--key-file" in error_of("cluster", "status", peer)


@pytest.mark.parametrize(("is_connected", "outcome"), [(True, "cannot connect"), (False, "no leader")])
def test_a_leader_that_only_its_follower_reaches_is_not_reported_as_missing(is_connected: bool, outcome: str):
    follower = dict.fromkeys(("term", "commit", "seq", "leader", "logic_version", "membership_version"), 1)
    follower |= {"id": 2, "responds": True, "state": "running", "role": "follower", "voters": [1, 2], "learners": []}
    follower["peers"] = [{"id": 1, "connected": is_connected}]
    assert summarize([{"id": 1, "responds": False, "refused": False}, follower], [])["outcome"] == outcome


@pytest.mark.system
def test_a_leader_with_a_stale_users_file_hands_over_before_the_upgrade(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    give_own_files(cluster := new_cluster(tmp_path), "ann")
    for member in cluster.members:
        member.command += ["--logic-version", "7"]
    stale = cluster.members[0]
    list_users(stale.id)
    with cluster:
        cluster.stop()
        for member in cluster.members:
            del member.command[-2:]
        cluster.start()
        wait_shown(cluster, "All members support")
        transfer(cluster.config, stale.id, timeout_s=TIMEOUT_S)
        assert "cluster upgrade" in error_of(
            "admin", "user", "change", "ann", "--role=trade", "--cluster", cluster.file
        )
        status, early = LeaderClient.status, [LeaderClient(cluster.config).status()]
        early[0]["peers"][0]["logic_version_max"] = 7  # as just after that member's restart
        monkeypatch.setattr(LeaderClient, "status", lambda client: early.pop() if early else status(client))
        done = run_main("cluster", "upgrade", cluster.file, "--timeout", TIMEOUT_S)
        assert (done.returncode, "handed over" in done.stderr, "of member 1 differ" in done.stderr) == (0, True, True)
        assert cluster.leader() is not stale
        wait_for(lambda: SettingsStore(stale.journal).read().revision)
        assert admitted(cluster, stale) == {"ann"}
