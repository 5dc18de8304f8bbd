"""Helpers for tests of clusters of real processes."""

import json
import os
import resource
import signal
import subprocess
import time
from collections.abc import Callable, Container
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from seriatim.client import Client
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.admin.operations import LeaderClient
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import load_cluster
from seriatim.cluster.status import cluster_status, query_members
from seriatim.config import ClientConfig
from seriatim.journal import JournalReader
from seriatim.recorder.follow import follow
from seriatim.schemas import OpenSession, decode
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import COMMAND_HEADER, SMALL_SEGMENTS, flow, instrument, order, popen
from tests.command_line import output_of, run_main, run_process
from tests.tools.processes import children
from tests.waiting import TIMEOUT_S, wait_for

T = TypeVar("T")

WAL_BYTES = 20 << 20
"""A small WAL size. The record limit, an eighth of the WAL, still fits two maximum-size blocks."""
STABLE_TIMEOUT_MS = 4_000
"""Election timeout for tests in which the leader must not change, even if a member stalls for seconds."""
QUERY_INTERVAL_S = 0.1


def new_cluster(folder: Path, nodes: int = 3, options: tuple[str, ...] = (), **settings: Any) -> SupervisedCluster:
    """Create an unstarted cluster with small files, and long timeouts that avoid spurious elections under load."""
    defaults = {"election_timeout_ms": 1_000, "stall_timeout_ms": 5_000, "wal_bytes": WAL_BYTES}
    file = init_cluster(folder / "cluster", nodes, segment_bytes=2 << 20, **defaults | settings)
    return SupervisedCluster(file, (*SMALL_SEGMENTS, *options))


def standby_process(cluster: SupervisedCluster, *options: str) -> SupervisedProcess:
    """Add standby 101 to the cluster file, and return its process, not started yet."""
    output_of("cluster", "standby", "add", cluster.file, f"127.0.0.1:{free_port()}")
    arguments = "cluster", "standby", "run", str(cluster.file), "--key-file", str(cluster.key_file)
    return SupervisedProcess((*arguments, *SMALL_SEGMENTS, *options))


def client_of(cluster: SupervisedCluster, member: SupervisedMember, **settings: Any) -> Client:
    """A client of one member, over that member's media driver."""
    return Client(ClientConfig(aeron_dir=member.aeron_dir, key=cluster.key, **{"timeout_s": TIMEOUT_S} | settings))


def cluster_client(cluster: SupervisedCluster) -> Client:
    """A client that follows any change of leader. It uses the current leader's media driver."""
    members = tuple(member.ingress[0] for member in cluster.members)
    return client_of(cluster, cluster.leader(), members=members, reconnect_s=TIMEOUT_S)


def wait_queried(query: Callable[[], T | None]) -> T:
    """Like `wait_for`, but polls less often: each query of the peer services costs several TLS handshakes."""
    return wait_for(lambda: query() or time.sleep(QUERY_INTERVAL_S))


def followers(cluster: SupervisedCluster) -> list[SupervisedMember]:
    """The running members other than the leader."""
    leader = cluster.leader()
    return [member for member in cluster.members if member is not leader and member.is_running]


def wait_executed(member: SupervisedMember, seq: int) -> None:
    """Wait until a member has executed `seq`."""
    try:
        wait_for(lambda: member.counters().get("executed seq", 0) >= seq)
    except AssertionError as error:
        error.add_note(f"member {member.id} has not reached seq {seq}: {member.counters() or 'it is not running'}")
        error.add_note("\n".join(member.log))
        raise


def wait_logged(member: SupervisedMember, text: str) -> str:
    """Wait for a log line that contains `text`, and return it."""
    return wait_for(lambda: next((line for line in list(member.log) if text in line), None))


def wait_shown(cluster: SupervisedCluster, text: str) -> None:
    """Wait until the output of `cluster status` contains `text`."""
    wait_queried(lambda: text in " ".join(run_main("cluster", "status", cluster.file).stdout.split()))


def peer_service_of(member: SupervisedMember) -> int:
    """The process id of a member's peer service."""
    commands = {pid: Path(f"/proc/{pid}/cmdline").read_text() for pid in children(popen(member).pid)}
    (pid,) = (pid for pid, command in commands.items() if "seriatim.cluster.peer_service" in command)
    return pid


