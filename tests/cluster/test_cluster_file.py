"""The cluster file, and `seriatim cluster init`."""

import codecs
import json
import shutil
import socket
import ssl
import stat
from pathlib import Path
from typing import Any

import pytest

from seriatim._common.ports import reserve
from seriatim.cluster.admin import init
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.certificates import generate
from seriatim.cluster.config import certificate_name, load_cluster
from seriatim.errors import ConfigError
from seriatim.journal import JournalFull, Meta
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from tests.command_line import output_of

SMALL: dict[str, Any] = {"segment_bytes": 2 << 20, "wal_bytes": MEMBER_WAL_BYTES_MIN}
TEXT = f'id = "{"ab" * 16}"\nca = "ca.pem"\n' + "".join(
    f'[member.{n}]\npeer = "10.0.0.{n}:9401"\ningress = ["aeron:udp?endpoint=10.0.0.{n}:9301", "aeron:ipc"]\n'
    f'journal = "journal"\ncertificate = "{n}.pem"\nkey = "{n}.key"\n'
    for n in (3, 1, 2)
)
STANDBY = '[standby.101]\npeer = "10.0.1.1:9401"\njournal = "copy"\ncertificate = "101.pem"\nkey = "101.key"\n'


@pytest.mark.parametrize("data", [TEXT.encode(), codecs.BOM_UTF8 + TEXT.replace("\n", "\r\n").encode()], ids=len)
def test_paths_are_relative_to_the_file_and_members_are_sorted(
    tmp_path: Path, data: bytes, monkeypatch: pytest.MonkeyPatch
):
    (tmp_path / "cluster.toml").write_bytes(data + b'aeron-dir = "drivers/two"')
    monkeypatch.chdir(tmp_path)
    cluster = load_cluster("cluster.toml")
    assert (cluster.cluster_id, cluster.ca) == (b"\xab" * 16, tmp_path / "ca.pem")
    assert (cluster.election_timeout_ns, cluster.stall_timeout_ns) == (500_000_000, 1_000_000_000)
    assert [(member.id, member.key) for member in cluster.members] == [(n, tmp_path / f"{n}.key") for n in (1, 2, 3)]
    assert (cluster.member(1).aeron_dir, cluster.member(2).aeron_dir) == (None, str(tmp_path / "drivers/two"))
    with pytest.raises(ConfigError, match=r"member 4.* 1, 2, 3"):
        cluster.member(4)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("ca =", "colour = 1\nca =", "the file has 'colour'"),
        ("ca =", "election-timeout-ms = 0\nca =", "election-timeout-ms is 0"),
        ('"abab', '"ab', "32 hexadecimal digits"),
        ('key = "2.key"', 'key = "2.key"\nport = 1', r"\[member.2\] has 'port'"),
        ('key = "2.key"', "", r"\[member.2\] lacks key"),
        ('key = "2.key"', 'key = "2.key"\nlisten = "0.0.0.0:9401"', "listen .*give a host"),
        ('key = "2.key"', 'key = "2.key"\nlisten = "9999=0.0.0.0:9401"', "listen has '9999="),
        ('key = "2.key"', 'key = "2.key"\nlisten = ["0.0.0.0", "[::]"]', "listen .*one host"),
        ('key = "2.key"', 'key = "2.key"\nlisten = ["[::]", "9301=[::]:9401"]', "listen maps two"),
        ("member.2", "member.1", "not valid TOML"),
        ("member.2", "member.01", "id 1 .*twice"),
        ("member.2", "member.0", "from 1 to 65535"),
        ("member.2", "member.two", "member's id"),
        (TEXT[TEXT.index("[member.") :], "", "1 to 7 members, not 0"),
        ("10.0.0.2:9401", "10.0.0.1:9401", "10.0.0.1:9401 .*twice"),
        ("10.0.0.2:9301", "10.0.0.2:9401", "10.0.0.2:9401 .*twice"),
        ("10.0.0.2:9401", "10.0.0.1:9402", "journal .*10.0.0.1 .*twice"),
        ("10.0.0.2:9401", "10.0.0.2", "must be HOST:PORT"),
        ("10.0.0.2:9401", "10.0.0.2:9401|mtu=8k", "must be HOST:PORT"),
        ("10.0.0.2:9401", "0.0.0.0:9401", "others reach"),
        ('"aeron:ipc"', '"ipc"', "a channel looks like"),
        ('key = "2.key"', 'key = "2.key"\nmarket-channel = "aeron:ipc"', "both market-channel and market-requests"),
        ("standby.101", "standby.65536", "from 1 to 65535"),
        ("standby.101", "standby.far", "standby's id"),
        ("standby.101", "standby.1", "id 1 .*twice"),
        ('"10.0.1.1:9401"', "9401", r"\[standby.101\].*peer"),
        ("10.0.1.1:9401", "10.0.0.1:9401", "10.0.0.1:9401 .*twice"),
    ],
    ids=lambda value: value[:20],
)
def test_the_error_for_an_invalid_cluster_file_includes_its_name(tmp_path: Path, old: str, new: str, message: str):
    (tmp_path / "cluster.toml").write_text((TEXT + STANDBY).replace(old, new))
    with pytest.raises(ConfigError, match=rf"cluster\.toml.*{message}"):
        load_cluster(tmp_path / "cluster.toml")


