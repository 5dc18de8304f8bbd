"""Leadership transfers, membership changes and upgrades, on clusters of real processes."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from seriatim._common.limits import NODE_SILENCE_S
from seriatim._common.text_files import read_text
from seriatim.client import Client, administer
from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.admin import membership
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.file_edit import editing, without_node
from seriatim.cluster.admin.operations import LeaderClient
from seriatim.cluster.certificates import generate
from seriatim.cluster.clients import client_config
from seriatim.cluster.config import load_cluster
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.status import cluster_status
from seriatim.errors import ConfigError, NoAnswer, NodeFailed, OperationIncomplete, OperationRefused
from seriatim.journal.format.layout import scan, segment_path
from seriatim.journal.storage.claims import readers
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.traders.python import PythonTrader
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.driver import supervised_driver
from tests.bus.bus_help import instrument
from tests.cluster.cluster_help import (
    check_journals_agree,
    followers,
    new_cluster,
    operate,
    start_member,
    trade,
    wait_executed,
    wait_logged,
    wait_queried,
    wait_shown,
)
from tests.cluster.steady_flow import SteadyFlow
from tests.command_line import run_main
from tests.waiting import TIMEOUT_S, wait_for


def refusal(cluster: SupervisedCluster, command: str, *arguments: object, timeout_s: float = TIMEOUT_S) -> str:
    """Return the error of a refused command. A temporary refusal takes the whole timeout."""
    before = load_cluster(cluster.file)

    def attempt() -> str | None:
        done = run_main("cluster", command, cluster.file, *arguments, "--timeout", timeout_s)
        assert (done.returncode, load_cluster(cluster.file)) == (1, before), done
        message = " ".join(done.stderr.split())
        return None if "no leader was found" in message else message

    return wait_for(attempt)


def status(cluster: SupervisedCluster) -> dict[str, Any]:
    return cluster_status(load_cluster(cluster.file), TIMEOUT_S)


def discard(cluster: SupervisedCluster, member: SupervisedMember) -> None:
    cluster.members.remove(member)
    member.close()
    shutil.rmtree(member.journal.parent)


@contextmanager
def under_load(cluster: SupervisedCluster) -> Iterator[None]:
    """Keep orders in flight. Then assert that each was accepted once and is live, and that the journals agree."""
    with supervised_driver(liveness_s=NODE_SILENCE_S) as aeron_dir:
        settings = {"aeron_dir": aeron_dir, "key": cluster.key, "timeout_s": TIMEOUT_S, "reconnect_s": TIMEOUT_S}
        config = client_config(cluster.config, **settings)
        with Client(config) as operator:
            administer(operator, instrument())
        with SteadyFlow(PythonTrader(lambda: config)) as orders:
            yield
    check_journals_agree(cluster, cluster.leader().counters()["executed seq"])
    assert journal_state(cluster.members[-1].journal, key=cluster.key)["live_orders"] == len(orders.sent)


@pytest.mark.system
def test_members_are_replaced_added_and_removed_while_a_client_trades(cluster: SupervisedCluster):
    with under_load(cluster):
        lost = followers(cluster)[0]
        assert operate(cluster, "transfer", "--to", lost.id)["leader"] == lost.id
        discard(cluster, lost)
        replaced = operate(cluster, "replace", lost.id)
        assert (replaced["id"], replaced["peer"]) == (4, cluster.config.member(lost.id).peer)
        first, second = cluster.members
        assert (status(cluster)["voters"], status(cluster)["learners"]) == ([first.id, second.id], [4])
        assert "not a voter" in refusal(cluster, "transfer", "--to", 4)
        assert "4 is not a voter" in refusal(cluster, "replace", first.id)
        fourth = start_member(cluster, 4)
        assert operate(cluster, "transfer", "--to", 4)["leader"] == 4
        for member in (first, second):
            wait_for(lambda it=member: f"member-{lost.id}" not in [claim.name for claim in readers(it.journal)])

        first.kill()  # from here on, nothing is committed without member 4
        wait_queried(lambda: is_disconnected(cluster, first.id))
        for needed in (second.id, 4):
            assert "no majority" in refusal(cluster, "remove", needed, timeout_s=4)
        assert not fourth.counters()["leadership transfers"]
        first.start()
        assert operate(cluster, "remove", 4)["voters"] == [first.id, second.id]
        wait_logged(fourth, "has been removed")
        assert cluster.leader() is not fourth
        discard(cluster, fourth)

        assert operate(cluster, "add")["id"] == 5
        start_member(cluster, 5)
        operate(cluster, "transfer", "--to", second.id)
        first.stop()
        first.start()
        assert status(cluster)["voters"] == [first.id, second.id, 5]


def is_disconnected(cluster: SupervisedCluster, member_id: int) -> bool:
    reports = [peer for member in status(cluster)["members"] for peer in member.get("peers", ())]
    return not any(peer["connected"] for peer in reports if peer["id"] == member_id)


@pytest.mark.system
def test_an_interrupted_addition_is_completed_and_a_mistaken_one_changes_nothing(
    cluster: SupervisedCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    trade(cluster, 1)
    outdated = shutil.copy(cluster.file, cluster.file.with_name("outdated.toml"))
    (other_key := tmp_path / "other.key").write_text(generate(bytes(16), [])[0].key)
    assert "not the key" in refusal(cluster, "add", "--ca-key", other_key)
    assert "is used twice" in refusal(cluster, "add", "--peer-port", cluster.config.members[0].address[1])
    assert "has no member 9" in refusal(cluster, "remove", 9)
    assert (status(cluster)["learners"], cluster.file.with_name("member-4").exists()) == ([], False)

    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    with monkeypatch.context() as patched, pytest.raises(KeyboardInterrupt):  # noqa: PT012
        patched.setattr(membership, "replace_file", interrupt)
        membership.add(cluster.file, AddressPlan(), cluster.file.with_name("ca.key"), timeout_s=TIMEOUT_S)
    wait_shown(cluster, "Member 4 is not in")
    assert operate(cluster, "add")["id"] == 4
    start_member(cluster, 4)
    with editing(cluster.file):
        assert "another command" in refusal(cluster, "remove", 2)
    with pytest.raises(OperationRefused, match=r"another command .*member 4"):
        LeaderClient(cluster.config, TIMEOUT_S).execute("add", 4, lambda _: True)

    shutil.copy(outdated, cluster.file)  # the running members keep the address of member 4
    wait_for(lambda: len(load_cluster(cluster.file).members) == 4)
    wait_executed(cluster.members[3], seq := trade(cluster, 10_000))
    check_journals_agree(cluster, seq)


@pytest.mark.system
def test_a_command_whose_request_or_response_is_lost_reports_only_what_it_knows(
    cluster: SupervisedCluster, monkeypatch: pytest.MonkeyPatch
):
    ca_key, text = cluster.file.with_name("ca.key"), cluster.file.read_text()
    rival, operate_directly = LeaderClient(cluster.config, TIMEOUT_S), Source.operate

    def add_through_rival(member_id: int) -> None:
        monkeypatch.undo()
        rival.execute("add", member_id, lambda it: member_id in it["learners"] and it["membership_committed"])

    def fail_to_connect(*_: object) -> None:
        add_through_rival(4)
        raise PeerError("Connection refused")

    monkeypatch.setattr(ClusterAccess, "connect", fail_to_connect)
    with pytest.raises(OperationRefused, match=r"another command .*member 4"):
        membership.add(cluster.file, AddressPlan(), ca_key, timeout_s=TIMEOUT_S)
    assert (cluster.file.read_text(), cluster.file.with_name("member-4").exists()) == (text, False)
    rival.execute("remove", 4, lambda it: not it["learners"])

    def lose_the_race(source: Source, operation: str, member_id: int) -> dict[str, Any]:
        if operation == "add":
            add_through_rival(member_id)
        return operate_directly(source, operation, member_id)

    lost = followers(cluster)[0]
    discard(cluster, lost)
    monkeypatch.setattr(Source, "operate", lose_the_race)
    with pytest.raises(OperationIncomplete, match=f"member {lost.id} .*removed.*added .*member 5"):
        membership.replace(cluster.file, lost.id, None, ca_key, timeout_s=TIMEOUT_S)
    rival.execute("remove", 5, lambda it: not it["learners"])

    def lose_the_response(_: Source, __: str, member_id: int) -> None:
        add_through_rival(member_id)
        raise PeerError("the connection was closed")

    monkeypatch.setattr(Source, "operate", lose_the_response)
    with pytest.raises(NoAnswer, match="response was lost"):
        membership.add(cluster.file, AddressPlan(), ca_key, timeout_s=TIMEOUT_S)
    wait_for(lambda: len(load_cluster(cluster.file).members) == 2)
    assert operate(cluster, "replace", lost.id)["id"] == 6


@pytest.mark.system
def test_a_cluster_shrinks_to_one_member_which_reports_damage_that_nobody_can_repair(cluster: SupervisedCluster):
    trade(cluster, 1)
    for member in followers(cluster):
        operate(cluster, "remove", member.id)
        discard(cluster, member)
    (last,) = cluster.members
    assert "is the only voter" in refusal(cluster, "replace", last.id)
    wait_shown(cluster, "cannot tolerate")
    last.kill()
    last.start()
    trade(cluster, 10_000)
    last.stop()
    segment_path(last.journal, scan(last.journal).segments[0]).unlink()
    with suppress(NodeFailed):
        last.start()
    assert "missing" in last.exit_reason()


@pytest.mark.system
def test_the_logic_version_is_raised_once_all_members_have_been_restarted(tmp_path: Path):
    older = ["--logic-version", "6"]
    with new_cluster(tmp_path, options=tuple(older)) as cluster:
        with under_load(cluster):
            assert operate(cluster, "upgrade") == {"previous_logic_version": 6, "logic_version": 6}
            for count, member in enumerate(cluster.members):
                if count == 2:
                    assert "only logic version 6" in wait_for(
                        lambda: "member 3" in (text := refusal(cluster, "upgrade")) and text
                    )
                    operate(cluster, "transfer", "--to", 1)
                    assert status(cluster)["logic_version"] == 6
                member.stop()
                del member.command[(index := member.command.index(older[0])) : index + 2]
                member.start()
                cluster.await_caught_up()
            wait_queried(lambda: "cluster upgrade" in run_main("cluster", "status", cluster.file).stdout)
            assert operate(cluster, "upgrade") == {"previous_logic_version": 6, "logic_version": 9}
        cluster.members[0].command += older
        with pytest.raises(NodeFailed, match="the log has reached 9"):
            cluster.members[0].start()


TABLES = """id = "x"

[member.1]
peer = "a:1"  # [member.2]

# The second.
[ member."02" ]  # in the basement
peer = "b:1"

# Two channels.
ingress = [
  "aeron:ipc",
]

# The third.
[member.3]
peer = "c:1\""""


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_member_table_is_removed_whatever_the_encoding_and_line_endings(tmp_path: Path, encoding: str):
    (file := tmp_path / "cluster.toml").write_text(TABLES, encoding=encoding, newline="\r\n")
    assert (
        without_node(file, read_text(file), "member", 2)
        == TABLES[: TABLES.index("[ member")] + TABLES[TABLES.index("# The third") :]
    )
    assert without_node(file, read_text(file), "member", 3) == TABLES[: TABLES.index("[member.3]")]


def test_a_member_that_is_not_a_plain_table_is_not_edited(tmp_path: Path):
    (file := tmp_path / "cluster.toml").write_text('[member]\n1 = {peer = "a:1"}\n2 = {peer = "b:1"}\n')
    with pytest.raises(ConfigError, match=r"\[member.2\]"):
        without_node(file, read_text(file), "member", 2)
