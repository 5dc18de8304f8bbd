"""Members and standbys with their own cluster files agree on each other's addresses."""

import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from seriatim.cluster.admin.admission import admit
from seriatim.cluster.config import load_cluster
from seriatim.cluster.member import ClusterMember
from seriatim.cluster.settings.addresses.entries import REMOVED, nodes_of
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.status import cluster_status, local_tls, query_members
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError, OperationRefused
from seriatim.journal.storage.claims import readers
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.cluster.cluster_help import new_cluster, operate, standby_process, start_member, wait_logged, wait_queried
from tests.command_line import output_of
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def own_file(cluster: SupervisedCluster, process: SupervisedProcess, node_id: int) -> Path:
    (file := cluster.file.with_name(f"{node_id}.toml")).write_text(f"# Mine.\n{cluster.file.read_text()}")
    process.command[process.command.index(str(cluster.file))] = str(file)
    return file


def listed(file: Path) -> dict[int, str]:
    return {node.id: node.peer for node in load_cluster(file).nodes}


def held(journal: Path) -> dict[int, str]:
    nodes = nodes_of(SettingsStore(journal).read())
    return {node_id: entry["addresses"]["peer"] for node_id, entry in nodes.items() if entry["kind"] != REMOVED}


def test_nodes_come_and_go_without_a_copied_file_and_an_old_copy_brings_none_back(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    first, second, third = cluster.members
    files = {member.id: own_file(cluster, member, member.id) for member in cluster.members}
    files[2].chmod(0o444)
    with cluster:
        wait_for(lambda: all(held(member.journal) for member in cluster.members))
        with closing(standby_process(cluster)) as standby:
            files[101] = own_file(cluster, standby, 101)
            standby.start()
            wait_for(lambda: "standby-101" in [claim.name for claim in readers(second.journal)])
            old_text, old = cluster.file.read_text(), load_cluster(cluster.file)
            third.stop()
            operate(cluster, "add")
            start_member(cluster, 4)
            operate(cluster, "transfer", "--to", 4)
            operate(cluster, "remove", 1)
            wait_logged(first, "has been removed")
            wait_for(lambda: list(listed(files[101])) == [2, 3, 4, 101])
            assert "Removed standby 101" in output_of("cluster", "remove", cluster.file, 101)
            third.start()
            wait_for(lambda: list(listed(files[3])) == [2, 3, 4] and third.counters()["leader id"])
            for member in (second, third):
                wait_for(lambda it=member: "standby-101" not in [claim.name for claim in readers(it.journal)])
        assert "# Mine." in files[3].read_text()
        assert list(listed(files[2])) == [1, 2, 3]
        files[3].write_text(old_text)
        wait_for(lambda: list(listed(files[3])) == [2, 3, 4])
        for node_id, is_accepted in ((1, False), (101, False), (2, True)):
            statuses = query_members(old, [2, 3], local_tls(old, [old.node(node_id)]), TIMEOUT_S)
            assert [status["responds"] for status in statuses] == [is_accepted] * 2
        assert "leads" in output_of("cluster", "status", files[2], "--timeout", TIMEOUT_S)
        shutil.rmtree(old.node(101).key.parent)
        assert "standby 102" in output_of("cluster", "standby", "add", cluster.file, old.node(101).peer)


def test_all_addresses_are_edited_in_a_stopped_cluster_and_an_old_copy_reverts_none(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    standby, third = standby_process(cluster), cluster.members[2]
    files = [*(own_file(cluster, member, member.id) for member in cluster.members), own_file(cluster, standby, 101)]
    journals = [node.journal for node in load_cluster(cluster.file).nodes]
    with cluster, standby:
        wait_for(lambda: all("revision 1" in file.read_text() for file in files))
        cluster.stop(), standby.stop()
        old_text = files[2].read_text()
        for file in files:  # only the standby's own file has its new address
            file.write_text(re.sub(r"127\.0\.0\.1:", "127.0.0.2:", old_text, count=7 if file == files[3] else 6))
        wanted = listed(files[3])
        cluster.start(), standby.start()
        wait_for(lambda: [*map(held, journals), *map(listed, files)] == [wanted] * 8)
        third.stop()
        files[2].write_text(old_text)
        third.start()
        wait_for(lambda: listed(files[2]) == wanted)
        wait_queried(lambda: all(each.get("leader") for each in cluster_status(load_cluster(files[2]))["members"]))
        assert held(third.journal) == wanted

        files[2].write_text(files[2].read_text().replace(wanted[3], former := cluster.config.member(3).peer))
        wait_logged(third, "needs a restart")
        third.stop()
        assert held(journals[0]) == wanted
        third.start()
        wait_for(lambda: listed(files[0])[3] == former and third.counters()["leader id"])


def test_racing_and_repeated_admissions_get_one_id_each(tmp_path: Path):
    cluster = new_cluster(tmp_path)
    own = cluster.members.pop()
    config = NodeConfig(journal=own.journal, aeron_dir=own.aeron_dir, key=cluster.key, segment_bytes=2 << 20)
    with cluster, ClusterMember(config, cluster.config, own.id) as member, ThreadPoolExecutor(4) as pool:
        keeper = member._settings._keeper
        tables = {name: {"peer": f"127.0.0.1:{free_port()}", "ingress": ["aeron:ipc"]} for name in "abc"}
        ids = list(pool.map(lambda name: admit(keeper, "member", tables[name], name), "abca"))
        assert (sorted(ids[:3]), ids[3]) == ([4, 5, 6], ids[0])
        with pytest.raises(ConfigError, match="used twice"):
            admit(keeper, "member", tables["b"], "d", replaces=ids[2])
        assert [admit(keeper, "member", {}, "d", replaces=ids[0]) for _ in range(2)] == [7, 7]
        with pytest.raises(ConfigError, match="to replace"):
            admit(keeper, "member", {}, "e", replaces=ids[0])
        with pytest.raises(OperationRefused, match="has been removed"):
            admit(keeper, "member", tables["a"], "a")
        wait_for(lambda: listed(cluster.file).get(7) == tables["a"]["peer"])
        assert cluster_status(cluster.config, TIMEOUT_S)["learners"] == sorted([*ids[1:3], 7])
