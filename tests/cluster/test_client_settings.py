"""Client and gateway settings for connecting to a cluster."""

import os
import pickle
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from seriatim.cluster import file_watch
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.clients import client_config, recorders_of, venue_config
from seriatim.cluster.config import load_cluster
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError
from seriatim.gateways.settings import read_venue
from tests.cluster.cluster_help import WAL_BYTES

MEMBERS = tuple(f"aeron:udp?endpoint=127.0.0.1:{port}" for port in (9301, 9302, 9303))
RECORDERS = tuple(f"aeron:udp?endpoint=127.0.0.1:{port}" for port in (9311, 9312, 9313))


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("settings")
    return init_cluster(folder, ingress_ports=[9301], recorder_ports=[9311], segment_bytes=2 << 20, wal_bytes=WAL_BYTES)


def test_the_cluster_file_supplies_members_and_recorders_unless_a_recorder_is_given(file: Path):
    config = client_config(load_cluster(file), user="alice")
    assert (config.members, config.recorders, config.user) == (MEMBERS, RECORDERS, "alice")
    assert client_config(load_cluster(file), recorder="aeron:ipc").recorders == ()


def test_settings_pick_up_new_channels_from_the_cluster_file_unless_they_were_set_explicitly(
    file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(file_watch, "POLL_INTERVAL_S", 0)
    copy, text = tmp_path / file.name, file.read_text()

    def write(text: str, without: int = 0) -> None:
        copy.write_text(re.sub(rf"\[member\.{without}\](\n.+)+", "", text))
        os.utime(copy, (0, 0))

    write(text, without=3)
    config, recorders = pickle.loads(pickle.dumps(venue_config(copy))), recorders_of(copy)
    own_members, own_recorders = replace(config, members=MEMBERS[1:2]), venue_config(copy, recorders=RECORDERS[:1])
    for unusable in ("id = ", text.replace(load_cluster(file).cluster_id.hex(), "f" * 32)):
        write(unusable)
        assert (config.current() is config, tuple(recorders)) == (True, RECORDERS[:2])
    write(text, without=1)
    assert (config.current().members, config.current().recorders) == (MEMBERS[1:], RECORDERS[1:])
    assert tuple(recorders) == RECORDERS[1:]
    assert own_members.current() is own_members
    assert (own_recorders.current().members, own_recorders.current().recorders) == (MEMBERS[1:], RECORDERS[:1])
    changed = config.current()
    write(text)
    assert (changed.current().members, changed.current().recorders) == (MEMBERS, RECORDERS)


def test_a_gateway_config_takes_either_a_cluster_file_or_channel_lists(file: Path):
    path = file.with_name("gateway.toml")
    from_file = read_venue(path, {"venue": {"cluster": file.name}}, "driver")
    assert from_file == read_venue(path, {"venue": {"members": list(MEMBERS), "recorders": list(RECORDERS)}}, "driver")
    with pytest.raises(ConfigError, match="remove `ingress` and `members`"):
        read_venue(path, {"venue": {"cluster": file.name, "ingress": "aeron:ipc"}}, "driver")


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"members": MEMBERS, "ingress": MEMBERS[0]}, "both ingress and members"),
        ({"recorders": RECORDERS, "recorder": ""}, "both recorder and recorders"),
        ({"members": MEMBERS * 2}, "members .*twice"),
        ({"members": ["127.0.0.1:9301"]}, "a channel looks like"),
    ],
)
def test_contradictory_settings_are_refused(settings: dict[str, Any], problem: str):
    with pytest.raises(ConfigError, match=problem):
        ClientConfig(**settings)
