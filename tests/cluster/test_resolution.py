"""Two names of one socket are one address."""

import socket
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim._common.ports import free_ports
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.admin.standby import add_standby
from seriatim.cluster.config import load_cluster
from seriatim.cluster.resolution import host_aliases
from seriatim.errors import ConfigError
from tests.cluster.hosts import Hosts
from tests.command_line import error_of


def test_a_name_that_does_not_resolve_equals_only_itself():
    with patch("socket.getaddrinfo", side_effect=socket.gaierror):
        assert host_aliases(["one", "two"]) == {"one": {"one"}, "two": {"two"}}


def test_default_ports_avoid_those_in_use_under_another_name():
    tables = AddressPlan(hosts=["localhost", "127.0.0.1", "127.0.0.2"]).settings({("localhost", 9401)})
    assert [table["peer"] for table in tables] == ["localhost:9402", "127.0.0.1:9403", "127.0.0.2:9401"]


def test_no_new_cluster_or_standby_has_a_socket_twice(tmp_path: Path):
    with pytest.raises(ConfigError, match="used twice"):
        init_cluster(tmp_path, hosts=["localhost", "127.0.0.1", "127.0.0.2"], peer_ports=free_ports(1) * 3)
    port = load_cluster(file := init_cluster(tmp_path)).member(2).address[1]
    with pytest.raises(ConfigError, match=f"node 2 .* 127.0.0.1:{port}"):
        add_standby(file, f"localhost:{port}", None)


@pytest.mark.system
def test_a_running_cluster_recognises_a_member_under_another_name(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        first, dead, new = hosts.create(), hosts.join("--host=localhost", start=False), hosts.add()
        token, new.ports = hosts.token(), dead.ports
        join = "cluster", "join", new.folder, token
        taken = "--host=localhost", f"--peer-port={first.ports['peer']}"
        assert "member 1 is running" in error_of(*join, *taken)
        assert "used twice" in error_of(*join, *taken, "--standby")
        assert "used twice" in error_of("cluster", "add", first.file, *taken)
        assert "used twice" in error_of("cluster", "replace", first.file, dead.id, *taken)
        assert new.join(token)["replaced"] == dead.id