def test_the_keys_are_on_the_curve_p_256():
    authority, members = generate(bytes(16), [1])
    curve_oid = bytes.fromhex("2a8648ce3d030107")
    assert all(curve_oid in ssl.PEM_cert_to_DER_cert(each.certificate) for each in (authority, *members))


def test_init_writes_journals_and_private_keys_and_never_overwrites(tmp_path: Path):
    command = ["cluster", "init", str(tmp_path / "new" / "venue"), "--json"]
    command += ["--hosts", "a.example,a.example,::1", "--ingress-ports", "7001,7005,7001", "--publisher-ports", "9601"]
    result = json.loads(output_of(*command))
    file = Path(result["cluster_file"])
    cluster, text = load_cluster(file), file.read_text()
    assert [member.peer for member in cluster.members] == ["a.example:9401", "a.example:9402", "[::1]:9401"]
    assert cluster.member(2).ingress[0] == "aeron:udp?endpoint=a.example:7005"
    assert cluster.member(2).market_channel == "aeron:udp?control=a.example:9603|control-mode=dynamic"
    assert cluster.member(3).market_requests == "aeron:udp?endpoint=[::1]:9602"
    assert len({member.aeron_dir for member in cluster.members}) == 3
    for member in cluster.members:
        with Meta(member.journal) as meta:
            assert (meta.cluster_id, meta.node_id, meta.membership) == (cluster.cluster_id, member.id, (1, 2, 3))
        name = certificate_name(cluster.cluster_id, member.id)
        assert name.encode() in ssl.PEM_cert_to_DER_cert(member.certificate.read_text())
    keys = [file.with_name("ca.key"), Path(result["key_file"]), *(member.key for member in cluster.members)]
    assert {stat.S_IMODE(key.stat().st_mode) for key in keys} == {0o600}
    with pytest.raises(ConfigError, match=r"cluster\.toml already exists"):
        init_cluster(file.parent)
    assert file.read_text() == text
    file.unlink()
    shutil.rmtree(cluster.member(1).journal)
    with pytest.raises(ConfigError, match="already exists"):
        init_cluster(file.parent)
    assert cluster.member(2).journal.exists()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"nodes": 4}, "three or five"),
        ({"hosts": ["a", "b"]}, "2 hosts for 3 members"),
        ({"hosts": ["a:9401"]}, "the ports separately"),
        ({"nodes": 4, "hosts": ["a", "b", "c", ""]}, "the hosts include ''"),
        ({"hosts": ["a b"]}, "HOST:PORT"),
        ({"peer_ports": [65_535]}, "HOST:PORT"),
        ({"peer_ports": [9000], "ingress_ports": [9002]}, "used twice"),
        ({"publisher_ports": [9000, 9001, 9004]}, "127.0.0.1:9001 is used twice"),
        ({"wal_bytes": 16 << 20}, "wal_bytes is 16777216, but must be"),
    ],
)
def test_init_with_invalid_options_creates_nothing(tmp_path: Path, options: dict[str, Any], message: str):
    with pytest.raises(ConfigError, match=message):
        init_cluster(tmp_path / "new" / "venue", **options)
    assert list(tmp_path.iterdir()) == []


def test_init_removes_only_its_own_files_when_the_disk_fills(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    create = init.create_member_journal

    def fail_on_second_member(folder: Path, **settings: Any) -> None:
        create(folder, **settings)
        if settings["member_id"] == 2:
            raise JournalFull("no space")

    monkeypatch.setattr(init, "create_member_journal", fail_on_second_member)
    (tmp_path / "notes.txt").touch()
    with pytest.raises(JournalFull):
        init_cluster(tmp_path, 5, **SMALL)
    assert list(tmp_path.iterdir()) == [tmp_path / "notes.txt"]


def test_a_new_cluster_does_not_take_the_ports_of_one_that_has_not_started_yet(tmp_path: Path):
    first = load_cluster(init_cluster(tmp_path / "first", 3, **SMALL))
    ports = [int(member.peer.rpartition(":")[2]) for member in first.members]
    assert [port for port in ports if reserve(port)] == []
    for port in ports:
        socket.create_server(("127.0.0.1", port)).close()
