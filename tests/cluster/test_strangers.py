"""Members refuse peer traffic from non-members, without disruption to the cluster."""

import os
import shutil
import socket
from contextlib import ExitStack
from pathlib import Path

import pytest

from seriatim.aeron import Aeron
from seriatim.cluster.certificates import generate
from seriatim.cluster.config import load_cluster
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import free_port
from tests.cluster.cluster_help import STABLE_TIMEOUT_MS, new_cluster, trade, wait_logged
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

STREAMS = (106, 107)
"""The Aeron stream ids on which a member receives from its peers."""


def copied_member(
    cluster: SupervisedCluster, folder: Path, member_id: int, *edits: tuple[str, str]
) -> SupervisedMember:
    """Copy the cluster's directory, apply `edits` to the cluster file, and return a member with its own driver."""
    file = shutil.copytree(cluster.file.parent, folder) / cluster.file.name
    original = cluster.config.member(member_id)
    text = file.read_text().replace('aeron-dir = "', f'aeron-dir = "{folder.name}-')
    for old, new in (*edits, (original.ingress[0], f"aeron:udp?endpoint=127.0.0.1:{free_port()}")):
        text = text.replace(old, new)
    file.write_text(text)
    return SupervisedMember(file, load_cluster(file).member(member_id), ["--key-file", str(cluster.key_file)])


def send_garbage(cluster: SupervisedCluster, member: SupervisedMember) -> None:
    """Send a member random datagrams, and random Aeron messages on both of its streams."""
    target = cluster.config.member(member.id)
    with socket.socket(type=socket.SOCK_DGRAM) as sender:
        for length in range(0, 1_400, 20):
            sender.sendto(os.urandom(length), target.address)
    with Aeron(member.aeron_dir) as aeron:
        for stream in STREAMS:
            publication = aeron.add_publication(f"aeron:udp?endpoint={target.peer}|term-length=64k", stream)
            for length in (1, 47, 48, 49, 5_000):
                wait_for(lambda: publication.offer(os.urandom(length)) > 0)  # noqa: B023
        wait_logged(member, "not the peer protocol")


def test_strangers_are_refused_with_a_log_line_and_disturb_nothing(tmp_path: Path):
    ours, theirs = (
        new_cluster(tmp_path / "ours", election_timeout_ms=STABLE_TIMEOUT_MS),
        new_cluster(tmp_path / "theirs"),
    )
    first, second, _ = ours.members
    peers = [member.peer for member in ours.config.members]
    other_cluster = copied_member(theirs, tmp_path / "other", 3, (theirs.config.member(1).peer, peers[0]))
    clone = copied_member(ours, tmp_path / "clone", 2, (peers[1], theirs.config.member(2).peer))
    forger = copied_member(ours, tmp_path / "forger", 3)
    authority, (identity,) = generate(ours.config.cluster_id, [3])
    (tmp_path / "forger/ca.pem").write_text(ours.config.ca.read_text() + authority.certificate)
    (tmp_path / "forger/member-3/certificate.pem").write_text(identity.certificate)
    (tmp_path / "forger/member-3/key.pem").write_text(identity.key)
    with ExitStack() as stack:
        for member in (first, second, other_cluster, clone, forger):
            stack.callback(member.close)
        for member in (first, second):
            member.spawn()
        term = ours.leader().counters()["term"]
        for stranger in (other_cluster, clone, forger):
            stranger.spawn()
        seq = trade(ours, 1)
        send_garbage(ours, first)
        assert theirs.config.cluster_id.hex() in wait_logged(first, "from another cluster")
        assert "claims to be member 2" in wait_logged(first, "refused a second process")
        wait_logged(first, "claims to be member 3: invalid peer certificate")
        wait_logged(forger, "cannot connect to member 1")
        assert trade(ours, 10_000) > seq
        assert all(member.wait_ready(TIMEOUT_S) for member in (first, second, other_cluster, clone, forger))
        assert first.counters()["term"] == second.counters()["term"] == term
        assert [stranger.counters()["last index"] for stranger in (other_cluster, clone, forger)] == [0, 0, 0]
