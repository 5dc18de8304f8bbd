"""How a node's cluster file is merged with the cluster's addresses, and rewritten."""

from pathlib import Path

import pytest

from seriatim.cluster.access import cluster_file_of, peer_address
from seriatim.cluster.admin.file_edit import check_text
from seriatim.cluster.settings.addresses.entries import Nodes, listed_nodes, new_entry, removal
from seriatim.cluster.settings.addresses.text import file_revision, render, updated
from seriatim.cluster.settings.addresses.view import FileEdits, Membership
from seriatim.errors import ConfigError

FILE = Path("/venue/cluster.toml")
TEXT = """id = "5f0c2e7a9b1d4c38a6e0f4b2d8c17a93"
ca = "/etc/ca.pem"
require-tls = true

[member.1]  # here
peer = "a:1"
ingress = ["aeron:ipc"]
journal = "/data"
certificate = "1.pem"
key = "1.key"
listen = ["0.0.0.0"]
aeron-dir = "/dev/shm/mine"

# The basement.
[member.2]
  "peer" = 'b:1'  # second rack
ingress = [
  "aeron:udp?endpoint=[::1]:2",  # not "]"
]
recorder = "aeron:udp?endpoint=b:3"
journal = "2"
certificate = "2.pem"
key = "2.key"
listen = ["0.0.0.0", "1=0.0.0.0:9"]

[standby.101]
peer = "s:1"
journal = "s"
certificate = "s.pem"
key = "s.key"
"""
NO_STANDBY = TEXT.partition("[standby")[0]
MOVED = TEXT.replace("b:1", "c:1")


def nodes(text: str) -> Nodes:
    return listed_nodes(check_text(FILE, text))


def edits(old: str, new: str, revision: int = 0, own_id: int = 1) -> FileEdits:
    return FileEdits(own_id, nodes(old), nodes(new), revision, Membership({1, 2}, 2))


def peers(entries: Nodes) -> dict[int, str]:
    return {node_id: entry["addresses"]["peer"] for node_id, entry in entries.items()}


HELD = {node_id: entry | {"revision": 1} for node_id, entry in nodes(TEXT).items()}


@pytest.mark.parametrize("own_id", [1, 2])
def test_an_edit_moves_a_member_and_only_a_current_file_moves_it_back(own_id: int):
    held = HELD | edits(TEXT, MOVED).changes(HELD)
    for stale in (edits(TEXT, TEXT, 1, own_id), edits(MOVED, TEXT, 1, own_id)):
        assert (stale.changes(held), peers(stale.effective(held))[2]) == ({}, "c:1")
    held |= edits(MOVED, TEXT, 2, own_id).changes(held)
    assert (peers(held)[2], edits(TEXT, MOVED, 2, own_id).changes(held)) == ("b:1", {})


def test_an_edit_of_a_stale_file_changes_only_the_edited_key():
    held = HELD | edits(TEXT, MOVED).changes(HELD)
    changed = edits(TEXT, TEXT.replace("b:3", "b:4")).changes(held)
    assert changed[2]["addresses"] == nodes(MOVED.replace("b:3", "b:4"))[2]["addresses"]


def test_an_edit_of_a_stale_file_overwrites_no_newer_move_of_another_node():
    held, elsewhere = HELD | edits(TEXT, MOVED).changes(HELD), TEXT.replace("b:1", "d:1")
    stale = edits(TEXT, elsewhere, 1)
    assert (stale.changes(held), list(stale.plan(held).objections)) == ({}, ["node/2"])
    assert peers(edits(TEXT, elsewhere, 1, own_id=2).changes(held)) == {2: "d:1"}


def test_only_a_file_that_knew_a_standby_removes_it_and_no_file_brings_a_node_back():
    assert edits(TEXT, NO_STANDBY, 0).changes(HELD) == {}
    held = HELD | edits(TEXT, NO_STANDBY, 1).changes(HELD) | removal(HELD, 2)
    restored = edits(NO_STANDBY, MOVED, 9)
    assert (restored.changes(held), list(restored.effective(held))) == ({}, [1])


def test_a_file_of_unknown_age_adds_no_standby_or_former_member():
    held = {1: HELD[1]}
    first_read = FileEdits(1, nodes(TEXT), nodes(TEXT), 0, Membership({1}, 2))
    assert (first_read.changes(held), 2 in first_read.effective(held)) == ({}, False)
    assert list(edits(NO_STANDBY, TEXT).changes(held)) == [2, 101]


def test_a_member_corrects_its_own_entry_and_the_leader_keeps_its_tunnel():
    held = nodes(tunnel := TEXT.replace("b:1", "tunnel:1"))
    held |= edits(TEXT, TEXT, own_id=2).changes(held)
    leader = edits(tunnel, tunnel, 1)
    assert (peers(held)[2], leader.changes(held), peers(leader.effective(held))[2]) == ("b:1", {}, "tunnel:1")


def test_a_rewritten_file_keeps_its_comments_and_local_keys():
    publisher = {"market-channel": "aeron:udp?control=c:7", "market-requests": "aeron:udp?endpoint=c:8"}
    second = new_entry(HELD, "member", {"peer": "c:5", "ingress": ["aeron:ipc"], **publisher})
    wanted = {1: HELD[1], 2: second, 102: new_entry(HELD, "standby", {"peer": "s:1"})}
    text = updated(FILE, TEXT, wanted, 7)
    assert TEXT.partition("[member.2]")[0] in text
    assert '  peer = "c:5"  # second rack\n' in text
    assert (file_revision(text), peers(nodes(text))) == (7, peers(wanted))
    assert (nodes(text)[2]["addresses"], check_text(FILE, text).member(2).listen) == (second["addresses"], ("0.0.0.0",))
    assert updated(FILE, text, wanted, 8) == text.replace("revision 7", "revision 8")


def test_a_file_for_another_machine_has_no_local_keys_or_removed_nodes():
    text = render(check_text(FILE, TEXT), HELD | removal(HELD, 2), {101: {"journal": "journal"}})
    cluster = check_text(FILE, text)
    assert [str(node.journal) for node in cluster.nodes] == ["/venue/member-1/journal", "/venue/journal"]
    assert (cluster.require_tls, cluster.member(1).listen, file_revision(text)) == (True, (), 2)


def test_a_cluster_is_named_by_a_file_a_directory_or_an_address(tmp_path: Path):
    assert [cluster_file_of(each) for each in (tmp_path, "x.toml")] == [tmp_path / "cluster.toml", Path("x.toml")]
    addresses = {"host": "host:9401", "host:7": "host:7", "::1": "[::1]:9401", "[::1]:7": "[::1]:7"}
    assert {each: cluster_file_of(each) or peer_address(each) for each in addresses} == addresses
    with pytest.raises(ConfigError, match="HOST:PORT"):
        peer_address("host:port")