def catch_up_with_a_full_disk(cluster: SupervisedCluster, member: SupervisedMember, limit_bytes: int = 4_096) -> None:
    """Start a lagging member, and block its catch-up with a file size limit until the status reports a full disk."""
    peer_services = [peer_service_of(other) for other in cluster.members if other is not member]
    own = cluster.config.member(member.id)
    tls = tls_context(own.certificate, own.key, cluster.config.ca, is_server=False)
    try:
        for pid in peer_services:
            os.kill(pid, signal.SIGSTOP)
        member.start()
        wait_queried(
            lambda: query_members(cluster.config, [member.id], tls, TIMEOUT_S)[0].get("state") == "catching up"
        )
        limits = resource.prlimit(popen(member).pid, resource.RLIMIT_FSIZE, (limit_bytes, resource.RLIM_INFINITY))
    finally:
        for pid in peer_services:
            os.kill(pid, signal.SIGCONT)
    wait_shown(cluster, f"Member {member.id} does not vote until its disk has space")
    resource.prlimit(popen(member).pid, resource.RLIMIT_FSIZE, limits)


def trade(cluster: SupervisedCluster, first_id: int, count: int = 2_000) -> int:
    """Send orders to the leader, and return the seq of the last."""
    with cluster_client(cluster) as client:
        if first_id == 1:
            client.call(instrument())
        client.send(flow(first_id, count, first_id))
        client.wait_all()
        return int(client.call(order(first_id + count))["seq"][0])


def logons(journal: Path, sessions: Container[int]) -> list[int]:
    """Return the session id of each logon in the journal, limited to `sessions`."""
    with JournalReader(journal) as reader:
        commands = [decode(bytes(frame.body[COMMAND_HEADER.size :])) for block in reader for frame in block.frames()]
    return [each.session for each in commands if isinstance(each, OpenSession) and each.session in sessions]


def journal_events(cluster: SupervisedCluster, first_seq: int, last_seq: int) -> np.ndarray:
    """Replay the leader's journal, and return the events from `first_seq` to `last_seq`."""
    batches = []
    with follow(first_seq, "events", journal=cluster.leader().journal, key=cluster.key) as follower:

        def has_all() -> bool:
            while (events := follower.poll()) is not None:
                batches.append(events.rows.copy())
            return follower.next_seq > last_seq

        wait_for(has_all)
    rows = np.concatenate(batches)
    return rows[rows["seq"] <= last_seq]


def header_hashes(journal: Path) -> list[bytes]:
    with JournalReader(journal) as reader:
        return [block.hash() for block in reader]


def check_journals_agree(cluster: SupervisedCluster, seq: int) -> None:
    """Stop the cluster once all members have executed `seq`, and assert that their journals are prefixes of one log."""
    for member in cluster.members:
        wait_executed(member, seq)
    final_states = cluster.stop()
    logs = [header_hashes(member.journal) for member in cluster.members]
    longest = max(logs, key=len)
    for member, log in zip(cluster.members, logs, strict=True):
        assert log == longest[: len(log)]
        replayed = journal_state(member.journal, key=cluster.key)
        assert replayed["seq"] >= seq
        assert (replayed["seq"], replayed["state_hash"]) == tuple(
            final_states[member.id][name] for name in ("seq", "state_hash")
        )


def seriatim(*arguments: object) -> subprocess.CompletedProcess[str]:
    """Run the command in a child process."""
    return run_process(*arguments, timeout=TIMEOUT_S)


def operate(cluster: SupervisedCluster, command: str, *arguments: object) -> dict[str, Any]:
    done = run_main("cluster", command, cluster.file, *arguments, "--timeout", TIMEOUT_S, "--json")
    assert done.returncode == 0, done.stderr + cluster.log_tails()
    return json.loads(done.stdout)


def start_member(cluster: SupervisedCluster, member_id: int) -> SupervisedMember:
    """Start a member that was added, and wait until it votes."""
    options = "--key-file", str(cluster.key_file), *SMALL_SEGMENTS
    member = SupervisedMember(cluster.file, load_cluster(cluster.file).member(member_id), options)
    cluster.members.append(member)
    member.start()
    wait_for(lambda: member.counters().get("is voter"))
    leader = LeaderClient(load_cluster(cluster.file), TIMEOUT_S)
    wait_for(lambda: member_id in leader.status()["voters"])  # its report may be older than the member's
    return member


def standby_status(file: Path) -> dict[str, Any]:
    return cluster_status(load_cluster(file), TIMEOUT_S)["standbys"][0]
