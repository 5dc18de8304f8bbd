"""The Compose files use valid commands, existing files and pinned images. test_image.py runs the cluster's."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
import yaml

from seriatim.gateways.http.keys import hash_of
from tests.cluster.hosts import trade
from tests.command_line import output_of
from tests.private_network import configure, in_private_network
from tests.root.page_reader import parse
from tests.venue.up import kill_tree
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

DEPLOY = Path(__file__).parents[2] / "deploy"
FILE = DEPLOY / "compose.yaml"
SERVICES = yaml.safe_load(FILE.read_text())["services"]
CLUSTER_FILE = DEPLOY / "compose.cluster.yaml"
CLUSTER_SERVICES = yaml.safe_load(CLUSTER_FILE.read_text())["services"]
ALL_SERVICES = [*SERVICES.values(), *CLUSTER_SERVICES.values()]
COMPOSE = shutil.which("docker-compose")


def test_every_third_party_image_is_pinned():
    images = {service["image"] for service in ALL_SERVICES} - {"seriatim"}
    images |= set(re.findall(r"^ARG \w+_BASE=(\S+)", (DEPLOY / "Dockerfile").read_text(), re.MULTILINE))
    assert len(images) == 6
    assert not [image for image in images if not re.search(r":v?\d+\.\d+", image)]


def test_containers_run_valid_commands_and_share_memory():
    seriatim_services = [service for service in SERVICES.values() if service["image"] == "seriatim"]
    assert len(seriatim_services) == 4
    for service in seriatim_services:
        parse(shlex.split(service["command"].replace("${RETENTION_OPTIONS:-}", "--keep 20")))
        assert any(volume["target"] == "/dev/shm" for volume in service["volumes"] if isinstance(volume, dict))


def test_every_mounted_file_exists():
    volumes = [volume for service in ALL_SERVICES for volume in service.get("volumes", [])]
    files = [volume.split(":")[0] for volume in volumes if isinstance(volume, str) and volume.startswith("./")]
    assert len(files) == 7
    assert not [path for path in files if not (DEPLOY / path).exists()]


@pytest.mark.skipif(COMPOSE is None, reason="docker-compose is not installed")
@pytest.mark.parametrize("file", [FILE, CLUSTER_FILE])
def test_docker_compose_accepts_the_file(file: Path):
    assert COMPOSE is not None
    subprocess.run([COMPOSE, "--file", file, "config", "--quiet"], check=True, timeout=TIMEOUT_S)


@pytest.mark.timeout(600)
@in_private_network
def test_the_members_continue_the_cluster_in_the_volume_of_an_earlier_release(tmp_path: Path):
    configure("mount -t tmpfs tmpfs /dev/shm")
    old, venue = tmp_path / "cluster", '[venue]\ncluster = "cluster.toml"\nkey-file = "operator.key"\n'
    output_of("cluster", "init", old, "--hosts=127.0.0.1", "--recorder-ports=9501", "--publisher-ports=9601")
    (old / "fix.toml").write_text(venue)
    (old / "http.toml").write_text(f'{venue}[key.first]\nhash = "{hash_of("old")}"\n')
    (old / "http.key").write_text("The key: old\n[key.first]\n")
    with ExitStack() as stack:
        for name in ("member-1", "member-2"):
            service = CLUSTER_SERVICES[name]
            assert "cluster:/former" in service["volumes"]
            (home := tmp_path / name).mkdir()
            words = [word.replace("$$", "$").replace("/former", str(old)) for word in service["entrypoint"]]
            variables = service["environment"] | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
            member = subprocess.Popen([*words, *service["command"].split()], cwd=home, env=os.environ | variables)
            stack.callback(kill_tree, stack.enter_context(member).pid)
        oak = "1", "OAK", "--tick-size=0.01", "--lot-size=1"
        output_of("admin", "instrument", "define", *oak, "--cluster", old, "--timeout", TIMEOUT_S)
        trade(8080, "old")
    assert any((old / "member-1/log").iterdir())
